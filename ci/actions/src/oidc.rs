//! The OpenID Connect provider that gives jobs ID tokens with GitHub's claims.

use std::sync::Arc;

use axum::extract::Query;
use axum::response::IntoResponse;
use axum::{Extension, Json, Router};
use ci_engine::RunningJob;
use ci_engine::rules::name_with_ids;
use domain::name_bindings::subjects;
use frontend_core::AppState;
use frontend_core::routing::get;
use http::{HeaderMap, StatusCode, header};
use platform_db::sql;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::ActionsModule;
use crate::error::{Error, Result};
use crate::limits::{AUDIENCE_BYTES, ID_TOKEN_LIFETIME};

const ISSUER_PATH: &str = "/api/actions/oidc";

/// The kind of the secret that holds the signing key.
pub(crate) const KEY_KIND: &str = "ci.oidc_key";

/// The seconds by which a verifier's clock may be behind.
const CLOCK_SKEW: u64 = 60;

const CLAIMS: &str = "actor actor_id aud base_ref check_run_id environment event_name exp head_ref iat iss \
    job_workflow_ref job_workflow_sha jti nbf ref ref_type repository repository_id repository_owner \
    repository_owner_id repository_visibility run_attempt run_id run_number runner_environment sha sub \
    workflow workflow_ref workflow_sha";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(
            &format!("{ISSUER_PATH}/.well-known/openid-configuration"),
            get(discovery),
        )
        .route(&format!("{ISSUER_PATH}/.well-known/jwks"), get(keys))
        .route(&format!("{ISSUER_PATH}/token"), get(token))
}

async fn discovery(Extension(module): Extension<ActionsModule>) -> Json<Value> {
    let issuer = module.issuer();
    Json(json!({
        "issuer": issuer,
        "jwks_uri": format!("{issuer}/.well-known/jwks"),
        "subject_types_supported": ["public"],
        "response_types_supported": ["id_token"],
        "id_token_signing_alg_values_supported": ["RS256"],
        "scopes_supported": ["openid"],
        "claims_supported": Vec::from_iter(CLAIMS.split(' ')),
    }))
}

async fn keys(Extension(module): Extension<ActionsModule>) -> Result<Json<Value>> {
    let forge = &module.engine.state.forge;
    Ok(Json(module.signer.key_set(forge).await?))
}

#[derive(Deserialize)]
struct TokenQuery {
    #[serde(default)]
    audience: String,
}

async fn token(
    Extension(module): Extension<ActionsModule>,
    Query(TokenQuery { audience }): Query<TokenQuery>,
    headers: HeaderMap,
) -> Result<impl IntoResponse> {
    let job = module.engine.running_job(&headers).await?;
    if !job.has_id_token {
        let message =
            "the job needs `permissions: id-token: write`, which the run of a fork never gets";
        return Err(Error::new(StatusCode::FORBIDDEN, message));
    }
    if audience.len() > AUDIENCE_BYTES {
        return Err(Error::new(
            StatusCode::BAD_REQUEST,
            format!("an audience has at most {AUDIENCE_BYTES} bytes"),
        ));
    }
    let claims = module.claims(&job, audience).await?;
    let forge = &module.engine.state.forge;
    let value = module.signer.sign(forge, &claims).await?;
    Ok((
        [(header::CACHE_CONTROL, "no-store")],
        Json(json!({"value": value})),
    ))
}

fn subject(running: &RunningJob, prefix: &str) -> String {
    let (job, run) = (&running.job, &running.run);
    let escape = |text: &str| text.replace('%', "%25").replace(':', "%3A");
    let context = if !job.environment.is_empty() {
        format!("environment:{}", escape(&job.environment))
    } else if run.event.starts_with("pull_request") {
        "pull_request".to_owned()
    } else {
        format!("ref:{}", run.git_ref)
    };
    format!("{prefix}:{context}")
}

impl ActionsModule {
    /// Returns the issuer. It never depends on a request's `Host`, which the job chooses.
    fn issuer(&self) -> String {
        format!("{}{ISSUER_PATH}", self.engine.state.base_url().as_str())
    }

    async fn claims(&self, running: &RunningJob, audience: String) -> Result<Value> {
        let (job, run, repository) = (&running.job, &running.run, &running.repository);
        let db = &self.engine.db;
        // Trust policies also test the other claims that have names.
        let is_reused = subjects::is_bound_to_other(db, repository, true).await?;
        let full_name = match is_reused {
            true => name_with_ids(repository),
            false => repository.full_name(),
        };
        let owner = full_name.split('/').next().unwrap_or_default();
        let own_file = (running.workflow_ref).strip_prefix(&format!("{}/", repository.full_name()));
        let job_workflow_ref = match own_file {
            Some(file) => format!("{full_name}/{file}"),
            None => running.workflow_ref.clone(),
        };
        let actor = "SELECT name FROM users WHERE id = $1 AND is_deleted = 0";
        let actor = sql!(actor, run.actor_id.map_or(0, |id| id.0));
        let actor: Option<String> = db.fetch_optional(actor).await?;
        let (now, base) = (db.now().seconds(), self.engine.state.base_url());
        let owner_url = format!("{}/{}", base.as_str(), repository.owner.name);
        let is_pull = run.event.starts_with("pull_request");
        let rules = self.engine.rules(repository).await?;
        let mut claims = json!({
            "iss": self.issuer(),
            "sub": subject(running, &rules.subject_prefix(repository, is_reused)),
            "aud": if audience.is_empty() { owner_url } else { audience },
            "iat": now,
            "nbf": now.saturating_sub(CLOCK_SKEW),
            "exp": now + ID_TOKEN_LIFETIME.as_secs(),
            "jti": format!("{}-{}", job.id, db.new_id()),
            "actor": actor.unwrap_or_default(),
            "actor_id": run.actor_id.map(|id| id.to_string()).unwrap_or_default(),
            "base_ref": if is_pull { run.base_branch.as_str() } else { "" },
            "check_run_id": job.id.to_string(),
            "event_name": run.event,
            "head_ref": if is_pull { run.head_branch.as_str() } else { "" },
            "job_workflow_ref": job_workflow_ref,
            "job_workflow_sha": running.workflow_sha,
            "ref": run.git_ref,
            "ref_type": if run.git_ref.starts_with("refs/tags/") { "tag" } else { "branch" },
            "repository": full_name,
            "repository_id": repository.key.to_string(),
            "repository_owner": owner,
            "repository_owner_id": repository.owner.id.to_string(),
            "repository_visibility": repository.audience().as_str(),
            "run_attempt": run.attempt.to_string(),
            "run_id": run.id.to_string(),
            "run_number": run.number.to_string(),
            "runner_environment": "self-hosted",
            "sha": run.sha,
            "workflow": run.name,
            "workflow_ref": format!("{full_name}/{}@{}", run.path, run.git_ref),
            "workflow_sha": run.sha,
        });
        if !job.environment.is_empty() {
            claims["environment"] = job.environment.as_str().into();
        }
        Ok(claims)
    }
}
