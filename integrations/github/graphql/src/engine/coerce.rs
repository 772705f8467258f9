//! Checking arguments and variables against their types.
//!
//! A variable's value is checked where it is used, so its declared type need not equal the argument's.

use std::collections::HashMap;

use async_graphql_parser::Positioned;
use async_graphql_parser::types::{BaseType, InputValueDefinition, Type, VariableDefinition};
use async_graphql_value::{ConstValue, Name, Value as Literal};
use serde_json::{Map, Value as Json};

use super::schema::{Kind, NamedType, SCHEMA, base_name};
use super::{Error, Result};
use crate::limits::{INPUT_VALUES, REQUEST_BYTES};

/// The variables of an operation, and the size of the arguments made from them so far.
pub(super) struct Variables {
    /// `None` for a declared variable without a value.
    values: HashMap<Name, Option<Json>>,
    used_values: usize,
    used_bytes: usize,
}

fn default_of(value: Option<&Positioned<ConstValue>>) -> Option<Json> {
    value?.node.clone().into_json().ok()
}

impl Variables {
    pub(super) fn new(
        definitions: &[Positioned<VariableDefinition>],
        mut given: Map<String, Json>,
    ) -> Result<Self> {
        let mut values = HashMap::new();
        for Positioned { node, pos } in definitions {
            let (name, ty) = (&node.name.node, &node.var_type.node);
            let value = given
                .remove(name.as_str())
                .or_else(|| default_of(node.default_value.as_ref()));
            let problem = if SCHEMA
                .types
                .get(base_name(ty))
                .is_none_or(NamedType::is_composite)
            {
                format!("{} isn't a defined input type (on ${name})", base_name(ty))
            } else if !ty.nullable && value.as_ref().is_none_or(Json::is_null) {
                format!("Variable ${name} of type {ty} needs a value")
            } else if values.insert(name.clone(), value).is_some() {
                format!("Variable ${name} is declared twice")
            } else {
                continue;
            };
            return Err(Error::invalid(problem).at(*pos));
        }
        Ok(Self {
            values,
            used_values: 0,
            used_bytes: 0,
        })
    }

    /// Returns the arguments of `owner`, a field or a directive, as an object.
    pub(super) fn arguments(
        &mut self,
        owner: &str,
        definitions: &[Positioned<InputValueDefinition>],
        arguments: &[(Positioned<Name>, Positioned<Literal>)],
    ) -> Result<Json> {
        let mut given = Map::new();
        for (name, literal) in arguments {
            if let Some(value) = self.substitute(&literal.node)?
                && given.insert(name.to_string(), value).is_some()
            {
                return Err(Error::invalid(format!(
                    "'{owner}' has the argument '{name}' twice"
                )));
            }
        }
        coerce_fields(owner, definitions, given)
    }

    /// Replaces variables by their values. Returns `None` for one without a value.
    fn substitute(&mut self, literal: &Literal) -> Result<Option<Json>> {
        let value = match literal {
            Literal::List(items) => {
                self.charge(&Json::Null)?;
                let items = items
                    .iter()
                    .map(|it| Ok(self.substitute(it)?.unwrap_or_default()));
                return Ok(Some(Json::Array(items.collect::<Result<_>>()?)));
            }
            Literal::Object(fields) => {
                self.charge(&Json::Null)?;
                let mut object = Map::new();
                for (name, value) in fields {
                    object.extend(self.substitute(value)?.map(|it| (name.to_string(), it)));
                }
                return Ok(Some(Json::Object(object)));
            }
            Literal::Variable(name) => {
                let undeclared =
                    || Error::invalid(format!("Variable ${name} is used but not declared"));
                self.values.get(name).ok_or_else(undeclared)?.clone()
            }
            scalar => scalar.clone().into_json().ok(),
        };
        self.charge(value.as_ref().unwrap_or(&Json::Null))?;
        Ok(value)
    }

    /// Bounds the copies that the uses of a large value make.
    fn charge(&mut self, value: &Json) -> Result<()> {
        self.used_values += 1;
        match value {
            Json::String(text) => self.used_bytes += text.len(),
            Json::Array(items) => items.iter().try_for_each(|it| self.charge(it))?,
            Json::Object(fields) => {
                for (name, value) in fields {
                    self.used_bytes += name.len();
                    self.charge(value)?;
                }
            }
            _ => {}
        }
        if self.used_values > INPUT_VALUES || self.used_bytes > REQUEST_BYTES {
            let size = REQUEST_BYTES >> 20;
            return Err(Error::invalid(format!(
                "The arguments have more than {INPUT_VALUES} values or {size} MiB."
            )));
        }
        Ok(())
    }
}

fn coerce_fields(
    owner: &str,
    definitions: &[Positioned<InputValueDefinition>],
    mut given: Map<String, Json>,
) -> Result<Json> {
    let mut fields = Map::new();
    for Positioned { node, .. } in definitions {
        let (name, ty) = (node.name.node.as_str(), &node.ty.node);
        match given
            .remove(name)
            .or_else(|| default_of(node.default_value.as_ref()))
        {
            Some(value) => {
                let invalid = || {
                    Error::invalid(format!(
                        "Argument '{name}' of '{owner}' has an invalid value. Expected type '{ty}'."
                    ))
                };
                fields.insert(name.to_owned(), coerce(value, ty, &invalid)?);
            }
            None if ty.nullable => {}
            None => {
                return Err(Error::invalid(format!(
                    "'{owner}' is missing the required argument '{name}'"
                )));
            }
        }
    }
    match given.keys().next() {
        Some(name) => Err(Error::invalid(format!(
            "'{owner}' doesn't accept argument '{name:.100}'"
        ))),
        None => Ok(Json::Object(fields)),
    }
}

fn coerce(value: Json, ty: &Type, invalid: &dyn Fn() -> Error) -> Result<Json> {
    let named = SCHEMA.named(ty);
    match (&ty.base, value) {
        (_, Json::Null) if ty.nullable => Ok(Json::Null),
        (_, Json::Null) => Err(invalid()),
        (BaseType::List(item), Json::Array(items)) => items
            .into_iter()
            .map(|it| coerce(it, item, invalid))
            .collect(),
        (BaseType::List(item), single) => Ok(Json::Array(vec![coerce(single, item, invalid)?])),
        (_, Json::Object(fields)) if named.kind == Kind::Input => {
            coerce_fields(&named.name, &named.inputs, fields)
        }
        (_, Json::Number(id)) if named.name == "ID" && id.is_i64() => Ok(id.to_string().into()),
        (_, value) if is_valid_leaf(named, &value) => Ok(value),
        _ => Err(invalid()),
    }
}

fn is_valid_leaf(ty: &NamedType, value: &Json) -> bool {
    match (ty.kind, ty.name.as_str(), value.as_str()) {
        (Kind::Enum, _, Some(text)) => ty.values.iter().any(|it| it == text),
        (_, "Boolean", _) => value.is_boolean(),
        (_, "Int", _) => value.is_i64(),
        (_, "Float", _) => value.is_number(),
        (_, "DateTime" | "GitTimestamp", Some(text)) => github_core::Time::parse(text).is_some(),
        // PostgreSQL cannot compare or store a NUL.
        (Kind::Scalar, _, Some(text)) => !text.contains('\0'),
        _ => false,
    }
}
