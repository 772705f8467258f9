//! The REST routes.

use ci_engine::{Conclusion, NewRun};
use ci_testkit::{SHA, context, create_repository};
use platform_db::sql;
use platform_testkit::openapi;
use platform_testkit::script::Script;
use serde_json::json;

use crate::ci_web::{DEPLOYMENT, ONE_JOB, PRODUCTION, Site, TWO_JOBS};

/// Runs a script in which `$A` stands for the repository's routes.
async fn play(site: Site, variables: &[(&str, String)], lines: &str) {
    let mut script = Script::new(site.harness.forge);
    script.set("A", "/repos/alice/app/actions");
    for (name, value) in variables {
        script.set(name, value);
    }
    script.run(lines).await;
}

#[tokio::test]
async fn runs_and_jobs_are_listed_and_filtered() {
    let site = Site::start().await;
    assert!(
        openapi::check(&site.forge)
            .await
            .contains(&"ListActionTasks".to_owned())
    );
    site.push("alice/app", "main", &[("a", "")]).await;
    site.push("alice/app", "feature", &[("b", "")]).await;
    let pull = json!({ "title": "Add b", "head": "feature", "base": "main" });
    let pull = site.send("POST /repos/alice/app/pulls", pull).await;
    let first = site.run(TWO_JOBS).await;
    let task = site.take(&first, "build").await;
    site.step(&task, 0, &["compiling"], Some(Conclusion::Success))
        .await;
    site.finish(&task, Conclusion::Success).await;
    site.complete(&first, "test", Conclusion::Failure).await;
    let second = site.fork_run().await;
    let other = NewRun {
        path: ".gitea/workflows/other.yml".to_owned(),
        head_sha: "2".repeat(40),
        ..site.new_run(ONE_JOB)
    };
    let third = site.start_run(other).await;
    let variables = [
        ("one", first.id.to_string()),
        ("two", second.id.to_string()),
        ("three", third.id.to_string()),
        ("build", task.id.to_string()),
        ("queued", site.job(&third, "test").await.id.to_string()),
        ("workflow", third.workflow_id.to_string()),
        ("pull", pull.to_string()),
        ("sha", SHA.to_owned()),
    ];
    let lines = r#"
        alice GET $A/runs => 200 {"total_count":3,"workflow_runs":[{"id":$three},{"id":$two},{"id":$one}]}
        alice GET $A/runs?limit=1&page=2 => 200 {"total_count":3,"workflow_runs":[{"id":$two,"status":"waiting"}]}
        alice GET $A/runs?event=pull_request&branch=feature&actor=Bob => 200 {"workflow_runs":[{"id":$two}]}
        alice GET $A/runs?status=failure => 200 {"workflow_runs":[{"id":$one}]}
        alice GET $A/runs?status=queued&status=completed => 200 {"workflow_runs":[{"id":$three},{"id":$one}]}
        alice GET $A/runs?head_sha=$sha&branch=main => 200 {"workflow_runs":[{"id":$one}]}
        alice GET $A/runs?actor=nobody => 200 {"total_count":0}
        alice GET $A/runs?status=green => 400 is unknown
        alice GET $A/runs?actor=bob&exclude_pull_requests=true => 200 {"workflow_runs":[{"pull_requests":[]}]}
        alice GET $A/workflows/ci.yml/runs => 200 {"workflow_runs":[{"id":$two},{"id":$one}]}
        alice GET $A/workflows/$workflow/runs => 200 {"workflow_runs":[{"id":$three}]}
        alice GET $A/workflows/missing.yml/runs => 404
        alice GET $A/runs/$one => 200 {"path":"ci.yml@refs/heads/main","conclusion":"failure","actor":{"login":"alice"},"repository":{"name":"app"}}
        alice GET $A/runs/$two => 200 {"pull_requests":[{"id":$pull,"number":1,"head":{"ref":"feature","repo":{"name":"app"}}}]}
        alice GET $A/runs/x => 404
        bob GET $A/runs/$one => 404
        alice GET $A/runs/$one/jobs => 200 {"jobs":[{"name":"build","conclusion":"success"},{"name":"test","conclusion":"failure"}]}
        alice GET $A/runs/$one/jobs?sort=id&order=desc => 200 {"jobs":[{"name":"test"},{"name":"build"}]}
        alice GET $A/jobs?sort=name => 422
        alice GET $A/jobs?status=queued => 200 {"jobs":[{"id":$queued,"labels":["linux","x64"],"started_at":null}]}
        alice GET $A/jobs?status=pending => 200 {"jobs":[{"run_id":$two,"status":"pending"}]}
        alice GET $A/jobs/$build => 200 {"runner_name":"pretended","steps":[{"name":"Run make","status":"completed"}]}
        alice GET $A/jobs/$build/logs => 200 compiling
        alice GET $A/jobs/$queued/logs => 404
        alice GET $A/tasks => 200 {"total_count":2,"workflow_runs":[{"workflow_id":"ci.yml","run_number":1},{"workflow_id":"ci.yml","run_number":1}]}
        bob POST /user/repos {"name":"own"} => 201
        bob GET /repos/bob/own/actions/runs/$one => 404
        bob GET /repos/bob/own/actions/jobs/$build/logs => 404
    "#;
    Box::pin(play(site, &variables, lines)).await;
}

#[tokio::test]
async fn lists_of_owners_have_only_readable_repositories() {
    let site = Site::start().await;
    site.forge.account("carol", true).await;
    site.send("POST /orgs", json!({ "username": "acme" })).await;
    let team = json!({ "name": "guests" });
    let team = site.send("POST /orgs/acme/teams", team).await;
    for (name, private) in [("open", false), ("closed", true)] {
        let new = json!({ "name": name, "private": private });
        site.send("POST /orgs/acme/repos", new).await;
        let repository = site
            .forge
            .forge
            .repositories
            .find("acme", name)
            .await
            .unwrap()
            .unwrap();
        site.engine
            .start_run(&repository, site.new_run(ONE_JOB))
            .await
            .unwrap();
    }
    let own = create_repository(&site.forge, &site.bob, "own", true).await;
    site.engine
        .start_run(&own, site.new_run(ONE_JOB))
        .await
        .unwrap();
    site.run(ONE_JOB).await;
    let narrow = site
        .forge
        .token(&site.alice, &["read:user", "read:organization"])
        .await;
    let lines = r#"
        alice GET /orgs/acme/actions/runs => 200 {"total_count":2}
        bob GET /orgs/acme/actions/runs => 403
        alice PUT /teams/$team/members/bob => 204
        bob GET /orgs/acme/actions/runs => 200 {"total_count":1,"workflow_runs":[{"repository":{"name":"open"}}]}
        bob GET /orgs/acme/actions/jobs?status=queued => 200 {"total_count":1}
        bob GET /user/actions/runs => 200 {"total_count":1,"workflow_runs":[{"repository":{"name":"own"}}]}
        alice GET /user/actions/jobs => 200 {"total_count":1}
        $narrow GET /user/actions/runs => 403 read:repository
        $narrow GET /orgs/acme/actions/jobs => 403 read:repository
        - GET /user/actions/jobs => 401
        alice GET /admin/actions/runs => 403
        carol GET /admin/actions/runs => 200 {"total_count":4}
        bob DELETE /repos/bob/own => 204
        carol GET /admin/actions/jobs => 200 {"total_count":3}
    "#;
    Box::pin(play(
        site,
        &[("team", team.to_string()), ("narrow", narrow)],
        lines,
    ))
    .await;
}

#[tokio::test]
async fn runs_are_run_again_cancelled_and_deleted() {
    let site = Site::start().await;
    site.add_reader(&site.bob).await;
    let (run, other) = (site.run(TWO_JOBS).await, site.run(ONE_JOB).await);
    site.complete(&run, "build", Conclusion::Success).await;
    site.complete(&run, "test", Conclusion::Failure).await;
    site.take(&other, "test").await;
    let build = site.job(&run, "build").await.id;
    let lines = r#"
        bob POST $A/runs/$run/rerun => 403
        alice POST $A/runs/$run/cancel => 409
        alice POST $A/runs/$run/rerun-failed-jobs => 201
        alice POST $A/runs/$run/rerun => 409
        alice DELETE $A/runs/$run => 400
        jobs
        alice GET $A/runs/$run/jobs => 200 {"jobs":[{"id":$build,"run_attempt":1,"status":"completed"},{"run_attempt":2,"status":"queued"}]}
        alice GET $A/runs/$run/jobs?filter=all => 200 {"total_count":3}
        alice GET $A/runs/$run/attempts/1 => 200 {"run_attempt":1,"conclusion":"failure","previous_attempt_url":null}
        alice GET $A/runs/$run/attempts/2 => 200 runs/$run/attempts/1
        alice GET $A/runs/$run/attempts/3 => 404
        alice GET $A/runs/$run/attempts/1/jobs?status=failure => 200 {"jobs":[{"name":"test"}]}
        alice POST $A/runs/$run/cancel => 202
        jobs
        alice GET $A/runs/$run => 200 {"conclusion":"cancelled"}
        alice POST $A/runs/$other/jobs/$build/rerun => 404
        alice POST $A/runs/$run/jobs/$build/rerun => 201 {"name":"build","run_attempt":3} as again
        alice POST $A/runs/$run/cancel => 202
        jobs
        alice POST $A/jobs/$build/rerun => 409
        alice POST $A/jobs/$again/rerun => 201 {"run_attempt":4}
        alice POST $A/runs/$other/force-cancel => 202
        jobs
        alice POST $A/runs/$other/rerun => 201 {"run_attempt":2,"conclusion":null,"trigger_actor":{"login":"alice"}}
        alice POST $A/runs/$other/cancel => 202
        jobs
        alice DELETE $A/runs/$other => 204
        alice GET $A/runs/$other => 404
    "#;
    let variables = [("run", run.id.0), ("other", other.id.0), ("build", build.0)];
    Box::pin(play(
        site,
        &variables.map(|(name, id)| (name, id.to_string())),
        lines,
    ))
    .await;
}

#[tokio::test]
async fn only_people_approve_runs_and_deployments() {
    let site = Site::start().await;
    site.add_reader(&site.bob).await;
    site.protect_production(site.bob.id).await;
    let task = site.take(&site.run(ONE_JOB).await, "test").await;
    let (fork, cancelled) = (site.fork_run().await, site.fork_run().await);
    let (approved, rejected) = (site.run(DEPLOYMENT).await, site.run(DEPLOYMENT).await);
    let variables = [
        ("fork", fork.id.to_string()),
        ("cancelled", cancelled.id.to_string()),
        ("yes", format!("{}/pending_deployments", approved.id)),
        ("no", format!("{}/pending_deployments", rejected.id)),
        (
            "approve",
            json!({ "environment_ids": [PRODUCTION], "state": "approved" }).to_string(),
        ),
        ("job", context(&task, "token").to_owned()),
        (
            "read",
            site.forge.token(&site.bob, &["read:repository"]).await,
        ),
        (
            "write",
            site.forge.token(&site.bob, &["write:repository"]).await,
        ),
    ];
    let lines = r#"
        $job POST $A/runs/$fork/approve => 403
        $job POST $A/runs/$cancelled/cancel => 202
        jobs
        $job POST $A/runs/$cancelled/rerun => 403
        bob POST $A/runs/$fork/approve => 403
        alice POST $A/runs/$fork/approve => 201
        alice POST $A/runs/$fork/approve => 409
        bob GET $A/runs/$yes => 200 [{"environment":{"name":"production"},"current_user_can_approve":true,"reviewers":[{"reviewer":{"login":"bob"}}]}]
        $read GET $A/runs/$yes => 200 [{"current_user_can_approve":false}]
        $read POST $A/runs/$yes $approve => 403 write:repository
        $job POST $A/runs/$yes $approve => 403
        alice POST $A/runs/$yes $approve => 403 may not review
        bob POST $A/runs/$yes {"environment_ids":[5],"state":"maybe"} => 422
        bob POST $A/runs/$yes {"environment_ids":[],"state":"approved"} => 422
        bob POST $A/runs/$yes {"environment_ids":[5,6],"state":"approved"} => 409
        $write POST $A/runs/$yes $approve => 200 [{"environment":"production"}]
        bob POST $A/runs/$no {"environment_ids":[5],"state":"rejected","comment":"Not today"} => 200
        jobs
        bob GET $A/runs/$yes => 200 []
        bob GET $A/runs?status=queued => 200 {"total_count":2}
        bob GET $A/jobs?status=failure => 200 {"jobs":[{"message":"The deployment to production was rejected."}]}
    "#;
    let db = site.engine.db.clone();
    Box::pin(play(site, &variables, lines)).await;
    let query = sql!("SELECT count(*) FROM audit_events WHERE action = 'ci.run.approve'");
    assert_eq!(db.fetch_one::<u64>(query).await.unwrap(), 1);
}

#[tokio::test]
async fn a_deployment_without_a_remaining_reviewer_is_blocked_and_says_why() {
    let site = Site::start().await;
    site.protect_production(site.bob.id).await;
    let run = site.run(DEPLOYMENT).await;
    let variables = [
        ("pending", format!("{}/pending_deployments", run.id)),
        ("repo", site.repository.full_name()),
    ];
    let lines = r#"
        alice PATCH /repos/$repo {"private":false} => 200
        bob GET $A/runs/$pending => 200 [{"current_user_can_approve":false,"reviewers":[]}]
        bob POST $A/runs/$pending {"environment_ids":[5],"state":"approved"} => 403 may not review
        jobs
        alice GET $A/runs/$pending => 200 Deployments are blocked
    "#;
    Box::pin(play(site, &variables, lines)).await;
}
