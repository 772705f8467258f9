//! The use cases that create and configure repositories, shared by the REST routes and the forms.

mod create;
mod error;
mod fork;
pub mod gitignores;
mod license_index;
pub mod licenses;
mod settings;
mod template;

pub(crate) use create::authorize_visibility;
pub use create::{InitialFiles, authorize_owner, create, remove_on_error};
pub use error::FieldError;
pub use fork::{fork, fork_owner};
pub use license_index::LicenseModule;
pub use settings::{add_deploy_key, deploy_key_owner, edit};
pub use template::{TemplateItems, generate, may_copy};
