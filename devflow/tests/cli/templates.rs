//! The settings that the modules add to a new repository.

use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use platform_testkit::api::request;
use serde_json::{Value, json};

use crate::support::{Sandbox, http_address};

#[tokio::test]
async fn a_template_passes_on_its_labels_rules_and_webhooks() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(
        "serve --data @/data --http localhost:0 --ssh localhost:0",
        &[],
        1,
    );
    let address = http_address(&server);
    let send = async |user: &str, line: &str, body: Value, status: u16| {
        let request = request("", line).basic(user, PASSWORD).json(&body);
        let response = request.send(address).await;
        assert_eq!(response.status, status, "{line}: {}", response.text());
        response.json()
    };
    let create = async |line: &str, body| send(ADMINISTRATOR, line, body, 201).await;
    let bob = json!({"username": "bob", "email": "bob@example.org", "password": PASSWORD, "must_change_password": false});
    create("POST /admin/users", bob).await;
    let unknown = json!({"name": "base", "issue_labels": "Other"});
    let refusal = send(ADMINISTRATOR, "POST /user/repos", unknown, 422).await;
    assert!(refusal["message"].as_str().unwrap().contains("Default"));
    let template =
        json!({"name": "base", "template": true, "auto_init": true, "issue_labels": "default"});
    create("POST /user/repos", template).await;
    let base = format!("POST /repos/{ADMINISTRATOR}/base");
    create(
        &format!("{base}/branch_protections"),
        json!({"rule_name": "main"}),
    )
    .await;
    let config = json!({"url": format!("http://{address}/hook"), "content_type": "json"});
    create(
        &format!("{base}/hooks"),
        json!({"type": "gitea", "config": config, "active": false}),
    )
    .await;

    let generate = format!("{base}/generate");
    let all = json!({"name": "copy", "git_content": true, "labels": true, "protected_branch": true, "webhooks": true});
    create(&generate, all).await;
    for field in ["protected_branch", "webhooks"] {
        send("bob", &generate, json!({"name": "copy", field: true}), 403).await;
    }
    send(
        "bob",
        &generate,
        json!({"name": "copy", "labels": true}),
        201,
    )
    .await;
    for (owner, counts) in [(ADMINISTRATOR, [9, 1, 1]), ("bob", [9, 0, 0])] {
        for (list, count) in ["labels", "branch_protections", "hooks"]
            .into_iter()
            .zip(counts)
        {
            let line = format!("GET /repos/{owner}/copy/{list}");
            let items = send(owner, &line, json!({}), 200).await;
            assert_eq!(items.as_array().unwrap().len(), count, "{line}");
        }
    }
}
