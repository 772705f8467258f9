//! The syntax of search queries, such as `crash label:bug,"needs info" -author:@me comments:>5`.

use std::mem::take;

use crate::{Error, Result, Time};

const MAX_QUERY_BYTES: usize = 4096;
const MAX_TERMS: usize = 64;
const SECONDS_PER_DAY: i64 = 86_400;

/// A word, a phrase or a qualifier. All terms of a query must match.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Term {
    /// The name before the colon, in lower case.
    pub qualifier: Option<String>,
    /// The text without quotes.
    pub value: String,
    /// The same text, split at the commas outside quotes.
    pub values: Vec<String>,
    /// Whether it follows `-` or `NOT`.
    pub is_negated: bool,
    /// Whether any of it was in quotes.
    pub is_quoted: bool,
}

/// A range with inclusive bounds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Range {
    /// The lowest value.
    pub min: Option<i64>,
    /// The highest value.
    pub max: Option<i64>,
}

fn invalid(message: impl Into<String>) -> Error {
    Error::invalid("Search", "q", message)
}

/// Splits a query into terms. It refuses `OR` and negated groups, so parentheses have no effect.
pub fn parse(query: &str) -> Result<Vec<Term>> {
    if query.len() > MAX_QUERY_BYTES || query.contains('\0') {
        return Err(invalid(format!(
            "the query must be text of at most {MAX_QUERY_BYTES} bytes"
        )));
    }
    let (mut terms, mut is_negated) = (Vec::new(), false);
    for word in split_unquoted(query, char::is_whitespace) {
        let bare = word.trim_start_matches('(');
        if (is_negated && word.starts_with('('))
            || bare.starts_with("-(")
            || bare.starts_with("NOT(")
        {
            return Err(invalid("this server does not support negated groups"));
        }
        let unopened = bare
            .matches(')')
            .count()
            .saturating_sub(bare.matches('(').count());
        match (0..unopened).fold(bare, |word, _| word.strip_suffix(')').unwrap_or(word)) {
            "" | "AND" => {}
            "OR" => return Err(invalid("this server does not support the operator OR")),
            "NOT" => is_negated = !is_negated,
            word => terms.push(Term::parse(word, take(&mut is_negated))),
        }
    }
    match terms.len() <= MAX_TERMS {
        true => Ok(terms),
        false => Err(invalid(format!(
            "the query may have at most {MAX_TERMS} terms"
        ))),
    }
}

fn split_unquoted(text: &str, is_separator: fn(char) -> bool) -> impl Iterator<Item = &str> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    let parts = text.split(move |character| {
        is_quoted ^= character == '"' && !is_escaped;
        is_escaped = is_quoted && character == '\\' && !is_escaped;
        !is_quoted && is_separator(character)
    });
    parts.filter(|part| !part.is_empty())
}

fn unquote(text: &str) -> String {
    let (mut plain, mut is_quoted, mut characters) = (String::new(), false, text.chars());
    while let Some(character) = characters.next() {
        match character {
            '"' => is_quoted = !is_quoted,
            '\\' if is_quoted => plain.extend(characters.next()),
            _ => plain.push(character),
        }
    }
    plain
}

impl Term {
    fn parse(word: &str, follows_not: bool) -> Self {
        let negated = word
            .strip_prefix('-')
            .filter(|rest| !rest.is_empty() && !rest.starts_with('-'));
        let word = negated.unwrap_or(word);
        // `fix:`, `std::io` and URLs are words.
        let qualified = word.split_once(':').filter(|(name, value)| {
            !name.is_empty()
                && name
                    .bytes()
                    .all(|byte| byte.is_ascii_alphabetic() || b"-_".contains(&byte))
                && !value.is_empty()
                && !value.starts_with(':')
                && !value.starts_with("//")
        });
        let value = qualified.map_or(word, |(_, value)| value);
        Self {
            qualifier: qualified.map(|(name, _)| name.to_ascii_lowercase()),
            value: unquote(value),
            values: split_unquoted(value, |character| character == ',')
                .map(unquote)
                .collect(),
            is_negated: follows_not != negated.is_some(),
            is_quoted: value.contains('"'),
        }
    }

    /// Returns the 422 for a term that this server cannot obey.
    pub fn unsupported(&self) -> Error {
        let sign = if self.is_negated { "-" } else { "" };
        let name = self.qualifier.as_ref().map(|name| format!("{name}:"));
        let (name, value) = (name.unwrap_or_default(), &self.value);
        invalid(format!(
            "this server does not support the search term `{sign}{name}{value}`"
        ))
    }

    /// Parses the value as a range of numbers, such as `5`, `>=5` or `5..*`.
    pub fn numbers(&self) -> Result<Range> {
        let range = Range::parse(&self.value, |text| {
            text.parse().ok().map(|number| (number, number))
        });
        range.ok_or_else(|| invalid(format!("`{}` is not a number or a range", self.value)))
    }

    /// Parses the value as a range of seconds since the Unix epoch. A date stands for its whole day.
    pub fn times(&self) -> Result<Range> {
        let range = Range::parse(&self.value, |text| {
            let Time(start) = Time::parse(text)?;
            let length = if text.contains(':') {
                1
            } else {
                SECONDS_PER_DAY
            };
            Some((start, start + length - 1))
        });
        range.ok_or_else(|| invalid(format!("`{}` is not a date, a time or a range", self.value)))
    }
}

impl Range {
    /// Parses a range. `span` returns the first and the last value that a bound stands for.
    fn parse(text: &str, span: fn(&str) -> Option<(i64, i64)>) -> Option<Self> {
        let bound = text.trim_start_matches(['<', '>', '=']);
        let (min, max) = match &text[..text.len() - bound.len()] {
            ">=" => (Some(span(bound)?.0), None),
            ">" => (Some(span(bound)?.1.checked_add(1)?), None),
            "<=" => (None, Some(span(bound)?.1)),
            "<" => (None, Some(span(bound)?.0.checked_sub(1)?)),
            "" => match text.split_once("..").unwrap_or((text, text)) {
                ("*", end) => (None, Some(span(end)?.1)),
                (start, "*") => (Some(span(start)?.0), None),
                (start, end) => (Some(span(start)?.0), Some(span(end)?.1)),
            },
            _ => return None,
        };
        Some(Self { min, max })
    }
}
