//! Creating, configuring and deleting repositories, and checking tokens.

use axum::Json;
use axum::response::IntoResponse;
use http::StatusCode;
use registry_protocol::{Context, Error, Result, VisibilitySetting};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::commit;
use crate::error::{Outcome, unsupported};
use crate::refs::MAIN;
use crate::repo::{Kind, Repo};
use crate::revision::Revision;
use crate::routes::json_body;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RepoRequest {
    name: String,
    organization: Option<String>,
    #[serde(rename = "type")]
    kind: Option<String>,
    private: Option<bool>,
    visibility: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Settings {
    private: Option<bool>,
    visibility: Option<String>,
    gated: Option<Value>,
}

impl RepoRequest {
    /// The namespace is the user's name unless the request has one.
    fn repo(&self, context: &Context) -> Result<Repo> {
        let user = context.user_name()?;
        let namespace = self.organization.as_deref().unwrap_or(user);
        Repo::new(Kind::parse(self.kind.as_deref())?, &[namespace, &self.name])
    }
}

/// Reads the field `visibility`, or the field `private` of older clients.
fn visibility(name: Option<&str>, is_private: Option<bool>) -> Result<Option<VisibilitySetting>> {
    match (name, is_private) {
        (None, None) => Ok(None),
        (Some("private"), None | Some(true)) | (None, Some(true)) => {
            Ok(Some(VisibilitySetting::Private))
        }
        (Some("public"), None | Some(false)) | (None, Some(false)) => {
            Ok(Some(VisibilitySetting::Public))
        }
        _ => Err(Error::invalid(
            "the visibility must be either public or private",
        )),
    }
}

/// `POST /api/repos/create`.
pub(crate) async fn create(context: &Context) -> Outcome {
    let request: RepoRequest = json_body(context).await?;
    let (repo, visibility) = (
        request.repo(context)?,
        visibility(request.visibility.as_deref(), request.private)?,
    );
    let is_created = context.writable_package(&repo.name).await?.is_none()
        && Box::pin(commit::create_first(context, &repo, visibility)).await?;
    let mut body = json!({"name": repo.id(), "url": repo.url(context)});
    if is_created {
        return Ok(Json(body).into_response());
    }
    // A client that accepts an existing repository reads its URL from the error.
    body["error"] = format!("repository {} already exists", repo.name).into();
    Ok((StatusCode::CONFLICT, Json(body)).into_response())
}

/// `DELETE /api/repos/delete`. The package can be restored.
pub(crate) async fn delete(context: &Context) -> Outcome {
    let repo = json_body::<RepoRequest>(context).await?.repo(context)?;
    repo.open(context).await?;
    context.delete_package(&repo.name).await?;
    Ok(Json(json!({})).into_response())
}

/// `PUT /settings`.
pub(crate) async fn configure(context: &Context, repo: &Repo) -> Outcome {
    let settings: Settings = json_body(context).await?;
    repo.open(context).await?;
    if settings.gated.is_some_and(|gated| gated != false) {
        return Err(unsupported("gated repositories; make it private instead").into());
    }
    if let Some(visibility) = visibility(settings.visibility.as_deref(), settings.private)? {
        context.set_visibility(&repo.name, visibility).await?;
    }
    Ok(Json(json!({})).into_response())
}

/// `GET /auth-check`.
pub(crate) async fn check_read(context: &Context, repo: &Repo) -> Outcome {
    Revision::find(context, repo, MAIN).await?;
    Ok("OK".into_response())
}

/// `GET /auth-check/write`.
pub(crate) async fn check_write(context: &Context, repo: &Repo) -> Outcome {
    repo.open(context).await?;
    Ok("OK".into_response())
}

/// `GET /api/whoami-v2`. The role says whether the token can create repositories in this registry.
pub(crate) async fn whoami(context: &Context) -> Outcome {
    let name = context.user_name()?;
    let may_write = Box::pin(context.check_write("any/name")).await.is_ok();
    let token = json!({
        "displayName": context.site().label,
        "role": if may_write { "write" } else { "read" },
    });
    let auth = json!({"type": "access_token", "accessToken": token});
    Ok(Json(json!({"type": "user", "name": name, "orgs": [], "auth": auth})).into_response())
}
