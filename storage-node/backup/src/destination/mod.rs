//! Where backups are kept: named objects, in a directory or an object store.
//!
//! An object appears whole or not at all, and is never changed. In a directory
//! it is synced before it appears under its name.

mod cipher;
mod encryption;

use std::fmt;
use std::fs::DirBuilder;
use std::ops::Range;
use std::os::unix::fs::DirBuilderExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use futures_util::TryStreamExt;
use object_store::path::Path;
use object_store::{ObjectMeta, ObjectStore, ObjectStoreExt, PutMode, PutOptions};
use objects::{Opened, Patience, is_missing_bucket};

pub use objects::{Location, LocationError};

use self::cipher::{Cipher, OVERHEAD};
pub use self::encryption::UnlockError;
use crate::format::Damage;

/// Objects by name.
#[derive(Clone)]
pub struct Destination {
    store: Arc<dyn ObjectStore>,
    prefix: Path,
    /// The key of an encrypted destination.
    cipher: Option<Arc<Cipher>>,
    checksummed: Option<Arc<Checksummed>>,
}

/// The same S3 bucket, written with checksums. Object Lock demands them, and some compatible stores refuse them.
struct Checksummed {
    store: Arc<dyn ObjectStore>,
    is_needed: AtomicBool,
}

/// Why an object could not be read or written.
#[derive(Debug, thiserror::Error)]
pub enum ObjectError {
    /// The store did not do what was asked.
    #[error("{doing} object {object}: {cause}")]
    Store {
        /// What was being done.
        doing: &'static str,
        /// Which object, or the beginning of the names of several.
        object: String,
        /// What the store said, with its own causes in one line.
        cause: Box<object_store::Error>,
    },
    /// The object is not as it was written.
    #[error("object {object}: {damage}")]
    Damaged {
        /// Which object.
        object: String,
        /// What is wrong with it.
        damage: Damage,
    },
}

impl ObjectError {
    pub(crate) fn damaged(object: &str, damage: Damage) -> Self {
        Self::Damaged {
            object: object.to_owned(),
            damage,
        }
    }

    fn store(doing: &'static str, object: &str) -> impl FnOnce(object_store::Error) -> Self {
        let object = object.to_owned();
        move |cause| Self::Store {
            doing,
            object,
            cause: Box::new(cause),
        }
    }
}

impl Destination {
    /// Objects of this store whose names begin with `prefix` and a slash.
    pub fn new(store: Arc<dyn ObjectStore>, prefix: Path) -> Self {
        Self {
            store,
            prefix,
            cipher: None,
            checksummed: None,
        }
    }

    /// The destination at a location; see [`Location::open`]. Only its owner can read a directory that this makes.
    pub fn open(
        location: &Location,
        options: &[(String, String)],
        make: bool,
    ) -> Result<Self, LocationError> {
        if let (Location::Directory(path), true) = (location, make) {
            // A backup holds every private repository, and may hold the encryption key.
            let created = DirBuilder::new().recursive(true).mode(0o700).create(path);
            created.map_err(|error| LocationError::Directory(path.clone(), error))?;
        }
        let Opened { store, prefix } = location.open(options, make, Patience::Long)?;
        let mut destination = Self::new(store, prefix);
        if let Location::Bucket {
            provider: objects::Provider::S3,
            ..
        } = location
        {
            let options = [
                &[("aws_checksum_algorithm".into(), "sha256".into())],
                options,
            ]
            .concat();
            let store = location.open(&options, make, Patience::Long)?.store;
            destination.checksummed = Some(Arc::new(Checksummed {
                store,
                is_needed: AtomicBool::new(false),
            }));
        }
        Ok(destination)
    }

    /// Writes an object as it is, and switches to checksums if the bucket asks for them.
    async fn put_raw(
        &self,
        path: &Path,
        bytes: Bytes,
        options: PutOptions,
    ) -> object_store::Result<object_store::PutResult> {
        let Some(checksummed) = &self.checksummed else {
            return self.store.put_opts(path, bytes.into(), options).await;
        };
        if !checksummed.is_needed.load(Ordering::Relaxed) {
            match self
                .store
                .put_opts(path, bytes.clone().into(), options.clone())
                .await
            {
                Err(error)
                    if ["content-md5", "checksum", "object lock"]
                        .iter()
                        .any(|it| error.to_string().to_lowercase().contains(it)) =>
                {
                    checksummed.is_needed.store(true, Ordering::Relaxed)
                }
                result => return result,
            }
        }
        checksummed
            .store
            .put_opts(path, bytes.into(), options)
            .await
    }

    /// Reads part of an object. The caller must verify it.
    pub(crate) async fn get_unverified_range(
        &self,
        object: &str,
        range: Range<u64>,
    ) -> Result<Bytes, ObjectError> {
        const NONCE: u64 = ring::aead::NONCE_LEN as u64;
        let (path, failed) = (self.path(object), || ObjectError::store("read", object));
        let Some(cipher) = &self.cipher else {
            return self.store.get_range(&path, range).await.map_err(failed());
        };
        let nonce = self
            .store
            .get_range(&path, 0..NONCE)
            .await
            .map_err(failed())?;
        let bytes = self
            .store
            .get_range(&path, NONCE + range.start..NONCE + range.end)
            .await
            .map_err(failed())?;
        let plain = cipher.decrypt_range(&nonce, range.start as usize, &bytes);
        plain
            .map(Bytes::from)
            .ok_or_else(|| ObjectError::damaged(object, Damage::Hash))
    }

    /// Returns the bytes by which a stored object is longer than its content.
    fn overhead(&self) -> u64 {
        self.cipher.as_ref().map_or(0, |_| OVERHEAD)
    }

    fn path(&self, object: &str) -> Path {
        self.prefix
            .parts()
            .chain(Path::from(object).parts())
            .collect()
    }

    /// Writes an object. One that is there already stays as it is: names of
    /// packs follow from their bytes, and others are drawn.
    pub(crate) async fn put(&self, object: &str, bytes: Bytes) -> Result<(), ObjectError> {
        let bytes = match &self.cipher {
            Some(cipher) => cipher.encrypt(object, &bytes).into(),
            None => bytes,
        };
        let options = PutOptions::from(PutMode::Overwrite);
        let path = self.path(object);
        let put = self.put_raw(&path, bytes, options).await;
        put.map_err(ObjectError::store("write", object))?;
        Ok(())
    }

    /// All bytes of an object, at most `limit`.
    pub(crate) async fn get(&self, object: &str, limit: u64) -> Result<Bytes, ObjectError> {
        let found = match self.store.get(&self.path(object)).await {
            Ok(found) => found,
            Err(error @ object_store::Error::NotFound { .. }) if !is_missing_bucket(&error) => {
                return Err(ObjectError::damaged(object, Damage::Missing));
            }
            Err(error) => return Err(ObjectError::store("read", object)(error)),
        };
        if found.meta.size > limit + self.overhead() {
            return Err(ObjectError::damaged(object, Damage::TooLong));
        }
        let bytes = found.bytes().await;
        let bytes = bytes.map_err(ObjectError::store("read", object))?;
        let Some(cipher) = &self.cipher else {
            return Ok(bytes);
        };
        let plain = cipher.decrypt(object, bytes.into()).map(Bytes::from);
        plain.ok_or_else(|| ObjectError::damaged(object, Damage::Hash))
    }

    /// Removes an object. One that is not there stays away.
    pub(crate) async fn remove(&self, object: &str) -> Result<(), ObjectError> {
        match self.store.delete(&self.path(object)).await {
            Ok(()) => Ok(()),
            Err(error @ object_store::Error::NotFound { .. }) if !is_missing_bucket(&error) => {
                Ok(())
            }
            Err(error) => Err(ObjectError::store("remove", object)(error)),
        }
    }

    /// The names, without the directory, and lengths of all objects of one.
    pub(crate) async fn list(&self, directory: &str) -> Result<Vec<(String, u64)>, ObjectError> {
        let prefix = self.path(directory);
        let found: Vec<ObjectMeta> = self
            .store
            .list(Some(&prefix))
            .try_collect()
            .await
            .map_err(ObjectError::store("list", directory))?;
        let names = found.into_iter().filter_map(|meta| {
            let name = meta.location.filename()?.to_owned();
            Some((name, meta.size.saturating_sub(self.overhead())))
        });
        let mut names: Vec<_> = names.collect();
        names.sort_unstable();
        Ok(names)
    }
}

impl fmt::Debug for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Destination({}/{})", self.store, self.prefix)
    }
}
