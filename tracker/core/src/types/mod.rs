//! The rows of this crate, and the inputs of its use cases.

mod planning;

use std::sync::Arc;

use domain::accounts::Owner;
use domain::{AccountId, Repository, RepositoryKey, Unit};
use platform_db::{id_type, text_enum};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

pub use planning::{Label, LabelEdit, LabelOwner, Milestone, MilestoneEdit};

use crate::{Change, ForbiddenTriage, LabelKey, MinimizedReason, MissingLabels};

id_type! {
    /// The id of an issue or a pull request.
    pub struct IssueId;
}
id_type! {
    /// The id of a timeline entry. A comment is one.
    pub struct EntryId;
}
id_type! {
    /// The id of a label.
    pub struct LabelId;
}
id_type! {
    /// The id of a milestone.
    pub struct MilestoneId;
}
id_type! {
    /// The id of an attachment.
    pub struct AttachmentId;
}

/// Issues or pull requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Issues.
    Issue,
    /// Pull requests.
    Pull,
}

impl Kind {
    /// Both kinds.
    pub const ALL: [Self; 2] = [Self::Issue, Self::Pull];

    /// Returns the kind for the column `is_pull`.
    pub fn of(is_pull: bool) -> Self {
        if is_pull { Self::Pull } else { Self::Issue }
    }

    /// Returns the unit whose permissions apply.
    pub fn unit(self) -> Unit {
        match self {
            Self::Issue => Unit::Issues,
            Self::Pull => Unit::Pulls,
        }
    }
}

text_enum! {
    /// The state of an issue or a milestone.
    pub enum State {
        /// Open.
        Open = "open",
        /// Closed or merged.
        Closed = "closed",
    }
}

impl State {
    /// Returns the state for the column `is_closed`.
    pub fn of(is_closed: bool) -> Self {
        if is_closed { Self::Closed } else { Self::Open }
    }
}

text_enum! {
    /// The reason for closing an issue.
    #[derive(Default)]
    pub enum CloseReason {
        /// The work is done.
        #[default]
        Completed = "completed",
        /// The work will not be done.
        NotPlanned = "not_planned",
        /// Another issue covers it.
        Duplicate = "duplicate",
    }
}

text_enum! {
    /// The relation of an issue to another.
    pub enum Relation {
        /// It cannot be closed before the other.
        BlockedBy = "blocked_by",
        /// The other cannot be closed before it.
        Blocks = "blocks",
        /// They concern each other.
        Related = "related",
    }
}

/// An issue or a pull request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Issue {
    /// Its id.
    pub id: IssueId,
    /// Its repository.
    pub repository_id: RepositoryKey,
    /// Its number in the repository.
    pub number: u64,
    /// Whether it is a pull request.
    pub is_pull: bool,
    /// Its title.
    pub title: String,
    /// Its description in Markdown.
    pub body: String,
    /// The account that opened it.
    pub author_id: AccountId,
    /// Whether it is closed or merged.
    pub is_closed: bool,
    /// Why it is closed.
    pub close_reason: Option<CloseReason>,
    /// When it was closed or merged.
    pub closed: Option<Timestamp>,
    /// Whether it is a draft pull request.
    pub is_draft: bool,
    /// When it was merged.
    pub merged: Option<Timestamp>,
    /// Its milestone.
    pub milestone_id: Option<MilestoneId>,
    /// Its due date.
    pub due: Option<Timestamp>,
    /// The branch or tag that it concerns; may be empty.
    pub git_ref: String,
    /// Set while it is locked; the reason may be empty.
    pub lock_reason: Option<String>,
    /// Its position among the pinned ones from 1, or 0.
    pub pin_order: u64,
    /// The number of its comments.
    pub comment_count: u64,
    /// Its `+1` reactions minus its `-1` reactions.
    pub votes: i64,
    /// The number of edits of its body.
    pub content_version: u64,
    /// When it was opened.
    pub created: Timestamp,
    /// When it last changed.
    pub updated: Timestamp,
    /// Grows with each edit, and guards the next one.
    pub(crate) version: u64,
}

impl Issue {
    /// Returns its kind.
    pub fn kind(&self) -> Kind {
        Kind::of(self.is_pull)
    }

    /// Returns its state.
    pub fn state(&self) -> State {
        State::of(self.is_closed)
    }

    /// Returns whether only writers may comment.
    pub fn is_locked(&self) -> bool {
        self.lock_reason.is_some()
    }

    /// Returns the path of its page.
    pub fn path(&self, repository: &Repository) -> String {
        issue_path(repository, self.is_pull, self.number)
    }
}

pub(crate) fn issue_path(repository: &Repository, is_pull: bool, number: u64) -> String {
    let directory = if is_pull { "pulls" } else { "issues" };
    format!("/{}/{directory}/{number}", repository.full_name())
}

/// An issue with what is shown beside it.
#[derive(Clone, Debug)]
pub struct IssueDetails {
    /// The issue.
    pub issue: Issue,
    /// Its repository.
    pub repository: Arc<Repository>,
    /// Its author.
    pub author: Owner,
    /// Its labels, by name.
    pub labels: Vec<Label>,
    /// Its assignees, by name.
    pub assignees: Vec<Owner>,
    /// Its milestone.
    pub milestone: Option<Milestone>,
    /// The attachments of its body.
    pub attachments: Vec<Attachment>,
}

/// The input for opening an issue or a pull request.
#[derive(Clone, Debug, Default)]
pub struct NewIssue {
    /// The title.
    pub title: String,
    /// The description.
    pub body: String,
    /// Labels. Like the assignees, the milestone and the due date, they need a writer.
    pub labels: Vec<LabelId>,
    /// Assignees.
    pub assignees: Vec<AccountId>,
    /// The milestone.
    pub milestone: Option<MilestoneId>,
    /// The due date.
    pub due: Option<Timestamp>,
    /// The branch or tag that it concerns.
    pub git_ref: String,
    /// Whether it is closed at once.
    pub is_closed: bool,
    /// The UUIDs of the author's unattached uploads.
    pub uploads: Vec<String>,
    /// Labels from a template, which apply for any author. Unusable ones are skipped.
    pub template_labels: Vec<LabelId>,
    /// Assignees from a template, which apply for any author. Unusable ones are skipped.
    pub template_assignees: Vec<AccountId>,
    /// Further labels, as a client named them.
    pub label_keys: Vec<LabelKey>,
    /// The policy for unknown names in `label_keys`.
    pub missing_labels: MissingLabels,
    /// Further assignees, by name. Empty names are skipped.
    pub assignee_names: Vec<String>,
    /// The policy for fields that need a writer, if the author is none.
    pub forbidden_triage: ForbiddenTriage,
}

/// A change of a set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SetEdit<T> {
    /// Adds these.
    Add(Vec<T>),
    /// Removes these.
    Remove(Vec<T>),
    /// Keeps exactly these.
    Replace(Vec<T>),
    /// Adds some and removes others.
    Update {
        /// The additions.
        add: Vec<T>,
        /// The removals.
        remove: Vec<T>,
    },
}

/// Changes of an issue. `None` keeps a value. Its author may change the fields up to `uploads`.
#[derive(Clone, Debug, Default)]
pub struct IssueEdit {
    /// The title.
    pub title: Option<String>,
    /// The description.
    pub body: Option<String>,
    /// Refuses the edit unless this is the issue's `content_version`.
    pub content_version: Option<u64>,
    /// Closes or reopens it.
    pub state: Option<State>,
    /// The reason, if `state` closes it or it is a closed issue.
    pub close_reason: Option<CloseReason>,
    /// The branch or tag that it concerns.
    pub git_ref: Option<String>,
    /// The attachments of the body to delete.
    pub detach: Vec<AttachmentId>,
    /// The UUIDs of unattached uploads to attach to the body.
    pub uploads: Vec<String>,
    /// The labels. An exclusive label replaces the others of its scope.
    pub labels: Option<SetEdit<LabelId>>,
    /// The labels as a client named them. It takes the place of `labels`.
    pub label_keys: Option<SetEdit<LabelKey>>,
    /// The policy for unknown names in `label_keys`.
    pub missing_labels: MissingLabels,
    /// The assignees.
    pub assignees: Option<SetEdit<AccountId>>,
    /// Sets or removes the milestone.
    pub milestone: Option<Option<MilestoneId>>,
    /// Sets or removes the due date.
    pub due: Option<Option<Timestamp>>,
    /// Locks it with a reason, which may be empty, or unlocks it.
    pub lock: Option<Option<String>>,
}

/// A comment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comment {
    /// Its id.
    pub id: EntryId,
    /// Its issue.
    pub issue_id: IssueId,
    /// The number of its issue.
    pub issue_number: u64,
    /// Whether its issue is a pull request.
    pub is_pull: bool,
    /// Its author.
    pub author_id: AccountId,
    /// Its text in Markdown.
    pub body: String,
    /// The number of its edits.
    pub content_version: u64,
    /// Set while it is shown collapsed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub minimized_reason: Option<MinimizedReason>,
    /// When it was written.
    pub created: Timestamp,
    /// When it was last edited.
    pub updated: Timestamp,
}

impl Comment {
    /// Returns the path of its issue's page, with its anchor.
    pub fn path(&self, repository: &Repository) -> String {
        let issue = issue_path(repository, self.is_pull, self.issue_number);
        format!("{issue}#issuecomment-{}", self.id)
    }
}

/// A comment with what is shown beside it.
#[derive(Clone, Debug)]
pub struct CommentDetails {
    /// The comment.
    pub comment: Comment,
    /// Its author.
    pub author: Owner,
    /// Its attachments.
    pub attachments: Vec<Attachment>,
}

/// The body of an issue, or one of its comments.
#[derive(Clone, Copy, Debug)]
pub struct Post<'a> {
    /// The issue.
    pub issue: &'a Issue,
    /// The comment, or `None` for the body.
    pub comment: Option<&'a Comment>,
}

impl<'a> Post<'a> {
    /// Returns the body of an issue.
    pub fn body(issue: &'a Issue) -> Self {
        let comment = None;
        Self { issue, comment }
    }

    /// Returns a comment of an issue.
    pub fn comment(issue: &'a Issue, comment: &'a Comment) -> Self {
        let comment = Some(comment);
        Self { issue, comment }
    }

    pub(crate) fn comment_id(self) -> Option<EntryId> {
        self.comment.map(|comment| comment.id)
    }

    /// Returns the value of `post_id` columns: the id of the comment, or else of the issue.
    pub(crate) fn id(self) -> i64 {
        self.comment.map_or(self.issue.id.0, |comment| comment.id.0)
    }
}

/// One version of an edited text.
#[derive(Clone, Debug)]
pub struct TextVersion {
    /// Its number; 0 is the original.
    pub version: u64,
    /// The account that wrote it.
    pub editor: Owner,
    /// The text.
    pub body: String,
    /// When it was written.
    pub created: Timestamp,
}

/// An entry of a timeline, as one viewer sees it.
#[derive(Clone, Debug)]
pub struct TimelineEntry {
    /// Its id.
    pub id: EntryId,
    /// The account that caused it.
    pub actor: Owner,
    /// When it happened.
    pub created: Timestamp,
    /// The change. It names no source that the viewer may not read.
    pub change: Change,
    /// The comment, for [`Change::Commented`].
    pub comment: Option<CommentDetails>,
    /// The assignee or the requested reviewer.
    pub account: Option<Owner>,
    /// The name of the team whose review was requested, if it exists and the viewer is a member of its
    /// organisation.
    pub team: Option<String>,
    /// The issue that refers to this one, closed it, or is related to it.
    pub source_issue: Option<IssueDetails>,
    /// The repository of that issue, or of the commit that refers to this one or closed it.
    pub source_repository: Option<Arc<Repository>>,
}

/// The names of the reactions, with their emoji.
pub const REACTIONS: [(&str, &str); 8] = [
    ("+1", "👍"),
    ("-1", "👎"),
    ("laugh", "😄"),
    ("hooray", "🎉"),
    ("confused", "😕"),
    ("heart", "❤️"),
    ("rocket", "🚀"),
    ("eyes", "👀"),
];

/// One account's reaction.
#[derive(Clone, Debug)]
pub struct Reaction {
    /// The account.
    pub user: Owner,
    /// A name in [`REACTIONS`].
    pub content: String,
    /// When it was added.
    pub created: Timestamp,
}

/// The number of equal reactions to one post.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct ReactionCount {
    /// The comment, or `None` for the issue's body.
    pub comment: Option<EntryId>,
    /// A name in [`REACTIONS`].
    pub content: String,
    /// The number of accounts.
    pub total: u64,
    /// Whether the viewer is one of them.
    pub is_own: bool,
}

/// An uploaded file.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Attachment {
    /// Its id.
    pub id: AttachmentId,
    /// The random name in its address.
    pub uuid: String,
    /// Its file name.
    pub name: String,
    /// Its length in bytes.
    pub size: u64,
    /// The number of its downloads, up to a minute ago.
    pub downloads: u64,
    /// When it was uploaded.
    pub created: Timestamp,
    pub(crate) repository_id: RepositoryKey,
    pub(crate) issue_id: Option<IssueId>,
    pub(crate) post_id: Option<i64>,
    pub(crate) uploader_id: AccountId,
    pub(crate) domain: i64,
    pub(crate) sha256: String,
}

impl Attachment {
    /// Returns the path at which it is downloaded.
    pub fn path(&self) -> String {
        format!("/attachments/{}", self.uuid)
    }
}
