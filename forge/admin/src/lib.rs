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

pub use audit::stream::AuditStreams;
pub use module::AdminModule;
pub use pages::SiteCheck;
pub use policies::RepositoryPolicies;
