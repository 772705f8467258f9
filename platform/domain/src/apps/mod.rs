//! Apps: programs that prove their identity with a key, and that owners install.
//!
//! Each installation is a service account of the installing owner, and has that account's id. Its repositories are its
//! rows of `access`, so every permission check works as for a person, and no token reaches another installation.
//!
//! Not here: signatures, and the check that the caller is an owner.

mod app;
mod install;
mod installation;
mod keys;
mod permissions;

use platform_db::Db;

pub(crate) use app::forget_owner;
pub use app::{App, AppSettings};
pub use install::InstallationChanged;
pub use installation::{Installation, InstallationFilter};
pub use keys::AppKey;
pub use permissions::AppPermissions;

use crate::organizations::OrganizationError;
use crate::{Forge, Tokens};

type Result<T = (), E = OrganizationError> = std::result::Result<T, E>;

/// The apps of a site.
#[derive(Clone, Copy, Debug)]
pub struct Apps<'a> {
    db: &'a Db,
    tokens: &'a Tokens,
}

impl Forge {
    /// Returns the apps.
    pub fn apps(&self) -> Apps<'_> {
        Apps {
            db: &self.db,
            tokens: &self.tokens,
        }
    }
}

fn invalid(field: &'static str, rule: &'static str) -> OrganizationError {
    OrganizationError::Invalid { field, rule }
}
