//! Restoring one ref, and undoing a whole push.
//!
//! Both are one atomic push by the user, which passes every push check. A ref moves only from the value that the
//! caller expects, so nothing that was pushed since is overwritten unseen.

use std::collections::BTreeSet;

use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use git_id::{ObjectId, RefName};
use git_serve::{RefOutcome, RefRejection};
use git_services::Services as _;
use git_store::{CommitWriteError, CommitWriter, PushOrigin, RefUpdate, View, ViewError};

use crate::entry::{Entry, Tip};
use crate::limits::{PUSH_ATTEMPTS, RECORDING_TIME};
use crate::list::Filter;
use crate::record::IDS_PER_EVENT;
use crate::store::RefHistory;
use crate::subject::history_key;

/// The reason why a ref keeps its value.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum Obstacle {
    #[error("it has moved to {0} since")]
    Moved(ObjectId),
    #[error("it has been deleted since")]
    Deleted,
    #[error("its earlier commit is no longer stored")]
    Gone,
    #[error("{0}")]
    Rejected(RefRejection),
}

/// An error while restoring a ref or undoing a push.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RestoreError {
    #[error("the history has no such change, or it has expired")]
    NotFound,
    #[error("a mirror follows its source: make the change there")]
    Mirror,
    #[error("the change created {0}, which has no earlier value: delete it or undo the push")]
    Created(String),
    #[error("current must be a full object id, or empty for a ref that does not exist")]
    InvalidCurrent,
    #[error("cannot restore {name}: {obstacle}")]
    Skipped { name: String, obstacle: Obstacle },
    #[error("a part of this push is not in the history yet: try again in a moment")]
    Incomplete,
    #[error("nothing was changed, because the refs keep moving: try again")]
    Busy,
    #[error(transparent)]
    Db(#[from] DbError),
    #[error(transparent)]
    View(#[from] ViewError),
    #[error(transparent)]
    Write(#[from] CommitWriteError),
}

impl ToFailure for RestoreError {
    fn failure(&self) -> Failure {
        match self {
            Self::NotFound => Failure::NotFound,
            Self::Mirror => Failure::Forbidden,
            Self::Created(_) | Self::InvalidCurrent => Failure::Invalid,
            Self::Skipped {
                obstacle: Obstacle::Rejected(rejection),
                ..
            } => CommitWriteError::Rejected(rejection.clone()).failure(),
            Self::Skipped { .. } | Self::Incomplete | Self::Busy => Failure::Conflict,
            Self::Db(error) => error.failure(),
            Self::View(error) => error.failure(),
            Self::Write(error) => error.failure(),
        }
    }
}

/// The result of reversing entries.
#[derive(Debug, Default)]
pub(crate) struct Reversal {
    /// The number of refs that went back.
    pub(crate) restored: usize,
    /// The number of refs that had their earlier value already.
    pub(crate) unchanged: usize,
    /// The full names of the others.
    pub(crate) skipped: Vec<(String, Obstacle)>,
}

impl RefHistory {
    /// Sets the ref of an entry to its old value, and returns the entry. `current` is the id that the ref must have,
    /// or empty if it must not exist. By default that is the entry's new value.
    pub(crate) async fn restore(
        &self,
        writer: CommitWriter,
        id: i64,
        current: Option<&str>,
    ) -> Result<Entry, RestoreError> {
        let entry = self.find(history_key(&writer.repository), id).await?;
        let entry = entry.ok_or(RestoreError::NotFound)?;
        if entry.old == Tip::Absent {
            return Err(RestoreError::Created(entry.ref_name));
        }
        let new = match current {
            None => entry.new,
            Some("") => Tip::Absent,
            Some(hex) => Tip::Object(hex.parse().map_err(|_| RestoreError::InvalidCurrent)?),
        };
        let expected = Entry {
            new,
            ..entry.clone()
        };
        match reverse(writer, vec![expected]).await?.skipped.pop() {
            Some((name, obstacle)) => Err(RestoreError::Skipped { name, obstacle }),
            None => Ok(entry),
        }
    }

    /// Sets each ref that a push changed to its old value, and deletes those that it created.
    pub(crate) async fn undo(
        &self,
        writer: CommitWriter,
        push: i64,
    ) -> Result<Reversal, RestoreError> {
        let filter = Filter {
            push: Some(push),
            ..Filter::default()
        };
        // A push has at most `MAX_PUSH_COMMANDS`.
        let mut entries = Vec::new();
        self.scan(history_key(&writer.repository), &filter, |entry| {
            entries.push(entry)
        })
        .await?;
        let time = entries.first().ok_or(RestoreError::NotFound)?.created;
        if lacks_event(&entries) && self.db.now().since(time) < RECORDING_TIME {
            return Err(RestoreError::Incomplete);
        }
        reverse(writer, entries).await
    }
}

/// Returns whether an event of a large push has no entries although its predecessor has.
fn lacks_event(entries: &[Entry]) -> bool {
    let event = |entry: &Entry| entry.id / IDS_PER_EVENT;
    let recorded = BTreeSet::from_iter(entries.iter().map(event));
    let mut continued = entries.iter().filter(|it| it.is_continued);
    continued.any(|it| !recorded.contains(&(event(it) + 1)))
}

async fn reverse(mut writer: CommitWriter, entries: Vec<Entry>) -> Result<Reversal, RestoreError> {
    // The mirror's push check decides for its wiki, which it may leave to users.
    if writer.repository.mirror.is_some() && !writer.repository.is_wiki() {
        return Err(RestoreError::Mirror);
    }
    writer.origin = PushOrigin::Restore;
    let view = View::open(&writer.store, &writer.repository).await?;
    let refs = view.snapshot();
    let plan = view.run(move |services| {
        let (mut updates, mut reversal) = (Vec::new(), Reversal::default());
        for entry in entries {
            let name = RefName::new(&entry.ref_name);
            let current = name
                .as_ref()
                .ok()
                .and_then(|it| refs.get(it))
                .map(|it| it.id);
            let new = entry.old.id();
            let is_stored = new.is_some_and(|id| services.objects.contains(&id));
            let obstacle = match name {
                Err(reason) => Obstacle::Rejected(RefRejection::Name { reason }),
                _ if entry.old.is(current) => {
                    reversal.unchanged += 1;
                    continue;
                }
                _ if entry.old != Tip::Absent && !is_stored => Obstacle::Gone,
                _ if !entry.new.is(current) => current.map_or(Obstacle::Deleted, Obstacle::Moved),
                Ok(name) => {
                    let old = current;
                    updates.push(RefUpdate { name, old, new });
                    continue;
                }
            };
            reversal.skipped.push((entry.ref_name, obstacle));
        }
        let pack = services.draft().pack(&[], services.cancel)?;
        Ok((updates, reversal, pack))
    });
    let (mut updates, mut reversal, pack) = plan.await?;
    // A deletion can free the directory of a name that comes back.
    updates.sort_by_key(|it| it.new.is_some());
    for _ in 0..PUSH_ATTEMPTS {
        if updates.is_empty() {
            return Ok(reversal);
        }
        let outcomes = writer.push_all(&updates, pack.clone()).await?;
        if outcomes.iter().all(Result::is_ok) {
            reversal.restored = updates.len();
            return Ok(reversal);
        }
        let mut rejections = outcomes.into_iter().map(own_rejection);
        updates.retain(|update| {
            let Some(rejection) = rejections.next().flatten() else {
                return true;
            };
            let name = update.name.to_string();
            reversal.skipped.push((name, Obstacle::Rejected(rejection)));
            false
        });
    }
    match updates.is_empty() {
        true => Ok(reversal),
        false => Err(RestoreError::Busy),
    }
}

/// Returns the rejection of an update, unless it failed only because another one did.
fn own_rejection(outcome: RefOutcome) -> Option<RefRejection> {
    match outcome.err()? {
        RefRejection::AtomicPush | RefRejection::AtomicTransaction => None,
        RefRejection::AtomicCause { reason } => Some(*reason),
        rejection => Some(rejection),
    }
}
