//! Checking a client's values, and bringing them into the form of the schema.

use serde_json::{Map, Value, json};

use crate::error::{Result, ScimError};
use crate::limits::TEXT_BYTES;
use crate::protocol::attributes::{Attribute, Kind, Type};
use crate::protocol::items;

/// Returns the writable attributes of a resource. Unknown ones, such as `password`, are dropped.
pub(crate) fn normalize(kind: Kind, input: &Value) -> Result<Value> {
    let mut document = normalize_object(kind.attributes(), input)?;
    prune(&mut document);
    let name = kind.name_attribute();
    match text(&document[name]) {
        Some(_) => Ok(document),
        None => Err(ScimError::invalid(format!("{name} is required"))),
    }
}

/// Returns a value's text, unless it is blank.
pub(crate) fn text(value: &Value) -> Option<&str> {
    value.as_str().filter(|text| !text.trim().is_empty())
}

fn normalize_object(attributes: &'static [Attribute], input: &Value) -> Result<Value> {
    let mut object = Map::new();
    for (name, value) in input.as_object().into_iter().flatten() {
        if let Some(attribute) = Attribute::find(attributes, name).filter(|it| !it.is_read_only) {
            object.insert(
                attribute.name.to_owned(),
                normalize_value(attribute, value)?,
            );
        }
    }
    Ok(object.into())
}

pub(super) fn normalize_value(attribute: &Attribute, value: &Value) -> Result<Value> {
    match attribute.is_list && !value.is_null() {
        true => items(value)
            .iter()
            .map(|item| normalize_item(attribute, item))
            .collect(),
        false => normalize_item(attribute, value),
    }
}

/// Also accepts Entra ID's forms: a boolean as text, and a manager as an id or in a list.
pub(super) fn normalize_item(attribute: &Attribute, value: &Value) -> Result<Value> {
    let expected = |what: &str| ScimError::invalid(format!("{} must be {what}", attribute.name));
    match (attribute.data_type, value) {
        (_, Value::Null) | (Type::Boolean, Value::Bool(_)) => Ok(value.clone()),
        (_, Value::Array(list)) if list.len() == 1 => normalize_item(attribute, &list[0]),
        (Type::Boolean, _) => {
            let parsed = value
                .as_str()
                .and_then(|text| text.to_ascii_lowercase().parse().ok());
            parsed
                .map(Value::Bool)
                .ok_or_else(|| expected("true or false"))
        }
        (Type::Complex(children), Value::Object(_)) => normalize_object(children, value),
        (Type::Complex(children), Value::String(_))
            if Attribute::find(children, "value").is_some() =>
        {
            normalize_object(children, &json!({ "value": value }))
        }
        (Type::Complex(_), _) => Err(expected("an object")),
        (_, Value::Number(number)) => Ok(number.to_string().into()),
        (_, Value::String(text)) if text.len() <= TEXT_BYTES && !text.contains('\0') => {
            Ok(value.clone())
        }
        _ => Err(expected(&format!(
            "text of at most {TEXT_BYTES} bytes, without NUL"
        ))),
    }
}

/// Removes nulls, empty lists and empty objects, which all mean "unassigned". Returns whether anything is left.
pub(super) fn prune(value: &mut Value) -> bool {
    match value {
        Value::Array(items) => {
            items.retain_mut(prune);
            !items.is_empty()
        }
        Value::Object(members) => {
            members.retain(|_, member| prune(member));
            !members.is_empty()
        }
        _ => !value.is_null(),
    }
}
