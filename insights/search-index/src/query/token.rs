//! Splits a query into tokens. What is not clearly syntax is text, so `main()`, `->next`,
//! `std::io` and `/usr/bin` need no quotes.

use super::QueryError;

const QUALIFIERS: [&str; 13] = [
    "case",
    "content",
    "extension",
    "filename",
    "is",
    "lang",
    "language",
    "org",
    "owner",
    "path",
    "repo",
    "symbol",
    "user",
];

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Token {
    Open,
    Close,
    And,
    Or,
    Not,
    Term(Option<&'static str>, Value),
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Value {
    pub(super) text: String,
    pub(super) form: Form,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    Word,
    Phrase,
    Regex,
}

pub(super) fn tokenize(query: &str) -> Result<Vec<Token>, QueryError> {
    let (mut tokens, mut depth) = (Vec::new(), 0_usize);
    let mut rest = query.trim_start_matches('\u{feff}').trim_start();
    while !rest.is_empty() {
        let (token, after) = next(rest, depth > 0)?;
        match token {
            Token::Open => depth += 1,
            Token::Close => depth -= 1,
            _ => {}
        }
        tokens.push(token);
        rest = after.trim_start();
    }
    Ok(tokens)
}

fn next(text: &str, is_in_group: bool) -> Result<(Token, &str), QueryError> {
    if let Some(rest) = text.strip_prefix('(')
        && !rest.starts_with(')')
    {
        return Ok((Token::Open, rest));
    }
    if let Some(rest) = text.strip_prefix(')')
        && is_in_group
    {
        return Ok((Token::Close, rest));
    }
    if let Some(rest) = text.strip_prefix('-')
        && rest.starts_with(|next: char| next.is_alphanumeric() || "_\"/(".contains(next))
    {
        return Ok((Token::Not, rest));
    }
    for (word, token) in [("AND", Token::And), ("OR", Token::Or), ("NOT", Token::Not)] {
        if let Some(rest) = text.strip_prefix(word)
            && (ends_term(rest) || rest.starts_with('('))
        {
            return Ok((token, rest));
        }
    }
    let qualified = text.split_once(':').and_then(|(name, rest)| {
        let known = QUALIFIERS.iter().find(|it| it.eq_ignore_ascii_case(name))?;
        (!rest.starts_with(':')).then_some((Some(*known), rest))
    });
    let (qualifier, rest) = qualified.unwrap_or((None, text));
    let (value, rest) = match rest.strip_prefix('"') {
        Some(quoted) => phrase(quoted)?,
        None => regex(rest).unwrap_or_else(|| word(rest, is_in_group)),
    };
    if value.text.is_empty() {
        let written = &text[..text.len() - rest.len()];
        return Err(QueryError::MissingOperand(written.to_owned()));
    }
    Ok((Token::Term(qualifier, value), rest))
}

fn ends_term(rest: &str) -> bool {
    rest.is_empty() || rest.starts_with(|next: char| next.is_whitespace() || next == ')')
}

/// Reads up to the closing quotation mark. A backslash escapes only that mark and itself.
fn phrase(quoted: &str) -> Result<(Value, &str), QueryError> {
    let (mut text, mut characters) = (String::new(), quoted.chars());
    while let Some(character) = characters.next() {
        match character {
            '"' => {
                let form = Form::Phrase;
                return Ok((Value { text, form }, characters.as_str()));
            }
            '\\' if characters.as_str().starts_with(['"', '\\']) => text.extend(characters.next()),
            _ => text.push(character),
        }
    }
    Err(QueryError::UnclosedQuote)
}

/// Reads `/pattern/`, if the first slash that is neither escaped nor in a class ends the term.
fn regex(text: &str) -> Option<(Value, &str)> {
    let body = text.strip_prefix('/')?;
    let (mut is_escaped, mut is_in_class) = (false, false);
    let end = body.find(|character| {
        let was_escaped = std::mem::take(&mut is_escaped);
        match character {
            _ if was_escaped => {}
            '\\' => is_escaped = true,
            '[' => is_in_class = true,
            ']' => is_in_class = false,
            _ => return character == '/' && !is_in_class,
        }
        false
    });
    // After an unclosed class, the parser of the pattern reports it.
    let end = end.or_else(|| body.rfind('/').filter(|_| is_in_class))?;
    let (text, rest) = (body[..end].to_owned(), &body[end + 1..]);
    let form = Form::Regex;
    (end > 0 && ends_term(rest)).then_some((Value { text, form }, rest))
}

/// Reads up to white space, or up to a parenthesis that closes a group.
fn word(text: &str, is_in_group: bool) -> (Value, &str) {
    let mut depth = 0;
    let end = text.find(|character: char| {
        depth += i32::from(character == '(') - i32::from(character == ')');
        character.is_whitespace() || (is_in_group && depth < 0)
    });
    let (word, rest) = text.split_at(end.unwrap_or(text.len()));
    let (text, form) = (word.to_owned(), Form::Word);
    (Value { text, form }, rest)
}
