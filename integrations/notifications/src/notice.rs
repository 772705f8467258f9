//! Which changes are announced, and to whom.

use domain::{AccountId, RepositoryKey, TeamId};
use platform_db::{ToValue, Value};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use tracker_core::{Change, EntryId, IssueChanged, IssueId, Verdict};

/// The event, without any text. Jobs store it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Notice {
    pub(crate) repository: RepositoryKey,
    pub(crate) issue: IssueId,
    pub(crate) actor: AccountId,
    pub(crate) entry: EntryId,
    pub(crate) time: Timestamp,
    pub(crate) action: Action,
    pub(crate) comment: Option<EntryId>,
    #[serde(default)]
    pub(crate) review: Option<i64>,
}

/// The kinds of change that are announced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Action {
    Opened,
    Commented,
    /// An edit added a mention.
    Mentioned,
    Assigned,
    Closed,
    Reopened,
    Pushed,
    Ready,
    ReviewRequested,
    Approved,
    ChangesRequested,
    Reviewed,
    ReviewDismissed,
    Merged,
    /// Auto-merge or the merge queue gave up.
    MergeStopped,
    Restacked,
    RestackStopped,
}

impl Action {
    /// Returns what the actor did, for a row of the inbox.
    pub(crate) fn deed(self) -> &'static str {
        match self {
            Self::Opened => "opened it",
            Self::Commented => "commented",
            Self::Mentioned => "mentioned you",
            Self::Assigned => "assigned you",
            Self::Closed => "closed it",
            Self::Reopened => "reopened it",
            Self::Pushed => "pushed",
            Self::Ready => "marked it as ready",
            Self::ReviewRequested => "requested your review",
            Self::Approved => "approved it",
            Self::ChangesRequested => "requested changes",
            Self::Reviewed => "reviewed it",
            Self::ReviewDismissed => "dismissed your review",
            Self::Merged => "merged it",
            Self::MergeStopped => "asked for a merge, which has stopped",
            Self::Restacked => "rebased its branch; update your clone",
            Self::RestackStopped => "merged below it, and it could not follow",
        }
    }

    /// Returns whether it tells the author about their branch, even if they caused it.
    pub(crate) fn is_for_author(self) -> bool {
        matches!(self, Self::Restacked | Self::RestackStopped)
    }
}

/// Why an account is notified, from the weakest reason to the strongest. The order is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "u32", into = "u32")]
pub(crate) enum Reason {
    Watching,
    Subscribed,
    Author,
    Assigned,
    ReviewRequested,
    Mentioned,
    RunFailed,
    SecurityAlert,
    Release,
}

impl Reason {
    pub(crate) const ALL: [Self; 9] = [
        Self::Watching,
        Self::Subscribed,
        Self::Author,
        Self::Assigned,
        Self::ReviewRequested,
        Self::Mentioned,
        Self::RunFailed,
        Self::SecurityAlert,
        Self::Release,
    ];

    /// Returns the name in REST, the label on pages, and the clause in mail.
    pub(crate) fn texts(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Watching => ("watching", "watching", "you watch the repository"),
            Self::Subscribed => (
                "subscribed",
                "subscribed",
                "you are subscribed to this thread",
            ),
            Self::Author => ("author", "author", "you opened this thread"),
            Self::Assigned => ("assign", "assigned", "you are assigned"),
            Self::ReviewRequested => (
                "review_requested",
                "review requested",
                "your review was requested",
            ),
            Self::Mentioned => ("mention", "mentioned", "you or your team were mentioned"),
            Self::Release => ("release", "release", "you watch the repository"),
            Self::RunFailed => ("ci_activity", "failed run", "you started this run"),
            Self::SecurityAlert => (
                "security_alert",
                "security alert",
                "you administer or watch these repositories",
            ),
        }
    }
}

impl From<u32> for Reason {
    fn from(position: u32) -> Self {
        Self::ALL
            .get(position as usize)
            .copied()
            .unwrap_or(Self::Subscribed)
    }
}

impl From<Reason> for u32 {
    fn from(reason: Reason) -> Self {
        reason as Self
    }
}

impl ToValue for Reason {
    fn to_value(&self) -> Value {
        u32::from(*self).to_value()
    }
}

/// The accounts that hear of a change without being named in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Followers {
    Nobody,
    Subscribers,
    /// The subscribers, and those who watch the repository.
    All,
}

/// The accounts that a notice is for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Audience {
    pub(crate) followers: Followers,
    pub(crate) mentioned: Vec<AccountId>,
    /// The assignee, or the requested or dismissed reviewer.
    pub(crate) account: Option<AccountId>,
    /// The team whose review is requested.
    pub(crate) team: Option<TeamId>,
}

/// Returns the notice for an event, unless it is not worth one.
pub(crate) fn notice_of(event: IssueChanged) -> Option<(Notice, Audience)> {
    let (action, followers) = match &event.change {
        Change::Opened => (Action::Opened, Followers::All),
        Change::Commented => (Action::Commented, Followers::All),
        Change::Closed { .. } => (Action::Closed, Followers::All),
        Change::Reopened => (Action::Reopened, Followers::All),
        Change::Merged { .. } => (Action::Merged, Followers::All),
        Change::DraftChanged { is_draft: false } => (Action::Ready, Followers::All),
        Change::ReviewSubmitted { verdict, .. } => match verdict {
            Verdict::Approved => (Action::Approved, Followers::All),
            Verdict::ChangesRequested => (Action::ChangesRequested, Followers::All),
            Verdict::Commented => (Action::Reviewed, Followers::All),
        },
        Change::HeadPushed { .. } => (Action::Pushed, Followers::Subscribers),
        Change::AutoMergeDisabled { reason } | Change::Dequeued { reason }
            if !reason.is_empty() =>
        {
            (Action::MergeStopped, Followers::Subscribers)
        }
        Change::Restacked { .. } => (Action::Restacked, Followers::Nobody),
        Change::RestackStopped { .. } => (Action::RestackStopped, Followers::Nobody),
        Change::Assigned { .. } => (Action::Assigned, Followers::Nobody),
        Change::ReviewRequested { .. } => (Action::ReviewRequested, Followers::Nobody),
        Change::ReviewDismissed { .. } => (Action::ReviewDismissed, Followers::Nobody),
        _ if !event.mentioned.is_empty() => (Action::Mentioned, Followers::Nobody),
        _ => return None,
    };
    let notice = Notice {
        review: if let Change::ReviewSubmitted { review, .. } = event.change {
            Some(review)
        } else {
            None
        },
        repository: event.repository,
        issue: event.issue,
        actor: event.actor,
        entry: event.entry,
        time: event.time,
        action,
        comment: match event.change {
            Change::Commented => Some(event.entry),
            Change::CommentEdited { comment, .. } => Some(comment),
            _ => None,
        },
    };
    let audience = Audience {
        followers,
        account: event.change.account(),
        team: event.change.team(),
        mentioned: event.mentioned,
    };
    Some((notice, audience))
}
