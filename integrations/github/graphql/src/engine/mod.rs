//! A GraphQL engine that resolves each field for all objects of a level at once.
//!
//! A request is parsed, checked against the schema and turned into a `plan`, which `execute` runs breadth
//! first. A list therefore costs as many queries as one of its items.
//!
//! Only the parser comes from async-graphql. Its executor for dynamic schemas omits a failed field instead of
//! propagating null, gives errors no path, ignores fragments on unions and runs a repeated mutation twice.

mod budget;
mod coerce;
mod derived;
mod error;
mod execute;
mod field;
pub(crate) mod introspection;
mod paging;
mod parse;
mod plan;
mod response;
mod schema;
mod value;

pub(crate) use budget::Budget;
pub(crate) use derived::{from_json, reference, request_body};
pub(crate) use error::{Error, Result};
pub(crate) use execute::execute;
pub(crate) use field::{Field, Input};
pub(crate) use paging::{Edge, Paging, decode_cursor, encode_cursor};
pub(crate) use plan::{Plan, Request};
pub(crate) use response::refusal;
pub(crate) use value::{Object, Record, Value};

/// Lists the types of a union.
pub(crate) fn union_members(name: &str) -> Vec<&'static String> {
    schema::SCHEMA.types[name].possible.iter().collect()
}
