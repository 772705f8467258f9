//! Settings, queues, `devflow/sync`, `devflow/status` and Analytics.

use std::collections::BTreeSet;

use platform_db::sql;
use platform_testkit::api;
use serde_json::json;

use crate::integrations_devflow::{World, config, pick, platform};

const HOUR: u64 = 60 * 60;

#[tokio::test]
async fn everything_is_off_without_an_address() {
    let w = World::start(&[]).await;
    w.open_issue("Quiet").await;
    w.pass(HOUR).await;
    assert_eq!(w.count("devflow_queues").await, 0);
    assert_eq!(w.count("jobs WHERE name LIKE '%devflow%'").await, 0);
    assert_eq!(w.get("/devflow/status").await["hub"]["enabled"], false);
    w.refuse("alice", "POST /devflow/sync", json!({}), 409, "are off")
        .await;
    let hub = json!({ "services": ["hub"] });
    w.refuse("alice", "POST /devflow/sync", hub, 409, "platform.hub.url")
        .await;
    w.refuse("hub", "GET /devflow/tasks/1", json!({}), 403, "is off")
        .await;

    for url in [
        "hub.example.org",
        "ftp://example.org",
        "https://a:b@example.org",
    ] {
        let error = platform(&w.engine, &config(url, &["runtime"]))
            .err()
            .unwrap();
        assert!(error.starts_with("platform.runtime.url must be"), "{error}");
    }
}

#[tokio::test]
async fn a_service_that_is_down_for_days_gets_everything_in_order() {
    let w = World::start_while_down(&["hub"]).await;
    for number in 1..=12 {
        w.open_issue(&format!("Issue {number}")).await;
    }
    // That is more attempts, and more time, than an ordinary job gets.
    for _ in 0..20 {
        w.pass(3 * HOUR).await;
    }
    let status = &w.get("/devflow/status").await["hub"];
    assert_eq!(status["pending"], 12);
    assert!(
        status["last_error"]
            .as_str()
            .unwrap()
            .starts_with("cannot reach DevFlow Hub")
    );

    w.services.listen();
    for code in [503, 401, 404, 429, 302] {
        w.services.respond(code, json!({ "message": "not yet" }));
        w.pass(300).await;
    }
    let attempts = w.services.take("hub/tasks");
    assert_eq!(attempts.len(), 5);
    assert!(
        attempts
            .iter()
            .all(|it| it.key == attempts[0].key && it.body == attempts[0].body)
    );
    let error = &w.get("/devflow/status").await["hub"]["last_error"];
    assert_eq!(error, "DevFlow Hub responded with 302: not yet");

    w.services.respond(200, json!({}));
    w.pass(300).await;
    let accepted = w.services.take("hub/tasks");
    let numbers = accepted
        .iter()
        .map(|it| it.body["task"]["number"].as_u64().unwrap());
    assert_eq!(Vec::from_iter(numbers), Vec::from_iter(1..=12));
    assert_eq!(
        BTreeSet::from_iter(accepted.iter().map(|it| &it.key)).len(),
        12
    );
    let status = [w.get("/devflow/status").await["hub"].take()];
    let fields = pick(&status, &["/pending", "/last_error", "/next_attempt_at"]);
    assert_eq!(fields, json!([[0, null, null]]));
    assert!(status[0]["last_delivered_at"].is_string());
}

#[tokio::test]
async fn a_failing_queue_holds_up_no_other_repository() {
    let w = World::start(&["hub"]).await;
    w.services.respond(500, json!({}));
    w.open_issue("Stuck").await;
    w.services.respond(200, json!({}));
    ci_testkit::create_repository(&w.forge, &w.alice, "other", false).await;
    let line = "POST /repos/alice/other/issues";
    api::send(&w.forge, "alice", line, json!({ "title": "Free" }), 201).await;
    let fields = [
        "/task/title",
        "/repository/full_name",
        "/repository/private",
    ];
    let (stuck, free) = (
        json!(["Stuck", "alice/app", true]),
        json!(["Free", "alice/other", false]),
    );
    assert_eq!(
        pick(&w.received("hub/tasks").await, &fields),
        json!([stuck, free, stuck])
    );
}

#[tokio::test]
async fn a_sync_sends_rejected_deliveries_and_the_present_state() {
    let w = World::start(&["hub", "runtime", "analytics"]).await;
    w.services
        .respond(422, json!({ "message": "unknown project" }));
    w.open_issue("Rejected").await;
    w.services.respond(200, json!({}));
    for number in 2..=27 {
        w.open_issue(&format!("Issue {number}")).await;
    }
    assert_eq!(w.received("hub/tasks").await.len(), 27);
    let status = pick(
        &[w.get("/devflow/status").await],
        &["/hub/rejected", "/hub/last_error"],
    );
    assert_eq!(
        status,
        json!([[1, "DevFlow Hub responded with 422: unknown project"]])
    );

    w.send("bob", "POST /devflow/sync", json!({}), 403).await;
    w.refuse(
        "alice",
        "POST /devflow/sync",
        json!({ "service": "hub" }),
        422,
        "service",
    )
    .await;
    w.refuse(
        "alice",
        "POST /devflow/sync",
        json!({ "services": ["x"] }),
        422,
        "services",
    )
    .await;
    let line = "POST /repos/alice/app/devflow/sync";
    let synced = api::call(&w.forge, "alice", line, 202).await.json();
    assert!(synced["last_sync_at"].is_string());
    let tasks = w.received("hub/tasks").await;
    let expected = [json!([1, 1])]
        .into_iter()
        .chain((1..=27).map(|number| json!([number, 2])));
    assert_eq!(
        pick(&tasks, &["/task/number", "/task/revision"]),
        json!(Vec::from_iter(expected))
    );
    assert_eq!(w.get("/devflow/status").await["hub"]["rejected"], 0);
    assert_eq!(
        pick(&w.received("runtime/targets").await, &["/targets"]),
        json!([[[]]])
    );
    let events = w.received("analytics/events").await;
    assert_eq!(
        pick(&events, &["/complete", "/metrics/issues_opened"]),
        json!([[false, 27]])
    );

    let carol = w.forge.user("carol").await;
    let level = domain::permissions::AccessLevel::Read;
    w.forge
        .forge
        .repositories
        .put_collaborator(&w.repository, &carol, level)
        .await
        .unwrap();
    w.send("carol", "GET /devflow/status", json!({}), 403).await;
    w.send("bob", "GET /devflow/status", json!({}), 200).await;
}

#[tokio::test]
async fn analytics_gets_each_active_day_once_even_after_a_pause() {
    let w = World::start(&["runtime", "analytics"]).await;
    let today = w.engine.db.now().seconds() % (24 * HOUR);
    w.pass(25 * HOUR - today).await;
    w.open_issue("First day").await;
    let file = "deploy: {production: {branch: main, runtime_app: shop}}";
    w.push("alice/app", "main", &[(".devflow/deploy.yml", file)])
        .await;
    let deployment = w.received("runtime/deployments").await.remove(0);
    w.set_state(&deployment, json!({ "state": "success" }), 200)
        .await;
    let package = "INSERT INTO registry_packages (id, owner_id, type, name, name_key, repository_id, created, updated) \
                   VALUES (1, $1, 'npm', 'ui', 'ui', $2, 0, 0)";
    let version = "INSERT INTO registry_versions (id, package_id, version, target_id, creator_id, created, \
                   downloads, downloaded) VALUES (2, 1, '1.0.0', 2, 0, 0, 7, $1)";
    let db = &w.engine.db;
    let rows = vec![
        sql!(package, w.alice.id, w.repository.key),
        sql!(version, db.now()),
    ];
    db.execute(rows).await.unwrap();
    w.services.take("analytics/events");

    w.pass(3 * 24 * HOUR).await;
    w.pass(HOUR).await;
    let events = w.received("analytics/events").await;
    let fields = [
        "/event",
        "/complete",
        "/metrics/issues_opened",
        "/metrics/deployments",
    ];
    assert_eq!(
        pick(&events, &fields),
        json!([["repository.metrics", true, 1, 1]])
    );
    let version = json!({ "type": "npm", "name": "ui", "version": "1.0.0", "total_downloads": 7 });
    assert_eq!(events[0]["package_versions"], json!([version]));
}

#[tokio::test]
async fn a_purged_repository_leaves_nothing() {
    let w = World::start_while_down(&["hub", "runtime"]).await;
    w.open_issue("Gone").await;
    let file = "deploy: {production: {branch: main, runtime_app: shop}}";
    w.push("alice/app", "main", &[(".devflow/deploy.yml", file)])
        .await;
    let values = json!({ "secrets": { "A": "b" } });
    w.send(
        "runtime",
        "PUT /devflow/environments/production",
        values,
        204,
    )
    .await;
    w.pass(6).await;
    let tables = [
        "deployments",
        "devflow_deliveries",
        "devflow_environments",
        "devflow_queues",
        "devflow_repositories",
        "devflow_tasks",
        "module_secrets WHERE kind = 'devflow.environment'",
    ];
    for table in tables {
        assert!(w.count(table).await > 0, "{table}");
    }
    let repositories = &w.engine.state.forge.repositories;
    repositories.delete(&w.repository).await.unwrap();
    w.pass(HOUR).await;
    for table in tables {
        assert_eq!(w.count(table).await, 0, "{table}");
    }
}

#[tokio::test]
async fn a_repository_whose_metrics_fail_holds_up_no_other() {
    let w = World::start(&["analytics"]).await;
    w.pass(25 * HOUR - w.engine.db.now().seconds() % (24 * HOUR))
        .await;
    w.open_issue("Counted").await;
    let broken = ci_testkit::create_repository(&w.forge, &w.alice, "broken", true).await;
    w.forge.run_jobs().await;
    let damage = sql!(
        "UPDATE repositories SET storage = 'x' WHERE id = $1",
        broken.key
    );
    w.engine.db.execute(damage).await.unwrap();
    w.services.take("analytics/events");
    w.clock.advance(std::time::Duration::from_secs(24 * HOUR));
    w.forge.run_jobs().await;
    assert_eq!(w.services.take("analytics/events").len(), 1);
    let failed = "jobs WHERE name LIKE 'devflow.%' AND last_error IS NOT NULL";
    assert_eq!(w.count(failed).await, 1);
}
