//! Tests of the issue tracker through its REST routes.

mod comments;
mod issues;
mod ownership;
mod privacy;
mod triage;

use frontend_home::{ActivityModule, HomeModule};
use frontend_orgs::OrgsModule;
use platform_testkit::script::Script;
use platform_testkit::{TestForge, manual_clock};
use runtime::ManualClock;
use tracker_api::IssueApiModule;
use tracker_core::Tracker;

/// Starts a forge with alice's public `project`, to which carol may write, and the user bob.
async fn start_with_clock() -> (Script, ManualClock) {
    let (runtime, clock) = manual_clock();
    let builder = TestForge::builder().runtime(runtime).modules(|state| {
        let tracker = Tracker::new(state);
        vec![
            Box::new(HomeModule),
            Box::new(OrgsModule::new(state)),
            Box::new(ActivityModule::new(state)),
            Box::new(tracker.clone()),
            Box::new(IssueApiModule::new(&tracker)),
        ]
    });
    let mut script = Script::new(builder.start().await);
    for name in ["alice", "bob", "carol"] {
        script.forge.user(name).await;
    }
    let setup = r#"
        alice POST /user/repos {"name":"project","auto_init":true} => 201
        alice PUT ~/collaborators/carol {"permission":"write"} => 204"#;
    script.run(setup).await;
    (script, clock)
}

async fn start() -> Script {
    start_with_clock().await.0
}

/// Runs a script on a new forge.
async fn run(script: &str) {
    start().await.run(script).await;
}

#[tokio::test]
async fn the_description_is_complete() {
    let ids = platform_testkit::openapi::check(&start().await.forge).await;
    for id in [
        "issueSearchIssues",
        "issueRemoveIssueBlocking",
        "orgEditLabel",
    ] {
        assert!(ids.iter().any(|known| known == id), "{id}");
    }
}
