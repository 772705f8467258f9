//! Lets the core routes ask which branches are protected, without depending on the module that
//! keeps and enforces the rules.

use std::fmt::Debug;

use async_trait::async_trait;
use platform_db::DbError;

use crate::audit::Event;
use crate::permissions::{Access, authorize_administration};
use crate::repositories::Edit;
use crate::tokens::Level;
use crate::{Action, Repositories, Repository, Unit, Viewer};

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

/// A rule of an organisation or the site that would no longer apply after an edit of a repository.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostRule {
    /// Its name for a message, after "the".
    pub label: String,
    /// The part of the edit that has this effect, such as "rename the repository".
    pub change: &'static str,
    /// Whether it belongs to the site.
    pub is_of_site: bool,
}

/// Lets only their holders free a repository from rules. Returns the event that records it, or the reason for a refusal.
pub(crate) fn authorize_loss(
    viewer: Option<&Viewer>,
    repository: &Repository,
    lost: &[LostRule],
) -> Result<Option<Event>, String> {
    for rule in lost {
        let (is_allowed, holder) = match rule.is_of_site {
            true => (
                viewer.is_some_and(|it| {
                    authorize_administration(it, Level::Write) == Access::Granted
                }),
                "a site administrator",
            ),
            false => (
                viewer.is_some_and(|it| repository.allows(it, Action::Own, Unit::Code)),
                "an owner of the organisation",
            ),
        };
        if !is_allowed {
            let LostRule { label, change, .. } = rule;
            return Err(format!(
                "the {label} would no longer apply; ask {holder} to {change}"
            ));
        }
    }
    let labels = Vec::from_iter(lost.iter().map(|rule| rule.label.as_str()));
    Ok((!lost.is_empty()).then(|| {
        Event::for_repository("repository.override", repository)
            .detail("unmet", "coverage")
            .detail("rules", labels.join(", "))
    }))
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

    /// Returns the inherited rules from which a new name or default branch would free the repository.
    async fn lost_rules(
        &self,
        repositories: &Repositories,
        repository: &Repository,
        edit: &Edit<'_>,
    ) -> Result<Vec<LostRule>, DbError>;

    /// Returns the inherited rules from which these topics would free the repository; `None` if none depends on topics.
    async fn lost_by_topics(
        &self,
        repositories: &Repositories,
        repository: &Repository,
        topics: &[String],
    ) -> Result<Option<Vec<LostRule>>, DbError>;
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
