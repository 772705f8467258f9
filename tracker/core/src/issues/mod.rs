//! Opening, reading, editing, listing, pinning and deleting issues.

mod create;
mod edit;
mod filter_sql;
mod list;
pub(crate) mod manage;
pub(crate) mod names;
mod parts;
mod read;
mod selection;
mod template;
pub(crate) mod transfer;
mod triage;

pub(crate) use create::numbers;
pub use create::{PreparedPull, set_pull_key, update_pull_key};
pub use edit::has_draft_prefix;
pub use parts::IssueParts;
pub(crate) use read::COLUMNS;
