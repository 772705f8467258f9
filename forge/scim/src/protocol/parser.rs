//! Parsing filters and attribute paths against a schema.

use frontend_core::time::parse_rfc3339;
use serde_json::Value;

use crate::error::{Result, ScimError};
use crate::limits::FILTER_TERMS;
use crate::protocol::attributes::{Attribute, ENTERPRISE, Kind, Type};
use crate::protocol::document::normalize_item;
use crate::protocol::filter::{Filter, Operator, Step};

type Scope = &'static [Attribute];

pub(crate) fn parse_filter(kind: Kind, text: &str) -> Result<Filter> {
    let mut parser = Parser {
        kind,
        rest: text,
        terms: 0,
    };
    let filter = parser.disjunction(kind.attributes());
    parser.finish(filter, "invalidFilter")
}

pub(super) fn parse_path(kind: Kind, text: &str) -> Result<Vec<Step>> {
    let mut parser = Parser {
        kind,
        rest: text,
        terms: 0,
    };
    let path = parser.path(kind.attributes());
    parser.finish(path, "invalidPath")
}

/// Removes a prefix in any letter case.
pub(super) fn strip_prefix<'a>(text: &'a str, prefix: &str) -> Option<&'a str> {
    let (start, rest) = text.split_at_checked(prefix.len())?;
    start.eq_ignore_ascii_case(prefix).then_some(rest)
}

#[derive(Clone, Copy)]
struct Parser<'a> {
    kind: Kind,
    rest: &'a str,
    terms: usize,
}

impl<'a> Parser<'a> {
    fn finish<T>(self, result: Result<T>, scim_type: &'static str) -> Result<T> {
        match result {
            Ok(_) if !self.rest.trim().is_empty() => {
                Err(self.expected("the end").with_type(scim_type))
            }
            result => result.map_err(|error| error.with_type(scim_type)),
        }
    }

    fn expected(&self, what: &str) -> ScimError {
        ScimError::invalid(format!("expected {what} at \"{:.40}\"", self.rest.trim()))
    }

    fn eat(&mut self, prefix: &str) -> bool {
        let rest = strip_prefix(self.rest.trim_start(), prefix);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    /// Reads up to a space or one of the delimiters.
    fn word(&mut self, delimiters: &str) -> &'a str {
        let text = self.rest.trim_start();
        let end = text.find(|c: char| c.is_whitespace() || delimiters.contains(c));
        let (word, rest) = text.split_at(end.unwrap_or(text.len()));
        self.rest = rest;
        word
    }

    fn keyword(&mut self, keyword: &str) -> bool {
        let mut ahead = *self;
        let is_next = ahead.word("()]\"").eq_ignore_ascii_case(keyword);
        if is_next {
            *self = ahead;
        }
        is_next
    }

    fn disjunction(&mut self, scope: Scope) -> Result<Filter> {
        let mut filter = self.conjunction(scope)?;
        while self.keyword("or") {
            filter = Filter::Or(Box::new([filter, self.conjunction(scope)?]));
        }
        Ok(filter)
    }

    fn conjunction(&mut self, scope: Scope) -> Result<Filter> {
        let mut filter = self.term(scope)?;
        while self.keyword("and") {
            filter = Filter::And(Box::new([filter, self.term(scope)?]));
        }
        Ok(filter)
    }

    fn enclosed(&mut self, scope: Scope, end: &str) -> Result<Filter> {
        let filter = self.disjunction(scope)?;
        match self.eat(end) {
            true => Ok(filter),
            false => Err(self.expected(end)),
        }
    }

    fn term(&mut self, scope: Scope) -> Result<Filter> {
        self.terms += 1;
        if self.terms > FILTER_TERMS {
            return Err(ScimError::invalid(format!(
                "a filter has at most {FILTER_TERMS} terms"
            )));
        }
        if self.keyword("not") {
            return Ok(Filter::Not(Box::new(self.term(scope)?)));
        }
        if self.eat("(") {
            return self.enclosed(scope, ")");
        }
        let path = self.path(scope)?;
        if self.keyword("pr") || path.last().is_some_and(|step| step.filter.is_some()) {
            return Ok(Filter::Present(path));
        }
        self.comparison(path)
    }

    fn comparison(&mut self, mut path: Vec<Step>) -> Result<Filter> {
        let operators = [
            ("eq", Operator::Equal),
            ("ne", Operator::NotEqual),
            ("co", Operator::Contains),
            ("sw", Operator::StartsWith),
            ("ew", Operator::EndsWith),
            ("gt", Operator::Greater),
            ("ge", Operator::AtLeast),
            ("lt", Operator::Less),
            ("le", Operator::AtMost),
        ];
        let found = operators.into_iter().find(|(name, _)| self.keyword(name));
        let (name, operator) = found.ok_or_else(|| self.expected("an operator"))?;
        // A complex attribute is compared by its value.
        let mut attribute = path[path.len() - 1].attribute;
        if let Some(value) = Attribute::find(attribute.children(), "value") {
            attribute = value;
            path.push(Step::new(value));
        }
        let operand = normalize_item(attribute, &self.literal()?)?;
        let is_comparable = match attribute.data_type {
            Type::Boolean => matches!(operator, Operator::Equal | Operator::NotEqual),
            Type::Time => operand.as_str().and_then(parse_rfc3339).is_some(),
            _ => !operand.is_null(),
        };
        match operator {
            Operator::Equal if operand.is_null() => {
                Ok(Filter::Not(Box::new(Filter::Present(path))))
            }
            Operator::NotEqual if operand.is_null() => Ok(Filter::Present(path)),
            _ if is_comparable => Ok(Filter::Compare(path, operator, operand)),
            _ => Err(ScimError::invalid(format!(
                "{} cannot be compared by {name} {operand}",
                attribute.name
            ))),
        }
    }

    /// Reads a JSON string, or a bare word as text.
    fn literal(&mut self) -> Result<Value> {
        if !self.rest.trim_start().starts_with('"') {
            return match self.word(")]") {
                "" => Err(self.expected("a value")),
                "null" => Ok(Value::Null),
                word => Ok(word.into()),
            };
        }
        let mut stream = serde_json::Deserializer::from_str(self.rest).into_iter::<Value>();
        let Some(Ok(value)) = stream.next() else {
            return Err(self.expected("a JSON string"));
        };
        self.rest = &self.rest[stream.byte_offset()..];
        Ok(value)
    }

    fn path(&mut self, mut scope: Scope) -> Result<Vec<Step>> {
        let mut path = Vec::new();
        self.eat(&format!("{}:", self.kind.urn()));
        if let Some(extension) = Attribute::find(scope, ENTERPRISE) {
            let is_qualified = self.eat(ENTERPRISE);
            if is_qualified && !self.eat(":") {
                return Ok(vec![Step::new(extension)]);
            }
            // Entra ID names `manager` without the extension.
            let mut ahead = *self;
            if is_qualified || Attribute::find(extension.children(), ahead.word(".[")).is_some() {
                path.push(Step::new(extension));
                scope = extension.children();
            }
        }
        loop {
            let start = *self;
            let attribute = Attribute::find(scope, self.word(".[]()"));
            let mut step = Step::new(attribute.ok_or_else(|| start.expected("a known attribute"))?);
            scope = step.attribute.children();
            if step.attribute.is_list && self.eat("[") {
                step.filter = Some(self.enclosed(scope, "]")?);
            }
            path.push(step);
            if !self.eat(".") {
                return Ok(path);
            }
        }
    }
}
