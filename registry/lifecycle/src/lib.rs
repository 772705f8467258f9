//! Retention, promotion, replication, export and import of packages, and the rotation of signing keys.
//!
//! All of it works on the rows that every package type shares, so it knows no type's protocol.
//! Replication sends the same bundles that an export writes to the route that imports them.

mod api;
mod builds;
mod bundle;
mod error;
mod limits;
mod module;
mod outline;
mod pages;
mod promotion;
mod refusal;
mod replication;
mod retention;
mod rules;
mod schema;
mod selection;

pub use bundle::SiteData;
pub use module::LifecycleModule;
