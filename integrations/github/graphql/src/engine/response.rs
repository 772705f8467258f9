//! Writing a response: null propagation, and errors in GitHub's shape.

use async_graphql_parser::Pos;
use async_graphql_parser::types::{BaseType, Type};
use serde::Serialize;
use serde_json::{Value as Json, json};

use super::plan::Selection;
use super::{Error, Value};
use crate::limits::ERRORS;

/// A resolved value, with its errors still in place.
pub(super) enum Output<'a> {
    Leaf(Value),
    List(Vec<Output<'a>>),
    Object(Vec<Entry<'a>>),
}

/// A resolved field of an object.
pub(super) struct Entry<'a> {
    pub(super) selection: &'a Selection,
    pub(super) ty: &'static Type,
    pub(super) output: Output<'a>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Step<'a> {
    Key(&'a str),
    Index(usize),
}

/// Returns the response to a request that is not executed.
pub(crate) fn refusal(error: &Error) -> Vec<u8> {
    json!({ "errors": [describe(error, &[])] })
        .to_string()
        .into_bytes()
}

/// Returns the response with the top-level fields.
pub(super) fn serialize(entries: &[Entry<'_>]) -> Vec<u8> {
    const START: &[u8] = b"{\"data\":";
    let mut writer = Writer {
        json: START.to_vec(),
        path: Vec::new(),
        errors: Vec::new(),
    };
    if !writer.object(entries) {
        writer.json = [START, b"null"].concat();
    }
    if !writer.errors.is_empty() {
        writer.json.extend_from_slice(b",\"errors\":");
        writer
            .json
            .extend(Json::Array(writer.errors).to_string().into_bytes());
    }
    writer.json.push(b'}');
    writer.json
}

fn describe(error: &Error, path: &[Step<'_>]) -> Json {
    // A message may quote an argument of any size.
    let mut json = json!({ "message": format!("{:.4000}", error.message) });
    if let Some(kind) = error.kind {
        json["type"] = kind.into();
    }
    if let Some(Pos { line, column }) = error.position {
        json["locations"] = json!([{ "line": line, "column": column }]);
    }
    if let Some([parent, field]) = error.undefined.as_deref() {
        json["extensions"] =
            json!({ "code": "undefinedField", "typeName": parent, "fieldName": field });
    }
    if !path.is_empty() {
        json["path"] = json!(path);
    }
    json
}

/// Its methods return false if the enclosing value must become null.
struct Writer<'a> {
    json: Vec<u8>,
    path: Vec<Step<'a>>,
    errors: Vec<Json>,
}

impl<'a> Writer<'a> {
    fn object(&mut self, entries: &'a [Entry<'a>]) -> bool {
        let mut is_valid = true;
        self.json.push(b'{');
        for (
            index,
            Entry {
                selection,
                ty,
                output,
            },
        ) in entries.iter().enumerate()
        {
            // A name needs no escaping.
            self.json
                .extend_from_slice(if index == 0 { b"\"" } else { b",\"" });
            self.json.extend_from_slice(selection.key.as_bytes());
            self.json.extend_from_slice(b"\":");
            is_valid &= self.value(Step::Key(&selection.key), output, ty, selection.position);
        }
        self.json.push(b'}');
        is_valid
    }

    fn list(&mut self, items: &'a [Output<'a>], ty: &Type, position: Pos) -> bool {
        let mut is_valid = true;
        self.json.push(b'[');
        for (index, item) in items.iter().enumerate() {
            if index > 0 {
                self.json.push(b',');
            }
            is_valid &= self.value(Step::Index(index), item, ty, position);
        }
        self.json.push(b']');
        is_valid
    }

    fn value(&mut self, step: Step<'a>, output: &'a Output<'a>, ty: &Type, position: Pos) -> bool {
        let start = self.json.len();
        self.path.push(step);
        let is_written = match (output, &ty.base) {
            (Output::Object(entries), _) => self.object(entries),
            (Output::List(items), BaseType::List(ty)) => self.list(items, ty, position),
            (Output::Leaf(Value::Boolean(value)), _) => {
                serde_json::to_writer(&mut self.json, value).is_ok()
            }
            (Output::Leaf(Value::Integer(value)), _) => {
                serde_json::to_writer(&mut self.json, value).is_ok()
            }
            (Output::Leaf(Value::Float(value)), _) => {
                serde_json::to_writer(&mut self.json, value).is_ok()
            }
            (Output::Leaf(Value::Text(text)), _) => {
                serde_json::to_writer(&mut self.json, &**text).is_ok()
            }
            (Output::Leaf(Value::Error(error)), _) => self.fail(error, position),
            _ if ty.nullable => false,
            _ => self.fail(
                &Error::not_found(format!("a value of the type {ty}")),
                position,
            ),
        };
        self.path.pop();
        if !is_written {
            self.json.truncate(start);
            self.json.extend_from_slice(b"null");
        }
        is_written || ty.nullable
    }

    fn fail(&mut self, error: &Error, position: Pos) -> bool {
        if self.errors.len() < ERRORS {
            self.errors
                .push(describe(&error.clone().at(position), &self.path));
        }
        false
    }
}
