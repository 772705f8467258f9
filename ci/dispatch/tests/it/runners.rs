use std::time::Duration;

use ci_dispatch::runners::{GroupSettings, Health, RunnerChange, RunnerFilter, RunnerScope};
use ci_engine::Error;
use ci_protocol::SERVICE_PATH;
use ci_protocol::runner::{DeclareRequest, RunnerResponse};
use frontend_core::Module;
use platform_db::{Batch, Slice, sql};

use crate::ci_dispatch::{Fixture, until, workflow};

const PAGE: Slice = Slice {
    limit: 10,
    offset: 0,
};

#[tokio::test]
async fn runners_register_and_faulty_requests_are_refused() {
    let f = Fixture::start(|_| {}).await;
    let (runners, scope) = (&f.dispatch.runners, RunnerScope::Owner(f.h.alice.id));
    let (token, same) = tokio::join!(f.token(scope, None), f.token(scope, None));
    assert_eq!(token, same);
    let client = f.register(&token, "Linux:host,linux", false).await.unwrap();
    assert_eq!(client.runner.labels, ["linux"]);
    let new = runners
        .reset_registration_token(scope, None, Batch::new())
        .await
        .unwrap();
    assert_eq!(f.token(scope, None).await, new);
    let many = Vec::from_iter((0..101).map(|number| number.to_string())).join(",");
    for (token, labels, error) in [
        (&token, "a", "401 unauthenticated"),
        (&new, "a\0b", "400 invalid_argument"),
        (&new, &many, "400 invalid_argument"),
    ] {
        assert_eq!(f.register(token, labels, false).await.unwrap_err(), error);
    }
    let mut impostor = client.clone();
    impostor.runner.token = new;
    assert_eq!(
        impostor.fetch_within(1).await.unwrap_err(),
        "401 unauthenticated"
    );
    let ping = "/api/actions/ping.v1.PingService/Ping";
    for (path, content_type, body, status) in [
        (ping, "application/proto", b"\x0a\x03bob".to_vec(), 200),
        (ping, "application/proto", b"\x0a\x09".to_vec(), 400),
        (ping, "application/proto", vec![0; 70_000], 400),
        (ping, "application/json", b"{}".to_vec(), 415),
        (
            &format!("{SERVICE_PATH}/UpdateLog"),
            "application/proto",
            b"\x1a\x09".to_vec(),
            400,
        ),
        (
            &format!("{SERVICE_PATH}/UpdateTask"),
            "application/proto",
            Vec::new(),
            400,
        ),
    ] {
        let response =
            f.h.forge
                .send(client.post(path).body(content_type, body))
                .await;
        assert_eq!(response.status, status, "{}", response.text());
        assert!(response.text().contains(if status == 200 {
            "Hello, bob!"
        } else {
            "\"message\""
        }));
    }
}

#[tokio::test]
async fn runners_declare_labels_and_show_their_health() {
    let f = Fixture::start(|_| {}).await;
    let (runners, scope) = (&f.dispatch.runners, RunnerScope::Instance);
    let client = f.runner("linux").await;
    let declare = DeclareRequest {
        version: "v2".to_owned(),
        labels: vec!["ARM".to_owned()],
    };
    client
        .call::<RunnerResponse>("Declare", &declare)
        .await
        .unwrap();
    let stored = async || runners.get(scope, client.id()).await.unwrap();
    let health = async || stored().await.health(f.h.engine.db.now());
    let listed = runners
        .list(&RunnerFilter::default(), PAGE)
        .await
        .unwrap()
        .items;
    assert_eq!(
        (listed.len(), &*listed[0].version, &listed[0].labels[..]),
        (1, "v2", &["arm".to_owned()][..])
    );
    assert!(matches!(
        runners
            .get(RunnerScope::Owner(f.h.alice.id), client.id())
            .await,
        Err(Error::NotFound(_))
    ));
    f.h.clock.advance(Duration::from_secs(600));
    assert_eq!(health().await, Health::Offline);
    client.poll().await;
    assert_eq!(health().await, Health::Online);
    f.h.run(&workflow("arm", 1)).await;
    for is_disabled in [true, false] {
        let change = RunnerChange {
            is_disabled: Some(is_disabled),
            group: None,
        };
        runners
            .update(&listed[0], change, Batch::new())
            .await
            .unwrap();
        assert_eq!(client.poll().await.is_none(), is_disabled);
    }
    assert_eq!(health().await, Health::Busy);
    f.dispatch.flush().await;
    until(async || stored().await.last_seen == f.h.engine.db.now()).await;
    runners.delete(&listed[0], Batch::new()).await.unwrap();
    assert_eq!(
        client.fetch_within(1).await.unwrap_err(),
        "401 unauthenticated"
    );
}

#[tokio::test]
async fn groups_are_created_changed_and_deleted() {
    let f = Fixture::start(|_| {}).await;
    let (runners, bob) = (&f.dispatch.runners, RunnerScope::Owner(f.h.bob.id));
    let app = RunnerScope::Repository(f.h.repository.key);
    let id = f.group(bob, "Fast", None).await.unwrap();
    for (scope, name, problem) in [
        (bob, " fast", "already"),
        (bob, "", "one line"),
        (bob, "Default", "without a group"),
        (app, "a", "only"),
    ] {
        let error = f.group(scope, name, None).await.unwrap_err();
        assert!(error.to_string().contains(problem), "{error}");
    }
    let token = f.token(bob, Some(id)).await;
    let member = f.register(&token, "a", false).await.unwrap();
    let renamed = GroupSettings {
        name: "FAST".to_owned(),
        repositories: None,
    };
    let group = runners.update_group(bob, id, &renamed, Batch::new()).await;
    let group = group.unwrap();
    assert_eq!((&*group.name, group.runner_count), ("FAST", 1));
    assert_eq!(runners.groups(bob, PAGE).await.unwrap().items, [group]);
    let deleted = runners.delete_group(bob, id, Batch::new()).await;
    assert!(matches!(deleted, Err(Error::Conflict(_))));

    let regroup = async |client: &crate::ci_dispatch::Client, group| {
        let runner = runners.find(client.id()).await.unwrap().unwrap();
        let change = RunnerChange {
            is_disabled: None,
            group: Some(group),
        };
        runners.update(&runner, change, Batch::new()).await
    };
    let moved = regroup(&f.runner("a").await, Some(id)).await;
    assert!(matches!(moved, Err(Error::NotFound(_))));
    let foreign = runners.registration_token(app, Some(id)).await;
    assert!(matches!(foreign, Err(Error::NotFound(_))));
    let filter = RunnerFilter {
        scopes: Some(vec![bob, app]),
        name: None,
        group: Some(id),
        is_disabled: Some(false),
    };
    let listed = runners.list(&filter, PAGE).await.unwrap().items;
    assert_eq!(listed[0].group_name.as_deref(), Some("FAST"));
    assert_eq!(regroup(&member, None).await.unwrap().group_id, None);
    runners.delete_group(bob, id, Batch::new()).await.unwrap();
    assert!(f.register(&token, "a", false).await.is_err());
}

#[tokio::test]
async fn runners_groups_and_tokens_go_with_their_holder() {
    let f = Fixture::start(|_| {}).await;
    let bob = RunnerScope::Owner(f.h.bob.id);
    let group = f.group(bob, "Fast", None).await.unwrap();
    for (scope, group) in [
        (bob, Some(group)),
        (RunnerScope::Repository(f.h.repository.key), None),
    ] {
        let token = f.token(scope, group).await;
        f.register(&token, "a", false).await.unwrap();
    }
    let forge = &f.h.engine.state.forge;
    Box::pin(forge.repositories.delete(&f.h.repository))
        .await
        .unwrap();
    Box::pin(forge.accounts.delete(&f.h.bob, false))
        .await
        .unwrap();
    for rows in [
        "ci_runners",
        "ci_runner_groups",
        "ci_runner_tokens",
        "module_secrets WHERE kind = 'ci.runner_token'",
    ] {
        assert_eq!(
            forge
                .db
                .fetch_one(sql!(format!("SELECT count(*) FROM {rows}")))
                .await,
            Ok(0),
            "{rows}"
        );
    }
}
