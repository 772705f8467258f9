use frontend_core::time::rfc3339_at;
use git_pack::Commit;
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::model::{PayloadUser, Verification};
use crate::content::truncate_lossy;

/// A branch.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct Branch {
    name: String,
    commit: BranchCommit,
    protected: bool,
    required_approvals: u64,
    enable_status_check: bool,
    status_check_contexts: Vec<String>,
    user_can_push: bool,
    user_can_merge: bool,
    effective_branch_protection_name: &'static str,
}

/// The commit at the tip of a branch.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct BranchCommit {
    id: String,
    message: String,
    url: String,
    pub(crate) author: PayloadUser,
    pub(crate) committer: PayloadUser,
    pub(crate) verification: Verification,
    timestamp: String,
    /// The paths that the commit added.
    pub added: Option<Vec<String>>,
    /// The paths that it removed.
    pub removed: Option<Vec<String>>,
    /// The paths that it modified.
    pub modified: Option<Vec<String>>,
}

impl Branch {
    pub(crate) fn new(name: &str, commit: BranchCommit, user_can_push: bool) -> Self {
        Self {
            name: name.to_owned(),
            commit,
            protected: false,
            required_approvals: 0,
            enable_status_check: false,
            status_check_contexts: Vec::new(),
            user_can_push,
            user_can_merge: user_can_push,
            effective_branch_protection_name: "",
        }
    }
}

impl BranchCommit {
    /// Builds the model. `url` is the commit's web page.
    pub fn new(id: String, commit: &Commit, url: String, verification: Verification) -> Self {
        let committer = &commit.committer;
        Self {
            id,
            message: truncate_lossy(&commit.message),
            url,
            author: PayloadUser::new(&commit.author),
            timestamp: rfc3339_at(committer.time, committer.offset_minutes),
            committer: PayloadUser::new(committer),
            verification,
            added: None,
            removed: None,
            modified: None,
        }
    }
}
