//! Stored files for every feature: large files of repositories, image layers, packages.
//!
//! Storing a blob takes three steps, and a crash after any of them leaves nothing visible:
//!
//! 1. A [`BlobWriter`] makes the chunks durable and verifies the digest.
//! 2. [`Blobs::stage`] writes a row for (domain, SHA-256), then the blob's owner record in the
//!    storage tier. The row comes first, so that collection knows every record.
//! 3. One SQL batch adds a [`Reference`] together with the caller's own rows.
//!
//! Collection moves a row without references to a tombstone, and then removes the owner record.
//! Adding a reference is guarded by the row, and a later upload of the same content gets a new
//! row and a new owner, so no interleaving loses referenced content. The grace period only
//! spares slow uploaders a retry.
//!
//! A gzip or zip file that resembles others is later *converted*: two further blobs, its recipe and its contents,
//! replace its owner record. Readers notice nothing. See `docs/design/recipes.md`.
//!
//! This crate knows no accounts or permissions. Callers decide from their own rows who may read
//! or link a blob; a digest alone must never grant access.

pub mod limits;

mod blob;
mod cache;
mod collect;
mod config;
mod convert;
mod discard;
mod error;
mod hasher;
mod lost;
mod metrics;
mod read;
mod recipe;
mod reference;
mod schema;
mod serve;
mod service;
mod session;
mod source;
mod spool;
mod stage;
mod writer;
mod written;

pub use blob::Blob;
pub use collect::{Collected, Removal};
pub use config::Config;
pub use convert::Savings;
pub use error::BlobError;
pub use hasher::StreamHasher;
pub use lost::{BlobUse, FindLost, is_lost_sql};
pub use metrics::Metrics;
pub use read::BlobReader;
pub use recipe::{RecipePart, read_index};
pub use reference::Reference;
pub use schema::SCHEMA;
pub use serve::{Body, ByteRange};
pub use service::Blobs;
pub use session::{SessionId, SessionOwner, SessionPart, UploadSession};
pub use source::UnstagedBlob;
pub use spool::Spool;
pub use stage::StagedBlob;
pub use writer::{BlobContent, BlobWriter, ChunkWriter, Expected, WriteOptions};
pub use written::WrittenContent;
