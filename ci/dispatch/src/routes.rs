//! The routes, and the methods by which a runner registers and gets tasks.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Query, Request, State};
use axum::{Json, Router};
use ci_protocol::SERVICE_PATH;
use ci_protocol::extension::REPORT_PATH;
use ci_protocol::runner::{
    self as wire, DeclareRequest, FetchTaskRequest, FetchTaskResponse, PingRequest,
    RegisterRequest, RunnerResponse,
};
use frontend_core::request::{BaseUrl, Peer};
use frontend_core::routing::{get, post};
use http::request::Parts;
use serde_json::{Value, json};

use crate::connect::{ConnectError, Proto, Reply, header};
use crate::limits::{DEFAULT_HOLD, LISTED_JOBS, MAX_HOLD, SMALL_BODY_BYTES};
use crate::queue::{Cursor, Profile};
use crate::runners::{Runner, label_names};
use crate::{Dispatch, reports};

/// The part of a client's time limit that is left for claiming a job and responding.
const HOLD_MARGIN: Duration = Duration::from_millis(750);

pub(crate) type Shared = State<Arc<Dispatch>>;

pub(crate) fn routes() -> Router<Arc<Dispatch>> {
    let method = |name: &str| format!("{SERVICE_PATH}/{name}");
    Router::new()
        .route("/api/actions/ping.v1.PingService/Ping", post(ping))
        .route(&method("Register"), post(register))
        .route(&method("Declare"), post(declare))
        .route(&method("FetchTask"), post(fetch_task))
        .route(&method("UpdateTask"), post(reports::update_task))
        .route(&method("UpdateLog"), post(reports::update_log))
        .route(REPORT_PATH, post(reports::report))
        .route("/api/actions/queue", get(list_queue))
}

async fn ping(State(dispatch): Shared, request: Request) -> Reply<PingRequest> {
    let PingRequest { data } = dispatch.read(request, SMALL_BODY_BYTES).await?;
    Ok(Proto(PingRequest {
        data: format!("Hello, {data}!"),
    }))
}

fn describe(runner: Runner, uuid: String, token: String) -> Proto<RunnerResponse> {
    const IDLE: i32 = 1;
    const ACTIVE: i32 = 2;
    let runner = wire::Runner {
        id: runner.id.0,
        uuid,
        token,
        name: runner.name,
        status: if runner.is_busy { ACTIVE } else { IDLE },
        version: runner.version,
        labels: runner.labels.0,
        ephemeral: runner.is_ephemeral,
    };
    Proto(RunnerResponse {
        runner: Some(runner),
    })
}

async fn register(State(dispatch): Shared, request: Request) -> Reply<RunnerResponse> {
    let request: RegisterRequest = dispatch.read(request, SMALL_BODY_BYTES).await?;
    let token = dispatch.runners.find_token(&request.token).await?;
    let token = token.ok_or_else(ConnectError::unknown_token)?;
    ConnectError::refuse_paused_token(token.pause)?;
    let (runner, uuid, secret) = dispatch.runners.register(&token, &request).await?;
    Ok(describe(runner, uuid, secret))
}

async fn declare(
    State(dispatch): Shared,
    runner: Runner,
    request: Request,
) -> Reply<RunnerResponse> {
    let uuid = header(request.headers(), ci_protocol::UUID_HEADER).to_owned();
    let DeclareRequest { version, labels } = dispatch.read(request, SMALL_BODY_BYTES).await?;
    Ok(describe(
        dispatch.runners.declare(runner, &version, &labels).await?,
        uuid,
        String::new(),
    ))
}

/// Holding the request takes the place of `tasks_version`, which stays 0.
async fn fetch_task(
    State(dispatch): Shared,
    runner: Runner,
    parts: Parts,
    request: Request,
) -> Reply<FetchTaskResponse> {
    let timeout = header(&parts.headers, "connect-timeout-ms")
        .parse()
        .map(Duration::from_millis);
    let hold = timeout.map_or(DEFAULT_HOLD, |timeout| {
        timeout.saturating_sub(HOLD_MARGIN).min(MAX_HOLD)
    });
    dispatch
        .read::<FetchTaskRequest>(request, SMALL_BODY_BYTES)
        .await?;
    let (peer, url) = (Peer::of(&parts.extensions), BaseUrl::from_parts(&parts));
    let task = Box::pin(dispatch.next_task(runner, peer, url, hold)).await?;
    Ok(Proto(FetchTaskResponse {
        task,
        tasks_version: 0,
    }))
}

/// Lists the queued jobs that a runner with a registration token and some labels could take.
async fn list_queue(
    State(dispatch): Shared,
    parts: Parts,
    Query(query): Query<Vec<(String, String)>>,
) -> Result<Json<Value>, ConnectError> {
    let (scheme, token) = header(&parts.headers, "authorization")
        .split_once(' ')
        .unwrap_or_default();
    let token = dispatch
        .runners
        .find_token(token)
        .await?
        .filter(|_| scheme.eq_ignore_ascii_case("bearer"));
    let token = token.ok_or_else(ConnectError::unknown_token)?;
    ConnectError::refuse_paused_token(token.pause)?;
    let lists = query.iter().filter(|(name, _)| name == "labels");
    let labels = label_names(lists.flat_map(|(_, list)| list.split(',')))?;
    dispatch.runners.note_pool(&token, &labels).await?;
    let profile = Profile {
        peer: Peer::of(&parts.extensions),
        holder: token.holder_id,
        labels: &labels,
        group: token.group_name.as_deref(),
        repositories: token.repositories.0.as_deref(),
    };
    let (mut cursor, mut jobs) = (Cursor::default(), Vec::new());
    while jobs.len() < LISTED_JOBS
        && let Some(page) = cursor.next(&dispatch.engine).await?
    {
        let matching = page.iter().filter(|job| profile.matches(job));
        jobs.extend(matching.map(|job| json!({"id": job.id, "labels": job.labels.0})));
    }
    jobs.truncate(LISTED_JOBS);
    Ok(Json(json!({"jobs": jobs})))
}
