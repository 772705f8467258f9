//! PATCH (RFC 7644, section 3.5.2).

use std::collections::HashSet;

use serde_json::{Map, Value};

use crate::error::{Result, ScimError};
use crate::limits::OPERATIONS;
use crate::protocol::attributes::Kind;
use crate::protocol::document::{normalize, normalize_item, normalize_value};
use crate::protocol::filter::Step;
use crate::protocol::parser::{parse_path, strip_prefix};
use crate::protocol::{field, items};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verb {
    Add,
    Replace,
    Remove,
}

#[derive(Debug)]
struct Operation {
    verb: Verb,
    path: Vec<Step>,
    value: Value,
}

/// The validated operations of a request, each with a path.
#[derive(Debug)]
pub(crate) struct Patch {
    kind: Kind,
    operations: Vec<Operation>,
}

impl Patch {
    pub(crate) fn parse(kind: Kind, body: &Value) -> Result<Self> {
        let operations = items(field(body, "Operations"));
        if !(1..=OPERATIONS).contains(&operations.len()) {
            return Err(ScimError::bad(
                "invalidSyntax",
                format!("send 1 to {OPERATIONS} Operations"),
            ));
        }
        let mut patch = Self {
            kind,
            operations: Vec::new(),
        };
        for operation in operations {
            patch.read(operation)?;
        }
        Ok(patch)
    }

    fn read(&mut self, operation: &Value) -> Result<()> {
        let verb = field(operation, "op").as_str().map(str::to_ascii_lowercase);
        let verb = match verb.as_deref() {
            Some("add") => Verb::Add,
            Some("replace") => Verb::Replace,
            Some("remove") => Verb::Remove,
            _ => {
                return Err(ScimError::bad(
                    "invalidSyntax",
                    "op must be add, replace or remove",
                ));
            }
        };
        let mut names = operation.as_object().into_iter().flat_map(Map::keys);
        if verb != Verb::Remove && !names.any(|name| name.eq_ignore_ascii_case("value")) {
            return Err(ScimError::invalid("add and replace need a value"));
        }
        let value = field(operation, "value");
        if let Some(path) = field(operation, "path")
            .as_str()
            .filter(|it| !it.is_empty())
        {
            return match parse_path(self.kind, path) {
                Err(_) if self.is_unstored(path) => Ok(()),
                path => self.push(verb, path?, value),
            };
        }
        if verb == Verb::Remove {
            return Err(ScimError::bad("noTarget", "remove needs a path"));
        }
        let members = value
            .as_object()
            .ok_or_else(|| ScimError::invalid("without a path, value must be an object"))?;
        // As in PUT, unknown and read-only attributes are skipped: Okta repeats the id.
        for (name, value) in members {
            match parse_path(self.kind, name) {
                Ok(path) if !is_read_only(&path) => self.push(verb, path, value)?,
                _ => {}
            }
        }
        Ok(())
    }

    /// Returns whether a path is valid at providers but not stored here. It must not fail a
    /// deactivation in the same request.
    fn is_unstored(&self, path: &str) -> bool {
        let path = strip_prefix(path, &format!("{}:", self.kind.urn())).unwrap_or(path);
        ["password", "x509Certificates", "urn:"]
            .iter()
            .any(|start| strip_prefix(path, start).is_some())
    }

    fn push(&mut self, verb: Verb, path: Vec<Step>, value: &Value) -> Result<()> {
        let last = &path[path.len() - 1];
        let name = last.attribute.name;
        if is_read_only(&path) {
            return Err(ScimError::bad("mutability", format!("{name} is read-only")));
        }
        if verb == Verb::Remove && name == self.kind.name_attribute() {
            return Err(ScimError::bad("mutability", format!("{name} is required")));
        }
        let value = match last.filter {
            Some(_) => normalize_item(last.attribute, value)?,
            None => normalize_value(last.attribute, value)?,
        };
        self.operations.push(Operation { verb, path, value });
        Ok(())
    }

    /// Returns the ids of the only members that the operations can affect, if they name them all.
    pub(crate) fn named_members(&self) -> Option<Vec<i64>> {
        let mut named = Vec::new();
        for Operation { verb, path, value } in &self.operations {
            match (path.as_slice(), &path[0].filter) {
                _ if path[0].attribute.name != "members" => {}
                ([_], Some(filter)) if *verb == Verb::Remove => {
                    named.push(filter.required_value(&["value"])?)
                }
                ([_], None) if *verb != Verb::Replace && !value.is_null() => {
                    named.extend(items(value).iter().map(|member| &member["value"]))
                }
                _ => return None,
            }
        }
        Some(
            named
                .iter()
                .filter_map(|id| id.as_str()?.parse().ok())
                .collect(),
        )
    }

    pub(crate) fn apply(&self, mut document: Value) -> Result<Value> {
        for operation in &self.operations {
            operation.apply(&operation.path, &mut document)?;
        }
        normalize(self.kind, &document)
    }
}

fn is_read_only(path: &[Step]) -> bool {
    path.iter().any(|step| step.attribute.is_read_only)
}

impl Operation {
    fn apply(&self, path: &[Step], target: &mut Value) -> Result<()> {
        let Some((step, rest)) = path.split_first() else {
            match self.verb {
                Verb::Remove => *target = Value::Null,
                _ => merge(target, &self.value),
            }
            return Ok(());
        };
        let target = &mut target[step.attribute.name];
        if !step.attribute.is_list {
            return self.apply(rest, target);
        }
        let mut list = match target.take() {
            Value::Array(list) => list,
            _ => Vec::new(),
        };
        let is_primary = |item: &Value| item["primary"] == true;
        let former_primary = list.iter().position(is_primary);
        match step.filter.is_none() && rest.is_empty() {
            true => self.apply_to_list(&mut list),
            false => self.apply_to_items(step, rest, &mut list)?,
        }
        if list.iter().filter(|item| is_primary(item)).count() > 1
            && let Some(former) = former_primary.and_then(|index| list.get_mut(index))
        {
            former["primary"] = false.into();
        }
        list.retain(|item| !item.is_null());
        *target = list.into();
        Ok(())
    }

    fn apply_to_list(&self, list: &mut Vec<Value>) {
        let given = items(&self.value);
        match self.verb {
            Verb::Add => {
                let mut present: HashSet<Value> = list.iter().cloned().collect();
                list.extend(
                    given
                        .iter()
                        .filter(|&item| present.insert(item.clone()))
                        .cloned(),
                );
            }
            Verb::Replace => *list = given.to_vec(),
            Verb::Remove if self.value.is_null() => list.clear(),
            // Entra ID names the members to remove in the value, not in a filter.
            Verb::Remove => {
                let removed: HashSet<&Value> = given
                    .iter()
                    .map(|item| item.get("value").unwrap_or(item))
                    .collect();
                list.retain(|item| !removed.contains(item.get("value").unwrap_or(item)));
            }
        }
    }

    fn apply_to_items(&self, step: &Step, rest: &[Step], list: &mut Vec<Value>) -> Result<()> {
        // Entra ID sets `emails[type eq "work"].value` whether or not there is such an item.
        if self.verb != Verb::Remove && !list.iter().any(|item| step.selects(item)) {
            let implied = step.attribute.children().iter().filter_map(|child| {
                let value = step.filter.as_ref()?.required_value(&[child.name])?;
                Some((child.name.to_owned(), value.clone()))
            });
            let item = Value::Object(implied.collect());
            if !step.selects(&item) || (rest.is_empty() && self.verb == Verb::Replace) {
                return Err(ScimError::bad(
                    "noTarget",
                    format!("no item of {} matches the filter", step.attribute.name),
                ));
            }
            list.push(item);
        }
        list.iter_mut()
            .filter(|item| step.selects(item))
            .try_for_each(|item| self.apply(rest, item))
    }
}

/// Sets a value. An object keeps the members that `value` does not name.
fn merge(target: &mut Value, value: &Value) {
    match (target, value) {
        (Value::Object(target), Value::Object(members)) => target.extend(members.clone()),
        (target, _) => *target = value.clone(),
    }
}
