use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;
use std::sync::atomic::Ordering;

use chunking::BlobId;
use sha2::{Digest, Sha256};

use super::{CacheError, Entry, PackCache};

/// The read buffer size.
const BUFFER_BYTES: usize = 256 << 10;

impl PackCache {
    /// Returns the length of a file, if it exists and matches the blob.
    pub(super) async fn matching_length(
        &self,
        path: &Path,
        blob: BlobId,
    ) -> Result<Option<u64>, CacheError> {
        let checked = path.to_owned();
        let length = self.blocking("verify a cached file", move || {
            matching_length(&checked, blob)
        });
        length.await?.map_err(CacheError::io(path))
    }

    /// Like [`Self::matching_length`], but counts and deletes a file that differs.
    pub(super) async fn verify(
        &self,
        path: &Path,
        blob: BlobId,
    ) -> Result<Option<u64>, CacheError> {
        let length = self.matching_length(path, blob).await?;
        let damaged = path.to_owned();
        let delete = move || fs::remove_file(damaged).is_ok();
        if length.is_none() && self.blocking("delete a damaged file", delete).await? {
            tracing::warn!(path = %path.display(), "a cached file is damaged, downloading it again");
            self.count_damaged_file();
        }
        Ok(length)
    }

    /// Counts a damaged file in the cache directory.
    pub fn count_damaged_file(&self) {
        self.metrics.corrupt.inc();
    }

    /// Makes the next load verify every pack of a repository, and count its bytes again.
    pub(super) fn forget_verified(&self, entry: &Entry) {
        let mut state = self.state();
        let disk = state.disk_usage(entry.id);
        disk.verified.clear();
        disk.bytes = 0;
    }
}

impl Entry {
    /// Makes the next request verify the repository's files and open them again.
    pub(crate) fn request_verification(&self) {
        self.needs_verification.store(true, Ordering::Relaxed);
    }
}

fn matching_length(path: &Path, blob: BlobId) -> io::Result<Option<u64>> {
    let mut file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    let mut hasher = Sha256::new();
    let mut buffer = vec![0; BUFFER_BYTES];
    let mut length = 0;
    loop {
        let read = file.read(&mut buffer)?;
        if read == 0 {
            break;
        }
        hasher.update(&buffer[..read]);
        length += read as u64;
    }
    let digest: [u8; 32] = hasher.finalize().into();
    Ok((digest == *blob.as_bytes()).then_some(length))
}
