//! The protocol on JSON documents, without I/O.

pub(crate) mod attributes;
pub(crate) mod discovery;
pub(crate) mod document;
pub(crate) mod filter;
pub(crate) mod parser;
pub(crate) mod patch;
pub(crate) mod query;

use axum::response::{IntoResponse, Response};
use http::{StatusCode, header};
use serde_json::{Value, json};

pub(crate) fn respond(status: StatusCode, body: &Value) -> Response {
    let headers = [
        (header::CONTENT_TYPE, "application/scim+json"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    (status, headers, body.to_string()).into_response()
}

pub(crate) fn list_response(resources: &[Value], total: usize, offset: usize) -> Value {
    json!({
        "schemas": ["urn:ietf:params:scim:api:messages:2.0:ListResponse"],
        "totalResults": total,
        "startIndex": offset + 1,
        "itemsPerPage": resources.len(),
        "Resources": resources,
    })
}

/// Returns a member of a message by its name in any letter case, or null.
pub(crate) fn field<'a>(message: &'a Value, name: &str) -> &'a Value {
    let mut members = message.as_object().into_iter().flatten();
    let found = members.find(|(key, _)| key.eq_ignore_ascii_case(name));
    found.map_or(&Value::Null, |(_, value)| value)
}

/// Returns the items of a list, a single value as one item, and null as none.
pub(crate) fn items(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(items) => items,
        value => std::slice::from_ref(value),
    }
}
