//! The OpenAPI description at `/api/openapi.json`, checked against itself and against the router.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::forge::TestForge;
use crate::http::Request;

/// The REST routes of the first release: a path and its methods on each line.
const RELEASED_ROUTES: &str = "\
/version get
/user get
/user/repos get post
/user/deleted/repos get
/admin/deleted/repos get
/deleted/repos/{id} delete
/deleted/repos/{id}/restore post
/users/{name} get
/users/{name}/repos get
/users/{name}/tokens get post
/users/{name}/tokens/{token} delete
/user/keys get post
/user/keys/{id} get delete
/users/{name}/keys get
/admin/users post
/admin/users/{name} patch
/admin/users/{name}/keys post
/admin/users/{name}/keys/{id} delete
/repos/search get
/repos/{owner}/{repo} get patch delete
/repos/{owner}/{repo}/forks get post
/repos/{owner}/{repo}/keys get post
/repos/{owner}/{repo}/keys/{id} get delete
/repos/{owner}/{repo}/maintenance post
/repos/{owner}/{repo}/push_certificates get
/repos/{owner}/{repo}/branches get post
/repos/{owner}/{repo}/branches/{branch} get delete
/repos/{owner}/{repo}/tags get post
/repos/{owner}/{repo}/tags/{tag} get delete
/repos/{owner}/{repo}/archive/{archive} get
/repos/{owner}/{repo}/commits get
/repos/{owner}/{repo}/compare/{basehead} get
/repos/{owner}/{repo}/contents get post
/repos/{owner}/{repo}/contents/{path} get post put delete
/repos/{owner}/{repo}/diffpatch post
/repos/{owner}/{repo}/merge-upstream post
/repos/{owner}/{repo}/merges post
/repos/{owner}/{repo}/search get
/repos/{owner}/{repo}/languages get
/repos/{owner}/{repo}/raw/{path} get
/repos/{owner}/{repo}/media/{path} get
/repos/{owner}/{repo}/git/blobs/{sha} get
/repos/{owner}/{repo}/git/commits/{sha} get
/repos/{owner}/{repo}/git/refs get
/repos/{owner}/{repo}/git/refs/{prefix} get
/repos/{owner}/{repo}/git/tags/{sha} get
/repos/{owner}/{repo}/git/trees/{sha} get";

async fn description(forge: &TestForge) -> Value {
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
    assert!(operations.len() >= RELEASED_ROUTES.lines().count());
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

#[tokio::test]
async fn every_operation_is_described_completely() {
    let description = description(&TestForge::start().await).await;
    assert_eq!(description["openapi"], "3.1.0");
    let mut ids = BTreeSet::new();
    for (path, method, operation) in operations(&description) {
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

#[tokio::test]
async fn every_reference_resolves() {
    let description = description(&TestForge::start().await).await;
    let references = references(&description);
    assert!(references.contains(&"#/components/schemas/APIError"));
    for reference in references {
        let target = description.pointer(reference.strip_prefix('#').unwrap());
        assert!(target.is_some(), "{reference} does not resolve");
    }
}

#[tokio::test]
async fn every_released_route_is_described() {
    let description = description(&TestForge::start().await).await;
    for line in RELEASED_ROUTES.lines() {
        let (path, methods) = line.split_once(' ').unwrap();
        for method in methods.split(' ') {
            let operation = &description["paths"][path][method];
            assert!(operation.is_object(), "{method} {path} is not described");
        }
    }
}

#[tokio::test]
async fn every_described_operation_is_routed() {
    let forge = TestForge::start().await;
    let description = description(&forge).await;
    for (path, method, _) in operations(&description) {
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

#[tokio::test]
async fn schemas_name_the_fields_of_real_responses() {
    let forge = TestForge::start().await;
    forge.user("alice").await;
    let create = Request::new("POST", "/api/v1/user/repos").by("alice");
    let create = create.json(&json!({ "name": "project", "auto_init": true }));
    assert_eq!(forge.send(create).await.status, 201);
    let description = description(&forge).await;
    for suffix in [
        "",
        "/branches/{branch}",
        "/git/trees/{sha}",
        "/git/commits/{sha}",
    ] {
        let path = format!("/repos/{{owner}}/{{repo}}{suffix}");
        let content = &description["paths"][&path]["get"]["responses"]["200"]["content"];
        let reference = content["application/json"]["schema"]["$ref"].as_str();
        let schema = description.pointer(&reference.unwrap()[1..]).unwrap();
        let suffix = suffix.replace("{branch}", "main").replace("{sha}", "main");
        let url = format!("/api/v1/repos/alice/project{suffix}");
        let body = forge.get(&url).await.json();
        for field in body.as_object().unwrap().keys() {
            assert!(schema["properties"][field].is_object(), "{path}: {field}");
        }
        for field in schema["required"].as_array().unwrap() {
            assert!(
                body.get(field.as_str().unwrap()).is_some(),
                "{path}: {field}"
            );
        }
    }
}
