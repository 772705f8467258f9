//! Data that a bundle carries to a site without a network, such as a remote's cache or the advisories.
//!
//! A module lists, loads and stores its items. The bundle's format, its increments and its verification belong to
//! `registry/lifecycle`.

use std::fmt::Debug;

use async_trait::async_trait;
use domain::Failure;
use platform_blobs::{Blob, BlobError};
use platform_db::{DbError, Statement};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::error::ToFailure;

/// A set of items that can be exported and imported.
#[async_trait]
pub trait Portable: Debug + Send + Sync {
    /// Returns a name and a query for each kind of item, in the order in which they are exported and stored.
    ///
    /// A query has the columns `item`, a unique text that an index sorts; `revision`, a text that changes when the
    /// item must be exported again; and `bytes`, the size of its data if that can exceed a few kilobytes.
    fn listings(&self) -> Vec<(&'static str, Statement)>;

    /// Loads up to 50 items of one kind. It leaves out those that are gone.
    async fn load(&self, kind: &str, keys: &[String]) -> Result<Vec<ExportedItem>, PortableError>;

    /// Fails if an item cannot be stored. All items of a bundle are checked before the first one is stored.
    fn check(&self, item: &ImportedItem) -> Result<(), PortableError>;

    /// Stores up to 50 items. Storing them again changes nothing.
    async fn store(&self, items: &[ImportedItem]) -> Result<(), PortableError>;

    /// Ends an import after its last item.
    async fn finish(&self) -> Result<(), PortableError> {
        Ok(())
    }
}

/// An item on its way into a bundle.
#[derive(Debug)]
pub struct ExportedItem {
    /// The column `item` of its listing. It stays on this site.
    pub key: String,
    /// Its description, which later releases must still read.
    pub data: Value,
    /// Its content.
    pub blob: Option<Blob>,
}

/// An item of a bundle. Its data is untrusted.
#[derive(Debug)]
pub struct ImportedItem {
    /// Its description.
    pub data: Value,
    /// Its content, which the bundle has delivered.
    pub content: Option<ImportedContent>,
}

impl ImportedItem {
    /// Decodes the description.
    pub fn parse<T: DeserializeOwned>(&self) -> Result<T, PortableError> {
        T::deserialize(&self.data).map_err(|error| PortableError::Invalid(error.to_string()))
    }
}

/// A stored blob with the hashes that this site has computed, in hexadecimal.
#[derive(Clone, Debug)]
pub struct ImportedContent {
    /// The blob, to which the item may add a reference.
    pub blob: Blob,
    /// Its SHA-512.
    pub sha512: String,
    /// Its SHA-1.
    pub sha1: String,
    /// Its MD5.
    pub md5: String,
}

/// The reason why items could not be loaded or stored.
#[derive(Debug, thiserror::Error)]
pub enum PortableError {
    /// An item is malformed, or this site cannot take it.
    #[error("an item of the bundle cannot be imported: {0:.300}")]
    Invalid(String),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
    /// The blob store failed.
    #[error(transparent)]
    Blob(#[from] BlobError),
}

impl ToFailure for PortableError {
    fn failure(&self) -> Failure {
        match self {
            Self::Invalid(_) => Failure::Invalid,
            Self::Db(error) => error.failure(),
            Self::Blob(error) => error.failure(),
        }
    }
}
