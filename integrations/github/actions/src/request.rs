//! The extractors of requests about a repository, one for each permission.

use std::collections::HashMap;
use std::ops::Deref;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::response::Response;
use ci_engine::{Job, JobId, Run, RunId};
use ci_runs::{Attempt, Control, Lists};
use domain::{Access, Action, Repository, Viewer};
use frontend_core::AppState;
use frontend_core::permission::{
    Actions, AnyUnit, Code, Read, Repo, SecurityEvents, Write, path_parameters,
};
use github_core::{Context, Error, Result};
use http::StatusCode;
use http::request::Parts;

use crate::Services;

/// A permitted request. It dereferences to the services.
pub(crate) struct Request {
    services: Arc<Services>,
    pub(crate) cx: Context,
    pub(crate) repo: Repository,
    parameters: HashMap<String, String>,
}

/// Defines extractors by the `Repo` that each needs, and optionally a further check.
macro_rules! extractors {
    ($($name:ident: $repo:ty $(=> $check:expr)?;)*) => {$(
        pub(crate) struct $name(pub(crate) Box<Request>);

        impl FromRequestParts<Arc<AppState>> for $name {
            type Rejection = Error;

            async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self> {
                let repo = <$repo>::from_request_parts(parts, state).await?;
                let request = Request::new(parts, state, repo.into_inner()).await?;
                $(request.require($check)?;)?
                Ok(Self(request))
            }
        }
    )*};
}

extractors! {
    ReadActions: Repo<Read, Actions>;
    WriteActions: Repo<Write, Actions>;
    ReviewDeployments: Repo<Read, Actions> => |it| it.control().review_access();
    WriteCode: Repo<Write, Code>;
    WriteAlerts: Repo<Write, SecurityEvents>;
    ReadMetadata: Repo<Read, AnyUnit>;
    ReadAlerts: Repo<Read, AnyUnit> => |it| review_findings::authorize_alerts(it.viewer(), &it.repo);
    ReadDeployments: Repo<Read, AnyUnit> => |it| ci_deployments::authorize(it.viewer(), Action::Read, &it.repo);
    WriteDeployments: Repo<Read, AnyUnit> => |it| ci_deployments::authorize(it.viewer(), Action::Write, &it.repo);
}

impl Deref for Request {
    type Target = Services;

    fn deref(&self) -> &Services {
        &self.services
    }
}

/// Responds with `{}`.
pub(crate) fn empty(status: StatusCode) -> Response {
    github_core::json(status, &serde_json::Map::new())
}

impl Request {
    async fn new(parts: &mut Parts, state: &Arc<AppState>, repo: Repository) -> Result<Box<Self>> {
        let Ok(cx) = Context::from_request_parts(parts, state).await;
        let services = parts.extensions.get().cloned();
        Ok(Box::new(Self {
            services: services.ok_or_else(Error::not_found)?,
            cx,
            parameters: path_parameters(parts).await?,
            repo,
        }))
    }

    fn require(&self, check: fn(&Self) -> Access) -> Result<()> {
        Error::require(check(self))
    }

    pub(crate) fn viewer(&self) -> &Viewer {
        &self.cx.viewer
    }

    /// Returns a path parameter; empty if the route lacks it.
    pub(crate) fn parameter(&self, name: &str) -> &str {
        self.parameters.get(name).map_or("", String::as_str)
    }

    pub(crate) fn id(&self, name: &str) -> Result<i64> {
        self.parameter(name).parse().map_err(|_| Error::not_found())
    }

    /// Returns the address of a route below the repository's.
    pub(crate) fn url(&self, rest: String) -> String {
        self.cx.urls.repo_api(&self.repo, rest)
    }

    pub(crate) fn lists(&self) -> Lists<'_> {
        Lists {
            engine: &self.engine,
            viewer: self.viewer(),
        }
    }

    pub(crate) fn control(&self) -> Control<'_> {
        Control {
            engine: &self.engine,
            viewer: self.viewer(),
            repo: &self.repo,
        }
    }

    /// Returns the run that the path names.
    pub(crate) async fn run(&self) -> Result<Run> {
        let id = RunId(self.id("run_id")?);
        Ok(self.engine.run(self.repo.key, id).await?)
    }

    /// Returns the job that the path names, and its run.
    pub(crate) async fn job(&self) -> Result<(Job, Run)> {
        let id = JobId(self.id("job_id")?);
        let job = self.engine.job(self.repo.key, id).await?;
        let run = self.engine.run(self.repo.key, job.run_id).await?;
        Ok((job, run))
    }

    /// Returns the attempt that the path names, by default the latest.
    pub(crate) async fn attempt(&self) -> Result<Attempt> {
        let run = self.run().await?;
        let number = match self.parameter("attempt_number") {
            "" => run.attempt,
            text => text.parse().unwrap_or(0),
        };
        Ok(Attempt::load(&self.engine, run, number).await?)
    }
}
