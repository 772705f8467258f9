//! The values of expressions and contexts.

use std::sync::Arc;

use indexmap::IndexMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The properties of an object, in the order in which they were written.
pub type Object = IndexMap<String, Value>;

/// A JSON-like value that is cheap to clone. `==` compares contents, unlike the operator of
/// expressions. Serializing and deserializing keep the order of properties.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Value {
    /// No value.
    #[default]
    Null,
    /// A boolean.
    Bool(bool),
    /// A number. A whole one is serialized without a fraction.
    Number(f64),
    /// A string.
    String(Arc<str>),
    /// An array.
    Array(Arc<Vec<Value>>),
    /// An object.
    Object(Arc<Object>),
}

impl Value {
    /// Creates an object.
    pub fn object<K: Into<String>, V: Into<Self>>(items: impl IntoIterator<Item = (K, V)>) -> Self {
        let items = items.into_iter().map(|(k, v)| (k.into(), v.into()));
        Self::Object(Arc::new(items.collect()))
    }

    /// Creates an array.
    pub fn array<V: Into<Self>>(items: impl IntoIterator<Item = V>) -> Self {
        Self::Array(Arc::new(items.into_iter().map(Into::into).collect()))
    }

    /// Returns a property by its name in any letter case, or null.
    pub fn get(&self, _name: &str) -> &Self {
        unimplemented!()
    }

    /// Sets a property, replacing one whose name differs only in case. Any other value becomes an
    /// object first.
    pub fn set(&mut self, _name: &str, _value: impl Into<Self>) {
        unimplemented!()
    }

    /// Returns the properties of an object, and nothing for other values.
    pub fn entries(&self) -> impl Iterator<Item = (&String, &Self)> {
        let object = match self {
            Self::Object(object) => Some(object.iter()),
            _ => None,
        };
        object.into_iter().flatten()
    }

    /// Returns the items of an array, nothing for null, and any other value as the only item.
    pub fn items(&self) -> &[Self] {
        match self {
            Self::Array(items) => items,
            Self::Null => &[],
            other => std::slice::from_ref(other),
        }
    }

    /// Returns whether it is null.
    pub fn is_null(&self) -> bool {
        matches!(self, Self::Null)
    }

    /// Converts it to a boolean as `if` does.
    pub fn is_truthy(&self) -> bool {
        unimplemented!()
    }

    /// Converts it to a number as comparisons do; the result may be NaN.
    pub fn to_number(&self) -> f64 {
        unimplemented!()
    }

    /// Converts it to a string as `${{ }}` does: null is empty.
    pub fn to_text(&self) -> String {
        unimplemented!()
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::String(text.into())
    }
}

impl From<String> for Value {
    fn from(text: String) -> Self {
        Self::String(text.into())
    }
}

impl From<bool> for Value {
    fn from(value: bool) -> Self {
        Self::Bool(value)
    }
}

impl From<f64> for Value {
    fn from(number: f64) -> Self {
        Self::Number(number)
    }
}

impl From<serde_json::Value> for Value {
    fn from(_json: serde_json::Value) -> Self {
        unimplemented!()
    }
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, _serializer: S) -> Result<S::Ok, S::Error> {
        unimplemented!()
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(_deserializer: D) -> Result<Self, D::Error> {
        unimplemented!()
    }
}
