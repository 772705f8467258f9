//! Notifications of failed runs.

use std::sync::{Arc, OnceLock};

use ci_engine::{Conclusion, Config, Engine, NewRun, Rerun, Run};
use ci_testkit::{Harness, create_repository};
use domain::User;
use platform_testkit::smtp::{PUBLIC_URL, Sink};
use platform_testkit::{Browser, TestForge, api, manual_clock};
use serde_json::json;
use tracker_core::Tracker;
use tracker_notifications::NotificationsModule;

const WORKFLOW: &str = "{name: CI, on: push, jobs: {test: {runs-on: linux, steps: [{run: make}]}}}";
const UNREAD: &str = "/notifications/unread";

async fn start(sink: Option<&Sink>) -> Harness {
    let (runtime, clock) = manual_clock();
    let first = Arc::new(OnceLock::new());
    let slot = Arc::clone(&first);
    let builder = TestForge::builder().runtime(runtime).modules(move |state| {
        let config = Config {
            actions_upstream: String::new(),
            ..Config::default()
        };
        let (engine, tracker) = (Engine::new(state, config), Tracker::new(state));
        slot.get_or_init(|| engine.clone());
        let notifications = NotificationsModule::new(&tracker).with_runs(&engine);
        let pulls = platform_testkit::Tables(review_pulls::SCHEMA);
        vec![
            Box::new(engine),
            Box::new(tracker),
            Box::new(pulls),
            Box::new(notifications),
        ]
    });
    let started = builder.start_with(|config| {
        if let Some(sink) = sink {
            config.public_url = Some(PUBLIC_URL.to_owned());
            config.mail = sink.config.clone();
        }
    });
    let forge = Box::pin(started).await;
    forge.run_jobs().await;
    let (alice, bob) = (forge.user("alice").await, forge.user("bob").await);
    Harness {
        repository: create_repository(&forge, &alice, "app", true).await,
        engine: first.get().unwrap().clone(),
        forge,
        clock,
        alice,
        bob,
    }
}

async fn finished_run(ci: &Harness, actor: &User, conclusion: Conclusion) -> Run {
    let new = NewRun {
        actor_id: Some(actor.id),
        ..ci.new_run(WORKFLOW)
    };
    let run = ci.start_run(new).await;
    ci.complete(&run, "test", conclusion).await;
    ci.reload(&run).await
}

#[tokio::test]
async fn a_failure_is_unread_until_the_run_passes() {
    let ci = start(None).await;
    let alice = Browser::sign_in(&ci.forge, "alice").await;
    finished_run(&ci, &ci.alice, Conclusion::Success).await;
    finished_run(&ci, &ci.alice, Conclusion::Cancelled).await;
    let mut run = finished_run(&ci, &ci.alice, Conclusion::Failure).await;
    let page = alice
        .page("/notifications?reason=ci_activity&repo=alice/app")
        .await;
    assert!(
        page.contains("CI #3 failed on main: Change files"),
        "{page}"
    );
    let listed = api::send(&ci.forge, "alice", "GET /notifications", json!(null), 200).await;
    assert_eq!(listed.text(), "[]");

    for (conclusion, unread) in [(Conclusion::Failure, "1"), (Conclusion::Success, "0")] {
        ci.engine
            .rerun(&run, Rerun::All, Some(ci.alice.id))
            .await
            .unwrap();
        ci.complete(&run, "test", conclusion).await;
        run = ci.reload(&run).await;
        assert_eq!(alice.page(UNREAD).await, unread);
    }
    let open = page
        .split('"')
        .find(|it| it.starts_with("/notifications/open"))
        .unwrap();
    let path = format!("/alice/app/{}", run.page_path());
    assert_eq!(alice.get(open).await.header("location"), Some(&*path));
    ci.engine.delete_run(&run, None).await.unwrap();
    ci.forge.run_jobs().await;
    assert_eq!(alice.get(open).await.status, 404);
}

#[tokio::test]
async fn a_failure_is_hidden_when_access_ends() {
    let ci = start(None).await;
    let set_private = async |is_private: bool| {
        api::send(
            &ci.forge,
            "alice",
            "PATCH /repos/alice/app",
            json!({ "private": is_private }),
            200,
        )
        .await;
    };
    let bob = Browser::sign_in(&ci.forge, "bob").await;
    set_private(false).await;
    finished_run(&ci, &ci.bob, Conclusion::Failure).await;
    assert_eq!(bob.page(UNREAD).await, "1");
    set_private(true).await;
    assert_eq!(bob.page(UNREAD).await, "0");
    let page = bob.page("/notifications?reason=ci_activity").await;
    assert!(!page.contains("alice"), "{page}");
}

#[tokio::test]
async fn mail_goes_only_to_a_reader_who_wants_it() {
    let Some(mut sink) = Sink::start("none").await else {
        return;
    };
    let ci = start(Some(&sink)).await;
    let alice = Browser::sign_in(&ci.forge, "alice").await;
    finished_run(&ci, &ci.bob, Conclusion::Failure).await;
    for level in ["none", "participating"] {
        let settings = "/user/settings/notifications";
        alice.submit(settings, settings, &[("mail", level)]).await;
        finished_run(&ci, &ci.alice, Conclusion::Failure).await;
    }
    let mail = sink.receive(&ci.forge, "alice@example.org").await;
    assert_eq!(
        mail.subject,
        "[alice/app] CI #3 failed on main: Change files"
    );
    for text in ["Failed job: test", "/alice/app/actions/runs/"] {
        assert!(mail.body.contains(text), "{mail:?}");
    }
}
