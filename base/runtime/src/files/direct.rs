//! Writes and reads that bypass the page cache: `O_DIRECT` of open(2).
//!
//! For bytes that are synced at once the cache saves no write. Finding pages for them can cost ten times the processor
//! time of the write itself, and takes pages from what is being read.
//!
//! What it keeps true: only whole pages are written this way, so that a reader of the bytes before them, who has
//! their page in the cache, never holds a stale part of these.

use std::fs;
use std::io::{self, IoSlice};
use std::os::unix::fs::FileExt;

use bytes::Bytes;

/// The least that is worth it. What is smaller stays in the cache, where the fetches that follow a push find it.
pub(super) const MIN_BYTES: usize = 256 << 10;
/// What is gathered for one system call. Larger ones are no faster, and a commit's sync waits behind them.
const BUFFER_BYTES: usize = 1 << 20;

/// A second way to one file.
#[derive(Debug)]
pub(super) struct Direct {
    file: fs::File,
    /// A page longer than what is used of it, since that has to begin where a page does.
    buffer: Vec<u8>,
}

impl Direct {
    /// Nothing where the system or the file system has no such way.
    pub(super) fn open(cached: &fs::File) -> Option<Self> {
        let file = reopen(cached).ok()?;
        let buffer = vec![0; BUFFER_BYTES + rustix::param::page_size()];
        Some(Self { file, buffer })
    }

    /// Writes the whole pages that `parts` begin with, if `offset` is that of a page, and leaves the rest in them.
    /// Returns how many bytes it wrote: fewer, or none, if the disk wants larger blocks.
    pub(super) fn write(&mut self, parts: &mut &mut [IoSlice<'_>], offset: u64) -> io::Result<u64> {
        let page = rustix::param::page_size();
        let begin = self.buffer.as_ptr().align_offset(page);
        let buffer = &mut self.buffer[begin..][..BUFFER_BYTES];
        let mut written = 0;
        while offset.is_multiple_of(page as u64) {
            let length = gather(parts, buffer) / page * page;
            if length == 0 {
                break;
            }
            match self.file.write_all_at(&buffer[..length], offset + written) {
                Err(error) if error.kind() == io::ErrorKind::InvalidInput => break,
                done => done?,
            }
            IoSlice::advance_slices(parts, length);
            written += length as u64;
        }
        Ok(written)
    }
}

/// Reads `length` bytes into a buffer that is not cleared first. Returns `None` for a short range, or if it did not get them
/// all: a read through the cache then finds the end of the file, or the error.
pub(super) fn read(cached: &fs::File, offset: u64, length: usize) -> Option<Bytes> {
    if length < MIN_BYTES {
        return None;
    }
    let page = rustix::param::page_size();
    let skip = usize::try_from(offset % page as u64).ok()?;
    let whole = (skip + length).next_multiple_of(page);
    let mut buffer = Vec::<u8>::with_capacity(whole + page);
    let padding = buffer.as_ptr().align_offset(page);
    buffer.resize(padding, 0);
    let target = &mut buffer.spare_capacity_mut()[..whole];
    let file = reopen(cached).ok()?;
    let (read, _) = rustix::io::pread(file, target, offset - skip as u64).ok()?;
    let (start, end) = (padding + skip, padding + read.len());
    #[expect(
        unsafe_code,
        reason = "clearing the buffer costs a twentieth of a download"
    )]
    // SAFETY: the padding was filled above, and `pread` has initialised the bytes from there to `end`.
    unsafe {
        buffer.set_len(end);
    }
    (start + length <= end).then(|| Bytes::from(buffer).slice(start..start + length))
}

/// Copies as much of `parts` as fits; returns how much that is.
fn gather(parts: &[IoSlice<'_>], buffer: &mut [u8]) -> usize {
    let mut rest = &mut *buffer;
    let copied = io::Write::write_vectored(&mut rest, parts);
    copied.expect("writing to memory does not fail")
}

/// By its descriptor, since its name may be another file's by now.
#[cfg(target_os = "linux")]
fn reopen(file: &fs::File) -> io::Result<fs::File> {
    use std::os::fd::AsRawFd;

    use rustix::fs::{Mode, OFlags};

    let path = format!("/proc/self/fd/{}", file.as_raw_fd());
    let flags = OFlags::RDWR | OFlags::DIRECT | OFlags::CLOEXEC;
    Ok(rustix::fs::open(path, flags, Mode::empty())?.into())
}

#[cfg(not(target_os = "linux"))]
fn reopen(_: &fs::File) -> io::Result<fs::File> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(test)]
mod tests {
    use std::io::IoSlice;
    use std::os::unix::fs::FileExt;

    use super::{BUFFER_BYTES, Direct};

    #[cfg(target_os = "linux")]
    fn supports_direct_writes() -> bool {
        use rustix::fs::{Mode, OFlags};

        let file = tempfile::NamedTempFile::new().unwrap();
        rustix::fs::open(file.path(), OFlags::WRONLY | OFlags::DIRECT, Mode::empty()).is_ok()
    }

    #[cfg(not(target_os = "linux"))]
    fn supports_direct_writes() -> bool {
        false
    }

    #[test]
    fn whole_pages_are_written_and_the_rest_is_left() {
        if !supports_direct_writes() {
            return println!("SKIPPED: the temporary directory does not support O_DIRECT");
        }
        let file = tempfile::tempfile().unwrap();
        let mut direct = Direct::open(&file).unwrap();
        let page = rustix::param::page_size();
        let bytes = vec![7; BUFFER_BYTES + page + 5];
        for (offset, whole) in [(page + 1, 0), (page, BUFFER_BYTES + page)] {
            let mut parts = [&bytes[..9], &bytes[9..]].map(IoSlice::new);
            let mut rest = &mut parts[..];
            let written = direct.write(&mut rest, offset as u64).unwrap();
            let left: usize = rest.iter().map(|part| part.len()).sum();
            assert_eq!((written, left), (whole as u64, bytes.len() - whole));
        }
        let mut read = vec![0; BUFFER_BYTES + page];
        file.read_exact_at(&mut read, page as u64).unwrap();
        assert!(bytes.starts_with(&read));
    }
}
