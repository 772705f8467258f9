//! Which database holds a forge's metadata, and how that changes.
//!
//! The storage tier's SQLite is always there, so its record (module `record`) is the authority: it
//! names the PostgreSQL database by a random token that this database stores too. A process opens
//! only the database that the record names, and its batches commit only while that is still so.

mod copy;
mod open;
mod record;
mod storage;
mod transfer;

pub use open::OpenError;
pub use storage::ForgeStorage;
pub use transfer::{Transfer, TransferError};
