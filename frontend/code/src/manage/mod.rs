//! The life cycle of repositories: creating, forking, configuring and restoring them.

mod create;
mod error;
pub(crate) mod gitignores;
mod license_index;
pub(crate) mod licenses;
mod pages;
mod template;

pub(crate) use create::{InitialFiles, create, remove_on_error};
pub use license_index::LicenseModule;
pub(crate) use pages::{navigation, routes};
pub(crate) use template::{TemplateItems, generate, may_copy};
