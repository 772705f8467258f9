use domain::protection::BranchProtection;
use frontend_content::BranchCommit;
use serde::Serialize;
use utoipa::ToSchema;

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
