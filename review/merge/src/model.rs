//! The public types of merging.

use domain::repositories::MergeMethod;
use domain::{AccountId, RepositoryKey};
use git_id::ObjectId;
use platform_db::text_enum;
use platform_jobs::Event;
use review_protection::RuleOutcome;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

text_enum! {
    /// The kind of a [`Requirement`].
    pub enum RequirementKind {
        /// The pull request is open, and its base branch exists.
        Open = "open",
        /// It is not a draft.
        Draft = "draft",
        /// It merges without conflicts, and has something to merge.
        Conflicts = "conflicts",
        /// It has followed the pull request below it.
        Stack = "stack",
        /// No open issue blocks it.
        Dependencies = "dependencies",
        /// The viewer may merge into the base branch.
        Permission = "permission",
        /// Enough approvals count.
        Approvals = "approvals",
        /// Someone other than the last pusher approved the latest changes.
        LastPush = "last_push",
        /// No reviewer requests changes.
        RequestedChanges = "requested_changes",
        /// No requested review is pending.
        ReviewRequests = "review_requests",
        /// The owners of the changed files approved.
        CodeOwners = "code_owners",
        /// Every review thread is resolved.
        Threads = "threads",
        /// The required commit statuses succeeded.
        Statuses = "statuses",
        /// The security scans finished without an open critical finding.
        Findings = "findings",
        /// The head contains the base branch.
        UpToDate = "up_to_date",
        /// Every commit has a verified signature.
        SignedCommits = "signed_commits",
        /// The merge adds no merge commit.
        LinearHistory = "linear_history",
        /// No protected file changes.
        ProtectedFiles = "protected_files",
        /// The commits and their files satisfy the push rules.
        PushRules = "push_rules",
        /// Merges go through the merge queue.
        Queue = "queue",
    }
}

impl RequirementKind {
    /// Returns whether a user who may override the branch's rule can merge without it.
    pub fn is_overridable(self) -> bool {
        !matches!(
            self,
            Self::Open
                | Self::Stack
                | Self::Draft
                | Self::Conflicts
                | Self::Dependencies
                | Self::Permission
        )
    }
}

/// One condition for merging.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Requirement {
    /// Its kind.
    pub kind: RequirementKind,
    /// The type of the rule that asks for it, if a ruleset does.
    pub(crate) rule_type: &'static str,
    /// Whether it holds.
    pub is_met: bool,
    /// One or two sentences of plain text for users.
    pub message: String,
}

/// Whether and how a viewer can merge a pull request.
#[derive(Clone, Debug)]
pub struct Requirements {
    /// The head that was evaluated. A form sends it back as [`MergeRequest::head`].
    pub head: ObjectId,
    /// The conditions that apply, met and unmet.
    pub items: Vec<Requirement>,
    /// The methods that the repository and the branch's rule allow, the default first.
    pub methods: Vec<MergeMethod>,
    /// Whether the viewer may merge with [`MergeRequest::force`] despite the unmet items.
    pub may_override: bool,
    /// The names of the branch rules that have unmet items.
    pub unmet_rules: Vec<String>,
    /// The result of each rule, for the rule suite of a merge.
    pub(crate) outcomes: Vec<RuleOutcome>,
}

impl Requirements {
    /// Returns the unmet items, except that of the queue, which a merge request joins by itself.
    pub fn unmet(&self) -> impl Iterator<Item = &Requirement> {
        let items = self.items.iter();
        items.filter(|item| !item.is_met && item.kind != RequirementKind::Queue)
    }

    /// Returns whether the viewer can merge now, or add the pull request to the queue.
    pub fn is_ready(&self) -> bool {
        self.unmet().next().is_none()
    }

    /// Returns whether the viewer has the permission to merge.
    pub fn may_merge(&self) -> bool {
        !self.lacks(RequirementKind::Permission)
    }

    /// Returns whether a merge request adds the pull request to the merge queue.
    pub fn uses_queue(&self) -> bool {
        self.lacks(RequirementKind::Queue)
    }

    /// Returns whether an item of this kind is unmet.
    pub fn lacks(&self, kind: RequirementKind) -> bool {
        let mut items = self.items.iter();
        items.any(|item| item.kind == kind && !item.is_met)
    }
}

/// How to merge. Whatever is absent has its default.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct MergeOptions {
    /// The method.
    pub method: Option<MergeMethod>,
    /// The first line of the commit message. Blank text stands for the default.
    pub title: Option<String>,
    /// The rest of the commit message. Blank text stands for the default, unless it is kept.
    pub message: Option<String>,
    /// Whether a blank `message` was cleared on purpose, and so stays empty.
    #[serde(default)]
    pub keeps_blank_message: bool,
    /// Whether to delete the head branch afterwards.
    pub delete_branch: Option<bool>,
}

/// Whether a merge overrides branch rules, if the viewer may. Every override is recorded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OverridePolicy {
    /// It does not.
    #[default]
    Never,
    /// The user asked for it.
    Requested,
    /// The user asked for it unless an allowed method could merge now, as with `gh pr merge`.
    IfBlocked,
}

impl OverridePolicy {
    /// Returns the policy for a client that can ask for an override.
    pub fn requested_if(is_requested: bool) -> Self {
        if is_requested {
            Self::Requested
        } else {
            Self::Never
        }
    }
}

/// A request to merge a pull request.
#[derive(Clone, Debug, Default)]
pub struct MergeRequest {
    /// How to merge.
    pub options: MergeOptions,
    /// The head that the user saw. The request fails if the pull request has another one.
    pub head: Option<ObjectId>,
    /// Whether to override unmet requirements and bypass the queue, if the viewer may.
    pub force: OverridePolicy,
    /// Whether to fail instead of joining the queue, for clients that take a success for a finished merge.
    pub refuses_queue: bool,
    /// Whether auto-merge that is enabled already takes these options.
    pub replaces_auto_merge: bool,
    /// Whether to enable auto-merge if requirements are unmet.
    pub when_ready: bool,
}

/// The result of a [`MergeRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The base branch moved to this commit.
    Merged(ObjectId),
    /// Auto-merge was enabled.
    Scheduled,
    /// The pull request was added to the merge queue.
    Queued,
}

/// The two parts of a commit message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommitMessage {
    /// The first line.
    pub title: String,
    /// The rest, possibly empty.
    pub body: String,
}

/// A merge that will happen later.
#[derive(Clone, Debug)]
pub enum PendingMerge {
    /// It merges, or joins the queue, once its requirements are met.
    Auto {
        /// The user who enabled auto-merge.
        actor: AccountId,
        /// The method.
        method: MergeMethod,
    },
    /// It is in the merge queue.
    Queued(QueueEntry),
}

/// A pull request in a merge queue.
#[derive(Clone, Debug)]
pub struct QueueEntry {
    /// Its place, from 1.
    pub position: usize,
    /// The pull request's number.
    pub number: u64,
    /// The pull request's title.
    pub title: String,
    /// The user who added it.
    pub actor: AccountId,
    /// When it was added.
    pub queued: Timestamp,
    /// The method.
    pub method: MergeMethod,
    /// The commit under test, once it is built.
    pub group: Option<MergeGroup>,
}

/// A speculative commit: a pull request merged on top of the entries before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MergeGroup {
    /// The branch that holds it, without `refs/heads/`.
    pub branch: String,
    /// The commit whose statuses decide.
    pub commit: ObjectId,
    /// The commit that it was built on.
    pub parent: ObjectId,
}

/// A merge group was built or discarded. The fields are those of GitHub's `merge_group` event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MergeGroupChanged {
    /// The repository.
    pub repository: RepositoryKey,
    /// The number of the pull request.
    pub number: u64,
    /// The user who added the pull request to the queue.
    pub actor: AccountId,
    /// The action.
    pub action: MergeGroupAction,
    /// The full name of the group's branch.
    pub head_ref: String,
    /// The commit to test.
    pub head_sha: String,
    /// The full name of the base branch.
    pub base_ref: String,
    /// The commit that the group was built on.
    pub base_sha: String,
}

impl Event for MergeGroupChanged {
    const NAME: &'static str = "merge_group.changed";
}

/// An action on a merge group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MergeGroupAction {
    /// It was built, and waits for its commit statuses.
    ChecksRequested,
    /// It is no longer tested.
    Destroyed(DestroyReason),
}

impl MergeGroupAction {
    /// Returns GitHub's name of the action.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::ChecksRequested => "checks_requested",
            Self::Destroyed(_) => "destroyed",
        }
    }
}

text_enum! {
    /// Why a merge group is no longer tested. The names are GitHub's.
    pub enum DestroyReason {
        /// The base branch moved to it.
        Merged = "merged",
        /// The commit that it was built on will not be the base.
        Invalidated = "invalidated",
        /// Its pull request left the queue.
        Dequeued = "dequeued",
    }
}
