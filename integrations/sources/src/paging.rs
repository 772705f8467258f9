//! The ways in which services split lists into pages.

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
    pub(crate) async fn page(&self, client: &Client, cursor: &Cursor) -> Result<Page<Value>> {
        let Self(first, paging) = self;
        let url = if cursor.pages == 0 {
            first
        } else {
            &cursor.url
        };
        let (mut json, headers) = client.get(url).await?;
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
        let next_url = match *paging {
            Paging::Links => link,
            Paging::Numbers => {
                let has_more = total.map_or(link.is_some(), |total| next.items < total);
                (has_more && !items.is_empty()).then(|| format!("{first}&page={}", next.pages + 1))
            }
            Paging::Windows { parameter, field } => {
                let since = next.advance_window(&mut items, field);
                link.map(|link| since.map_or(link, |since| format!("{first}&{parameter}={since}")))
            }
        };
        if next_url.as_ref() == Some(url) {
            return Err(SourceError::Malformed("a page links to itself".to_owned()));
        }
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

pub(crate) fn next_link(headers: &HeaderMap) -> Option<String> {
    let values = headers.get_all(header::LINK).into_iter();
    let mut links = values.flat_map(|value| value.to_str().unwrap_or_default().split('<'));
    links.find_map(|link| {
        let (url, parameters) = link.split_once('>')?;
        let is_next = parameters.contains("rel=\"next\"") || parameters.contains("rel=next");
        is_next.then(|| url.to_owned())
    })
}
