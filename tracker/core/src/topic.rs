//! The things that open pages follow, and the record of when each last changed.

use std::fmt;

use domain::{AccountId, DbError, RepositoryKey, Viewer};
use platform_db::{Batch, Db, Statement, sql};
use platform_jobs::ChangeKind;
use runtime::Timestamp;

use crate::query::{concat, distinct};
use crate::{Issue, IssueId, Source, has_readable_source};

/// A row counts only for those who may read its source, if it has one. `sequence` is the time at which it was written.
pub(crate) const MIGRATION: &str = "CREATE TABLE topic_changes (
    topic TEXT NOT NULL,
    source TEXT NOT NULL,
    source_issue_id BIGINT,
    source_repository_id BIGINT,
    changed BIGINT NOT NULL,
    sequence BIGINT NOT NULL,
    PRIMARY KEY (topic, source)
);
CREATE INDEX topic_changes_sequence ON topic_changes (sequence)";

/// Something whose changes make open pages refresh.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    /// An issue or a pull request, with its timeline and reviews.
    Issue(IssueId),
    /// The statuses of a commit, whose id is in hexadecimal.
    Statuses(RepositoryKey, String),
    /// The project board with this id.
    Board(i64),
    /// An account's notifications.
    Inbox(AccountId),
}

impl Topic {
    /// The entries of the event log whose subject is a changed topic.
    pub const CHANGES: ChangeKind = ChangeKind("topic.changed");

    /// Returns the topic of an issue or a pull request.
    pub fn issue(issue: &Issue) -> Self {
        Self::Issue(issue.id)
    }

    /// Parses a topic as it is displayed.
    pub fn parse(name: &str) -> Option<Self> {
        let is_commit = |id: &str| id.len() <= 64 && id.bytes().all(|it| it.is_ascii_hexdigit());
        Some(match name.splitn(3, '.').collect::<Vec<_>>()[..] {
            ["issue", id] => Self::Issue(IssueId(id.parse().ok()?)),
            ["statuses", key, commit] if is_commit(commit) => {
                Self::Statuses(RepositoryKey(key.parse().ok()?), commit.to_owned())
            }
            ["board", id] => Self::Board(id.parse().ok()?),
            ["inbox", id] => Self::Inbox(AccountId(id.parse().ok()?)),
            _ => return None,
        })
    }

    /// Adds the statements that record a change.
    pub fn touch(&self, db: &Db, batch: &mut Batch) {
        self.touch_from(db, batch, None);
    }

    /// Like [`Self::touch`], for a change that only the readers of `source` may learn of.
    pub fn touch_from(&self, db: &Db, batch: &mut Batch, source: Option<&Source>) {
        record(db, batch, std::slice::from_ref(self), source);
    }

    /// Records changes of up to 100 topics.
    pub fn touch_all(db: &Db, batch: &mut Batch, topics: impl IntoIterator<Item = Self>) {
        record(db, batch, &distinct(topics), None);
    }

    fn row(&self, db: &Db, source: Option<&Source>) -> Statement {
        let (key, issue, repository) = match source {
            Some(Source::Issue { issue, .. }) => (format!("issue {issue}"), Some(*issue), None),
            Some(Source::Commit { repository, .. }) => {
                (format!("repository {repository}"), None, Some(*repository))
            }
            None => (String::new(), None, None),
        };
        // The version must grow even if this frontend's clock is behind another's.
        let row = "($1, $2, $3, $4, (SELECT coalesce(max(o.changed) + 1, $5) FROM topic_changes o \
             WHERE o.topic = $1 AND o.changed >= $5), $5)";
        sql!(row, self.to_string(), key, issue, repository, db.now())
    }
}

fn record(db: &Db, batch: &mut Batch, topics: &[Topic], source: Option<&Source>) {
    if topics.is_empty() {
        return;
    }
    let rows = topics.iter().map(|it| it.row(db, source));
    batch.push(concat([
        sql!(
            "INSERT INTO topic_changes \
             (topic, source, source_issue_id, source_repository_id, changed, sequence) VALUES"
        ),
        concat(rows.flat_map(|row| [sql!(","), row]).skip(1)),
        sql!(
            "ON CONFLICT (topic, source) DO UPDATE SET changed = excluded.changed, \
             sequence = excluded.sequence"
        ),
    ]));
    Topic::CHANGES.record(db, batch, topics.iter().map(Topic::to_string));
}

impl fmt::Display for Topic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Issue(id) => write!(f, "issue.{id}"),
            Self::Statuses(repository, commit) => write!(f, "statuses.{repository}.{commit}"),
            Self::Board(id) => write!(f, "board.{id}"),
            Self::Inbox(account) => write!(f, "inbox.{account}"),
        }
    }
}

/// The recorded changes of all topics.
#[derive(Clone, Copy, Debug)]
pub struct TopicChanges<'a>(pub &'a Db);

impl TopicChanges<'_> {
    /// Returns the time in milliseconds of the last change whose source the viewer may read, or 0.
    /// It does not check the permission on the topic itself.
    #[boxed::future]
    pub async fn version(&self, viewer: &Viewer, topic: &Topic) -> Result<u64, DbError> {
        let select = "SELECT coalesce(max(t.changed), 0) FROM topic_changes t WHERE t.topic = $1";
        let query = concat([sql!(select, topic.to_string()), has_readable_source(viewer)]);
        self.0.fetch_one(query).await
    }

    /// Deletes some changes before a time, and returns whether there were any.
    #[boxed::future]
    pub async fn expire(&self, before: Timestamp) -> Result<bool, DbError> {
        let delete = "DELETE FROM topic_changes WHERE changed < $1 AND sequence IN \
             (SELECT o.sequence FROM topic_changes o WHERE o.sequence < $1 ORDER BY o.sequence LIMIT 1000)";
        Ok(self.0.execute(sql!(delete, before)).await?.changed(0) > 0)
    }
}
