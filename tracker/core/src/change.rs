//! The changes of an issue, as timeline entries store them and events carry them.

use domain::{AccountId, RepositoryKey, TeamId};
use platform_db::text_enum;
use platform_jobs::Event;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::{CloseReason, Comment, EntryId, IssueId, Label, MilestoneId, Relation, Topic};

/// An issue or a pull request changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IssueChanged {
    /// The repository.
    pub repository: RepositoryKey,
    /// The issue.
    pub issue: IssueId,
    /// Whether it is a pull request.
    pub is_pull: bool,
    /// The account that made the change.
    pub actor: AccountId,
    /// An id that is unique to this change: that of its timeline entry or comment, if it has one.
    pub entry: EntryId,
    /// When it happened.
    pub time: Timestamp,
    /// The change. Its [`source`](Change::source) may be private.
    pub change: Change,
    /// The accounts that the change's text newly mentions, and that may read the issue.
    pub mentioned: Vec<AccountId>,
}

impl IssueChanged {
    /// Returns the number of the pull request, if the change deleted one.
    pub fn deleted_pull(&self) -> Option<u64> {
        match &self.change {
            Change::Deleted { issue } if issue.is_pull => Some(issue.number),
            _ => None,
        }
    }
}

impl Event for IssueChanged {
    const NAME: &'static str = "issue.changed";

    fn owner(&self) -> Option<platform_db::Statement> {
        Some(self.repository.owner_query())
    }

    fn subject(&self) -> Option<String> {
        Some(Topic::Issue(self.issue).to_string())
    }
}

/// An account or a team whose review is requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reviewer {
    /// An account.
    User(AccountId),
    /// A team.
    Team(TeamId),
}

text_enum! {
    /// The verdict of a review.
    pub enum Verdict {
        /// It approves.
        Approved = "approved",
        /// It requests changes.
        ChangesRequested = "changes_requested",
        /// It only comments.
        Commented = "commented",
    }
}

/// A milestone, with its title at the time of a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MilestoneRef {
    /// Its id.
    pub id: MilestoneId,
    /// Its title.
    pub title: String,
}

/// The origin of a reference.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Source {
    /// An issue or a pull request, or one of its comments.
    Issue {
        issue: IssueId,
        comment: Option<EntryId>,
    },
    /// A commit, with the first line of its message.
    Commit {
        repository: RepositoryKey,
        id: String,
        subject: String,
    },
}

/// A change. Commit ids are hexadecimal, and branch names are short.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Change {
    /// It was opened. Only an event.
    Opened,
    /// Its body was edited; `old` is the previous text. Only an event.
    BodyEdited { old: String },
    /// It was deleted, and this is what it was. Only an event.
    Deleted { issue: Box<crate::Issue> },
    /// A comment was added, whose id is the entry's.
    Commented,
    /// A comment was edited; `old` is the previous text. Only an event.
    CommentEdited { comment: EntryId, old: String },
    /// A comment was deleted, and this is what it was. Only an event.
    CommentDeleted { comment: Box<Comment> },
    /// The text of a submitted review was edited; `old` is the previous one. Only an event.
    ReviewEdited { review: i64, old: String },
    /// An inline comment was edited; `old` is the previous text. Only an event.
    ReviewCommentEdited { comment: i64, old: String },
    /// An inline comment was deleted. `snapshot` is its `CommentSnapshot` as JSON. Only an event.
    ReviewCommentDeleted { snapshot: String },
    /// Its title changed.
    TitleChanged { old: String, new: String },
    /// The branch or tag that an issue concerns changed.
    RefChanged { old: String, new: String },
    /// It was closed without a merge, by hand or by a keyword in `source`.
    Closed {
        reason: CloseReason,
        source: Option<Source>,
    },
    /// It was reopened.
    Reopened,
    /// Its labels changed. They are kept as they were at the time.
    LabelsChanged {
        added: Vec<Label>,
        removed: Vec<Label>,
    },
    /// An account was assigned.
    Assigned { account: AccountId },
    /// An account is no longer assigned.
    Unassigned { account: AccountId },
    /// Its milestone was set, replaced or removed.
    MilestoneChanged {
        old: Option<MilestoneRef>,
        new: Option<MilestoneRef>,
    },
    /// Its due date was set, moved or removed.
    DueChanged {
        old: Option<Timestamp>,
        new: Option<Timestamp>,
    },
    /// It was locked; the reason may be empty.
    Locked { reason: String },
    /// It was unlocked.
    Unlocked,
    /// It was pinned.
    Pinned,
    /// It was unpinned.
    Unpinned,
    /// A text refers to it, with a closing keyword if `closes` is set.
    Referenced { source: Source, closes: bool },
    /// It got a relation to another issue.
    RelationAdded { relation: Relation, other: IssueId },
    /// It lost a relation to another issue.
    RelationRemoved { relation: Relation, other: IssueId },
    /// It got a sub-issue.
    SubIssueAdded { other: IssueId },
    /// It lost a sub-issue.
    SubIssueRemoved { other: IssueId },
    /// It became a sub-issue.
    ParentAdded { other: IssueId },
    /// It is no longer a sub-issue.
    ParentRemoved { other: IssueId },
    /// It came from another repository, which may be private, where it had this number.
    Transferred {
        repository: RepositoryKey,
        number: u64,
    },
    /// The head of a pull request moved. `commits` are the new ones, oldest first, or some of them.
    HeadPushed {
        old: String,
        new: String,
        is_forced: bool,
        commits: Vec<String>,
    },
    /// The base branch changed.
    BaseChanged { old: String, new: String },
    /// The server rebased its branch, which was at `old`, because the pull request `parent` below it moved.
    Restacked {
        parent: u64,
        branch: String,
        old: String,
    },
    /// Its branch could not follow the pull request below it.
    RestackStopped { reason: String },
    /// It became a draft, or ready for review.
    DraftChanged { is_draft: bool },
    /// A review was requested.
    ReviewRequested { reviewer: Reviewer },
    /// A request for a review was withdrawn.
    ReviewRequestRemoved { reviewer: Reviewer },
    /// The actor submitted a review.
    ReviewSubmitted { review: i64, verdict: Verdict },
    /// The review of `reviewer` was dismissed; the message may be empty.
    ReviewDismissed {
        review: i64,
        verdict: Verdict,
        reviewer: AccountId,
        message: String,
    },
    /// The dismissal of a review was taken back.
    ReviewRestored {
        review: i64,
        verdict: Verdict,
        reviewer: AccountId,
        message: String,
    },
    /// It was merged into the branch `base` as `commit`.
    Merged { commit: String, base: String },
    /// It was merged although requirements of branch rules were unmet. Each is a sentence or two.
    RulesOverridden { unmet: Vec<String> },
    /// The head branch was deleted.
    BranchDeleted { branch: String },
    /// The head branch was restored.
    BranchRestored { branch: String },
    /// Auto-merge was enabled, with the name of a merge method.
    AutoMergeEnabled { method: String },
    /// Auto-merge was disabled; the reason is empty if a user did it.
    AutoMergeDisabled { reason: String },
    /// It entered the merge queue.
    Queued,
    /// It left the merge queue unmerged; the reason is empty if a user removed it.
    Dequeued { reason: String },
    /// The actor started a stopwatch.
    StopwatchStarted,
    /// The actor stopped a stopwatch, whose time was added.
    StopwatchStopped { seconds: u64 },
    /// The actor discarded a stopwatch.
    StopwatchCancelled,
    /// Time spent by the actor was added by hand.
    TimeAdded { seconds: u64 },
    /// Time spent by the actor was removed.
    TimeRemoved { seconds: u64 },
    /// A change that only a later release knows.
    #[serde(other)]
    Unknown,
}

impl Change {
    /// Returns the issue or commit that the change names. Show it only to those who may read it.
    pub fn source(&self) -> Option<Source> {
        match self {
            Self::Closed { source, .. } => source.clone(),
            Self::Referenced { source, .. } => Some(source.clone()),
            Self::RelationAdded { other, .. }
            | Self::RelationRemoved { other, .. }
            | Self::SubIssueAdded { other }
            | Self::SubIssueRemoved { other }
            | Self::ParentAdded { other }
            | Self::ParentRemoved { other } => Some(Source::Issue {
                issue: *other,
                comment: None,
            }),
            _ => None,
        }
    }

    /// Returns the account that the change concerns, besides its actor.
    pub fn account(&self) -> Option<AccountId> {
        match self {
            Self::Assigned { account }
            | Self::Unassigned { account }
            | Self::ReviewDismissed {
                reviewer: account, ..
            }
            | Self::ReviewRestored {
                reviewer: account, ..
            }
            | Self::ReviewRequested {
                reviewer: Reviewer::User(account),
            }
            | Self::ReviewRequestRemoved {
                reviewer: Reviewer::User(account),
            } => Some(*account),
            _ => None,
        }
    }

    /// Returns the team that the change concerns.
    pub fn team(&self) -> Option<TeamId> {
        match self {
            Self::ReviewRequested {
                reviewer: Reviewer::Team(team),
            }
            | Self::ReviewRequestRemoved {
                reviewer: Reviewer::Team(team),
            } => Some(*team),
            _ => None,
        }
    }

    /// Returns whether it shows text to the issue's readers, or replaces text that they may have seen.
    pub fn publishes_text(&self) -> bool {
        matches!(
            self,
            Self::Opened
                | Self::BodyEdited { .. }
                | Self::TitleChanged { .. }
                | Self::Commented
                | Self::CommentEdited { .. }
                | Self::CommentDeleted { .. }
                | Self::ReviewSubmitted { .. }
                | Self::ReviewEdited { .. }
                | Self::ReviewCommentEdited { .. }
                | Self::ReviewCommentDeleted { .. }
                | Self::Transferred { .. }
        )
    }

    /// Returns whether the timeline keeps it. Edits are in the history of their text instead.
    pub(crate) fn has_entry(&self) -> bool {
        !matches!(
            self,
            Self::Opened
                | Self::BodyEdited { .. }
                | Self::Deleted { .. }
                | Self::CommentEdited { .. }
                | Self::CommentDeleted { .. }
                | Self::ReviewEdited { .. }
                | Self::ReviewCommentEdited { .. }
                | Self::ReviewCommentDeleted { .. }
        )
    }
}
