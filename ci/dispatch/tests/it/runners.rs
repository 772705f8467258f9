use std::time::Duration;

use ci_dispatch::runners::{GroupSettings, Health, RunnerChange, RunnerFilter, RunnerScope};
use ci_engine::Error;
use ci_protocol::SERVICE_PATH;
use ci_protocol::runner::{DeclareRequest, RunnerResponse};
use frontend_core::Module;
use platform_db::{Batch, Slice, sql};

use crate::{Fixture, until, workflow};

const PAGE: Slice = Slice {
    limit: 10,
    offset: 0,
};

#[tokio::test]
async fn runners_register_declare_and_show_their_health() {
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
        runners.get(RunnerScope::Instance, client.id()).await,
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
async fn groups_are_managed_and_all_goes_with_its_owner() {
    let f = Fixture::start(|_| {}).await;
    let (runners, bob, app) = (
        &f.dispatch.runners,
        RunnerScope::Owner(f.h.bob.id),
        RunnerScope::Repository(f.h.repository.key),
    );
    let named = |name: &str| GroupSettings {
        name: name.to_owned(),
        repositories: None,
    };
    let id = runners
        .create_group(bob, &named("Fast"), Batch::new())
        .await
        .unwrap()
        .id;
    for (scope, name, problem) in [
        (bob, " fast", "already"),
        (bob, "", "one line"),
        (bob, "Default", "without a group"),
        (app, "a", "only"),
    ] {
        let error = runners
            .create_group(scope, &named(name), Batch::new())
            .await
            .unwrap_err();
        assert!(error.to_string().contains(problem), "{error}");
    }
    let member = f
        .register(&f.token(bob, Some(id)).await, "a", false)
        .await
        .unwrap();
    let group = runners
        .update_group(bob, id, &named("FAST"), Batch::new())
        .await
        .unwrap();
    assert_eq!((&*group.name, group.runner_count), ("FAST", 1));
    assert_eq!(runners.groups(bob, PAGE).await.unwrap().items, [group]);
    assert!(matches!(
        runners.delete_group(bob, id, Batch::new()).await,
        Err(Error::Conflict(_))
    ));

    let outsider = f
        .register(&f.token(app, None).await, "a", false)
        .await
        .unwrap();
    let regroup = async |scope, client: &crate::Client, group| {
        let runner = runners.get(scope, client.id()).await.unwrap();
        runners
            .update(
                &runner,
                RunnerChange {
                    is_disabled: None,
                    group: Some(group),
                },
                Batch::new(),
            )
            .await
    };
    assert!(matches!(
        regroup(app, &outsider, Some(id)).await,
        Err(Error::NotFound(_))
    ));
    assert!(matches!(
        runners.registration_token(app, Some(id)).await,
        Err(Error::NotFound(_))
    ));
    let filter = RunnerFilter {
        scopes: Some(vec![bob, app]),
        group: Some(id),
        is_disabled: Some(false),
    };
    assert_eq!(
        runners.list(&filter, PAGE).await.unwrap().items[0]
            .group_name
            .as_deref(),
        Some("FAST")
    );
    assert_eq!(regroup(bob, &member, None).await.unwrap().group_id, None);
    runners.delete_group(bob, id, Batch::new()).await.unwrap();

    let id = runners
        .create_group(bob, &named("Fast"), Batch::new())
        .await
        .unwrap()
        .id;
    f.token(bob, Some(id)).await;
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
