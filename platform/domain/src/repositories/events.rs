//! The events of a repository's creation, changes and deletion.

use platform_db::{Batch, DbError, Statement};
use platform_jobs::Event;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::json;
use storage_node_api::RepositoryId;

use crate::ObjectChanged;
use crate::audit::Actor;
use crate::repositories::{Repositories, Repository};
use crate::{AccountId, RepositoryKey};

/// A new repository or fork became visible. The event may be published more than once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RepositoryCreated {
    /// The repository.
    pub repository: RepositoryKey,
    /// The user who created it; `None` if the server finished an interrupted creation.
    pub actor: Option<AccountId>,
}

impl Event for RepositoryCreated {
    const NAME: &'static str = "repository.created";
}

impl RepositoryCreated {
    pub(super) fn new(repository: RepositoryKey) -> Self {
        let actor = Actor::current().account;
        Self { repository, actor }
    }
}

/// A repository was deleted. The event describes it, because its row may be gone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RepositoryDeleted {
    /// The repository.
    pub repository: RepositoryKey,
    /// The user who deleted it.
    pub actor: Option<AccountId>,
    /// When it was deleted.
    pub time: Timestamp,
    /// Its owner.
    pub owner: AccountId,
    /// Its name.
    pub name: String,
    /// Its id in the storage tier.
    pub storage: RepositoryId,
    /// Whether it was private or internal.
    pub is_private: bool,
    /// When it was created.
    pub created: Timestamp,
}

impl Event for RepositoryDeleted {
    const NAME: &'static str = "repository.deleted";
}

impl RepositoryDeleted {
    pub(super) fn new(repository: &Repository, time: Timestamp) -> Self {
        Self {
            repository: repository.key,
            actor: Actor::current().account,
            time,
            owner: repository.owner.id,
            name: repository.name.clone(),
            storage: repository.storage,
            is_private: repository.is_private(),
            created: repository.created,
        }
    }
}

impl Repositories {
    /// Returns a batch of the statements followed by the event.
    pub(super) fn with_event<E: Event>(
        &self,
        statements: Vec<Statement>,
        event: E,
    ) -> Result<Batch, DbError> {
        let mut batch = Batch::from(statements);
        event.publish(&self.db, &mut batch)?;
        Ok(batch)
    }
}

/// Returns the events of an edit, except that of the default branch.
pub(super) fn of_edit(old: &Repository, edit: &super::Edit<'_>) -> Vec<ObjectChanged> {
    let event = |action, details| ObjectChanged::new("repository", action, details).of(old);
    let edited = event("edited", json!({}))
        .changed(
            "description",
            &old.description,
            edit.description.unwrap_or(&old.description),
        )
        .changed(
            "homepage",
            &old.website,
            edit.website.unwrap_or(&old.website),
        );
    let events = [
        edit.name.filter(|it| *it != old.name).map(|_| {
            event(
                "renamed",
                json!({ "changes": { "repository": { "name": { "from": old.name } } } }),
            )
        }),
        edit.visibility
            .map(|it| it.is_private())
            .filter(|it| *it != old.is_private())
            .map(|it| event(if it { "privatized" } else { "publicized" }, json!({}))),
        edit.is_archived
            .filter(|it| *it != old.archived.is_some())
            .map(|it| event(if it { "archived" } else { "unarchived" }, json!({}))),
        edited.details.get("changes").is_some().then_some(edited),
    ];
    events.into_iter().flatten().collect()
}
