//! Checks of the OpenAPI description that every module's tests can run.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::{Request, TestForge};

/// Asserts that every operation is described completely and has a route, and returns the operation ids.
#[boxed::future]
pub async fn check(forge: &TestForge) -> Vec<String> {
    let description = description(forge).await;
    assert_complete(&description);
    assert_references_resolve(&description);
    assert_routed(forge, &description).await;
    let operations = operations(&description).into_iter();
    operations
        .map(|(_, _, operation)| operation["operationId"].as_str().unwrap().to_owned())
        .collect()
}

/// Fetches the description.
#[boxed::future]
pub async fn description(forge: &TestForge) -> Value {
    let response = forge.get("/api/openapi.json").await;
    assert_eq!(response.status, 200);
    assert_eq!(response.header("content-type"), Some("application/json"));
    response.json()
}

/// Returns the path, method and description of every operation.
fn operations(description: &Value) -> Vec<(&str, &str, &Value)> {
    let mut operations = Vec::new();
    for (path, item) in description["paths"].as_object().unwrap() {
        for (method, operation) in item.as_object().unwrap() {
            operations.push((path.as_str(), method.as_str(), operation));
        }
    }
    operations
}

fn placeholders(path: &str) -> BTreeSet<&str> {
    path.split('/')
        .filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}'))
        .collect()
}

fn references(value: &Value) -> Vec<&str> {
    match value {
        Value::Array(items) => items.iter().flat_map(references).collect(),
        Value::Object(fields) => {
            let own = fields.get("$ref").and_then(Value::as_str);
            fields.values().flat_map(references).chain(own).collect()
        }
        _ => Vec::new(),
    }
}

fn assert_complete(description: &Value) {
    assert_eq!(description["openapi"], "3.1.0");
    let mut ids = BTreeSet::new();
    for (path, method, operation) in operations(description) {
        let id = operation["operationId"].as_str().unwrap();
        assert!(ids.insert(id), "the operation id {id} is used twice");
        assert!(operation["summary"].is_string(), "{id} has no summary");
        assert!(operation["tags"][0].is_string(), "{id} has no tag");
        let responses = operation["responses"].as_object().unwrap();
        assert!(
            responses.keys().any(|status| status.starts_with('2')),
            "{id}"
        );
        assert!(responses.contains_key("default"), "{id}");
        let parameters = operation["parameters"].as_array().into_iter().flatten();
        let declared: BTreeSet<&str> = parameters
            .filter(|parameter| parameter["in"] == "path")
            .map(|parameter| parameter["name"].as_str().unwrap())
            .collect();
        assert_eq!(declared, placeholders(path), "{method} {path}");
    }
}

fn assert_references_resolve(description: &Value) {
    let references = references(description);
    assert!(references.contains(&"#/components/schemas/APIError"));
    for reference in references {
        let target = description.pointer(reference.strip_prefix('#').unwrap());
        assert!(target.is_some(), "{reference} does not resolve");
    }
}

async fn assert_routed(forge: &TestForge, description: &Value) {
    for (path, method, _) in operations(description) {
        // A handler's 404 looks like the router's, but only a route responds to an unsupported
        // method with 405 and the methods that it has.
        let url = format!("/api/v1{}", path.replace(['{', '}'], ""));
        let response = forge.send(Request::new("OPTIONS", &url)).await;
        assert_eq!(response.status, 405, "{path} is not routed");
        let mut allowed = response.header("allow").unwrap().split(',');
        assert!(
            allowed.any(|allowed| allowed.eq_ignore_ascii_case(method)),
            "{method} {path} is not routed"
        );
    }
}
