//! Web pages of repositories, rendered on the server and usable without scripts.
//!
//! A repository that the visitor may not see gets the 404 page. Repository text is always escaped,
//! except for Markdown, from which raw HTML and unknown link schemes are removed. The content
//! security policy allows no scripts.

mod archive;
mod blame;
mod browse;
mod changes;
mod commit;
mod commits;
mod downloadable;
mod edit;
mod file;
mod go_import;
mod location;
mod raw;
mod refs;
mod repository;
mod routes;
mod search;

pub use go_import::go_import;
pub(crate) use routes::routes;
