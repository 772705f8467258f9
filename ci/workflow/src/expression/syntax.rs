//! Parses an expression into a tree.

use std::cmp::Ordering;

use super::functions::Function;
use super::{ExpressionError, MAX_DEPTH, MAX_LENGTH, fail};
use crate::Value;
use crate::value::parse_number;

/// The deepest nesting in the source, where parentheses count too.
const MAX_NESTING: usize = 2 * MAX_DEPTH;

/// The binary operators with their precedence. Each comes before its own prefixes.
const OPERATORS: [(&str, u8, Kind); 8] = [
    ("||", 1, Kind::Or),
    ("&&", 2, Kind::And),
    ("==", 3, Kind::Compare(Ordering::is_eq)),
    ("!=", 3, Kind::NotEqual),
    ("<=", 4, Kind::Compare(Ordering::is_le)),
    (">=", 4, Kind::Compare(Ordering::is_ge)),
    ("<", 4, Kind::Compare(Ordering::is_lt)),
    (">", 4, Kind::Compare(Ordering::is_gt)),
];

/// The precedence of `!`.
const UNARY: u8 = 5;

/// A node of the tree.
#[derive(Clone, Debug)]
pub(super) struct Term {
    pub(super) kind: Kind,
    pub(super) operands: Vec<Term>,
    depth: usize,
}

/// The operation of a [`Term`].
#[derive(Clone, Debug)]
pub(super) enum Kind {
    Literal(Value),
    Context(String),
    Call(&'static Function),
    /// `a.b` or `a[b]`.
    Index,
    /// `a.*` or `a[*]`.
    Wildcard,
    Not,
    /// A chain of `&&`, which counts as one level however long it is.
    And,
    /// A chain of `||`.
    Or,
    /// A comparison that is false for values without an order.
    Compare(fn(Ordering) -> bool),
    NotEqual,
}

type Parsed = Result<Term, ExpressionError>;

impl Term {
    fn new(kind: Kind, operands: Vec<Self>) -> Parsed {
        let mut term = Self {
            kind,
            operands: Vec::new(),
            depth: 1,
        };
        for operand in operands {
            term.push(operand)?;
        }
        Ok(term)
    }

    fn literal(value: impl Into<Value>) -> Parsed {
        Self::new(Kind::Literal(value.into()), Vec::new())
    }

    fn continues(&self, kind: &Kind) -> bool {
        matches!(
            (&self.kind, kind),
            (Kind::And, Kind::And) | (Kind::Or, Kind::Or)
        )
    }

    fn push(&mut self, operand: Self) -> Result<(), ExpressionError> {
        if self.continues(&operand.kind) {
            self.depth = self.depth.max(operand.depth);
            self.operands.extend(operand.operands);
        } else {
            self.depth = self.depth.max(operand.depth + 1);
            self.operands.push(operand);
        }
        if self.depth > MAX_DEPTH {
            too_deep()
        } else {
            Ok(())
        }
    }

    /// Returns this term and all inside it, from left to right.
    pub(super) fn terms(&self) -> impl Iterator<Item = &Self> {
        let mut pending = vec![self];
        std::iter::from_fn(move || {
            let term = pending.pop()?;
            pending.extend(term.operands.iter().rev());
            Some(term)
        })
    }
}

fn too_deep<T>() -> Result<T, ExpressionError> {
    fail(format!(
        "the expression is nested more than {MAX_DEPTH} levels deep"
    ))
}

/// Parses an expression. An empty one is null.
pub(super) fn parse(source: &str) -> Parsed {
    if source.chars().count() > MAX_LENGTH {
        return fail(format!(
            "the expression is longer than {MAX_LENGTH} characters"
        ));
    }
    let mut parser = Parser {
        source,
        rest: source.trim(),
        nesting: 0,
    };
    if parser.rest.is_empty() {
        return Term::literal(Value::Null);
    }
    let term = parser.expression(0)?;
    if parser.rest.is_empty() {
        Ok(term)
    } else {
        parser.unexpected()
    }
}

struct Parser<'a> {
    source: &'a str,
    /// The unread part, which never starts or ends with white space.
    rest: &'a str,
    nesting: usize,
}

impl<'a> Parser<'a> {
    /// Parses operands that are joined by operators of at least this precedence.
    fn expression(&mut self, precedence: u8) -> Parsed {
        self.nesting += 1;
        if self.nesting > MAX_NESTING {
            return too_deep();
        }
        let mut left = if self.eat("!") {
            Term::new(Kind::Not, vec![self.expression(UNARY)?])?
        } else {
            self.operand()?
        };
        while let Some((_, level, kind)) = OPERATORS
            .into_iter()
            .find(|(symbol, level, _)| *level >= precedence && self.eat(symbol))
        {
            let right = self.expression(level + 1)?;
            if left.continues(&kind) {
                left.push(right)?;
            } else {
                left = Term::new(kind, vec![left, right])?;
            }
        }
        self.nesting -= 1;
        Ok(left)
    }

    fn operand(&mut self) -> Parsed {
        let term = if self.eat("(") {
            let term = self.expression(0)?;
            self.expect(")")?;
            term
        } else if self.rest.starts_with('\'') {
            return self.string();
        } else if let Some(literal) = self.literal() {
            return Term::literal(literal);
        } else {
            self.context_or_call()?
        };
        self.accesses(term)
    }

    /// Parses the properties, indexes and wildcards after a term.
    fn accesses(&mut self, mut term: Term) -> Parsed {
        loop {
            let is_bracket = self.eat("[");
            if !is_bracket && !self.eat(".") {
                return Ok(term);
            }
            term = if self.eat("*") {
                Term::new(Kind::Wildcard, vec![term])?
            } else if is_bracket {
                Term::new(Kind::Index, vec![term, self.expression(0)?])?
            } else {
                Term::new(Kind::Index, vec![term, Term::literal(self.name()?)?])?
            };
            if is_bracket {
                self.expect("]")?;
            }
        }
    }

    fn context_or_call(&mut self) -> Parsed {
        let name = self.name()?;
        if !self.eat("(") {
            let name = name.to_ascii_lowercase();
            let name = if name == "gitea" {
                "github".to_owned()
            } else {
                name
            };
            return Term::new(Kind::Context(name), Vec::new());
        }
        let mut arguments = Vec::new();
        while !self.eat(")") {
            if !arguments.is_empty() {
                self.expect(",")?;
            }
            arguments.push(self.expression(0)?);
        }
        Term::new(
            Kind::Call(Function::find(name, arguments.len())?),
            arguments,
        )
    }

    fn string(&mut self) -> Parsed {
        let mut parts = Vec::new();
        while let Some(rest) = self.rest.strip_prefix('\'') {
            let Some((part, rest)) = rest.split_once('\'') else {
                return self.error("a string is not closed");
            };
            parts.push(part);
            self.rest = rest;
        }
        self.advance(0);
        Term::literal(parts.join("'"))
    }

    fn literal(&mut self) -> Option<Value> {
        let word = self.word();
        let value = match word {
            "null" => Value::Null,
            "true" => Value::Bool(true),
            "false" => Value::Bool(false),
            "NaN" => Value::Number(f64::NAN),
            _ => Value::Number(parse_number(word)?),
        };
        self.advance(word.len());
        Some(value)
    }

    fn name(&mut self) -> Result<&'a str, ExpressionError> {
        let word = self.word();
        let is_valid = word.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
            && word
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || c == '_' || c == '-');
        if !is_valid {
            return self.unexpected();
        }
        self.advance(word.len());
        Ok(word)
    }

    /// Returns the text up to the next punctuation or space. A dot does not end a number.
    fn word(&self) -> &'a str {
        let is_number = self
            .rest
            .starts_with(|c| matches!(c, '0'..='9' | '+' | '-' | '.'));
        let is_end = |c: char| match c {
            '(' | ')' | '[' | ']' | ',' | '!' | '<' | '>' | '=' | '&' | '|' => true,
            '.' => !is_number,
            _ => c.is_whitespace(),
        };
        self.rest.split(is_end).next().unwrap_or_default()
    }

    fn advance(&mut self, bytes: usize) {
        self.rest = self.rest[bytes..].trim_start();
    }

    fn eat(&mut self, symbol: &str) -> bool {
        let is_next = self.rest.starts_with(symbol);
        if is_next {
            self.advance(symbol.len());
        }
        is_next
    }

    fn expect(&mut self, symbol: &str) -> Result<(), ExpressionError> {
        if self.eat(symbol) {
            Ok(())
        } else {
            self.unexpected()
        }
    }

    fn unexpected<T>(&self) -> Result<T, ExpressionError> {
        let length = self.word().chars().count().clamp(1, 40);
        match self.rest.chars().next() {
            None => self.error("unexpected end"),
            Some('"') => self.error("strings need single quotes, but there is `\"`"),
            Some(_) => self.error(&format!("unexpected `{:.length$}`", self.rest)),
        }
    }

    fn error<T>(&self, cause: &str) -> Result<T, ExpressionError> {
        let source = self.source.trim();
        let position = source.chars().count() - self.rest.chars().count() + 1;
        fail(format!(
            "{cause} at character {position} of the expression `{source:.200}`"
        ))
    }
}
