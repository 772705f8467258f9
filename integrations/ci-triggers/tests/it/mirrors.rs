//! The runs of pull mirrors.

use ci_engine::{ForkApproval, NewRun, Policy, Scope};
use domain::repositories::{MirrorInterval, Repositories};

use super::{World, workflow};

#[tokio::test]
async fn every_run_of_a_mirror_is_restricted_until_its_remote_is_trusted() {
    let world = World::start().await;
    let (db, key) = (&world.engine.db, world.repository().await.key);
    let url = "https://remote.example/app.git";
    let mirror = Repositories::set_mirror(key, url, MirrorInterval::DEFAULT, true);
    db.execute(mirror).await.unwrap();
    let repository = world.repository().await;
    let never = Policy {
        fork_approval: Some(ForkApproval::Never),
        ..Policy::default()
    };
    let trusting = Policy {
        trust_mirror: Some(true),
        ..Policy::default()
    };
    let cases = [
        (Policy::default(), true, true),
        (never, true, false),
        (trusting, false, false),
    ];
    for (policy, is_restricted, waits) in cases {
        db.execute(policy.save(Scope::Repository(key)))
            .await
            .unwrap();
        for event in [
            "push",
            "create",
            "issues",
            "release",
            "schedule",
            "workflow_run",
            "pull_request_target",
            "workflow_dispatch",
        ] {
            let new = NewRun {
                occurrence: format!("{policy:?}"),
                path: ".github/workflows/ci.yml".to_owned(),
                content: workflow("push").into_bytes(),
                event: event.to_owned(),
                git_ref: "refs/heads/main".to_owned(),
                ..NewRun::default()
            };
            let run = world.engine.start_run(&repository, new).await;
            let run = run.unwrap().unwrap();
            assert_eq!(
                (run.is_fork, run.needs_approval),
                (is_restricted, waits && event != "workflow_dispatch"),
                "{event} under {policy:?}"
            );
        }
    }
}
