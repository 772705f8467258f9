//! The use cases that create repositories, shared by the REST routes and the forms.

mod create;
mod error;
pub mod gitignores;
mod license_index;
pub mod licenses;
mod template;

pub use create::{InitialFiles, authorize_owner, create};
pub(crate) use create::{authorize_visibility, remove_on_error};
pub use error::FieldError;
pub use license_index::LicenseModule;
pub use template::{TemplateItems, generate, may_copy};
