//! CI jobs as check runs, and the tokens of jobs.

use ci_checks::{Checks, Scope};
use ci_engine::Conclusion;
use ci_protocol::extension::Annotation;
use ci_testkit::context;
use domain::Viewer;
use github_testkit::pluck;
use serde_json::json;

use super::{Site, WORKFLOW, annotate, annotation, assert_in_order, logs};

#[tokio::test]
async fn a_job_is_a_check_run_with_the_annotations_of_its_log() {
    let site = Site::start().await;
    let (ci, alice, run) = (&site.ci, &site.alice, site.start_run(WORKFLOW).await);
    let task = ci.take(&run, "test").await;
    assert_eq!(site.listed("").await, "test=in_progress");
    let logged = Annotation {
        path: "./a.txt".into(),
        line: Some(1),
        message: "Logged".into(),
        ..Annotation::default()
    };
    logs(&ci.engine)
        .set_annotations(&ci.job(&run, "test").await, &[logged.clone(), logged])
        .await
        .unwrap();
    let (job, url) = (
        alice.token(context(&task, "token")),
        format!("~/check-runs/{}", task.id),
    );
    let added = annotate(&[annotation("a.txt", 2, "Added"), annotation("b", 1, "Last")]);
    let check = job.send(&format!("PATCH {url}"), added, 200).await.json();
    assert_eq!(check["check_suite"]["id"], run.id.0);
    assert_eq!(check["app"]["slug"], "github-actions");
    assert_eq!(check["output"]["annotations_count"], 4);
    for (page, messages) in [(1, "Logged Logged Added"), (2, "Last")] {
        let list = job
            .get(&format!("{url}/annotations?per_page=3&page={page}"))
            .await;
        assert_eq!(pluck(&list, "message"), messages);
    }
    site.update(task.id, json!({"conclusion": "success"}), 422)
        .await;
    let diff = site.page("pulls/1/files").await;
    assert_in_order(&diff, &["Logged", "second", "Added", "third"]);
    assert_eq!(diff.matches("Logged").count(), 1);
    assert_in_order(
        &site.page(&format!("runs/{}", task.id)).await,
        &["View the log", "Added"],
    );

    job.call(&format!("POST {url}/rerequest"), 403).await;
    alice.call(&format!("POST {url}/rerequest"), 422).await;
    ci.finish(&task, Conclusion::Failure).await;
    assert_eq!(site.listed("").await, "pack=skipped test=failure");
    assert_eq!(alice.get("~/commits/fix/a/statuses").await, json!([]));
    assert_eq!(alice.get("~/commits/fix/a/status").await["total_count"], 0);
    let suites = alice
        .get("~/commits/fix/a/check-suites?check_name=test")
        .await;
    assert_eq!(pluck(&suites["check_suites"], "conclusion"), "failure");
    for target in [url, format!("~/check-suites/{}", run.id)] {
        alice.call(&format!("POST {target}/rerequest"), 201).await;
        ci.complete(&run, "test", Conclusion::Failure).await;
    }
    assert_eq!(site.listed("check_name=test").await, "test=failure");
    assert_eq!(
        site.listed("check_name=test&filter=all").await,
        ["test=failure"; 3].join(" ")
    );
    assert!(!site.page("pulls/1/files").await.contains("Logged"));
    ci.engine
        .delete_run(&ci.reload(&run).await, None)
        .await
        .unwrap();
    assert_eq!(site.rows().await, (0, 0, 0));
}

#[tokio::test]
async fn a_job_needs_the_permission_for_checks_or_for_statuses() {
    let site = Site::start().await;
    let run = site.start_run(WORKFLOW).await;
    let body = json!({"name": "report", "head_sha": site.head, "state": "success"});
    let (check, status) = ("POST ~/check-runs", "POST ~/statuses/main");
    for (name, allowed, refused, advice, listing) in [
        ("test", check, status, "statuses: write", 200),
        ("pack", status, check, "checks: write", 403),
    ] {
        let task = site.ci.take(&run, name).await;
        let job = site.alice.token(context(&task, "token"));
        job.send(allowed, body.clone(), 201).await;
        assert!(
            job.send(refused, body.clone(), 403)
                .await
                .text()
                .contains(advice)
        );
        job.call("GET ~/commits/main/check-runs", listing).await;
        site.ci.finish(&task, Conclusion::Success).await;
    }
    assert_eq!(
        site.listed("app_id=1000001").await,
        "pack=success report=queued test=success"
    );
}

#[tokio::test]
async fn a_rollup_has_each_check_once_and_only_statuses_for_hidden_jobs() {
    let site = Site::start().await;
    site.start_run(WORKFLOW).await;
    site.start_run(WORKFLOW).await;
    site.start_run("on: push\njobs: 1").await;
    site.report(json!({"name": "lint"})).await;
    let (checks, head) = (Checks::new(&site.ci.engine), site.head.parse().unwrap());
    for (has_actions, names, statuses) in [(true, "lint pack test", 1), (false, "lint", 3)] {
        site.v1(
            "PATCH ",
            json!({"private": false, "has_actions": has_actions}),
            200,
        )
        .await;
        let repository = site
            .ci
            .forge
            .forge
            .repositories
            .find("alice", "app")
            .await
            .unwrap()
            .unwrap();
        let scope = Scope::of(&Viewer::Anonymous, &repository).unwrap();
        let rollup = checks
            .rollups(scope, &[head])
            .await
            .unwrap()
            .remove(&head)
            .unwrap();
        assert!(rollup.state.has_failed());
        assert_eq!(
            Vec::from_iter(rollup.runs.iter().map(|it| it.name.as_str())).join(" "),
            names
        );
        assert_eq!(rollup.statuses.len(), statuses, "{rollup:?}");
    }
    assert_eq!(site.listed("").await, "lint=queued");
}
