//! Builds a query from its tokens. NOT binds tightest, then AND, then OR.

use std::iter::Peekable;
use std::mem::discriminant;
use std::vec::IntoIter;

use regex::escape;

use super::token::{Form, Token, Value, tokenize};
use super::{Condition, Expression, Field, Mode, Pattern, Query, QueryError, Term};
use crate::limits::{MAX_NESTING, MAX_QUERY_BYTES, MAX_REGEX_POSITIONS, MAX_TERMS};
use crate::store::flags;

type Result<T> = std::result::Result<T, QueryError>;

struct Parser {
    tokens: Peekable<IntoIter<Token>>,
    mode: Mode,
    is_case_sensitive: bool,
    is_negated: bool,
    depth: u32,
    /// The positions that further regular expressions may have.
    positions_left: usize,
    conditions: Vec<Condition>,
}

pub(super) fn parse(text: &str, mode: Mode) -> Result<Query> {
    if text.len() > MAX_QUERY_BYTES {
        return Err(QueryError::TooLong);
    }
    let (mut tokens, mut is_case_sensitive) = (Vec::new(), false);
    for token in tokenize(text)? {
        let Token::Term(Some("case"), value) = &token else {
            tokens.push(token);
            continue;
        };
        is_case_sensitive = match value.text.to_ascii_lowercase().as_str() {
            "yes" if tokens.last() != Some(&Token::Not) => true,
            "no" if tokens.last() != Some(&Token::Not) => false,
            _ => return Err(invalid("case", "yes or no, and cannot be negated")),
        };
    }
    if tokens.is_empty() {
        return Err(QueryError::Empty);
    }
    let mut parser = Parser {
        tokens: tokens.into_iter().peekable(),
        mode,
        is_case_sensitive,
        is_negated: false,
        depth: 0,
        positions_left: MAX_REGEX_POSITIONS,
        conditions: Vec::new(),
    };
    let query = Query {
        mode,
        root: parser.alternatives("OR")?,
        conditions: parser.conditions,
    };
    let is_name = |it: &&Condition| match it {
        Condition::Text(term) => term.field == Field::Symbol && term.literal.is_some(),
        _ => false,
    };
    if matches!(mode, Mode::Symbol | Mode::SymbolPrefix)
        && query.required().filter(is_name).count() != 1
    {
        return Err(QueryError::NotOneName);
    }
    Ok(query)
}

fn invalid(qualifier: &str, expected: &'static str) -> QueryError {
    QueryError::InvalidValue {
        qualifier: qualifier.to_owned(),
        expected,
    }
}

fn joined(mut parts: Vec<Expression>, join: fn(Vec<Expression>) -> Expression) -> Expression {
    match parts.len() {
        1 => parts.remove(0),
        _ => join(parts),
    }
}

impl Parser {
    /// Parses operands that OR joins. `operator` is named if the first is missing.
    fn alternatives(&mut self, operator: &str) -> Result<Expression> {
        let mut parts = vec![self.sequence(operator)?];
        while self.tokens.next_if_eq(&Token::Or).is_some() {
            parts.push(self.sequence("OR")?);
        }
        Ok(joined(parts, Expression::Or))
    }

    fn sequence(&mut self, operator: &str) -> Result<Expression> {
        let mut parts = vec![self.operand(operator)?];
        while !matches!(self.tokens.peek(), None | Some(Token::Or | Token::Close)) {
            self.tokens.next_if_eq(&Token::And);
            parts.push(self.operand("AND")?);
        }
        Ok(joined(self.merge_exclusive(parts), Expression::And))
    }

    /// Joins by OR the qualifiers of which a file can have only one value, such as `repo:`.
    fn merge_exclusive(&self, parts: Vec<Expression>) -> Vec<Expression> {
        let mut groups: Vec<(_, Vec<Expression>)> = Vec::new();
        for part in parts {
            let condition = match &part {
                Expression::Condition(index) => Some(&self.conditions[*index]),
                _ => None,
            };
            let is_exclusive = |it: &&Condition| {
                matches!(
                    it,
                    Condition::Repository(_) | Condition::Owner(_) | Condition::Language(_)
                )
            };
            let kind = condition.filter(is_exclusive).map(discriminant);
            match groups.iter_mut().find(|it| kind.is_some() && it.0 == kind) {
                Some((_, group)) => group.push(part),
                None => groups.push((kind, vec![part])),
            }
        }
        let groups = groups.into_iter();
        groups.map(|it| joined(it.1, Expression::Or)).collect()
    }

    fn operand(&mut self, operator: &str) -> Result<Expression> {
        let missing = |operator: &str| QueryError::MissingOperand(operator.to_owned());
        if self.depth > MAX_NESTING {
            return Err(QueryError::TooDeep);
        }
        self.depth += 1;
        let operand = match self.tokens.next() {
            Some(Token::Not) => {
                self.is_negated ^= true;
                let inner = self.operand("NOT")?;
                self.is_negated ^= true;
                Expression::Not(Box::new(inner))
            }
            Some(Token::Open) => {
                let inner = self.alternatives("(")?;
                self.tokens.next().ok_or(QueryError::UnclosedGroup)?;
                inner
            }
            Some(Token::Term(..)) if self.conditions.len() == MAX_TERMS => {
                return Err(QueryError::TooLong);
            }
            Some(Token::Term(qualifier, value)) => {
                let condition = self.condition(qualifier, value)?;
                self.conditions.push(condition);
                Expression::Condition(self.conditions.len() - 1)
            }
            Some(Token::And) => return Err(missing("AND")),
            Some(Token::Or) => return Err(missing("OR")),
            Some(Token::Close) | None => return Err(missing(operator)),
        };
        self.depth -= 1;
        Ok(operand)
    }

    fn condition(&mut self, qualifier: Option<&str>, value: Value) -> Result<Condition> {
        let is_regex = value.form == Form::Regex;
        Ok(match (qualifier, self.mode) {
            (None, Mode::Code) => self.text(Field::ContentOrPath, value)?,
            (None, Mode::Paths) | (Some("path"), _) => self.path(value)?,
            (None, _) | (Some("symbol"), _) => self.symbol(value)?,
            (Some("content"), _) => self.text(Field::Content, value)?,
            (Some("repo"), _) if is_regex => Condition::RepositoryPattern(self.regex(&value.text)?),
            (Some("repo"), _) => Condition::Repository(value.text),
            (Some(name), _) if is_regex => return Err(invalid(name, "no regular expression")),
            (Some("filename"), _) => {
                self.path_pattern(&format!("{}[^/]*$", escape(&value.text)))?
            }
            (Some("extension"), _) => {
                let extension = escape(value.text.trim_start_matches('.'));
                self.path_pattern(&format!(r"\.{extension}$"))?
            }
            (Some("language" | "lang"), _) => Condition::Language(value.text),
            (Some("is"), _) => match value.text.to_ascii_lowercase().as_str() {
                "fork" => Condition::Fork,
                "archived" => Condition::Archived,
                "vendored" => Condition::Flag(flags::VENDORED),
                "generated" => Condition::Flag(flags::GENERATED),
                "test" => Condition::Flag(flags::TEST),
                _ => return Err(invalid("is", "fork, archived, vendored, generated or test")),
            },
            (Some(_), _) => Condition::Owner(value.text),
        })
    }

    fn regex(&mut self, source: &str) -> Result<Pattern> {
        let pattern = Pattern::regex(source, self.is_case_sensitive, self.positions_left)?;
        self.positions_left -= pattern.positions;
        Ok(pattern)
    }

    fn term(&self, field: Field, pattern: Pattern, literal: Option<String>) -> Term {
        Term {
            field,
            pattern,
            literal,
            container: None,
            is_negated: self.is_negated,
        }
    }

    fn text(&mut self, field: Field, value: Value) -> Result<Condition> {
        let (pattern, literal) = match value.form {
            Form::Regex => (self.regex(&value.text)?, None),
            Form::Word | Form::Phrase => {
                let pattern = Pattern::simple(&escape(&value.text), self.is_case_sensitive)?;
                (pattern, Some(value.text))
            }
        };
        Ok(Condition::Text(self.term(field, pattern, literal)))
    }

    fn path(&mut self, value: Value) -> Result<Condition> {
        let is_glob = value.text.contains(['*', '?']) || value.text.starts_with('/');
        match value.form == Form::Word && is_glob {
            true => self.path_pattern(&glob_to_regex(&value.text)),
            false => self.text(Field::Path, value),
        }
    }

    fn path_pattern(&self, source: &str) -> Result<Condition> {
        let pattern = Pattern::simple(source, self.is_case_sensitive)?;
        Ok(Condition::Text(self.term(Field::Path, pattern, None)))
    }

    fn symbol(&mut self, value: Value) -> Result<Condition> {
        if value.form == Form::Regex {
            return self.text(Field::Symbol, value);
        }
        let text = value.text.trim_end_matches("()");
        let mut names = text.rsplit(['.', ':', '#', '\\']);
        let name = names.next().unwrap_or_default();
        if name.is_empty() {
            return Err(QueryError::NotOneName);
        }
        let end = match self.mode {
            Mode::SymbolPrefix => "",
            _ => "$",
        };
        let is_case_sensitive = self.is_case_sensitive || self.mode == Mode::Symbol;
        let pattern = Pattern::simple(&format!("^{}{end}", escape(name)), is_case_sensitive)?;
        Ok(Condition::Text(Term {
            container: names.find(|it| !it.is_empty()).map(str::to_owned),
            ..self.term(Field::Symbol, pattern, Some(name.to_owned()))
        }))
    }
}

/// Translates a glob as GitHub reads it: only a leading slash ties it to the root. A library for
/// globs would not give the syntax tree from which n-grams are chosen.
fn glob_to_regex(glob: &str) -> String {
    let (mut regex, mut rest) = match glob.strip_prefix('/') {
        Some(rest) => ("^".to_owned(), rest),
        None => ("(?:^|/)".to_owned(), glob),
    };
    let wildcards = [
        ("**/", "(?:.*/)?"),
        ("**", ".*"),
        ("*", "[^/]*"),
        ("?", "[^/]"),
    ];
    while let Some(first) = rest.chars().next() {
        let wildcard = wildcards.iter().find(|it| rest.starts_with(it.0));
        let length = wildcard.map_or(first.len_utf8(), |it| it.0.len());
        regex += &wildcard.map_or_else(|| escape(&rest[..length]), |it| it.1.to_owned());
        rest = &rest[length..];
    }
    if glob.contains(['*', '?']) && !glob.ends_with(['*', '/']) {
        regex.push('$');
    }
    regex
}
