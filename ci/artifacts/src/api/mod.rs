//! REST routes: Gitea's for artifacts and GitHub's for caches.

mod artifacts;
mod caches;

use axum::Json;
use axum::extract::{FromRequestParts, OriginalUri};
use axum::response::{IntoResponse, Response};
use frontend_core::api::paging::Paging;
use frontend_core::api::{ApiError, Query};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use http::header::LINK;
use http::request::Parts;
use platform_db::Slice;
use serde::{Deserialize, Serialize};
use utoipa::IntoParams;

use crate::limits::PER_PAGE;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(artifacts::list))
        .routes(routes!(artifacts::list_of_run))
        .routes(routes!(artifacts::get, artifacts::delete))
        .routes(routes!(artifacts::download))
        .routes(routes!(caches::list, caches::delete_by_key))
        .routes(routes!(caches::delete))
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct PerPage {
    /// The page size as GitHub's clients give it, at most 100.
    per_page: Option<u32>,
}

/// [`Paging`] that also obeys `per_page`, since `@actions/artifact` computes the number of pages from it.
struct Pages {
    paging: Paging,
    slice: Slice,
    /// The next page's URL, if the request has `per_page`.
    next: Option<String>,
    base: BaseUrl,
}

impl<S: Send + Sync> FromRequestParts<S> for Pages {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        let paging = Paging::from_request_parts(parts, state).await?;
        let (mut slice, mut next, base) = (paging.slice(), None, BaseUrl::from_parts(parts));
        if let Some(limit @ 1..) = Query::<PerPage>::parse(&parts.uri)?.0.per_page {
            let (page, limit) = (
                paging.requested_page().unwrap_or(1).max(1),
                limit.min(PER_PAGE),
            );
            slice = Slice {
                limit,
                offset: (page - 1).saturating_mul(limit.into()),
            };
            let uri = parts
                .extensions
                .get::<OriginalUri>()
                .map_or(&parts.uri, |it| &it.0);
            let pairs = uri.query().unwrap_or_default().split('&');
            let query = Vec::from_iter(pairs.filter(|it| !it.starts_with("page="))).join("&");
            next = Some(format!(
                "{}{}?{query}&page={}",
                base.as_str(),
                uri.path(),
                page.saturating_add(1)
            ));
        }
        Ok(Self {
            paging,
            slice,
            next,
            base,
        })
    }
}

impl Pages {
    fn respond(&self, body: &impl Serialize, total: u64) -> Response {
        match &self.next {
            None => self.paging.respond(body, total),
            Some(_) if total.saturating_sub(self.slice.offset) <= self.slice.limit.into() => {
                Json(body).into_response()
            }
            Some(next) => ([(LINK, format!("<{next}>; rel=\"next\""))], Json(body)).into_response(),
        }
    }
}
