//! Lets the core routes ask which branches are protected, without depending on the module that
//! keeps and enforces the rules.

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use platform_db::DbError;

use crate::accounts::Owner;
use crate::audit::Event;
use crate::permissions::{Access, authorize_administration};
use crate::properties::PropertyValues;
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

impl LostRule {
    fn refusal(&self, holder: &str) -> String {
        let Self { label, change, .. } = self;
        format!("the {label} would no longer apply; ask {holder} to {change}")
    }
}

/// A change that an owner makes, and that can take repositories out of rulesets.
#[derive(Clone, Copy, Debug)]
pub enum OwnerChange<'a> {
    /// The account gets this name. It concerns the site's rulesets.
    Rename(&'a Owner, &'a str),
    /// The repository moves to this owner. It concerns the site's rulesets.
    Transfer(&'a Repository, &'a Owner),
    /// The organisation deletes this custom property. It concerns all rulesets that select by it.
    DeleteProperty(&'a Owner, &'a str),
    /// The organisation defines a custom property with this default. It concerns the site's rulesets that exclude it.
    AddProperty(&'a Owner, &'a PropertyValues),
    /// The organisation changes the default of this custom property. It concerns the site's rulesets that select by it.
    ChangeDefault(&'a Owner, &'a str),
    /// The repository's custom properties get these values. It concerns the site's rulesets.
    SetProperties(&'a Repository, &'a PropertyValues),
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
            return Err(rule.refusal(holder));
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

    /// Returns an active ruleset from which a change could free repositories.
    async fn lost_by_owner(
        &self,
        repositories: &Repositories,
        change: OwnerChange<'_>,
    ) -> Result<Option<LostRule>, DbError>;
}

/// The protected branches of all repositories. Cheap to clone.
#[derive(Clone, Debug)]
pub struct ProtectedBranches(pub(crate) Arc<Repositories>);

impl ProtectedBranches {
    /// Sets the source for all clones of this service. Only the first call has an effect.
    pub fn set_source(&self, source: impl ProtectionSource + 'static) {
        self.0.protection.get_or_init(|| Box::new(source));
    }

    /// Returns why the viewer may not rename an account or transfer a repository. Only a site administrator may leave the
    /// site's rulesets in that way.
    #[boxed::future]
    pub async fn refusal(
        &self,
        viewer: &Viewer,
        change: OwnerChange<'_>,
    ) -> Result<Option<String>, DbError> {
        if authorize_administration(viewer, Level::Write) == Access::Granted {
            return Ok(None);
        }
        let lost = self.lost_by_owner(change).await?;
        Ok(lost.map(|rule| rule.refusal("a site administrator")))
    }

    pub(crate) async fn lost_by_owner(
        &self,
        change: OwnerChange<'_>,
    ) -> Result<Option<LostRule>, DbError> {
        match self.0.protection.get() {
            Some(source) => source.lost_by_owner(&self.0, change).await,
            None => Ok(None),
        }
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
