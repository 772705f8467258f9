//! The extractor through which handlers reach a repository's checks.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use ci_checks::{CheckRun, CheckSuite, Checks, Scope, authorize, authorize_jobs};
use ci_engine::{Engine, Rerun, RunId};
use ci_runs::{Command, Control};
use domain::permissions::{Reason, authorize_unit};
use domain::{Access, Action, Repository, Unit};
use frontend_content::resolve_commit;
use frontend_core::AppState;
use frontend_core::permission::{AnyUnit, Read, Repo};
use git_id::ObjectId;
use git_store::View;
use github_core::{Context, Error, Result, created};
use http::StatusCode;
use http::request::Parts;
use serde_json::json;

/// A request by a viewer who may read checks, and write them unless the method only reads.
pub(super) struct CheckContext {
    pub(super) cx: Context,
    pub(super) repo: Repository,
    pub(super) checks: Checks,
    pub(super) scope: Scope,
    engine: Engine,
}

/// Returns the action for which a request's method needs the permission.
pub(super) fn action_of(parts: &Parts) -> Action {
    if parts.method.is_safe() {
        Action::Read
    } else {
        Action::Write
    }
}

/// Resolves a commit, a branch or a tag, or fails with 422.
pub(super) async fn find_commit(
    cx: &Context,
    repo: &Repository,
    revision: &str,
) -> Result<ObjectId> {
    let unknown = || Error::unprocessable(format!("No commit found for SHA: {revision}"));
    if revision.is_empty() {
        return Err(unknown());
    }
    let view = View::open(&cx.state.git, repo).await?;
    resolve_commit(&view, revision)
        .await
        .map_err(|error| match error.status() {
            StatusCode::NOT_FOUND => unknown(),
            _ => error.into(),
        })
}

impl FromRequestParts<Arc<AppState>> for CheckContext {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self> {
        let Ok(cx) = Context::from_request_parts(parts, state).await;
        let repo = Repo::<Read, AnyUnit>::from_request_parts(parts, state).await?;
        Error::require(authorize(&cx.viewer, action_of(parts), &repo))?;
        // A job must not take a list without the other jobs for the whole.
        if let access @ Access::Forbidden(Reason::JobPermission { .. }) =
            authorize_jobs(&cx.viewer, &repo)
        {
            Error::require(access)?;
        }
        let engine: &Engine = parts.extensions.get().ok_or_else(Error::not_found)?;
        Ok(Self {
            scope: Scope::of(&cx.viewer, &repo).ok_or_else(Error::not_found)?,
            checks: Checks::new(engine),
            engine: engine.clone(),
            repo: repo.into_inner(),
            cx,
        })
    }
}

impl CheckContext {
    pub(super) fn models(&self) -> github_ci_models::CheckModels<'_> {
        github_ci_models::CheckModels {
            cx: &self.cx,
            repo: &self.repo,
            checks: &self.checks,
            scope: self.scope,
        }
    }

    pub(super) async fn run(&self, id: i64) -> Result<CheckRun> {
        self.checks
            .run(self.scope, id)
            .await?
            .ok_or_else(Error::not_found)
    }

    pub(super) async fn suite(&self, id: i64) -> Result<CheckSuite> {
        self.checks
            .suite(self.scope, id)
            .await?
            .ok_or_else(Error::not_found)
    }

    /// Runs jobs of a suite again, under the permission that the routes of Actions require for it.
    pub(super) async fn rerun(&self, suite: i64, which: Rerun) -> Result {
        if !self.suite(suite).await?.is_workflow_run {
            let message =
                "Only CI jobs can be requested again; run the tool that reported this check";
            return Err(Error::unprocessable(message));
        }
        let (engine, viewer, repo) = (&self.engine, &self.cx.viewer, &self.repo);
        Error::require(authorize_unit(
            viewer,
            Action::Write,
            Some(Unit::Actions),
            Some(repo),
        ))?;
        let run = engine.run(repo.key, RunId(suite)).await?;
        let control = Control {
            engine,
            viewer,
            repo,
        };
        match control.perform(&run, Command::Rerun(which)).await {
            Ok(()) => Ok(created(&json!({}))),
            Err(ci_engine::Error::Conflict(problem)) => Err(Error::unprocessable(problem)),
            Err(error) => Err(error.into()),
        }
    }
}
