//! Starting, killing and asking real processes.

mod cluster;
mod git;
mod http;
mod operator;
mod ports;
mod postgres;
mod process;
pub mod regions;
mod replace;

pub use cluster::{Cluster, Layout, serve};
pub use git::{Git, Summary};
pub use http::{Answer, Http};
pub use operator::{GroupStatus, NodeStatus, Operator, Status, run};
pub use ports::free_address;
pub use postgres::Postgres;
pub use process::{Process, devflow};

/// The administrator that every test cluster starts with.
pub const ADMINISTRATOR: &str = "root-admin";
/// And the password.
pub const PASSWORD: &str = "correct horse battery staple";
/// The variable that lets [`Http::metrics`] read a storage node's metrics.
pub const METRICS_TOKEN: (&str, &str) = ("DEVFLOW_METRICS__TOKEN", "metrics-token-of-tests");
