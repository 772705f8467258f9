//! The parameters of a query or a request body.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::error::ProtocolError;

/// Parameters by name. As RFC 6749 requires, an empty one counts as absent, and none is repeated.
#[derive(Clone, Debug, Default)]
pub(crate) struct Parameters(BTreeMap<String, String>);

impl Parameters {
    pub(crate) fn from_form(encoded: &[u8]) -> Result<Self, ProtocolError> {
        Self::collect(form_urlencoded::parse(encoded).into_owned())
    }

    /// Reads a JSON object of strings, which Gitea's token endpoint accepts too.
    pub(crate) fn from_json(text: &[u8]) -> Result<Self, ProtocolError> {
        let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
        let object: BTreeMap<String, Value> = serde_json::from_slice(text)
            .map_err(|error| ProtocolError::request(format!("invalid JSON: {error}")))?;
        Self::collect(object.into_iter().map(|(name, value)| match value {
            Value::String(text) => (name, text),
            Value::Null => (name, String::new()),
            other => (name, other.to_string()),
        }))
    }

    fn collect(pairs: impl Iterator<Item = (String, String)>) -> Result<Self, ProtocolError> {
        let mut all = BTreeMap::new();
        for (name, value) in pairs.filter(|(_, value)| !value.is_empty()) {
            let problem = match (all.contains_key(&name), value.contains(char::is_control)) {
                (true, _) => "is repeated",
                (_, true) => "contains a control character",
                _ => {
                    all.insert(name, value);
                    continue;
                }
            };
            let message = format!("the parameter {name} {problem}");
            return Err(ProtocolError::request(message));
        }
        Ok(Self(all))
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    pub(crate) fn require(&self, name: &str) -> Result<&str, ProtocolError> {
        let missing = || ProtocolError::request(format!("the parameter {name} is missing"));
        self.get(name).ok_or_else(missing)
    }

    /// Returns a copy with one parameter set, or removed if the value is empty.
    pub(crate) fn with(&self, name: &str, value: &str) -> Self {
        let mut all = self.0.clone();
        all.insert(name.to_owned(), value.to_owned());
        all.retain(|_, value| !value.is_empty());
        Self(all)
    }

    pub(crate) fn to_query(&self) -> String {
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(&self.0).finish()
    }
}
