//! Tests of releases through REST and the pages.

mod assets;
mod pages;
mod rest;
mod targets;

use frontend_code::CodeModule;
use frontend_releases::ReleasesModule;
use platform_testkit::TestForge;
use platform_testkit::api::send;
use platform_testkit::git::{git, sample};
use serde_json::{Value, json};

const RELEASES: &str = "/repos/alice/project/releases";

/// Starts a forge with the users alice and bob, and alice's public `project`, pushed from `work`.
async fn start() -> TestForge {
    let builder = TestForge::builder()
        .modules(|state| vec![Box::new(CodeModule), Box::new(ReleasesModule::new(state))]);
    start_on(builder.start().await).await
}

async fn start_on(forge: TestForge) -> TestForge {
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
    sample(&forge.path("work")).await;
    push(&forge, &["main", "v1", "feature/x"]).await;
    forge
}

async fn push(forge: &TestForge, refspecs: &[&str]) {
    let url = forge.url("alice", "alice/project.git");
    git(
        &forge.path("work"),
        &[&["push", "-q", &url], refspecs].concat(),
    )
    .await;
}

async fn create(forge: &TestForge, body: Value) -> Value {
    send(forge, "alice", &format!("POST {RELEASES}"), body, 201)
        .await
        .json()
}
