//! Paged lists: the `page` and `limit` parameters and Gitea's paging headers.

use axum::Json;
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use domain::Slice;
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, header};
use serde::{Deserialize, Serialize};
use utoipa::IntoParams;

use crate::api::{ApiError, Query};
use crate::limits::{PAGE_DEFAULT, PAGE_MAX};
use crate::request::BaseUrl;

const X_TOTAL_COUNT: HeaderName = HeaderName::from_static("x-total-count");

/// Extracts the requested page of a list and builds the response for it.
#[derive(Clone, Debug)]
pub struct Paging {
    page: u64,
    requested_page: Option<u64>,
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
    limit: Option<u64>,
}

impl<S: Send + Sync> FromRequestParts<S> for Paging {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        let Query(query) = Query::<PageQuery>::parse(&parts.uri)?;
        let limit = match query.limit {
            None | Some(0) => PAGE_DEFAULT,
            Some(limit)
                if parts
                    .extensions
                    .get::<super::internal::Internal>()
                    .is_some() =>
            {
                u32::try_from(limit).unwrap_or(PAGE_MAX)
            }
            Some(limit) => u32::try_from(limit).unwrap_or(PAGE_MAX).min(PAGE_MAX),
        };
        let base = BaseUrl::from_parts(parts);
        let original = parts.extensions.get::<axum::extract::OriginalUri>();
        let uri = original.map_or(&parts.uri, |original| &original.0);
        let pairs = uri.query().unwrap_or_default().split('&');
        let is_page = |pair: &str| {
            let name = pair.split_once('=').map_or(pair, |(name, _)| name);
            name.eq_ignore_ascii_case("page")
        };
        let other_params: String = pairs
            .filter(|pair| !pair.is_empty() && !is_page(pair))
            .map(|pair| format!("{pair}&"))
            .collect();
        let url = format!("{}{}?{other_params}", base.as_str(), uri.path());
        Ok(Self {
            page: query.page.unwrap_or(1).max(1),
            requested_page: query.page,
            limit,
            url,
        })
    }
}

impl Paging {
    /// Returns the `page` parameter. It is 0 for a negative page, by which clients ask for all items.
    pub fn requested_page(&self) -> Option<u64> {
        self.requested_page
    }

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

    /// Returns a page as JSON, with the paging headers of Gitea's API.
    pub fn respond<T: Serialize>(&self, items: &T, total: u64) -> Response {
        let mut response = Json(items).into_response();
        self.set_headers(response.headers_mut(), total);
        response
    }

    fn set_headers(&self, headers: &mut HeaderMap, total: u64) {
        headers.insert(X_TOTAL_COUNT, HeaderValue::from(total));
        let pages = total.div_ceil(self.limit.into());
        headers.insert("x-page", self.page.into());
        headers.insert("x-perpage", self.limit.into());
        headers.insert("x-pagecount", pages.into());
        let has_more = if self.page < pages { "true" } else { "false" };
        headers.insert("x-hasmore", HeaderValue::from_static(has_more));
        let exposed = "X-Total-Count, Link, X-Page, X-PerPage, X-PageCount, X-HasMore";
        let exposed = HeaderValue::from_static(exposed);
        headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, exposed);
        let last = pages.max(1);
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
        for uri in ["/a?limit=-1&page=-1", "/a?page=&limit="] {
            let slice = paging(uri).await.unwrap().slice();
            assert_eq!((slice.limit, slice.offset), (30, 0));
        }
    }
}
