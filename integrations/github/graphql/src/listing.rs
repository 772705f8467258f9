//! Reading one page for each of many parents in one query.
//!
//! A cursor holds its row's sort key, so a client that closes or deletes what it has read skips nothing.

use std::collections::HashMap;

use platform_db::{Statement, ToValue, sql};
use serde::Deserialize;
use tracker_core::query::{concat, distinct, is_in};

use crate::engine::{Edge, Field, Paging, Record, Result, Value, decode_cursor};
use crate::limits::{IDS_PER_QUERY, ROWS_PER_QUERY};
use crate::links::Link;

/// The SQL expression by which a list is sorted. It is never null.
#[derive(Clone, Copy)]
pub(crate) enum SortKey<'a> {
    Number(&'a str),
    Text(&'a str),
}

/// A list of ids below each parent. All of its rows must be visible to the viewer.
pub(crate) struct Listing<'a> {
    /// `FROM` and `WHERE`.
    pub(crate) from: Statement,
    pub(crate) parent: &'a str,
    pub(crate) id: &'a str,
    pub(crate) key: SortKey<'a>,
    /// A number that orders rows with equal keys.
    pub(crate) tie: &'a str,
    pub(crate) is_descending: bool,
}

#[derive(Deserialize)]
pub(crate) struct Row {
    parent: i64,
    pub(crate) id: i64,
    pub(crate) sort_key: serde_json::Value,
    tie: i64,
}

/// The pages of a [`Listing`].
pub(crate) struct Pages {
    parents: Vec<Option<i64>>,
    paging: Paging,
    /// In reading order, with one row more than the page if there is one.
    rows: HashMap<i64, Vec<Row>>,
    totals: HashMap<i64, u64>,
    has_after: bool,
    has_before: bool,
    has_times: bool,
}

impl<'a> Listing<'a> {
    /// Lists by name the accounts `u`.
    pub(crate) fn of_users(from: Statement, parent: &'a str) -> Self {
        Self {
            from,
            parent,
            id: "u.id",
            key: SortKey::Text("(u.name_key || '')"),
            tie: "u.id",
            is_descending: false,
        }
    }

    /// Returns a connection of links for each parent. That of `None` is empty.
    pub(crate) async fn links(
        &self,
        field: &Field<'_>,
        parents: Vec<Option<i64>>,
        link: Link,
    ) -> Result<Vec<Value>> {
        Ok(self
            .pages(field, parents)
            .await?
            .connections(&|_, row| Value::Link(link, row.id)))
    }

    #[boxed::future]
    pub(crate) async fn pages(
        &self,
        field: &Field<'_>,
        parents: Vec<Option<i64>>,
    ) -> Result<Pages> {
        let (cx, paging) = (field.cx, Paging::without_cursors(field));
        let (after, before) = (self.bound(field, "after")?, self.bound(field, "before")?);
        let (has_after, has_before) = (after.is_some(), before.is_some());
        let bounds = concat(after.into_iter().chain(before));
        let (mut rows, mut totals) = (HashMap::<i64, Vec<Row>>::new(), HashMap::new());
        let (limit, ids) = (
            paging.limit as usize,
            distinct(parents.iter().flatten().copied()),
        );
        let needs_rows = limit > 0 || field.selects("pageInfo");
        for ids in ids.chunks(IDS_PER_QUERY.min(ROWS_PER_QUERY / (limit + 1))) {
            cx.budget.load(1)?;
            let from = concat([
                self.from.clone(),
                is_in(sql!(format!("AND {}", self.parent)), ids),
            ]);
            let mut is_complete = needs_rows && !has_after && !has_before;
            if needs_rows {
                let query = self.select(
                    concat([from.clone(), bounds.clone()]),
                    paging,
                    ids.len() == 1,
                );
                let found: Vec<Row> = cx.db().fetch_all(query).await?;
                cx.budget.hold(found.len(), 0)?;
                for row in found {
                    let page = rows.entry(row.parent).or_default();
                    page.push(row);
                    is_complete &= page.len() <= limit;
                }
            }
            if !is_complete && field.selects("totalCount") {
                let select = sql!(format!(
                    "SELECT {} AS parent, count(*) AS total",
                    self.parent
                ));
                let query = concat([select, from, sql!(format!("GROUP BY {}", self.parent))]);
                totals.extend(cx.db().fetch_all::<(i64, u64)>(query).await?);
            }
        }
        Ok(Pages {
            has_times: field.selects_of_items("starredAt") || field.selects_of_items("reactedAt"),
            parents,
            paging,
            rows,
            totals,
            has_after,
            has_before,
        })
    }

    /// Returns the condition of the cursor `after` or `before`.
    fn bound(&self, field: &Field<'_>, name: &str) -> Result<Option<Statement>> {
        let beyond = if (name == "after") == self.is_descending {
            '<'
        } else {
            '>'
        };
        decode_cursor(field, name, |position| {
            let (value, tie): (serde_json::Value, i64) = serde_json::from_str(position).ok()?;
            let (key, value) = match self.key {
                SortKey::Number(key) => (key, value.as_i64()?.to_value()),
                SortKey::Text(key) => (
                    key,
                    value.as_str().filter(|it| !it.contains('\0'))?.to_value(),
                ),
            };
            let condition = format!(
                "AND {key} {beyond}= $1 AND ({key} {beyond} $1 OR {} {beyond} $2)",
                self.tie
            );
            Some(sql!(condition, value, tie))
        })
    }

    fn select(&self, from: Statement, paging: Paging, has_one_parent: bool) -> Statement {
        let Self {
            parent,
            id,
            tie,
            key: SortKey::Number(key) | SortKey::Text(key),
            ..
        } = self;
        let direction = if self.is_descending == paging.is_backward {
            "ASC"
        } else {
            "DESC"
        };
        let order = match key == tie {
            true => format!("ORDER BY {key} {direction}"),
            false => format!("ORDER BY {key} {direction}, {tie} {direction}"),
        };
        let select =
            format!("SELECT {parent} AS parent, {id} AS id, {key} AS sort_key, {tie} AS tie");
        // A window reads all rows of a parent, while a limit stops early.
        let (start, end) = match has_one_parent {
            true => (select, format!("{order} LIMIT $1")),
            false => (
                format!(
                    "SELECT parent, id, sort_key, tie FROM ({select}, row_number() OVER (PARTITION BY {parent} {order}) AS place"
                ),
                ") AS ranked WHERE place <= $1 ORDER BY parent, place".to_owned(),
            ),
        };
        concat([sql!(start), from, sql!(end, paging.limit + 1)])
    }
}

impl Pages {
    pub(crate) fn ids(&self) -> Vec<i64> {
        distinct(self.rows.values().flatten().map(|it| it.id))
    }

    /// Returns a connection for each parent. `node` receives the parent's index.
    pub(crate) fn connections(&self, node: &dyn Fn(usize, &Row) -> Value) -> Vec<Value> {
        let (limit, is_backward) = (self.paging.limit as usize, self.paging.is_backward);
        let connections = self.parents.iter().enumerate().map(|(index, parent)| {
            let rows = parent
                .and_then(|it| self.rows.get(&it))
                .map_or(&[][..], Vec::as_slice);
            let mut edges = Vec::from_iter(rows.iter().take(limit).map(|row| {
                Edge {
                    node: node(index, row),
                    position: format!("[{},{}]", row.sort_key, row.tie),
                    // The lists of stars and reactions are sorted by these times.
                    fields: row
                        .sort_key
                        .as_u64()
                        .filter(|_| self.has_times)
                        .map(runtime::Timestamp)
                        .map(|it| Record::new().with("starredAt", it).with("reactedAt", it))
                        .unwrap_or_default(),
                }
            }));
            let connection = if is_backward {
                edges.reverse();
                self.paging
                    .connection(edges, rows.len() > limit, self.has_before)
            } else {
                self.paging
                    .connection(edges, self.has_after, rows.len() > limit)
            };
            let total = parent.and_then(|it| self.totals.get(&it).copied());
            connection
                .with("totalCount", total.unwrap_or(rows.len() as u64))
                .into()
        });
        connections.collect()
    }
}

/// Returns the condition, after `AND`, that the argument `query` is part of one of some lower-case columns.
pub(crate) fn matches_query(field: &Field<'_>, columns: &[&str]) -> Statement {
    let part = tracker_core::name_key(field.args.text("query"));
    if part.is_empty() {
        return sql!("");
    }
    let tests = Vec::from_iter(
        columns
            .iter()
            .map(|it| format!("replace({it}, $1, '') <> {it}")),
    );
    sql!(format!("AND ({})", tests.join(" OR ")), part)
}
