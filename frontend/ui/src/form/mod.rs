//! Forms: rendering them with their errors, and reading them behind a CSRF check.

mod builder;
mod confirm;
pub(crate) mod edit;
mod editor;
mod errors;
mod extract;
mod field;
mod multipart;
pub(crate) mod read_only;
pub(crate) mod submission;

pub use builder::{Form, token_fields};
pub use confirm::{Confirm, check_confirmation};
pub use edit::SNAPSHOT_FIELD;
pub use editor::EditorFrame;
pub use errors::Errors;
pub use extract::{CsrfForm, NoFields, check_own, equal, read_form, read_long_form};
pub use field::{Choice, Field};
pub use multipart::{MultipartForm, Upload};
pub use submission::SCHEMA;

/// The name of the field that holds the CSRF token.
const TOKEN_FIELD: &str = "token";

/// The name of the field whose random value tells a second click from a deliberate repeat.
const SUBMISSION_FIELD: &str = "_submission";
