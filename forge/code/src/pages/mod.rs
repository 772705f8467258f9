//! Web pages of repositories, rendered on the server and usable without scripts.
//!
//! A repository that the visitor may not see gets the 404 page. Repository text is escaped, or passes
//! through `frontend_markup`, which sanitises it.

mod aliases;
mod archive;
mod blame;
mod branches;
mod commit;
mod commits;
mod compare;
mod edit;
mod edited_file;
mod excerpt;
mod find;
mod raw;
mod routes;
mod search;
mod source;
mod tags;
mod target;
mod toolbar;
mod upload;

pub(crate) use routes::routes;
