use std::time::Duration;

use ci_engine::{EnvironmentId, EnvironmentRules, Error, Json, NewRun, Scope, VariableKind};
use ci_testkit::Harness;
use domain::Viewer;
use domain::permissions::AccessLevel;
use platform_db::{Batch, sql};
use platform_testkit::automations::set_level;

use crate::ci_engine::{start, states, workflow};

pub(crate) async fn set(h: &Harness, scope: Scope, kind: VariableKind, name: &str, value: &str) {
    h.engine
        .set_variable((scope, kind), name, value, "", Batch::new())
        .await
        .unwrap();
}

#[tokio::test]
async fn an_environment_guards_its_secrets_by_branch_review_and_timer() {
    let h = start().await;
    let (id, branches) = (EnvironmentId(5), vec!["ma*".to_owned()]);
    let users = vec![h.alice.id, h.bob.id];
    let rules = EnvironmentRules {
        users,
        prevent_self_review: true,
        wait_minutes: 5,
        branches,
        ..Default::default()
    };
    let insert = "INSERT INTO ci_environments (id, repository_id, name, name_key, rules, created, updated) \
                  VALUES ($1, $2, 'Live', 'live', $3, 0, 0)";
    h.engine
        .db
        .execute(sql!(insert, id, h.repository.key, Json(rules)))
        .await
        .unwrap();
    for (scope, value) in [
        (Scope::Owner(h.alice.id), "owner"),
        (Scope::Environment(id), "live"),
    ] {
        set(&h, scope, VariableKind::Secret, "key", value).await;
        set(&h, scope, VariableKind::Variable, "Target", value).await;
    }
    let file = workflow(
        "",
        &["a: {RUNS}", "deploy: {environment: {name: LIVE}, RUNS}"],
    );
    let run = h.run(&file).await;
    let task = h.take(&run, "a").await;
    assert_eq!(
        (&*task.secrets["KEY"], &*task.vars["TARGET"]),
        ("owner", "owner")
    );

    let [alice, bob] = [&h.alice, &h.bob].map(|user| Viewer::with_password(user.clone()));
    let own = h.engine.review_deployment(&alice, &run, id, true, "").await;
    assert!(matches!(own, Err(Error::Forbidden(_))));
    let outsider = h.engine.review_deployment(&bob, &run, id, true, "").await;
    assert!(matches!(outsider, Err(Error::Forbidden(_))));
    set_level(&h.forge, "alice/app", "bob", AccessLevel::Read).await;
    h.engine
        .review_deployment(&bob, &run, id, true, "Go")
        .await
        .unwrap();
    assert!(states(&h, &run).await.contains("deploy=waiting"));
    h.clock.advance(Duration::from_secs(300));
    let task = h.take(&run, "deploy").await;
    assert_eq!(
        (&*task.secrets["KEY"], &*task.vars["TARGET"]),
        ("live", "live")
    );

    let rejected = h.run(&file).await;
    h.engine
        .review_deployment(&bob, &rejected, id, false, "")
        .await
        .unwrap();
    assert_eq!(
        h.job(&rejected, "deploy").await.message,
        "The deployment to LIVE was rejected."
    );
    let tag = h
        .start_run(NewRun {
            git_ref: "refs/tags/main".to_owned(),
            ..h.new_run(&file)
        })
        .await;
    assert_eq!(
        h.job(&tag, "deploy").await.message,
        "refs/tags/main may not deploy to LIVE."
    );
}

#[tokio::test]
async fn a_forks_run_waits_for_approval_and_gets_no_secrets() {
    let h = start().await;
    set(
        &h,
        Scope::Repository(h.repository.key),
        VariableKind::Secret,
        "KEY",
        "value",
    )
    .await;
    let file = workflow("", &["a: {if: always(), RUNS}"]);
    let from_fork = async || {
        h.start_run(NewRun {
            is_fork: true,
            needs_approval: true,
            ..h.new_run(&file)
        })
        .await
    };
    let run = from_fork().await;
    assert_eq!(states(&h, &run).await, "a=blocked run=waiting");
    h.engine.approve_run(&run, None).await.unwrap();
    assert_eq!(
        Vec::from_iter(h.take(&run, "a").await.secrets.into_keys()),
        ["GITEA_TOKEN", "GITHUB_TOKEN"]
    );

    let refused = from_fork().await;
    h.engine.cancel_run(&refused, "No.", false).await.unwrap();
    assert_eq!(states(&h, &refused).await, "a=cancelled run=cancelled");
    h.engine
        .rerun(&h.reload(&refused).await, ci_engine::Rerun::All, None)
        .await
        .unwrap();
    assert_eq!(
        states(&h, &refused).await,
        "a=blocked run=waiting",
        "running it again is no approval"
    );
}
