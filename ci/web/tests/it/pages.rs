//! The list of runs, the page of a run, and badges.

use ci_engine::{Conclusion, NewRun, Run, Status};
use ci_protocol::extension::{Annotation, Severity};
use ci_protocol::runner::Task;
use ci_testkit::{SHA, context};

use platform_testkit::{Browser, Request};
use serde_json::json;

use crate::ci_web::{DEPLOYMENT, ONE_JOB, Site, TWO_JOBS, assert_has, page_of};

const ACTIONS: &str = "/alice/app/actions";

const PIPELINE: &str = "name: CI
on: push
jobs:
  test:
    strategy: {matrix: {node: [20, 22, 24]}}
    runs-on: linux
    steps: [{run: npm test}]
  lint: {runs-on: linux, steps: [{run: npm run lint}]}
  package: {needs: test, uses: ./.github/workflows/package.yml}
  deploy:
    needs: [package, lint, test]
    runs-on: linux
    environment: production
    steps: [{run: make deploy}]";

const PACKAGE: &str = "on: workflow_call
jobs:
  build: {runs-on: linux, steps: [{run: npm pack}]}
  sign: {needs: build, runs-on: linux, steps: [{run: make sign}]}";

const LARGE_MATRIX: &str = "on: push
jobs:
  last: {needs: first, runs-on: linux, steps: [{run: make}]}
  first: {strategy: {matrix: {a: [1, 2, 3], b: [1, 2, 3, 4]}}, runs-on: linux, steps: [{run: make}]}";

async fn upload_artifact(site: &Site, task: &Task) {
    let bearer = format!("Bearer {}", context(task, "gitea_runtime_token"));
    let body = json!({ "name": "dist.tgz", "size": "3" });
    let call = async |method: &str| {
        let path = format!("/twirp/github.actions.results.api.v1.ArtifactService/{method}");
        let request = Request::new("POST", &path).header("Authorization", &bearer);
        site.forge.send(request.json(&body)).await.json()
    };
    let created = call("CreateArtifact").await;
    let url = created["signed_upload_url"].as_str().unwrap();
    let put = Request::new("PUT", url.trim_start_matches("http://forge.example"));
    site.forge.send(put.body("application/zip", "zip")).await;
    call("FinalizeArtifact").await;
}

/// Runs a workflow with a matrix and a call, until it waits for alice's review.
pub(crate) async fn pipeline(site: &Site) -> Run {
    site.protect_production(site.alice.id).await;
    let sha = site
        .push(
            "alice/app",
            "main",
            &[(".github/workflows/package.yml", PACKAGE)],
        )
        .await;
    let title = "Retry uploads after a timeout".to_owned();
    let run = site
        .start_run(NewRun {
            head_sha: sha.clone(),
            sha,
            title,
            ..site.new_run(PIPELINE)
        })
        .await;
    for (name, seconds) in [
        ("lint", 9),
        ("test (20)", 41),
        ("test (22)", 38),
        ("test (24)", 35),
        ("package / build", 17),
        ("package / sign", 4),
    ] {
        let task = site.take(&run, name).await;
        let job = site.job_of(&task).await;
        if name == "lint" {
            let (message, path) = (
                "'delay' is assigned but never used".to_owned(),
                "src/upload.js".to_owned(),
            );
            let annotation = Annotation {
                level: Severity::Warning,
                message,
                path,
                line: Some(42),
                ..Annotation::default()
            };
            site.logs
                .set_annotations(&job, &[annotation])
                .await
                .unwrap();
        } else if name == "package / build" {
            upload_artifact(site, &task).await;
        } else if name == "test (24)" {
            let summary =
                "| Suite | Passed |\n|---|---|\n| **upload** | 48 |\n\n<script>alert(1)</script>";
            site.logs.add_summary(&job, 0, summary).await.unwrap();
        }
        site.clock.advance(std::time::Duration::from_secs(seconds));
        site.finish(&task, Conclusion::Success).await;
    }
    run
}

#[tokio::test]
async fn the_list_has_workflows_filters_and_pages() {
    let site = Site::start().await;
    let (alice, bob) = (&site.browser, Browser::sign_in(&site.forge, "bob").await);
    assert_has(
        &alice.page(ACTIONS).await,
        "No workflows yet | actions/checkout@v4 | devflow runner --url",
    );
    assert_eq!(bob.get(ACTIONS).await.status, 404);
    site.add_reader(&site.bob).await;
    let first = site
        .start_run(NewRun {
            title: "<b>First</b>".to_owned(),
            ..site.new_run(ONE_JOB)
        })
        .await;
    site.complete(&first, "test", Conclusion::Failure).await;
    site.fork_run().await;
    for _ in 0..29 {
        site.run("faulty").await;
    }
    site.set_workflows("is_on_default_branch = 1, can_dispatch = 1")
        .await;
    for (query, parts) in [
        (
            "",
            "31 runs | ?page=2 | ?actor=bob | ?branch=feature | actions/caches | !First",
        ),
        ("page=2", "&lt;b&gt;First"),
        (
            "event=pull_request&actor=bob",
            "1 run< | Needs approval | Clear filters",
        ),
        ("status=success", "No runs match"),
        ("branch=%00", "No runs match"),
        ("workflow=ci.yml", "/dispatch | /disable | ci.yml/badge.svg"),
    ] {
        assert_has(&alice.page(&format!("{ACTIONS}?{query}")).await, parts);
    }
    let workflow = format!("{ACTIONS}?workflow={}", first.workflow_id);
    assert_has(
        &bob.page(&workflow).await,
        "31 runs | !/dispatch | !/disable | !/runners",
    );
    site.set_workflows("is_disabled = 1").await;
    assert_has(
        &alice.page(&workflow).await,
        "/enable | starts no runs | !/dispatch",
    );
}

#[tokio::test]
async fn a_run_shows_its_graph_and_results_and_takes_a_review() {
    let site = Site::start().await;
    let (run, alice) = (pipeline(&site).await, &site.browser);
    let (path, lint) = (page_of(&run), site.job(&run, "lint").await);
    let page = alice.page(&path).await;
    let file = format!("/src/commit/{}/src/upload.js?display=source#L42", run.sha);
    assert_has(
        &page,
        "Matrix: test | ci-call | >sign</text> | >41s< | review by alice",
    );
    assert_has(&page, &format!("{file} | <strong>upload | !<script>alert"));
    assert_has(&page, ">dist.tgz</a> | 3 B | Delete dist.tgz");
    // test → package → deploy, lint → deploy and build → sign. The first path implies test → deploy.
    assert_eq!(page.matches("ci-edge").count(), 4);
    let state = page
        .split("data-state=\"")
        .nth(1)
        .unwrap()
        .split('"')
        .next()
        .unwrap();
    let update = || Request::get(&path).header("X-Known-State", state);
    assert_eq!(alice.send(update()).await.status, 204);

    let outside = Annotation {
        path: "../../../logout".to_owned(),
        message: "<i>".to_owned(),
        ..Annotation::default()
    };
    site.logs.set_annotations(&lint, &[outside]).await.unwrap();
    let fields = [("approve", "true"), ("comment", "Go <ahead>")];
    alice
        .submit(&path, &format!("{path}/review"), &fields)
        .await;
    assert_eq!(site.job(&run, "deploy").await.status, Status::Queued);
    let page = alice.send(update()).await.text();
    assert_has(&page, "Approved | Go &lt;ahead&gt; | !Approve and deploy");
    assert_has(&page, "&lt;i&gt; | >../../../logout | !/../../../logout");

    let large = site.run(LARGE_MATRIX).await;
    site.take(&large, "first (3, 4)").await;
    let page = alice.page(&page_of(&large)).await;
    assert_has(&page, "ci-edge | and 4 more | >first (3, 4)</text>");

    let faulty = site
        .run("on: push\njobs:\n  test:\n    runs-on: linux\n    stepz: []")
        .await;
    let line = format!(
        "/src/commit/{SHA}/.github/workflows/ci.yml?display=source#L{}",
        faulty.error_line.unwrap()
    );
    assert_has(
        &alice.page(&page_of(&faulty)).await,
        &format!("is invalid | {line} | !Re-run"),
    );
}

#[tokio::test]
async fn forms_change_runs() {
    let site = Site::start().await;
    site.add_reader(&site.bob).await;
    site.protect_production(site.alice.id).await;
    let (alice, bob) = (&site.browser, Browser::sign_in(&site.forge, "bob").await);
    let (fork, run) = (site.fork_run().await, site.run(TWO_JOBS).await);
    let send = async |run: &Run, command: &str| {
        let response = alice
            .submit(&page_of(run), &page_of(run), &[("command", command)])
            .await;
        site.forge.run_jobs().await;
        alice.follow(&response).await
    };
    assert_has(
        &bob.page(&page_of(&fork)).await,
        "waits for approval | /pulls/1 | !Approve and run | !Cancel run",
    );
    assert_eq!(
        bob.post(&page_of(&fork), &[("command", "approve")])
            .await
            .status,
        403
    );
    let forged = alice
        .post_without_token(&page_of(&fork), &[("command", "approve")])
        .await;
    assert_eq!(forged.status, 403);
    assert_has(
        &send(&fork, "approve").await,
        "Queued | !waits for approval",
    );
    let review = format!("{}/review", page_of(&site.run(DEPLOYMENT).await));
    assert_eq!(
        bob.post(&review, &[("environment", "5"), ("approve", "true")])
            .await
            .status,
        403
    );

    site.complete(&run, "build", Conclusion::Success).await;
    site.take(&run, "test").await;
    assert_has(
        &send(&run, "cancel").await,
        "cancelled by alice | Force cancel",
    );
    assert_has(&send(&run, "force-cancel").await, "Re-run failed jobs");
    assert_has(&send(&run, "rerun-failed").await, "Attempt 2 | /attempts/1");
    let earlier = alice.page(&format!("{}/attempts/1", page_of(&run))).await;
    assert_has(
        &earlier,
        "earlier attempt | Cancelled | ?attempt=1 | !Cancel run",
    );
    let stale = alice.post(&page_of(&run), &[("command", "delete")]).await;
    assert_has(
        &alice.follow(&stale).await,
        "only a completed run can be deleted",
    );
    site.complete(&run, "test", Conclusion::Success).await;
    let job = site.job(&run, "test").await.id.to_string();
    let page = alice.page(&format!("{}/jobs/{job}", page_of(&run))).await;
    assert_has(&page, &format!("name=\"job\" value=\"{job}\""));
    let fields = [("command", "rerun"), ("job", &job)];
    alice.post(&page_of(&run), &fields).await;
    assert_eq!(
        Vec::from_iter(site.jobs(&run).await.iter().map(|job| job.attempt)),
        [1, 3]
    );
    send(&run, "cancel").await;
    assert_has(&send(&run, "delete").await, "The run was deleted.");
    assert_eq!(alice.get(&page_of(&run)).await.status, 404);
}

#[tokio::test]
async fn a_badge_shows_the_latest_result_of_a_branch() {
    let site = Site::start().await;
    let url = format!("{ACTIONS}/workflows/ci.yml/badge.svg");
    let end = async |branch: &str, conclusion| {
        let run = site
            .start_run(NewRun {
                head_branch: branch.to_owned(),
                ..site.new_run(ONE_JOB)
            })
            .await;
        site.complete(&run, "test", conclusion).await;
    };
    end("topic", Conclusion::Failure).await;
    assert_eq!(site.forge.get(&url).await.status, 404);
    site.send("PATCH /repos/alice/app", json!({ "private": false }))
        .await;
    site.set_workflows("name = '<CI>'").await;
    let old = site.forge.get(&url).await;
    assert_has(&old.text(), "&lt;CI&gt;: failing");
    assert_eq!(old.header("cache-control"), Some("private, no-cache"));
    end("main", Conclusion::Success).await;
    end("main", Conclusion::Cancelled).await;
    end("topic", Conclusion::Failure).await;
    let fork = site.fork_run().await;
    site.engine.approve_run(&fork, None).await.unwrap();
    site.complete(&fork, "test", Conclusion::Failure).await;
    for (query, status) in [
        ("", "passing"),
        ("branch=topic", "failing"),
        ("event=push", "passing"),
        ("event=pull_request", "no status"),
    ] {
        assert_has(
            &site.forge.get(&format!("{url}?{query}")).await.text(),
            status,
        );
    }
    let cached = Request::get(&url).header("If-None-Match", old.header("etag").unwrap());
    assert_eq!(site.forge.send(cached).await.status, 200);
}
