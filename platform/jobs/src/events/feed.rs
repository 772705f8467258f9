//! The events that the relay publishes from the storage tier's push feed.

use platform_db::{Db, DbError, Statement};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use storage_node_api::event::{self as feed, Kind};
use storage_node_api::limits::EVENT_CHANGES;
use storage_node_api::{RepositoryId, RequestId};

use super::router::NewEvent;
use crate::Event;
use crate::job::encode;

/// Refs of a repository were updated. A push of many refs is several events with one `request`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefsPushed {
    /// The repository's storage id.
    pub repository: RepositoryId,
    /// The position among the repository's events, by which a subscriber can order them.
    pub number: u64,
    /// When the push was committed.
    pub time: Timestamp,
    /// The id of the write.
    pub request: RequestId,
    /// The account id of the pusher.
    pub actor: u64,
    /// The updates that took effect.
    pub updates: Vec<RefUpdate>,
    /// The push options. Only the first event of a push has them.
    pub options: Vec<String>,
    /// The refs in the events of the same push just before and after this one. They let a
    /// subscriber tell the short end of a large push from a small push.
    #[serde(default)]
    pub adjacent: RefCounts,
}

/// Numbers of updated refs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefCounts {
    /// The refs under `refs/heads/`.
    pub branches: usize,
    /// The refs under `refs/tags/`.
    pub tags: usize,
}

impl RefCounts {
    /// Counts the refs of those neighbours of `entries[index]` that belong to the same push.
    fn adjacent_to(entries: &[feed::Event], index: usize) -> Self {
        let mut counts = Self::default();
        let neighbours = [index.checked_sub(1), Some(index + 1)].into_iter();
        for other in neighbours.filter_map(|at| entries.get(at?)) {
            if let Kind::Pushed { changes, .. } = &other.kind
                && other.request == entries[index].request
            {
                for name in changes.iter().map(|change| change.name.as_str()) {
                    counts.branches += usize::from(name.starts_with("refs/heads/"));
                    counts.tags += usize::from(name.starts_with("refs/tags/"));
                }
            }
        }
        counts
    }
}

impl RefsPushed {
    /// The actor of the pushes that fill an imported repository. The relay publishes no event for
    /// them, so that old history starts no webhook, workflow or mail, and closes no issue.
    pub const IMPORTER: u64 = 1_000_002;

    /// The option of a push that merges another user's pull request. Whichever author its commits
    /// name, the pusher did not write them.
    pub const CONTRIBUTED: &str = "devflow.contributed";

    /// Returns the updates of the refs below a prefix, such as `refs/tags/`.
    pub fn updates_below<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = &'a RefUpdate> {
        let updates = self.updates.iter();
        updates.filter(move |it| it.name.starts_with(prefix))
    }

    /// Returns whether it updates a branch.
    pub fn has_branch(&self) -> bool {
        self.updates_below("refs/heads/").next().is_some()
    }

    /// Returns whether it updates a branch or a tag, and not only refs such as those of pull requests.
    pub fn has_branch_or_tag(&self) -> bool {
        self.has_branch() || self.updates_below("refs/tags/").next().is_some()
    }
}

impl Event for RefsPushed {
    const NAME: &'static str = "refs.pushed";

    /// A full part without a branch belongs to a large push, which the repository's other pushes need not wait for.
    fn subject(&self) -> Option<String> {
        let is_bulk = self.updates.len() >= EVENT_CHANGES && !self.has_branch();
        let suffix = if is_bulk { ".bulk" } else { "" };
        Some(format!("repository.{}{suffix}", self.repository))
    }
}

/// The update of one ref.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefUpdate {
    /// The full name of the ref.
    pub name: String,
    /// The previous object id in hexadecimal; `None` if the ref was created.
    pub old: Option<String>,
    /// The new object id in hexadecimal; `None` if the ref was deleted.
    pub new: Option<String>,
}

/// A repository's record in the storage tier changed, other than by a push.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RepositoryChanged {
    /// The repository's storage id.
    pub repository: RepositoryId,
    /// The position among the repository's events, by which a subscriber can order them.
    pub number: u64,
    /// When the change was committed.
    pub time: Timestamp,
    /// The change.
    pub change: RepositoryChange,
}

impl Event for RepositoryChanged {
    const NAME: &'static str = "repository.changed";

    fn subject(&self) -> Option<String> {
        Some(format!("repository.{}", self.repository))
    }
}

impl RepositoryChanged {
    /// Returns whether the repository has another default branch.
    pub fn moves_head(&self) -> bool {
        matches!(self.change, RepositoryChange::HeadMoved(_))
    }
}

/// A kind of [`RepositoryChanged`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RepositoryChange {
    /// The repository was created empty.
    Created,
    /// The repository was created as a fork of this one.
    ForkedFrom(RepositoryId),
    /// HEAD now points to this ref.
    HeadMoved(String),
    /// The repository accepts no more writes and is about to be deleted.
    Sealed,
    /// The repository's refs and packs were deleted.
    Deleted,
}

/// Returns a query for the owner of a repository.
pub(crate) type OwnerQuery = fn(RepositoryId) -> Statement;

/// Converts `entries[index]` of the feed to an event without a tenant, unless it is not published.
pub(crate) fn convert(
    db: &Db,
    entries: &[feed::Event],
    index: usize,
) -> Result<Option<NewEvent>, DbError> {
    let entry = &entries[index];
    let change = match &entry.kind {
        Kind::Pushed { actor, .. } if actor.0 == RefsPushed::IMPORTER => return Ok(None),
        Kind::Pushed {
            actor,
            changes,
            options,
        } => {
            let updates = changes.iter().map(|change| RefUpdate {
                name: change.name.as_str().to_owned(),
                old: change.old.map(|id| id.to_string()),
                new: change.new.map(|target| target.id.to_string()),
            });
            return new_event(
                db,
                entry,
                &RefsPushed {
                    repository: entry.repository,
                    number: entry.number,
                    time: entry.time,
                    request: entry.request,
                    actor: actor.0,
                    updates: updates.collect(),
                    options: options.clone(),
                    adjacent: RefCounts::adjacent_to(entries, index),
                },
            );
        }
        Kind::Created => RepositoryChange::Created,
        Kind::Forked { from } => RepositoryChange::ForkedFrom(*from),
        Kind::HeadMoved { to } => RepositoryChange::HeadMoved(to.as_str().to_owned()),
        Kind::Sealed => RepositoryChange::Sealed,
        Kind::Deleted => RepositoryChange::Deleted,
    };
    new_event(
        db,
        entry,
        &RepositoryChanged {
            repository: entry.repository,
            number: entry.number,
            time: entry.time,
            change,
        },
    )
}

fn new_event<E: Event>(
    db: &Db,
    entry: &feed::Event,
    event: &E,
) -> Result<Option<NewEvent>, DbError> {
    let requester = match &entry.kind {
        Kind::Pushed { actor, .. } => actor.0.cast_signed(),
        _ => 0,
    };
    Ok(Some(NewEvent {
        id: db.new_id(),
        name: E::NAME.to_owned(),
        subject: event.subject().unwrap_or_default(),
        ordinal: entry.number.cast_signed(),
        tenant: requester,
        requester,
        payload: encode(E::NAME, event)?,
    }))
}
