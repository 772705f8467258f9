//! Git LFS over HTTP: the batch API, the `basic`, `tus` and `multipart` transfers, and locks
//! (git-lfs, `docs/api`). The SSH transfer is in `ssh/lfs`.
//!
//! Access to an object depends on the repository in the route and on the objects that it has,
//! never on what is stored: knowing an object's id grants nothing.

mod basic;
mod batch;
mod check;
mod context;
mod error;
mod json;
mod locks;
mod multipart;
mod routes;
mod token;
mod tus;
mod upload;

pub(crate) use batch::parse_id;
pub(crate) use check::LfsCheck;
pub(crate) use error::{LfsError, no_object};
pub(crate) use locks::LockPage;
pub(crate) use routes::routes;
pub(crate) use token::Grant;
pub(crate) use upload::{check_quota, finish_object, open_writer};
