//! Readers for the REST APIs of Gitea, GitHub, GitLab and Bitbucket Cloud.
//!
//! A [`Source`] lists a repository's labels, issues, pull requests and so on in one neutral [`model`], a
//! page at a time. A [`Cursor`] can be stored, so that reading continues in another process.
//!
//! Nothing here waits or stores: a rate limit is an error that says when it ends. The only retry is that of
//! a failing page with fewer items.

mod address;
mod attachments;
mod bitbucket;
mod client;
mod error;
mod gitea;
mod github;
mod gitlab;
mod json;
pub mod model;
mod oauth;
mod packages;
mod paging;
pub mod registries;
mod rules;
mod shared;
mod source;

pub use address::{Address, Credentials, Service};
pub use attachments::count_linked_files;
pub use error::SourceError;
pub use oauth::Application;
pub use packages::{ImageReader, Package, PackageFile, Packages};
pub use paging::{Cursor, Page};
pub use rules::RuleKind;
pub use source::{Listing, Post, Source};
