//! The log of all groups, as it lies in a data directory.

use std::fs;
use std::io;
use std::ops::{Bound, ControlFlow};
use std::path::Path;
use std::sync::Arc;

use kv::{Batch, Direction, Durability, Journal, KeyValue, KvError, OpenError, RocksDb};
use runtime::{Files, RealFiles, Runtime};
use storage_node_api::map::JOURNAL_VERSION;

use crate::directory::{format, raise_format};

/// Where it is.
const LOG: &str = "raft";
/// Where one is that is being moved, and where it was before.
const NEW: &str = "raft.new";
const OLD: &str = "raft.old";

/// Bytes that are moved at a time.
const MOVED_BYTES: usize = 1 << 20;

/// Why the log could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// The store did not open.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// It could not be moved to the present form. It is still there in the earlier one.
    #[error("migrate the raft log to this release's format")]
    Move(#[from] KvError),
    /// The file system refused.
    #[error("look for the raft log")]
    Files(#[from] io::Error),
}

/// Opens the log below `root`, which holds the data directory `files`.
///
/// Earlier releases kept it in RocksDB. It stays there until the cluster has risen to a machine
/// version that they do not know, since until then they may be gone back to; the next start moves
/// it. A crash leaves the one or the other. Where there is no room for both, it stays as well.
pub(super) fn open(root: &Path, files: &dyn Files) -> Result<Arc<dyn KeyValue>, LogError> {
    finish_move(root, files)?;
    if root.join(LOG).join("CURRENT").try_exists()? {
        let earlier = RocksDb::open(root.join(LOG), &raft::FAMILIES)?;
        if format(files)?.is_none_or(|format| format < JOURNAL_VERSION) {
            return Ok(Arc::new(earlier));
        }
        let new = root.join(NEW);
        remove(&new)?;
        match journal(&new).and_then(|journal| Ok(copy(&earlier, &journal)?)) {
            Ok(()) => {}
            Err(error @ LogError::Move(KvError::Read { .. })) => return Err(error),
            Err(error) => {
                tracing::warn!(
                    error = &error as &dyn std::error::Error,
                    "cannot migrate the raft log, keeping its old format until the next start"
                );
                remove(&new)?;
                return Ok(Arc::new(earlier));
            }
        }
        drop(earlier);
        fs::rename(root.join(LOG), root.join(OLD))?;
        finish_move(root, files)?;
        tracing::info!("migrated the raft log to this release's format");
    }
    raise_format(files, JOURNAL_VERSION)?;
    Ok(Arc::new(journal(&root.join(LOG))?))
}

/// Puts the new log in the place of the old one, once that is out of it.
fn finish_move(root: &Path, files: &dyn Files) -> io::Result<()> {
    if !root.join(OLD).try_exists()? {
        return Ok(());
    }
    if !root.join(LOG).try_exists()? {
        fs::rename(root.join(NEW), root.join(LOG))?;
    }
    files.sync_dir("")?;
    fs::remove_dir_all(root.join(OLD))
}

/// Removes a directory, if there is one.
fn remove(directory: &Path) -> io::Result<()> {
    match fs::remove_dir_all(directory) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

fn journal(place: &Path) -> Result<Journal, LogError> {
    let files = RealFiles::open(place)?;
    let random = Runtime::real().random;
    Ok(Journal::open(Arc::new(files), &raft::FAMILIES, random)?)
}

/// Writes all pairs of `from` to `to`. They are on the disk when this returns.
fn copy(from: &dyn KeyValue, to: &dyn KeyValue) -> Result<(), KvError> {
    for family in raft::FAMILIES {
        let (mut batch, mut written) = (Batch::new(), Ok(()));
        let all = (Bound::Unbounded, Bound::Unbounded);
        from.scan(family, all, Direction::Ascending, &mut |key, value| {
            batch.put(family, key.to_vec(), value.to_vec());
            if batch.size_bytes() > MOVED_BYTES {
                written = to.write(std::mem::take(&mut batch), Durability::Buffered);
            }
            match written {
                Ok(()) => ControlFlow::Continue(()),
                Err(_) => ControlFlow::Break(()),
            }
        })?;
        written?;
        to.write(batch, Durability::Buffered)?;
    }
    to.sync()
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::directory::DataDirectory;

    fn value(log: &dyn KeyValue, key: u32) -> Option<Bytes> {
        log.get(raft::FAMILIES[0], &key.to_be_bytes()).unwrap()
    }

    /// A log of an earlier release with many pairs.
    fn earlier(root: &Path) {
        let log = RocksDb::open(root.join(LOG), &raft::FAMILIES).unwrap();
        for key in 0..3000_u32 {
            let mut batch = Batch::new();
            batch.put(raft::FAMILIES[0], key.to_be_bytes().to_vec(), vec![7; 1000]);
            log.write(batch, Durability::Buffered).unwrap();
        }
        log.sync().unwrap();
    }

    #[test]
    fn an_earlier_log_moves_once_there_is_no_way_back() {
        let place = tempfile::tempdir().unwrap();
        let directory = DataDirectory::open(place.path()).unwrap();
        let (root, files) = (directory.path(), RealFiles::open(place.path()).unwrap());
        earlier(root);
        let log = open(root, &files).unwrap();
        assert_eq!(value(&*log, 2999).unwrap(), vec![7; 1000]);
        drop(log);
        assert!(root.join(LOG).join("CURRENT").exists(), "it has not moved");

        raise_format(&files, JOURNAL_VERSION).unwrap();
        // What an attempt left that was cut short.
        journal(&root.join(NEW)).unwrap();
        for _ in 0..2 {
            let log = open(root, &files).unwrap();
            assert!((0..3000).all(|key| value(&*log, key).unwrap() == vec![7; 1000]));
            assert!(!root.join(LOG).join("CURRENT").exists(), "it has moved");
            assert!(!root.join(OLD).exists() && !root.join(NEW).exists());
        }

        // Cut short between the two names.
        fs::rename(root.join(LOG), root.join(NEW)).unwrap();
        fs::create_dir(root.join(OLD)).unwrap();
        let log = open(root, &files).unwrap();
        assert!(value(&*log, 0).is_some());
    }

    #[test]
    fn a_new_log_is_refused_by_earlier_releases() {
        let place = tempfile::tempdir().unwrap();
        let directory = DataDirectory::open(place.path()).unwrap();
        let files = RealFiles::open(place.path()).unwrap();
        open(directory.path(), &files).unwrap();
        assert_eq!(format(&files).unwrap(), Some(JOURNAL_VERSION));
    }
}
