//! Tests of protection and commit statuses through git, REST and the pages.

mod escapes;
mod pages;
mod push_rules;
mod pushes;
mod rules;
mod ruleset_pages;
mod rulesets;
mod statuses;
mod suites;
mod upgrade;

use std::sync::{Arc, OnceLock};

use frontend_code::CodeModule;
use frontend_orgs::OrgsModule;
use frontend_releases::ReleasesModule;
use frontend_wiki::WikiModule;
use platform_testkit::forge::Builder;
use platform_testkit::pulls::Project;
use platform_testkit::{TestForge, git};
use review_protection::Protection;
use serde_json::Value;

async fn start() -> (Project, Protection) {
    start_on(TestForge::builder()).await
}

async fn start_on(builder: Builder) -> (Project, Protection) {
    let slot = Arc::new(OnceLock::new());
    let filled = Arc::clone(&slot);
    let builder = builder.modules(move |state| {
        let protection = Protection::new(state);
        filled.get_or_init(|| protection.clone());
        vec![
            Box::new(CodeModule),
            Box::new(protection),
            Box::new(OrgsModule::new(state)),
            Box::new(ReleasesModule::new(state)),
            Box::new(WikiModule::new(state)),
        ]
    });
    let project = Project::create(builder.start().await).await;
    (project, slot.get().unwrap().clone())
}

async fn protect(project: &Project, rule: Value) -> Value {
    let created = project.send("alice", "POST /branch_protections", rule, 201);
    created.await.json()
}

/// Changes the rule for `main`.
async fn change(project: &Project, fields: Value) {
    let line = "PATCH /branch_protections/main";
    project.send("alice", line, fields, 200).await;
}

/// Pushes over HTTP, and asserts that it is refused with this text, or accepted if that is empty.
async fn push(project: &Project, user: &str, refspec: &str, refusal: &str) {
    let url = project.forge.url(user, "alice/project.git");
    expect(project, &["push", &url, refspec], refusal).await;
}

async fn expect(project: &Project, args: &[&str], refusal: &str) {
    let output = git::run(&project.work, args).await;
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(
        output.status.success(),
        refusal.is_empty(),
        "{args:?}: {said}"
    );
    assert!(said.contains(refusal), "{args:?}: {said}");
}
