//! Workflows that a ruleset requires from a central repository.

use axum::Json;
use ci_engine::{Conclusion, Policy, Scope};
use domain::Repository;
use frontend_core::Module;
use frontend_core::api::ApiError;
use frontend_core::routing::{ApiRouter, post};
use platform_testkit::{Browser, api};
use review_protection::RulesetEditor;
use serde_json::{Value, json};

use crate::ci_triggers::{World, add, change, workflow};

const PATH: &str = ".github/workflows/policy.yml";
const RUN: &str = "policy pull_request pull/1/merge";

/// Mounts the editor of rulesets, whose routes belong to GitHub's API.
#[derive(Debug)]
pub(super) struct RulesetRoutes;

async fn create(editor: RulesetEditor, Json(input): Json<Value>) -> Result<(), ApiError> {
    editor.save(None, &input).await?;
    Ok(())
}

impl Module for RulesetRoutes {
    fn api_routes(&self) -> ApiRouter {
        ApiRouter::new()
            .route("/admin/rulesets", post(create))
            .route("/repos/{owner}/{repo}/rulesets", post(create))
    }
}

/// Creates `alice/central`, and the site's administrator.
async fn create_central(world: &World, is_private: bool) -> Repository {
    world.forge.account("root", true).await;
    let new = json!({ "name": "central", "private": is_private, "default_branch": "main" });
    api::send(&world.forge, "alice", "POST /user/repos", new, 201).await;
    let repositories = &world.forge.forge.repositories;
    repositories
        .find("alice", "central")
        .await
        .unwrap()
        .unwrap()
}

async fn push_central(world: &World, files: &[(&str, &str)]) -> String {
    world.checkout("main").await;
    let commit = world.commit_here(files).await;
    let url = world.forge.url("alice", "alice/central.git");
    world
        .git(&["push", "-q", &url, "+HEAD:refs/heads/main"])
        .await;
    commit
}

fn ruleset(file: &Value) -> Value {
    json!({
        "name": "Policy", "enforcement": "active",
        "conditions": {
            "ref_name": { "include": ["~DEFAULT_BRANCH"] },
            "repository_name": { "include": ["project"] },
        },
        "rules": [{ "type": "workflows", "parameters": { "workflows": [file] } }],
    })
}

async fn require(world: &World, central: &Repository) {
    let file = json!({ "repository_id": central.key, "path": PATH, "ref": "main" });
    api::send(
        &world.forge,
        "root",
        "POST /admin/rulesets",
        ruleset(&file),
        200,
    )
    .await;
}

async fn merge(world: &World, status: u16) {
    world
        .send(
            "bob",
            "POST /pulls/1/merge",
            json!({ "do": "merge" }),
            status,
        )
        .await;
}

#[tokio::test]
async fn only_the_run_of_the_central_file_meets_the_rule() {
    let world = World::start().await;
    let central = create_central(&world, false).await;
    let filtered = workflow("{pull_request: {types: [closed], branches: [x], paths: [x]}}");
    let sha = push_central(&world, &[(PATH, &format!("name: Policy\n{filtered}"))]).await;
    require(&world, &central).await;
    let own = format!("name: 'Required: Policy'\n{}", workflow("pull_request"));
    world.fork("carol").await;
    world.checkout("main").await;
    let head = world.commit_here(&[(PATH, &own)]).await;
    world.push("topic").await;
    world.open("bob", "topic").await;
    let mut runs = world.expect(&[RUN, RUN]).await;
    runs.sort_by_key(ci_engine::Run::is_required);
    let (own, required) = (&runs[0], &runs[1]);
    assert_eq!(
        (own.is_required(), &*required.name),
        (false, "Required: Policy")
    );
    let file = world.definition(required).await["files"][0].take();
    assert_eq!(
        (&file["repository"], &file["sha"]),
        (&json!("alice/central"), &json!(sha))
    );

    world.finish(own, Conclusion::Success).await;
    let status = json!({ "context": "Required: Policy (pull_request)", "state": "success" });
    change(&world, &format!("POST /statuses/{head}"), status).await;
    world.assert_requirement(1, "policy.yml is running.").await;
    merge(&world, 405).await;
    let disable = format!("PUT /actions/workflows/{}/disable", required.workflow_id);
    world.call("alice", &disable, 403).await;
    let edit = json!({ "content": "eA==", "branch": "main" });
    let refused = world
        .forge
        .send(api::request("alice", "POST /repos/alice/project/contents/x").json(&edit))
        .await;
    assert!(
        refused.text().contains("requires workflows"),
        "{}",
        refused.text()
    );
    world.finish(required, Conclusion::Success).await;
    world.assert_requirement(1, "policy.yml has passed.").await;

    // The same commit from a fork needs its own run, with a fork's restrictions.
    world.push("carol:topic").await;
    world.open("carol", "carol:topic").await;
    let runs = world.expect(&["policy pull_request pull/2/merge"; 2]).await;
    assert!(runs.iter().all(|run| run.is_fork && run.needs_approval));
    world
        .assert_requirement(2, "policy.yml waits for approval.")
        .await;
    merge(&world, 200).await;
}

#[tokio::test]
async fn an_older_pull_request_and_its_merge_group_get_their_runs() {
    let world = World::start().await;
    let central = create_central(&world, false).await;
    push_central(&world, &[("other", "1")]).await;
    let base = add(&world, "main", &[]).await;
    let queue = json!({ "rule_name": "main", "enable_merge_queue": true });
    change(&world, "POST /branch_protections", queue).await;
    world.commit("topic", &[("a", "1")]).await;
    world.open("bob", "topic").await;
    world.settle().await;
    require(&world, &central).await;
    world
        .assert_requirement(1, "because the file does not exist.")
        .await;
    push_central(&world, &[(PATH, &workflow("workflow_call"))]).await;
    world
        .assert_requirement(1, "because it lacks the event pull_request")
        .await;
    push_central(
        &world,
        &[(PATH, &workflow("[pull_request_target, merge_group]"))],
    )
    .await;
    world
        .assert_requirement(1, "policy.yml has not started.")
        .await;

    // The button and an attempt to merge start the same run.
    let browser = Browser::sign_in(&world.forge, "bob").await;
    let page = browser.page("/alice/project/pulls/1/checks").await;
    assert!(page.contains("start_workflows"), "{page}");
    browser
        .post(
            "/alice/project/pulls/1/actions",
            &[("action", "start_workflows")],
        )
        .await;
    let run = world
        .expect(&["policy pull_request_target heads/main"])
        .await
        .remove(0);
    world
        .engine
        .cancel_run(&run, "Stopped.", true)
        .await
        .unwrap();
    world.settle().await;
    world.assert_requirement(1, "policy.yml failed.").await;
    let cancelled = world.engine.find_run(run.id).await.unwrap().unwrap();
    world.engine.delete_run(&cancelled, None).await.unwrap();
    merge(&world, 405).await;
    let run = world
        .expect(&["policy pull_request_target heads/main"])
        .await
        .remove(0);
    world.finish(&run, Conclusion::Success).await;

    let group = format!("policy merge_group heads/gh-readonly-queue/main/pr-1-{base}");
    for (conclusion, is_merged) in [(Conclusion::Failure, false), (Conclusion::Success, true)] {
        world.clock.advance(std::time::Duration::from_secs(2));
        merge(&world, 201).await;
        let run = world.expect(&[&group]).await.remove(0);
        world.finish(&run, conclusion).await;
        world.expect(&[]).await;
        assert_eq!(world.get("/pulls/1").await["merged"], is_merged);
    }
}

#[tokio::test]
async fn a_private_workflow_runs_only_where_it_is_shared() {
    const HIDDEN: &str = "does not exist, or is not shared with this one.";
    let world = World::start().await;
    let central = create_central(&world, true).await;
    push_central(&world, &[(PATH, &workflow("pull_request"))]).await;
    require(&world, &central).await;
    let share = async |is_shared| {
        let policy = Policy {
            is_shared: Some(is_shared),
            ..Policy::default()
        };
        world
            .engine
            .db
            .execute(policy.save(Scope::Repository(central.key)))
            .await
            .unwrap();
    };
    share(true).await;
    world.commit("topic", &[("a", "1")]).await;
    world.open("bob", "topic").await;
    world.settle().await;
    world.assert_requirement(1, HIDDEN).await;

    share(false).await;
    let hide = json!({ "private": true });
    api::send(
        &world.forge,
        "alice",
        "PATCH /repos/alice/project",
        hide,
        200,
    )
    .await;
    world.assert_requirement(1, HIDDEN).await;
    share(true).await;
    merge(&world, 405).await;
    world.expect(&[RUN]).await;
}

#[tokio::test]
async fn a_bad_rule_is_refused() {
    let world = World::start().await;
    let central = create_central(&world, false).await;
    let good = json!({ "repository_id": central.key, "path": PATH });
    for (field, value, message) in [
        ("path", json!("../policy.yml"), "workflow's path"),
        ("ref", json!("a..b"), "workflow's ref"),
        ("sha", json!("abc"), "workflow's sha"),
        ("repository_id", json!(7), "no repository with the id 7"),
    ] {
        let mut file = good.clone();
        file[field] = value;
        let refused = api::send(
            &world.forge,
            "root",
            "POST /admin/rulesets",
            ruleset(&file),
            422,
        )
        .await;
        assert!(refused.text().contains(message), "{}", refused.text());
    }
    let mut own = ruleset(&good);
    own["conditions"] = json!({ "ref_name": { "include": ["~ALL"] } });
    let refused = world.send("alice", "POST /rulesets", own, 422).await;
    assert!(refused.text().contains("only an organisation or the site"));
}
