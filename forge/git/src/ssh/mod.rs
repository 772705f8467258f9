//! Git over SSH: the same services as over HTTP, as stateful sessions.
//!
//! Clients authenticate with a key or a certificate. Permissions are checked again for each
//! command, so a removed key stops working with its next command, and a push in progress is not
//! committed. Host keys are stored in the database, so all frontends present the same ones. There
//! is no anonymous access; a public repository can be cloned anonymously over HTTP.
//!
//! The SSH protocol, its per-connection limits and command parsing are in `frontend-ssh`. Load
//! limits are in `frontend_core::admission`.

mod archive;
mod call;
mod fetch;
mod gate;
mod idle_reader;
mod lfs;
mod listener;
mod push;
mod relay;
mod shell;
mod tunnel;

pub use listener::{OpenSshError, SshListener};
pub(crate) use relay::routes;
