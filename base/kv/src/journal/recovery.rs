//! What a start finds.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use runtime::{File, Files};

use super::files::{Home, Label, LogFiles, damaged};
use super::index::{Index, Unknown};
use super::mark::Mark;
use super::record::Record;
use crate::{Family, OpenError};

/// Reads the log. It goes on after the last record that is whole.
pub(super) fn open(home: Home, families: &[Family]) -> Result<(Index, LogFiles), OpenError> {
    let mut index = Index::new(families);
    let log = read(home, &mut index).map_err(|failed| match failed {
        Failed::Newer(family) => OpenError::Newer {
            path: PathBuf::from("journal"),
            families: vec![family],
        },
        Failed::Io(source) => OpenError::Store {
            path: PathBuf::from("journal"),
            source: source.into(),
        },
    })?;
    Ok((index, log))
}

enum Failed {
    /// There is a family that is not known.
    Newer(String),
    Io(io::Error),
}

impl From<io::Error> for Failed {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

fn read(home: Home, index: &mut Index) -> Result<LogFiles, Failed> {
    let names = home.files.list("")?;
    let mut labels: Vec<Label> = names.iter().filter_map(|name| Label::of(name)).collect();
    labels.sort_unstable();
    let (mark, noted) = Mark::open(&*home.files)?;
    let (synced_number, synced) = noted.unwrap_or_default();
    let missing = |number: u32| {
        let told = format!("file {number} of the journal is missing");
        Failed::Io(io::Error::new(io::ErrorKind::InvalidData, told))
    };
    let mut pairs = labels.iter().zip(labels.iter().skip(1));
    if let Some((before, _)) = pairs.find(|(one, next)| next.number != one.number + 1) {
        return Err(missing(before.number + 1));
    }
    if labels.last().map_or(0, |newest| newest.number) < synced_number {
        return Err(missing(synced_number));
    }
    let Some((&newest, older)) = labels.split_last() else {
        return Ok(LogFiles::begin(home, mark)?);
    };
    let mut full = BTreeMap::new();
    for &label in older {
        let (_, bytes) = load(&*home.files, index, label)?;
        let end = replay(index, label, &bytes)?;
        if end < bytes.len() {
            return Err(damaged(label.number, end as u64).into());
        }
        full.insert(label, end as u64);
    }
    let (file, bytes) = load(&*home.files, index, newest)?;
    let end = replay(index, newest, &bytes)?;
    let is_short = newest.number == synced_number && (end as u64) < synced;
    if is_short || Record::any_synced_more(&bytes[end..], newest, end) {
        return Err(damaged(newest.number, end as u64).into());
    }
    // After a sync that failed these bytes may be in memory only, and another sync alone would not
    // bring them to the disk.
    let known = if newest.number == synced_number {
        synced
    } else {
        0
    };
    let from = usize::try_from(known).unwrap_or(end);
    file.write_at(&bytes[from..end], known)?;
    Ok(LogFiles::resume(
        home,
        mark,
        full,
        (newest, file),
        end as u64,
    )?)
}

fn load(
    files: &dyn Files,
    index: &mut Index,
    label: Label,
) -> io::Result<(Arc<dyn File>, Vec<u8>)> {
    let file = files.open(&label.name())?;
    index.add_file(label.number, &file);
    let mut bytes = vec![0; usize::try_from(file.len()?).unwrap_or(usize::MAX)];
    let read = file.read_at(&mut bytes, 0)?;
    bytes.truncate(read);
    Ok((file, bytes))
}

/// Takes in the records with which the bytes of a file begin. Returns where they end.
fn replay(index: &mut Index, label: Label, bytes: &[u8]) -> Result<usize, Failed> {
    let mut at = 0;
    while let Some(record) = Record::read(&bytes[at..], label) {
        index
            .apply(label.number, at as u64, record)
            .map_err(|unknown| match unknown {
                Unknown::Family(family) => Failed::Newer(family),
                Unknown::Change => damaged(label.number, at as u64).into(),
            })?;
        at += record.bytes().len();
    }
    Ok(at)
}
