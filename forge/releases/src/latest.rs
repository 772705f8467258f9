//! The choice of the latest release.

use domain::{DbError, RepositoryKey};
use runtime::Timestamp;

use crate::release::{NEVER_LATEST, Release, Scope, Selector};
use crate::store::ReleaseStore;

/// Whether a release is the latest. A draft or a pre-release never is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Latest {
    /// It is, until another is published or promoted.
    Yes,
    /// It is not.
    No,
    /// The time of its publication decides.
    ByDate,
}

impl ReleaseStore {
    /// Returns the release's next value of `promoted_at`.
    pub(crate) async fn promotion(
        &self,
        repository: RepositoryKey,
        release: &Release,
        choice: Option<Latest>,
        is_publication: bool,
    ) -> Result<Option<Timestamp>, DbError> {
        Ok(match choice {
            None => release
                .promoted_at
                .filter(|time| *time == NEVER_LATEST || !is_publication),
            Some(Latest::ByDate) => None,
            Some(Latest::No) => Some(NEVER_LATEST),
            Some(Latest::Yes) => {
                let scope = Scope {
                    repository,
                    with_drafts: false,
                };
                // Another frontend's clock may be ahead.
                let latest = self.find(scope, Selector::Latest).await?;
                let last = latest.map_or(0, |it| it.promoted_at.unwrap_or(it.published).millis());
                Some(self.db.now().max(Timestamp(last + 1)))
            }
        })
    }
}
