use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use chunking::BlobId;
use sha2::{Digest, Sha256};

/// The read buffer size.
const BUFFER_BYTES: usize = 256 << 10;

/// Hashes a file and returns its length if it matches the blob. Returns `None` if it does not match
/// or does not exist.
pub(super) fn verify(path: &Path, blob: BlobId) -> io::Result<Option<u64>> {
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
