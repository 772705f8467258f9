//! Recording activity.

use platform_db::{Batch, Db, DbError, Guard, Statement, sql, text_enum};
use platform_jobs::Event;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::audit::Actor;
use crate::social::{Mark, Social};
use crate::{AccountId, Repository, RepositoryKey};

text_enum! {
    /// A kind of activity. Those of issues end in `_issue`, and those of pull requests contain
    /// `_pull`: queries select them by that.
    pub enum ActivityKind {
        /// A repository was created or forked.
        CreateRepository = "create_repository",
        /// A branch was moved.
        Push = "push",
        /// A branch was created.
        CreateBranch = "create_branch",
        /// A branch was deleted.
        DeleteBranch = "delete_branch",
        /// A tag was created or moved.
        PushTag = "push_tag",
        /// A tag was deleted.
        DeleteTag = "delete_tag",
        /// A release was published.
        PublishRelease = "publish_release",
        /// An issue was opened.
        OpenIssue = "create_issue",
        /// An issue was closed.
        CloseIssue = "close_issue",
        /// An issue was reopened.
        ReopenIssue = "reopen_issue",
        /// An issue got a comment.
        CommentIssue = "comment_issue",
        /// A pull request was opened.
        OpenPull = "create_pull_request",
        /// A pull request was closed without a merge.
        ClosePull = "close_pull_request",
        /// A pull request was reopened.
        ReopenPull = "reopen_pull_request",
        /// A pull request got a comment.
        CommentPull = "comment_pull",
        /// A pull request was merged.
        MergePull = "merge_pull_request",
        /// A review approved a pull request.
        ApprovePull = "approve_pull_request",
        /// A review requested changes to a pull request.
        RejectPull = "reject_pull_request",
    }
}

/// The parts of an activity that depend on its kind. They are stored as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Details {
    /// The title of a release, an issue or a pull request.
    pub title: String,
    /// The previous object id of a ref.
    pub before: Option<String>,
    /// The new object id of a ref.
    pub after: Option<String>,
    /// The number of new commits, or the limit at which counting stopped.
    pub commit_count: u64,
    /// Whether counting stopped.
    pub has_more_commits: bool,
    /// The newest of the commits.
    pub commits: Vec<PushedCommit>,
}

/// A commit in an activity.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PushedCommit {
    /// Its id in hexadecimal.
    pub id: String,
    /// The first line of its message.
    pub subject: String,
    /// Its author's name.
    pub author_name: String,
    /// Its author's e-mail address.
    pub author_email: String,
    /// The author's time in seconds since the Unix epoch.
    pub time: i64,
}

/// An activity to record.
#[derive(Clone, Debug)]
pub struct NewActivity {
    /// Text that distinguishes it from others of its repository, kind and ref. A repeat is ignored.
    pub occurrence: String,
    /// Its kind.
    pub kind: ActivityKind,
    /// The user who did it.
    pub actor: AccountId,
    /// When it happened.
    pub time: Timestamp,
    /// The short name of the branch or tag, or the number of the issue; may be empty.
    pub ref_name: String,
    /// Further details.
    pub details: Details,
}

impl NewActivity {
    fn insert(&self, repository: RepositoryKey) -> Statement {
        let identity = format!(
            "{repository} {} {} {}",
            self.kind.as_str(),
            self.ref_name,
            self.occurrence
        );
        let hash = Sha256::digest(identity);
        // 53 bits, like all ids.
        let id = hash[..7]
            .iter()
            .fold(0, |id: i64, byte| (id << 8) | i64::from(*byte))
            >> 3;
        sql!(
            "INSERT INTO activities (id, kind, actor_id, repository_id, created, ref_name, details) \
             VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT DO NOTHING",
            id,
            self.kind,
            self.actor,
            repository,
            self.time,
            self.ref_name,
            serde_json::json!(self.details).to_string(),
        )
    }
}

/// A release became visible to the readers of its repository.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReleasePublished {
    /// The repository.
    pub repository: RepositoryKey,
    /// The user who published it.
    pub actor: AccountId,
    /// The name of its tag.
    pub tag: String,
    /// Its title.
    pub title: String,
}

impl ReleasePublished {
    /// Returns the statement that takes a release out of the feeds.
    pub fn retract(repository: RepositoryKey, tag: &str) -> Statement {
        let delete =
            "DELETE FROM activities WHERE repository_id = $1 AND kind = $2 AND ref_name = $3";
        sql!(delete, repository, ActivityKind::PublishRelease, tag)
    }
}

impl Event for ReleasePublished {
    const NAME: &'static str = "release.published";
}

/// Returns the number of watchers that [`on_create`] gives a new repository.
pub(crate) fn initial_watchers() -> u64 {
    Actor::current().account.is_some().into()
}

/// Returns the statements that follow a new repository's row: its creator watches it, and its
/// creation is an activity.
pub(crate) fn on_create(db: &Db, repository: &Repository) -> Vec<Statement> {
    let creator = Actor::current().account;
    let activity = NewActivity {
        occurrence: String::new(),
        kind: ActivityKind::CreateRepository,
        actor: creator.unwrap_or(repository.owner.id),
        time: repository.created,
        ref_name: String::new(),
        details: Details::default(),
    };
    let watch = creator.map(|creator| Mark::Watch.add(creator, repository.key, db.now()));
    let mut statements = watch.unwrap_or_default();
    statements.push(activity.insert(repository.key));
    statements
}

impl Social {
    /// Returns the statement that gives the activities of an issue or a pull request a new title, or deletes them for `None`.
    pub fn retitle_issue(
        repository: RepositoryKey,
        number: &str,
        title: Option<String>,
    ) -> Statement {
        const OF_ISSUE: &str = "WHERE repository_id = $1 AND ref_name = $2 AND (kind LIKE '%issue' OR kind LIKE '%pull%')";
        match title {
            Some(title) => {
                let details = serde_json::json!({ "title": title }).to_string();
                let update = format!("UPDATE activities SET details = $3 {OF_ISSUE}");
                sql!(update, repository, number, details)
            }
            None => sql!(
                format!("DELETE FROM activities {OF_ISSUE}"),
                repository,
                number
            ),
        }
    }

    /// Returns the batch that records activities and the time of a push. It is empty if the repository was deleted.
    #[boxed::future]
    pub async fn record(
        &self,
        repository: RepositoryKey,
        pushed: Option<Timestamp>,
        activities: &[NewActivity],
    ) -> Result<Batch, DbError> {
        let is_active = sql!(
            "SELECT id FROM repositories WHERE id = $1 AND state = 'active'",
            repository
        );
        if self
            .db
            .fetch_optional::<i64>(is_active.clone())
            .await?
            .is_none()
        {
            return Ok(Batch::new());
        }
        let mut batch = Batch::from(is_active.guarded(Guard::Rows(1)));
        let update =
            "UPDATE repositories SET pushed = $2 WHERE id = $1 AND (pushed IS NULL OR pushed < $2)";
        batch.extend(pushed.map(|time| sql!(update, repository, time)));
        batch.extend(
            activities
                .iter()
                .map(|activity| activity.insert(repository)),
        );
        Ok(batch)
    }
}
