//! The payloads about repositories as a whole, and about releases.

use domain::repositories::RepositoryDeleted;
use frontend_core::AppState;
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use frontend_releases::ReleaseChanged;
use serde_json::json;

use super::{Context, Dialect, Envelope, EventType, HookError, Payload, load_account};

impl Context {
    /// Builds the event of the repository's creation.
    pub fn repository_created(&self) -> Payload {
        let body = json!({ "action": "created" });
        self.envelope.wrap(EventType::Repository, body)
    }

    /// Builds the event of a new fork of the repository.
    #[boxed::future]
    pub async fn fork(&self, fork: &domain::Repository) -> Result<Payload, HookError> {
        let mut fork = Self::new(&self.state, fork.clone(), None, &self.base, self.dialect).await?;
        let body = json!({ "forkee": fork.envelope.0.remove("repository") });
        Ok(self.envelope.wrap(EventType::Fork, body))
    }

    /// Builds the event of a release.
    #[boxed::future]
    pub async fn release(&self, event: &ReleaseChanged) -> Result<Payload, HookError> {
        if self.dialect == Dialect::Github {
            return Box::pin(self.github_release(event)).await;
        }
        let release = event.model(&self.state, &self.viewer, &self.repository, &self.base);
        let release = release.await?;
        let body = json!({ "action": event.action, "release": release });
        Ok(self.envelope.wrap(EventType::Release, body))
    }
}

/// Builds the event of a repository's deletion. Its `repository` has only the fields that name it.
#[boxed::future]
pub async fn repository_deleted(
    state: &AppState,
    event: &RepositoryDeleted,
    base: &BaseUrl,
    dialect: Dialect,
) -> Result<Payload, HookError> {
    let owner = load_account(state, Some(event.owner)).await?;
    let (root, full_name) = (base.as_str(), format!("{}/{}", owner.name, event.name));
    let version = if dialect == Dialect::Github { 3 } else { 1 };
    let repository = json!({
        "id": event.repository,
        "owner": dialect.account(&owner, base),
        "name": event.name,
        "full_name": full_name,
        "private": event.is_private,
        "html_url": format!("{root}/{full_name}"),
        "url": format!("{root}/api/v{version}/repos/{full_name}"),
        "clone_url": format!("{root}/{full_name}.git"),
        "created_at": rfc3339(event.created),
    });
    let body = json!({ "action": "deleted", "repository": repository });
    let envelope = Envelope::new(state, Some(&owner), event.actor, base, dialect).await?;
    Ok(envelope.wrap(EventType::Repository, body))
}
