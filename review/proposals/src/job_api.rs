//! The routes that the job of a proposing run calls with its token.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::{FromRequestParts, Query};
use ci_engine::Run;
use domain::Repository;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::request::read_body;
use frontend_core::routing::{delete, get, post};
use http::StatusCode;
use http::request::Parts;
use serde::Deserialize;
use serde_json::json;

use crate::order::{EVENT, Order};
use crate::{Proposals, Result};

const PATCH_BYTES: usize = 16 << 20;
/// A shorter secret could occur by chance.
const SECRET_BYTES: usize = 8;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new().route(
        "/api/actions/devflow/proposals",
        get(input).merge(post(propose)).merge(delete(withdraw)),
    )
}

/// A request by the job of a proposing run.
#[derive(boxed::ThreadSafe)]
pub(crate) struct Caller {
    pub(crate) module: Proposals,
    pub(crate) repository: Repository,
    pub(crate) run: Run,
    pub(crate) order: Order,
    /// The branch that it is about, which its order allows.
    pub(crate) branch: String,
    secrets: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct Choice {
    branch: String,
}

impl<S: Sync> FromRequestParts<S> for Box<Caller> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self> {
        let module = parts
            .extensions
            .get::<Proposals>()
            .cloned()
            .ok_or_else(ApiError::not_found)?;
        let (repository, run) = module.engine.run_of_token(parts).await?;
        let forbidden = || ApiError::new(StatusCode::FORBIDDEN, "this run may not propose that");
        if run.event != EVENT || !module.is_active(&repository) {
            return Err(forbidden());
        }
        for person in [run.actor_id, run.triggering_actor_id]
            .into_iter()
            .flatten()
        {
            module
                .writer(person, repository.key)
                .await?
                .ok_or_else(forbidden)?;
        }
        let (event, secrets) = module.engine.event_and_secrets(&repository, &run).await?;
        let order: Order =
            serde_json::from_str(&event.get("order").to_text()).map_err(|_| forbidden())?;
        let branch = match Query::<Choice>::try_from_uri(&parts.uri) {
            Ok(Query(it))
                if order.branch.ends_with('/')
                    && it.branch.starts_with(&order.branch)
                    && !it.branch.contains('\0') =>
            {
                it.branch
            }
            Ok(_) => return Err(forbidden()),
            Err(_) => order.branch.clone(),
        };
        Ok(Self::new(Caller {
            module,
            repository,
            run,
            order,
            branch,
            secrets,
        }))
    }
}

/// Returns an agent's task, or the order with its pull requests so far.
async fn input(caller: Box<Caller>) -> Result<String> {
    if let Some(task) = caller.order.input.as_str() {
        return Ok(task.to_owned());
    }
    let mut order = json!(caller.order);
    order["known"] = json!(caller.known().await?);
    Ok(order.to_string())
}

/// Takes a description, a NUL byte and a patch.
async fn propose(caller: Box<Caller>, body: Body) -> Result<String> {
    let bytes = read_body(body, &caller.module.engine.state.runtime, PATCH_BYTES).await?;
    let (text, patch) = bytes.split_at(
        bytes
            .iter()
            .position(|it| *it == 0)
            .map_or(0, |end| end + 1),
    );
    let text = String::from_utf8_lossy(text).replace('\0', "");
    let added = String::from_iter(
        String::from_utf8_lossy(patch)
            .split_inclusive('\n')
            .filter_map(|it| it.strip_prefix('+')),
    );
    let has = |value: &str| {
        value.len() >= SECRET_BYTES
            && [&text, &added, &caller.branch]
                .iter()
                .any(|it| it.contains(value))
    };
    if let Some((name, _)) = caller.secrets.iter().find(|it| has(it.1.trim())) {
        return Err(ApiError::invalid(format!(
            "the proposal contains the secret {name}"
        )));
    } else if patch.is_empty() {
        return Err(ApiError::invalid("the job changed no file"));
    }
    Box::pin(caller.propose(text.trim(), patch.to_vec())).await
}

async fn withdraw(caller: Box<Caller>) -> Result<&'static str> {
    Box::pin(caller.withdraw()).await
}
