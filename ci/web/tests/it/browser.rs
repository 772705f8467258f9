//! Plays the runner for `e2e/ci.js`, which watches the pages in Chromium.

use std::path::Path;
use std::process::Stdio;

use ci_engine::Conclusion::{Failure, Success};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

use crate::ci_web::logs::failed_job;
use crate::ci_web::pages::pipeline;
use crate::ci_web::{ONE_JOB, Site, page_of};

const BUILD: [&str; 6] = [
    "##[group]Run make",
    "\x1b[36;1mmake\x1b[0m",
    "shell: /usr/bin/bash -e {0}",
    "##[endgroup]",
    "\x1b[1;32m   Compiling\x1b[0m rocket v1.0.0 <img src=x onerror=alert(1)>",
    "##[warning]The variable `delay` is never used.",
];

#[tokio::test]
#[ignore = "long: drives Chromium, and needs `npm ci`"]
async fn a_log_is_followed_in_chromium() {
    if !["../../node_modules/playwright-core", "/usr/bin/chromium"]
        .iter()
        .all(|path| Path::new(path).exists())
    {
        println!("SKIPPED: Chromium or the packages of `npm ci` are not installed");
        return;
    }
    let site = Site::start().await;
    let (pipeline, run) = (pipeline(&site).await, site.run(ONE_JOB).await);
    let job = format!("/alice/app/{}", site.job(&run, "test").await.page_path());
    let mut script = Command::new("node")
        .args([
            "../../e2e/ci.js",
            &format!("http://{}", site.forge.address),
            platform_testkit::PASSWORD,
            &page_of(&pipeline),
            &job,
            &failed_job(&site).await,
        ])
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let (mut lines, mut task) = (BufReader::new(script.stdout.take().unwrap()).lines(), None);
    while let Some(line) = lines.next_line().await.unwrap() {
        println!("{line}");
        match (line.strip_prefix("runner: "), &task) {
            (Some("start"), _) => {
                let taken = task.insert(site.take(&run, "test").await);
                site.print(taken, ["Runner ready"]).await;
                site.step(taken, 0, &BUILD, None).await;
            }
            (Some("test"), Some(task)) => {
                site.step(task, 0, &["built"], Some(Success)).await;
                let rows = Vec::from_iter(
                    (1..=100_000).map(|number| format!("test case_{number} ... \x1b[32mok\x1b[0m")),
                );
                site.step(task, 1, &rows, None).await;
            }
            (Some("fail"), Some(task)) => {
                site.step(
                    task,
                    1,
                    &["##[error]Process completed with exit code 1."],
                    Some(Failure),
                )
                .await;
                site.print(task, ["Cleaning up"]).await;
                site.finish(task, Failure).await;
            }
            (Some("deploy"), _) => site.complete(&pipeline, "deploy", Success).await,
            _ => {}
        }
    }
    assert!(script.wait().await.unwrap().success());
    assert!(
        site.job(&pipeline, "deploy").await.is_completed(),
        "the script ended early"
    );
}
