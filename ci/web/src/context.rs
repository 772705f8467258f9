//! The extractors through which handlers reach runs and jobs.

use std::collections::HashMap;
use std::ops::Deref;
use std::str::FromStr;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::response::Response;
use ci_engine::{Error, Job, JobId, Result, Run, RunId};
use ci_runs::{Attempt, Control, LogDownloads};
use domain::{Action, Repository, Unit, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Actions, Read, Repo, Write, path_parameters};
use frontend_core::request::BaseUrl;
use http::HeaderValue;
use http::request::Parts;

use crate::RunsModule;

/// The viewer of a request. It dereferences to the module.
#[derive(Debug)]
pub(crate) struct Caller {
    module: RunsModule,
    pub(crate) viewer: Viewer,
    pub(crate) base: BaseUrl,
}

impl<S: Sync> FromRequestParts<S> for Caller {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        let module = parts.extensions.get().cloned();
        Ok(Self {
            module: module.ok_or_else(ApiError::not_found)?,
            viewer: parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous),
            base: BaseUrl::from_parts(parts),
        })
    }
}

impl Deref for Caller {
    type Target = RunsModule;

    fn deref(&self) -> &RunsModule {
        &self.module
    }
}

/// A request about a repository whose runs the viewer may read.
#[derive(Debug)]
pub(crate) struct Context {
    caller: Caller,
    pub(crate) repo: Repository,
    /// The state of the page that a script already has.
    pub(crate) known: Option<HeaderValue>,
    parameters: HashMap<String, String>,
}

/// A request about a repository whose runs the viewer may change.
#[derive(Debug)]
pub(crate) struct Writer(pub(crate) Context);

impl FromRequestParts<Arc<AppState>> for Context {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let repo = Repo::<Read, Actions>::from_request_parts(parts, state).await?;
        Self::new(parts, repo.into_inner()).await
    }
}

impl FromRequestParts<Arc<AppState>> for Writer {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let repo = Repo::<Write, Actions>::from_request_parts(parts, state).await?;
        Context::new(parts, repo.into_inner()).await.map(Self)
    }
}

impl Deref for Context {
    type Target = Caller;

    fn deref(&self) -> &Caller {
        &self.caller
    }
}

impl Context {
    async fn new(parts: &mut Parts, repo: Repository) -> Result<Self, ApiError> {
        Ok(Self {
            caller: Caller::from_request_parts(parts, &()).await?,
            known: parts.headers.get("x-known-state").cloned(),
            parameters: path_parameters(parts).await?,
            repo,
        })
    }

    /// Returns a path parameter, unless the route lacks it or it is malformed.
    pub(crate) fn parameter<T: FromStr>(&self, name: &str) -> Option<T> {
        self.parameters.get(name)?.parse().ok()
    }

    pub(crate) fn allows(&self, action: Action) -> bool {
        self.repo.allows(&self.viewer, action, Unit::Actions)
    }

    /// Returns the address of a page below the repository's.
    pub(crate) fn link(&self, path: &str) -> String {
        format!("/{}/{path}", self.repo.full_name())
    }

    /// Returns the run that the path names.
    pub(crate) async fn run(&self) -> Result<Run> {
        let id = self.parameter("run").ok_or(Error::NotFound("run"))?;
        self.engine.run(self.repo.key, RunId(id)).await
    }

    /// Returns the job that the path names. It must belong to the path's run, if there is one.
    pub(crate) async fn job(&self) -> Result<Job> {
        let id = self.parameter("job").or(self.parameter("job_id"));
        let id = JobId(id.ok_or(Error::NotFound("job"))?);
        let job = self.engine.job(self.repo.key, id).await?;
        let is_in_run =
            !self.parameters.contains_key("run") || self.parameter("run") == Some(job.run_id.0);
        is_in_run.then_some(job).ok_or(Error::NotFound("job"))
    }

    /// Returns the attempt that the path names, by default the latest.
    pub(crate) async fn attempt(&self) -> Result<Attempt> {
        let run = self.run().await?;
        let number = match self.parameters.contains_key("attempt") {
            true => self.parameter("attempt").unwrap_or(0),
            false => run.attempt,
        };
        Attempt::load(&self.engine, run, number).await
    }

    pub(crate) fn control(&self) -> Control<'_> {
        Control {
            engine: &self.engine,
            viewer: &self.viewer,
            repo: &self.repo,
        }
    }

    /// Responds with the whole log of the path's job.
    pub(crate) async fn download_log(&self) -> Result<Response, ApiError> {
        LogDownloads::new(&self.engine, &self.logs)
            .serve_job(&self.job().await?)
            .await
    }
}
