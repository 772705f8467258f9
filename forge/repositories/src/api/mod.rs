//! REST routes for repositories. They follow Gitea's API, so that its SDKs and tools work.

mod archive;
mod branches;
mod changes;
mod code_search;
mod commits;
mod contents;
mod creation;
mod deleted;
mod deploy_keys;
mod forks;
mod gitignores;
mod languages;
mod licenses;
mod maintenance;
pub(crate) mod markup;
mod model;
mod objects;
mod push_certificates;
mod raw;
mod repositories;
mod repository_options;
mod routes;
mod search;
mod signing_key;
mod tags;
mod topics;
mod version;

pub(crate) use routes::routes;
