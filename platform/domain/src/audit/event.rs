use std::collections::BTreeMap;
use std::fmt::Display;

use platform_db::{Db, DbError, Statement};
use runtime::Timestamp;

use crate::audit::{Actor, PreparedEvent};
use crate::{AccountId, Repository, RepositoryKey, User};

/// The most characters kept of a target or a detail.
const TEXT_CHARS: usize = 512;

/// An audit event that is about to be recorded.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[must_use]
pub struct Event {
    action: &'static str,
    actor: Actor,
    owner: Option<AccountId>,
    repository: Option<RepositoryKey>,
    target: String,
    details: BTreeMap<&'static str, String>,
}

impl Event {
    /// Creates an event of the current [`Actor`]. `action` is `noun.verb`, such as `token.create`;
    /// `target` names the affected object.
    pub fn new(action: &'static str, target: impl Display) -> Self {
        Self {
            action,
            actor: Actor::current(),
            owner: None,
            repository: None,
            target: shorten(target),
            details: BTreeMap::new(),
        }
    }

    /// Creates an event about a repository, which also appears in its owner's log.
    pub fn for_repository(action: &'static str, repository: &Repository) -> Self {
        Self {
            repository: Some(repository.key),
            ..Self::new(action, repository.full_name()).owner(repository.owner.id)
        }
    }

    /// Puts the event into the log of a user or an organisation.
    pub fn owner(mut self, owner: AccountId) -> Self {
        self.owner = Some(owner);
        self
    }

    /// Puts the event into the log of a repository.
    pub fn repository(mut self, repository: RepositoryKey) -> Self {
        self.repository = Some(repository);
        self
    }

    /// Attributes the event to a user who has no session yet, as at sign-in.
    pub fn by(mut self, user: &User) -> Self {
        self.actor.account = Some(user.id);
        self.actor.name.clone_from(&user.name);
        self
    }

    pub(super) fn with_actor(self, actor: Actor) -> Self {
        Self { actor, ..self }
    }

    /// Returns its action.
    pub fn action(&self) -> &'static str {
        self.action
    }

    /// Adds a detail. It must not be a secret.
    pub fn detail(mut self, name: &'static str, value: impl Display) -> Self {
        self.details.insert(name, shorten(value));
        self
    }

    /// Returns the statement that records the event, for the batch that makes the change.
    pub fn statement(self, db: &Db) -> Statement {
        // An administrator's change needs no permission of the owner, but has its event.
        if let Some(owner) = self.owner {
            crate::read_only::note_owner(owner.0);
        }
        self.statement_at(db, db.now())
    }

    pub(super) fn statement_at(self, db: &Db, time: Timestamp) -> Statement {
        PreparedEvent {
            created: time,
            ..self.prepare(db)
        }
        .statement()
    }

    /// Gives the event its id and time, so that it can be stored and recorded later.
    pub fn prepare(self, db: &Db) -> PreparedEvent {
        let address = self
            .actor
            .address
            .map(|address| address.to_canonical().to_string());
        let details = self.details.into_iter();
        PreparedEvent {
            id: db.new_id(),
            created: db.now(),
            action: self.action.to_owned(),
            actor_id: self.actor.account,
            actor_name: self.actor.name,
            sudo_by: self.actor.sudo_by,
            address: address.unwrap_or_default(),
            owner_id: self.owner,
            repository_id: self.repository,
            target: self.target,
            details: details
                .map(|(name, value)| (name.to_owned(), value))
                .collect(),
        }
    }

    /// Records an event that belongs to no other change.
    #[boxed::future]
    pub async fn record(self, db: &Db) -> Result<(), DbError> {
        db.execute(self.statement(db)).await.map(drop)
    }
}

/// Truncates text, and replaces NUL, which the databases refuse.
fn shorten(text: impl Display) -> String {
    let text: String = text.to_string().chars().take(TEXT_CHARS).collect();
    text.replace('\0', "\u{fffd}")
}
