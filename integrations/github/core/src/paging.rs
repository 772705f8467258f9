//! Paged lists: the parameters `page` and `per_page`, and the `Link` header.

use std::collections::BTreeMap;

use axum::extract::{FromRequestParts, OriginalUri};
use axum::response::Response;
use domain::Slice;
use frontend_core::request::BaseUrl;
use http::request::Parts;
use http::{HeaderValue, header};
use serde::{Deserialize, Serialize};

use crate::{Error, Query, Result, ok};

const DEFAULT_PER_PAGE: u32 = 30;
const MAX_PER_PAGE: u32 = 100;

/// Extracts the requested page of a list and builds the response for it.
#[derive(Clone, Debug)]
pub struct Paging {
    page: u64,
    per_page: u32,
    /// The request's URL without its query.
    url: String,
    query: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PageQuery {
    page: u32,
    per_page: u64,
}

#[derive(Serialize)]
struct Counted<'a, T: ?Sized> {
    total_count: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    incomplete_results: Option<bool>,
    #[serde(flatten)]
    items: BTreeMap<&'a str, &'a T>,
}

impl<S: Sync> FromRequestParts<S> for Paging {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self> {
        Self::parse(parts)
    }
}

impl Paging {
    fn parse(parts: &Parts) -> Result<Self> {
        let Query(query) = Query::<PageQuery>::parse(&parts.uri)?;
        let original = parts.extensions.get::<OriginalUri>();
        let uri = original.map_or(&parts.uri, |original| &original.0);
        Ok(Self {
            page: query.page.max(1).into(),
            per_page: match query.per_page {
                0 => DEFAULT_PER_PAGE,
                size => size.min(MAX_PER_PAGE.into()) as u32,
            },
            url: format!("{}{}", BaseUrl::from_parts(parts).as_str(), uri.path()),
            query: uri.query().unwrap_or_default().to_owned(),
        })
    }

    /// Returns the page's number, starting at 1.
    pub fn page(&self) -> u64 {
        self.page
    }

    /// Returns the page's size.
    pub fn per_page(&self) -> u32 {
        self.per_page
    }

    /// Returns the page's limit and offset.
    pub fn slice(&self) -> Slice {
        Slice {
            limit: self.per_page,
            offset: (self.page - 1) * u64::from(self.per_page),
        }
    }

    /// Returns the page of a list in memory, and the length of the whole list.
    pub fn cut<T>(&self, all: Vec<T>) -> (Vec<T>, u64) {
        let total = all.len() as u64;
        let offset = usize::try_from(self.slice().offset).unwrap_or(usize::MAX);
        let page = all.into_iter().skip(offset).take(self.per_page as usize);
        (page.collect(), total)
    }

    /// Responds with a page of a list of `total` items.
    pub fn respond<T: Serialize + ?Sized>(&self, body: &T, total: u64) -> Response {
        let last = total.div_ceil(self.per_page.into()).max(1);
        self.link_pages(ok(body), self.page < last, Some(last))
    }

    /// Responds with a page of a list of unknown length.
    pub fn respond_open<T: Serialize + ?Sized>(&self, body: &T, has_more: bool) -> Response {
        self.link_pages(ok(body), has_more, None)
    }

    /// Responds with an object that has `total_count`, and the items under `key`.
    pub fn respond_counted<T: Serialize + ?Sized>(
        &self,
        key: &str,
        items: &T,
        total: u64,
    ) -> Response {
        let body = Counted {
            total_count: total,
            incomplete_results: None,
            items: [(key, items)].into(),
        };
        self.respond(&body, total)
    }

    /// Responds with the results of a search.
    pub fn respond_search<T: Serialize + ?Sized>(&self, items: &T, total: u64) -> Response {
        let body = Counted {
            total_count: total,
            incomplete_results: Some(false),
            items: [("items", items)].into(),
        };
        self.respond(&body, total)
    }

    /// Responds with a page of a list that is ordered by id, and continues after the id `since`.
    pub fn respond_since<T: Serialize + ?Sized>(&self, body: &T, since: Option<i64>) -> Response {
        let next = since.map(|id| self.link("next", "since", &id.to_string()));
        with_links(ok(body), next.as_slice())
    }

    /// Responds with a page of a list that continues at `cursor`.
    pub fn respond_cursor<T: Serialize + ?Sized>(
        &self,
        body: &T,
        cursor: Option<&str>,
    ) -> Response {
        let next = cursor.map(|cursor| self.link("next", "cursor", cursor));
        with_links(ok(body), next.as_slice())
    }

    /// Responds with a page of a list that continues `after` a position.
    pub fn respond_after(&self, body: &serde_json::Value, after: Option<&str>) -> Response {
        with_links(
            ok(body),
            after.map(|it| self.link("next", "after", it)).as_slice(),
        )
    }

    /// Responds with a page of a list that continues `before` one position and `after` another.
    pub fn respond_between(
        &self,
        body: &serde_json::Value,
        before: Option<i64>,
        after: Option<i64>,
    ) -> Response {
        let pairs = form_urlencoded::parse(self.query.as_bytes());
        let pairs = pairs.filter(|(name, _)| name != "before" && name != "after");
        let query = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(pairs)
            .finish();
        let unpaged = Self {
            query,
            ..self.clone()
        };
        let links = [("next", "after", after), ("prev", "before", before)]
            .into_iter()
            .filter_map(|(relation, name, id)| {
                Some(unpaged.link(relation, name, &id?.to_string()))
            });
        with_links(ok(body), &links.collect::<Vec<_>>())
    }

    fn link_pages(&self, response: Response, has_more: bool, last: Option<u64>) -> Response {
        let previous = (self.page - 1).min(last.unwrap_or(u64::MAX));
        let pages = [
            ("prev", (self.page > 1).then_some(previous)),
            ("next", has_more.then_some(self.page + 1)),
            ("last", last.filter(|last| *last != self.page)),
            ("first", (self.page > 1).then_some(1)),
        ];
        let links = pages
            .into_iter()
            .filter_map(|(relation, page)| Some(self.link(relation, "page", &page?.to_string())));
        with_links(response, &links.collect::<Vec<_>>())
    }

    /// Returns a link to the request's URL with one parameter replaced.
    fn link(&self, relation: &str, parameter: &str, value: &str) -> String {
        let pairs = form_urlencoded::parse(self.query.as_bytes());
        // Clients split the header at commas, so the query is encoded again.
        let query = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(pairs.filter(|(name, _)| !name.eq_ignore_ascii_case(parameter)))
            .append_pair(parameter, value)
            .finish();
        format!("<{}?{query}>; rel=\"{relation}\"", self.url)
    }
}

fn with_links(mut response: Response, links: &[String]) -> Response {
    if !links.is_empty()
        && let Ok(value) = HeaderValue::try_from(links.join(", "))
    {
        response.headers_mut().insert(header::LINK, value);
    }
    response
}
