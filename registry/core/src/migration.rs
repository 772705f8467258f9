//! Publishing on behalf of an import, which replays the requests of each type's client.

use domain::{RepositoryKey, Viewer};
use runtime::Timestamp;

use crate::{RegistryError, Visibility, VisibilitySetting};

tokio::task_local! {
    static CURRENT: Migration;
}

/// The circumstances of the registry requests that an import makes within its own task.
#[derive(Clone, Debug)]
pub struct Migration {
    /// The account that started the import. It replaces the requests' credentials.
    pub viewer: Viewer,
    /// The repository that a new package is linked to.
    pub repository: Option<RepositoryKey>,
    /// The visibility of a new package. An existing one that is more visible is refused.
    pub visibility: VisibilitySetting,
    /// The time at which the source published the version.
    pub published: Option<Timestamp>,
}

impl Migration {
    /// Runs work in which the registry applies this migration.
    pub async fn scope<T>(self, work: impl Future<Output = T>) -> T {
        CURRENT.scope(self, work).await
    }

    /// Returns the migration of the current task.
    pub fn current() -> Option<Self> {
        CURRENT.try_with(Self::clone).ok()
    }

    /// Refuses a package that would show imported content to more users than the import allows.
    pub(crate) fn check_visibility(actual: Visibility) -> Result<(), RegistryError> {
        match (CURRENT.try_with(|it| it.visibility), actual) {
            (Ok(VisibilitySetting::Private), Visibility::Internal | Visibility::Public)
            | (Ok(VisibilitySetting::Internal), Visibility::Public) => {
                Err(RegistryError::Invalid {
                    field: "visibility",
                    rule: "the package exists here, and is more visible than the import allows",
                })
            }
            _ => Ok(()),
        }
    }

    pub(crate) fn published() -> Option<Timestamp> {
        Self::current()?.published
    }
}
