//! The HTTP endpoint: authentication, admission control and routing.

use std::sync::Arc;

use axum::extract::rejection::PathRejection;
use axum::extract::{Path, Request};
use axum::middleware::{from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use domain::audit::Actor;
use frontend_core::AppState;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::request::{
    Area, BaseUrl, Peer, drain_body, observe, read_body, security_headers,
};
use frontend_core::routing::{any, extension};
use http::request::Parts;
use http::{StatusCode, header};
use serde_json::Value;

use crate::error::{Result, ScimError};
use crate::limits::{ATTEMPTS, BODY_BYTES};
use crate::protocol::attributes::Kind;
use crate::protocol::document::normalize;
use crate::protocol::patch::Patch;
use crate::protocol::query::Query;
use crate::protocol::{discovery, respond};
use crate::resource::{Directory, Resource};
use crate::{ScimModule, rights};

/// It is below `/api`, because `scim` may be the name of an account.
pub(crate) const PATH: &str = "/api/scim/v2";

pub(crate) fn routes(module: &ScimModule) -> Router<Arc<AppState>> {
    Router::new()
        .route(PATH, any(serve))
        .route(&format!("{PATH}/"), any(serve))
        .route(&format!("{PATH}/{{*path}}"), any(serve))
        // The address that connectors for GitHub Enterprise Server use.
        .route(
            "/api/v3/scim/v2/enterprises/{enterprise}/{*path}",
            any(serve),
        )
        .layer(extension(module.clone()))
        .layer(from_fn(security_headers))
        .layer(from_fn_with_state(
            (Arc::clone(&module.state), Area("api")),
            observe,
        ))
}

async fn serve(
    Extension(module): Extension<ScimModule>,
    path: Result<Option<Path<Vec<String>>>, PathRejection>,
    request: Request,
) -> Result<Response> {
    let (state, (parts, body)) = (&module.state, request.into_parts());
    let peer = Peer::of(&parts.extensions);
    let admission = async {
        let permit = state
            .requests
            .enter(Tenant::unidentified(peer), Cost::ONE)
            .await?;
        Ok::<_, ScimError>((permit, module.authenticate(&parts.headers).await?))
    };
    let (permit, token) = match admission.await {
        Ok(admitted) => admitted,
        Err(error) => {
            drain_body(&parts.headers, body, &state.runtime).await;
            return Err(error);
        }
    };
    let body = read_body(body, &state.runtime, BODY_BYTES).await?;
    let path = path.map_err(|_| ScimError::not_found("endpoint"))?;
    let path = path.and_then(|mut path| path.pop()).unwrap_or_default();
    let base = format!("{}{PATH}", BaseUrl::from_parts(&parts).as_str());
    let directory = Directory {
        module: &module,
        db: &module.db,
        provider: &token.provider,
        base,
    };
    let actor = Actor {
        name: format!("SCIM token {}", token.id),
        address: Some(peer.0),
        ..Actor::default()
    };
    for _ in 0..ATTEMPTS {
        match actor
            .clone()
            .scope(Box::pin(directory.route(&parts, &path, &body)))
            .await
        {
            Err(error) if error.is_race => {}
            result => return Ok(permit.hold_until_sent(result?)),
        }
    }
    Err(ScimError::race())
}

fn parse(body: &[u8]) -> Result<Value> {
    let body = body.strip_prefix(b"\xef\xbb\xbf").unwrap_or(body);
    let object = serde_json::from_slice(body).map(Value::Object);
    object.map_err(|error| ScimError::bad("invalidSyntax", format!("send a JSON object: {error}")))
}

fn wrong_method() -> ScimError {
    ScimError::new(
        StatusCode::METHOD_NOT_ALLOWED,
        "this endpoint does not take this method",
    )
}

impl Directory<'_> {
    async fn route(&self, parts: &Parts, path: &str, body: &[u8]) -> Result<Response> {
        let (method, path) = (parts.method.as_str(), path.trim_matches('/'));
        let (endpoint, id) = path
            .split_once('/')
            .map_or((path, None), |(first, id)| (first, Some(id)));
        let query = Query::from_url(parts.uri.query().unwrap_or_default());
        let kind = match endpoint.to_ascii_lowercase().as_str() {
            "users" => Some(Kind::User),
            "groups" => Some(Kind::Group),
            "bulk" | "me" => {
                return Err(ScimError::new(
                    StatusCode::NOT_IMPLEMENTED,
                    format!("/{endpoint} is not supported"),
                ));
            }
            _ => None,
        };
        let document = match (method, kind, id) {
            ("GET", None, _) if path.is_empty() => self.search(&Kind::ALL, &query).await?,
            ("POST", None, _) if path == ".search" => {
                self.search(&Kind::ALL, &Query(parse(body)?)).await?
            }
            (_, None, _) => {
                let document = discovery::describe(&self.base, endpoint, id)?;
                (method == "GET")
                    .then_some(document)
                    .ok_or_else(wrong_method)?
            }
            ("GET", Some(kind), None) => self.search(&[kind], &query).await?,
            ("POST", Some(kind), Some(".search")) => {
                self.search(&[kind], &Query(parse(body)?)).await?
            }
            ("GET", Some(kind), Some(id)) => {
                self.present(self.get(kind, id).await?, &query).await?
            }
            ("POST", Some(kind), None) => return Box::pin(self.create(kind, body, &query)).await,
            ("PUT" | "PATCH" | "DELETE", Some(kind), Some(id)) => {
                let resource = self.get(kind, id).await?;
                let changed = Box::pin(self.change(method, &resource, body)).await?;
                self.apply_rights().await;
                // Returning a large group after each change of a member would be slow.
                let is_silent = (method, kind) == ("PATCH", Kind::Group)
                    && !query.projection(kind).is_inclusive;
                match changed.filter(|_| !is_silent) {
                    Some(changed) => self.present(changed, &query).await?,
                    None => return Ok(StatusCode::NO_CONTENT.into_response()),
                }
            }
            _ => return Err(wrong_method()),
        };
        Ok(respond(StatusCode::OK, &document))
    }

    async fn create(&self, kind: Kind, body: &[u8], query: &Query) -> Result<Response> {
        let document = normalize(kind, &parse(body)?)?;
        let resource = match kind {
            Kind::User => self.create_user(document).await?,
            Kind::Group => self.create_group(document).await?,
        };
        self.apply_rights().await;
        let location = [(header::LOCATION, self.location(kind, resource.id))];
        let document = self.present(resource, query).await?;
        Ok((location, respond(StatusCode::CREATED, &document)).into_response())
    }

    /// Returns the new version, or `None` after a deletion.
    async fn change(
        &self,
        method: &str,
        resource: &Resource,
        body: &[u8],
    ) -> Result<Option<Resource>> {
        let kind = resource.kind;
        let changed = match (method, kind) {
            ("DELETE", Kind::User) => return self.delete_user(resource).await.map(|()| None),
            ("DELETE", Kind::Group) => return self.delete_group(resource).await.map(|()| None),
            ("PUT", Kind::User) => {
                let mut document = normalize(kind, &parse(body)?)?;
                if let (None, Some(active)) =
                    (document.get("active"), resource.document.get("active"))
                {
                    document["active"] = active.clone();
                }
                self.replace_user(resource, document).await
            }
            ("PUT", Kind::Group) => {
                self.replace_group(resource, normalize(kind, &parse(body)?)?)
                    .await
            }
            (_, Kind::User) => {
                let document =
                    Patch::parse(kind, &parse(body)?)?.apply(resource.document.clone())?;
                self.replace_user(resource, document).await
            }
            (_, Kind::Group) => {
                self.patch_group(resource, &Patch::parse(kind, &parse(body)?)?)
                    .await
            }
        };
        changed.map(Some)
    }

    async fn apply_rights(&self) {
        if let Err(error) = rights::apply_pending(self.module).await {
            tracing::warn!(%error, "cannot apply provisioned groups, leaving them to the job");
        }
    }

    async fn present(&self, resource: Resource, query: &Query) -> Result<Value> {
        let projection = query.projection(resource.kind);
        let mut rendered = self
            .render(&[resource], projection.has_memberships())
            .await?;
        Ok(projection.apply(rendered.remove(0)))
    }
}
