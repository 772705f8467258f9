//! Schedules.

use std::time::Duration;

use serde_json::json;

use crate::ci_triggers::{World, add, assert_event, change};

const MINUTE: Duration = Duration::from_secs(60);
const OFTEN: &str = "often schedule heads/main";

#[tokio::test]
async fn schedules_tick_once_and_at_least_five_minutes_apart() {
    let world = World::start().await;
    let midnight = 86_400_000 - world.engine.db.now().millis() % 86_400_000;
    world.clock.advance(Duration::from_millis(midnight));
    let workflows = [
        ("often", "{schedule: [cron: '* * * * *']}"),
        // This is 00:30 in UTC.
        (
            "zoned",
            "{schedule: [{cron: '0 6 * * *', timezone: Asia/Kolkata}]}",
        ),
    ];
    add(&world, "main", &workflows).await;
    add(
        &world,
        "topic",
        &[("topic", "{schedule: [cron: '* * * * *']}")],
    )
    .await;
    world.fork("bob").await;
    world.commit("bob:main", &[("a", "a")]).await;
    world.expect(&[]).await;
    assert_eq!(world.count("jobs WHERE name = 'ci.schedules'").await, 1);
    let _second = world.forge.add_frontend("second").await;

    let tick = async |minutes: u32, expected: &[&str]| {
        // A job that ran across the jump would time out.
        world.forge.run_jobs().await;
        world.clock.advance(minutes * MINUTE);
        world.expect(expected).await
    };
    let runs = tick(1, &[OFTEN]).await;
    assert_event(
        &world,
        &runs[0],
        json!({ "/schedule": "* * * * *", "/sender/login": "alice" }),
    )
    .await;
    let due = world.engine.db.now().plus(5 * MINUTE).millis();
    let waiting = format!("jobs WHERE name = 'ci.schedules' AND run_at = {due}");
    assert_eq!(world.count(&waiting).await, 1);
    tick(4, &[]).await;
    tick(1, &[OFTEN]).await;
    tick(23, &[OFTEN]).await;
    tick(1, &["zoned schedule heads/main"]).await;

    for (has_actions, expected) in [(false, &[][..]), (true, &[OFTEN])] {
        change(&world, "PATCH ", json!({ "has_actions": has_actions })).await;
        tick(10, expected).await;
    }
    add(&world, "main", &[("often", "issues"), ("zoned", "issues")]).await;
    tick(24 * 60, &[]).await;
    assert_eq!(world.count("jobs WHERE name = 'ci.schedules'").await, 0);

    world.call("alice", "DELETE ", 204).await;
    let (repositories, key) = (
        &world.engine.state.forge.repositories,
        runs[0].repository_id,
    );
    let removed = repositories.removed(key).await.unwrap().unwrap();
    repositories.purge(&removed).await.unwrap();
    world.expect(&[]).await;
    let rows = format!("ci_workflow_indexes WHERE repository_id = {key}");
    assert_eq!(world.count(&rows).await, 0);
}
