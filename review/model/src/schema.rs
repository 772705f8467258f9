//! The JSON schemas of the model's outputs, with only the keywords that OpenAI's strict mode accepts.
//!
//! Keys are sorted, and a model writes them in that order: calls come before results, a problem before its
//! fix, and a reason before its score.

use serde_json::{Value, json};

pub(crate) fn text() -> Value {
    json!({ "type": "string" })
}

fn number() -> Value {
    json!({ "type": "integer" })
}

pub(crate) fn one_of(values: &[&str]) -> Value {
    json!({ "type": "string", "enum": values })
}

fn object(properties: &Value) -> Value {
    let required = Vec::from_iter(
        properties
            .as_object()
            .into_iter()
            .flat_map(|all| all.keys()),
    );
    json!({ "type": "object", "properties": properties, "required": required, "additionalProperties": false })
}

fn list(properties: &Value) -> Value {
    json!({ "type": "array", "items": object(properties) })
}

/// Returns the properties of a review of some files.
pub(crate) fn review(
    paths: &[&str],
    types: &[&str],
    has_open_findings: bool,
    may_look_up: bool,
) -> Value {
    let finding = json!({
        "file": if may_look_up { text() } else { one_of(paths) },
        "impact": one_of(&crate::finding::IMPACTS),
        "line": number(),
        "line_kind": one_of(&["added", "removed", "unchanged"]),
        "problem": text(),
        "remedy": text(),
        "replaced_lines": number(),
        "replacement": text(),
        "severity": one_of(&["warning", "info"]),
        "title": text(),
        "type": one_of(types),
    });
    let note = json!({ "file": one_of(paths), "note": text() });
    let mut properties =
        json!({ "findings": list(&finding), "summary": text(), "walkthrough": list(&note) });
    if has_open_findings {
        let verdict = one_of(&["stands", "fixed", "withdrawn"]);
        properties["open"] = list(&json!({ "id": number(), "reason": text(), "verdict": verdict }));
    }
    properties
}

/// Returns the properties of the scores of findings.
pub(crate) fn verdicts() -> Value {
    json!({ "verdicts": list(&json!({ "id": number(), "reason": text(), "score": number() })) })
}

/// Returns the `response_format` of an object with these properties.
pub(crate) fn response_format(name: &str, mut properties: Value, has_tools: bool) -> Value {
    if has_tools {
        let action = one_of(&["read_file", "search", "find_definition"]);
        properties["calls"] =
            list(&json!({ "action": action, "argument": text(), "line": number() }));
    }
    json!({ "type": "json_schema", "json_schema": { "name": name, "strict": true, "schema": object(&properties) } })
}
