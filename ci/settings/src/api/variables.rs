//! Gitea's operations on secrets and variables.

use axum::Json;
use axum::response::Response;
use ci_engine::VariableKind::{self, Secret};
use ci_engine::{Error, Result};
use ci_management::{Input, Variable};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::routes;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Routes;
use crate::context::{Context, Scope};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_secrets))
        .routes(routes!(put_secret, delete_secret))
        .routes(routes!(list_variables))
        .routes(routes!(
            get_variable,
            create_variable,
            update_variable,
            delete_variable
        ))
}

/// A secret, without its value.
#[derive(Serialize, ToSchema)]
#[schema(as = Secret)]
struct SecretModel {
    name: String,
    description: String,
    created_at: String,
    updated_at: String,
}

/// A variable.
#[derive(Serialize, ToSchema)]
struct ActionVariable {
    /// The user or organisation that has it, or 0.
    owner_id: i64,
    /// The repository that has it, or whose environment has it, or 0.
    repo_id: i64,
    name: String,
    /// The value.
    data: String,
    description: String,
}

impl ActionVariable {
    fn new(
        context: &Context,
        Variable {
            name,
            content,
            description,
            ..
        }: Variable,
    ) -> Self {
        let owner_id = match &context.scope {
            Scope::Owner(it) => it.owner.id.0,
            _ => 0,
        };
        let repo_id = context.repository().map_or(0, |it| it.key.0);
        Self {
            owner_id,
            repo_id,
            name,
            data: content,
            description,
        }
    }
}

/// The value of a secret.
#[derive(Deserialize, ToSchema)]
struct CreateOrUpdateSecretOption {
    /// The value as plain text.
    data: String,
    description: Option<String>,
}

/// The value of a new variable.
#[derive(Deserialize, ToSchema)]
struct CreateVariableOption {
    value: String,
    description: Option<String>,
}

/// The changes to a variable.
#[derive(Deserialize, ToSchema)]
struct UpdateVariableOption {
    /// A new name. An empty one keeps the name.
    #[serde(default)]
    name: String,
    value: String,
    description: Option<String>,
}

/// Saves with Gitea's statuses, which are 422 for an empty value and 400 for other faults.
async fn save(
    context: &Context,
    kind: VariableKind,
    old: Option<Variable>,
    input: Input<'_>,
) -> Result<StatusCode, ApiError> {
    let has_value = !input.value.is_empty();
    match context.save_variable(kind, old.as_ref(), input).await {
        Ok(()) => Ok(old.map_or(StatusCode::CREATED, |_| StatusCode::NO_CONTENT)),
        Err(Error::Invalid(message)) if has_value => {
            Err(ApiError::new(StatusCode::BAD_REQUEST, message))
        }
        Err(error) => Err(error.into()),
    }
}

/// Lists secrets, without their values.
#[utoipa::path(get, path = "/secrets", operation_id = "{scope}ListActionsSecrets",
    params(PageQuery), responses((status = 200, body = [SecretModel])))]
async fn list_secrets(context: Context, paging: Paging) -> Result<Response, ApiError> {
    let page = context.variables(Secret, paging.slice()).await?;
    let model = |Variable {
                     name,
                     description,
                     created,
                     updated,
                     ..
                 }| SecretModel {
        name,
        description,
        created_at: rfc3339(created),
        updated_at: rfc3339(updated),
    };
    Ok(paging.respond(
        &Vec::from_iter(page.items.into_iter().map(model)),
        page.total,
    ))
}

/// Creates or replaces a secret.
#[utoipa::path(put, path = "/secrets/{secretname}", operation_id = "update{Scope}Secret",
    params(("secretname" = String, Path)), request_body = CreateOrUpdateSecretOption,
    responses((status = 201), (status = 204)))]
async fn put_secret(
    context: Context,
    body: Result<Body<CreateOrUpdateSecretOption>, ApiError>,
) -> Result<StatusCode, ApiError> {
    // The parser's message may quote the value.
    let Body(body) = body.map_err(|error| match error.status() {
        StatusCode::UNPROCESSABLE_ENTITY => ApiError::invalid(
            "the body must be a JSON object with the string `data` and optionally `description`",
        ),
        _ => error,
    })?;
    let input = Input {
        name: &context.parameters.variablename,
        value: &body.data,
        description: body.description.as_deref(),
        visibility: None,
    };
    save(
        &context,
        Secret,
        context.find_variable(Secret).await?,
        input,
    )
    .await
}

/// Deletes a secret.
#[utoipa::path(delete, path = "/secrets/{secretname}", operation_id = "delete{Scope}Secret",
    params(("secretname" = String, Path)), responses((status = 204)))]
async fn delete_secret(context: Context) -> Result<StatusCode, ApiError> {
    context.delete_variable(Secret).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists variables.
#[utoipa::path(get, path = "/variables", operation_id = "get{Scope}VariablesList",
    params(PageQuery), responses((status = 200, body = [ActionVariable])))]
async fn list_variables(context: Context, paging: Paging) -> Result<Response, ApiError> {
    let page = context
        .variables(VariableKind::Variable, paging.slice())
        .await?;
    let items = page
        .items
        .into_iter()
        .map(|it| ActionVariable::new(&context, it));
    Ok(paging.respond(&Vec::from_iter(items), page.total))
}

/// Gets a variable.
#[utoipa::path(get, path = "/variables/{variablename}", operation_id = "get{Scope}Variable",
    params(("variablename" = String, Path)), responses((status = 200, body = ActionVariable)))]
async fn get_variable(context: Context) -> Result<Json<ActionVariable>, ApiError> {
    let variable = context.variable(VariableKind::Variable).await?;
    Ok(Json(ActionVariable::new(&context, variable)))
}

/// Creates a variable.
#[utoipa::path(post, path = "/variables/{variablename}", operation_id = "create{Scope}Variable",
    params(("variablename" = String, Path)), request_body = CreateVariableOption, responses((status = 201)))]
async fn create_variable(
    context: Context,
    Body(body): Body<CreateVariableOption>,
) -> Result<StatusCode, ApiError> {
    let input = Input {
        name: &context.parameters.variablename,
        value: &body.value,
        description: body.description.as_deref(),
        visibility: None,
    };
    save(&context, VariableKind::Variable, None, input).await
}

/// Changes or renames a variable.
#[utoipa::path(put, path = "/variables/{variablename}", operation_id = "update{Scope}Variable",
    params(("variablename" = String, Path)), request_body = UpdateVariableOption, responses((status = 204)))]
async fn update_variable(
    context: Context,
    Body(body): Body<UpdateVariableOption>,
) -> Result<StatusCode, ApiError> {
    let old = context.variable(VariableKind::Variable).await?;
    let name = if body.name.is_empty() {
        &context.parameters.variablename
    } else {
        &body.name
    };
    let input = Input {
        name,
        value: &body.value,
        description: body.description.as_deref(),
        visibility: None,
    };
    save(&context, VariableKind::Variable, Some(old), input).await
}

/// Deletes a variable.
#[utoipa::path(delete, path = "/variables/{variablename}", operation_id = "delete{Scope}Variable",
    params(("variablename" = String, Path)), responses((status = 204)))]
async fn delete_variable(context: Context) -> Result<StatusCode, ApiError> {
    context.delete_variable(VariableKind::Variable).await?;
    Ok(StatusCode::NO_CONTENT)
}
