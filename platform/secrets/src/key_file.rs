//! Key files: one key per line, the newest last.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};

use crate::{Key, ParseKeyError};

/// An error from reading or writing a key file.
#[derive(Debug, thiserror::Error)]
pub enum KeyFileError {
    /// The file could not be read or written.
    #[error("access the key file {}", .0.display())]
    Io(PathBuf, #[source] io::Error),
    /// The file holds something other than keys.
    #[error("parse the key file {}", .0.display())]
    Parse(PathBuf, #[source] ParseKeyError),
}

/// Reads a key file. A missing file has no keys.
pub fn read_keys(path: &Path) -> Result<Vec<Key>, KeyFileError> {
    let bytes = match fs::read(path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        Err(error) => return Err(KeyFileError::Io(path.to_owned(), error)),
    };
    // Keys are ASCII, so this also reads files with a byte order mark or in UTF-16.
    let ascii = bytes.into_iter().filter(|byte| (1..0x80).contains(byte));
    let text: String = ascii.map(char::from).collect();
    Key::parse_list(&text).map_err(|error| KeyFileError::Parse(path.to_owned(), error))
}

/// Durably appends the keys that a file lacks. Only the directory's owner can read a new file.
pub fn append_keys(path: &Path, keys: &[Key]) -> Result<(), KeyFileError> {
    let present = read_keys(path)?;
    let missing = keys.iter().filter(|key| !present.contains(key));
    // The leading line break ends a last line that an editor left open.
    let lines = missing.map(|key| format!("\n# DevFlow Code key {}\n{}\n", key.id(), key.reveal()));
    let text: String = lines.collect();
    if text.is_empty() {
        return Ok(());
    }
    append(path, &text).map_err(|error| KeyFileError::Io(path.to_owned(), error))
}

fn append(path: &Path, text: &str) -> io::Result<()> {
    let path = std::path::absolute(path)?;
    let directory = File::open(path.parent().unwrap_or(&path))?;
    let is_new = !path.exists();
    let mut options = File::options();
    let mut file = options.append(true).create(true).mode(0o600).open(&path)?;
    if is_new && file.metadata()?.uid() == 0 {
        // Otherwise the service could not read a file that root created for it.
        fchown(&file, Some(directory.metadata()?.uid()), None)?;
    }
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    directory.sync_all()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    use super::{append_keys, read_keys};
    use crate::Key;

    #[test]
    fn a_file_is_private_keeps_its_order_and_survives_editors() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("secrets.key");
        let keys = [Key::from_bytes([1; 32]), Key::from_bytes([2; 32])];
        assert_eq!(read_keys(&path).unwrap(), []);
        append_keys(&path, &keys[..1]).unwrap();
        append_keys(&path, &keys).unwrap();
        assert_eq!(read_keys(&path).unwrap(), keys);
        let mode = fs::metadata(&path).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);

        let text = format!("\u{feff}{}", keys[0].reveal());
        let utf16 = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [utf16, text.into_bytes()] {
            fs::write(&path, bytes).unwrap();
            append_keys(&path, &keys).unwrap();
            assert_eq!(read_keys(&path).unwrap(), keys);
        }
        fs::write(&path, "not a key").unwrap();
        assert!(append_keys(&path, &keys).is_err());
        assert_eq!(fs::read(&path).unwrap(), b"not a key");
    }
}
