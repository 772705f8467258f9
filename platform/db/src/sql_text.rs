//! The little that the client reads from SQL text: result column names and placeholders.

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
        let first = sql.chars().next()?;
        let through =
            |start: usize, end: &str| sql[start..].find(end).map(|at| start + at + end.len());
        let length = match first {
            '\'' => through(1, "'"),
            '"' => through(1, "\""),
            '-' if sql.starts_with("--") => through(2, "\n"),
            '/' if sql.starts_with("/*") => through(2, "*/"),
            _ if is_word_char(first) => sql.find(|c| !is_word_char(c)),
            _ => Some(first.len_utf8()),
        };
        let (token, rest) = sql.split_at(length.unwrap_or(sql.len()));
        sql = rest;
        Some(token)
    })
}

fn is_word_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_' || c == '$'
}

/// Appends `sql` to `out` with `offset` added to the number of each placeholder.
pub(crate) fn append_renumbered(out: &mut String, sql: &str, offset: usize) {
    for token in tokens(sql) {
        match token.strip_prefix('$').map(str::parse::<usize>) {
            Some(Ok(number)) => out.push_str(&format!("${}", number + offset)),
            _ => out.push_str(token),
        }
    }
}

/// Returns the tokens outside parentheses, without whitespace and comments. A parenthesised part
/// appears as `)`.
fn top_level_tokens(sql: &str) -> Vec<&str> {
    let mut depth = 0_usize;
    let keep = |token: &&str| {
        match *token {
            "(" => depth += 1,
            ")" => depth = depth.saturating_sub(1),
            _ => {}
        }
        let is_blank =
            token.trim().is_empty() || token.starts_with("--") || token.starts_with("/*");
        depth == 0 && !is_blank
    };
    tokens(sql).filter(keep).collect()
}

/// Returns the name of each column in the statement's `RETURNING` list, or else its select list. The
/// name is the alias after `AS` or the plain column name; any other expression has none.
pub(crate) fn column_names(sql: &str) -> Result<Vec<Option<&str>>, DbError> {
    let tokens = top_level_tokens(sql);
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
