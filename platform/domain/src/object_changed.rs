//! One event for the changes that only integrations follow: labels, teams, members, keys and the like.

use platform_db::{Batch, Db, DbError, SqlBuilder, Statement, sql};
use platform_jobs::Event;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::audit::Actor;
use crate::{AccountId, Repository, RepositoryKey};

/// A change of an object. It describes the object as it was then, because its row may change or go.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[must_use]
pub struct ObjectChanged {
    /// The id of the occurrence.
    pub id: i64,
    /// The time of the change.
    pub time: Timestamp,
    /// The kind of object, by the name of its webhook event.
    pub kind: String,
    /// The verb, such as `created`.
    pub action: String,
    /// The account that it belongs to; `None` for the site, or for the owner of `repository`.
    pub owner: Option<AccountId>,
    /// The repository that it belongs to.
    pub repository: Option<RepositoryKey>,
    /// The account that made the change.
    pub actor: Option<AccountId>,
    /// The description. Its field `changes` has former values.
    pub details: Value,
    #[serde(skip)]
    condition: Option<Statement>,
}

impl Event for ObjectChanged {
    const NAME: &'static str = "object.changed";

    fn condition(&self) -> Option<Statement> {
        self.condition.clone()
    }
}

impl ObjectChanged {
    /// Creates an event of the site, by the current actor.
    pub fn new(kind: &str, action: &str, details: Value) -> Self {
        Self {
            id: 0,
            time: Timestamp(0),
            kind: kind.to_owned(),
            action: action.to_owned(),
            owner: None,
            repository: None,
            actor: Actor::current().account,
            details,
            condition: None,
        }
    }

    /// Makes it an event of an account.
    pub fn of_owner(self, owner: AccountId) -> Self {
        Self {
            owner: Some(owner),
            ..self
        }
    }

    /// Makes it an event of a repository.
    pub fn of(self, repository: &Repository) -> Self {
        self.of_key(repository.key)
    }

    /// Like [`Self::of`], by the repository's id.
    pub fn of_key(self, repository: RepositoryKey) -> Self {
        Self {
            repository: Some(repository),
            ..self
        }
    }

    /// Records the former value of a field, if it differs.
    pub fn changed(mut self, field: &str, old: &str, new: &str) -> Self {
        if old != new {
            self.details["changes"][field] = json!({ "from": old });
        }
        self
    }

    /// Publishes it only if a query has rows, or has none, at the event's place in the batch.
    pub fn if_exists(self, exists: bool, query: Statement) -> Self {
        let condition = SqlBuilder::new(sql!(if exists { "EXISTS" } else { "NOT EXISTS" }))
            .push_subquery(query)
            .build();
        Self {
            condition: Some(condition),
            ..self
        }
    }

    /// Adds it to the batch of the change.
    pub fn add_to(self, db: &Db, batch: &mut Batch) -> Result<(), DbError> {
        Self {
            id: db.new_id(),
            time: db.now(),
            ..self
        }
        .publish(db, batch)
    }

    /// Publishes an event that belongs to no other change.
    #[boxed::future]
    pub async fn record(self, db: &Db) -> Result<(), DbError> {
        let mut batch = Batch::new();
        self.add_to(db, &mut batch)?;
        db.execute(batch).await.map(drop)
    }
}
