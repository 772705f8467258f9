//! Runners whose responsible user leaves.

use std::time::Duration;

use ci_dispatch::runners::{RunnerScope, Runners};
use domain::Viewer;
use domain::audit::Actor;
use domain::automations::{Kind, Pause};
use domain::permissions::AccessLevel;
use platform_testkit::automations::{all, drop_records, set_level, take_over};

use crate::ci_dispatch::{Fixture, workflow};

#[tokio::test]
async fn a_token_ends_with_anyone_who_has_seen_it() {
    let f = Fixture::start(|_| {}).await;
    let (forge, name) = (&f.h.forge, f.h.repository.full_name());
    let scope = RunnerScope::Repository(f.h.repository.key);
    let view = |user: &domain::User| {
        Actor::new(&Viewer::with_password(user.clone()), None).scope(f.token(scope, None))
    };
    set_level(forge, &name, "bob", AccessLevel::Admin).await;
    let token = view(&f.h.bob).await;
    assert_ne!(view(&f.h.alice).await, token);
    assert_eq!(view(&f.h.bob).await, token);
    assert!(f.register(&token, "arm", false).await.is_ok());

    set_level(forge, &name, "bob", AccessLevel::None).await;
    take_over(forge, Kind::RunnerToken, "alice").await;
    assert!(f.register(&token, "arm", false).await.is_err());
    let replacement = view(&f.h.alice).await;
    assert!(f.register(&replacement, "arm", false).await.is_ok());
    assert!(f.register(&token, "arm", false).await.is_err());
}

#[tokio::test]
async fn a_runner_depends_on_the_user_of_its_token_whoever_looked_first() {
    for bob_is_first in [true, false] {
        let f = Fixture::start(|_| {}).await;
        let (forge, name) = (&f.h.forge, f.h.repository.full_name());
        let scope = RunnerScope::Repository(f.h.repository.key);
        let view = |user: &domain::User| {
            Actor::new(&Viewer::with_password(user.clone()), None).scope(f.token(scope, None))
        };
        set_level(forge, &name, "bob", AccessLevel::Admin).await;
        view(if bob_is_first { &f.h.bob } else { &f.h.alice }).await;
        let (of_bob, of_alice) = (view(&f.h.bob).await, view(&f.h.alice).await);
        take_over(forge, Kind::RunnerToken, "alice").await;
        let leaving = f.register(&of_bob, "arm", false).await.unwrap();
        let staying = f.register(&of_alice, "arm", false).await.unwrap();
        assert_eq!(view(&f.h.bob).await, of_bob);

        set_level(forge, &name, "bob", AccessLevel::None).await;
        f.h.run(&workflow("arm", 1)).await;
        assert!(leaving.poll().await.is_none());
        assert!(staying.poll().await.is_some());
        assert!(f.register(&of_bob, "arm", false).await.is_err());
    }
}

#[tokio::test]
async fn a_temporary_token_ends_after_an_hour_or_with_a_reset() {
    let f = Fixture::start(|_| {}).await;
    let (runners, scope) = (Runners::new(&f.h.engine), RunnerScope::Owner(f.h.alice.id));
    let (token, _) = runners.temporary_token(scope, f.h.alice.id).await.unwrap();
    assert!(f.register(&token, "arm", false).await.is_ok());
    f.h.clock.advance(Duration::from_secs(61 * 60));
    assert!(f.register(&token, "arm", false).await.is_err());

    let (token, _) = runners.temporary_token(scope, f.h.alice.id).await.unwrap();
    assert!(f.register(&token, "arm", false).await.is_ok());
    let reset = runners.reset_registration_token(scope, None, platform_db::Batch::new());
    reset.await.unwrap();
    assert!(f.register(&token, "arm", false).await.is_err());
}

#[tokio::test]
async fn a_runner_and_its_token_pause_with_the_user_who_asked_for_the_token() {
    let f = Fixture::start(|_| {}).await;
    let (forge, name) = (&f.h.forge, f.h.repository.full_name());
    let scope = RunnerScope::Repository(f.h.repository.key);
    set_level(forge, &name, "bob", AccessLevel::Admin).await;
    let bob = Actor::new(&Viewer::with_password(f.h.bob.clone()), None);
    let token = bob.scope(f.token(scope, None)).await;
    let client = f.register(&token, "arm", false).await.unwrap();

    set_level(forge, &name, "bob", AccessLevel::None).await;
    f.h.run(&workflow("arm", 1)).await;
    assert!(client.poll().await.is_none());
    assert!(f.register(&token, "arm", false).await.is_err());
    assert_ne!(f.token(scope, None).await, token);
    take_over(forge, Kind::Runner, "alice").await;
    assert!(client.poll().await.is_some());

    f.runner("site").await;
    drop_records(forge).await;
    forge
        .frontend()
        .forge()
        .automations
        .start_reconciling()
        .await
        .unwrap();
    for kind in [Kind::Runner, Kind::RunnerToken] {
        let found = all(forge, kind).await.into_iter();
        assert_eq!(
            Vec::from_iter(found.map(|it| (it.responsible, it.pause))),
            [(None, Some(Pause::UserUnknown))]
        );
    }
}
