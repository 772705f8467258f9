//! The REST interface `/api/v1` in Gitea's shape, so that Gitea's SDKs and the
//! tools built on them work.
//!
//! What the viewer may not know of is answered as what does not exist: 404.
//! Only header credentials count here, never a browser's cookie.

mod archive;
mod branches;
mod changes;
mod code_search;
mod commits;
mod contents;
mod deleted;
mod deploy_keys;
mod forks;
mod languages;
mod maintenance;
mod model;
mod objects;
mod push_certificates;
mod repositories;
mod routes;
mod search;
mod tags;
mod version;

pub(crate) use routes::routes;
