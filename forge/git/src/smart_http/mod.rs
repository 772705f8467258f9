//! Git over smart HTTP (gitprotocol-http(5)): the ref advertisement, the two services, and a clear
//! error for clients of the dumb protocol.
//!
//! A repository that the client may not see gets the same response as one that does not exist: 401
//! for anonymous clients, so that git prompts for credentials, and 404 for authenticated ones.

mod advertisement;
mod content_length;
mod context;
mod dumb;
mod error;
mod input;
mod pack_pins;
mod pack_uris;
mod packs;
mod peek;
mod push_to_create;
mod resolve;
mod response;
mod routes;
mod service;
mod signing;

pub(crate) use content_length::announced_length;
pub(crate) use context::{GitRequestContext, Needs};
pub(crate) use error::GitError;
pub(crate) use pack_pins::PackUriPins;
pub(crate) use pack_uris::with_pack_uris;
pub(crate) use peek::{PEEK_BYTES, classify_fetch};
pub(crate) use resolve::{Target, resolve};
pub(crate) use response::note;
pub(crate) use routes::routes;
pub(crate) use service::{admit_fetch, open_push_target};
pub(crate) use signing::with_nonces;
