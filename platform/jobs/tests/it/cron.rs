use std::sync::Arc;
use std::time::Duration;

use platform_jobs::{Progress, Schedule, Worker};
use runtime::Timestamp;

use crate::world::{Action, SECOND, World, run_task, settle, start};

const MINUTE: Duration = Duration::from_secs(60);

fn cron_worker(world: &World, schedule: &str) -> Arc<Worker> {
    world.worker_with(|registry| {
        registry.schedule(schedule.parse().unwrap(), world.script.clone(), run_task);
    })
}

#[tokio::test]
async fn a_tick_fires_once_across_workers_and_restarts() {
    let world = World::new().await;
    start(&cron_worker(&world, "* * * * *"));
    for tick in 1..=3 {
        start(&cron_worker(&world, "* * * * *"));
        world.pass(MINUTE - SECOND).await;
        assert_eq!(world.script.runs().len(), tick - 1);
        world.pass(SECOND).await;
        assert_eq!(world.script.runs().len(), tick);
    }
}

#[tokio::test]
async fn missed_ticks_merge_into_one_run() {
    let world = World::new().await;
    cron_worker(&world, "@every 1m").install().await.unwrap();
    world.clock.advance(10 * MINUTE);
    let restarted = cron_worker(&world, "@every 1m");
    assert_eq!(restarted.run_until_idle().await.unwrap(), 1);
}

#[tokio::test]
async fn ticks_that_pass_during_a_run_merge_into_one_more() {
    for result in [Ok(Progress::Done), Err("failed".into())] {
        let world = World::new().await;
        let end_of_run = world.script.then_wait();
        start(&cron_worker(&world, "@every 10s"));
        world.pass(35 * SECOND).await;
        assert_eq!(world.script.runs().len(), 1);
        end_of_run.send(result).unwrap();
        settle().await;
        assert_eq!(world.script.runs().len(), 2);
        world.pass(4 * SECOND).await;
        assert_eq!(world.script.runs().len(), 2);
        world.pass(SECOND).await;
        assert_eq!(world.script.runs().len(), 3);
    }
}

#[tokio::test]
async fn a_failing_cron_job_never_dies_and_keeps_its_ticks() {
    let world = World::new().await;
    let worker = cron_worker(&world, "@every 1m");
    worker.install().await.unwrap();
    world.script.then((0..10).map(|_| Action::Fail));
    for _ in 0..12 {
        world.clock.advance(MINUTE);
        assert_eq!(worker.run_until_idle().await.unwrap(), 1);
    }
}

#[tokio::test]
async fn a_changed_schedule_takes_effect_at_start() {
    let world = World::new().await;
    cron_worker(&world, "0 3 * * *").install().await.unwrap();
    let worker = cron_worker(&world, "*/5 * * * *");
    worker.install().await.unwrap();
    world.clock.advance(5 * MINUTE);
    assert_eq!(worker.run_until_idle().await.unwrap(), 1);
}

#[test]
fn schedules_parse_in_utc_and_bad_ones_are_refused() {
    let hour = 3_600_000;
    for (text, next) in [("0 3 * * *", 27), ("@daily", 24), ("@every 2h", 4)] {
        let schedule: Schedule = text.parse().unwrap();
        let found = schedule.next_after(Timestamp(3 * hour + 500));
        assert_eq!(found, Some(Timestamp(next * hour)), "{text}");
        assert_eq!(schedule.to_string().parse(), Ok(schedule));
    }
    for text in ["", "61 * * * *", "0 0 30 2 *", "@every 0s", "@every soon"] {
        let error = text.parse::<Schedule>().unwrap_err();
        assert!(error.to_string().contains(text), "{error}");
    }
}
