use domain::protection::BranchProtection;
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
    required_approvals: u32,
    enable_status_check: bool,
    status_check_contexts: Vec<String>,
    user_can_push: bool,
    user_can_merge: bool,
    effective_branch_protection_name: String,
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
    pub(crate) fn new(
        name: &str,
        commit: BranchCommit,
        may_write: bool,
        protection: Option<BranchProtection>,
    ) -> Self {
        let rule = protection.as_ref();
        let statuses = rule.and_then(|rule| rule.required_statuses.clone());
        Self {
            name: name.to_owned(),
            commit,
            protected: rule.is_some(),
            required_approvals: rule.map_or(0, |rule| rule.required_approvals),
            enable_status_check: statuses.is_some(),
            status_check_contexts: statuses.unwrap_or_default(),
            user_can_push: rule.map_or(may_write, |rule| rule.may_push),
            user_can_merge: rule.map_or(may_write, |rule| rule.may_merge),
            effective_branch_protection_name: protection.map(|it| it.rule).unwrap_or_default(),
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
