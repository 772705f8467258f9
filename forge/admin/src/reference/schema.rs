//! Rendering JSON schemas.

use std::collections::BTreeSet;

use maud::{Markup, html};
use serde_json::Value;

use super::{fields, items, prose, text};

const MODELS: &str = "#/components/schemas/";

/// A parameter, or a field of a model.
pub(super) struct Row<'a> {
    pub(super) name: &'a str,
    /// Where a parameter is sent; empty for a field.
    pub(super) place: &'a str,
    pub(super) is_required: bool,
    pub(super) schema: &'a Value,
    pub(super) description: &'a Value,
}

/// Follows a reference; any other value is returned as it is.
pub(super) fn resolve<'a>(document: &'a Value, value: &'a Value) -> &'a Value {
    let target = text(&value["$ref"])
        .strip_prefix('#')
        .and_then(|path| document.pointer(path));
    target.unwrap_or(value)
}

/// Adds the names of the models that `value` refers to, directly or not.
pub(super) fn collect_models<'a>(
    document: &'a Value,
    value: &'a Value,
    names: &mut BTreeSet<&'a str>,
) {
    if let Some(reference) = value["$ref"].as_str()
        && reference
            .strip_prefix(MODELS)
            .is_none_or(|name| names.insert(name))
        && let Some(target) = document.pointer(reference.trim_start_matches('#'))
    {
        collect_models(document, target, names);
    }
    for child in fields(value).map(|(_, child)| child).chain(items(value)) {
        collect_models(document, child, names);
    }
}

/// Returns the schemas of which a value matches one, except `null`.
pub(super) fn alternatives(schema: &Value) -> impl Iterator<Item = &Value> {
    let all = items(&schema["oneOf"]).chain(items(&schema["anyOf"]));
    all.filter(|alternative| alternative["type"] != "null")
}

/// Returns a schema's type, ignoring that it may also be `null`.
pub(super) fn base_type(schema: &Value) -> &str {
    let listed = items(&schema["type"])
        .map(text)
        .find(|name| *name != "null");
    listed.unwrap_or(text(&schema["type"]))
}

/// Lists the fields of an object, with those that it includes from other models.
pub(super) fn properties<'a>(document: &'a Value, schema: &'a Value) -> Vec<Row<'a>> {
    let schema = resolve(document, schema);
    let included = items(&schema["allOf"]).chain(alternatives(schema).take(1));
    let mut rows: Vec<_> = included
        .flat_map(|part| properties(document, part))
        .collect();
    rows.extend(fields(&schema["properties"]).map(|(name, field)| {
        Row {
            name,
            place: "",
            is_required: items(&schema["required"]).any(|required| text(required) == name),
            schema: field,
            description: match &field["description"] {
                Value::Null => alternatives(field)
                    .next()
                    .map_or(&Value::Null, |first| &first["description"]),
                description => description,
            },
        }
    }));
    rows
}

/// Renders a type in a few words, with links to models.
pub(super) fn type_name(schema: &Value) -> Markup {
    let alternatives: Vec<_> = alternatives(schema).collect();
    html! {
        @if let Some(name) = text(&schema["$ref"]).strip_prefix(MODELS) {
            a.api-model href={ "#model-" (name) } { (name) }
        } @else if !alternatives.is_empty() {
            @for (index, alternative) in alternatives.iter().enumerate() { @if index > 0 { " or " } (type_name(alternative)) }
        } @else if schema["enum"].is_array() {
            @for (index, value) in items(&schema["enum"]).enumerate() { @if index > 0 { ", " } code { (value) } }
        } @else {
            @match base_type(schema) {
                "array" => { "list of " (type_name(&schema["items"])) },
                "" => "any",
                name => { (name) @if schema["format"] == "date-time" { " (RFC 3339)" } },
            }
        }
    }
}

pub(super) fn field_table(rows: &[Row<'_>]) -> Markup {
    html! {
        @if !rows.is_empty() {
            div.card.scroll tabindex="0" { table.data.api-fields {
                thead { tr { th { "Name" } th { "Type" } th { "Description" } } }
                tbody {
                    @for row in rows {
                        tr {
                            td.nowrap {
                                code { (row.name) }
                                span.faint.small {
                                    @if !row.place.is_empty() { " " (row.place) }
                                    @if row.is_required && row.place != "path" { " required" }
                                }
                            }
                            td { (type_name(row.schema)) }
                            td { (prose(row.description)) }
                        }
                    }
                }
            } }
        }
    }
}

/// Renders a model. The anchor is inside, so that following a link to it opens the section.
pub(super) fn model(document: &Value, name: &str) -> Markup {
    let schema = &document["components"]["schemas"][name];
    let rows = properties(document, schema);
    html! {
        details.api-operation {
            summary { strong.mono { (name) } span.faint { (prose(&schema["description"])) } }
            div.inside id={ "model-" (name) } {
                @if rows.is_empty() { p { (type_name(schema)) } } @else { (field_table(&rows)) }
            }
        }
    }
}
