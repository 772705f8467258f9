//! Hub's workflows, tasks and knowledge.

use std::sync::Arc;

use ci_engine::Conclusion;
use git_store::View;
use platform_db::sql;
use review_findings::{Findings, Report, Scope, Target};
use scan_core::{Category, Finding, Severity};
use serde_json::json;

use crate::integrations_devflow::jobs::Job;
use crate::integrations_devflow::{World, pick};

const TASK: [&str; 3] = ["/task/revision", "/task/title", "/task/state"];

#[tokio::test]
async fn pull_requests_and_releases_trigger_workflows_and_reviews_become_knowledge() {
    let w = World::start(&["hub"]).await;
    w.push("alice/app", "main", &[("a.txt", "a\n")]).await;
    let first = w.push("alice/app", "topic", &[("b.txt", "b\n")]).await;
    let pull = json!({ "title": "Add b", "head": "topic", "base": "main" });
    w.send("bob", "POST /pulls", pull, 201).await;
    w.pass(6).await;
    let second = w.push("alice/app", "topic", &[("b.txt", "c\n")]).await;
    w.pass(6).await;
    let comments = json!([{ "path": "b.txt", "new_position": 1, "body": "Why c?" }]);
    let review = json!({ "event": "APPROVED", "body": "Fine", "comments": comments });
    w.send("alice", "POST /pulls/1/reviews", review, 200).await;
    w.send(
        "alice",
        "POST /pulls/1/merge",
        json!({ "Do": "merge" }),
        200,
    )
    .await;
    w.pass(6).await;
    w.send("alice", "POST /releases", json!({ "tag_name": "v1" }), 201)
        .await;

    let triggers = w.received("hub/workflows/trigger").await;
    let fields = [
        "/event",
        "/action",
        "/actor",
        "/pull_request/head_commit",
        "/release/tag",
    ];
    let expected = json!([
        ["pull_request", "opened", "bob", first, null],
        ["pull_request", "synchronized", "alice", second, null],
        ["pull_request", "merged", "alice", second, null],
        ["release", "published", "alice", null, "v1"],
    ]);
    assert_eq!(pick(&triggers, &fields), expected);
    assert_eq!(w.received("hub/tasks").await.len(), 0);
    let knowledge = w.received("hub/knowledge/documents").await;
    let fields = ["/kind", "/content", "/metadata/verdict", "/metadata/path"];
    assert_eq!(
        pick(knowledge[0]["documents"].as_array().unwrap(), &fields),
        json!([
            ["review", "Fine", "approved", null],
            ["review", "Why c?", "approved", "b.txt"]
        ])
    );
}

#[tokio::test]
async fn issues_and_tasks_follow_each_other_without_a_loop() {
    let w = World::start(&["hub"]).await;
    w.open_issue("Crash").await;
    w.send(
        "alice",
        "POST /issues/1/comments",
        json!({ "body": "Seen" }),
        201,
    )
    .await;
    assert_eq!(
        pick(&w.received("hub/tasks").await, &TASK),
        json!([[1, "Crash", "open"]])
    );

    let close = json!({ "revision": 1, "state": "closed", "title": "Crash at start" });
    w.refuse(
        "bob",
        "PATCH /devflow/tasks/1",
        close.clone(),
        403,
        "platform.hub.account",
    )
    .await;
    w.send("runtime", "PATCH /devflow/tasks/1", close.clone(), 403)
        .await;
    w.send("", "PATCH /devflow/tasks/1", close.clone(), 401)
        .await;
    let task = w
        .send("hub", "PATCH /devflow/tasks/1", close.clone(), 200)
        .await
        .json();
    assert_eq!(task["revision"], 2);
    assert_eq!(w.get("/issues/1").await["state"], "closed");
    assert_eq!(w.received("hub/tasks").await.len(), 0);

    // A late repetition of Hub's request does not undo a person's change.
    w.send("alice", "PATCH /issues/1", json!({ "state": "open" }), 201)
        .await;
    assert_eq!(
        pick(&w.received("hub/tasks").await, &TASK),
        json!([[3, "Crash at start", "open"]])
    );
    w.refuse("hub", "PATCH /devflow/tasks/1", close, 409, "at revision 3")
        .await;
    let labels = json!({ "revision": 3, "labels": [] });
    w.refuse("hub", "PATCH /devflow/tasks/1", labels, 422, "labels")
        .await;

    // A Hub that returns every task that it gets does not get it again.
    let echo = json!({ "revision": 3, "state": "open", "title": "Crash at start" });
    w.send("hub", "PATCH /devflow/tasks/1", echo, 200).await;
    assert_eq!(w.received("hub/tasks").await.len(), 0);

    // Changes that its account makes by other routes are sent to Hub.
    w.send("hub", "PATCH /issues/1", json!({ "state": "closed" }), 201)
        .await;
    assert_eq!(
        pick(&w.received("hub/tasks").await, &TASK),
        json!([[5, "Crash at start", "closed"]])
    );
    assert_eq!(
        w.send("hub", "GET /devflow/tasks/1", json!({}), 200)
            .await
            .json()["revision"],
        5
    );
    w.send("alice", "DELETE /issues/1", json!({}), 204).await;
    assert_eq!(
        pick(&w.received("hub/tasks").await, &TASK),
        json!([[6, "", "deleted"]])
    );
}

#[tokio::test]
async fn a_task_of_hub_becomes_one_issue() {
    let w = World::start(&["hub"]).await;
    let untitled = json!({ "task_id": "T-1", "title": " " });
    w.refuse("hub", "POST /devflow/tasks", untitled, 422, "title")
        .await;
    let new = json!({ "task_id": "T-1", "title": "Plan", "body": "Steps" });
    let task = w
        .send("hub", "POST /devflow/tasks", new.clone(), 201)
        .await
        .json();
    assert_eq!(
        w.send("hub", "POST /devflow/tasks", new.clone(), 200)
            .await
            .json(),
        task
    );
    assert_eq!(w.received("hub/tasks").await.len(), 0);

    // As if the first request's frontend had died after opening the issue.
    let unlink = sql!("UPDATE devflow_task_claims SET issue_id = NULL");
    w.engine.db.execute(unlink).await.unwrap();
    w.send("hub", "POST /devflow/tasks", new.clone(), 503).await;
    w.pass(60).await;
    assert_eq!(
        w.send("hub", "POST /devflow/tasks", new, 200).await.json(),
        task
    );
    assert_eq!(w.count("issues").await, 1);

    w.send("alice", "PATCH /issues/1", json!({ "title": "Do" }), 201)
        .await;
    let sent = pick(
        &w.received("hub/tasks").await,
        &["/task/id", "/task/title", "/task/body"],
    );
    assert_eq!(sent, json!([[task["id"], "Do", "Steps"]]));
}

#[tokio::test]
async fn findings_are_sent_when_their_state_changes() {
    let w = World::start(&["hub"]).await;
    let commit = w.push("alice/app", "main", &[("a.py", "eval(x)\n")]).await;
    let state = &w.engine.state;
    let findings = Findings::new(state, review_findings::Config::default());
    let target = Target {
        repository: w.repository.clone(),
        view: Arc::new(View::open(&state.git, &w.repository).await.unwrap()),
        scope: Scope::DefaultBranch,
        commit: commit.parse().unwrap(),
        base: None,
    };
    let scan = async |count: usize| {
        let finding = |number| Finding {
            path: "a.py".to_owned(),
            ..Finding::new(
                format!("rule-{number}"),
                Category::Container,
                Severity::High,
                "Risky",
            )
        };
        let report = Report {
            findings: (0..count).map(finding).collect(),
            ..Report::default()
        };
        findings.record(&target, "tool", report).await.unwrap();
        let bodies = w.received("hub/knowledge/documents").await;
        Vec::from_iter(
            bodies
                .iter()
                .flat_map(|it| it["documents"].as_array().unwrap().clone()),
        )
    };
    assert_eq!(scan(30).await.len(), 30);
    assert_eq!(scan(30).await.len(), 0);
    let fields = [
        "/kind",
        "/title",
        "/metadata/rule",
        "/metadata/state",
        "/metadata/severity",
    ];
    assert_eq!(
        pick(&scan(29).await, &fields),
        json!([["finding", "Risky", "rule-29", "fixed", "high"]])
    );
}

#[tokio::test]
async fn artifacts_become_knowledge_when_their_run_ends() {
    let w = World::start(&["hub"]).await;
    for is_fork in [true, false] {
        let job = Job::start(&w, "", |run| run.is_fork = is_fork).await;
        std::fs::write(job.workspace.join("app.bin"), "binary").unwrap();
        job.uses("actions/upload-artifact", "name=app, path=app.bin")
            .await
            .unwrap();
        w.finish(&job.task, Conclusion::Success).await;
    }
    let fields = [
        "/documents/0/kind",
        "/documents/0/title",
        "/documents/0/metadata/conclusion",
    ];
    let knowledge = w.received("hub/knowledge/documents").await;
    assert_eq!(
        pick(&knowledge, &fields),
        json!([["artifact", "app", "success"]])
    );
}

#[tokio::test]
async fn hub_cannot_overwrite_an_edit_whose_job_has_not_run() {
    let w = World::start(&["hub"]).await;
    w.open_issue("Crash").await;
    let unsent = sql!("UPDATE issues SET title = 'Edited'");
    w.engine.db.execute(unsent).await.unwrap();
    let line = "PATCH /devflow/tasks/1";
    let edit =
        |revision: u64| json!({ "revision": revision, "title": " Fixed ", "body": "a\r\nb" });
    w.refuse("hub", line, edit(1), 409, "at revision 2").await;
    for revision in [2, 3] {
        w.send("hub", line, edit(revision), 200).await;
    }
    let sent = pick(&w.received("hub/tasks").await, &TASK);
    assert_eq!(sent, json!([[1, "Crash", "open"], [2, "Edited", "open"]]));
}

#[tokio::test]
async fn approved_code_becomes_knowledge_without_its_secrets() {
    let w = World::start(&["hub"]).await;
    w.push("alice/app", "main", &[("a.txt", "a\n")]).await;
    let url = format!("postgres://app:{}@db.shop-internal.net/app", "Zq81xkTw7p");
    let code = format!("def connect():\n    url = '{url}'\n    a = 1\n    b = 2\n    return url\n");
    for (number, name) in [(1, "unreviewed"), (2, "approved")] {
        let (source, text) = (format!("{name}.py"), format!("{name}.txt"));
        let files = [(&*source, &*code), (&*text, &*code)];
        w.push("alice/app", name, &files).await;
        let pull = json!({ "title": name, "head": name, "base": "main" });
        w.send("bob", "POST /pulls", pull, 201).await;
        w.pass(6).await;
        if name == "approved" {
            w.send(
                "alice",
                "POST /pulls/2/reviews",
                json!({ "event": "APPROVED" }),
                200,
            )
            .await;
        }
        w.send(
            "alice",
            &format!("POST /pulls/{number}/merge"),
            json!({ "Do": "merge" }),
            200,
        )
        .await;
        w.pass(6).await;
    }
    let knowledge = w.received("hub/knowledge/documents").await;
    assert_eq!(knowledge.len(), 1);
    let documents = knowledge[0]["documents"].as_array().unwrap();
    let content = code.trim_end().replace("Zq81xkTw7p", "[REDACTED]");
    let fields = ["/kind", "/metadata/path", "/content"];
    assert_eq!(
        pick(documents, &fields),
        json!([["pattern", "approved.py", content]])
    );
}
