//! The event of a change to a published release.

use domain::audit::Actor;
use domain::{AccountId, DbError, Repository, RepositoryKey, Viewer};
use frontend_core::AppState;
use frontend_core::request::BaseUrl;
use platform_jobs::Event;
use serde::{Deserialize, Serialize};

use crate::api::model;
use crate::release::{Release, Scope, Selector};
use crate::store::ReleaseStore;

/// The action on a release, by the name that Gitea's webhooks use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReleaseAction {
    /// It became visible to the readers of the repository.
    Published,
    /// It was edited after its publication.
    Updated,
    /// It was deleted after its publication.
    Deleted,
}

/// A release that is not a draft was published, edited or deleted.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReleaseChanged {
    /// The repository.
    pub repository: RepositoryKey,
    /// The user who made the change.
    pub actor: Option<AccountId>,
    /// The change.
    pub action: ReleaseAction,
    /// The release after the change, without its notes, which may be too large for an event.
    release: Release,
}

impl Event for ReleaseChanged {
    const NAME: &'static str = "release.changed";
}

impl ReleaseChanged {
    /// Returns the release's id.
    pub fn release_id(&self) -> i64 {
        self.release.id.0
    }

    pub(crate) fn new(repository: RepositoryKey, action: ReleaseAction, release: &Release) -> Self {
        Self {
            repository,
            actor: Actor::current().account,
            action,
            release: Release {
                notes: String::new(),
                ..release.clone()
            },
        }
    }

    /// Returns text that differs between any two events.
    pub fn occurrence(&self) -> String {
        let Release { id, revision, .. } = &self.release;
        format!("{id} {revision} {:?}", self.action)
    }

    /// Returns the release as the REST API shows it to `viewer`, with its present notes and assets.
    #[boxed::future]
    pub async fn model(
        &self,
        state: &AppState,
        viewer: &Viewer,
        repository: &Repository,
        base: &BaseUrl,
    ) -> Result<Option<model::Release>, DbError> {
        let (store, release) = (ReleaseStore::new(state), self.release(state).await?);
        let details = store.details(viewer, vec![release]).await?.pop();
        Ok(details.map(|details| model::Release::new(details, repository, base)))
    }

    /// Returns the release after the change, with its present notes.
    #[boxed::future]
    pub async fn release(&self, state: &AppState) -> Result<Release, DbError> {
        let scope = Scope {
            repository: self.repository,
            with_drafts: false,
        };
        let store = ReleaseStore::new(state);
        let present = store.find(scope, Selector::Id(self.release.id.0)).await?;
        Ok(Release {
            notes: present.map(|it| it.notes).unwrap_or_default(),
            ..self.release.clone()
        })
    }
}
