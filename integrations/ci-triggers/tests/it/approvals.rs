//! A job's token does not let one person satisfy a required approval.

use domain::permissions::AccessLevel;
use platform_db::sql;
use platform_testkit::api;
use platform_testkit::automations::set_level;
use serde_json::{Value, json};

use crate::ci_triggers::{World, add, change};

/// Starts with a workflow that only dispatches start, and a rule that requires one approval.
async fn start() -> World {
    let world = World::start().await;
    add(
        &world,
        "main",
        &[("bot", "[repository_dispatch, workflow_dispatch]")],
    )
    .await;
    change(
        &world,
        "POST /branch_protections",
        json!({"rule_name": "main", "required_approvals": 1}),
    )
    .await;
    world.expect(&[]).await;
    world
}

async fn dispatch(world: &World) {
    world
        .send("bob", "POST /dispatches", json!({"event_type": "go"}), 204)
        .await;
}

async fn next_token(world: &World) -> String {
    let runs = world.expect(&["bot repository_dispatch heads/main"]).await;
    world.job_token(&runs[0]).await
}

async fn post(world: &World, token: &str, path: &str, body: Value) {
    let request = api::request("", &format!("POST /repos/alice/project{path}")).token(token);
    let response = world.forge.send(request.json(&body)).await;
    assert!(response.status < 300, "{path}: {}", response.text());
}

async fn open_as_job(world: &World, token: &str) {
    post(
        world,
        token,
        "/contents/a",
        json!({"content": "eA==", "new_branch": "a"}),
    )
    .await;
    post(
        world,
        token,
        "/pulls",
        json!({"title": "a", "head": "a", "base": "main"}),
    )
    .await;
}

/// Has a user approve, and asserts that the merge is refused with this text, or made if that is empty.
async fn approve_and_merge(world: &World, user: &str, refusal: &str) {
    world
        .send(
            user,
            "POST /pulls/1/reviews",
            json!({"event": "APPROVED"}),
            200,
        )
        .await;
    let status = if refusal.is_empty() { 200 } else { 405 };
    let text = world
        .send(user, "POST /pulls/1/merge", json!({"do": "merge"}), status)
        .await
        .text();
    assert!(text.contains(refusal), "{text}");
}

#[tokio::test]
async fn the_person_behind_a_chain_of_runs_cannot_approve_its_pull_request() {
    for further_runs in [0, 2] {
        let world = start().await;
        dispatch(&world).await;
        for _ in 0..further_runs {
            post(
                &world,
                &next_token(&world).await,
                "/dispatches",
                json!({"event_type": "go"}),
            )
            .await;
        }
        open_as_job(&world, &next_token(&world).await).await;
        approve_and_merge(&world, "bob", "people behind the job").await;
        approve_and_merge(&world, "alice", "").await;
    }
}

#[tokio::test]
async fn the_pusher_of_an_unprotected_workflow_is_behind_a_run_that_another_starts() {
    let world = start().await;
    add(&world, "own", &[("bot", "workflow_dispatch")]).await;
    world.expect(&[]).await;
    world
        .send(
            "bob",
            "POST /actions/workflows/bot.yml/dispatches",
            json!({"ref": "own"}),
            204,
        )
        .await;
    let runs = world.expect(&["bot workflow_dispatch heads/own"]).await;
    open_as_job(&world, &world.job_token(&runs[0]).await).await;
    approve_and_merge(&world, "alice", "people behind the job").await;
}

#[tokio::test]
async fn a_run_that_no_account_started_needs_one_more_approval() {
    let world = start().await;
    dispatch(&world).await;
    // As after a push with a deploy key.
    world
        .engine
        .db
        .execute(sql!(
            "UPDATE ci_runs SET actor_id = NULL, triggering_actor_id = NULL"
        ))
        .await
        .unwrap();
    open_as_job(&world, &next_token(&world).await).await;
    approve_and_merge(&world, "bob", "1 of 2 required approvals").await;
    approve_and_merge(&world, "alice", "").await;
}

#[tokio::test]
async fn a_jobs_push_makes_the_person_behind_it_the_last_pusher() {
    let world = start().await;
    change(
        &world,
        "PATCH /branch_protections/main",
        json!({"require_last_push_approval": true}),
    )
    .await;
    world.commit("a", &[("a", "1")]).await;
    world.open("carol", "a").await;
    dispatch(&world).await;
    let url = format!(
        "http://job:{}@{}/alice/project.git",
        next_token(&world).await,
        world.forge.address
    );
    world.commit_here(&[("a", "2")]).await;
    world.git(&["push", &url, "HEAD:refs/heads/a"]).await;
    approve_and_merge(&world, "bob", "The last pusher cannot approve").await;
    approve_and_merge(&world, "alice", "").await;
}

/// Has bob propose a branch, and gives the pull request to the kind of account that the branch names.
async fn open_as_bot(world: &World, number: u64, branch: &str) {
    let (db, bot) = (&world.engine.db, domain::AccountId(7));
    db.execute(domain::Accounts::create_bot(
        bot,
        "updates[bot]",
        "",
        db.now(),
    ))
    .await
    .unwrap();
    let new = json!({"content": "eA==", "new_branch": branch});
    world
        .send("bob", &format!("POST /contents/update{number}"), new, 201)
        .await;
    world.open("bob", branch).await;
    let author = match branch {
        "bot" => Some(bot),
        "service" => {
            let account = world.forge.user("robot").await.id;
            let issuer =
                "INSERT INTO service_token_issuers (account_id, issuer_id) VALUES ($1, $2)";
            db.execute(sql!(issuer, account, bot)).await.unwrap();
            Some(account)
        }
        _ => None,
    };
    let reassign = "UPDATE issues SET author_id = COALESCE($1, author_id) WHERE number = $2";
    db.execute(sql!(reassign, author, number)).await.unwrap();
}

#[tokio::test]
async fn nobody_approves_alone_what_they_added_to_a_bots_pull_request() {
    let world = start().await;
    set_level(&world.forge, "alice/project", "carol", AccessLevel::Write).await;
    dispatch(&world).await;
    open_as_job(&world, &next_token(&world).await).await;
    let branches = ["a", "bot", "service", "devflow/updates/renovate"];
    for (number, branch) in (1_u64..).zip(branches) {
        let send = async |user: &str, action: &str, status| {
            world.forge.run_jobs().await;
            let body = json!({"event": "APPROVED", "do": "merge"});
            world
                .send(
                    user,
                    &format!("POST /pulls/{number}/{action}"),
                    body,
                    status,
                )
                .await
                .text()
        };
        if number > 1 {
            open_as_bot(&world, number, branch).await;
        }
        // The later push does not hide carol's.
        for user in ["carol", "bob"] {
            let file = json!({"content": "eA==", "branch": branch});
            world
                .send(user, &format!("POST /contents/{user}{number}"), file, 201)
                .await;
        }
        send("carol", "reviews", 200).await;
        let refusal = send("carol", "merge", 405).await;
        assert!(
            refusal.contains("counts as its author"),
            "{branch}: {refusal}"
        );
    }
    // Two contributors confirm each other.
    world
        .send(
            "bob",
            "POST /pulls/2/reviews",
            json!({"event": "APPROVED"}),
            200,
        )
        .await;
    world
        .send("bob", "POST /pulls/2/merge", json!({"do": "merge"}), 200)
        .await;
    // Merging the base into the branch is no contribution.
    world.forge.run_jobs().await;
    world.call("alice", "POST /pulls/1/update", 200).await;
    world
        .send(
            "carol",
            "POST /pulls/1/reviews",
            json!({"event": "REQUEST_CHANGES", "body": "No"}),
            200,
        )
        .await;
    world.forge.run_jobs().await;
    approve_and_merge(&world, "alice", "").await;
}
