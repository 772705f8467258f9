//! Connections and their cursors.

use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::future::BoxFuture;
use platform_db::{DbError, Page, Slice};

use super::{Error, Field, Record, Result, Value};
use crate::limits::PAGE;

pub(crate) fn encode_cursor(position: &str) -> String {
    URL_SAFE_NO_PAD.encode(format!("cursor:{position}"))
}

/// Reads the argument `after` or `before`.
pub(crate) fn decode_cursor<T>(
    field: &Field<'_>,
    name: &str,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<Option<T>> {
    let Some(cursor) = field.args.str(name).filter(|it| !it.is_empty()) else {
        return Ok(None);
    };
    let text = URL_SAFE_NO_PAD
        .decode(cursor)
        .ok()
        .and_then(|it| String::from_utf8(it).ok());
    match text.and_then(|it| parse(it.strip_prefix("cursor:")?)) {
        Some(position) => Ok(Some(position)),
        None => Err(Error::new(
            "INVALID_CURSOR_ARGUMENTS",
            format!("`{name}` is not a cursor of `{}`.", field.name),
        )),
    }
}

/// An item of a page.
pub(crate) struct Edge {
    pub(crate) node: Value,
    /// The position that the cursor encodes.
    pub(crate) position: String,
    /// The edge's fields besides `node` and `cursor`.
    pub(crate) fields: Record,
}

/// The page that a query requests of a connection.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Paging {
    /// The size of the page; 0 if only counts are selected.
    pub(crate) limit: u32,
    /// Whether the page is taken from the end, so that its place depends on the total.
    pub(crate) is_backward: bool,
    start: u64,
    end: u64,
    has_edges: bool,
}

impl Paging {
    /// Returns whether the query needs more of a connection than its counts.
    pub(crate) fn selects_items(field: &Field<'_>) -> bool {
        ["nodes", "edges", "pageInfo", "pageCount"]
            .iter()
            .any(|it| field.selects(it))
    }

    /// Reads the size and the direction, but not the cursors.
    pub(crate) fn without_cursors(field: &Field<'_>) -> Self {
        let size = field.args.int("first").or(field.args.int("last"));
        let size = size.and_then(|it| it.try_into().ok()).unwrap_or(PAGE);
        Self {
            limit: if Self::selects_items(field) { size } else { 0 },
            is_backward: field.args.int("last").is_some(),
            start: 0,
            end: u64::MAX,
            has_edges: field.selects("edges"),
        }
    }

    pub(super) fn of(field: &Field<'_>) -> Result<Self> {
        let offset = |name| decode_cursor(field, name, |it| it.parse::<u32>().ok().map(u64::from));
        Ok(Self {
            start: offset("after")?.map_or(0, |it| it + 1),
            end: offset("before")?.unwrap_or(u64::MAX),
            ..Self::without_cursors(field)
        })
    }

    /// Returns the offsets of the page in a list of `total` items. Unless [`Self::is_backward`], `u64::MAX` may
    /// stand for an unknown total.
    pub(crate) fn range(self, total: u64) -> Range<u64> {
        let end = self.end.min(total);
        let start = self.start.min(end);
        match self.is_backward {
            true => start.max(end.saturating_sub(self.limit.into()))..end,
            false => start..end.min(start + u64::from(self.limit)),
        }
    }

    /// Returns the numbers of items between the cursors, and on the page.
    pub(crate) fn counts(self, total: u64) -> [u64; 2] {
        let page = self.range(total);
        [
            self.end.min(total).saturating_sub(self.start),
            page.end - page.start,
        ]
    }

    /// Returns [`Self::range`] for a query. It is never empty, so that the query reports the total.
    pub(crate) fn slice(self, total: u64) -> Slice {
        Slice {
            offset: self.range(total).start,
            limit: self.limit.max(1),
        }
    }

    /// Reads the page from a use case that takes a slice.
    pub(crate) async fn fetch<'a, T>(
        self,
        list: impl Fn(Slice) -> BoxFuture<'a, Result<Page<T>, DbError>>,
    ) -> Result<Page<T>> {
        let total = match self.is_backward {
            true => {
                list(Slice {
                    offset: 0,
                    limit: 1,
                })
                .await?
                .total
            }
            false => u64::MAX,
        };
        Ok(list(self.slice(total)).await?)
    }

    /// Builds a connection from the items that begin at [`Self::range`], dropping those beyond it.
    pub(crate) fn page(self, items: Vec<Value>, total: u64) -> Record {
        self.page_of_edges(
            items.into_iter().map(|it| (it, Record::new())).collect(),
            total,
        )
    }

    /// Like [`Self::page`], with further fields for each edge.
    pub(crate) fn page_of_edges(self, items: Vec<(Value, Record)>, total: u64) -> Record {
        let range = self.range(total);
        let edges = range
            .clone()
            .zip(items)
            .map(|(offset, (node, fields))| Edge {
                node,
                position: offset.to_string(),
                fields,
            });
        self.connection(edges.collect(), range.start > 0, range.end < total)
            .with("totalCount", total)
    }

    /// Builds a connection from a whole list.
    pub(crate) fn all(self, items: Vec<Value>) -> Record {
        let total = items.len() as u64;
        let items = items.into_iter().skip(self.range(total).start as usize);
        self.page(items.collect(), total)
    }

    /// Builds a connection without `totalCount`.
    pub(crate) fn connection(self, edges: Vec<Edge>, has_previous: bool, has_next: bool) -> Record {
        let cursor = |edge: &Edge| encode_cursor(&edge.position);
        let info = Record::new()
            .with("hasPreviousPage", has_previous)
            .with("hasNextPage", has_next)
            .with("startCursor", edges.first().map(cursor))
            .with("endCursor", edges.last().map(cursor));
        let selected = edges.iter().filter(|_| self.has_edges);
        let selected = selected.map(|it| {
            it.fields
                .clone()
                .with("cursor", cursor(it))
                .with("node", it.node.clone())
        });
        Record::new()
            .with("pageInfo", info)
            .with("edges", Value::list(selected))
            .with("nodes", Value::list(edges.into_iter().map(|it| it.node)))
    }
}
