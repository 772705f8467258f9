//! The fields of an issue form.

use std::collections::HashSet;

use regex::{Regex, RegexBuilder};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_saphyr::Spanned;
use utoipa::ToSchema;

use crate::Fault;
use crate::limits::{FIELDS, PATTERN_BYTES};
use crate::yaml::or_default;

/// The type of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum FieldKind {
    /// Text for the reader of the form.
    Markdown,
    /// One line.
    Input,
    /// Several lines.
    Textarea,
    /// A choice of one option, or of several.
    Dropdown,
    /// Options that are checked one by one.
    Checkboxes,
}

/// A place where a field or a checkbox appears.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Place {
    /// The form.
    Form,
    /// The text of the issue.
    Content,
}

/// A field of an issue form.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize, ToSchema)]
#[schema(as = IssueFormField)]
pub struct FormField {
    /// `markdown`, `input`, `textarea`, `dropdown` or `checkboxes`.
    #[serde(rename = "type")]
    #[schema(value_type = String)]
    pub kind: FieldKind,
    /// The name by which a link fills in the field. The default is its position, from 0.
    #[serde(default, deserialize_with = "or_default")]
    pub id: String,
    /// The texts and options.
    #[serde(default, deserialize_with = "or_default")]
    #[schema(value_type = Object)]
    pub attributes: Attributes,
    /// The conditions on the answer.
    #[serde(default, deserialize_with = "or_default")]
    #[schema(value_type = Object)]
    pub validations: Validations,
    /// Where it appears: `form`, `content` or both.
    #[serde(default, deserialize_with = "or_default")]
    #[schema(value_type = Vec<String>)]
    pub visible: Vec<Place>,
}

/// The texts and options of a field.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(default)]
pub struct Attributes {
    /// The question, and the heading of the answer.
    #[serde(
        deserialize_with = "or_default",
        skip_serializing_if = "String::is_empty"
    )]
    pub label: String,
    /// An explanation, in Markdown.
    #[serde(
        deserialize_with = "or_default",
        skip_serializing_if = "String::is_empty"
    )]
    pub description: String,
    /// The example in an empty field.
    #[serde(
        deserialize_with = "or_default",
        skip_serializing_if = "String::is_empty"
    )]
    pub placeholder: String,
    /// The initial answer, or the text of a Markdown field.
    #[serde(
        deserialize_with = "or_default",
        skip_serializing_if = "String::is_empty"
    )]
    pub value: String,
    /// The language of the code block into which the answer is put.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub render: Option<String>,
    /// Whether a dropdown takes several options.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub multiple: bool,
    /// Whether the answer has no heading.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub hide_label: bool,
    /// The position of a dropdown's initial option, from 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default: Option<usize>,
    /// The options of a dropdown, or the checkboxes.
    #[serde(skip_deserializing, skip_serializing_if = "Vec::is_empty")]
    pub options: Vec<FieldOption>,
    #[serde(rename = "options", deserialize_with = "or_default", skip_serializing)]
    written_options: Vec<Spanned<Value>>,
}

/// An option of a dropdown, or a checkbox.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(untagged)]
pub enum FieldOption {
    /// An option of a dropdown.
    Choice(String),
    /// A checkbox.
    Checkbox {
        /// The text, in Markdown.
        label: String,
        /// Whether it must be checked.
        #[serde(default)]
        required: bool,
        /// Where it appears. Empty means everywhere.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        visible: Vec<Place>,
    },
}

impl FieldOption {
    /// Returns the text, which is also the answer that selects the option.
    pub fn label(&self) -> &str {
        let (Self::Choice(label) | Self::Checkbox { label, .. }) = self;
        label.trim()
    }

    /// Returns whether it must be checked.
    pub fn is_required(&self) -> bool {
        matches!(self, Self::Checkbox { required: true, .. }) && self.is_in(Place::Form)
    }

    /// Returns whether it appears in a place.
    pub fn is_in(&self, place: Place) -> bool {
        !matches!(self, Self::Checkbox { visible, .. } if !visible.is_empty() && !visible.contains(&place))
    }
}

/// The conditions on an answer.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(default)]
pub struct Validations {
    /// Whether it must not be empty.
    pub required: bool,
    /// Whether it must be a number.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_number: bool,
    /// A regular expression that the whole answer must match.
    #[serde(
        alias = "pattern",
        deserialize_with = "or_default",
        skip_serializing_if = "String::is_empty"
    )]
    pub regex: String,
}

impl Validations {
    pub(crate) fn pattern(&self) -> Result<Option<Regex>, regex::Error> {
        let whole = format!("^(?:{})$", self.regex);
        let build = || RegexBuilder::new(&whole).size_limit(PATTERN_BYTES).build();
        (!self.regex.is_empty()).then(build).transpose()
    }
}

/// Checks the fields of the form in `text`, and fills in their defaults.
pub(crate) fn check_fields(
    path: &str,
    text: &str,
    written: Vec<Spanned<FormField>>,
) -> Result<Vec<FormField>, Fault> {
    let (mut fields, mut ids) = (Vec::new(), HashSet::new());
    for (
        index,
        Spanned {
            value: mut field,
            referenced,
            ..
        },
    ) in written.into_iter().enumerate()
    {
        let fault = |message: String| Fault::new(path, Some(referenced.line()), message);
        if index == FIELDS {
            return Err(fault(format!("a form has at most {FIELDS} fields")));
        }
        if field.id.is_empty() {
            field.id = index.to_string();
        } else if !ids.insert(field.id.clone()) {
            return Err(fault(format!("the id `{}` is used twice", field.id)));
        }
        if field.visible.is_empty() {
            field.visible.push(Place::Form);
            field
                .visible
                .extend((field.kind != FieldKind::Markdown).then_some(Place::Content));
        }
        for option in std::mem::take(&mut field.attributes.written_options) {
            let line = Some(option.referenced.line());
            let option = read_option(field.kind, text, option)
                .map_err(|message| Fault::new(path, line, message))?;
            field.attributes.options.push(option);
        }
        check(&field).map_err(fault)?;
        fields.push(field);
    }
    match fields.iter().any(|field| field.kind != FieldKind::Markdown) {
        true => Ok(fields),
        false => Err(Fault::new(
            path,
            Some(1),
            "a form needs a `body` with a field to fill in",
        )),
    }
}

fn read_option(
    kind: FieldKind,
    text: &str,
    option: Spanned<Value>,
) -> Result<FieldOption, &'static str> {
    match option.value {
        value if kind == FieldKind::Checkboxes => FieldOption::deserialize(value)
            .ok()
            .filter(|option| matches!(option, FieldOption::Checkbox { .. }))
            .ok_or("a checkbox needs a `label` with text; `required` is true or false"),
        Value::String(label) => Ok(FieldOption::Choice(label)),
        // `1.10` and `Yes` are meant as they are written.
        Value::Number(_) | Value::Bool(_) => {
            let span = option.defined.span();
            let written = text
                .chars()
                .skip(span.offset() as usize)
                .take(span.len() as usize);
            Ok(FieldOption::Choice(written.collect()))
        }
        _ => Err("an option of a dropdown must be text; put it in quotes"),
    }
}

fn check(field: &FormField) -> Result<(), String> {
    let Attributes {
        label,
        value,
        options,
        default,
        ..
    } = &field.attributes;
    let missing = match field.kind {
        FieldKind::Markdown => value.is_empty().then_some("value"),
        _ if label.trim().is_empty() => Some("label"),
        FieldKind::Dropdown | FieldKind::Checkboxes => options.is_empty().then_some("options"),
        FieldKind::Input | FieldKind::Textarea => None,
    };
    if let Some(key) = missing {
        return Err(format!("this field needs `attributes.{key}`"));
    }
    if default.is_some_and(|default| default >= options.len()) {
        return Err("`default` must be the position of an option, counted from 0".to_owned());
    }
    field.validations.pattern().map(drop).map_err(|error| {
        let error = error.to_string();
        let cause = error
            .lines()
            .last()
            .unwrap_or_default()
            .trim_start_matches("error: ");
        format!("the pattern is invalid: {cause}")
    })
}
