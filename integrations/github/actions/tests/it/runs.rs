//! Runs, jobs and logs.

use std::io::{Cursor, read_to_string};
use std::time::Duration;

use ci_engine::{Conclusion, NewRun, Progress, Step};
use ci_logs::Row;
use github_core::Time;

use crate::github_actions::site::{Site, logs, path_of, workflow};

#[tokio::test]
async fn every_filter_of_runs_is_obeyed() {
    let site = Site::start().await;
    let file = workflow("push", "");
    let first = site.run(&file).await;
    site.complete(&first, "build", Conclusion::Failure).await;
    site.clock.advance(Duration::from_secs(5));
    let second = NewRun {
        event: "release".to_owned(),
        head_branch: "v1".to_owned(),
        head_sha: "2".repeat(40),
        actor_id: Some(site.bob.id),
        ..site.new_run(&file)
    };
    let (second, time) = (site.start_run(second).await, Time::from(first.created));
    for (query, numbers) in [
        ("", "2 1"),
        ("actor=Bob", "2"),
        ("actor=github-actions[bot]", ""),
        ("branch=main", "1"),
        ("branch=%00", ""),
        ("event=release", "2"),
        ("status=failure", "1"),
        ("status=queued", "2"),
        ("status=timed_out", ""),
        ("per_page=1&page=2", "1"),
        (&format!("head_sha={}", second.head_sha), "2"),
        (&format!("check_suite_id={}", first.id), "1"),
        (&format!("created=>{time}"), "2"),
        (&format!("created=1970-01-01..{time}"), "1"),
    ] {
        let line =
            format!("GET ~/actions/runs?{query} -> 200; workflow_runs/*/run_number = {numbers}");
        site.check(&site.reader, &line).await;
    }
    let script = "GET ~/actions/runs?status=green -> 422
        GET ~/actions/runs?created=soon -> 422
        GET ~/actions/runs/1 -> 404";
    site.check(&site.reader, script).await;
    let job = site.job_client("contents: read").await;
    let refusal = job.call("GET ~/actions/runs", 403).await;
    assert!(refusal.message().contains("actions: read"));
}

#[tokio::test]
async fn a_run_is_cancelled_run_again_and_deleted() {
    let site = Site::start().await;
    let run = site.run(&workflow("push", "")).await;
    let client = site.below(run.page_path());
    client.by("bob").call("POST ~/cancel", 403).await;
    let script = r#"GET ~ -> 200; status = queued; actor/login = alice; head_repository/full_name = alice/app
        GET ~/logs -> 404
        POST ~/rerun -> 403
        POST ~/approve -> 403
        DELETE ~ -> 409
        POST ~/cancel -> 202
        POST ~/cancel -> 409
        POST ~/rerun {"enable_debug_logging":true} -> 422
        POST ~/rerun {"enable_debug_logging":false} -> 201
        GET ~/attempts/1 -> 200; run_attempt = 1; conclusion = cancelled
        GET ~/attempts/3 -> 404
        GET ~/attempts/1/jobs -> 200; jobs/*/conclusion = cancelled
        GET ~/jobs?filter=all -> 200; jobs/*/status = completed queued
        GET ~/jobs?filter=some -> 422
        POST ~/force-cancel -> 202
        POST ~/rerun-failed-jobs -> 201
        POST ~/cancel -> 202
        GET ~/jobs -> 200; jobs/*/run_attempt = 3"#;
    let jobs = site.check(&client, script).await;
    let script = "POST JOB/rerun -> 201
        GET ~ -> 200; run_attempt = 4
        POST ~/cancel -> 202
        DELETE ~ -> 204
        GET JOB -> 404";
    site.check(
        &client,
        &script.replace("JOB", jobs["jobs"][0]["url"].as_str().unwrap()),
    )
    .await;
}

#[tokio::test]
async fn the_run_of_a_fork_never_names_the_base_as_its_source() {
    let site = Site::start().await;
    let file = workflow("pull_request_target", "");
    site.push("alice/app", "main", &[(".github/workflows/ci.yml", &file)])
        .await;
    let (of_fork, own) = (site.open_pull("bob").await, site.open_pull("alice").await);
    let unapproved = NewRun {
        event: "pull_request".to_owned(),
        pull_number: Some(1),
        is_fork: true,
        needs_approval: true,
        ..site.new_run(&file)
    };
    site.start_run(unapproved).await;
    let script = "GET ~/actions/runs?head_sha=OWN -> 200; workflow_runs/0/pull_requests/*/head/ref = topic
        GET ~/actions/runs?head_sha=OWN&exclude_pull_requests=true -> 200; workflow_runs/0/pull_requests = []
        GET ~/actions/runs?head_sha=FORK -> 200; workflow_runs/*/head_repository/full_name = bob/app
        GET ~/actions/runs?status=action_required -> 200; workflow_runs/*/event = pull_request";
    let runs = site
        .check(
            &site.reader,
            &script.replace("OWN", &own).replace("FORK", &of_fork),
        )
        .await;
    let script = "POST RUN/approve -> 201
        GET RUN -> 200; status = queued; head_repository/fork = true; pull_requests = []";
    site.check(
        &site.owner,
        &script.replace("RUN", runs["workflow_runs"][0]["url"].as_str().unwrap()),
    )
    .await;
}

#[tokio::test]
async fn logs_are_split_by_step_at_urls_that_expire() {
    let site = Site::start().await;
    let name = "../build: all";
    let run = site
        .run(&workflow("push", &format!("name: '{name}'")))
        .await;
    let task = site.take(&run, name).await;
    let (job, time) = (site.job(&run, name).await, site.engine.db.now());
    let rows = ["prepare", "compile", "clean"].map(|text| Row {
        time,
        text: text.to_owned(),
    });
    logs(&site.engine)
        .append(&job, 0, &rows, true)
        .await
        .unwrap();
    let (job_path, archive_path) = (
        format!("~/actions/jobs/{}", job.id),
        format!("~/{}/logs", run.page_path()),
    );
    let script =
        "GET JOB -> 200; steps/*/status = in_progress queued queued; steps/*/number = 1 2 3
        DELETE ARCHIVE -> 403";
    site.check(
        &site.owner,
        &script
            .replace("JOB", &job_path)
            .replace("ARCHIVE", &archive_path),
    )
    .await;
    let conclusion = Some(Conclusion::Success);
    let step = Step {
        conclusion,
        log_index: 1,
        log_length: 1,
        ..Step::default()
    };
    let progress = Progress {
        steps: vec![(0, step)],
        conclusion,
        ..Progress::default()
    };
    site.report(&task, progress).await;

    let text = site.download(&format!("{job_path}/logs")).await.text();
    let lines = Vec::from_iter(text.split_inclusive('\n'));
    assert!(lines[1].ends_with("Z compile\n"), "{text}");
    let archive = site.download(&archive_path).await;
    assert_eq!(archive.header("content-type"), Some("application/zip"));
    let mut archive = zip::ZipArchive::new(Cursor::new(archive.body)).unwrap();
    let mut read = |path| read_to_string(archive.by_name(path).unwrap()).unwrap();
    assert_eq!(read("0_..build all.txt"), text);
    assert_eq!(read("..build all/1_Set up job.txt"), lines[0]);
    assert_eq!(read("..build all/2_Run make.txt"), lines[1]);
    assert_eq!(read("..build all/3_Complete job.txt"), lines[2]);

    let client = site.below(run.page_path());
    let redirect = client.call("GET ~/attempts/1/logs", 302).await;
    let signed = path_of(redirect.header("location").unwrap());
    assert_eq!(site.forge.get(&format!("{signed}A")).await.status, 403);
    site.clock.advance(Duration::from_secs(60));
    assert_eq!(site.forge.get(signed).await.status, 403);
    client.call("DELETE ~/logs", 204).await;
    client.call("GET ~/logs", 410).await;
}
