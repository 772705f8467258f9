//! Parts of a file whose expressions are not evaluated yet.

use crate::{Contexts, Error, Position, Value};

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
    pub fn get(&self, _key: &str) -> &Self {
        unimplemented!()
    }

    /// Returns it as it was written, without evaluating expressions.
    pub fn to_value(&self) -> Value {
        unimplemented!()
    }

    /// Evaluates every expression in it, in keys too. The size of the result is limited.
    pub fn evaluate(&self, _contexts: &Contexts) -> Result<Value, Error> {
        unimplemented!()
    }

    /// Evaluates it to a string, which is empty for null. An array or an object is an error.
    pub fn text(&self, _contexts: &Contexts) -> Result<String, Error> {
        unimplemented!()
    }

    /// Evaluates it to a boolean; `None` for null. Any other type is an error.
    pub fn boolean(&self, _contexts: &Contexts) -> Result<Option<bool>, Error> {
        unimplemented!()
    }

    /// Evaluates it to a number; `None` for null. A value that is no number is an error.
    pub fn number(&self, _contexts: &Contexts) -> Result<Option<f64>, Error> {
        unimplemented!()
    }

    /// Evaluates it to names with strings, as for `env` and `with`; empty for null.
    pub fn strings(&self, _contexts: &Contexts) -> Result<Vec<(String, String)>, Error> {
        unimplemented!()
    }
}
