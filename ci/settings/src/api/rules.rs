//! The operations on the rules for actions, labels and ID tokens.

use axum::Json;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::routes;

use super::Routes;
use crate::context::Context;
use crate::rules::{AllowedActions, CiRules, IdTokenSubject, MissingRunnerLabels};

type Reply = Result<Json<CiRules>, ApiError>;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get))
        .routes(routes!(put_actions))
        .routes(routes!(put_labels))
        .routes(routes!(put_id_token))
}

/// Gets the rules for actions, labels and ID tokens, with those of the outer levels.
#[utoipa::path(get, path = "/rules", operation_id = "{scope}GetActionsRules",
    responses((status = 200, body = CiRules)))]
async fn get(context: Context) -> Reply {
    Ok(Json(context.rules().await?))
}

/// Replaces the rules on which actions jobs may use.
#[utoipa::path(put, path = "/rules/actions", operation_id = "{scope}SetAllowedActions",
    request_body = AllowedActions, responses((status = 200, body = CiRules)))]
async fn put_actions(context: Context, Body(body): Body<AllowedActions>) -> Reply {
    context.set_allowed_actions(&body).await?;
    get(context).await
}

/// Replaces the rules for jobs that no runner can take.
#[utoipa::path(put, path = "/rules/labels", operation_id = "{scope}SetActionsLabelRules",
    request_body = MissingRunnerLabels, responses((status = 200, body = CiRules)))]
async fn put_labels(context: Context, Body(body): Body<MissingRunnerLabels>) -> Reply {
    context.set_label_rules(&body).await?;
    get(context).await
}

/// Chooses the form of the subject of ID tokens.
#[utoipa::path(put, path = "/rules/id-token", operation_id = "{scope}SetActionsIdTokenSubject",
    request_body = IdTokenSubject, responses((status = 200, body = CiRules)))]
async fn put_id_token(context: Context, Body(body): Body<IdTokenSubject>) -> Reply {
    context.set_subject_ids(body.use_immutable_subject).await?;
    get(context).await
}
