//! Site administration: users, repositories, jobs, the audit log, quotas, cluster health and storage,
//! and the API reference.

mod api;
mod audit;
mod cluster;
mod limits;
mod module;
mod pages;
mod policies;
mod quotas;
mod reference;
mod schema;
mod storage;

pub use cluster::{ClusterError, ClusterReport, ClusterSource, Group, Health, Node, NodeUsage};
pub use module::AdminModule;
pub use policies::RepositoryPolicies;
