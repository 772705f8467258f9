//! Translates portable SQL so that it means on PostgreSQL what it means on SQLite.
//!
//! | difference | translation |
//! |---|---|
//! | text compares by bytes, and `lower` folds only ASCII | columns and parameters get `COLLATE "C"` |
//! | every integer type has 64 bits | `BIGINT` |
//! | a NULL parameter has no type | the literal `NULL` |
//! | NULL sorts first | `NULLS FIRST` |
//! | `LIKE` has no default escape character | `ESCAPE ''` |
//! | `IN ()` is allowed | a comparison with an empty array |
//! | `column + 0` and `column \|\| ''` steer the planner away from an index | the column |
//! | the rows of `IN (SELECT ALL …)` are looked up in an index, also beside `OR` | `= ANY (ARRAY (…))` |
//! | `CROSS JOIN t a ON a.x = b.y` looks up a row of `t` for each row before it | a lateral subquery |
//! | a list of parameters is evaluated once | an array in a subquery |
//! | a row that `ON CONFLICT` leaves stays until the batch commits | a second statement that reads it |
//!
//! This works on tokens and does not parse: PostgreSQL reports syntax errors.

mod cache;
mod check;
mod lexer;
mod ordering;
mod skipped;

use std::borrow::Cow;

use storage_node_api::metadata::{Statement, Value};

use self::lexer::{Kind, Token, is_at, is_before, skip, tokenize};
use self::skipped::SkippedRows;
use crate::catalog::Catalog;
use crate::failure::Failure;

pub(crate) use self::cache::{Translations, translate_cached};

/// The context of a statement, which decides what it may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Mode {
    Query,
    Batch,
    Migration,
}

/// A statement in PostgreSQL's dialect.
#[derive(Debug)]
pub(crate) struct Translated {
    /// The text differs for parameters of different types, so it can key a prepared statement.
    pub(crate) sql: String,
    pub(crate) writes: bool,
    pub(crate) skipped_rows: Option<SkippedRows>,
}

/// Checks and translates a single statement.
pub(crate) fn translate(
    statement: &Statement,
    mode: Mode,
    catalog: &Catalog,
) -> Result<Translated, Failure> {
    let tokens = tokenize(&statement.sql).map_err(Failure::BadStatement)?;
    let mut statements = statements(&tokens);
    let tokens = statements.next().unwrap_or_default();
    if statements.next().is_some() {
        return Err(Failure::BadStatement("more than one statement".to_owned()));
    }
    check::statement(tokens, mode).map_err(Failure::BadStatement)?;
    check::parameters(tokens, &statement.params).map_err(Failure::BadStatement)?;
    let output = rewrite(tokens, &statement.params, catalog);
    Ok(Translated {
        sql: output.join(" "),
        skipped_rows: skipped::query(tokens, &output, catalog),
        writes: check::writes(tokens),
    })
}

/// Splits the text of a migration into its statements.
pub(crate) fn split(sql: &str) -> Result<Vec<Statement>, Failure> {
    let tokens = tokenize(sql).map_err(Failure::BadStatement)?;
    let join = |tokens: &[Token<'_>]| {
        let words: Vec<&str> = tokens.iter().map(|token| token.text).collect();
        Statement::new(words.join(" "), [])
    };
    Ok(statements(&tokens).map(join).collect())
}

/// Quotes the name of a table or column.
pub(crate) fn quote(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Quotes names and separates them by commas.
pub(crate) fn quote_list<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    let names: Vec<String> = names.into_iter().map(|name| quote(name)).collect();
    names.join(", ")
}

fn statements<'t, 'a>(tokens: &'t [Token<'a>]) -> impl Iterator<Item = &'t [Token<'a>]> {
    let statements = tokens.split(|token| token.text == ";");
    statements.filter(|statement| !statement.is_empty())
}

/// Returns the translation of each token.
fn rewrite<'a>(tokens: &[Token<'a>], params: &[Value], catalog: &Catalog) -> Vec<Cow<'a, str>> {
    let mut output: Vec<Cow<'_, str>> = (0..tokens.len())
        .map(|index| rewrite_token(tokens, index, params))
        .collect();
    for (index, token) in tokens.iter().enumerate() {
        if token.is(&["like"]) {
            let end = pattern_end(tokens, index + 1);
            if !is_at(tokens, end, &["escape"]) {
                output[end - 1].to_mut().push_str(" ESCAPE ''");
            }
        } else if token.is(&["in"]) && is_at(tokens, index + 2, &[")"]) {
            let is_negated = is_before(tokens, index, 1, &["not"]);
            if is_negated {
                output[index - 1] = "".into();
            }
            output[index] = if is_negated { "<> ALL" } else { "= ANY" }.into();
            output[index + 1].to_mut().push_str("'{}'");
        } else if is_hinted_subquery(tokens, index) {
            output[index] = "= ANY (ARRAY".into();
            output[skip(tokens, index + 1) - 1].to_mut().push(')');
        } else if let Some(element) = parameter_list(tokens, index, params) {
            output[index] = "= ANY (".into();
            output[index + 1] = "(SELECT ARRAY[".into();
            output[skip(tokens, index + 1) - 1] = format!("])::{element}[])").into();
        } else if is_lookup_join(tokens, index) {
            output[index + 1] = "JOIN LATERAL (SELECT * FROM".into();
            output[index + 4] = "WHERE".into();
            output[index + 11]
                .to_mut()
                .extend([" OFFSET 0) ", tokens[index + 3].text]);
        } else if is_hinted_column(tokens, index, catalog) {
            output[index + 1..=index + 2].fill("".into());
        }
    }
    for (index, clause) in ordering::null_clauses(tokens, catalog) {
        output[index].to_mut().push_str(clause);
    }
    output
}

fn rewrite_token<'a>(tokens: &[Token<'a>], index: usize, params: &[Value]) -> Cow<'a, str> {
    let token = tokens[index];
    if let Kind::Parameter(number) = token.kind {
        return match params[number - 1] {
            // PostgreSQL takes an untyped operand of CASE for text.
            Value::Null if is_integer_case(tokens, index) => "NULL::bigint".into(),
            Value::Null => "NULL".into(),
            Value::Integer(_) => token.text.into(),
            Value::Text(_) => format!("(${number} COLLATE \"C\")").into(),
            Value::Blob(_) => format!("(${number}::bytea)").into(),
        };
    }
    let is_column_type = is_at(tokens, 1, &["table"])
        && is_before(tokens, index, 2, &["(", ",", "add", "column"])
        && tokens[index - 1].name().is_some()
        && !tokens[index - 1].is(&["column", "not"]);
    let is_cast_type = is_before(tokens, index, 1, &["as"]) && is_at(tokens, index + 1, &[")"]);
    if (is_column_type || is_cast_type) && token.is(&["int", "integer", "smallint"]) {
        "BIGINT".into()
    } else if is_column_type && token.is(&["blob"]) {
        "BYTEA".into()
    } else if is_column_type && token.is(&["text"]) {
        "TEXT COLLATE \"C\"".into()
    } else {
        token.text.into()
    }
}

/// Returns whether the token starts `IN (SELECT ALL`, which marks a subquery with few rows. Beside
/// `OR`, PostgreSQL would otherwise test every row of the table against them.
fn is_hinted_subquery(tokens: &[Token<'_>], index: usize) -> bool {
    let mut words = ["in", "(", "select", "all"].into_iter().zip(index..);
    words.all(|(word, index)| is_at(tokens, index, &[word]))
        && !is_before(tokens, index, 1, &["not"])
}

/// Returns the type of the elements if the token starts `IN` with five or more parameters of one type. A generic plan
/// would build that list again for each row.
fn parameter_list(tokens: &[Token<'_>], index: usize, params: &[Value]) -> Option<&'static str> {
    if !is_at(tokens, index, &["in"]) || is_before(tokens, index, 1, &["not"]) {
        return None;
    }
    let items = tokens
        .get(index + 2..skip(tokens, index + 1) - 1)?
        .split(|it| it.text == ",");
    let types: Option<Vec<_>> = items
        .map(|item| match item {
            [
                Token {
                    kind: Kind::Parameter(number),
                    ..
                },
            ] => match params[number - 1] {
                Value::Integer(_) => Some("bigint"),
                Value::Text(_) => Some("text"),
                Value::Null | Value::Blob(_) => None,
            },
            _ => None,
        })
        .collect();
    types
        .filter(|all| all.len() >= 5 && all.iter().all(|it| *it == all[0]))?
        .pop()
}

/// Returns whether the token starts `CROSS JOIN t a ON a.x = b.y`. Beside subqueries, PostgreSQL overrates the cost
/// of lookups and reads all of `t`.
fn is_lookup_join(tokens: &[Token<'_>], index: usize) -> bool {
    let shape = [
        (0, "cross"),
        (1, "join"),
        (4, "on"),
        (6, "."),
        (8, "="),
        (10, "."),
    ];
    index + 11 < tokens.len()
        && shape
            .iter()
            .all(|(at, word)| is_at(tokens, index + at, &[word]))
}

/// Returns whether a compared column is followed by a hint for SQLite's planner, which would hide
/// the column's statistics from PostgreSQL's.
fn is_hinted_column(tokens: &[Token<'_>], index: usize, catalog: &Catalog) -> bool {
    let data_type = match tokens.get(index + 1..index + 3) {
        Some([plus, zero]) if (plus.text, zero.text) == ("+", "0") => "bigint",
        Some([join, empty]) if (join.text, empty.text) == ("||", "''") => "text",
        _ => return false,
    };
    let columns = catalog.tables.iter().flat_map(|table| &table.columns);
    let mut columns = columns
        .filter(|column| tokens[index].is(&[&column.name]))
        .peekable();
    is_at(
        tokens,
        index + 3,
        &["=", "<>", "<", "<=", ">", ">=", "is", "in"],
    ) && columns.peek().is_some()
        && columns.all(|column| column.data_type == data_type)
}

/// Returns whether the token is the operand in `CASE operand WHEN 1`.
fn is_integer_case(tokens: &[Token<'_>], index: usize) -> bool {
    let is_integer = |token: &Token<'_>| token.text.parse::<i64>().is_ok();
    is_before(tokens, index, 1, &["case"]) && tokens.get(index + 2).is_some_and(is_integer)
}

/// Returns the index after a pattern: names, values and calls that are joined by `||`.
fn pattern_end(tokens: &[Token<'_>], start: usize) -> usize {
    let mut end = skip(tokens, start);
    loop {
        if is_at(tokens, end, &["("]) {
            end = skip(tokens, end);
        } else if is_at(tokens, end, &["||", "."]) {
            end = skip(tokens, end + 1);
        } else {
            return end;
        }
    }
}

#[cfg(test)]
mod tests {
    use storage_node_api::metadata::Statement;

    use super::{Mode, translate};
    use crate::catalog::{Catalog, Column, Table};

    /// Results are compared with SQLite's in `tests/it/semantics.rs`; these cases affect only plans.
    #[test]
    fn required_columns_stay_visible_to_the_planner() {
        let column = |name: &str, data_type: &str| Column {
            name: name.to_owned(),
            data_type: data_type.to_owned(),
            is_nullable: false,
        };
        let tables = vec![Table {
            name: "items".to_owned(),
            columns: vec![column("id", "bigint"), column("name", "text")],
            ..Table::default()
        }];
        let catalog = Catalog {
            tables,
            ..Catalog::default()
        };
        for (clause, expected) in [
            ("ORDER BY i.name DESC, id", "ORDER BY i . name DESC , id"),
            ("ORDER BY unknown", "ORDER BY unknown NULLS FIRST"),
            (
                "WHERE id + 0 = 1 AND name || '' <> ''",
                "WHERE id = 1 AND name <> ''",
            ),
            ("WHERE id || '' = '1'", "WHERE id || '' = '1'"),
            (
                "WHERE id IN (SELECT ALL (1)) OR id IN (SELECT 2)",
                "WHERE id = ANY (ARRAY ( SELECT ALL ( 1 ) )) OR id IN ( SELECT 2 )",
            ),
        ] {
            let statement = Statement::new(format!("SELECT 1 FROM items i {clause}"), []);
            let sql = translate(&statement, Mode::Query, &catalog).unwrap().sql;
            let words: Vec<&str> = sql.split_whitespace().skip(5).collect();
            assert_eq!(words.join(" "), expected);
        }
    }
}
