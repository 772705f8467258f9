//! The page of a job, and the routes of its log.

use ci_engine::{Conclusion, Progress, Step};
use platform_testkit::Request;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::ci_web::{ONE_JOB, Site, assert_has};

/// Returns the HTML of a step's fold.
fn fold(page: &str, index: usize) -> &str {
    page.split("<details class=\"ci-step\"")
        .nth(index + 1)
        .unwrap()
}

#[tokio::test]
async fn a_log_is_divided_into_steps_groups_and_pages() {
    let site = Site::start().await;
    let (run, alice) = (site.run(ONE_JOB).await, &site.browser);
    let path = format!("/alice/app/{}", site.job(&run, "test").await.page_path());
    assert_has(
        &alice.page(&path).await,
        "the labels <code>linux</code>, <code>x64</code>",
    );
    let task = site.take(&run, "test").await;
    site.print(&task, ["Runner ready"]).await;
    let rows = [
        "##[group]Run make",
        "<img src=x>",
        "##[endgroup]",
        "::group::Link",
        "::error::undefined",
        "::endgroup::",
        "built",
    ];
    site.step(&task, 0, &rows, Some(Conclusion::Success)).await;
    let page = alice.page(&path).await;
    assert_has(fold(&page, 0), "Set up job | Runner ready | !Run make");
    assert_has(
        fold(&page, 1),
        r##""ci-group">< | "ci-group" open> | &lt;img | href="#L8" | >2s< | !endgroup"##,
    );

    let rows = Vec::from_iter((1..=2500).map(|number| format!("case {number}.")));
    site.step(&task, 1, &rows, Some(Conclusion::Failure)).await;
    site.print(&task, ["Cleaning up"]).await;
    site.finish(&task, Conclusion::Failure).await;
    let page = alice.page(&path).await;
    assert_has(
        fold(&page, 2),
        " open> | case 2500. | case 1501. | !case 1500. | ?from=508#step-2",
    );
    assert_has(
        fold(&page, 3),
        "Complete job | data-state=\"success\" | ?from=2508#step-3",
    );
    assert_has(
        fold(&alice.page(&format!("{path}?from=8")).await, 2),
        "case 1. | !case 1001. | Lines 1,009 to 2,008",
    );
    assert_has(
        fold(&alice.page(&format!("{path}?from=2508")).await, 3),
        " open> | Cleaning up",
    );
    let download = alice.get(&format!("{path}/logs")).await;
    assert_eq!(download.text().lines().count(), 2509);
    assert_eq!(
        download.header("content-type"),
        Some("text/plain; charset=utf-8")
    );
    for rest in ["", "/logs", "/logs/rows", "/logs/wait"] {
        assert_eq!(site.forge.get(&format!("{path}{rest}")).await.status, 404);
    }
}

#[tokio::test]
async fn rows_become_plain_text_with_classes() {
    let site = Site::start().await;
    let (run, alice) = (site.run(ONE_JOB).await, &site.browser);
    let task = site.take(&run, "test").await;
    let cases = [
        (
            "\x1b[1;31mred\x1b[22;44m on\x1b[m off",
            json!([
                "",
                [
                    ["ci-bold ci-red", "red"],
                    ["ci-red ci-on-blue", " on"],
                    ["", " off"]
                ]
            ]),
        ),
        (
            "\x1b[38;5;46ma\x1b[38;2;250;200;0mb\x1b[96mc",
            json!([
                "",
                [["ci-green", "a"], ["ci-yellow", "b"], ["ci-cyan", "c"]]
            ]),
        ),
        ("10%\r100%\x1b[K\x07\r", json!(["", [["", "100%"]]])),
        (
            "\x1b]8;;javascript:x\x1b\\é\x1b]8;;\x07\x1b(B!",
            json!(["", [["", "é!"]]]),
        ),
        (
            "a\x1b[99999999999999999999;38;5mb\x1b[é",
            json!(["", [["", "ab"]]]),
        ),
        (
            "##[warning]old",
            json!(["warning", [["ci-bold", "Warning: "], ["", "old"]]]),
        ),
        (
            "::error file=a.rs::x%0A100%25",
            json!(["error", [["ci-bold", "Error: "], ["", "x\n100%"]]]),
        ),
        (
            "::other::x ##[group]",
            json!(["", [["", "::other::x ##[group]"]]]),
        ),
    ];
    site.print(&task, cases.iter().map(|case| case.0)).await;
    let path = format!("/alice/app/{}", site.job_of(&task).await.page_path());
    let reply = alice.get(&format!("{path}/logs/rows")).await.json();
    assert_eq!(reply["lines"], json!(cases.map(|case| case.1)));

    // Whatever a runner says about its steps, each row is shown once.
    let step = |log_index, log_length| Step {
        log_index,
        log_length,
        conclusion: Some(Conclusion::Success),
        ..Step::default()
    };
    let steps = vec![(0, step(5, u64::MAX)), (1, step(2, 1))];
    site.report(
        &task,
        Progress {
            steps,
            ..Progress::default()
        },
    )
    .await;
    assert_eq!(
        alice.page(&path).await.matches("class=\"ci-line\"").count(),
        8
    );
}

#[tokio::test]
async fn a_request_waits_for_rows_in_its_body() {
    let site = Site::start().await;
    let task = site.take(&site.run(ONE_JOB).await, "test").await;
    site.send("PATCH /repos/alice/app", json!({ "private": false }))
        .await;
    let path = format!(
        "/alice/app/{}/logs/wait?from=0",
        site.job_of(&task).await.page_path()
    );
    let mut stream = tokio::net::TcpStream::connect(site.forge.address)
        .await
        .unwrap();
    stream
        .write_all(format!("{}\r\n", Request::get(&path).head()).as_bytes())
        .await
        .unwrap();
    // A response without a length was returned by the handler, and so by admission, before its body existed.
    let mut response = vec![0; 12];
    stream.read_exact(&mut response).await.unwrap();
    site.print(&task, ["new"]).await;
    stream.read_to_end(&mut response).await.unwrap();
    let response = platform_testkit::Response::parse(&response);
    assert_eq!(
        (response.status, response.header("transfer-encoding")),
        (200, Some("chunked"))
    );
}

/// Returns the page of a job whose failed step has its first error in line 1502 of 5001.
pub(crate) async fn failed_job(site: &Site) -> String {
    let run = site.run(ONE_JOB).await;
    let task = site.take(&run, "test").await;
    site.step(&task, 0, &["##[error]tolerated"], Some(Conclusion::Success))
        .await;
    let rows = Vec::from_iter((0..5000).map(|row| match row {
        1490 => "##[group]Compile",
        1500 => "::error file=a.c::undefined name",
        1510 => "##[endgroup]",
        4999 => "##[error]Process completed with exit code 1.",
        _ => "output",
    }));
    site.step(&task, 1, &rows, Some(Conclusion::Failure)).await;
    site.finish(&task, Conclusion::Failure).await;
    format!("/alice/app/{}", site.job(&run, "test").await.page_path())
}

#[tokio::test]
async fn a_log_opens_at_the_first_error_of_the_failed_step() {
    let site = Site::start().await;
    let path = failed_job(&site).await;
    let page = site.browser.page(&path).await;
    assert_has(
        fold(&page, 2),
        r#"ci-current" id="L1502" | autofocus>1502< | !exit code"#,
    );
    let page = site.browser.page(&format!("{path}?from=1400")).await;
    assert_has(fold(&page, 2), "undefined name | !autofocus");
}
