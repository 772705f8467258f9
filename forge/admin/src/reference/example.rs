//! Example requests.

use serde_json::{Map, Value, json};

use super::operation::Operation;
use super::schema::{alternatives, base_type, properties, resolve};
use super::{fields, items, text};

/// The deepest nesting of an example body. Models may be recursive.
const MAX_DEPTH: u32 = 4;

/// The optional fields shown for a body that requires none.
const OPTIONAL_FIELDS: usize = 3;

/// Returns a curl command, with shell variables for the path's and the required query's parameters.
pub(super) fn curl(document: &Value, base: &str, operation: &Operation<'_>) -> String {
    let mut url = format!("{base}{}", operation.path);
    for parameter in items(&operation.description["parameters"]) {
        let name = text(&parameter["name"]);
        let variable = format!("${}", name.to_uppercase().replace('-', "_"));
        if parameter["in"] == "path" {
            url = url.replace(&format!("{{{name}}}"), &variable);
        } else if parameter["in"] == "query" && parameter["required"] == true {
            url.push(if url.contains('?') { '&' } else { '?' });
            url.push_str(&format!("{name}={variable}"));
        }
    }
    let method = match operation.method {
        "get" => String::new(),
        "head" => "--head ".to_owned(),
        other => format!("-X {} ", other.to_uppercase()),
    };
    let mut lines = vec![format!(
        "echo \"Authorization: token $TOKEN\" | curl {method}-H @-"
    )];
    if let Some((media_type, body)) =
        fields(&operation.description["requestBody"]["content"]).next()
    {
        lines.push(match media_type.as_str() {
            "application/json" => {
                let body = value(document, &body["schema"], 0)
                    .to_string()
                    .replace('\'', r"'\''");
                format!("--json '{body}'")
            }
            "multipart/form-data" => {
                let fields = properties(document, &body["schema"]);
                format!(
                    "-F {}=@FILE",
                    fields.first().map_or("file", |field| field.name)
                )
            }
            other => format!("-H 'Content-Type: {other}' --data-binary @FILE"),
        });
    }
    lines.push(format!("\"{url}\""));
    lines.join(" \\\n  ")
}

fn value(document: &Value, schema: &Value, depth: u32) -> Value {
    let schema = resolve(document, schema);
    let given = [
        &schema["example"],
        &schema["examples"][0],
        &schema["enum"][0],
    ];
    if let Some(example) = given.into_iter().find(|example| !example.is_null()) {
        return example.clone();
    }
    if depth > MAX_DEPTH {
        return Value::Null;
    }
    if let Some(alternative) = alternatives(schema).next() {
        return value(document, alternative, depth + 1);
    }
    match base_type(schema) {
        "string" => json!("string"),
        "integer" | "number" => json!(0),
        "boolean" => json!(false),
        "array" => json!([value(document, &schema["items"], depth + 1)]),
        _ => {
            let mut rows = properties(document, schema);
            match rows.iter().any(|row| row.is_required) {
                true => rows.retain(|row| row.is_required),
                false => rows.truncate(OPTIONAL_FIELDS),
            }
            let pairs = rows
                .iter()
                .map(|row| (row.name.to_owned(), value(document, row.schema, depth + 1)));
            Value::Object(pairs.collect::<Map<_, _>>())
        }
    }
}
