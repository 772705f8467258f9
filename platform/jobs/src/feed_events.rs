//! The events that the relay publishes from the storage tier's push feed.

use platform_db::{DbError, Statement};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use storage_node_api::event::{self as feed, Kind};
use storage_node_api::limits::EVENT_CHANGES;
use storage_node_api::{RepositoryId, RequestId};

use crate::Event;
use crate::event::Encoded;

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
}

impl Event for RefsPushed {
    const NAME: &'static str = "refs.pushed";
    const HAS_BULK: bool = true;

    /// Each change of a pull request also updates refs that are neither branches nor tags.
    fn skipped_subscribers(&self) -> Vec<&'static str> {
        let below = |prefix| {
            self.updates
                .iter()
                .filter(move |it| it.name.starts_with(prefix))
        };
        let mut skipped = Vec::new();
        if below("refs/heads/").next().is_none() {
            skipped.extend(["ci.marketplace", "licenses", "pulls", "security", "tracker"]);
            if below("refs/tags/").next().is_none() {
                skipped.extend(["activity", "ci_triggers", "mirrors", "secrets", "webhooks"]);
            }
        }
        if below("refs/heads/").all(|it| it.old.is_none()) {
            skipped.push("merge");
        }
        if below("refs/tags/").all(|it| it.new.is_some()) {
            skipped.push("releases");
        }
        skipped
    }

    /// A part with a branch is never bulk, or the branch's next push would overtake it.
    fn is_bulk(&self) -> bool {
        let is_branch = |update: &RefUpdate| update.name.starts_with("refs/heads/");
        self.updates.len() >= EVENT_CHANGES && !self.updates.iter().any(is_branch)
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

/// The names of all events in this file.
pub(crate) const FEED_EVENTS: [&str; 2] = [RefsPushed::NAME, RepositoryChanged::NAME];

/// Returns a query for the owner of a repository.
pub(crate) type OwnerQuery = fn(RepositoryId) -> Statement;

/// Converts `entries[index]` of the feed to an event, unless it is not published.
pub(crate) fn convert(
    entries: &[feed::Event],
    index: usize,
    owner: Option<OwnerQuery>,
) -> Result<Option<Encoded>, DbError> {
    let (entry, mut event) = (&entries[index], encode(entries, index)?);
    if let Some(event) = &mut event {
        event.owner = owner.map(|query| query(entry.repository));
        if let Kind::Pushed { actor, .. } = &entry.kind {
            event.requester = actor.0.cast_signed();
        }
    }
    Ok(event)
}

fn encode(entries: &[feed::Event], index: usize) -> Result<Option<Encoded>, DbError> {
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
            return named(&RefsPushed {
                repository: entry.repository,
                number: entry.number,
                time: entry.time,
                request: entry.request,
                actor: actor.0,
                updates: updates.collect(),
                options: options.clone(),
                adjacent: RefCounts::adjacent_to(entries, index),
            });
        }
        Kind::Created => RepositoryChange::Created,
        Kind::Forked { from } => RepositoryChange::ForkedFrom(*from),
        Kind::HeadMoved { to } => RepositoryChange::HeadMoved(to.as_str().to_owned()),
        Kind::Sealed => RepositoryChange::Sealed,
        Kind::Deleted => RepositoryChange::Deleted,
    };
    named(&RepositoryChanged {
        repository: entry.repository,
        number: entry.number,
        time: entry.time,
        change,
    })
}

fn named<E: Event>(event: &E) -> Result<Option<Encoded>, DbError> {
    Encoded::new(event).map(Some)
}
