//! Makes the rows that an `INSERT … ON CONFLICT` leaves as they are count as read.
//!
//! PostgreSQL does not track that read. A batch could rely on such a row while another deletes it because nothing refers
//! to it, and both would commit. A query of the same rows closes the gap.

use std::borrow::Cow;

use super::lexer::{Token, is_at, skip};
use super::quote;
use crate::catalog::{Catalog, Table};

/// A query with the parameters of an `INSERT`, which reads the rows that it may conflict with.
#[derive(Debug)]
pub(crate) struct SkippedRows {
    pub(crate) sql: String,
    /// The number of rows in `VALUES`. The query then follows the statement, and only if that has changed fewer.
    /// Without a number, it must come first.
    pub(crate) offered: Option<u64>,
}

/// Returns the query for a statement that can skip rows. `output` has the translation of each token.
pub(super) fn query(
    tokens: &[Token<'_>],
    output: &[Cow<'_, str>],
    catalog: &Catalog,
) -> Option<SkippedRows> {
    let find = |from, word| outermost(tokens, from).find(|index| is_at(tokens, *index, &[word]));
    let insert = find(0, "insert")?;
    let is_clause =
        |at: &usize| is_at(tokens, *at, &["on"]) && is_at(tokens, at + 1, &["conflict"]);
    let clause = outermost(tokens, insert).find(is_clause)?;
    let action = find(clause, "do")?;
    if !is_at(tokens, action + 1, &["nothing"]) {
        find(action, "where")?;
    }
    let list = insert
        + if is_at(tokens, insert + 3, &["as"]) {
            5
        } else {
            3
        };
    let columns = names(tokens, list);
    let start = columns.as_ref().map_or(list, |_| skip(tokens, list));
    let source = tokens.get(start..clause)?;

    let name = tokens[insert + 2];
    let lookups = catalog.table(name.name()?).and_then(|table| {
        let keys = match action - clause {
            2 => table.unique_keys.clone(),
            // A target with a condition names a partial index.
            _ => vec![names(tokens, clause + 2).filter(|_| skip(tokens, clause + 2) == action)],
        };
        let lookups = keys
            .iter()
            .map(|key| lookup(table, key.as_ref()?, columns.as_ref()?));
        lookups.collect::<Option<Vec<_>>>()
    });
    let sql = match lookups {
        Some(lookups) => format!(
            "{} SELECT {} FROM ({}) AS offered {}",
            output[..insert].join(" "),
            lookups.join(", "),
            output[start..clause].join(" "),
            output[list..start].join(" ")
        ),
        // This counts as a read of the whole table, and reads nothing.
        None => format!("SELECT 1 FROM {} TABLESAMPLE SYSTEM (0)", name.text),
    };
    let offered = count_values(source);
    Some(SkippedRows { sql, offered })
}

/// Returns the indexes from `from` on that are in no further parentheses.
fn outermost(tokens: &[Token<'_>], from: usize) -> impl Iterator<Item = usize> {
    std::iter::successors(Some(from), move |index| Some(skip(tokens, *index)))
        .take_while(move |index| *index < tokens.len())
}

/// Returns the names in the parentheses that open at `start`, if they hold nothing else.
fn names(tokens: &[Token<'_>], start: usize) -> Option<Vec<String>> {
    let list = tokens.get(start + 1..skip(tokens, start) - 1)?;
    let name = |item: &[Token<'_>]| match item {
        [token] => token.name().map(str::to_ascii_lowercase),
        _ => None,
    };
    list.split(|token| token.text == ",").map(name).collect()
}

/// Returns an aggregate that looks up each offered row by a key, if all of its columns are given.
fn lookup(table: &Table, key: &[String], given: &[String]) -> Option<String> {
    let condition = |name: &String| {
        let column = table.columns.iter().find(|column| column.name == *name)?;
        let (quoted, data_type) = (quote(name), &column.data_type);
        let condition = format!("stored.{quoted} = CAST(offered.{quoted} AS {data_type})");
        given.contains(name).then_some(condition)
    };
    let conditions = key.iter().map(condition).collect::<Option<Vec<_>>>()?;
    let (table, conditions) = (quote(&table.name), conditions.join(" AND "));
    Some(format!(
        "count((SELECT 1 FROM {table} AS stored WHERE {conditions}))"
    ))
}

/// Returns the number of rows in `VALUES`, unless inserting some could change the others.
fn count_values(source: &[Token<'_>]) -> Option<u64> {
    let rows = outermost(source, 0).filter(|index| is_at(source, *index, &["("]));
    let rows = rows.count() as u64;
    let is_constant = !source.iter().any(|token| token.is(&["select"]));
    (is_at(source, 0, &["values"]) && (rows == 1 || is_constant)).then_some(rows)
}
