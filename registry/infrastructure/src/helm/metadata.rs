//! The fields of `Chart.yaml`, which are a version's stored metadata and its entry in the index.
//!
//! Helm refuses a whole index for one unknown field or wrong type, so every source goes through
//! [`clean`].

use registry_protocol::{Error, OrInvalid, Result};
use serde_json::{Map, Value};

/// The known fields of a chart, without those that are empty.
pub(super) type Metadata = Map<String, Value>;

type Fields = &'static [(&'static str, Kind)];

enum Kind {
    Text,
    Flag,
    Any,
    List(&'static Kind),
    Dictionary,
    Record(Fields),
}

const TEXTS: Kind = Kind::List(&Kind::Text);

const MAINTAINER: Fields = &[
    ("name", Kind::Text),
    ("email", Kind::Text),
    ("url", Kind::Text),
];

const DEPENDENCY: Fields = &[
    ("name", Kind::Text),
    ("version", Kind::Text),
    ("repository", Kind::Text),
    ("condition", Kind::Text),
    ("tags", TEXTS),
    ("enabled", Kind::Flag),
    ("import-values", Kind::List(&Kind::Any)),
    ("alias", Kind::Text),
];

const CHART: Fields = &[
    ("apiVersion", Kind::Text),
    ("name", Kind::Text),
    ("version", Kind::Text),
    ("appVersion", Kind::Text),
    ("kubeVersion", Kind::Text),
    ("type", Kind::Text),
    ("description", Kind::Text),
    ("home", Kind::Text),
    ("icon", Kind::Text),
    ("sources", TEXTS),
    ("keywords", TEXTS),
    ("maintainers", Kind::List(&Kind::Record(MAINTAINER))),
    ("dependencies", Kind::List(&Kind::Record(DEPENDENCY))),
    ("annotations", Kind::Dictionary),
    ("deprecated", Kind::Flag),
    ("condition", Kind::Text),
    ("tags", Kind::Text),
];

impl Kind {
    /// Returns a value as this kind, or `None` if it cannot be one.
    fn convert(&self, value: Value) -> Option<Value> {
        Some(match (self, value) {
            (Self::Any, value)
            | (Self::Text, value @ Value::String(_))
            | (Self::Flag, value @ Value::Bool(_)) => value,
            (Self::Text, Value::Null) => "".into(),
            (Self::Text, value @ (Value::Number(_) | Value::Bool(_))) => value.to_string().into(),
            // Helm reads YAML 1.1, which has more words for booleans.
            (Self::Flag, Value::String(word)) => match word.to_ascii_lowercase().as_str() {
                "y" | "yes" | "on" => true.into(),
                "n" | "no" | "off" => false.into(),
                _ => return None,
            },
            (Self::List(kind), Value::Array(items)) => Value::Array(
                items
                    .into_iter()
                    .map(|it| kind.convert(it))
                    .collect::<Option<_>>()?,
            ),
            (Self::Dictionary, Value::Object(pairs)) => {
                let pairs = pairs
                    .into_iter()
                    .map(|(key, it)| Some((key, Self::Text.convert(it)?)));
                Value::Object(pairs.collect::<Option<_>>()?)
            }
            (Self::Record(fields), Value::Object(record)) => {
                Value::Object(select(fields, record).ok()?)
            }
            _ => return None,
        })
    }
}

fn select(fields: Fields, mut record: Metadata) -> Result<Metadata> {
    let mut selected = Map::new();
    for (name, kind) in fields {
        if let Some((key, value)) = record.remove_entry(*name).filter(|(_, it)| !it.is_null()) {
            let wrong = || Error::invalid(format!("the chart's field {name} has the wrong type"));
            selected.insert(key, kind.convert(value).ok_or_else(wrong)?);
        }
    }
    Ok(selected)
}

/// Returns the fields that Helm knows, with the types that it expects.
pub(super) fn clean(record: Metadata) -> Result<Metadata> {
    let mut chart = select(CHART, record)?;
    chart.entry("apiVersion").or_insert("v1".into());
    let is_known = matches!(text(&chart, "type"), "" | "application" | "library");
    (is_known.then_some(chart)).or_invalid("the chart's type must be application or library")
}

/// Returns a field that is a string, or `""`.
pub(super) fn text<'a>(record: &'a Metadata, field: &str) -> &'a str {
    record
        .get(field)
        .and_then(Value::as_str)
        .unwrap_or_default()
}

/// Returns a field that is a list, or no items.
pub(super) fn list<'a>(record: &'a Metadata, field: &str) -> &'a [Value] {
    record
        .get(field)
        .and_then(Value::as_array)
        .map_or(&[], Vec::as_slice)
}
