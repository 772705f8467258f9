//! Tests of notifications through REST, the pages and a real SMTP server.

mod delivery;
mod findings;
mod inbox;
mod mail;
mod reviews;
mod runs;

use frontend_core::config::Config;
use frontend_home::{ActivityModule, HomeModule};
use frontend_orgs::OrgsModule;
use platform_db::sql;
use platform_testkit::script::Script;
use platform_testkit::{TestForge, manual_clock};
use runtime::ManualClock;
use tracker_api::IssueApiModule;
use tracker_core::Tracker;
use tracker_notifications::NotificationsModule;

/// Starts a forge with bob, carol, and alice, who watches her public `project`.
async fn start_with(change: impl FnOnce(&mut Config)) -> (Script, ManualClock) {
    let (runtime, clock) = manual_clock();
    let builder = TestForge::builder().runtime(runtime).modules(|state| {
        let tracker = Tracker::new(state);
        let (api, notifications) = (
            IssueApiModule::new(&tracker),
            NotificationsModule::new(&tracker),
        );
        vec![
            Box::new(HomeModule),
            Box::new(OrgsModule::new(state)),
            Box::new(ActivityModule::new(state)),
            Box::new(tracker),
            Box::new(api),
            Box::new(notifications),
        ]
    });
    let mut script = Script::new(builder.start_with(change).await);
    for name in ["alice", "bob", "carol"] {
        script.forge.user(name).await;
    }
    script
        .run("jobs\nalice POST /user/repos {\"name\":\"project\"} => 201")
        .await;
    (script, clock)
}

async fn start() -> Script {
    start_with(|_| {}).await.0
}

/// Runs the due jobs, and counts the stored notifications.
async fn stored(script: &Script) -> u64 {
    script.forge.run_jobs().await;
    let count = sql!("SELECT count(*) FROM notifications");
    script.forge.forge.db.fetch_one(count).await.unwrap()
}

#[tokio::test]
async fn the_description_is_complete() {
    let ids = platform_testkit::openapi::check(&start().await.forge).await;
    assert_eq!(ids.iter().filter(|id| id.starts_with("notify")).count(), 7);
}
