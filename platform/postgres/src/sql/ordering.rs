//! Sorts NULL before all values, as SQLite does.
//!
//! PostgreSQL uses an index for `ORDER BY` only if both agree on the place of NULL, even for a
//! `NOT NULL` column, and a primary key's index always has it last. So `NULLS FIRST` is added only
//! to terms that may be NULL, in queries and in index definitions alike.

use super::lexer::{Token, is_at, is_before, skip};
use crate::catalog::Catalog;

const END_OF_TERM: &[&str] = &[",", ")", "limit", "offset", "rows", "range", "groups"];

/// Returns the last token of each term that needs a `NULLS` clause, with that clause.
pub(super) fn null_clauses(tokens: &[Token<'_>], catalog: &Catalog) -> Vec<(usize, &'static str)> {
    let creates_index = is_at(tokens, 0, &["create"]) && is_at(tokens, 1, &["index", "unique"]);
    let mut clauses = Vec::new();
    for (index, token) in tokens.iter().enumerate() {
        let starts_list = token.is(&["by"]) && is_before(tokens, index, 1, &["order"])
            || creates_index && token.is(&["("]) && is_before(tokens, index, 2, &["on"]);
        let mut next = starts_list.then_some(index + 1);
        while let Some(start) = next {
            let mut end = start;
            while end < tokens.len() && !tokens[end].is(END_OF_TERM) {
                end = skip(tokens, end);
            }
            let clause = null_clause(&tokens[start..end], tokens, catalog);
            clauses.extend(clause.map(|clause| (end - 1, clause)));
            next = is_at(tokens, end, &[","]).then_some(end + 1);
        }
    }
    clauses
}

fn null_clause(
    term: &[Token<'_>],
    tokens: &[Token<'_>],
    catalog: &Catalog,
) -> Option<&'static str> {
    let (expression, clause) = match term {
        [] => return None,
        [.., nulls, _] if nulls.is(&["nulls"]) => return None,
        [expression @ .., last] if last.is(&["desc"]) => (expression, " NULLS LAST"),
        [expression @ .., last] if last.is(&["asc"]) => (expression, " NULLS FIRST"),
        expression => (expression, " NULLS FIRST"),
    };
    let is_required = match expression {
        [column] => is_never_null(None, column, tokens, catalog),
        [table, dot, column] if dot.is(&["."]) => {
            is_never_null(Some(table), column, tokens, catalog)
        }
        _ => false,
    };
    (!is_required).then_some(clause)
}

/// Returns whether every table that the name can refer to declares the column `NOT NULL` and is
/// not the optional side of a join.
fn is_never_null(
    qualifier: Option<&Token<'_>>,
    column: &Token<'_>,
    tokens: &[Token<'_>],
    catalog: &Catalog,
) -> bool {
    let mut is_found = false;
    for (index, token) in tokens.iter().enumerate() {
        let is_alias = token.is(&[column.text]) && is_before(tokens, index, 1, &["as"]);
        if token.is(&["right", "full"]) || is_alias && qualifier.is_none() {
            return false;
        }
        if !is_before(tokens, index, 1, &["from", "join", ",", "on"]) {
            continue;
        }
        let alias = index + 1 + usize::from(is_at(tokens, index + 1, &["as"]));
        if qualifier.is_some_and(|q| !token.is(&[q.text]) && !is_at(tokens, alias, &[q.text])) {
            continue;
        }
        let table = token.name().and_then(|name| catalog.table(name));
        let mut columns = table.into_iter().flat_map(|table| &table.columns);
        if let Some(declared) = columns.find(|declared| column.is(&[&declared.name])) {
            if declared.is_nullable || is_before(tokens, index, 2, &["left", "outer"]) {
                return false;
            }
            is_found = true;
        }
    }
    is_found
}
