//! Dispatches, and enabling and disabling workflows.

use platform_testkit::{Browser, api};
use serde_json::{Value, json};

use crate::ci_triggers::{World, add, assert_event};

const DISPATCH: &str = "POST /actions/workflows/deploy.yml/dispatches";
const DEPLOY: &str = "deploy workflow_dispatch heads/main";
const INPUTS: &str = "{workflow_dispatch: {inputs: {\
    version: {required: true, description: 'The <b>version</b>'}, count: {type: number, default: 2}, \
    dry: {type: boolean, default: true}, level: {type: choice, options: [low, high], default: high}, \
    target: {type: environment}}}}";

#[tokio::test]
async fn rest_dispatches_with_checked_inputs() {
    let world = World::start().await;
    add(&world, "main", &[("deploy", INPUTS), ("plain", "issues")]).await;
    let plain = "workflow_dispatch";
    add(&world, "topic", &[("deploy", plain), ("new", plain)]).await;
    let (version, level) = (
        json!({ "version": "1" }),
        json!({ "version": "1", "level": "none" }),
    );
    for (file, name, inputs, status, message) in [
        ("deploy", "main", json!({}), 422, "is required"),
        ("deploy", "main", level, 422, "not an option"),
        ("deploy", "topic", version, 422, "has no input"),
        ("deploy", "missing", json!({}), 404, "branch or tag"),
        ("plain", "main", json!({}), 422, "no `workflow_dispatch`"),
        ("new", "topic", json!({}), 404, "workflow"),
        ("%00", "main", json!({}), 404, ""),
    ] {
        let line = DISPATCH.replace("deploy", file);
        let body = json!({ "ref": name, "inputs": inputs });
        let response = world.send("bob", &line, body, status).await;
        assert!(response.text().contains(message), "{}", response.text());
    }
    let body = json!({ "ref": "refs/heads/main", "inputs": { "version": "1", "dry": false } });
    world.send("carol", DISPATCH, body.clone(), 403).await;
    let line = format!("{DISPATCH}?return_run_details=true");
    let details = world.send("bob", &line, body.clone(), 200).await;
    world
        .send("bob", DISPATCH, json!({ "ref": "topic" }), 204)
        .await;
    let runs = world
        .expect(&[DEPLOY, "deploy workflow_dispatch heads/topic"])
        .await;
    assert_eq!(details.json()["workflow_run_id"], runs[0].id.0);
    let inputs = json!({ "version": "1", "count": 2, "dry": false, "level": "high", "target": "" });
    assert_eq!(world.definition(&runs[0]).await["inputs"], inputs);
    assert_event(
        &world,
        &runs[0],
        json!({ "/inputs/dry": "false", "/sender/login": "bob" }),
    )
    .await;

    let path = format!("/actions/workflows/{}", runs[0].workflow_id);
    for (action, state, status) in [
        ("disable", "disabled_manually", 403),
        ("enable", "active", 204),
    ] {
        let line = format!("PUT {path}/{action}");
        world.call("carol", &line, 403).await;
        world.call("bob", &line, 204).await;
        let workflow = world.get("/actions/workflows/deploy.yml").await;
        assert_eq!(workflow["state"], state);
        world.send("bob", DISPATCH, body.clone(), status).await;
    }
    world.expect(&[DEPLOY]).await;
}

#[tokio::test]
async fn jobs_dispatch_events_in_a_bounded_chain() {
    let world = World::start().await;
    add(
        &world,
        "main",
        &[("again", "{repository_dispatch: {types: [again]}}")],
    )
    .await;
    let deep = (0..40).fold(json!(1), |inner, _| json!({ "a": inner }));
    let event = |name: &str, data: Value| json!({ "event_type": name, "client_payload": data });
    for (user, body, status) in [
        ("carol", event("again", json!({})), 403),
        ("bob", event("", json!({})), 422),
        ("bob", event("again", json!([1])), 422),
        ("bob", event("again", deep), 422),
        (
            "bob",
            event("again", json!({ "a": "a".repeat(70_000) })),
            422,
        ),
        ("bob", event("other", json!(null)), 204),
        ("bob", event("again", json!({ "Passed": false })), 204),
    ] {
        world.send(user, "POST /dispatches", body, status).await;
    }
    for depth in 0..=10 {
        let run = world
            .expect(&["again repository_dispatch heads/main"])
            .await
            .remove(0);
        assert_eq!(run.depth, depth);
        assert_event(
            &world,
            &run,
            json!({ "/action": "again", "/client_payload/Passed": false }),
        )
        .await;
        let request = api::request("", "POST /repos/alice/project/dispatches")
            .token(&world.job_token(&run).await);
        let response = world
            .forge
            .send(request.json(&event("again", json!({ "Passed": false }))))
            .await;
        assert_eq!(
            response.status,
            if depth < 10 { 204 } else { 403 },
            "{}",
            response.text()
        );
    }
    world.expect(&[]).await;
}

#[tokio::test]
async fn the_form_has_typed_inputs_and_keeps_them() {
    let world = World::start().await;
    add(&world, "main", &[("deploy", INPUTS)]).await;
    add(
        &world,
        "topic",
        &[("deploy", "{workflow_dispatch: {inputs: {reason: {}}}}")],
    )
    .await;
    let id =
        ci_engine::WorkflowId::of(world.repository().await.key, ".github/workflows/deploy.yml");
    let address = |last: &str| format!("/alice/project/actions/workflows/{id}/{last}");
    let page = "/alice/project/actions/workflows/deploy.yml/dispatch";
    let action = address("dispatch");
    let bob = Browser::sign_in(&world.forge, "bob").await;
    let carol = Browser::sign_in(&world.forge, "carol").await;
    assert!(bob.page(page).await.contains("The &lt;b&gt;version"));
    assert_eq!(carol.get(page).await.status, 403);
    assert_eq!(carol.post(&address("disable"), &[]).await.status, 403);
    let forged = bob.post_without_token(&action, &[("ref", "topic")]).await;
    assert_eq!(forged.status, 403);
    for (field, status, text) in [
        (("input.count", "many"), 422, "must be a number"),
        (("ref", "missing"), 404, "branch or tag does not exist"),
        (("load", "true"), 200, "input.level"),
    ] {
        let response = bob
            .submit(page, &action, &[("input.version", "typed"), field])
            .await;
        let html = response.text();
        assert!(
            response.status == status && html.contains(text) && html.contains("\"typed\""),
            "{html}"
        );
    }
    let of_topic = bob.page(&format!("{page}?ref=topic")).await;
    assert!(of_topic.contains("input.reason"));

    for dry in [None, Some(("input.dry", "false"))] {
        let fields = Vec::from_iter(dry.into_iter().chain([("input.version", "1")]));
        let response = bob.submit(page, &action, &fields).await;
        let run = world.expect(&[DEPLOY]).await.remove(0);
        assert_eq!(
            response.header("location"),
            Some(&*format!("/alice/project/{}", run.page_path()))
        );
        let inputs = json!({ "version": "1", "count": 2, "dry": dry.is_none(), "level": "high", "target": "" });
        assert_eq!(world.definition(&run).await["inputs"], inputs);
    }
    for (last, disabled) in [("disable", 1), ("enable", 0)] {
        let response = bob.post(&address(last), &[]).await;
        let list = format!("/alice/project/actions?workflow={id}");
        assert_eq!(response.header("location"), Some(&*list));
        let rows = "ci_workflows WHERE is_disabled = 1";
        assert_eq!(world.count(rows).await, disabled);
    }
    let events = "audit_events WHERE action LIKE 'workflow.%'";
    assert_eq!(world.count(events).await, 2);
}
