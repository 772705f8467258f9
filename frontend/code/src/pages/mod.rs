//! Web pages, rendered here and readable without scripts.
//!
//! Whoever may not know of a repository gets the page for what does not exist.
//! Text from repositories never becomes markup but for Markdown, from which raw
//! HTML and unknown link schemes are dropped. The content policy allows no
//! script at all.

mod archive;
mod blame;
mod browse;
mod changes;
mod commit;
mod commits;
mod edit;
mod file;
mod home;
mod listing;
mod lookup;
mod owner;
mod raw;
mod refs;
mod repository;
mod routes;
mod search;

pub(crate) use routes::routes;
