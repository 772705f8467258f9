//! Recording a change: its effect on the issue's row, its timeline entry and its event.

use domain::repositories::RepositoryCount;
use domain::{AccountId, DbError};
use platform_db::{Batch, Guard, Statement, sql};
use platform_jobs::Event;

use crate::query::concat;
use crate::subscriptions::subscribe_participants;
use crate::{Change, EntryId, Issue, IssueChanged, Reviewer, Source, Topic, Tracker};

/// The batch size from which repeated changes no longer tell open pages, so that all statements fit.
const CROWDED_BATCH: usize = 45;

/// A change that was added to a batch.
#[derive(Clone, Copy, Debug)]
pub struct Recorded {
    /// The id of its timeline entry.
    pub entry: EntryId,
    /// The statement whose guard fails if the issue is gone, or already in the new state.
    pub guard: usize,
}

impl Tracker {
    /// Adds a change to a batch, without checking permission. Closing, reopening, merging and draft
    /// changes update the issue's row; review changes update the review requests.
    pub fn record(
        &self,
        batch: &mut Batch,
        issue: &Issue,
        actor: AccountId,
        change: Change,
    ) -> Result<Recorded, DbError> {
        self.record_with_mentions(batch, issue, actor, change, Vec::new())
    }

    /// Like [`Self::record`], with the accounts that [`Self::link_text`] returned.
    pub fn record_with_mentions(
        &self,
        batch: &mut Batch,
        issue: &Issue,
        actor: AccountId,
        change: Change,
        mentioned: Vec<AccountId>,
    ) -> Result<Recorded, DbError> {
        let event = IssueChanged {
            mentioned,
            ..self.event(issue, actor, change)
        };
        self.record_event(batch, issue, &event)
    }

    /// Returns the event for a change that happens now.
    pub(crate) fn event(&self, issue: &Issue, actor: AccountId, change: Change) -> IssueChanged {
        IssueChanged {
            repository: issue.repository_id,
            issue: issue.id,
            is_pull: issue.is_pull,
            actor,
            // The ids after those of other entries stand for their further events in GitHub's APIs.
            entry: EntryId(match change {
                Change::Commented => self.db.new_rising_id(),
                _ => self.db.new_id(),
            }),
            time: self.db.now(),
            change,
            mentioned: Vec::new(),
        }
    }

    pub(crate) fn record_event(
        &self,
        batch: &mut Batch,
        issue: &Issue,
        event: &IssueChanged,
    ) -> Result<Recorded, DbError> {
        match event.change {
            Change::Closed { .. } | Change::Merged { .. } => {
                batch.extend(count_open(issue, -1, false))
            }
            Change::Reopened => batch.extend(count_open(issue, 1, true)),
            _ => {}
        }
        let guard = batch.push(update_row(event).guarded(Guard::Rows(1)));
        batch.extend(update_reviewers(issue, event));
        let participant = match event.change {
            Change::Opened | Change::Commented | Change::ReviewSubmitted { .. } => {
                Some(event.actor)
            }
            Change::Assigned { .. } | Change::ReviewRequested { .. } => event.change.account(),
            _ => None,
        };
        batch.extend(participant.map(|id| subscribe_participants(issue, &[id], event.time)));
        self.append(batch, event)?;
        Ok(Recorded {
            entry: event.entry,
            guard,
        })
    }

    /// Adds a change's timeline entry and event, and leaves the issue's row alone.
    pub(crate) fn append(&self, batch: &mut Batch, event: &IssueChanged) -> Result<(), DbError> {
        if event.change.has_entry() {
            batch.push(insert_entry(event)?);
        }
        let source = match event.change {
            Change::Closed { .. } => None,
            _ => event.change.source(),
        };
        let is_repeated =
            source.is_some() || event.change.account().is_some() || event.change.team().is_some();
        if event.change != Change::Opened && (!is_repeated || batch.len() < CROWDED_BATCH) {
            Topic::Issue(event.issue).touch_from(&self.db, batch, source.as_ref());
        }
        event.publish(&self.db, batch)
    }
}

/// Returns the statements that change the repository's open count if the issue is in the given state.
pub(crate) fn count_open(issue: &Issue, step: i64, is_closed: bool) -> [Statement; 2] {
    let count = if issue.is_pull {
        RepositoryCount::OpenPulls
    } else {
        RepositoryCount::OpenIssues
    };
    let in_state = "SELECT 1 FROM issues i WHERE i.id = $1 AND i.is_closed = $2";
    count.add_if(
        issue.repository_id,
        step,
        &sql!(in_state, issue.id, is_closed),
    )
}

fn update_row(event: &IssueChanged) -> Statement {
    const CLOSE: &str = ", version = version + 1, is_closed = 1, closed = $1";
    let (set, condition) = match &event.change {
        Change::Closed { reason, .. } => (
            sql!(format!("{CLOSE}, close_reason = $2"), event.time, reason),
            sql!("AND is_closed = 0"),
        ),
        Change::Merged { .. } => (
            sql!(
                format!("{CLOSE}, close_reason = 'completed', merged = $1, is_draft = 0"),
                event.time
            ),
            sql!("AND merged IS NULL"),
        ),
        Change::Reopened => (
            sql!(", version = version + 1, is_closed = 0, closed = NULL, close_reason = NULL"),
            sql!("AND is_closed = 1 AND merged IS NULL"),
        ),
        Change::DraftChanged { is_draft } => (
            sql!(", version = version + 1, is_draft = $1", is_draft),
            sql!("AND is_draft <> $1 AND merged IS NULL", is_draft),
        ),
        Change::Commented => (sql!(", comment_count = comment_count + 1"), sql!("")),
        Change::CommentDeleted { .. } => (sql!(", comment_count = comment_count - 1"), sql!("")),
        _ => (sql!(""), sql!("")),
    };
    let update = sql!("UPDATE issues SET updated = $1", event.time);
    // A change that was authorized before a transfer must not apply after it.
    let row = sql!(
        "WHERE id = $1 AND repository_id + 0 = $2",
        event.issue,
        event.repository
    );
    concat([update, set, row, condition])
}

fn reviewer_columns(reviewer: Reviewer) -> (i64, bool) {
    match reviewer {
        Reviewer::User(account) => (account.0, false),
        Reviewer::Team(team) => (team.0, true),
    }
}

/// Returns a statement that ends a review request without a timeline entry.
pub fn clear_review_request(issue: &Issue, reviewer: Reviewer) -> Statement {
    let update =
        "UPDATE issue_reviewers SET is_requested = 0 WHERE issue_id = $1 AND reviewer_id = $2";
    sql!(update, issue.id, reviewer_columns(reviewer).0)
}

fn update_reviewers(issue: &Issue, event: &IssueChanged) -> Option<Statement> {
    let (reviewer, has_reviewed) = match event.change {
        Change::ReviewRequested { reviewer } => (reviewer, false),
        Change::ReviewSubmitted { .. } => (Reviewer::User(event.actor), true),
        Change::ReviewRequestRemoved { reviewer } => {
            return Some(clear_review_request(issue, reviewer));
        }
        _ => return None,
    };
    let (id, is_team) = reviewer_columns(reviewer);
    let upsert = "INSERT INTO issue_reviewers (issue_id, reviewer_id, is_team, is_requested, has_reviewed) \
         VALUES ($1, $2, $3, $4, $5) ON CONFLICT (issue_id, reviewer_id) DO UPDATE SET \
         is_requested = excluded.is_requested, \
         has_reviewed = issue_reviewers.has_reviewed | excluded.has_reviewed";
    Some(sql!(
        upsert,
        issue.id,
        id,
        is_team,
        !has_reviewed,
        has_reviewed
    ))
}

/// Returns the key by which a source refers to an issue, or closes it, only once.
pub(crate) fn reference_key(change: &Change) -> Option<String> {
    let is_reference = matches!(change, Change::Referenced { .. });
    match (change.source()?, change) {
        (Source::Issue { issue, .. }, _) if is_reference => Some(format!("issue {issue}")),
        (Source::Commit { repository, id, .. }, _) if is_reference => {
            Some(format!("commit {repository} {id}"))
        }
        (Source::Issue { issue, .. }, Change::Closed { .. }) => {
            Some(format!("closed by issue {issue}"))
        }
        (Source::Commit { id, .. }, Change::Closed { .. }) => {
            Some(format!("closed by commit {id}"))
        }
        _ => None,
    }
}

fn insert_entry(event: &IssueChanged) -> Result<Statement, DbError> {
    // These columns hide the whole entry from those who may not read its source.
    let (source_issue, source_repository) = match (&event.change, event.change.source()) {
        (Change::Closed { .. }, _) | (_, None) => (None, None),
        (_, Some(Source::Issue { issue, .. })) => (Some(issue), None),
        (_, Some(Source::Commit { repository, .. })) => (None, Some(repository)),
    };
    let change =
        serde_json::to_string(&event.change).map_err(|error| DbError::Encode(error.to_string()))?;
    Ok(sql!(
        "INSERT INTO issue_timeline (id, issue_id, sequence, actor_id, created, updated, \
         source_issue_id, source_repository_id, reference_key, change) \
         SELECT $1, i.id, (SELECT coalesce(max(t.sequence), 0) + 1 FROM issue_timeline t \
         WHERE t.issue_id = $2), $3, $4, $4, $5, $6, $7, $8 FROM issues i WHERE i.id = $2 \
         ON CONFLICT (issue_id, reference_key) DO NOTHING",
        event.entry,
        event.issue,
        event.actor,
        event.time,
        source_issue,
        source_repository,
        reference_key(&event.change),
        change,
    ))
}
