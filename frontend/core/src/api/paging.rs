//! Paged lists: the `page` and `limit` parameters and Gitea's paging headers.

use axum::Json;
use axum::extract::{FromRequestParts, Query};
use axum::response::{IntoResponse, Response};
use domain::Slice;
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, header};
use serde::{Deserialize, Serialize};
use utoipa::IntoParams;

use crate::api::ApiError;
use crate::limits::{PAGE_DEFAULT, PAGE_MAX};
use crate::request::BaseUrl;

const X_TOTAL_COUNT: HeaderName = HeaderName::from_static("x-total-count");

/// Extracts the requested page of a list and builds the response for it.
#[derive(Clone, Debug)]
pub struct Paging {
    page: u64,
    limit: u32,
    /// The request URL without `page`, ending in `?` or `&`.
    url: String,
}

/// The query parameters that [`Paging`] reads. Name it in the `params` of a paged route.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PageQuery {
    /// The page number, starting at 1.
    page: Option<u64>,
    /// The page size: 30 by default, at most 50.
    limit: Option<u32>,
}

impl<S: Send + Sync> FromRequestParts<S> for Paging {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        let query = Query::<PageQuery>::from_request_parts(parts, state).await;
        let Query(query) =
            query.map_err(|_| ApiError::invalid("page and limit are positive numbers"))?;
        let limit = match query.limit {
            None | Some(0) => PAGE_DEFAULT,
            Some(limit) => limit.min(PAGE_MAX),
        };
        let base = BaseUrl::from_parts(parts);
        let original = parts.extensions.get::<axum::extract::OriginalUri>();
        let uri = original.map_or(&parts.uri, |original| &original.0);
        let pairs = uri.query().unwrap_or_default().split('&');
        let other_params: String = pairs
            .filter(|pair| !pair.is_empty() && !pair.starts_with("page=") && *pair != "page")
            .map(|pair| format!("{pair}&"))
            .collect();
        let url = format!("{}{}?{other_params}", base.as_str(), uri.path());
        Ok(Self {
            page: query.page.unwrap_or(1).max(1),
            limit,
            url,
        })
    }
}

impl Paging {
    /// Returns the limit and offset of the page.
    pub fn slice(&self) -> Slice {
        Slice {
            limit: self.limit,
            offset: (self.page - 1).saturating_mul(self.limit.into()),
        }
    }

    /// Returns the page of an in-memory list, and the length of the whole list.
    pub fn cut<T>(&self, all: Vec<T>) -> (Vec<T>, u64) {
        let total = all.len() as u64;
        let Slice { limit, offset } = self.slice();
        let offset = usize::try_from(offset).unwrap_or(usize::MAX);
        (
            all.into_iter().skip(offset).take(limit as usize).collect(),
            total,
        )
    }

    /// Returns a page as JSON, with the `X-Total-Count` and `Link` headers of Gitea's API.
    pub fn answer<T: Serialize>(&self, items: &T, total: u64) -> Response {
        let mut response = Json(items).into_response();
        self.set_headers(response.headers_mut(), total);
        response
    }

    fn set_headers(&self, headers: &mut HeaderMap, total: u64) {
        headers.insert(X_TOTAL_COUNT, HeaderValue::from(total));
        let exposed = HeaderValue::from_static("X-Total-Count, Link");
        headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, exposed);
        let last = total.div_ceil(self.limit.into()).max(1);
        let mut links = Vec::new();
        let mut link = |page: u64, rel: &str| {
            links.push(format!("<{}page={page}>; rel=\"{rel}\"", self.url));
        };
        if self.page < last {
            link(self.page + 1, "next");
            link(last, "last");
        }
        if self.page > 1 {
            link(1, "first");
            link((self.page - 1).min(last), "prev");
        }
        if !links.is_empty()
            && let Ok(value) = HeaderValue::from_str(&links.join(","))
        {
            headers.insert(header::LINK, value);
        }
    }
}

#[cfg(test)]
mod tests {
    use axum::extract::FromRequestParts;
    use http::{HeaderMap, Request, header};

    use super::{Paging, X_TOTAL_COUNT};

    async fn paging(uri: &str) -> Option<Paging> {
        let request = Request::get(uri)
            .header(header::HOST, "example.org")
            .body(())
            .unwrap();
        let (mut parts, ()) = request.into_parts();
        Paging::from_request_parts(&mut parts, &()).await.ok()
    }

    async fn links(uri: &str, total: u64) -> String {
        let mut headers = HeaderMap::new();
        paging(uri).await.unwrap().set_headers(&mut headers, total);
        assert_eq!(headers[X_TOTAL_COUNT], total.to_string());
        headers
            .get(header::LINK)
            .map(|link| link.to_str().unwrap().to_owned())
            .unwrap_or_default()
    }

    #[tokio::test]
    async fn link_header_names_the_other_pages() {
        assert_eq!(links("/a", 3).await, "");
        assert_eq!(
            links("/a?q=x&page=2&limit=10", 25).await,
            "<http://example.org/a?q=x&limit=10&page=3>; rel=\"next\",\
             <http://example.org/a?q=x&limit=10&page=3>; rel=\"last\",\
             <http://example.org/a?q=x&limit=10&page=1>; rel=\"first\",\
             <http://example.org/a?q=x&limit=10&page=1>; rel=\"prev\""
        );
    }

    #[tokio::test]
    async fn limits_and_pages_are_bounded() {
        let slice = paging("/a?page=3&limit=1000").await.unwrap().slice();
        assert_eq!((slice.limit, slice.offset), (50, 100));
        let slice = paging("/a?page=0&limit=0").await.unwrap().slice();
        assert_eq!((slice.limit, slice.offset), (30, 0));
        let far = paging(&format!("/a?page={}", u64::MAX)).await.unwrap();
        assert_eq!(far.cut(vec![1, 2, 3]), (vec![], 3));
        assert!(paging("/a?page=x").await.is_none());
        assert!(paging("/a?limit=-1").await.is_none());
    }
}
