//! Schedules whose responsible user leaves.

use std::time::Duration;

use domain::accounts::AccountEdit;
use domain::automations::Kind;
use domain::permissions::AccessLevel;
use platform_testkit::automations::{all, assert_recovered, set_level, take_over};

use crate::ci_triggers::{World, add, assert_event, workflow};

const OFTEN: &str = "often schedule heads/main";

#[tokio::test]
async fn a_schedule_pauses_with_its_pusher_and_with_the_owner() {
    let world = World::start().await;
    let forge = &world.forge;
    let file = workflow("{schedule: [cron: '* * * * *']}");
    world.checkout("main").await;
    world
        .commit_here(&[(".github/workflows/often.yml", &file)])
        .await;
    let url = forge.url("bob", "alice/project.git");
    world.git(&["push", "-q", &url, "HEAD:main"]).await;
    world.expect(&[]).await;
    assert_recovered(forge, Kind::Schedule, "bob").await;
    let tick = async |expected: &[&str]| {
        forge.run_jobs().await;
        world.clock.advance(Duration::from_secs(600));
        world.expect(expected).await
    };
    tick(&[OFTEN]).await;
    set_level(forge, "alice/project", "bob", AccessLevel::Read).await;
    tick(&[]).await;
    take_over(forge, Kind::Schedule, "alice").await;
    let runs = tick(&[OFTEN]).await;
    assert_event(
        &world,
        &runs[0],
        serde_json::json!({ "/sender/login": "alice" }),
    )
    .await;

    let accounts = &forge.forge.accounts;
    let mut alice = accounts.by_name("alice").await.unwrap().unwrap();
    for (is_active, expected) in [(false, &[][..]), (true, &[OFTEN])] {
        let edit = AccountEdit {
            is_active: Some(is_active),
            ..AccountEdit::default()
        };
        alice = accounts.edit(&alice, edit).await.unwrap();
        tick(expected).await;
    }
    add(&world, "main", &[("often", "issues")]).await;
    world.expect(&[]).await;
    assert_eq!(all(forge, Kind::Schedule).await, []);
}
