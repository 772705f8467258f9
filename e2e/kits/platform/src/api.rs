//! Short forms of REST requests.

use serde_json::Value;

use crate::forge::TestForge;
use crate::http::{Request, Response};

/// Builds a request from a method and a path below `/api/v1`. An empty user is anonymous.
pub fn request(user: &str, line: &str) -> Request {
    let (method, path) = line.split_once(' ').unwrap();
    let request = Request::new(method, &format!("/api/v1{path}"));
    match user {
        "" => request,
        user => request.by(user),
    }
}

/// Sends a request with a JSON body and asserts the status.
#[boxed::future]
pub async fn send(forge: &TestForge, user: &str, line: &str, body: Value, status: u16) -> Response {
    let response = forge.send(request(user, line).json(&body)).await;
    assert_eq!(
        response.status,
        status,
        "{user}: {line} {body}: {}",
        response.text()
    );
    response
}

/// Sends a request without a body and asserts the status.
#[boxed::future]
pub async fn call(forge: &TestForge, user: &str, line: &str, status: u16) -> Response {
    let response = forge.send(request(user, line)).await;
    assert_eq!(
        response.status,
        status,
        "{user}: {line}: {}",
        response.text()
    );
    response
}

/// Returns one field of each item of a list or search result, joined by spaces, and checks the
/// total against it.
#[boxed::future]
pub async fn listed(forge: &TestForge, user: &str, path: &str, field: &str) -> String {
    let response = call(forge, user, &format!("GET {path}"), 200).await;
    let body = response.json();
    let items = body.get("data").unwrap_or(&body).as_array().unwrap();
    assert_eq!(
        response.header("x-total-count"),
        Some(&*items.len().to_string()),
        "{path}"
    );
    let values: Vec<_> = items
        .iter()
        .map(|item| item[field].as_str().unwrap())
        .collect();
    values.join(" ")
}
