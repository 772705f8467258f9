//! The definition of a property, and the rules for it and its values.

use std::collections::BTreeSet;

use platform_db::text_enum;

use crate::limits::{PROPERTY_ALLOWED_VALUES, PROPERTY_DESCRIPTION, PROPERTY_TEXT};
use crate::properties::{Problem, PropertyValue, ValueType};

text_enum! {
    /// The people who may set a property's values.
    #[derive(Default)]
    pub enum EditableBy {
        /// The organisation's owners.
        #[default]
        Owners = "org_actors",
        /// Also each repository's administrators.
        OwnersAndAdministrators = "org_and_repo_actors",
    }
}

/// A custom property of an organisation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Definition {
    /// Its name, which is unique in any letter case.
    pub name: String,
    /// The type of its values, which never changes.
    pub value_type: ValueType,
    /// Whether every repository has a value, which takes a default.
    pub required: bool,
    /// The value of the repositories that have none of their own.
    pub default_value: Option<PropertyValue>,
    /// What it means; may be empty.
    pub description: String,
    /// The choices of a select property, in the order in which they are offered.
    pub allowed_values: Vec<String>,
    /// Who may set its values.
    pub editable_by: EditableBy,
}

impl ValueType {
    /// Returns whether a definition of this type lists its allowed values.
    pub fn is_select(self) -> bool {
        matches!(self, Self::SingleSelect | Self::MultiSelect)
    }
}

impl Definition {
    /// Returns whether it has this name, in any letter case.
    pub fn is_named(&self, name: &str) -> bool {
        self.name.eq_ignore_ascii_case(name)
    }

    /// Returns the values that it can have, or none if any text is allowed.
    pub fn choices(&self) -> Vec<&str> {
        match self.value_type {
            ValueType::TrueFalse => vec!["true", "false"],
            _ => self.allowed_values.iter().map(String::as_str).collect(),
        }
    }

    pub(super) fn key(&self) -> String {
        self.name.to_ascii_lowercase()
    }

    /// Validates it, and returns it as it is stored.
    pub(super) fn normalize(&self) -> Result<Self, Problem> {
        if !is_name(&self.name) {
            return Err(Problem::Name);
        }
        let description = self.description.trim();
        if description.chars().count() > PROPERTY_DESCRIPTION
            || description.contains(char::is_control)
        {
            return Err(Problem::Description);
        }
        let allowed = self.allowed_values.iter().map(|it| normalize_text(it));
        let allowed = allowed.collect::<Result<Vec<_>, _>>()?;
        let distinct = BTreeSet::from_iter(allowed.iter().map(|it| it.to_lowercase()));
        if allowed.is_empty() == self.value_type.is_select()
            || allowed.len() > PROPERTY_ALLOWED_VALUES
            || allowed.len() != distinct.len()
        {
            return Err(Problem::AllowedValues);
        }
        let mut normal = Self {
            name: self.name.clone(),
            default_value: None,
            description: description.to_owned(),
            allowed_values: allowed,
            ..*self
        };
        normal.default_value = normal.normalize_value(self.default_value.as_ref())?;
        match normal.required && normal.default_value.is_none() {
            true => Err(Problem::NoDefault),
            false => Ok(normal),
        }
    }

    /// Validates a value, and returns it as it is stored. Empty text and an empty list are no value.
    pub(super) fn normalize_value(
        &self,
        value: Option<&PropertyValue>,
    ) -> Result<Option<PropertyValue>, Problem> {
        let mut items = value.map(PropertyValue::items).unwrap_or_default();
        items.retain(|item| !item.trim().is_empty());
        if items.is_empty() {
            return Ok(None);
        }
        let is_list = self.value_type == ValueType::MultiSelect;
        if !is_list && matches!(value, Some(PropertyValue::Many(_))) {
            return Err(Problem::List);
        }
        let (choices, mut normal) = (self.choices(), BTreeSet::new());
        for item in items {
            let item = normalize_text(item)?;
            if self.value_type != ValueType::String && !choices.contains(&item.as_str()) {
                return Err(Problem::NotAllowed(item));
            }
            normal.insert(item);
        }
        Ok(match is_list {
            true => Some(PropertyValue::Many(normal)),
            false => normal.pop_first().map(PropertyValue::One),
        })
    }
}

pub(super) fn is_name(name: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '$' | '#');
    (1..=PROPERTY_TEXT).contains(&name.len()) && name.chars().all(is_allowed)
}

fn normalize_text(text: &str) -> Result<String, Problem> {
    let text = text.trim();
    match (1..=PROPERTY_TEXT).contains(&text.len()) && !text.contains(char::is_control) {
        true => Ok(text.to_owned()),
        false => Err(Problem::Text),
    }
}
