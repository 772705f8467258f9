//! The toolkit that features are built with: [`Module`], the shared [`AppState`], authentication,
//! permission extractors, admission control, errors and the REST conventions.
//!
//! Not here: listeners (`frontend`), page layout (`frontend-ui`) and any route of its own.

pub mod admin_mail;
pub mod admission;
pub mod api;
pub mod auth;
pub mod backpressure;
pub mod cluster;
mod commit_writer;
pub mod config;
pub mod connections;
pub mod content_purge;
mod endpoints;
pub mod error;
mod help;
pub mod id_token;
pub mod limits;
pub mod metrics;
mod module;
mod navigation;
pub mod new_commit;
pub mod permission;
pub mod portable;
pub mod proxy_protocol;
pub mod purge_steps;
pub mod reads;
pub mod request;
pub mod routing;
mod saved_text;
pub mod setup;
pub mod signed_token;
pub mod site;
pub mod space;
mod ssh_service;
mod state;
pub mod time;

pub use commit_writer::Committer;
pub use endpoints::Endpoints;
pub use help::{HelpLink, HelpLookup};
pub use module::{Asset, Module, Overlay};
pub use navigation::{NavigationArea, NavigationContext, NavigationEntry};
pub use saved_text::SavedText;
pub use ssh_service::SshService;
pub use state::{AppState, StaleReads};
