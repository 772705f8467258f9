//! Finds the tables that a statement, or a fragment of one, refers to.

use super::source::is_word_byte;

/// What a statement does with a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Access {
    Create,
    Read,
    /// Adds rows and leaves existing ones unchanged.
    Insert,
    /// Any other change to the rows or the definition.
    Write,
}

/// The table in a statement.
pub(super) enum Target {
    Named(String),
    /// A placeholder or a later fragment supplies the name.
    Computed,
    /// A placeholder or a later fragment supplies the `FROM` clause of a `DELETE`.
    ComputedFrom,
}

/// Splits SQL into words and punctuation, without comments and strings. A `{placeholder}` counts as
/// part of a word.
pub(super) fn tokens(text: &str) -> Vec<&str> {
    let (bytes, mut at, mut tokens) = (text.as_bytes(), 0, Vec::new());
    let is_word = |byte| is_word_byte(byte) || matches!(byte, b'{' | b'}' | b'.' | 0x80..);
    while at < bytes.len() {
        let start = at;
        at += 1;
        match bytes[start] {
            b' ' | b'\n' | b'\r' | b'\t' | b'"' | b'`' => {}
            b'\'' => at += text[at..].find('\'').map_or(0, |end| end + 1),
            b'-' if text[at..].starts_with('-') => at += text[at..].find('\n').unwrap_or(0),
            first => {
                while is_word(first) && at < bytes.len() && is_word(bytes[at]) {
                    at += 1;
                }
                tokens.push(&text[start..at]);
            }
        }
    }
    tokens
}

/// Returns the tables of a literal. Keywords must be in upper case, unless it starts as a statement.
pub(super) fn references(text: &str) -> Vec<(Access, Target)> {
    let (mut tokens, upper) = (tokens(text), text.to_ascii_uppercase());
    if matches!(
        tokens[..],
        ["insert" | "replace", "into" | "or", ..]
            | ["delete", "from", ..]
            | ["update", _, "set", ..]
            | ["alter" | "drop", "table", ..]
            | ["select", ..]
    ) {
        tokens = self::tokens(&upper);
    }
    let overwrites = |pair: &[&str]| matches!(pair, ["DO", "UPDATE"] | ["REPLACE", "INTO"]);
    let mut found = Vec::new();
    for (index, token) in tokens.iter().enumerate() {
        if !token.as_bytes()[0].is_ascii_uppercase() {
            continue;
        }
        let rest = &tokens[index + 1..];
        let access = match (&tokens[..index], *token) {
            ([.., "DO" | "FOR" | "ON"], "UPDATE" | "DELETE") | ([.., "DISTINCT"], "FROM") => {
                continue;
            }
            ([.., "CREATE" | "VIRTUAL"], "TABLE" | "VIEW") | ([.., "RENAME"], "TO") => {
                Access::Create
            }
            (_, "INTO") if !tokens.windows(2).any(overwrites) => Access::Insert,
            (_, "INTO" | "UPDATE" | "TRUNCATE")
            | ([.., "DELETE"], "FROM")
            | ([.., "ALTER" | "DROP"], "TABLE" | "VIEW")
            | ([.., "INDEX" | "EXISTS", _], "ON") => Access::Write,
            (_, "DELETE") if rest.first().is_none_or(|next| next.starts_with('{')) => {
                found.push((Access::Write, Target::ComputedFrom));
                continue;
            }
            (_, "FROM" | "JOIN") => {
                found.extend(comma_joins(rest).map(|table| (Access::Read, table)));
                Access::Read
            }
            _ => continue,
        };
        found.extend(target(rest).map(|table| (access, table)));
    }
    found
}

fn target(tokens: &[&str]) -> Option<Target> {
    match tokens {
        // A subquery in another fragment is checked there.
        ["(", rest @ ..] if rest.first().is_none_or(|next| next.contains('{')) => None,
        ["OR", _, rest @ ..] | ["IF" | "NOT" | "EXISTS" | "TABLE" | "(", rest @ ..] => target(rest),
        [name, ..] if !name.contains('{') => {
            let name = name.rsplit('.').next().unwrap_or(name);
            Some(Target::Named(name.to_ascii_lowercase()))
        }
        _ => Some(Target::Computed),
    }
}

/// Returns the tables that follow commas in the rest of a `FROM` clause.
fn comma_joins(tokens: &[&str]) -> impl Iterator<Item = Target> {
    let (mut depth, mut found) = (0, Vec::new());
    for (index, token) in tokens.iter().enumerate() {
        match *token {
            ")" | ";" | "WHERE" | "GROUP" | "ORDER" | "LIMIT" | "SELECT" | "SET" | "RETURNING"
                if depth == 0 =>
            {
                break;
            }
            "(" => depth += 1,
            ")" => depth -= 1,
            "," if depth == 0 => found.extend(target(&tokens[index + 1..])),
            _ => {}
        }
    }
    found.into_iter()
}

/// Returns the first word of a literal that could fill the place of a table: a name alone, or with
/// columns, a short alias or a keyword after it.
pub(super) fn leading_name(text: &str) -> Option<&str> {
    let is_keyword = |word: &str| word.bytes().all(|byte| byte.is_ascii_uppercase());
    match tokens(text)[..] {
        [name] | [name, "(", ..] => Some(name),
        [name, alias] if alias.len() <= 2 => Some(name),
        [name, word, ..] | [name, _, word, ..] if is_keyword(word) => Some(name),
        _ => None,
    }
}
