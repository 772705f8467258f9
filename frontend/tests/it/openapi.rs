//! The OpenAPI description at `/api/openapi.json`, checked against itself and against the router.

use platform_testkit::openapi::{self, description};
use serde_json::json;

use crate::http::Request;
use crate::site;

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

#[tokio::test]
async fn the_description_is_complete_and_matches_the_router() {
    let operations = openapi::check(&site::start().await).await;
    assert!(operations.len() >= RELEASED_ROUTES.lines().count());
}

#[tokio::test]
async fn every_released_route_is_described() {
    let description = description(&site::start().await).await;
    for line in RELEASED_ROUTES.lines() {
        let (path, methods) = line.split_once(' ').unwrap();
        for method in methods.split(' ') {
            let operation = &description["paths"][path][method];
            assert!(operation.is_object(), "{method} {path} is not described");
        }
    }
}

#[tokio::test]
async fn schemas_name_the_fields_of_real_responses() {
    let forge = site::start().await;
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
        let parts = schema["allOf"].as_array().cloned();
        let parts = parts.unwrap_or_else(|| vec![schema.clone()]);
        let suffix = suffix.replace("{branch}", "main").replace("{sha}", "main");
        let url = format!("/api/v1/repos/alice/project{suffix}");
        let body = forge.get(&url).await.json();
        for field in body.as_object().unwrap().keys() {
            let is_named = |part: &serde_json::Value| part["properties"][field].is_object();
            assert!(parts.iter().any(is_named), "{path}: {field}");
        }
        for field in parts
            .iter()
            .flat_map(|part| part["required"].as_array().unwrap())
        {
            assert!(
                body.get(field.as_str().unwrap()).is_some(),
                "{path}: {field}"
            );
        }
    }
}
