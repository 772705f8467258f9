//! Tests of wikis through git, REST and the pages.

mod concurrent_edits;
mod git;
mod pages;
mod rest;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use frontend_wiki::WikiModule;
use platform_testkit::TestForge;
use platform_testkit::api::send;
use serde_json::{Value, json};

const WIKI: &str = "/repos/alice/project/wiki";

/// Starts a forge with the users alice and bob, and alice's public `project`.
async fn start() -> TestForge {
    let builder = TestForge::builder().modules(|state| vec![Box::new(WikiModule::new(state))]);
    let forge = builder.start().await;
    forge.user("alice").await;
    forge.user("bob").await;
    send(
        &forge,
        "alice",
        "POST /user/repos",
        json!({"name": "project"}),
        201,
    )
    .await;
    forge
}

fn page(title: &str, content: &str) -> Value {
    json!({"title": title, "content_base64": STANDARD.encode(content)})
}

async fn create(forge: &TestForge, title: &str, content: &str) -> Value {
    send(
        forge,
        "alice",
        &format!("POST {WIKI}/new"),
        page(title, content),
        201,
    )
    .await
    .json()
}
