//! The little that the client reads from SQL text: result column names, placeholders and tables.

use std::fmt::Write;

use crate::DbError;

/// Keywords that end a select list.
const SELECT_LIST_END: &[&str] = &[
    "from",
    "where",
    "group",
    "having",
    "window",
    "order",
    "limit",
    "union",
    "intersect",
    "except",
    ";",
];

/// Splits SQL into words, placeholders, quoted strings, comments and single characters. Concatenating
/// the tokens gives the text back.
fn tokens(mut sql: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let bytes = sql.as_bytes();
        let first = *bytes.first()?;
        let through =
            |start: usize, end: &str| sql[start..].find(end).map(|at| start + at + end.len());
        let length = match first {
            b'\'' => through(1, "'"),
            b'"' => through(1, "\""),
            b'-' if sql.starts_with("--") => through(2, "\n"),
            b'/' if sql.starts_with("/*") => through(2, "*/"),
            _ if is_word_byte(first) => bytes.iter().position(|byte| !is_word_byte(*byte)),
            0..0x80 => Some(1),
            _ => sql.chars().next().map(char::len_utf8),
        };
        let (token, rest) = sql.split_at(length.unwrap_or(sql.len()));
        sql = rest;
        Some(token)
    })
}

fn is_word_byte(byte: u8) -> bool {
    matches!(byte, b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'_' | b'$')
}

/// Appends `sql` to `out` with `offset` added to the number of each placeholder.
pub(crate) fn append_renumbered(out: &mut String, sql: &str, offset: usize) {
    if offset == 0 || !sql.contains('$') {
        out.push_str(sql);
        return;
    }
    for token in tokens(sql) {
        match token.strip_prefix('$').map(str::parse::<usize>) {
            Some(Ok(number)) => _ = write!(out, "${}", number + offset),
            _ => out.push_str(token),
        }
    }
}

/// Returns the tokens outside parentheses, without whitespace and comments. A parenthesised part
/// appears as `)`.
fn top_level_tokens(sql: &str) -> impl Iterator<Item = &str> {
    let mut depth = 0_usize;
    tokens(sql).filter(move |token| {
        match token.as_bytes() {
            b"(" => depth += 1,
            b")" => depth = depth.saturating_sub(1),
            b" " | [b'-', b'-', ..] | [b'/', b'*', ..] => return false,
            _ => {}
        }
        depth == 0 && !token.starts_with(char::is_whitespace)
    })
}

/// Returns the top-level tokens that can hold column names. A plain `SELECT` has no `RETURNING`, so it
/// is read only up to its `FROM`.
fn head_tokens(sql: &str) -> Vec<&str> {
    let mut head: Vec<&str> = Vec::with_capacity(64);
    for token in top_level_tokens(sql) {
        if token.eq_ignore_ascii_case("from")
            && let [first, .., last] = head[..]
            && first.eq_ignore_ascii_case("select")
            && !last.eq_ignore_ascii_case("distinct")
        {
            break;
        }
        head.push(token);
    }
    head
}

/// Returns the name of each column in the statement's `RETURNING` list, or else its select list. The
/// name is the alias after `AS` or the plain column name; any other expression has none.
pub(crate) fn column_names(sql: &str) -> Result<Vec<Option<&str>>, DbError> {
    let tokens = head_tokens(sql);
    let is = |token: &str, keyword: &str| token.eq_ignore_ascii_case(keyword);
    let find = |keyword| tokens.iter().position(|token| is(token, keyword));
    let Some(keyword) = find("returning").or_else(|| find("select")) else {
        return Err(DbError::Decode(
            "the statement has no select list and no RETURNING list".to_owned(),
        ));
    };
    let mut list = &tokens[keyword + 1..];
    if let [first, rest @ ..] = list
        && (is(first, "distinct") || is(first, "all"))
    {
        list = rest;
    }
    // In `a IS DISTINCT FROM b`, `FROM` is part of an operator.
    let end = (0..list.len()).find(|&at| {
        SELECT_LIST_END.iter().any(|end| is(list[at], end))
            && !(at > 0 && is(list[at - 1], "distinct"))
    });
    list[..end.unwrap_or(list.len())]
        .split(|token| *token == ",")
        .map(|item| match item {
            ["*"] | [_, ".", "*"] => Err(DbError::Decode(
                "`*` has no column names: list the columns".to_owned(),
            )),
            [name] | [_, ".", name] => Ok(identifier(name)),
            [.., keyword, name] if is(keyword, "as") => Ok(identifier(name)),
            _ => Ok(None),
        })
        .collect()
}

fn identifier(token: &str) -> Option<&str> {
    token
        .starts_with(|c: char| c.is_ascii_alphabetic() || c == '_' || c == '"')
        .then(|| token.trim_matches('"'))
}

/// Returns the table that a statement writes.
pub(crate) fn written_table(sql: &str) -> Option<&str> {
    let is_any =
        |token: &str, words: &[&str]| words.iter().any(|it| token.eq_ignore_ascii_case(it));
    let mut tokens = top_level_tokens(sql);
    tokens.find(|it| is_any(it, &["insert", "update", "delete"]))?;
    identifier(tokens.find(|it| !is_any(it, &["into", "from"]))?)
}

/// Returns whether a statement has this identifier.
pub(crate) fn mentions(sql: &str, name: &str) -> bool {
    tokens(sql)
        .filter_map(identifier)
        .any(|it| it.eq_ignore_ascii_case(name))
}
