//! Parts of a file whose expressions are not evaluated yet.

use indexmap::IndexMap;

use crate::expression::{self, Budget, MAX_RESULT_BYTES, MAX_WORK_BYTES, Segment};
use crate::{Contexts, Error, Position, Value};

static ABSENT: Node = Node {
    position: Position { line: 0, column: 0 },
    kind: NodeKind::Null,
};

/// A YAML node with its aliases resolved. The default is null and stands for a key that is absent.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Node {
    /// Where it starts.
    pub position: Position,
    /// Its content.
    pub kind: NodeKind,
}

/// The content of a [`Node`].
#[derive(Clone, Debug, Default, PartialEq)]
pub enum NodeKind {
    /// Null.
    #[default]
    Null,
    /// A boolean.
    Bool(bool),
    /// A number.
    Number(f64),
    /// A string, which may contain expressions.
    Text(String),
    /// A sequence.
    Sequence(Vec<Node>),
    /// Keys with their values, in the file's order.
    Mapping(Vec<(Node, Node)>),
}

impl Node {
    /// Returns whether it is null or absent.
    pub fn is_null(&self) -> bool {
        self.kind == NodeKind::Null
    }

    /// Returns the value of a key in a mapping, or a null node.
    pub fn get(&self, key: &str) -> &Self {
        let NodeKind::Mapping(pairs) = &self.kind else {
            return &ABSENT;
        };
        let is_key = |node: &Self| matches!(&node.kind, NodeKind::Text(text) if text == key);
        let pair = pairs.iter().find(|(name, _)| is_key(name));
        pair.map_or(&ABSENT, |(_, value)| value)
    }

    /// Returns it as it was written, without evaluating expressions.
    pub fn to_value(&self) -> Value {
        match &self.kind {
            NodeKind::Null => Value::Null,
            NodeKind::Bool(value) => Value::Bool(*value),
            NodeKind::Number(number) => Value::Number(*number),
            NodeKind::Text(text) => text.as_str().into(),
            NodeKind::Sequence(items) => Value::array(items.iter().map(Self::to_value)),
            NodeKind::Mapping(pairs) => {
                let pairs = pairs.iter();
                Value::object(
                    pairs.map(|(key, value)| (key.to_value().to_text(), value.to_value())),
                )
            }
        }
    }

    /// Evaluates every expression in it, in keys too. The size of the result is limited.
    pub fn evaluate(&self, contexts: &Contexts) -> Result<Value, Error> {
        Evaluation::new(contexts).value(self, 0)
    }

    /// Evaluates it to a string, which is empty for null. An array or an object is an error.
    pub fn text(&self, contexts: &Contexts) -> Result<String, Error> {
        scalar_text(&self.evaluate(contexts)?, self.position)
    }

    /// Evaluates it to a boolean; `None` for null. Any other type is an error.
    pub fn boolean(&self, contexts: &Contexts) -> Result<Option<bool>, Error> {
        match self.evaluate(contexts)? {
            Value::Null => Ok(None),
            Value::Bool(value) => Ok(Some(value)),
            other => Err(self.error(other.mismatch("a boolean"))),
        }
    }

    /// Evaluates it to a number; `None` for null. A string that holds a number is converted, and any
    /// other value is an error.
    pub fn number(&self, contexts: &Contexts) -> Result<Option<f64>, Error> {
        let value = self.evaluate(contexts)?;
        let number = match &value {
            Value::Null => return Ok(None),
            Value::Number(number) => *number,
            Value::String(text) if !text.trim().is_empty() => value.to_number(),
            _ => f64::NAN,
        };
        if !number.is_finite() {
            return Err(self.error(value.mismatch("a finite number")));
        }
        Ok(Some(number))
    }

    /// Evaluates it to names with strings, as for `env` and `with`; empty for null.
    pub fn strings(&self, contexts: &Contexts) -> Result<Vec<(String, String)>, Error> {
        let entries = Evaluation::new(contexts).entries(self, 0)?.into_iter();
        entries
            .map(|(name, (value, position))| Ok((name, scalar_text(&value, position)?)))
            .collect()
    }

    /// Creates an error at its position.
    pub(crate) fn error(&self, message: impl Into<String>) -> Error {
        Error::new(self.position, message)
    }

    fn is_insert(&self) -> bool {
        let NodeKind::Text(text) = &self.kind else {
            return false;
        };
        expression::segments(text).is_ok_and(|parts| parts == [Segment::Expression("insert")])
    }
}

fn scalar_text(value: &Value, position: Position) -> Result<String, Error> {
    if !value.is_scalar() {
        return Err(Error::new(position, value.mismatch("a string")));
    }
    Ok(value.to_text())
}

/// The evaluated entries of a mapping, each with the position of its value.
type Entries = IndexMap<String, (Value, Position)>;

/// The evaluation of one node, whose expressions share the limits.
struct Evaluation<'a> {
    contexts: &'a Contexts,
    work: Budget,
    size: Budget,
}

impl<'a> Evaluation<'a> {
    fn new(contexts: &'a Contexts) -> Self {
        Self {
            contexts,
            work: Budget::new(MAX_WORK_BYTES),
            size: Budget::new(MAX_RESULT_BYTES),
        }
    }

    fn value(&mut self, node: &Node, depth: usize) -> Result<Value, Error> {
        let value = match &node.kind {
            NodeKind::Sequence(items) => return self.sequence(items, depth),
            NodeKind::Mapping(_) => {
                let entries = self.entries(node, depth)?.into_iter();
                return Ok(Value::object(
                    entries.map(|(name, (value, _))| (name, value)),
                ));
            }
            NodeKind::Text(text) => {
                expression::interpolate_within(text, self.contexts, &mut self.work)
                    .map_err(|error| node.error(error.0))?
            }
            _ => node.to_value(),
        };
        self.size
            .spend_on(&value, depth)
            .map_err(|error| node.error(error.0))?;
        Ok(value)
    }

    /// Evaluates a sequence. An expression that returns an array is replaced by the array's items.
    fn sequence(&mut self, items: &[Node], depth: usize) -> Result<Value, Error> {
        let mut values = Vec::new();
        for item in items {
            match (&item.kind, self.value(item, depth + 1)?) {
                (NodeKind::Text(_), Value::Array(inner)) => values.extend_from_slice(&inner),
                (_, value) => values.push(value),
            }
        }
        Ok(Value::array(values))
    }

    /// Evaluates a mapping, or an expression that returns an object or null.
    fn entries(&mut self, node: &Node, depth: usize) -> Result<Entries, Error> {
        let NodeKind::Mapping(pairs) = &node.kind else {
            let object = self.value(node, depth)?;
            if !matches!(object, Value::Object(_) | Value::Null) {
                return Err(node.error(object.mismatch("a mapping")));
            }
            let entry =
                |(name, value): (&String, &Value)| (name.clone(), (value.clone(), node.position));
            return Ok(object.entries().map(entry).collect());
        };
        let mut entries = Entries::new();
        for (key, value) in pairs {
            let mut add = |(name, entry): (String, _)| {
                if entries.contains_key(&name) {
                    return Err(key.error(format!("the key `{name:.100}` is already defined")));
                }
                entries.insert(name, entry);
                Ok(())
            };
            if key.is_insert() {
                self.entries(value, depth)?.into_iter().try_for_each(add)?;
            } else {
                let name = scalar_text(&self.value(key, depth)?, key.position)?;
                add((name, (self.value(value, depth + 1)?, value.position)))?;
            }
        }
        Ok(entries)
    }
}
