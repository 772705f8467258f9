//! Names of actions that change hands, or that both this server and the upstream have.

use std::time::Duration;

use ci_protocol::extension::ACTION_WARNING_HEADER;
use ci_testkit::{Harness, create_repository};
use http::StatusCode;
use platform_db::sql;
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
async fn an_upgraded_site_keeps_a_mirror_with_a_warning_and_knows_earlier_downloads() {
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
