//! Applies layers as streams, and keeps only the results of the files that describe packages.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read};

use bytes::{Buf, Bytes};
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};
use tar::EntryType;
use tokio::sync::mpsc::Receiver;

use crate::limits::{ENTRIES, HEADER_BYTES, KEPT_BYTES, UNPACKED_BYTES};
use crate::packages::{Contents, Kind};

/// Returns an error unless a condition holds.
pub(crate) fn ensure(condition: bool, message: &str) -> io::Result<()> {
    (condition.then_some(())).ok_or_else(|| io::Error::other(message))
}

/// Counts unpacked bytes against the limit of an image.
pub(crate) fn spend(unpacked: &Cell<u64>, bytes: usize) -> io::Result<()> {
    unpacked.set(unpacked.get() + bytes as u64);
    ensure(
        unpacked.get() <= UNPACKED_BYTES,
        "it unpacks to too many bytes",
    )
}

/// A blob that a blocking thread reads while a task fetches it.
struct Download(Receiver<Bytes>, Bytes);

impl Read for Download {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.1.is_empty() {
            self.1 = self.0.blocking_recv().unwrap_or_default();
        }
        (&mut self.1).reader().read(buffer)
    }
}

/// A Zstandard stream of any number of frames, as in `zstd:chunked`.
struct Zstd<R>(R, FrameDecoder);

impl<R: BufRead> Read for Zstd<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Self(input, decoder) = self;
        while decoder.can_collect() == 0 {
            let step = match decoder.is_finished() {
                true if input.fill_buf()?.is_empty() => return Ok(0),
                true => decoder.init(&mut *input),
                false => (decoder.decode_blocks(&mut *input, BlockDecodingStrategy::UptoBlocks(1)))
                    .map(drop),
            };
            match step {
                Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                    length,
                    ..
                })) => {
                    io::copy(&mut input.by_ref().take(length.into()), &mut io::sink())?;
                }
                step => step.map_err(io::Error::other)?,
            }
        }
        decoder.read(buffer)
    }
}

/// An unpacked layer with limits. `allowance` keeps `tar` from buffering an endless file name.
struct Metered<'a> {
    input: Box<dyn Read>,
    unpacked: &'a Cell<u64>,
    allowance: &'a Cell<u64>,
}

impl Read for Metered<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.input.read(buffer)?;
        spend(self.unpacked, count)?;
        ensure(self.allowance.get() >= count as u64, "a header is too long")?;
        self.allowance.update(|left| left - count as u64);
        Ok(count)
    }
}

/// The file system after some layers.
#[derive(Default)]
pub(crate) struct Files {
    /// The files of interest, by their path without a leading slash.
    pub(crate) by_path: BTreeMap<String, Contents>,
    unpacked: Cell<u64>,
    entries: usize,
    kept: usize,
}

impl Files {
    /// Applies a layer: a tar archive that is plain or compressed with gzip or Zstandard. It blocks.
    pub(crate) fn apply(mut self, blocks: Receiver<Bytes>) -> io::Result<Self> {
        let mut input = BufReader::with_capacity(64 << 10, Download(blocks, Bytes::new()));
        let input: Box<dyn Read> = match input.fill_buf()? {
            [0x1f, 0x8b, ..] => Box::new(flate2::bufread::MultiGzDecoder::new(input)),
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => {
                Box::new(Zstd(input, FrameDecoder::new()))
            }
            _ => Box::new(input),
        };
        let (unpacked, allowance) = (&self.unpacked, &Cell::new(HEADER_BYTES));
        let mut archive = tar::Archive::new(Metered {
            input,
            unpacked,
            allowance,
        });
        // Whiteouts hide only the files of lower layers.
        let (lower, mut added) = (&mut self.by_path, BTreeMap::<String, Contents>::new());
        for entry in archive.entries()? {
            let mut entry = entry?;
            let (entry_type, path) = (entry.header().entry_type(), normalize(&entry.path_bytes()));
            let size = match entry_type {
                EntryType::GNUSparse => entry.header().entry_size()?,
                _ => entry.size(),
            };
            allowance.set(size.saturating_add(HEADER_BYTES));
            self.entries += 1;
            ensure(self.entries <= ENTRIES, "it has too many files")?;
            let (directory, name) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
            if name == ".wh..wh..opq" {
                remove_below(lower, directory);
                continue;
            }
            let replaced = format!("{directory}{}", name.strip_prefix(".wh.").unwrap_or(name));
            lower.remove(&replaced);
            if !entry_type.is_dir() || replaced != path {
                remove_below(lower, &format!("{replaced}/"));
            }
            let is_program = entry.header().mode().is_ok_and(|mode| mode & 0o111 != 0);
            let Some(kind) = Kind::of(&path, is_program).filter(|_| replaced == path) else {
                continue;
            };
            let contents = match entry_type {
                EntryType::Regular => kind.read(&path, &mut entry, unpacked),
                EntryType::Link => {
                    let target = normalize(&entry.link_name_bytes().unwrap_or_default());
                    match added.get(&target).or(lower.get(&target)) {
                        Some(contents) => Ok(contents.clone()),
                        None if kind == Kind::Program => continue,
                        None => Err(io::Error::other(
                            "it is a hard link to a file of another kind",
                        )),
                    }
                }
                _ => continue,
            };
            let contents = contents.unwrap_or_else(|error| Contents::unreadable(&error));
            if contents != Contents::default() {
                self.kept += path.len() + contents.weight();
                ensure(self.kept <= KEPT_BYTES, "it describes too many packages")?;
                added.insert(path, contents);
            }
        }
        lower.extend(added);
        drop(archive);
        Ok(self)
    }
}

/// Resolves `.` and `..`, and drops leading and trailing slashes.
fn normalize(path: &[u8]) -> String {
    let (path, mut names) = (String::from_utf8_lossy(path), Vec::new());
    for name in path.split('/') {
        match name {
            "" | "." => {}
            ".." => names.truncate(names.len().saturating_sub(1)),
            name => names.push(name),
        }
    }
    names.join("/")
}

fn remove_below(files: &mut BTreeMap<String, Contents>, directory: &str) {
    let below = files.range(directory.to_owned()..).map(|(path, _)| path);
    for path in Vec::from_iter(below.take_while(|it| it.starts_with(directory)).cloned()) {
        files.remove(&path);
    }
}
