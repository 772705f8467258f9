//! Changes while the job backlog is full.

use std::time::Duration;

use platform_db::{Batch, sql};
use platform_jobs::{Job, Progress, Registry, Role};
use platform_testkit::{Browser, api};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::forge::TestForge;
use crate::git::{commit, fails, git};

const LIMIT: u64 = 3;
const REFUSAL: &str = "behind on background jobs";

#[derive(Serialize, Deserialize)]
struct Filler;

impl Job for Filler {
    const NAME: &'static str = "test.filler";
}

#[derive(Debug)]
struct Fillers;

impl frontend_core::Module for Fillers {
    fn register_jobs(&self, registry: &mut Registry) {
        registry.register((), |(), Filler| async { Ok(Progress::Done) });
    }
}

/// Starts a forge with `alice/project` and a full backlog of hers, which no worker takes.
async fn start(wait_seconds: u64) -> TestForge {
    let builder = TestForge::builder().modules(|_| vec![Box::new(Fillers)]);
    let forge = builder.start_with(|config| {
        config.job_role = Role::Scans;
        config.job_backlog_limit = LIMIT;
        config.job_backlog_wait_seconds = wait_seconds;
    });
    let forge = forge.await;
    forge.run_jobs().await;
    forge.account("root", true).await;
    forge.user("alice").await;
    let project = json!({ "name": "project", "auto_init": true });
    api::send(&forge, "alice", "POST /user/repos", project, 201).await;
    let mut batch = Batch::new();
    for _ in 0..LIMIT {
        Filler.enqueue(&forge.forge.db, &mut batch).unwrap();
    }
    let worker = forge.frontend().worker();
    worker.run_until_idle().await.unwrap();
    batch.push(sql!(
        "UPDATE jobs SET requester = (SELECT id FROM users WHERE name = 'alice') WHERE name = $1",
        Filler::NAME
    ));
    forge.forge.db.execute(batch).await.unwrap();
    assert_eq!(worker.count_backlog().await.unwrap(), LIMIT);
    forge
}

async fn drain(forge: &TestForge) {
    let delete = sql!("DELETE FROM jobs WHERE schedule IS NULL");
    forge.forge.db.execute(delete).await.unwrap();
    forge.frontend().worker().count_backlog().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_backlog_refuses_changes_but_not_reads_sign_in_or_administration() {
    let forge = start(0).await;
    let branch = json!({ "new_branch_name": "topic" });
    let line = "POST /repos/alice/project/branches";
    let refused = api::send(&forge, "alice", line, branch.clone(), 429).await;
    assert!(refused.message().contains(REFUSAL) && refused.header("retry-after").is_some());

    let browser = Browser::sign_in(&forge, "alice").await;
    let refused = browser.post("/repo/create", &[("name", "other")]).await;
    assert_eq!(refused.status, 429);
    assert!(refused.text().contains(REFUSAL) && refused.header("retry-after").is_some());

    let (url, work) = (forge.url("alice", "alice/project"), forge.path("work"));
    git(&forge.path(""), &["clone", "-q", &url, "work"]).await;
    commit(&work, "file", "text").await;
    assert!(fails(&work, &["push"]).await.contains(REFUSAL));

    api::call(&forge, "alice", "GET /repos/alice/project", 200).await;
    let token = json!({ "name": "new", "scopes": ["all"] });
    api::send(&forge, "alice", "POST /users/alice/tokens", token, 201).await;
    let user =
        json!({ "username": "bob", "email": "bob@example.org", "password": "a long phrase" });
    api::send(&forge, "root", "POST /admin/users", user, 201).await;
    let metrics = forge.metrics().await;
    assert!(metrics.contains("jobs_backlog 3\n") && metrics.contains("jobs_backlog_limit 3\n"));

    drain(&forge).await;
    api::send(&forge, "alice", line, branch, 201).await;
    git(&work, &["push", "-q"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_held_change_proceeds_when_the_backlog_shrinks() {
    let forge = start(600).await;
    let line = "POST /repos/alice/project/branches";
    let branch = json!({ "new_branch_name": "topic" });
    let mut change = api::send(&forge, "alice", line, branch, 201);
    let early = tokio::time::timeout(Duration::from_millis(200), &mut change).await;
    assert!(early.is_err());
    api::call(
        &forge,
        "alice",
        "GET /repos/alice/project/branches/topic",
        404,
    )
    .await;
    drain(&forge).await;
    change.await;
}
