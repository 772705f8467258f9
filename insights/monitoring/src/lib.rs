//! The metrics that belong to no single feature.
//!
//! [`MeasuredStorage`] times every call to the database and the storage tier. [`Activity`] and
//! [`Inventory`] compute gauges from the tables of other crates, in the background and never during a
//! scrape. Every frontend reports the same values for those gauges.

mod activity;
mod inventory;
mod storage;

pub use activity::Activity;
pub use inventory::{Inventory, PackageNames};
pub use storage::MeasuredStorage;

use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;

/// Gauges with one label, whose values are fixed.
type Gauges = Family<[(&'static str, &'static str); 1], Gauge>;
