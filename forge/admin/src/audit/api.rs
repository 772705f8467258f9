//! REST routes of the audit log.

use std::sync::Arc;

use axum::extract::{FromRequestParts, OriginalUri};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use domain::Viewer;
use domain::audit::{AuditLog, Scope};
use domain::tokens::TokenPermission;
use frontend_core::AppState;
use frontend_core::api::{ApiError, Query, SiteAdmin};
use frontend_core::limits::{PAGE_DEFAULT, PAGE_MAX};
use frontend_core::permission::{Org, Owners};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::{ApiRouter, extension};
use http::request::Parts;
use http::{Uri, header};
use serde::Deserialize;

use super::export::{self, FormatQuery};
use super::model::AuditEvent;
use super::query::{AuditQuery, parse_cursor};
use crate::api::own_account;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(search_site))
        .routes(routes!(export_site))
        .routes(routes!(search_organization))
        .routes(routes!(export_organization))
        .layer(extension(TokenPermission::AuditLog))
        .routes(routes!(search_user))
        .routes(routes!(export_user))
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct CursorQuery {
    /// The position from the `next` link of the previous page.
    cursor: Option<String>,
    /// The page size: 30 by default, at most 50.
    limit: Option<u64>,
}

/// A request to read the log. Its parameters are parsed after the permission check.
struct LogRequest {
    state: Arc<AppState>,
    viewer: Viewer,
    base: BaseUrl,
    uri: Uri,
}

impl FromRequestParts<Arc<AppState>> for LogRequest {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let original = parts.extensions.get::<OriginalUri>();
        Ok(Self {
            state: Arc::clone(state),
            viewer: parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous),
            base: BaseUrl::from_parts(parts),
            uri: original.map_or(&parts.uri, |original| &original.0).clone(),
        })
    }
}

impl LogRequest {
    async fn search(self, scope: Scope) -> Result<Response, ApiError> {
        let Query(query) = Query::<AuditQuery>::parse(&self.uri)?;
        let Query(page) = Query::<CursorQuery>::parse(&self.uri)?;
        let limit = page
            .limit
            .filter(|limit| *limit > 0)
            .unwrap_or(PAGE_DEFAULT.into());
        let limit = limit.min(PAGE_MAX.into()) as usize;
        let cursor = parse_cursor(page.cursor.as_deref())?;
        let filter = query.resolve(&self.state, &self.viewer).await?;
        let found = AuditLog(&self.state.forge.db)
            .search(scope, &filter, cursor, limit)
            .await?;
        let link = found.next.map(|next| {
            let pairs = form_urlencoded::parse(self.uri.query().unwrap_or_default().as_bytes());
            let query = form_urlencoded::Serializer::new(String::new())
                .extend_pairs(pairs.filter(|(name, _)| !name.eq_ignore_ascii_case("cursor")))
                .append_pair("cursor", &next.to_string())
                .finish();
            let (base, path) = (self.base.as_str(), self.uri.path());
            [(
                header::LINK,
                format!("<{base}{path}?{query}>; rel=\"next\""),
            )]
        });
        let events: Vec<AuditEvent> = found.entries.into_iter().map(Into::into).collect();
        Ok((link, Json(events)).into_response())
    }

    async fn export(self, scope: Scope, subject: &str) -> Result<Response, ApiError> {
        let (Query(query), Query(format)) = (Query::parse(&self.uri)?, Query::parse(&self.uri)?);
        export::respond(&self.state, &self.viewer, (scope, subject), &query, format).await
    }
}

/// Searches the audit log of the whole site.
///
/// Events come newest first. Follow the `next` link in `Link` until there is none: a page may be short
/// or empty before the end.
#[utoipa::path(
    get,
    path = "/admin/audit",
    tag = "admin",
    operation_id = "adminSearchAuditLog",
    params(AuditQuery, CursorQuery),
    responses((status = 200, body = [AuditEvent])),
)]
async fn search_site(_: SiteAdmin, request: LogRequest) -> Result<Response, ApiError> {
    request.search(Scope::Site).await
}

/// Exports the audit log of the whole site.
#[utoipa::path(
    get,
    path = "/admin/audit/export",
    tag = "admin",
    operation_id = "adminExportAuditLog",
    params(AuditQuery, FormatQuery),
    responses((status = 200, content((String = "text/csv"), (String = "application/x-ndjson")))),
)]
async fn export_site(_: SiteAdmin, request: LogRequest) -> Result<Response, ApiError> {
    request.export(Scope::Site, "site").await
}

/// Searches an organisation's audit log.
///
/// Only its owners may. Follow the `next` link in `Link` until there is none.
#[utoipa::path(
    get,
    path = "/orgs/{org}/audit",
    tag = "organization",
    operation_id = "orgSearchAuditLog",
    params(AuditQuery, CursorQuery),
    responses((status = 200, body = [AuditEvent])),
)]
async fn search_organization(org: Org<Owners>, request: LogRequest) -> Result<Response, ApiError> {
    request.search(Scope::Organization(org.owner.id)).await
}

/// Exports an organisation's audit log.
#[utoipa::path(
    get,
    path = "/orgs/{org}/audit/export",
    tag = "organization",
    operation_id = "orgExportAuditLog",
    params(AuditQuery, FormatQuery),
    responses((status = 200, content((String = "text/csv"), (String = "application/x-ndjson")))),
)]
async fn export_organization(org: Org<Owners>, request: LogRequest) -> Result<Response, ApiError> {
    request
        .export(Scope::Organization(org.owner.id), &org.owner.name)
        .await
}

/// Searches the authenticated user's security log.
///
/// Follow the `next` link in `Link` until there is none.
#[utoipa::path(
    get,
    path = "/user/audit",
    tag = "user",
    operation_id = "userSearchAuditLog",
    params(AuditQuery, CursorQuery),
    responses((status = 200, body = [AuditEvent])),
)]
async fn search_user(
    Extension(viewer): Extension<Viewer>,
    request: LogRequest,
) -> Result<Response, ApiError> {
    request.search(Scope::User(own_account(&viewer)?.id)).await
}

/// Exports the authenticated user's security log.
#[utoipa::path(
    get,
    path = "/user/audit/export",
    tag = "user",
    operation_id = "userExportAuditLog",
    params(AuditQuery, FormatQuery),
    responses((status = 200, content((String = "text/csv"), (String = "application/x-ndjson")))),
)]
async fn export_user(
    Extension(viewer): Extension<Viewer>,
    request: LogRequest,
) -> Result<Response, ApiError> {
    let user = own_account(&viewer)?;
    request.export(Scope::User(user.id), &user.name).await
}
