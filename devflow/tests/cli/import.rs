//! `devflow import`, with the forge as its own source through Gitea's API.

use jepsen::harness::{ADMINISTRATOR, Http};
use serde_json::json;

use crate::support::Sandbox;

#[test]
fn an_owners_repositories_are_imported_once() {
    let sandbox = Sandbox::new();
    let line = "serve --data @/data --http 127.0.0.1:0 --ssh localhost:0";
    let server = sandbox.start(line, &[("DEVFLOW_OUTBOUND__ALLOW", "127.0.0.1")], 2);
    let base = server.listener("http").unwrap();
    let http = Http::new(base);
    let post = |path: &str, body| {
        http.call("POST", &format!("/api/v1/{path}"), Some(&body))
            .unwrap()
    };
    post("orgs", json!({"username": "moved"}));
    for name in ["one", "two"] {
        post(
            "user/repos",
            json!({"name": name, "auto_init": true, "private": true}),
        );
    }
    let issues = format!("repos/{ADMINISTRATOR}/two/issues");
    post(&issues, json!({"title": "A bug"}));
    let token = post(
        &format!("users/{ADMINISTRATOR}/tokens"),
        json!({"name": "t", "scopes": ["all"]}),
    );
    let token = format!("\u{feff}{}\r\n", token["sha1"].as_str().unwrap());
    std::fs::write(sandbox.root().join("token"), token).unwrap();
    std::fs::write(sandbox.root().join("wrong"), "wrong").unwrap();
    let command = |token: &str, more: &str| {
        format!(
            "import {base}/{ADMINISTRATOR} --service gitea --url {base} --owner moved --token-file @/token \
             --source-token-file @/{token}{more}"
        )
    };

    let refused = sandbox.fail(&command("wrong", ""), &[]);
    assert!(refused.contains("the source needs a valid token"));
    let missing = sandbox.fail(&command("token", " --only three"), &[]);
    assert!(missing.contains("no repository \"three\""));
    let first = sandbox.run(&command("token", " --only one"));
    assert!(
        first.starts_with("moved/one: imported; every count equals"),
        "{first}"
    );
    let second = sandbox.run(&command("token", ""));
    assert!(
        second.starts_with("moved/one: imported earlier\nmoved/two: imported; every"),
        "{second}"
    );
    let issue = http
        .call("GET", "/api/v1/repos/moved/two/issues/1", None)
        .unwrap();
    assert_eq!(
        (&issue["title"], &issue["original_author"]),
        (&json!("A bug"), &json!(ADMINISTRATOR))
    );

    post(&issues, json!({"title": "Another"}));
    let third = sandbox.run(&command("token", " --only two --update"));
    assert!(third.contains("issues: 1 added, 0 changed"), "{third}");

    let archive = json!({"archived": true});
    http.call("PATCH", "/api/v1/repos/moved/one", Some(&archive))
        .unwrap();
    let fourth = sandbox.run(&command("token", " --only one --update"));
    assert_eq!(fourth.trim(), "one: archived here, not updated");

    // The first repository is skipped, so the owner's packages must come with the second.
    let file = |owner: &str| format!("/api/packages/{owner}/generic/tool/1.0/file");
    let upload = http.send("PUT", &file(ADMINISTRATOR), Some(&json!("content")));
    assert_eq!(upload.unwrap().status, 201);
    sandbox.run(&command("token", " --update --owner-packages"));
    assert_eq!(http.call("GET", &file("moved"), None).unwrap(), "content");
}
