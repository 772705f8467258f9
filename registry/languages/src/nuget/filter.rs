//! The part of OData's `$filter` that NuGet clients use. Text is compared without regard to case,
//! and empty text is null.

use std::cmp::Ordering;

use registry_protocol::{Error, Result};

use super::names;
use super::v2::Entry;

const MAX_FILTER_BYTES: usize = 4096;
const MAX_DEPTH: usize = 64;

type Test = fn(Ordering) -> bool;

/// The operators that order their operands, as versions if they are any.
static ORDERINGS: [(&str, Test); 4] = [
    ("lt", Ordering::is_lt),
    ("le", Ordering::is_le),
    ("gt", Ordering::is_gt),
    ("ge", Ordering::is_ge),
];

/// A compiled filter.
pub(super) type Condition = Box<dyn Fn(&Entry<'_>) -> bool + Send>;

type Text = Box<dyn Fn(&Entry<'_>) -> String + Send>;

enum Expression {
    Condition(Condition),
    Text(Text),
}

impl Expression {
    fn from_condition(condition: impl Fn(&Entry<'_>) -> bool + Send + 'static) -> Self {
        Self::Condition(Box::new(condition))
    }

    fn from_text(text: impl Fn(&Entry<'_>) -> String + Send + 'static) -> Self {
        Self::Text(Box::new(move |entry| text(entry).to_lowercase()))
    }

    fn condition(self) -> Option<Condition> {
        match self {
            Self::Condition(condition) => Some(condition),
            Self::Text(_) => None,
        }
    }

    fn text(self) -> Option<Text> {
        match self {
            Self::Text(text) => Some(text),
            Self::Condition(_) => None,
        }
    }
}

/// A recursive-descent parser. Its methods return `None` at what they do not understand.
struct Parser<'a> {
    rest: &'a str,
    depth: usize,
}

/// Compiles a filter, or fails with a 400 error.
pub(super) fn parse(filter: &str) -> Result<Condition> {
    if filter.len() > MAX_FILTER_BYTES {
        return Err(Error::invalid(format!(
            "$filter is longer than {MAX_FILTER_BYTES} bytes"
        )));
    }
    let mut parser = Parser {
        rest: filter,
        depth: 0,
    };
    let condition = parser.list("or").and_then(Expression::condition);
    condition
        .filter(|_| parser.rest.trim().is_empty())
        .ok_or_else(|| {
            let read = &filter[..filter.len() - parser.rest.len()];
            let end = &read[read.ceil_char_boundary(read.len().saturating_sub(40))..];
            Error::invalid(format!(
                "this $filter is not supported; it was understood up to {end:?}"
            ))
        })
}

/// Returns the id that a filter starts by requiring, which is how Chocolatey asks for one package.
pub(super) fn only_id(filter: &str) -> Option<String> {
    let (property, rest) = filter.trim_start_matches('(').split_once(" eq '")?;
    let (id, rest) = rest.split_once('\'')?;
    let rest = rest.trim_start_matches(')');
    let mut words = rest.split(|c: char| !c.is_ascii_alphanumeric());
    let is_required = (rest.is_empty() || rest.starts_with(" and "))
        && !words.any(|word| matches!(word, "or" | "false" | "ne"));
    (matches!(property, "Id" | "tolower(Id)") && is_required).then(|| id.to_owned())
}

impl<'a> Parser<'a> {
    /// Splits off a word or a single other character.
    fn peek(&self) -> (&'a str, &'a str) {
        let rest = self.rest.trim_start();
        let end = rest
            .find(|c: char| !c.is_ascii_alphanumeric())
            .unwrap_or(rest.len());
        rest.split_at(if end == 0 {
            rest.chars().next().map_or(0, char::len_utf8)
        } else {
            end
        })
    }

    fn take(&mut self, wanted: &str) -> Option<()> {
        let (token, rest) = self.peek();
        (token == wanted).then(|| self.rest = rest)
    }

    /// Parses operands that are joined by `or`, or by `and`.
    fn list(&mut self, operator: &'static str) -> Option<Expression> {
        let operand = |parser: &mut Self| {
            if operator == "or" {
                parser.list("and")
            } else {
                parser.comparison()
            }
        };
        let first = operand(self)?;
        if self.peek().0 != operator {
            return Some(first);
        }
        let mut operands = vec![first.condition()?];
        while self.take(operator).is_some() {
            operands.push(operand(self)?.condition()?);
        }
        Some(Expression::from_condition(move |entry| match operator {
            "or" => operands.iter().any(|it| it(entry)),
            _ => operands.iter().all(|it| it(entry)),
        }))
    }

    fn comparison(&mut self) -> Option<Expression> {
        let left = self.operand()?;
        if let Some((_, holds)) = ORDERINGS.iter().find(|(name, _)| self.take(name).is_some()) {
            let (a, b) = (left.text()?, self.operand()?.text()?);
            return Some(Expression::from_condition(move |it| {
                holds(names::compare(&a(it), &b(it)))
            }));
        }
        let is_equal = self.take("eq").is_some();
        if !is_equal && self.take("ne").is_none() {
            return Some(left);
        }
        Some(match (left, self.operand()?) {
            (Expression::Text(a), Expression::Text(b)) => {
                Expression::from_condition(move |it| (a(it) == b(it)) == is_equal)
            }
            (Expression::Condition(a), Expression::Condition(b)) => {
                Expression::from_condition(move |it| (a(it) == b(it)) == is_equal)
            }
            _ => return None,
        })
    }

    fn operand(&mut self) -> Option<Expression> {
        self.depth = Some(self.depth + 1).filter(|depth| *depth <= MAX_DEPTH)?;
        let token;
        (token, self.rest) = self.peek();
        let expression = match token {
            "(" => self.list("or").filter(|_| self.take(")").is_some())?,
            "'" => self.literal()?,
            "not" => {
                let condition = self.operand()?.condition()?;
                Expression::from_condition(move |it| !condition(it))
            }
            "tolower" | "toupper" if self.peek().0 == "(" => {
                Expression::Text(self.operand()?.text()?)
            }
            "substringof" => self.call(|part, text| text.contains(part))?,
            "startswith" => self.call(|text, part| text.starts_with(part))?,
            "endswith" => self.call(|text, part| text.ends_with(part))?,
            "true" => Expression::from_condition(|_| true),
            "false" => Expression::from_condition(|_| false),
            "null" => Expression::from_text(|_| String::new()),
            "Id" => Expression::from_text(|it| it.package.name.clone()),
            "Version" | "NormalizedVersion" => {
                Expression::from_text(|it| it.release.version.clone())
            }
            "Title" => Expression::from_text(|it| it.manifest().title.clone()),
            "Description" => Expression::from_text(|it| it.manifest().description.clone()),
            "Authors" => Expression::from_text(|it| it.manifest().authors.clone()),
            "Tags" => Expression::from_text(|it| it.tags()),
            "IsLatestVersion" => Expression::from_condition(|it| it.is_latest),
            "IsAbsoluteLatestVersion" => Expression::from_condition(|it| it.is_absolute_latest),
            "IsPrerelease" => Expression::from_condition(|it| it.is_prerelease()),
            "Listed" => Expression::from_condition(|it| !it.release.is_yanked()),
            "IsApproved" | "IsDownloadCacheAvailable" => {
                let name = token.to_owned();
                Expression::from_condition(move |it| it.manifest().property(&name) == "true")
            }
            "PackageTestResultStatus" => Expression::from_text(|it| {
                it.manifest().property("PackageTestResultStatus").to_owned()
            }),
            _ => return None,
        };
        self.depth -= 1;
        Some(expression)
    }

    /// Parses the rest of a string, in which `''` is a quote.
    fn literal(&mut self) -> Option<Expression> {
        let mut text = String::new();
        loop {
            let (part, rest) = self.rest.split_once('\'')?;
            text += part;
            self.rest = rest.strip_prefix('\'').unwrap_or(rest);
            if self.rest.len() == rest.len() {
                return Some(Expression::from_text(move |_| text.clone()));
            }
            text.push('\'');
        }
    }

    /// Parses the two arguments of a function.
    fn call(&mut self, function: fn(&str, &str) -> bool) -> Option<Expression> {
        let mut argument = |before| self.take(before).and_then(|()| self.operand()?.text());
        let (a, b) = (argument("(")?, argument(",")?);
        self.take(")")?;
        Some(Expression::from_condition(move |it| {
            function(&a(it), &b(it))
        }))
    }
}
