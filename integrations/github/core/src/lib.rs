//! The conventions of GitHub's APIs: routing, errors, paging, media types and node ids, and the
//! models of accounts and repositories.
//!
//! Each handler crate fills a [`Routes`] table, and [`GithubModule`] mounts them behind the
//! authentication and admission control of `/api/v1`. This crate depends on no feature.

mod apps;
mod context;
mod error;
mod input;
mod internal;
mod media;
mod middleware;
pub mod models;
mod module;
mod node_id;
mod paging;
mod repository_id;
mod response;
mod routes;
pub mod search;
mod signed_url;
mod team_address;
mod template;
mod time;
mod unserved;
mod urls;

pub use apps::{AppOwner, OwnedApp, SignedApp};
pub use context::Context;
pub use error::{Error, Result};
pub use frontend_core::api::Unsupported;
pub use frontend_core::request::encode_path;
pub use input::{Body, Direction, Nulls, Patch, Query, comma_list};
pub use internal::{Internal, Reply};
pub use media::Media;
pub use module::GithubModule;
pub use node_id::NodeId;
pub use paging::Paging;
pub use response::{created, found, json, no_content, ok};
pub use routes::Routes;
pub use signed_url::UrlSigner;
pub use time::Time;
pub use unserved::{Unserved, UnservedCall, unserved_calls};
pub use urls::{Urls, encode_segment};

/// The release of GitHub Enterprise Server whose API is served. Clients choose features by it.
pub const ENTERPRISE_VERSION: &str = "3.17.0";

/// The path of the REST API.
pub const REST_PREFIX: &str = "/api/v3";

/// The path of the GraphQL API.
pub const GRAPHQL_PATH: &str = "/api/graphql";
