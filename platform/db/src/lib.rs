//! Typed access to the metadata database: statements, rows decoded by column name, atomic batches,
//! counters, paging and per-module migrations.
//!
//! There are no interactive transactions. A write is one [`Batch`]; conditions between its statements
//! are written in SQL or as a [`Guard`]. Functions of other crates take `&mut Batch` to add their own
//! statements, so that everything commits together.

mod batch;
mod builder;
mod columns;
mod commit;
mod counter;
mod db;
mod deadline;
mod decode;
mod error;
mod failure;
mod ids;
mod page;
pub mod read_only;
mod read_set;
mod scan;
mod schema;
mod sql_text;
mod value;
mod watch;

use std::time::Duration;

pub use batch::{Batch, BatchResults};
pub use builder::SqlBuilder;
pub use columns::Columns;
pub use commit::{CommitError, Commits};
pub use counter::Counter;
pub use db::Db;
pub use error::DbError;
pub use failure::Failure;
pub use ids::ShortId;
pub use page::{Page, Slice};
pub use read_set::ReadSet;
pub use scan::{RowScan, ScanCursor};
pub use schema::{SCHEMA, Schema};
pub use storage_node_api::metadata::{Constraint, Guard, MigrateError, Statement, Value};
pub use storage_node_api::{ReadPoint, residency, scope};
pub use value::{ToValue, random_id, time};
pub use watch::{ACTIVE_FEED_TIME, FeedWatch, IDLE_FEED_INTERVAL, Watch};

/// How long a write is retried before its error is returned.
pub const WRITE_TIMEOUT: Duration = Duration::from_secs(15);
