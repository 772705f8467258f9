//! Splits SQL into tokens and drops its comments.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// A keyword or an unquoted name.
    Word,
    QuotedName,
    /// A string or an integer.
    Literal,
    /// `$1`, `$2` and so on.
    Parameter(usize),
    Symbol,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Token<'a> {
    pub(super) kind: Kind,
    pub(super) text: &'a str,
}

impl Token<'_> {
    /// Returns whether this is one of the keywords or symbols, in any letter case.
    pub(super) fn is(&self, words: &[&str]) -> bool {
        words
            .iter()
            .any(|word| self.text.eq_ignore_ascii_case(word))
    }

    /// Returns the name without quotes, if the token is a word or a quoted name.
    pub(super) fn name(&self) -> Option<&str> {
        matches!(self.kind, Kind::Word | Kind::QuotedName).then(|| self.text.trim_matches('"'))
    }
}

/// Returns whether there is a token at `index` and it is one of `words`.
pub(super) fn is_at(tokens: &[Token<'_>], index: usize, words: &[&str]) -> bool {
    tokens.get(index).is_some_and(|token| token.is(words))
}

/// Returns whether the token `distance` places before `index` is one of `words`.
pub(super) fn is_before(
    tokens: &[Token<'_>],
    index: usize,
    distance: usize,
    words: &[&str],
) -> bool {
    index >= distance && is_at(tokens, index - distance, words)
}

/// Returns the index after the token at `start`, or after the parentheses that it opens.
pub(super) fn skip(tokens: &[Token<'_>], start: usize) -> usize {
    let mut depth = 0;
    for (index, token) in tokens.iter().enumerate().skip(start) {
        depth += i32::from(token.text == "(") - i32::from(token.text == ")");
        if depth <= 0 {
            return index + 1;
        }
    }
    tokens.len()
}

pub(super) fn tokenize(sql: &str) -> Result<Vec<Token<'_>>, String> {
    if sql.contains('\0') {
        return Err("the statement contains a zero byte".to_owned());
    }
    let mut tokens = Vec::new();
    let mut rest = sql.trim_start();
    while let Some(first) = rest.chars().next() {
        let length = if rest.starts_with("--") {
            rest.find('\n').unwrap_or(rest.len())
        } else if rest.starts_with("/*") {
            rest.find("*/").ok_or("a comment does not end")? + 2
        } else {
            let (kind, length) = next_token(rest, first)?;
            let text = &rest[..length];
            tokens.push(Token { kind, text });
            length
        };
        rest = rest[length..].trim_start();
    }
    Ok(tokens)
}

fn next_token(rest: &str, first: char) -> Result<(Kind, usize), String> {
    let is_word = |c: char| c == '_' || c.is_ascii_alphanumeric();
    let word_end = || {
        rest[1..]
            .find(|c| !is_word(c))
            .map_or(rest.len(), |end| end + 1)
    };
    let is_pair = |pair: &&str| rest.starts_with(pair);
    Ok(match first {
        '\'' => (Kind::Literal, quoted_length(rest, first)?),
        '"' => (Kind::QuotedName, quoted_length(rest, first)?),
        '$' => match rest[1..word_end()].parse() {
            Ok(number @ 1..) => (Kind::Parameter(number), word_end()),
            _ => return Err("parameters are $1, $2 and so on".to_owned()),
        },
        '0'..='9' => {
            let (number, after) = rest.split_at(word_end());
            if number.parse::<i64>().is_err() || after.starts_with('.') {
                return Err("numbers must be 64-bit integers".to_owned());
            }
            (Kind::Literal, number.len())
        }
        _ if is_word(first) => (Kind::Word, word_end()),
        _ if ["<=", ">=", "<>", "!=", "||", "<<", ">>"]
            .iter()
            .any(is_pair) =>
        {
            (Kind::Symbol, 2)
        }
        _ if "(),.;*+-/%<>=|&~".contains(first) => (Kind::Symbol, 1),
        _ => return Err(format!("'{first}' is not portable SQL")),
    })
}

/// Returns the length of a string or quoted name, in which a doubled quote stands for itself.
fn quoted_length(rest: &str, quote: char) -> Result<usize, String> {
    let mut length = 0;
    while rest[length..].starts_with(quote) {
        let end = rest[length + 1..].find(quote);
        length += end.ok_or("a string or quoted name does not end")? + 2;
    }
    Ok(length)
}
