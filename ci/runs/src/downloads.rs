//! Downloads of logs, and the signed URLs to which GitHub's routes redirect.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use ci_engine::{Engine, Error, Job, JobId, RunId};
use ci_logs::Logs;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::{ApiError, Query};
use frontend_core::request::{BaseUrl, Peer, set_file_policies};
use frontend_core::routing::get;
use frontend_core::signed_token::{Purpose, SigningKey};
use frontend_core::{AppState, Module};
use http::request::Parts;
use http::{StatusCode, header};
use platform_db::scope;
use serde::{Deserialize, Serialize};

use crate::{Attempt, log_archive};

const PATH: &str = "/api/actions_pipeline/logs";
const PURPOSE: Purpose = Purpose::Module("DevFlow Code 2026-12-30 URLs of CI logs");
const URL_LIFE: Duration = Duration::from_secs(60);

/// The module that serves logs at signed URLs. Cheap to clone.
#[derive(Clone, Debug)]
pub struct LogDownloads {
    engine: Engine,
    logs: Logs,
}

/// The content of a signature.
#[derive(Serialize, Deserialize)]
enum Grant {
    Job(JobId),
    Attempt(RunId, u32),
}

#[derive(Deserialize)]
struct Signature {
    #[serde(default)]
    sig: String,
}

impl Module for LogDownloads {
    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
            .route(PATH, get(download))
            .with_state(self.clone())
    }
}

impl LogDownloads {
    /// Creates the module.
    pub fn new(engine: &Engine, logs: &Logs) -> Self {
        Self {
            engine: engine.clone(),
            logs: logs.clone(),
        }
    }

    /// Responds with the log of a job, as far as it is written.
    #[boxed::future]
    pub async fn serve_job(&self, job: &Job) -> Result<Response, ApiError> {
        // The body is read after the scope has ended, so it can be newer than a stale permission.
        scope::require_exact().await;
        self.require_log(job).await?;
        let (name, body) = (
            format!("job-{}.log", job.id),
            Body::from_stream(self.logs.download(job)),
        );
        Ok(attachment(&name, "text/plain; charset=utf-8", body))
    }

    /// Returns a URL of a job's log that needs no credentials for a minute.
    #[boxed::future]
    pub async fn job_url(&self, base: &BaseUrl, job: &Job) -> Result<String, ApiError> {
        self.require_log(job).await?;
        self.sign(base, Grant::Job(job.id)).await
    }

    /// Returns such a URL of a zip archive with the logs of an attempt.
    #[boxed::future]
    pub async fn archive_url(&self, base: &BaseUrl, attempt: &Attempt) -> Result<String, ApiError> {
        let last = attempt.jobs.iter().max_by_key(|job| job.started);
        self.require_log(last.ok_or(Error::NotFound("log"))?)
            .await?;
        self.sign(base, Grant::Attempt(attempt.run.id, attempt.run.attempt))
            .await
    }

    async fn require_log(&self, job: &Job) -> Result<(), ApiError> {
        if job.started.is_none() {
            return Err(Error::NotFound("log").into());
        } else if self.logs.read(job, 0, 0).await?.is_expired {
            return Err(ApiError::new(StatusCode::GONE, "the log has expired"));
        }
        Ok(())
    }

    async fn sign(&self, base: &BaseUrl, grant: Grant) -> Result<String, ApiError> {
        // The URL outlives the request, so it must not rest on a stale permission.
        scope::require_exact().await;
        let key = SigningKey::of(&self.engine.state, PURPOSE).await?;
        let signature = key.sign(&grant, self.engine.db.now().plus(URL_LIFE));
        Ok(format!("{}{PATH}?sig={signature}", base.as_str()))
    }
}

fn attachment(name: &str, content_type: &str, body: Body) -> Response {
    let disposition = format!("attachment; filename=\"{name}\"");
    let headers = [
        (header::CONTENT_TYPE, content_type),
        (header::CONTENT_DISPOSITION, disposition.as_str()),
    ];
    let mut response = (headers, body).into_response();
    set_file_policies(response.headers_mut());
    response
}

async fn download(
    State(module): State<LogDownloads>,
    request: Parts,
) -> Result<Response, ApiError> {
    let (engine, state) = (&module.engine, &module.engine.state);
    let Query(Signature { sig }) = Query::parse(&request.uri)?;
    let key = SigningKey::of(state, PURPOSE).await?;
    let Some(grant) = key.verify::<Grant>(&sig, engine.db.now()) else {
        let message = "the URL's signature is wrong or has expired";
        return Err(ApiError::new(StatusCode::FORBIDDEN, message));
    };
    let tenant = Tenant::unidentified(Peer::of(&request.extensions));
    let permit = state.fetches.enter(tenant, Cost::of_fetch(None)).await?;
    scope::require_exact().await;
    let response = match grant {
        Grant::Job(id) => {
            let job = engine.find_job(id).await?.ok_or(Error::NotFound("job"))?;
            module.serve_job(&job).await?
        }
        Grant::Attempt(id, number) => {
            let run = engine.find_run(id).await?.ok_or(Error::NotFound("run"))?;
            let attempt = Attempt::load(engine, run, number).await?;
            let body = Body::from_stream(log_archive::write(&module.logs, &attempt));
            attachment(&format!("logs_{id}.zip"), "application/zip", body)
        }
    };
    Ok(response.map(|body| permit.hold_while_streaming(&state.runtime, body)))
}
