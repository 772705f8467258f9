//! The ways in which services split lists into pages.
//!
//! A page that fails is requested again with ten items and then one, because services time out on large
//! pages and fail on single items. The size grows back where the position is a multiple of a larger one.

use http::{HeaderMap, header};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::client::{Client, number, on_origin};
use crate::error::{Result, SourceError};
use crate::json::Fields;

/// The most items of a list that is read whole, such as the comments of one issue.
const WHOLE_LIST_ITEMS: usize = 20_000;
/// The most items of one second that a cursor remembers.
const WINDOW_ITEMS: usize = 5000;
/// The sizes of pages after a failure, largest first.
const SMALL_SIZES: [u64; 2] = [10, 1];
/// The services' names for the size of a page.
const SIZE_PARAMETERS: [&str; 3] = ["per_page", "limit", "pagelen"];

/// A position in a list. The default is its start.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Cursor {
    /// The address of the page; empty for the first.
    url: String,
    /// The number of pages before it.
    pages: u64,
    /// The number of items before it.
    items: u64,
    /// The start of the current window, in seconds.
    since: u64,
    /// The ids and seconds of the items of that window that were returned already.
    seen: Vec<(u64, u64)>,
    /// The length of a full page, if the server has a lower limit than was asked for; or else 0.
    full_size: u64,
    /// The second before which a list ends that is sorted by the latest change; 0 for other lists.
    changed_since: u64,
    /// The first page of a list that follows this one; may be empty.
    then: String,
}

/// A part of a list.
#[derive(Clone, Debug)]
pub struct Page<T> {
    /// Its items.
    pub items: Vec<T>,
    /// The length of the whole list, on the first page and if the source states it.
    pub total: Option<u64>,
    /// The position of the next part, if there may be one.
    pub next: Option<Cursor>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Paging {
    /// By the `Link` header, or Bitbucket's field `next`.
    Links,
    /// By the parameter `page`, up to the total. Gitea sends no links for some lists.
    Numbers,
    /// By restarting a list that is ordered by the time `field` with that time as `parameter`. This
    /// avoids the caps on the number of pages.
    Windows {
        parameter: &'static str,
        field: &'static str,
    },
}

/// The address of a list's first page, which has a query, and the way to the others.
#[derive(Clone, Debug)]
pub(crate) struct Endpoint(pub(crate) String, pub(crate) Paging);

impl Endpoint {
    fn url<'a>(&'a self, cursor: &'a Cursor) -> &'a str {
        if cursor.pages == 0 {
            &self.0
        } else {
            &cursor.url
        }
    }

    /// Returns the number of items before a page, within its window.
    fn offset(&self, cursor: &Cursor, url: &str) -> u64 {
        let page = parameter(url, &["page"]).unwrap_or(1).saturating_sub(1);
        match self.1 {
            Paging::Numbers => cursor.items,
            _ => page.saturating_mul(size_of_page(url)),
        }
    }

    fn full_size(&self, cursor: &Cursor) -> u64 {
        match cursor.full_size {
            0 => size_of_page(&self.0),
            size => size,
        }
    }

    /// Returns the address of a shorter page that starts with the same item.
    fn smaller(&self, cursor: &Cursor, url: &str) -> Option<String> {
        let offset = self.offset(cursor, url);
        let current = size_of_page(url).min(self.full_size(cursor));
        let mut sizes = SMALL_SIZES.into_iter();
        let size = sizes.find(|size| *size < current && offset.is_multiple_of(*size))?;
        Some(with_page(url, size, offset / size + 1))
    }

    /// Returns the address of the longest page that starts with the same item as a small one.
    fn larger(&self, cursor: &Cursor, url: &str) -> String {
        let (offset, full) = (self.offset(cursor, url), self.full_size(cursor).max(1));
        let knows_limit = cursor.full_size > 0 || !matches!(self.1, Paging::Numbers);
        if knows_limit && offset.is_multiple_of(full) {
            return with_page(url, full, offset / full + 1);
        }
        let mut sizes = SMALL_SIZES.into_iter();
        match sizes.find(|size| *size < full && offset.is_multiple_of(*size)) {
            Some(size) => with_page(url, size, offset / size + 1),
            None => url.to_owned(),
        }
    }

    /// Returns the position after the item at a cursor.
    pub(crate) fn skip(&self, cursor: &Cursor) -> Option<Cursor> {
        let url = self.url(cursor);
        let next = with_page(url, 1, self.offset(cursor, url) + 2);
        // GitHub's cursor would lead to the same item.
        let parts = Vec::from_iter(next.split('&').filter(|it| !it.starts_with("after=")));
        (size_of_page(url) > 0).then(|| Cursor {
            url: parts.join("&"),
            pages: cursor.pages + 1,
            items: cursor.items + 1,
            ..cursor.clone()
        })
    }

    /// Reads the page at a cursor or a shorter one. Returns its address too.
    async fn get(&self, client: &Client, cursor: &Cursor) -> Result<(String, Value, HeaderMap)> {
        let mut url = self.url(cursor).to_owned();
        loop {
            match client.get(&url).await {
                Ok((json, headers)) => return Ok((url, json, headers)),
                Err(error @ SourceError::Unavailable(_)) => {
                    url = self.smaller(cursor, &url).ok_or(error)?;
                }
                Err(error) => return Err(error),
            }
        }
    }

    pub(crate) async fn page(&self, client: &Client, cursor: &Cursor) -> Result<Page<Value>> {
        let Self(first, paging) = self;
        let (url, mut json, headers) = self.get(client, cursor).await?;
        let size = size_of_page(&url);
        let is_small = SMALL_SIZES.contains(&size);
        let link = next_link(&headers).or_else(|| json["next"].as_str().map(str::to_owned));
        let link = link.map(|link| on_origin(first, &link)).transpose()?;
        let total = number(&headers, "x-total-count")
            .or_else(|| number(&headers, "x-total"))
            .or_else(|| json["size"].as_u64());
        let mut items = match json.get_mut("values").map(Value::take).unwrap_or(json) {
            Value::Array(items) => items,
            Value::Null => Vec::new(),
            _ => return Err(SourceError::Malformed("a list was expected".to_owned())),
        };
        let mut next = Cursor {
            pages: cursor.pages + 1,
            items: cursor.items + items.len() as u64,
            ..cursor.clone()
        };
        let linked_size = link.as_deref().map_or(0, size_of_page);
        if (1..size).contains(&linked_size) {
            next.full_size = linked_size;
        }
        let next_url = match *paging {
            Paging::Links => next.follow(link, &mut items),
            Paging::Numbers => {
                let has_more = total.map_or(link.is_some(), |total| next.items < total);
                if cursor.pages == 0 && (!is_small || next.items < size) {
                    next.full_size = next.items;
                }
                let page = parameter(&url, &["page"]).unwrap_or(1) + 1;
                (has_more && !items.is_empty()).then(|| with_page(&url, size, page))
            }
            Paging::Windows { parameter, field } => {
                // A new window would start with the page that failed.
                let since = next.advance_window(&mut items, field).filter(|_| !is_small);
                link.map(|link| since.map_or(link, |since| format!("{first}&{parameter}={since}")))
            }
        };
        if next_url.as_ref() == Some(&url) {
            return Err(SourceError::Malformed("a page links to itself".to_owned()));
        }
        let next_url = next_url.map(|url| {
            if is_small {
                self.larger(&next, &url)
            } else {
                url
            }
        });
        // Gitea sends `null` for an item that it cannot render.
        items.retain(|item| !item.is_null());
        Ok(Page {
            items,
            total: total.filter(|_| cursor.pages == 0),
            next: next_url.map(|url| Cursor { url, ..next }),
        })
    }

    /// Reads all pages.
    pub(crate) async fn all(&self, client: &Client) -> Result<Vec<Value>> {
        let (mut items, mut next) = (Vec::new(), Some(Cursor::default()));
        while let Some(cursor) = next {
            if items.len().max(cursor.pages as usize) > WHOLE_LIST_ITEMS {
                let path = self.0.split('?').next().unwrap_or_default();
                let message = format!("{path} has more than {WHOLE_LIST_ITEMS} items");
                return Err(SourceError::Refused(message));
            }
            let page = self.page(client, &cursor).await?;
            items.extend(page.items);
            next = page.next;
        }
        Ok(items)
    }
}

impl Cursor {
    /// Returns a position that reads `url` in place of a list's first page.
    pub(crate) fn at(url: String) -> Self {
        Self {
            url,
            pages: 1,
            ..Self::default()
        }
    }

    /// Adds a list that is sorted by the latest change, and is read back to a second.
    pub(crate) fn then_changes(self, then: String, changed_since: u64) -> Self {
        Self {
            changed_since,
            then,
            ..self
        }
    }

    /// Returns the next page's address, and drops the items that have not changed.
    fn follow(&mut self, link: Option<String>, items: &mut Vec<Value>) -> Option<String> {
        if !self.then.is_empty() {
            return link.or_else(|| Some(std::mem::take(&mut self.then)));
        }
        let length = items.len();
        items.retain(|it| {
            it.time("/updated_at")
                .is_none_or(|it| it.seconds() >= self.changed_since)
        });
        link.filter(|_| items.len() == length)
    }

    /// Drops the items that an earlier window had. Returns the start of a new window, unless all
    /// items are of the same time. Windows overlap, since services differ on whether "after" is strict.
    fn advance_window(&mut self, items: &mut Vec<Value>, field: &str) -> Option<String> {
        let key = |item: &Value| {
            (
                item.count("/id"),
                item.time(field).unwrap_or_default().seconds(),
            )
        };
        let since = key(items.last()?).1.saturating_sub(1);
        items.retain(|item| !self.seen.contains(&key(item)));
        self.seen.extend(items.iter().map(key));
        self.seen.retain(|(_, second)| *second >= since);
        self.seen.truncate(WINDOW_ITEMS);
        if since <= self.since {
            return None;
        }
        self.since = since;
        let time = jiff::Timestamp::from_second(i64::try_from(since).ok()?);
        Some(time.ok()?.to_string())
    }
}

/// Returns the last value of a numeric parameter with one of some names.
fn parameter(url: &str, names: &[&str]) -> Option<u64> {
    let mut pairs = url.rsplit(['?', '&']).filter_map(|it| it.split_once('='));
    pairs.find(|it| names.contains(&it.0))?.1.parse().ok()
}

/// Returns the size of the page at an address, or 0 if it names none.
fn size_of_page(url: &str) -> u64 {
    parameter(url, &SIZE_PARAMETERS).unwrap_or(0)
}

/// Replaces the size and the number of the page in an address.
fn with_page(url: &str, size: u64, page: u64) -> String {
    let (path, query) = url.split_once('?').unwrap_or((url, ""));
    let pairs = query
        .split('&')
        .filter_map(|pair| match pair.split_once('=') {
            Some(("page", _)) => None,
            Some((name, _)) if SIZE_PARAMETERS.contains(&name) => Some(format!("{name}={size}")),
            _ => Some(pair.to_owned()),
        });
    format!("{path}?{}&page={page}", Vec::from_iter(pairs).join("&"))
}

pub(crate) fn next_link(headers: &HeaderMap) -> Option<String> {
    let values = headers.get_all(header::LINK).into_iter();
    let mut links = values.flat_map(|value| value.to_str().unwrap_or_default().split('<'));
    links.find_map(|link| {
        let (url, parameters) = link.split_once('>')?;
        let is_next = parameters.contains("rel=\"next\"") || parameters.contains("rel=next");
        is_next.then(|| url.to_owned())
    })
}
