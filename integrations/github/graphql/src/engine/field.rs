//! A field that is being resolved, and its arguments.

use runtime::Timestamp;
use serde_json::Value as Json;

use super::plan::Selection;
use super::schema::SCHEMA;
use super::{Error, Paging, Result};
use crate::context::Context;

/// A field that is being resolved.
pub(crate) struct Field<'a> {
    pub(crate) name: &'static str,
    /// The arguments, which fit the schema and include its defaults.
    pub(crate) args: Input<'a>,
    pub(crate) cx: &'a Context,
    pub(crate) parent: &'static str,
    pub(super) children: &'a [&'a Selection],
}

impl Field<'_> {
    /// Returns whether the query selects a field of this field's value.
    pub(crate) fn selects(&self, name: &str) -> bool {
        self.children.iter().any(|child| child.name == name)
    }

    /// Returns the same selection of another field.
    pub(crate) fn renamed(&self, name: &'static str) -> Self {
        Self { name, ..*self }
    }

    /// Returns whether the query selects a field of the items of this connection.
    pub(crate) fn selects_of_items(&self, name: &str) -> bool {
        let mut below = self.children.iter().flat_map(|it| &it.children);
        below.any(|it| it.name == name || it.children.iter().any(|it| it.name == name))
    }

    /// Returns whether the query selects no other fields of this field's value.
    pub(crate) fn selects_only(&self, names: &[&str]) -> bool {
        self.children.iter().all(|it| names.contains(&it.name))
    }

    /// Returns whether another type has a field of this name.
    pub(crate) fn is_also_on(&self, type_name: &str) -> bool {
        SCHEMA.types[type_name].fields.contains_key(self.name)
    }

    /// Reads the arguments of a connection whose cursors are offsets.
    pub(crate) fn paging(&self) -> Result<Paging> {
        Paging::of(self)
    }

    /// Reads the argument `orderBy`: its field, which is empty by default, and whether it descends.
    pub(crate) fn order(&self) -> (&str, bool) {
        let order = self.args.get("orderBy");
        (order.text("field"), order.text("direction") == "DESC")
    }

    /// Returns the error for a field that the schema has and the resolver lacks.
    pub(crate) fn unknown(&self) -> Error {
        Error::internal(format!("{}.{} has no resolver", self.parent, self.name))
    }
}

/// Arguments or an input object. Its readers treat null like an absent value.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Input<'a>(pub(crate) &'a Json);

impl<'a> Input<'a> {
    /// Returns a nested input object, which is empty if it is absent.
    pub(crate) fn get(self, name: &str) -> Self {
        Self(&self.0[name])
    }

    /// Returns whether a value was given, even null.
    pub(crate) fn has(self, name: &str) -> bool {
        self.0.get(name).is_some()
    }

    /// Returns a string, an id or an enum's value.
    pub(crate) fn str(self, name: &str) -> Option<&'a str> {
        self.0[name].as_str()
    }

    /// Returns a string that the schema requires, or whose absence means the empty one.
    pub(crate) fn text(self, name: &str) -> &'a str {
        self.str(name).unwrap_or_default()
    }

    pub(crate) fn bool(self, name: &str) -> Option<bool> {
        self.0[name].as_bool()
    }

    pub(crate) fn int(self, name: &str) -> Option<i64> {
        self.0[name].as_i64()
    }

    pub(crate) fn time(self, name: &str) -> Option<Timestamp> {
        Some(github_core::Time::parse(self.str(name)?)?.timestamp())
    }

    /// Returns the items of a list that are not null.
    pub(crate) fn list(self, name: &str) -> Option<Vec<Self>> {
        let items = self.0[name].as_array()?.iter();
        Some(items.filter(|it| !it.is_null()).map(Self).collect())
    }

    pub(crate) fn strings(self, name: &str) -> Option<Vec<&'a str>> {
        Some(
            self.list(name)?
                .iter()
                .filter_map(|it| it.0.as_str())
                .collect(),
        )
    }
}
