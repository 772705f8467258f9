//! Dispatches, and enabling and disabling workflows.

use platform_testkit::{Browser, api};
use serde_json::{Value, json};

use crate::World;

const DISPATCH: &str = "POST /actions/workflows/deploy.yml/dispatches";
const DEPLOY: &str = "deploy workflow_dispatch heads/main";
const INPUTS: &str = "{workflow_dispatch: {inputs: {\
    version: {required: true, description: 'The <b>version</b>'}, count: {type: number, default: 2}, \
    dry: {type: boolean, default: true}, level: {type: choice, options: [low, high], default: high}, \
    target: {type: environment}}}}";

#[tokio::test]
async fn rest_dispatches_with_checked_inputs() {
    let world = World::start().await;
    world
        .add("main", &[("deploy", INPUTS), ("plain", "issues")])
        .await;
    world
        .add(
            "topic",
            &[
                ("deploy", "workflow_dispatch"),
                ("new", "workflow_dispatch"),
            ],
        )
        .await;
    for (file, name, inputs, status, message) in [
        ("deploy", "main", json!({}), 422, "is required"),
        (
            "deploy",
            "main",
            json!({ "version": "1", "level": "none" }),
            422,
            "not an option",
        ),
        (
            "deploy",
            "topic",
            json!({ "version": "1" }),
            422,
            "has no input",
        ),
        ("deploy", "missing", json!({}), 404, "branch or tag"),
        ("plain", "main", json!({}), 422, "no `workflow_dispatch`"),
        ("new", "topic", json!({}), 404, "workflow"),
        ("%00", "main", json!({}), 404, ""),
    ] {
        let line = DISPATCH.replace("deploy", file);
        let response = world
            .send(
                "bob",
                &line,
                json!({ "ref": name, "inputs": inputs }),
                status,
            )
            .await;
        assert!(response.text().contains(message), "{}", response.text());
    }
    let body = json!({ "ref": "refs/heads/main", "inputs": { "version": "1", "dry": false } });
    world.send("carol", DISPATCH, body.clone(), 403).await;
    let details = world
        .send(
            "bob",
            &format!("{DISPATCH}?return_run_details=true"),
            body.clone(),
            200,
        )
        .await;
    world
        .send("bob", DISPATCH, json!({ "ref": "topic" }), 204)
        .await;
    let runs = world
        .expect(&[DEPLOY, "deploy workflow_dispatch heads/topic"])
        .await;
    assert_eq!(details.json()["workflow_run_id"], runs[0].id.0);
    let inputs = json!({ "version": "1", "count": 2, "dry": false, "level": "high", "target": "" });
    assert_eq!(world.definition(&runs[0]).await["inputs"], inputs);
    world
        .assert_event(
            &runs[0],
            json!({ "/inputs/dry": "false", "/sender/login": "bob" }),
        )
        .await;

    let path = format!("/actions/workflows/{}", runs[0].workflow_id);
    for (action, state, status) in [
        ("disable", "disabled_manually", 403),
        ("enable", "active", 204),
    ] {
        world
            .call("carol", &format!("PUT {path}/{action}"), 403)
            .await;
        world
            .call("bob", &format!("PUT {path}/{action}"), 204)
            .await;
        assert_eq!(
            world.get("/actions/workflows/deploy.yml").await["state"],
            state
        );
        world.send("bob", DISPATCH, body.clone(), status).await;
    }
    world.expect(&[DEPLOY]).await;
}

#[tokio::test]
async fn jobs_dispatch_events_in_a_bounded_chain() {
    let world = World::start().await;
    world
        .add(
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
        world
            .assert_event(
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
    world.add("main", &[("deploy", INPUTS)]).await;
    world
        .add(
            "topic",
            &[("deploy", "{workflow_dispatch: {inputs: {reason: {}}}}")],
        )
        .await;
    let id =
        ci_engine::WorkflowId::of(world.repository().await.key, ".github/workflows/deploy.yml");
    let address = |last: &str| format!("/alice/project/actions/workflows/{id}/{last}");
    let (page, action) = (
        "/alice/project/actions/workflows/deploy.yml/dispatch",
        address("dispatch"),
    );
    let (bob, carol) = (
        Browser::sign_in(&world.forge, "bob").await,
        Browser::sign_in(&world.forge, "carol").await,
    );
    assert!(bob.page(page).await.contains("The &lt;b&gt;version"));
    assert_eq!(carol.get(page).await.status, 403);
    assert_eq!(carol.post(&address("disable"), &[]).await.status, 403);
    assert_eq!(
        bob.post_without_token(&action, &[("ref", "topic")])
            .await
            .status,
        403
    );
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
    assert!(
        bob.page(&format!("{page}?ref=topic"))
            .await
            .contains("input.reason")
    );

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
        assert_eq!(
            response.header("location"),
            Some(&*format!("/alice/project/actions?workflow={id}"))
        );
        assert_eq!(
            world.count("ci_workflows WHERE is_disabled = 1").await,
            disabled
        );
    }
    assert_eq!(
        world
            .count("audit_events WHERE action LIKE 'workflow.%'")
            .await,
        2
    );
}
