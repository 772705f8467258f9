//! The limits of a token in git, LFS, the registry and MCP, and on the credentials that it creates.

use jepsen::harness::ADMINISTRATOR;
use platform_testkit::Request;
use serde_json::{Value, json};

use crate::routes::fixture::{Fixture, SECRET};

pub(super) const KEY: &str = r#""title": "a", "key": "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKI2QYz/uu/DzoHa54L+cam94Kx8im0ea7a3OcCskLl3""#;

async fn token(fixture: &Fixture, scopes: &str) -> String {
    let options = json!({
        "name": scopes,
        "scopes": Vec::from_iter(scopes.split(' ')),
        "repositories": [format!("{SECRET}/chosen")],
    });
    fixture.token_with(ADMINISTRATOR, &options).await
}

/// Runs `token_limits.txt`, and returns the widest token for the repository `chosen`.
pub(super) async fn check(fixture: &Fixture) -> String {
    let owner = fixture
        .token(ADMINISTRATOR, "write:repository write:organization")
        .await;
    let chosen = json!({ "name": "chosen", "private": true, "auto_init": true });
    fixture
        .call(&owner, &format!("POST /orgs/{SECRET}/repos"), chosen)
        .await;
    fixture
        .call(&owner, "POST /user/repos", json!({ "name": "open" }))
        .await;
    let table = std::fs::read_to_string("tests/cli/routes/token_limits.txt").unwrap();
    let table = table
        .replace('~', "$org/chosen")
        .replace('^', "$org/$org-app")
        .replace("$org", SECRET)
        .replace("$open", &format!("{ADMINISTRATOR}/open"))
        .replace("$key", KEY);
    let (mut tokens, mut faults) = (std::collections::HashMap::new(), Vec::new());
    for line in table.lines().filter(|line| !line.starts_with('#')) {
        let cells = Vec::from_iter(line.split('|').map(str::trim));
        if !tokens.contains_key(cells[0]) {
            tokens.insert(cells[0], token(fixture, cells[0]).await);
        }
        let (method, path) = cells[1].split_once(' ').unwrap();
        let media_type = if path.contains("/lfs/") {
            "application/vnd.git-lfs+json"
        } else {
            "application/json"
        };
        let request = Request::new(method, path)
            .header("Accept", media_type)
            .body(media_type, cells[2].to_owned());
        let response = fixture.send(request, &tokens[cells[0]]).await;
        if response.status.to_string() != cells[3] {
            faults.push(format!(
                "{line}: {} {:.150}",
                response.status,
                response.text()
            ));
        }
    }
    assert!(faults.is_empty(), "\n{}", faults.join("\n"));
    for (scopes, repository, is_refused) in [
        ("contents:read", "chosen", false),
        ("statuses:write", "chosen", true),
        ("contents:read", &format!("{SECRET}-app"), true),
    ] {
        let result = read_by_mcp(fixture, &tokens[scopes], repository).await;
        assert_eq!(result["isError"] == true, is_refused, "{scopes}: {result}");
    }
    token(
        fixture,
        "write:repository write:issue write:package read:organization read:user read:notification",
    )
    .await
}

async fn read_by_mcp(fixture: &Fixture, token: &str, repository: &str) -> Value {
    let arguments = json!({ "owner": SECRET, "repo": repository, "path": "README.md" });
    let call = json!({ "name": "read_file", "arguments": arguments });
    let message = json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call });
    let request =
        Request::new("POST", "/mcp").header("Accept", "application/json, text/event-stream");
    fixture.send(request.json(&message), token).await.json()["result"].take()
}
