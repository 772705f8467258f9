//! Git over smart HTTP (gitprotocol-http(5)): the advertisement, the two
//! services, and a clear word for clients that speak the dumb protocol.
//!
//! Whoever may not know of a repository gets the same answer as for one that
//! does not exist: 401 for nobody in particular, so that git asks for
//! credentials, 404 for those who are signed in.

mod advertisement;
mod announced;
mod context;
mod dumb;
mod error;
mod input;
mod links;
mod pack_pins;
mod packs;
mod peek;
mod push_to_create;
mod resolve;
mod response;
mod routes;
mod service;
mod signing;

pub(crate) use announced::length as announced_length;
pub(crate) use context::{GitRequestContext, Needs};
pub(crate) use error::GitError;
pub(crate) use links::with_links;
pub(crate) use pack_pins::PackUriPins;
pub(crate) use peek::{LOOKED_BYTES, asks};
pub(crate) use resolve::{Target, resolve};
pub(crate) use response::note;
pub(crate) use routes::routes;
pub(crate) use service::{admit_fetch, to_push_to};
pub(crate) use signing::with_nonces;
