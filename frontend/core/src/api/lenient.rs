//! A deserializer that reads JSON as leniently as Gitea does.
//!
//! Field names match in any letter case, `null` counts as an absent field, and booleans and numbers
//! may be written as text. No document tree is built, so memory use stays near the input's size.

use std::fmt;

use serde::de::value::MapDeserializer;
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, Error as _, IntoDeserializer, MapAccess,
    SeqAccess, Visitor,
};
use serde_json::Error;
use serde_json::value::RawValue;

use crate::api::ApiError;

/// Deserializes a JSON value. An error names the field, which it calls `noun`.
pub(super) fn deserialize<T: DeserializeOwned>(json: &RawValue, noun: &str) -> Result<T, ApiError> {
    serde_path_to_error::deserialize(Lenient(json)).map_err(|error| invalid(&error, noun))
}

fn invalid(error: &serde_path_to_error::Error<Error>, noun: &str) -> ApiError {
    let cause = error.inner().to_string();
    // The position is relative to the field's value, so it would mislead.
    let cause = match error.inner().line() {
        0 => cause.as_str(),
        _ => cause.rsplit_once(" at line ").map_or("", |(text, _)| text),
    };
    ApiError::invalid(match error.path().iter().next() {
        Some(_) => format!("invalid {noun} `{}`: {cause}", error.path()),
        None => cause.replacen("field", noun, 1),
    })
}

/// Parses a boolean as people and programs write it.
pub(super) fn parse_bool(text: &str) -> Option<bool> {
    match text.trim().to_ascii_lowercase().as_str() {
        "true" | "t" | "1" | "on" | "yes" => Some(true),
        "false" | "f" | "0" | "off" | "no" => Some(false),
        _ => None,
    }
}

#[derive(Clone, Copy)]
struct Lenient<'de>(&'de RawValue);

impl Lenient<'_> {
    fn is_null(self) -> bool {
        self.0.get() == "null"
    }

    /// Returns a string's content, or the JSON text of any other value.
    fn text(self) -> String {
        serde_json::from_str(self.0.get()).unwrap_or_else(|_| self.0.get().to_owned())
    }

    fn integer(self) -> Result<i128, Error> {
        let number = self.text().trim().parse();
        number.map_err(|_| Error::custom("expected a whole number"))
    }
}

macro_rules! integers {
    ($($method:ident $type:ty),*; $visit:ident, $minimum:expr) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            let number = <$type>::try_from(self.integer()?.max($minimum));
            let refusal = |_| Error::custom(format!("the number is too large; the limit is {}", <$type>::MAX));
            visitor.$visit(number.map_err(refusal)?.into())
        })*
    };
}

macro_rules! strict {
    ($($method:ident)*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            self.0.$method(visitor)
        })*
    };
}

impl<'de> Deserializer<'de> for Lenient<'de> {
    type Error = Error;

    integers!(deserialize_i8 i8, deserialize_i16 i16, deserialize_i32 i32, deserialize_i64 i64; visit_i64, i128::MIN);
    // Gitea's clients send -1 for "no value", and its handlers treat that like 0.
    integers!(deserialize_u8 u8, deserialize_u16 u16, deserialize_u32 u32, deserialize_u64 u64; visit_u64, 0);
    strict!(deserialize_any deserialize_str deserialize_string);

    serde::forward_to_deserialize_any! {
        f32 f64 char bytes byte_buf unit unit_struct tuple tuple_struct map identifier ignored_any
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let value = parse_bool(&self.text());
        visitor.visit_bool(value.ok_or_else(|| Error::custom("expected true or false"))?)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.is_null() {
            true => visitor.visit_none(),
            false => visitor.visit_some(self),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        // A query or form has no other way to write a list of one.
        if self.0.get().starts_with('"') {
            return vec![self].into_deserializer().deserialize_seq(visitor);
        }
        self.0.deserialize_seq(Elements(visitor))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        names: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let fields = self.0.deserialize_map(Fields(names))?;
        visitor.visit_map(MapDeserializer::new(fields.into_iter().flatten()))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let text = self.text();
        let known = variants
            .iter()
            .find(|name| name.eq_ignore_ascii_case(&text));
        visitor.visit_enum(known.copied().unwrap_or(&text).into_deserializer())
    }
}

impl<'de> IntoDeserializer<'de, Error> for Lenient<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

/// Collects the named fields, and one unknown field for types that deny those. As in Go, the last
/// of several values wins.
struct Fields(&'static [&'static str]);

impl<'de> Visitor<'de> for Fields {
    type Value = Vec<Option<(String, Lenient<'de>)>>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut values = vec![None; self.0.len() + 1];
        while let Some((key, value)) = map.next_entry::<String, &RawValue>()? {
            let is_key = |name: &&str| name.eq_ignore_ascii_case(&key);
            let (index, name) = match self.0.iter().position(is_key) {
                Some(index) => (index, self.0[index].to_owned()),
                None => (self.0.len(), key),
            };
            if !Lenient(value).is_null() {
                values[index] = Some((name, Lenient(value)));
            }
        }
        Ok(values)
    }
}

/// Wraps a list's visitor, and then its elements, so that they are read leniently too.
struct Elements<T>(T);

impl<'de, V: Visitor<'de>> Visitor<'de> for Elements<V> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<V::Value, A::Error> {
        self.0.visit_seq(Elements(list))
    }
}

impl<'de, A: SeqAccess<'de>> SeqAccess<'de> for Elements<A> {
    type Error = A::Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, A::Error> {
        let element = self.0.next_element::<&RawValue>()?;
        let value = element.map(|element| seed.deserialize(Lenient(element)));
        value.transpose().map_err(A::Error::custom)
    }
}
