//! Names of actions that change hands, or that both this server and the upstream have.

use std::time::Duration;

use ci_actions::ActionsModule;
use ci_protocol::extension::ACTION_WARNING_HEADER;
use ci_testkit::{Harness, create_repository};
use domain::name_bindings;
use frontend_core::Module;
use http::StatusCode;
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::{Browser, api};
use serde_json::json;

use crate::ci_actions::archives::{assert_refused, content, release, start_pair};
use crate::ci_actions::support::{Job, assert_contains, count_rows};

const BOTH: &str = "exists both on this server and on the upstream";
const GONE: &str = "is no longer on this server";

/// Publishes an action of bob's, and returns its commit.
async fn publish(h: &Harness, name: &str, version: &str) -> String {
    create_repository(&h.forge, &h.bob, name, false).await;
    release(h, &format!("bob/{name}"), version).await.0
}

async fn states(h: &Harness) -> String {
    api::listed(&h.forge, "boss", "/admin/actions/sources", "state").await
}

#[tokio::test]
async fn a_local_repository_cannot_replace_an_action_until_an_administrator_chooses() {
    let (upstream, _proxy, h) = Box::pin(start_pair()).await;
    h.forge.account("boss", true).await;
    release(&upstream, "bob/tool", "remote").await;
    let job = Job::start(&h, "").await;
    assert_eq!(content(&job.download("bob/tool@v1").await).1, "remote");
    let commit = publish(&h, "tool", "local").await;
    assert_refused(&job.download("Bob/Tool@v1").await, 409, BOTH);
    let call = "on: push\njobs:\n  outer:\n    uses: bob/tool/.github/workflows/build.yml@main\n";
    assert_contains(&Box::pin(h.run(call)).await.message, BOTH);
    assert_eq!(states(&h).await, "conflict");
    assert_eq!(
        count_rows(
            &h,
            "audit_events WHERE action = 'ci.action_source.conflict'"
        )
        .await,
        1
    );
    for exact in [commit, format!("v1&server=http://{}", h.forge.address)] {
        assert_eq!(
            content(&job.download(&format!("bob/tool@{exact}")).await).1,
            "local"
        );
    }

    for (user, name, source, status) in [
        ("bob", "tool", "local", 403),
        ("boss", "none", "local", 422),
        ("boss", "tool", "both", 422),
        ("boss", "tool", "upstream", 200),
    ] {
        let line = format!("PUT /admin/actions/sources/bob/{name}");
        api::send(&h.forge, user, &line, json!({"source": source}), status).await;
    }
    assert_eq!(content(&job.download("bob/tool@v1").await).1, "remote");
    let boss = Browser::sign_in(&h.forge, "boss").await;
    let pinned = boss
        .post(
            "/-/admin/action-sources",
            &[("name", "bob/tool"), ("source", "local")],
        )
        .await;
    assert_contains(&boss.follow(&pinned).await, "pinned to this server");
    assert_eq!(content(&job.download("bob/tool@v1").await).1, "local");
}

#[tokio::test]
async fn without_the_check_a_mirror_is_used_with_a_warning_and_earlier_downloads_count() {
    let (_upstream, proxy, h) = Box::pin(start_pair()).await;
    publish(&h, "tool", "local").await;
    let job = Job::start(&h, "").await;
    let response = job.download("bob/tool@v1").await;
    assert_eq!(content(&response).1, "local");
    assert_contains(
        response.header(ACTION_WARNING_HEADER).unwrap(),
        "not from the upstream",
    );
    assert_eq!(proxy.take_count(), 0);

    let earlier = "INSERT INTO ci_action_usage (repository_id, day_number, name, address, provider_id, uses) \
                   SELECT id, 1000000, 'bob/used@v1', '', 0, 1 FROM repositories";
    h.engine.db.execute(sql!(earlier)).await.unwrap();
    publish(&h, "used", "local").await;
    assert_refused(&job.download("bob/used@v1").await, 409, BOTH);
}

#[tokio::test]
async fn the_first_use_is_checked_on_the_upstream_and_remembered() {
    let (upstream, proxy, h) = Box::pin(start_pair()).await;
    h.forge.account("boss", true).await;
    api::send(
        &h.forge,
        "boss",
        "PUT /admin/actions/source-policy",
        json!({"check_upstream": true}),
        200,
    )
    .await;
    release(&upstream, "bob/tool", "remote").await;
    publish(&h, "tool", "local").await;
    publish(&h, "own", "local").await;
    let job = Job::start(&h, "").await;
    assert_refused(&job.download("bob/tool@v1").await, 409, BOTH);

    *proxy.fault.lock().unwrap() = Some(("/", StatusCode::SERVICE_UNAVAILABLE));
    for _ in 0..2 {
        assert!(
            job.download("bob/own@v1")
                .await
                .header(ACTION_WARNING_HEADER)
                .is_some()
        );
    }
    assert_eq!(proxy.take_count(), 2);
    *proxy.fault.lock().unwrap() = None;
    h.clock.advance(Duration::from_secs(11 * 60));
    let job = Job::start(&h, "").await;
    assert_eq!(
        job.download("bob/own@v1")
            .await
            .header(ACTION_WARNING_HEADER),
        None
    );
    assert_eq!(states(&h).await, "conflict local");

    publish(&upstream, "own", "remote").await;
    assert_eq!(content(&job.download("bob/own@v1").await).1, "local");
    api::call(&h.forge, "bob", "DELETE /repos/bob/own", 204).await;
    assert_refused(&job.download("bob/own@v1").await, 409, GONE);

    // A freed name is bound to its next source.
    let freed = name_bindings::free(&h.engine.db, "action:0::bob/own").await;
    assert!(freed.unwrap());
    assert_eq!(content(&job.download("bob/own@v1").await).1, "remote");
    create_repository(&h.forge, &h.bob, "own", false).await;
    assert_refused(&job.download("bob/own@v1").await, 409, BOTH);
}

#[tokio::test]
async fn an_action_follows_a_rename_and_its_name_passes_to_nobody() {
    let (upstream, _proxy, h) = Box::pin(start_pair()).await;
    h.forge.account("boss", true).await;
    release(&upstream, "bob/tool", "remote").await;
    publish(&h, "tool", "local").await;
    let action = "name: Tool\ndescription: A tool\nruns: {using: node20, main: index.js}\n";
    h.push("bob/tool", "main", &[("action.yml", action)]).await;
    h.forge.run_jobs().await;
    let accounts = &h.engine.state.forge.accounts;
    accounts.rename(&(&h.bob).into(), "robert").await.unwrap();
    let taken = accounts.rename(&(&h.alice).into(), "bob").await;
    assert_contains(&taken.unwrap_err().to_string(), "is reserved");

    let job = Job::start(&h, "").await;
    let response = job.download("bob/tool@v1").await;
    assert_eq!(content(&response).1, "local");
    assert_contains(
        response.header(ACTION_WARNING_HEADER).unwrap(),
        "robert/tool",
    );
    api::call(
        &h.forge,
        "boss",
        "DELETE /admin/users/robert?purge=true",
        204,
    )
    .await;
    assert_refused(&job.download("bob/tool@v1").await, 409, GONE);
}

async fn send(h: &Harness, line: &str, body: serde_json::Value) {
    let response = h.forge.send(api::request("boss", line).json(&body)).await;
    assert!(response.status < 300, "{line}: {}", response.text());
}

async fn create(h: &Harness, full_name: &str) {
    let (owner, name) = full_name.split_once('/').unwrap();
    let new = json!({"name": name, "private": false, "auto_init": true, "default_branch": "main"});
    send(h, &format!("POST /admin/users/{owner}/repos"), new).await;
}

async fn call(h: &Harness, name: &str) -> String {
    let text =
        format!("on: push\njobs:\n  outer:\n    uses: {name}/.github/workflows/build.yml@main\n");
    Box::pin(h.run(&text)).await.message
}

#[tokio::test]
async fn a_name_that_was_served_here_never_leads_to_another_repository() {
    const REPLACED: &str = "is now another repository";
    let (_upstream, proxy, h) = Box::pin(start_pair()).await;
    h.forge.account("boss", true).await;
    h.forge.user("dan").await;
    send(&h, "POST /orgs", json!({"username": "acme"})).await;
    let job = Job::start(&h, "").await;
    for (name, line, body, is_taken, refusal) in [
        ("alice/a", "DELETE /repos/alice/a", json!({}), false, GONE),
        ("acme/b", "DELETE /repos/acme/b", json!({}), true, REPLACED),
        (
            "acme/c",
            "PATCH /repos/acme/c",
            json!({"name": "moved"}),
            true,
            REPLACED,
        ),
        (
            "bob/d",
            "POST /repos/bob/d/transfer",
            json!({"new_owner": "acme"}),
            true,
            REPLACED,
        ),
        (
            "bob/e",
            "PATCH /repos/bob/e",
            json!({"private": true}),
            false,
            "is not shared",
        ),
        (
            "dan/f",
            "PATCH /admin/users/dan",
            json!({"active": false}),
            false,
            GONE,
        ),
        (
            "bob/g",
            "DELETE /admin/users/bob?purge=true",
            json!({}),
            false,
            GONE,
        ),
    ] {
        create(&h, name).await;
        let action = format!("{name}@main");
        assert_eq!(job.download(&action).await.status, 200, "{name}");
        send(&h, line, body).await;
        if is_taken {
            create(&h, name).await;
        }
        assert_contains(&job.download(&action).await.text(), refusal);
        assert_contains(&call(&h, name).await, refusal);
    }
    let by_url = format!("acme/b@main&server=http://{}", h.forge.address);
    assert_refused(&job.download(&by_url).await, 409, REPLACED);
    assert_eq!(states(&h).await.matches("conflict").count(), 6);

    // An administrator accepts a replacement, and a user may make one of their own.
    send(
        &h,
        "PUT /admin/actions/sources/acme/b",
        json!({"source": "local"}),
    )
    .await;
    create(&h, "alice/a").await;
    for action in ["acme/b@main", "alice/a@main"] {
        assert_eq!(job.download(action).await.status, 200, "{action}");
    }
    assert_eq!(states(&h).await.matches("conflict").count(), 4);
    assert_eq!(proxy.take_count(), 0);
}

#[tokio::test]
async fn a_called_workflow_and_an_earlier_download_bind_their_names_too() {
    let (_upstream, proxy, h) = Box::pin(start_pair()).await;
    h.forge.account("boss", true).await;
    send(&h, "POST /orgs", json!({"username": "acme"})).await;
    let job = Job::start(&h, "").await;
    create_repository(&h.forge, &h.alice, "shared", false).await;
    let callee = "on: workflow_call\njobs:\n  build: {runs-on: linux, steps: [run: make]}\n";
    h.push(
        "alice/shared",
        "main",
        &[(".github/workflows/build.yml", callee)],
    )
    .await;
    assert_eq!(call(&h, "alice/shared").await, "");
    send(
        &h,
        "POST /repos/alice/shared/transfer",
        json!({"new_owner": "acme"}),
    )
    .await;
    send(&h, "DELETE /repos/acme/shared", json!({})).await;
    assert_contains(&call(&h, "alice/shared").await, GONE);

    // A name that has only downloads.
    let earlier = "INSERT INTO ci_action_usage (repository_id, day_number, name, address, provider_id, uses) \
                   SELECT id, 1000000, 'alice/old@v1', '', 7, 1 FROM repositories";
    h.engine.db.execute(sql!(earlier)).await.unwrap();
    assert_refused(&job.download("alice/old@v1").await, 409, GONE);
    assert_eq!(proxy.take_count(), 0);
}

#[tokio::test]
async fn a_deleted_namesake_does_not_block_the_upstreams_action_for_other_owners() {
    let (upstream, _proxy, h) = Box::pin(start_pair()).await;
    release(&upstream, "bob/tool", "remote").await;
    let job = Job::start(&h, "").await;
    assert_eq!(content(&job.download("bob/tool@v1").await).1, "remote");
    let bound = "INSERT INTO ci_action_bindings (name, provider_id, owner_id, is_refused) VALUES ('bob/tool', 7, $1, 0)";
    h.engine.db.execute(sql!(bound, h.bob.id)).await.unwrap();
    let http = HttpClient::new(&OutboundConfig::default()).unwrap();
    ActionsModule::new(&h.engine, http).prepare().await.unwrap();
    assert_eq!(
        count_rows(&h, "name_bindings WHERE kind = 'action'").await,
        1
    );
    assert_eq!(content(&job.download("bob/tool@v1").await).1, "remote");
}
