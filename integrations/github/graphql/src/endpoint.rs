//! `POST /api/graphql`.

use std::sync::Arc;

use axum::Extension;
use axum::response::IntoResponse;
use ci_checks::Checks;
use frontend_core::Committer;
use frontend_core::backpressure::BacklogFull;
use frontend_core::limits::JSON_BYTES;
use frontend_core::request::read_body;
use github_core::{Error, Result, Routes};
use http::{StatusCode, header};
use platform_db::{read_only, scope};
use review_merge::Merger;
use serde::Deserialize;
use serde_json::{Map, Value as Json};

use crate::context::Context;
use crate::engine::{Budget, Plan, Request, execute, refusal};
use crate::limits::{INPUT_VALUES, REQUEST_BYTES};
use crate::links::Cache;
use crate::mutations::Mutation;
use crate::objects::Query;

/// The start of the `User-Agent` of `gh`.
const GH_AGENT: &[u8] = b"GitHub CLI ";
/// The operation of `gh pr merge`. A script's `gh api graphql` has the same `User-Agent`.
const GH_MERGE: &str = "PullRequestMerge";

/// Returns the route of the GraphQL API.
pub fn routes(merger: &Merger, checks: &Checks) -> Routes {
    Routes::new()
        .post("/graphql", respond)
        .with(merger.clone())
        .with(checks.clone())
}

async fn respond(
    github: github_core::Context,
    committer: Committer,
    rest: github_core::Internal,
    Extension(merger): Extension<Merger>,
    Extension(checks): Extension<Checks>,
    request: axum::extract::Request,
) -> Result {
    github.user()?;
    let agent = request.headers().get(header::USER_AGENT);
    let is_gh = agent.is_some_and(|it| it.as_bytes().starts_with(GH_AGENT));
    let body = request.into_body();
    let request = decode(&read_body(body, &github.state.runtime, REQUEST_BYTES).await?)?;
    let plan = Plan::new(request);
    let operation = plan.as_ref().ok().and_then(|it| it.name.as_deref());
    let cx = Context {
        is_gh_merge: is_gh && operation == Some(GH_MERGE),
        merger: github_models::issues::services(&github, &merger),
        budget: Budget::new(&github.state.forge.db),
        cache: Cache::default(),
        views: crate::git::Views::default(),
        github,
        checks,
        committer,
        rest,
    };
    let errors = plan
        .as_ref()
        .map_or_else(std::slice::from_ref, |it| &it.undefined);
    let unserved = github_core::Unserved(
        errors
            .iter()
            .filter_map(|it| it.undefined_field())
            .collect(),
    );
    let json = match plan {
        Ok(plan) if plan.is_mutation => {
            scope::require_unscoped().await;
            cx.github.state.space.check()?;
            // It holds a permit already, so it must not wait.
            if cx.github.state.is_backlog_full(&cx.github.viewer) {
                return Err(BacklogFull.into());
            }
            execute(&cx, &plan, Arc::new(Mutation)).await
        }
        Ok(plan) => {
            read_only::set_enforced(false);
            let json = execute(&cx, &plan, Arc::new(Query { nodes: plan.nodes })).await;
            // Only a response with errors ends in a list.
            if json.ends_with(b"]}") {
                scope::require_exact().await;
            }
            json
        }
        Err(error) => refusal(&error),
    };
    Ok((
        [(header::CONTENT_TYPE, "application/json; charset=utf-8")],
        Extension(unserved),
        json,
    )
        .into_response())
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Body {
    query: String,
    operation_name: Option<String>,
    variables: Json,
}

fn decode(bytes: &[u8]) -> Result<Request> {
    // A large body is for files in Base64. Many small values would take far more memory than their text.
    let mut separators = bytes.iter().filter(|it| matches!(it, b',' | b'[' | b'{'));
    if bytes.len() > JSON_BYTES && separators.nth(INPUT_VALUES).is_some() {
        let message = format!("the request has more than {INPUT_VALUES} values");
        return Err(Error::new(StatusCode::PAYLOAD_TOO_LARGE, message));
    }
    let malformed = || Error::new(StatusCode::BAD_REQUEST, "Problems parsing JSON");
    let body: Body = serde_json::from_slice(bytes).map_err(|_| malformed())?;
    let variables = match body.variables {
        Json::Object(variables) => variables,
        Json::Null => Map::new(),
        Json::String(text) if text.is_empty() => Map::new(),
        Json::String(text) if text.len() <= JSON_BYTES => {
            serde_json::from_str(&text).map_err(|_| malformed())?
        }
        _ => return Err(malformed()),
    };
    Ok(Request {
        query: body.query,
        operation: body.operation_name,
        variables,
    })
}
