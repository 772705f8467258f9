//! Query strings, read with the same leniency as JSON bodies.

use std::borrow::Cow;

use axum::extract::FromRequestParts;
use http::Uri;
use http::request::Parts;
use serde::de::DeserializeOwned;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value};

use crate::api::{ApiError, lenient};

/// The query parameters of a REST request. An empty value counts as absent.
#[derive(Clone, Copy, Debug)]
pub struct Query<T>(pub T);

impl<T: DeserializeOwned> Query<T> {
    /// Parses the query of a URI.
    pub fn parse(uri: &Uri) -> Result<Self, ApiError> {
        lenient::deserialize(&query_to_json(uri), "query parameter").map(Self)
    }
}

impl<T: DeserializeOwned, S: Sync> FromRequestParts<S> for Query<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        Self::parse(&parts.uri)
    }
}

fn query_to_json(uri: &Uri) -> Box<RawValue> {
    let pairs = form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes());
    pairs_to_json(pairs.filter(|(_, value)| !value.is_empty()))
}

/// Converts the pairs of a query or form to a JSON object. A repeated name becomes a list.
pub(super) fn pairs_to_json<'a>(
    pairs: impl Iterator<Item = (Cow<'a, str>, Cow<'a, str>)>,
) -> Box<RawValue> {
    let mut object = Map::new();
    for (name, value) in pairs {
        let value = Value::from(value);
        match object.entry(name).or_insert(Value::Null) {
            entry @ Value::Null => *entry = value,
            Value::Array(values) => values.push(value),
            entry => *entry = Value::Array(vec![entry.take(), value]),
        }
    }
    to_raw_value(&object).expect("strings always serialize")
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::Query;

    #[derive(Debug, Default, PartialEq, Deserialize)]
    #[serde(default)]
    struct Filter {
        q: String,
        stat: Option<bool>,
        per_page: Option<u32>,
        label: Vec<String>,
    }

    fn parse(query: &str) -> Result<Filter, String> {
        match Query::parse(&format!("/?{query}").parse().unwrap()) {
            Ok(Query(filter)) => Ok(filter),
            Err(error) => Err(error.message().to_owned()),
        }
    }

    #[test]
    fn values_are_read_as_clients_write_them() {
        for (words, expected) in [("true True 1 on", true), ("false False 0 OFF", false)] {
            for word in words.split(' ') {
                assert_eq!(parse(&format!("stat={word}")).unwrap().stat, Some(expected));
            }
        }
        assert_eq!(parse("stat=&per_page=&q&other=1"), Ok(Filter::default()));
        assert_eq!(parse("per_page=-1").unwrap().per_page, Some(0));
        assert_eq!(parse("Q=1+%22a").unwrap().q, "1 \"a");
        assert_eq!(parse("label=a").unwrap().label, ["a"]);
        assert_eq!(parse("label=a&label=b&label=c").unwrap().label.len(), 3);
    }

    #[test]
    fn a_refusal_names_the_parameter() {
        for (query, name) in [
            ("stat=maybe", "stat"),
            ("per_page=ten", "per_page"),
            ("per_page=99999999999", "per_page"),
            ("q=a&q=b", "q"),
        ] {
            let message = parse(query).unwrap_err();
            let expected = format!("invalid query parameter `{name}`: ");
            assert!(message.starts_with(&expected), "{message}");
        }
    }
}
