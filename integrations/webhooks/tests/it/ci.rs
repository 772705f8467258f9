//! The events of CI runs and jobs.

use std::time::Duration;

use ci_engine::Conclusion;
use ci_testkit::{Harness, RUNNER};
use platform_db::sql;
use platform_testkit::api::send;
use serde_json::{Value, json};

use crate::integrations_webhooks::sink::{Received, Sink};
use crate::integrations_webhooks::{assert_fields, modules};

const WORKFLOW: &str = "name: CI\non: push\njobs:\n  test:\n    runs-on: linux\n    \
    steps: [{run: 'true'}]\n  ship:\n    needs: test\n    runs-on: linux\n    steps: [{run: 'true'}]\n";

async fn wait_for_deliveries(h: &Harness) {
    let pending = sql!("SELECT count(*) FROM webhook_deliveries WHERE state = 'pending'");
    for _ in 0..6000 {
        h.forge.run_jobs().await;
        if h.engine.db.fetch_one::<u64>(pending.clone()).await.unwrap() == 0 {
            return;
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    panic!("deliveries are still pending");
}

/// Returns the sorted `EVENT ACTION NAME` of the requests to a path, with their payloads.
fn events(received: &[Received], path: &str) -> (Vec<String>, Vec<Value>) {
    let requests = received.iter().filter(|it| it.path == path);
    let mut events = Vec::from_iter(requests.filter_map(|it| {
        let (event, body) = (it.header("x-github-event"), it.json());
        let (action, name) = (body["action"].as_str()?, body[event]["name"].as_str()?);
        Some((format!("{event} {action} {name}"), body))
    }));
    events.sort_by(|a, b| a.0.cmp(&b.0));
    events.into_iter().unzip()
}

#[tokio::test]
async fn runs_and_jobs_are_reported_in_each_state_and_chats_get_their_results() {
    let h = Harness::start(|_| {}, |it| modules(&it.state, "127.0.0.1/32")).await;
    h.forge.run_jobs().await;
    let sink = Sink::start().await;
    for (format, path, events) in [
        ("gitea", "/gitea", json!(["*"])),
        ("gitea", "/issues", json!(["issues"])),
        ("github", "/github", json!(["*"])),
        ("discord", "/discord", json!(["workflow_run"])),
    ] {
        let config = json!({ "url": format!("{}{path}", sink.url) });
        let hook = json!({ "type": format, "active": true, "events": events, "config": config });
        send(&h.forge, "alice", "POST /repos/alice/app/hooks", hook, 201).await;
    }
    let run = h.run(WORKFLOW).await;
    h.complete(&run, "test", Conclusion::Failure).await;
    wait_for_deliveries(&h).await;

    let received = sink.received.lock().unwrap().clone();
    assert_eq!(events(&received, "/issues").0, [""; 0]);
    for (path, version) in [("/gitea", 1), ("/github", 3)] {
        let (names, bodies) = events(&received, path);
        let expected = [
            "workflow_job completed ship",
            "workflow_job completed test",
            "workflow_job in_progress test",
            "workflow_job queued test",
            "workflow_run completed CI",
            "workflow_run in_progress CI",
            "workflow_run requested CI",
        ];
        assert_eq!(names, expected);
        let url = format!("/api/v{version}/repos/alice/app/actions/runs/{}", run.id);
        for (index, pointer) in [(1, "/workflow_job/run_url"), (4, "/workflow_run/url")] {
            let found = bodies[index].pointer(pointer).unwrap().as_str().unwrap();
            assert!(found.ends_with(&url), "{found}");
        }
        assert_fields(&bodies[0], json!({ "/workflow_job/conclusion": "skipped" }));
        let failed =
            json!({ "/workflow_job/conclusion": "failure", "/workflow_job/runner_id": RUNNER });
        assert_fields(&bodies[1], failed);
        let queued = json!({ "/workflow_job/labels": ["linux"], "/workflow_job/runner_id": null,
            "/workflow_job/status": "queued", "/workflow_job/conclusion": null });
        assert_fields(&bodies[3], queued);
        let completed = json!({ "/workflow_run/conclusion": "failure", "/workflow/name": "CI",
            "/workflow_run/actor/login": "alice", "/repository/full_name": "alice/app" });
        assert_fields(&bodies[4], completed);
    }
    let messages = Vec::from_iter(received.iter().filter(|it| it.path == "/discord"));
    assert_eq!(messages.len(), 1);
    let embed = json!({ "/embeds/0/title": "The workflow CI #1 failed on main" });
    assert_fields(&messages[0].json(), embed);
}
