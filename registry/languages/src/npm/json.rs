//! JSON whose nested values stay raw. That is fast, and keeps the order of keys, on which fields
//! such as `exports` depend.

use std::collections::BTreeMap;

use axum::response::{IntoResponse, Response};
use http::{StatusCode, header};
use registry_protocol::{Error, Result};
use runtime::Timestamp;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

/// A JSON object, parsed one level deep.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Object(pub(super) BTreeMap<String, Box<RawValue>>);

impl Object {
    /// Returns a field, or the default if it is absent or has another type.
    pub(super) fn get<T: DeserializeOwned + Default>(&self, key: &str) -> T {
        let parse = |raw: &RawValue| serde_json::from_str(raw.get()).ok();
        (self.0.get(key).and_then(|raw| parse(raw))).unwrap_or_default()
    }

    pub(super) fn text(&self, key: &str) -> String {
        self.get(key)
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.0.contains_key(key)
    }

    pub(super) fn set(&mut self, key: &str, value: impl Serialize) -> Result<()> {
        let value = to_raw_value(&value).map_err(Error::internal)?;
        self.0.insert(key.to_owned(), value);
        Ok(())
    }

    /// Copies those of the named fields that `other` has.
    pub(super) fn copy(&mut self, other: &Self, keys: &[&str]) {
        let found = keys.iter().filter_map(|key| other.0.get_key_value(*key));
        self.0
            .extend(found.map(|(key, value)| (key.clone(), value.clone())));
    }
}

/// A JSON object whose keys keep their order.
pub(super) struct Ordered<'a, V>(pub(super) Vec<(&'a str, V)>);

impl<V: Serialize> Serialize for Ordered<'_, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(key, value)| (key, value)))
    }
}

/// Removes the white space between the tokens of valid JSON.
pub(super) fn minify(mut json: String) -> String {
    let (mut is_in_string, mut is_escaped) = (false, false);
    json.retain(|c| {
        is_in_string ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        is_in_string || !c.is_ascii_whitespace()
    });
    json
}

/// Formats a time as JavaScript does.
pub(super) fn format_time(time: Timestamp) -> String {
    let millis = i64::try_from(time.millis()).unwrap_or(i64::MAX);
    let time = jiff::Timestamp::from_millisecond(millis).unwrap_or(jiff::Timestamp::MAX);
    format!("{time:.3}")
}

pub(super) fn respond(status: StatusCode, body: &Value) -> Response {
    let content_type = [(header::CONTENT_TYPE, "application/json")];
    (status, content_type, body.to_string()).into_response()
}

/// Returns the response to a successful change.
pub(super) fn ok(status: StatusCode) -> Response {
    respond(status, &serde_json::json!({"ok": true}))
}

/// Adds a message that npm prints.
pub(super) fn add_notice(response: &mut Response, message: &str) {
    if let Ok(value) = message.parse() {
        response.headers_mut().append("npm-notice", value);
    }
}
