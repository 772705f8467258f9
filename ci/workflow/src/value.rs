//! The values of expressions and contexts.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use indexmap::IndexMap;
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The significant digits of a number that is converted to a string.
const PRECISION: usize = 15;

/// The largest number up to which every integer is exact.
const MAX_EXACT_INTEGER: f64 = (1_u64 << 53) as f64;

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
    pub fn get(&self, name: &str) -> &Self {
        self.property(name).unwrap_or(&Self::Null)
    }

    /// Returns a property by its name in any letter case. The exact spelling has priority.
    pub(crate) fn property(&self, name: &str) -> Option<&Self> {
        let Self::Object(object) = self else {
            return None;
        };
        Some(&object[index_of(object, name)?])
    }

    /// Sets a property, replacing one whose name differs only in case. Any other value becomes an
    /// object first.
    pub fn set(&mut self, name: &str, value: impl Into<Self>) {
        let Self::Object(object) = self else {
            *self = Self::object([(name, value)]);
            return;
        };
        let object = Arc::make_mut(object);
        match index_of(object, name) {
            Some(index) => object[index] = value.into(),
            None => object.extend([(name.to_owned(), value.into())]),
        }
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
        match self {
            Self::Null => false,
            Self::Bool(value) => *value,
            Self::Number(number) => *number != 0.0 && !number.is_nan(),
            Self::String(text) => !text.is_empty(),
            Self::Array(_) | Self::Object(_) => true,
        }
    }

    /// Converts it to a number as comparisons do; the result may be NaN.
    pub fn to_number(&self) -> f64 {
        match self {
            Self::Null => 0.0,
            Self::Bool(value) => f64::from(u8::from(*value)),
            Self::Number(number) => *number,
            Self::String(text) if text.trim().is_empty() => 0.0,
            Self::String(text) => parse_number(text.trim()).unwrap_or(f64::NAN),
            Self::Array(_) | Self::Object(_) => f64::NAN,
        }
    }

    /// Converts it to a string as `${{ }}` does: null is empty.
    pub fn to_text(&self) -> String {
        match self {
            Self::Null => String::new(),
            Self::Bool(value) => value.to_string(),
            Self::Number(number) => format_number(*number),
            Self::String(text) => text.as_ref().to_owned(),
            Self::Array(_) => "Array".to_owned(),
            Self::Object(_) => "Object".to_owned(),
        }
    }

    /// Returns whether it is neither an array nor an object.
    pub fn is_scalar(&self) -> bool {
        !matches!(self, Self::Array(_) | Self::Object(_))
    }

    /// Compares as the operators do: strings in any letter case, arrays and objects by identity, and
    /// different types as numbers.
    pub(crate) fn compare(&self, other: &Self) -> Option<Ordering> {
        match (self, other) {
            (Self::String(a), Self::String(b)) => Some(fold_case(a).cmp(fold_case(b))),
            (Self::Array(a), Self::Array(b)) => Arc::ptr_eq(a, b).then_some(Ordering::Equal),
            (Self::Object(a), Self::Object(b)) => Arc::ptr_eq(a, b).then_some(Ordering::Equal),
            _ => self.to_number().partial_cmp(&other.to_number()),
        }
    }

    /// Returns the error message for a value that does not have the `expected` type. It leaves out the
    /// content, which may be secret.
    pub(crate) fn mismatch(&self, expected: &str) -> String {
        let actual = match self {
            Self::Null => "null",
            Self::Bool(_) => "a boolean",
            Self::Number(_) => "a number",
            Self::String(_) => "a string",
            Self::Array(_) => "an array",
            Self::Object(_) => "an object",
        };
        format!("expected {expected}, but the value is {actual}")
    }
}

fn index_of(object: &Object, name: &str) -> Option<usize> {
    let is_same = |key: &String| fold_case(key).eq(fold_case(name));
    object
        .get_index_of(name)
        .or_else(|| object.keys().position(is_same))
}

/// Converts to upper case character by character. Nothing outside ASCII becomes an ASCII letter.
pub(crate) fn fold_case(text: &str) -> impl Iterator<Item = char> {
    text.chars().map(|c| {
        if c.is_ascii() {
            return c.to_ascii_uppercase();
        }
        let mut upper = c.to_uppercase();
        match (upper.next(), upper.next()) {
            (Some(upper), None) if !upper.is_ascii() => upper,
            _ => c,
        }
    })
}

/// Parses a decimal, hexadecimal or octal number, or `Infinity`.
pub(crate) fn parse_number(text: &str) -> Option<f64> {
    for (prefix, radix) in [("0x", 16), ("0o", 8)] {
        if let Some(digits) = text.strip_prefix(prefix)
            && !digits.starts_with('+')
        {
            return u32::from_str_radix(digits, radix).ok().map(f64::from);
        }
    }
    let unsigned = text.trim_start_matches(['+', '-']);
    let is_number = unsigned == "Infinity" || !unsigned.starts_with(char::is_alphabetic);
    text.parse().ok().filter(|_| is_number)
}

/// Formats a number as GitHub does: rounded, and with an exponent if it is very large or small. Unlike there, a
/// whole number that is stored exactly keeps all its digits, because ids have up to 16.
fn format_number(number: f64) -> String {
    if number == 0.0 {
        return "0".to_owned();
    }
    if number.fract() == 0.0 && number.abs() <= MAX_EXACT_INTEGER {
        return number.to_string();
    }
    let rounded = format!("{number:.*e}", PRECISION - 1);
    let Some((digits, exponent)) = rounded.split_once('e') else {
        return rounded.replace("inf", "Infinity");
    };
    let exponent: i32 = exponent.parse().unwrap_or_default();
    if (-4..PRECISION as i32).contains(&exponent) {
        return rounded.parse().unwrap_or(number).to_string();
    }
    let digits = digits.trim_end_matches('0').trim_end_matches('.');
    format!("{digits}E{exponent:+03}")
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
    fn from(json: serde_json::Value) -> Self {
        match json {
            serde_json::Value::Null => Self::Null,
            serde_json::Value::Bool(value) => value.into(),
            serde_json::Value::Number(number) => number.as_f64().map_or(Self::Null, Self::Number),
            serde_json::Value::String(text) => text.into(),
            serde_json::Value::Array(items) => Self::array(items),
            serde_json::Value::Object(properties) => Self::object(properties),
        }
    }
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => serializer.serialize_unit(),
            Self::Bool(value) => serializer.serialize_bool(*value),
            Self::Number(number) if number.fract() == 0.0 && number.abs() <= MAX_EXACT_INTEGER => {
                serializer.serialize_i64(*number as i64)
            }
            Self::Number(number) => serializer.serialize_f64(*number),
            Self::String(text) => serializer.serialize_str(text),
            Self::Array(items) => serializer.collect_seq(items.iter()),
            Self::Object(object) => serializer.collect_map(object.iter()),
        }
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ValueVisitor)
    }
}

struct ValueVisitor;

impl<'de> Visitor<'de> for ValueVisitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, number: i64) -> Result<Value, E> {
        Ok(Value::Number(number as f64))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Value, E> {
        Ok(Value::Number(number as f64))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Value, E> {
        Ok(number.into())
    }

    fn visit_str<E>(self, text: &str) -> Result<Value, E> {
        Ok(text.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let items = std::iter::from_fn(|| access.next_element().transpose());
        Ok(Value::Array(Arc::new(items.collect::<Result<_, _>>()?)))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let entries = std::iter::from_fn(|| access.next_entry::<String, Value>().transpose());
        Ok(Value::Object(Arc::new(entries.collect::<Result<_, _>>()?)))
    }
}
