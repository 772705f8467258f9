//! The policy of owners and repositories.

use ci_engine::{Conclusion, ForkApproval, Policy};
use platform_testkit::api;
use serde_json::json;

use crate::ci_settings::{PAGES, World, workflow};

#[tokio::test]
async fn a_repository_inherits_and_only_administrators_set_limits() {
    let w = World::start().await;
    let script = r#"
        PUT /user/actions/policy/options {"retention_days":91} -> 422 from 1 to 90
        PUT /user/actions/policy/options {"fork_approval":"all"} -> 422 outsiders
        PUT /user/actions/policy/options {"priority":9} -> 422 unknown field
        PUT /user/actions/policy/limits {"priority":9} -> 403
        PUT /admin/users/alice/actions/policy/limits {"monthly_minutes":-1} -> 422 from 0"#;
    w.call(script).await;
    let line = "PUT /repos/alice/app/actions/policy/limits";
    let minutes = json!({ "monthly_minutes": 5 });
    api::send(&w.forge, "carol", line, minutes, 422).await;
    assert_eq!(w.count("ci_policies").await, 0);
    let script = r#"
        PUT /admin/users/alice/actions/policy/limits {"priority":3,"monthly_minutes":1200} -> 200
        PUT /user/actions/policy/options {"token_can_write":true,"retention_days":30} -> 200 "priority":3
        GET /repos/alice/app/actions/policy -> 200 "inherited_limits":{"priority":3"#;
    let inherited = json!({ "token_can_write": true, "fork_approval": "outsiders", "retention_days": 30, "is_shared": false, "rerun_interrupted": false, "trust_mirror": false });
    assert_eq!(w.call(script).await["inherited_options"], inherited);

    let (limits, fields) = (format!("{PAGES}/limits"), [("priority", "-2")]);
    let page = w.page(PAGES, "Inherit: Read and write|inherit 30").await;
    assert!(!page.contains(&limits));
    assert_eq!(w.browser.post(&limits, &fields).await.status, 403);
    assert_eq!(w.admin.submit(PAGES, &limits, &fields).await.status, 303);
    let fields = "retention_days=1.5&is_shared=true";
    let parts = r#"whole number|value="1.5"|value="true" selected"#;
    w.refuse(PAGES, fields, 422, parts).await;
    let fields = "fork_approval=never&token_can_write=false";
    w.save(PAGES, "", fields).await;
    let expected = Policy {
        token_can_write: Some(false),
        fork_approval: Some(ForkApproval::Never),
        retention_days: Some(30),
        is_shared: None,
        priority: Some(-2),
        monthly_minutes: Some(1200),
        ..Policy::default()
    };
    assert_eq!(w.engine.policy(&w.repository).await.unwrap(), expected);

    let run = w.run(&workflow("")).await;
    w.complete(&run, "build", Conclusion::Success).await;
    assert_eq!(w.get("/user/actions/policy").await["used_minutes"], 1);
    let acme = "/-/admin/actions/owners/acme";
    for (path, parts) in [
        ("/user/settings/actions", "Minutes this month|of 1,200"),
        ("/-/admin/actions", r#">alice<|number">1<|of 1,200"#),
        ("/-/admin/actions?q=ACME", acme),
    ] {
        w.page(path, parts).await;
    }
    w.save(acme, "/limits", "monthly_minutes=7").await;
    let policy = w.get("/orgs/acme/actions/policy").await;
    assert_eq!(policy["limits"]["monthly_minutes"], 7);
    assert_eq!(w.audited().await, "policy.edit");
}

#[tokio::test]
async fn only_owners_have_a_limit_on_running_jobs() {
    let w = World::start().await;
    let script = r#"
        PUT /admin/users/alice/actions/policy/limits {"max_running_jobs":-1} -> 422 from 0
        PUT /admin/users/alice/actions/policy/limits {"max_running_jobs":2} -> 200 "max_running_jobs":2"#;
    w.call(script).await;
    let line = "PUT /repos/alice/app/actions/policy/limits";
    api::send(
        &w.forge,
        "carol",
        line,
        json!({ "max_running_jobs": 5 }),
        422,
    )
    .await;
    w.page("/user/settings/actions", "Jobs that run at once")
        .await;
    w.save(
        "/-/admin/actions/owners/alice",
        "/limits",
        "max_running_jobs=3",
    )
    .await;
    let policy = w.engine.policy(&w.repository).await.unwrap();
    assert_eq!(policy.max_running_jobs, Some(3));
}

#[tokio::test]
async fn a_repository_chooses_the_api_of_its_jobs() {
    let w = World::start().await;
    let script = r#"
        GET /repos/alice/app/actions/job-api -> 200 "api":"github"
        PUT /repos/alice/app/actions/job-api {"api":"v4"} -> 422 gitea
        PUT /repos/alice/app/actions/job-api {"api":"gitea"} -> 200
        PUT /repos/alice/app/actions/policy/options {} -> 200
        GET /repos/alice/app/actions/job-api -> 200 "api":"gitea""#;
    w.call(script).await;
    w.save(PAGES, "/job-api", "api=github").await;
    assert_eq!(
        w.get("/repos/alice/app/actions/job-api").await["api"],
        "github"
    );
}

#[tokio::test]
async fn the_migration_keeps_giteas_api_only_where_it_was_chosen() {
    let w = World::start().await;
    let (db, path) = (&w.engine.db, "/repos/alice/app/actions/job-api");
    let migrations = frontend_core::Module::schema(&w.engine).unwrap().migrations;
    let (_, reset) = migrations
        .iter()
        .find(|it| it.0 == "only chosen APIs of jobs")
        .unwrap();

    db.execute(ci_engine::JobApi::Gitea.save(w.repository.key))
        .await
        .unwrap();
    db.execute(platform_db::sql!(*reset)).await.unwrap();
    assert_eq!(w.get(path).await["api"], "github");

    w.call(&format!(r#"PUT {path} {{"api":"gitea"}} -> 200"#))
        .await;
    db.execute(platform_db::sql!(*reset)).await.unwrap();
    assert_eq!(w.get(path).await["api"], "gitea");
}
