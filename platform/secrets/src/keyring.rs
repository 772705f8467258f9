use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use crate::{DecryptError, Key, KeyFileError, key_id_of, read_keys};

/// The keys that a process holds. Cheap to clone; the default has none.
#[derive(Clone, Debug, Default)]
pub struct Keyring {
    files: Vec<PathBuf>,
    /// The oldest first.
    keys: Arc<Mutex<Vec<Key>>>,
}

impl Keyring {
    /// Creates a keyring with fixed keys, the newest last.
    pub fn new(keys: Vec<Key>) -> Self {
        Self {
            files: Vec::new(),
            keys: Arc::new(Mutex::new(keys)),
        }
    }

    /// Reads key files, and adds `newer` keys after theirs. The files are read again whenever a key
    /// is missing, so a rotation needs no restart.
    pub fn open(files: Vec<PathBuf>, newer: Vec<Key>) -> Result<Self, KeyFileError> {
        let mut keys = Vec::new();
        for file in &files {
            keys.extend(read_keys(file)?);
        }
        keys.extend(newer);
        Ok(Self {
            files,
            ..Self::new(keys)
        })
    }

    /// Returns all keys, the newest last.
    pub fn keys(&self) -> Vec<Key> {
        let keys = self.keys.lock().unwrap_or_else(PoisonError::into_inner);
        keys.clone()
    }

    /// Returns the key with an id.
    pub fn find(&self, id: &str) -> Result<Key, DecryptError> {
        if let Some(key) = self.keys().into_iter().find(|key| key.id() == id) {
            return Ok(key);
        }
        // A file that is being replaced may be unreadable; the key then counts as missing.
        let stored = self.files.iter().filter_map(|file| read_keys(file).ok());
        let key = stored.flatten().find(|key| key.id() == id);
        let key = key.ok_or_else(|| DecryptError::MissingKey(id.to_owned()))?;
        let mut keys = self.keys.lock().unwrap_or_else(PoisonError::into_inner);
        keys.push(key.clone());
        Ok(key)
    }

    /// Decrypts a value that [`Key::encrypt`] returned for the same purpose.
    pub fn decrypt(&self, purpose: &str, encrypted: &str) -> Result<String, DecryptError> {
        let key = self.find(key_id_of(encrypted).ok_or(DecryptError::Damaged)?)?;
        key.decrypt(purpose, encrypted).ok_or(DecryptError::Damaged)
    }
}

#[cfg(test)]
mod tests {
    use runtime::Runtime;

    use crate::{DecryptError, Key, Keyring, append_keys};

    #[test]
    fn a_key_that_is_added_to_the_file_is_found_without_a_restart() {
        let random = Runtime::simulated(1).0.random;
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("secrets.key");
        let keyring = Keyring::open(vec![path.clone()], Vec::new()).unwrap();
        let key = Key::generate(&*random);
        let stored = key.encrypt("a", "secret", &*random);
        let missing = DecryptError::MissingKey(key.id());
        assert_eq!(keyring.decrypt("a", &stored), Err(missing));
        append_keys(&path, &[key]).unwrap();
        assert_eq!(keyring.decrypt("a", &stored).as_deref(), Ok("secret"));
        assert_eq!(keyring.decrypt("b", &stored), Err(DecryptError::Damaged));
        assert_eq!(keyring.decrypt("a", "secret"), Err(DecryptError::Damaged));
    }
}
