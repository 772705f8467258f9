//! The query language, which `docs/search.md` describes.

mod error;
mod filter;
mod parse;
mod pattern;
mod token;

pub use error::QueryError;
pub(crate) use pattern::Pattern;

use crate::{Source, Symbol};

/// The target of terms without a qualifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// The content and the path.
    Code,
    /// The path.
    Paths,
    /// The whole name of a definition, in the same case.
    Symbol,
    /// The start of a definition's name.
    SymbolPrefix,
}

/// A parsed query.
#[derive(Debug)]
pub struct Query {
    pub(crate) mode: Mode,
    pub(crate) root: Expression,
    pub(crate) conditions: Vec<Condition>,
}

#[derive(Debug)]
pub(crate) enum Expression {
    And(Vec<Expression>),
    Or(Vec<Expression>),
    Not(Box<Expression>),
    /// An index into [`Query::conditions`].
    Condition(usize),
}

#[derive(Debug)]
pub(crate) enum Condition {
    Text(Term),
    /// `owner/name`, or only the name.
    Repository(String),
    RepositoryPattern(Pattern),
    Owner(String),
    Language(String),
    Fork,
    Archived,
    /// A flag of the file.
    Flag(i64),
}

/// A pattern, and the part of a file that it must match.
#[derive(Debug)]
pub(crate) struct Term {
    pub(crate) field: Field,
    pub(crate) pattern: Pattern,
    /// The text, unless the pattern is a regular expression or a glob.
    pub(crate) literal: Option<String>,
    /// The container that a definition must have.
    pub(crate) container: Option<String>,
    /// Whether it is below an odd number of negations, so that its matches are not shown.
    pub(crate) is_negated: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Field {
    ContentOrPath,
    Content,
    Path,
    Symbol,
}

impl Query {
    /// Parses a query.
    pub fn parse(text: &str, mode: Mode) -> Result<Self, QueryError> {
        parse::parse(text, mode)
    }

    /// Returns the values of its `language:` qualifiers. The caller replaces them by the names
    /// that it stores.
    pub fn languages_mut(&mut self) -> impl Iterator<Item = &mut String> {
        self.conditions.iter_mut().filter_map(|it| match it {
            Condition::Language(name) => Some(name),
            _ => None,
        })
    }

    /// Returns whether its qualifiers allow files of a repository.
    pub fn allows(&self, source: &Source) -> bool {
        let mut decide = |index: usize| Ok::<_, ()>(self.conditions[index].of_source(source));
        self.root.evaluate(&mut decide) != Ok(Some(false))
    }

    /// Returns the terms whose matches are shown, with their indexes.
    pub(crate) fn shown_terms(&self) -> impl Iterator<Item = (usize, &Term)> {
        let conditions = self.conditions.iter().enumerate();
        conditions.filter_map(|(index, condition)| match condition {
            Condition::Text(term) if !term.is_negated => Some((index, term)),
            _ => None,
        })
    }

    /// Returns the conditions that are joined by the outermost AND.
    pub(crate) fn required(&self) -> impl Iterator<Item = &Condition> {
        let parts = match &self.root {
            Expression::And(parts) => parts.as_slice(),
            other => std::slice::from_ref(other),
        };
        parts.iter().filter_map(|part| match part {
            Expression::Condition(index) => Some(&self.conditions[*index]),
            _ => None,
        })
    }
}

impl Expression {
    /// Evaluates it in three-valued logic, in which `None` means unknown.
    pub(crate) fn evaluate<E>(
        &self,
        decide: &mut dyn FnMut(usize) -> Result<Option<bool>, E>,
    ) -> Result<Option<bool>, E> {
        let (parts, deciding) = match self {
            Self::Condition(index) => return decide(*index),
            Self::Not(inner) => return Ok(inner.evaluate(decide)?.map(|value| !value)),
            Self::And(parts) => (parts, false),
            Self::Or(parts) => (parts, true),
        };
        let mut result = Some(!deciding);
        for part in parts {
            match part.evaluate(decide)? {
                Some(value) if value == deciding => return Ok(Some(deciding)),
                Some(_) => {}
                None => result = None,
            }
        }
        Ok(result)
    }
}

impl Condition {
    /// Decides the condition if it is about the repository.
    pub(crate) fn of_source(&self, source: &Source) -> Option<bool> {
        let (owner, name) = source.name.split_once('/').unwrap_or_default();
        Some(match self {
            Self::Repository(wanted) => {
                wanted.eq_ignore_ascii_case(&source.name) || wanted.eq_ignore_ascii_case(name)
            }
            Self::RepositoryPattern(pattern) => pattern.is_match(&source.name),
            Self::Owner(wanted) => wanted.eq_ignore_ascii_case(owner),
            Self::Fork => source.is_fork,
            Self::Archived => source.is_archived,
            Self::Text(_) | Self::Language(_) | Self::Flag(_) => return None,
        })
    }
}

impl Term {
    /// Returns whether a `symbol:` term matches a definition.
    pub(crate) fn matches_symbol(&self, symbol: &Symbol) -> bool {
        let is_inside = |wanted: &String| {
            let mut names = symbol.container.iter().flat_map(|it| it.rsplit(['.', ':']));
            names.any(|name| name.eq_ignore_ascii_case(wanted))
        };
        self.pattern.is_match(&symbol.name) && self.container.as_ref().is_none_or(is_inside)
    }
}
