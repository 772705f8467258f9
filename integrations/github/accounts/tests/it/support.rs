//! A forge with the organisation `acme`, which alice owns, and its private repository `app`.

use frontend_orgs::OrgsModule;
use github_testkit::{Client, pluck};
use platform_testkit::api;
use platform_testkit::pulls::Project;
use serde_json::json;

/// Returns the forge and alice's client, for which `~` is the organisation.
pub(crate) async fn start() -> (Project, Client) {
    let project =
        github_testkit::project(|_| (vec![Box::new(OrgsModule)], github_accounts::routes())).await;
    for (line, body) in [
        (
            "POST /orgs",
            json!({ "username": "acme", "full_name": "Widget Works", "base_permission": "none" }),
        ),
        (
            "POST /orgs/acme/repos",
            json!({ "name": "app", "private": true }),
        ),
    ] {
        api::send(&project.forge, "alice", line, body, 201).await;
    }
    let alice = Client::new(&project.forge).by("alice").under("/orgs/acme");
    (project, alice)
}

/// Returns the logins in a list or a search result.
pub(crate) async fn logins(client: &Client, path: &str) -> String {
    let body = client.get(path).await;
    pluck(body.get("items").unwrap_or(&body), "login")
}
