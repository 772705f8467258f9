//! The REST calls that set up a benchmark, on DevFlow or Gitea.

use anyhow::Context;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use jepsen::harness::PASSWORD;
use serde_json::{Value, json};

use crate::git::http::{Connection, Request, Target};

pub(crate) fn anonymous(address: &str) -> Target {
    Target {
        address: address.trim_start_matches("http://").to_owned(),
        tls: None,
        authorization: None,
    }
}

/// Creates an access token and returns a target that sends it.
pub(crate) fn with_token(address: &str, user: &str, password: &str) -> anyhow::Result<Target> {
    let mut target = anonymous(address);
    let basic = STANDARD.encode(format!("{user}:{password}"));
    target.authorization = Some(format!("Basic {basic}"));
    let body = json!({ "name": "bench", "scopes": ["all"] });
    let token = post(
        &mut Connection::open(&target)?,
        &format!("/users/{user}/tokens"),
        &body,
    )?;
    let token = token["sha1"].as_str().context("no token was issued")?;
    target.authorization = Some(format!("token {token}"));
    Ok(target)
}

/// Returns the request body that creates a user.
pub(crate) fn new_user(name: &str) -> Value {
    let email = format!("{name}@example.org");
    json!({ "username": name, "email": email, "password": PASSWORD, "must_change_password": false })
}

pub(crate) fn post(
    connection: &mut Connection,
    route: &str,
    body: &Value,
) -> anyhow::Result<Value> {
    let request = Request {
        method: "POST",
        path: &format!("/api/v1{route}"),
        headers: &[("Content-Type", "application/json")],
        body: &serde_json::to_vec(body)?,
    };
    let text = connection.send(request, |body| Ok(std::io::read_to_string(body)?))?;
    Ok(serde_json::from_str(if text.is_empty() {
        "null"
    } else {
        &text
    })?)
}

/// Fetches a path and discards the body. Fails unless the status is a success.
pub(crate) fn get(connection: &mut Connection, path: &str) -> anyhow::Result<()> {
    connection.send(Request::get(path), |_| Ok(()))
}
