//! Webhooks, mirrors, the platform's queues and imports continue with their stored secrets and state.

use ring::hmac;
use serde_json::json;

use super::client::Client;
use super::forge::Forge;

pub(super) fn check(forge: &Forge) {
    let owner = forge.user("owner");
    check_webhook(forge, &owner);
    check_large_pushes(&owner);
    check_platform(forge, &owner);
    check_mirrors(&owner);
    check_import(forge, &owner);
}

fn check_webhook(forge: &Forge, owner: &Client<'_>) {
    owner.write("PATCH /repos/acme/app/issues/1", json!({"title": "Signed"}));
    let delivery = forge.wait_for("the webhook", || forge.proxy.received("/webhook", "Signed"));
    let key = hmac::Key::new(hmac::HMAC_SHA256, b"webhook-secret");
    let mac = hmac::sign(&key, delivery.body.as_bytes());
    let signature: String = mac
        .as_ref()
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect();
    assert_eq!(delivery.header("x-gitea-signature"), Some(&*signature));
    assert_eq!(
        delivery.header("authorization"),
        Some("Bearer webhook-token")
    );
}

/// The release's webhook, which nobody has edited, has the same limit as a new one.
fn check_large_pushes(owner: &Client<'_>) {
    let existing = owner.read("/repos/acme/app/hooks")[0].take();
    assert_eq!(existing["limit_large_pushes"], true);
    let hook = json!({"type": "gitea", "config": {"url": existing["config"]["url"]}});
    let created = owner.write("POST /repos/acme/app/hooks", hook);
    assert_eq!(created["limit_large_pushes"], true);
}

fn check_platform(forge: &Forge, owner: &Client<'_>) {
    let task = json!({"task_id": "task-1", "title": "Repeated"});
    let task = forge
        .user("reviewer")
        .write("POST /repos/acme/app/devflow/tasks", task);
    assert_eq!(task["number"], 5);
    owner.write(
        "POST /repos/acme/app/devflow/deployments",
        json!({"target": "staging"}),
    );
    for (path, text) in [
        ("/runtime/api/v1/deployments", "staging"),
        // The release queued this one while Analytics was down.
        ("/analytics/api/v1/events", "\"complete\":false"),
    ] {
        forge.wait_for(path, || forge.proxy.received(path, text));
    }
}

/// The remotes are private, so a sync needs the stored credentials.
fn check_mirrors(owner: &Client<'_>) {
    owner.write(
        "POST /repos/owner/source/contents/new.txt",
        json!({"content": "TmV3"}),
    );
    owner.write("POST /repos/owner/pulled/mirror-sync", json!({}));
    owner.write("POST /repos/owner/source/push_mirrors-sync", json!({}));
    for mirror in ["pulled", "pushed"] {
        owner.wait_for_text(&format!("/api/v1/repos/owner/{mirror}/raw/new.txt"), "New");
    }
}

fn check_import(forge: &Forge, owner: &Client<'_>) {
    let author = owner.read("/imports/authors/owner")[0]["id"].take();
    owner.write(
        &format!("PUT /imports/authors/owner/{author}"),
        json!({"username": "owner"}),
    );
    forge.wait_for("the imported issue's new author", || {
        (owner.read("/repos/owner/imported/issues/1")["user"]["login"] == "owner").then_some(())
    });
}
