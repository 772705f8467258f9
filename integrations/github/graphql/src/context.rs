//! The viewer and the services of one request.

use std::ops::Deref;

use ci_checks::Checks;
use domain::permissions::{authorize_browsing, authorize_unit};
use domain::tokens::Category;
use domain::{Action, Repository, Unit, Viewer};
use frontend_core::Committer;
use platform_db::{Db, Statement};
use review_merge::Merger;
use review_pulls::Pulls;
use review_reviews::Reviews;
use serde::de::DeserializeOwned;
use tracker_core::query::{distinct, is_in};
use tracker_core::{Kind, Tracker, TrackerError};

use crate::engine::{Budget, Result};
use crate::git::Views;
use crate::limits::IDS_PER_QUERY;
use crate::links::Cache;

/// The state that the resolvers of a request share.
#[derive(boxed::ThreadSafe)]
pub(crate) struct Context {
    pub(crate) github: github_core::Context,
    pub(crate) merger: Merger,
    pub(crate) checks: Checks,
    pub(crate) committer: Committer,
    pub(crate) rest: github_core::Internal,
    pub(crate) budget: Budget,
    pub(crate) cache: Cache,
    pub(crate) views: Views,
    /// Whether the request is the mutation that `gh pr merge` sends.
    pub(crate) is_gh_merge: bool,
}

impl Deref for Context {
    type Target = github_core::Context;

    fn deref(&self) -> &Self::Target {
        &self.github
    }
}

impl Context {
    pub(crate) fn reviews(&self) -> &Reviews {
        &self.merger.reviews
    }

    pub(crate) fn pulls(&self) -> &Pulls {
        &self.reviews().pulls
    }

    pub(crate) fn tracker(&self) -> &Tracker {
        &self.pulls().tracker
    }

    pub(crate) fn db(&self) -> &Db {
        &self.state.forge.db
    }

    /// Checks that the viewer may perform an action on a unit.
    pub(crate) fn require(
        &self,
        repository: &Repository,
        action: Action,
        unit: Unit,
    ) -> Result<()> {
        Ok(github_core::Error::require(authorize_unit(
            &self.viewer,
            action,
            Some(unit),
            Some(repository),
        ))?)
    }

    /// Returns whether issues, pull requests or, with `None`, either exist for the viewer in a repository. Fails if
    /// they do but the token does not cover them.
    pub(crate) fn reads(&self, repository: &Repository, kind: Option<Kind>) -> Result<bool> {
        let decision = match kind {
            Some(kind) => tracker_core::authorize(&self.viewer, repository, kind, Action::Read),
            None => tracker_core::authorize_any(&self.viewer, repository, Action::Read),
        };
        match decision {
            Ok(()) => Ok(true),
            Err(TrackerError::NotFound) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the viewer for looking up accounts. A job has no scope for them, and sees what is public.
    pub(crate) fn account_viewer(&self) -> &Viewer {
        match self.viewer.user() {
            Some(user) if user.job.is_some() => &Viewer::Anonymous,
            _ => &self.viewer,
        }
    }

    /// Fails with the reason if only an IP allow list hides a repository from the viewer.
    pub(crate) async fn require_allowed_address(&self, owner: &str, name: &str) -> Result<()> {
        use domain::permissions::{Access, Action, Reason, authorize_unit};
        if self.viewer.refused_by().is_empty() {
            return Ok(());
        }
        let found = self
            .state
            .forge
            .repositories
            .find_as(&self.viewer, owner, name)
            .await?;
        match authorize_unit(&self.viewer, Action::Read, None, found.as_ref()) {
            access @ Access::Forbidden(Reason::Address(_)) => {
                Ok(github_core::Error::require(access)?)
            }
            _ => Ok(()),
        }
    }

    /// Checks that the token may read a category.
    pub(crate) fn require_scope(&self, category: Category) -> Result<()> {
        Ok(github_core::Error::require(authorize_browsing(
            self.account_viewer(),
            category,
        ))?)
    }

    /// Runs a query that ends in a column with `IN (ids)`, and returns few small rows for each id.
    pub(crate) async fn rows<T: DeserializeOwned>(
        &self,
        select: Statement,
        ids: &[i64],
    ) -> Result<Vec<T>> {
        let mut rows = Vec::new();
        for ids in distinct(ids).chunks(IDS_PER_QUERY) {
            self.budget.load(1)?;
            rows.extend(self.db().fetch_all::<T>(is_in(select.clone(), ids)).await?);
        }
        Ok(rows)
    }
}
