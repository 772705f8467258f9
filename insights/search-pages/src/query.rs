//! Splits a query into terms, to decide where it searches and which kinds can have results.
//!
//! Code search and the tracker parse their own terms again, so each term keeps its text as typed.

use std::mem::take;

use frontend_ui::error::PageError;
use http::StatusCode;

use crate::kind::Kind;
use crate::limits::{QUERY_CHARS, QUERY_TERMS};

/// The qualifiers that name an owner.
const OWNER_QUALIFIERS: [&str; 3] = ["org", "user", "owner"];

/// A word, a phrase, a regular expression, an operator or a qualifier.
#[derive(Clone, Debug)]
pub(crate) struct Term {
    /// The term as typed.
    pub(crate) raw: String,
    /// The qualifier's name in lower case; empty for other terms.
    pub(crate) name: String,
    /// The word, or the qualifier's value, without quotes.
    pub(crate) value: String,
    /// Whether it follows `-` or `NOT`.
    pub(crate) is_negated: bool,
}

/// The terms of a query.
#[derive(Clone, Debug)]
pub(crate) struct Query(pub(crate) Vec<Term>);

/// Returns the error for a query that the visitor must correct.
pub(crate) fn invalid(message: impl Into<String>) -> PageError {
    PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message)
}

/// Joins terms as they were typed.
pub(crate) fn join<'a>(terms: impl IntoIterator<Item = &'a Term>) -> String {
    Vec::from_iter(terms.into_iter().map(|term| term.raw.as_str())).join(" ")
}

impl Query {
    pub(crate) fn parse(text: &str) -> Result<Self, PageError> {
        if text.chars().count() > QUERY_CHARS {
            let message = format!("A search has at most {QUERY_CHARS} characters.");
            return Err(invalid(message));
        }
        let text = text.replace(|c: char| c.is_control() && c != '\t', " ");
        let (mut terms, mut rest) = (Vec::<Term>::new(), text.trim());
        while !rest.is_empty() {
            let (raw, after) = rest.split_at(term_length(rest));
            let mut term = Term::parse(raw);
            if !raw.starts_with('(') && terms.pop_if(|last| last.raw == "NOT").is_some() {
                (term.raw, term.is_negated) = (format!("NOT {raw}"), !term.is_negated);
            }
            terms.push(term);
            rest = after.trim_start();
        }
        if terms.len() > QUERY_TERMS {
            let message = format!("A search has at most {QUERY_TERMS} words and qualifiers.");
            return Err(invalid(message));
        }
        Ok(Self(terms))
    }

    /// Returns the words and phrases that a result must have.
    pub(crate) fn words(&self) -> impl Iterator<Item = &Term> {
        let is_word =
            |term: &&Term| term.name.is_empty() && !term.is_negated && !term.is_operator();
        self.0.iter().filter(is_word)
    }

    /// Returns the only word or phrase.
    pub(crate) fn only_word(&self) -> Option<&Term> {
        self.words().next().filter(|_| self.words().count() == 1)
    }

    /// Returns the terms that do not name the scope.
    pub(crate) fn unscoped(&self) -> impl Iterator<Item = &Term> {
        self.0.iter().filter(|term| !term.is_scope())
    }

    /// Returns whether it has operators or groups, so that a qualifier may limit only a part of it.
    pub(crate) fn is_compound(&self) -> bool {
        let is_syntax = |term: &Term| term.is_operator() || term.raw.starts_with('(');
        self.0.iter().any(is_syntax)
    }

    /// Returns whether it is one letter or digit, which nearly every text contains.
    pub(crate) fn is_one_letter(&self) -> bool {
        self.unscoped().count() == 1 && self.only_word().is_some_and(|word| word.value.len() == 1)
    }
}

/// Returns the bytes of the term at the start of a text. Spaces within quotes, or within the slashes
/// of a regular expression, do not end it.
fn term_length(text: &str) -> usize {
    let (mut is_quoted, mut is_escaped) = (false, false);
    let start = regex_length(text).unwrap_or(0);
    let end = text[start..].find(|c: char| {
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        c.is_whitespace() && !is_quoted
    });
    end.map_or(text.len(), |end| start + end)
}

/// Returns the bytes of the regular expression at the start of a text, with its slashes and its sign.
fn regex_length(text: &str) -> Option<usize> {
    let body = text.strip_prefix('-').unwrap_or(text).strip_prefix('/')?;
    let (mut is_escaped, mut is_in_class) = (false, false);
    let end = body.find(|character| {
        match character {
            _ if take(&mut is_escaped) => {}
            '\\' => is_escaped = true,
            '[' | ']' => is_in_class = character == '[',
            _ => return character == '/' && !is_in_class,
        }
        false
    });
    let end = end.or_else(|| body.rfind('/').filter(|_| is_in_class))?;
    let rest = &body[end + 1..];
    let is_whole = rest.chars().next().is_none_or(char::is_whitespace);
    (end > 0 && is_whole).then_some(text.len() - rest.len())
}

fn unquote(text: &str) -> String {
    match text.strip_prefix('"') {
        Some(rest) => {
            let inner = rest.strip_suffix('"').unwrap_or(rest);
            inner.replace("\\\"", "\"").replace("\\\\", "\\")
        }
        None => text.to_owned(),
    }
}

impl Term {
    fn parse(raw: &str) -> Self {
        let bare = raw.trim_start_matches('(');
        let (name, value) = bare.split_once(':').unwrap_or_default();
        let name = name.strip_prefix('-').unwrap_or(name).to_ascii_lowercase();
        let is_known = name == "repo"
            || OWNER_QUALIFIERS.contains(&name.as_str())
            || Kind::ALL.iter().any(|kind| kind.has_qualifier(&name));
        // `fix:` and `path::join` are words.
        let is_qualifier = is_known && !value.is_empty() && !value.starts_with(':');
        // `--force` and `->next` are words.
        let starts_word = |c: char| c.is_alphanumeric() || "_\"/(".contains(c);
        let negated = raw
            .strip_prefix('-')
            .filter(|it| it.starts_with(starts_word));
        Self {
            raw: raw.to_owned(),
            name: if is_qualifier { name } else { String::new() },
            value: unquote(match is_qualifier {
                true => value.trim_end_matches(')'),
                false => negated.unwrap_or(raw),
            }),
            is_negated: negated.is_some() || (is_qualifier && bare.starts_with('-')),
        }
    }

    /// Returns whether it names one repository or owner. Only code search knows patterns of names.
    pub(crate) fn is_scope(&self) -> bool {
        let slashes = match self.name.as_str() {
            "repo" => 1,
            name if OWNER_QUALIFIERS.contains(&name) => 0,
            _ => return false,
        };
        !self.value.contains('*') && self.value.matches('/').count() == slashes
    }

    pub(crate) fn is_operator(&self) -> bool {
        ["AND", "OR", "NOT"].contains(&self.raw.as_str())
    }

    pub(crate) fn is_regex(&self) -> bool {
        regex_length(self.raw.trim_start_matches("NOT ")).is_some()
    }

    /// Returns whether it is `is:VALUE` or `type:VALUE`.
    pub(crate) fn is_type(&self, value: &str) -> bool {
        ["is", "type"].contains(&self.name.as_str()) && self.value.eq_ignore_ascii_case(value)
    }
}
