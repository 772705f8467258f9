//! Lets the core routes ask which branches are protected, without depending on the module that
//! keeps and enforces the rules.

use std::fmt::Debug;

use async_trait::async_trait;
use platform_db::DbError;

use crate::repositories::Edit;
use crate::{Repositories, Repository, Viewer};

/// A summary of the rule that protects a branch, for one viewer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BranchProtection {
    /// The rule's pattern.
    pub rule: String,
    /// The number of approvals that a merge needs.
    pub required_approvals: u32,
    /// The patterns of the statuses that a merge needs; `None` if statuses are not checked.
    pub required_statuses: Option<Vec<String>>,
    /// Whether the viewer may push to the branch.
    pub may_push: bool,
    /// Whether the viewer may merge pull requests into the branch.
    pub may_merge: bool,
    /// Whether the viewer may delete the branch.
    pub may_delete: bool,
}

/// A rule of an organisation that would no longer apply after an edit of a repository.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostRule {
    /// Its name for a message, after "the".
    pub label: String,
    /// The part of the edit that has this effect, such as "rename the repository".
    pub change: &'static str,
}

/// The keeper of the rules. The forge owns it, so it must not hold the forge.
#[async_trait]
pub trait ProtectionSource: Debug + Send + Sync {
    /// Returns the protection of each branch, in order.
    async fn describe(
        &self,
        repositories: &Repositories,
        viewer: &Viewer,
        repository: &Repository,
        branches: &[&str],
    ) -> Result<Vec<Option<BranchProtection>>, DbError>;

    /// Returns the organisation's rules from which a new name or default branch would free the repository.
    async fn lost_rules(
        &self,
        repositories: &Repositories,
        repository: &Repository,
        edit: &Edit<'_>,
    ) -> Result<Vec<LostRule>, DbError>;
}

/// The protected branches of all repositories. Cheap to clone.
#[derive(Clone, Debug)]
pub struct ProtectedBranches(pub(crate) Repositories);

impl ProtectedBranches {
    /// Sets the source for all clones of this service. Only the first call has an effect.
    pub fn set_source(&self, source: impl ProtectionSource + 'static) {
        self.0.protection.get_or_init(|| Box::new(source));
    }

    /// Returns the protection of each branch, in order. Without a source, none is protected.
    #[boxed::future]
    pub async fn describe(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        branches: &[&str],
    ) -> Result<Vec<Option<BranchProtection>>, DbError> {
        match self.0.protection.get() {
            Some(source) => source.describe(&self.0, viewer, repository, branches).await,
            None => Ok(vec![None; branches.len()]),
        }
    }
}
