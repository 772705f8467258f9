//! Files on disk.

use std::fs;
use std::io::{self, IoSlice};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use bytes::Bytes;

use super::direct::{self, Direct};
use super::{File, Files, check_path};

/// Most slices that one system call is given; Linux takes 1024.
const MAX_SLICES: usize = 1024;

/// Files of the operating system below one directory.
#[derive(Debug, Clone)]
pub struct RealFiles {
    root: PathBuf,
}

impl RealFiles {
    /// Uses `root`, which is created with its parents if it does not exist. The new directories'
    /// names are made durable.
    pub fn open(root: impl Into<PathBuf>) -> io::Result<Self> {
        let root = root.into();
        if !root.is_dir() {
            fs::create_dir_all(&root)?;
            for dir in root.ancestors().take_while(|dir| dir.is_dir()).take(2) {
                fs::File::open(dir)?.sync_all()?;
            }
        }
        Ok(Self { root })
    }

    /// The directory below which the files are.
    pub fn root(&self) -> &Path {
        &self.root
    }

    fn resolve(&self, path: &str) -> io::Result<PathBuf> {
        check_path(path)?;
        Ok(self.root.join(path))
    }
}

impl Files for RealFiles {
    fn create(&self, path: &str) -> io::Result<Arc<dyn File>> {
        let file = fs::File::options()
            .read(true)
            .write(true)
            .create_new(true)
            .open(self.resolve(path)?)?;
        Ok(Arc::new(RealFile::new(file)))
    }

    fn open(&self, path: &str) -> io::Result<Arc<dyn File>> {
        let file = fs::File::options()
            .read(true)
            .write(true)
            .open(self.resolve(path)?)?;
        Ok(Arc::new(RealFile::new(file)))
    }

    fn list(&self, dir: &str) -> io::Result<Vec<String>> {
        let mut names = fs::read_dir(self.resolve(dir)?)?
            .map(|entry| {
                entry?.file_name().into_string().map_err(|name| {
                    io::Error::new(
                        io::ErrorKind::InvalidData,
                        format!("file name {name:?} is not text"),
                    )
                })
            })
            .collect::<io::Result<Vec<_>>>()?;
        names.sort();
        Ok(names)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.resolve(from)?, self.resolve(to)?)
    }

    fn remove(&self, path: &str) -> io::Result<()> {
        let path = self.resolve(path)?;
        if fs::symlink_metadata(&path)?.is_dir() {
            fs::remove_dir(path)
        } else {
            fs::remove_file(path)
        }
    }

    fn create_dir(&self, path: &str) -> io::Result<()> {
        let path = self.resolve(path)?;
        match fs::create_dir(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists && path.is_dir() => Ok(()),
            result => result,
        }
    }

    fn sync_dir(&self, path: &str) -> io::Result<()> {
        fs::File::open(self.resolve(path)?)?.sync_all()
    }

    fn available_bytes(&self) -> io::Result<u64> {
        let stat = rustix::fs::statvfs(&self.root)?;
        Ok(stat.f_bavail.saturating_mul(stat.f_frsize))
    }
}

/// One open file of the operating system.
#[derive(Debug)]
struct RealFile {
    file: fs::File,
    /// Opened by the first long write.
    direct: OnceLock<Option<Mutex<Direct>>>,
}

impl RealFile {
    fn new(file: fs::File) -> Self {
        let direct = OnceLock::new();
        Self { file, direct }
    }

    /// The way past the cache, if there is one and these parts are worth it.
    fn direct_for(&self, parts: &[IoSlice<'_>]) -> Option<&Mutex<Direct>> {
        if parts.iter().map(|part| part.len()).sum::<usize>() < direct::MIN_BYTES {
            return None;
        }
        let open = || Direct::open(&self.file).map(Mutex::new);
        self.direct.get_or_init(open).as_ref()
    }
}

impl File for RealFile {
    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<usize> {
        let mut done = 0;
        while done < buf.len() {
            match self.file.read_at(&mut buf[done..], offset + done as u64) {
                Ok(0) => break,
                Ok(n) => done += n,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(done)
    }

    fn read_uncached(&self, offset: u64, length: usize) -> io::Result<Bytes> {
        match direct::read(&self.file, offset, length) {
            Some(bytes) => Ok(bytes),
            None => self.read_bytes(offset, length),
        }
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_all_at(bytes, offset)
    }

    fn write_vectored_at(&self, parts: &[IoSlice<'_>], mut offset: u64) -> io::Result<()> {
        let mut parts: Vec<IoSlice<'_>> = parts.to_vec();
        let mut rest = &mut parts[..];
        IoSlice::advance_slices(&mut rest, 0);
        if let Some(direct) = self.direct_for(rest) {
            let mut direct = direct.lock().unwrap_or_else(PoisonError::into_inner);
            offset += direct.write(&mut rest, offset)?;
        }
        while !rest.is_empty() {
            let now = rest.len().min(MAX_SLICES);
            match rustix::io::pwritev(&self.file, &rest[..now], offset) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(n) => {
                    offset += n as u64;
                    IoSlice::advance_slices(&mut rest, n);
                }
                Err(rustix::io::Errno::INTR) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn real_files_pass_the_suite() {
        let mut dirs = Vec::new();
        crate::suite::files(&mut || {
            let dir = tempfile::tempdir().unwrap();
            let files = RealFiles::open(dir.path().join("new/root")).unwrap();
            dirs.push(dir);
            Arc::new(files)
        });
    }

    /// The reader keeps pages in the cache up to the end of the file, which the writer passes by.
    #[test]
    fn who_reads_the_end_meanwhile_hides_nothing_of_a_long_write() {
        let dir = tempfile::tempdir().unwrap();
        let files = RealFiles::open(dir.path()).unwrap();
        let (writer, reader) = (files.create("f").unwrap(), files.open("f").unwrap());
        std::thread::scope(|scope| {
            let writing = scope.spawn(|| {
                for round in 1..=100 {
                    let bytes = vec![round; direct::MIN_BYTES + usize::from(round % 2) * 1000];
                    let at = writer.len().unwrap().next_multiple_of(4096);
                    writer
                        .write_vectored_at(&[IoSlice::new(&bytes)], at)
                        .unwrap();
                    let mut read = vec![0; bytes.len()];
                    reader.read_at(&mut read, at).unwrap();
                    assert!(read == bytes, "round {round}");
                }
            });
            while !writing.is_finished() {
                let at = reader.len().unwrap().saturating_sub(100);
                reader.read_at(&mut [0; 8192], at).unwrap();
            }
        });
    }

    #[test]
    fn an_uncached_read_equals_a_cached_one_at_any_offset_and_before_a_sync() {
        let dir = tempfile::tempdir().unwrap();
        let file = RealFiles::open(dir.path()).unwrap().create("f").unwrap();
        let size = 3 * direct::MIN_BYTES + 77;
        let bytes = Vec::from_iter((0..size).map(|it| (it % 251) as u8));
        file.write_at(&bytes, 0).unwrap();
        for offset in [0, 1, 4096, 5000, size - 1, size, size + 10_000] {
            for length in [0, 10, direct::MIN_BYTES, direct::MIN_BYTES + 1, size] {
                let expected = &bytes[offset.min(size)..(offset + length).min(size)];
                let read = file.read_uncached(offset as u64, length).unwrap();
                assert!(read == expected, "{length} bytes at {offset}");
            }
        }
    }

    #[test]
    fn reopening_finds_what_was_synced() {
        let dir = tempfile::tempdir().unwrap();
        crate::suite::synced_survives(&mut || Arc::new(RealFiles::open(dir.path()).unwrap()));
    }
}
