//! Reads JSON lazily, so that the data of plots and widgets is skipped and never held as a tree.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{Deserialize, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use crate::limits::MAX_ENTRIES;

/// A value that may be missing. One of another type than expected is read as empty.
#[derive(Clone, Copy, Default)]
pub(crate) struct Json<'a>(Option<&'a RawValue>);

#[derive(Default)]
pub(crate) struct Object<'a>(pub(crate) BTreeMap<String, Json<'a>>);

struct Array<'a>(Vec<Json<'a>>);

/// A string, or a list of strings that are joined.
struct Text(String);

/// Turns `NaN`, `Infinity` and `-Infinity`, which Python writes although JSON lacks them, into strings.
pub(crate) fn quote_non_finite(text: &str) -> String {
    let (bytes, mut quoted) = (text.as_bytes(), String::with_capacity(text.len()));
    let (mut at, mut copied, mut is_in_string) = (0, 0, false);
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'"' => is_in_string = !is_in_string,
            b'\\' if is_in_string => at += 1,
            b'N' | b'I' | b'-' if !is_in_string => {
                let mut words = ["NaN", "Infinity", "-Infinity"].into_iter();
                if let Some(word) = words.find(|word| text[at..].starts_with(word)) {
                    quoted.extend([&text[copied..at], "\"", word, "\""]);
                    copied = at + word.len();
                    at = copied - 1;
                }
            }
            _ => {}
        }
        at += 1;
    }
    quoted + &text[copied..]
}

impl<'a> Json<'a> {
    pub(crate) fn parse(text: &'a str) -> serde_json::Result<Self> {
        serde_json::from_str(text).map(|value| Self(Some(value)))
    }

    pub(crate) fn exists(self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn source(self) -> &'a str {
        self.0.map_or("", RawValue::get)
    }

    fn read<T: Deserialize<'a>>(self) -> Option<T> {
        serde_json::from_str(self.0?.get()).ok()
    }

    pub(crate) fn object(self) -> Object<'a> {
        self.read().unwrap_or_default()
    }

    /// Returns the items of a list. It stops after one more than [`MAX_ENTRIES`].
    pub(crate) fn array(self) -> Option<Vec<Self>> {
        self.read().map(|Array(items)| items)
    }

    pub(crate) fn text(self) -> String {
        self.read().map(|Text(text)| text).unwrap_or_default()
    }

    pub(crate) fn number(self) -> Option<u64> {
        self.read()
    }
}

impl<'a> Object<'a> {
    pub(crate) fn get(&self, key: &str) -> Json<'a> {
        self.0.get(key).copied().unwrap_or_default()
    }

    /// Returns the value of the first key that exists.
    pub(crate) fn first(&self, keys: &[&str]) -> Json<'a> {
        let found = keys.iter().find_map(|key| self.0.get(*key));
        found.copied().unwrap_or_default()
    }
}

impl<'de> Deserialize<'de> for Object<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Self::default())
    }
}

impl<'de> Visitor<'de> for Object<'de> {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some((key, value)) = map.next_entry()? {
            if self.0.len() < MAX_ENTRIES {
                self.0.insert(key, Json(Some(value)));
            }
        }
        Ok(self)
    }
}

impl<'de> Deserialize<'de> for Array<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(Self(Vec::new()))
    }
}

impl<'de> Visitor<'de> for Array<'de> {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<Self, A::Error> {
        while let Some(item) = items.next_element()? {
            self.0.push(Json(Some(item)));
            if self.0.len() > MAX_ENTRIES {
                while items.next_element::<IgnoredAny>()?.is_some() {}
                break;
            }
        }
        Ok(self)
    }
}

impl<'de> Deserialize<'de> for Text {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        // As bytes, a string may have the lone surrogates that Python writes.
        deserializer.deserialize_bytes(Self(String::new()))
    }
}

impl<'de> Visitor<'de> for Text {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a string or a list of strings")
    }

    fn visit_bytes<E: serde::de::Error>(self, bytes: &[u8]) -> Result<Self, E> {
        Ok(Self(String::from_utf8_lossy(bytes).into_owned()))
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut lines: A) -> Result<Self, A::Error> {
        while let Some(Self(line)) = lines.next_element()? {
            self.0.push_str(&line);
        }
        Ok(self)
    }
}
