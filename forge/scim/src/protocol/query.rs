//! The parameters of a query: filter, paging and the attributes to return.

use serde_json::Value;

use crate::error::{Result, ScimError};
use crate::limits::PAGE_RESOURCES;
use crate::protocol::attributes::{ENTERPRISE, Kind};
use crate::protocol::document::{prune, text};
use crate::protocol::parser::parse_path;
use crate::protocol::{field, items};

/// The parameters of a URL or of a search request.
#[derive(Debug)]
pub(crate) struct Query(pub(crate) Value);

impl Query {
    pub(crate) fn from_url(query: &str) -> Self {
        Self(
            form_urlencoded::parse(query.as_bytes())
                .into_owned()
                .collect(),
        )
    }

    pub(crate) fn filter(&self) -> Result<Option<&str>> {
        match field(&self.0, "filter") {
            value @ (Value::Null | Value::String(_)) => Ok(text(value)),
            _ => Err(ScimError::bad("invalidFilter", "filter must be text")),
        }
    }

    pub(crate) fn offset(&self) -> Result<usize> {
        Ok(self.number("startIndex", 1)?.saturating_sub(1))
    }

    pub(crate) fn count(&self) -> Result<usize> {
        Ok(self.number("count", PAGE_RESOURCES)?.min(PAGE_RESOURCES))
    }

    /// A negative number counts as 0.
    fn number(&self, name: &str, default: usize) -> Result<usize> {
        let number = match field(&self.0, name) {
            Value::Null => return Ok(default),
            Value::String(text) => text.parse().ok(),
            value => value.as_i64(),
        };
        let number =
            number.ok_or_else(|| ScimError::invalid(format!("{name} must be an integer")))?;
        Ok(usize::try_from(number).unwrap_or(0))
    }

    pub(crate) fn projection(&self, kind: Kind) -> Projection {
        let lists =
            |name: &str| Vec::from_iter(items(field(&self.0, name)).iter().filter_map(text));
        let is_inclusive = !lists("attributes").is_empty();
        let lists = lists(if is_inclusive {
            "attributes"
        } else {
            "excludedAttributes"
        });
        let paths = lists
            .iter()
            .flat_map(|list| list.split(','))
            .filter_map(|name| parse_path(kind, name).ok());
        let mut paths: Vec<Vec<_>> = paths
            .map(|path| path.iter().map(|step| step.attribute.name).collect())
            .collect();
        paths.sort();
        paths.dedup();
        Projection {
            kind,
            is_inclusive,
            paths,
        }
    }
}

/// The attributes that a response has.
#[derive(Debug)]
pub(crate) struct Projection {
    kind: Kind,
    /// Whether `paths` are returned rather than left out.
    pub(crate) is_inclusive: bool,
    paths: Vec<Vec<&'static str>>,
}

impl Projection {
    pub(crate) fn has_memberships(&self) -> bool {
        let name = self.kind.membership_attribute();
        match self.is_inclusive {
            true => self.paths.iter().any(|path| path[0] == name),
            false => !self.paths.contains(&vec![name]),
        }
    }

    /// Removes the other attributes from a resource, and names the schemas of those that stay.
    pub(crate) fn apply(&self, mut resource: Value) -> Value {
        let id = resource["id"].take();
        self.retain(
            &mut resource,
            &Vec::from_iter(self.paths.iter().map(Vec::as_slice)),
        );
        prune(&mut resource);
        // Clients that compare members expect a list, even an empty one.
        if self.kind == Kind::Group && self.has_memberships() && resource["members"].is_null() {
            resource["members"] = Value::Array(Vec::new());
        }
        let extension = resource.get(ENTERPRISE).map(|_| ENTERPRISE.to_owned());
        resource["schemas"] = [self.kind.urn()].into_iter().chain(extension).collect();
        resource["id"] = id;
        resource
    }

    fn retain(&self, value: &mut Value, paths: &[&[&str]]) {
        match value {
            Value::Array(list) => list.iter_mut().for_each(|item| self.retain(item, paths)),
            Value::Object(members) => members.retain(|name, member| {
                let own = paths.iter().filter(|path| path[0] == name.as_str());
                let below: Vec<_> = own.map(|path| &path[1..]).collect();
                let is_named = below.iter().any(|path| path.is_empty());
                if is_named || below.is_empty() {
                    return is_named == self.is_inclusive;
                }
                self.retain(member, &below);
                true
            }),
            _ => {}
        }
    }
}
