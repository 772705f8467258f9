//! The extractors through which handlers reach runs and jobs.

use std::collections::HashMap;
use std::ops::Deref;
use std::str::FromStr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use ci_engine::{Conclusion, Error, Job, JobId, Result, Run, RunId, Status};
use domain::{Action, Repository, Unit, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Actions, Read, Repo, Write, path_parameters};
use frontend_core::request::{BaseUrl, set_file_policies};
use http::request::Parts;
use http::{HeaderValue, StatusCode, header};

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
        self.attempt_of(run, number).await
    }

    /// Returns an attempt of a run. Only the latest has a row, so an earlier one is derived from its jobs.
    pub(crate) async fn attempt_of(&self, mut run: Run, number: u32) -> Result<Attempt> {
        let latest = run.attempt;
        if !(1..=latest).contains(&number) {
            return Err(Error::NotFound("attempt"));
        }
        let jobs = self.engine.jobs(run.id, number).await?;
        if number < latest {
            let own = jobs.iter().filter(|job| job.attempt == number);
            let outer = jobs.iter().filter(|job| job.scope.is_empty());
            let results = outer.filter_map(Job::result);
            (run.attempt, run.status, run.needs_approval) = (number, Status::Completed, false);
            run.conclusion = results.max().or(Some(Conclusion::Cancelled));
            run.started = own.map(|job| job.created).min().unwrap_or(run.created);
            run.completed = jobs.iter().filter_map(|job| job.completed).max();
            run.triggering_actor_id = run.actor_id.filter(|_| number == 1);
            run.message.clear();
        }
        Ok(Attempt { run, jobs, latest })
    }

    /// Responds with the whole log of the path's job.
    pub(crate) async fn download_log(&self) -> Result<Response, ApiError> {
        let job = self.job().await?;
        if job.started.is_none() {
            return Err(Error::NotFound("log").into());
        } else if self.logs.read(&job, 0, 1).await?.is_expired {
            return Err(ApiError::new(StatusCode::GONE, "the log has expired"));
        }
        let disposition = format!("attachment; filename=\"job-{}.log\"", job.id);
        let headers = [
            (header::CONTENT_TYPE, "text/plain; charset=utf-8"),
            (header::CONTENT_DISPOSITION, disposition.as_str()),
        ];
        let mut response = (headers, Body::from_stream(self.logs.download(&job))).into_response();
        set_file_policies(response.headers_mut());
        Ok(response)
    }
}

/// An attempt of a run.
#[derive(Debug)]
pub(crate) struct Attempt {
    /// The run as it is or was in this attempt.
    pub(crate) run: Run,
    pub(crate) jobs: Vec<Job>,
    /// The number of the run's latest attempt.
    pub(crate) latest: u32,
}

impl Attempt {
    pub(crate) fn is_latest(&self) -> bool {
        self.run.attempt == self.latest
    }

    /// Returns the path of an attempt's page below the repository's.
    pub(crate) fn page_path(&self, number: u32) -> String {
        match number == self.latest {
            true => self.run.page_path(),
            false => format!("{}/attempts/{number}", self.run.page_path()),
        }
    }

    /// Returns the jobs of a scope in the file's order, with called jobs in place of their calls.
    pub(crate) fn flatten(&self, scope: &str) -> Vec<&Job> {
        let mut jobs = Vec::new();
        for job in self.jobs.iter().filter(|job| job.scope == scope) {
            let called = job.is_call.then(|| self.flatten(&job.inner_scope()));
            jobs.extend(
                called
                    .filter(|called| !called.is_empty())
                    .unwrap_or_else(|| vec![job]),
            );
        }
        jobs
    }
}
