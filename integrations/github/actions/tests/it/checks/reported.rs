//! Check runs that a tool reports.

use std::time::Duration;

use ci_checks::limits::{ANNOTATIONS_PER_RUN, MESSAGE_BYTES, OUTPUT_BYTES};
use domain::permissions::AccessLevel;
use futures_util::future::join_all;
use github_testkit::pluck;
use serde_json::json;

use super::{Site, annotate, annotation, assert_in_order};

#[tokio::test]
async fn the_latest_check_run_of_each_name_counts_in_the_suite() {
    let site = Site::start().await;
    let old = site
        .report(json!({"name": "lint", "status": "in_progress", "external_id": "7"}))
        .await;
    let new = site
        .report(json!({"name": "lint", "conclusion": "success"}))
        .await;
    let docs = site.report(json!({"name": "docs", "actions": []})).await;
    let run = site
        .update(
            old,
            json!({"conclusion": "failure", "completed_at": "2024-01-02T03:04:05.678Z"}),
            200,
        )
        .await;
    assert_eq!(
        [&run["status"], &run["completed_at"], &run["external_id"]],
        ["completed", "2024-01-02T03:04:05Z", "7"]
    );
    let alice = &site.alice;
    let url = &format!("~/check-suites/{}", run["check_suite"]["id"]);
    assert_eq!(pluck(&run["pull_requests"], "number"), "1");
    for (query, expected) in [
        ("", "docs=queued lint=success"),
        ("filter=all&check_name=lint", "lint=failure lint=success"),
        ("status=queued", "docs=queued"),
        ("per_page=1&page=2", "lint=success"),
        ("app_id=1000001", ""),
    ] {
        assert_eq!(site.listed(query).await, expected, "{query}");
    }
    let suite = alice.get(url).await;
    assert_eq!(
        json!([
            suite["status"],
            suite["conclusion"],
            suite["latest_check_runs_count"]
        ]),
        json!(["in_progress", null, 2])
    );
    site.update(docs, json!({"conclusion": "neutral"}), 200)
        .await;
    assert_eq!(alice.get(url).await["conclusion"], "success");

    site.update(new, json!({"name": "style"}), 200).await;
    site.update(docs, json!({"name": "book", "status": "in_progress"}), 200)
        .await;
    assert_eq!(
        site.listed("").await,
        "book=in_progress lint=failure style=success"
    );
    let mirrored = site
        .v1(
            &format!("GET /commits/{}/status", site.head),
            json!({}),
            200,
        )
        .await;
    assert_eq!(
        pluck(&mirrored["statuses"], "status"),
        "pending failure success"
    );
    assert_eq!(
        alice.get(&format!("{url}/check-runs")).await["total_count"],
        3
    );
}

#[tokio::test]
async fn a_commit_has_one_suite_for_reported_check_runs() {
    let site = Site::start().await;
    let (alice, head) = (&site.alice, json!({"head_sha": site.head}));
    let suite = alice
        .send("POST ~/check-suites", head.clone(), 201)
        .await
        .json();
    assert_eq!(suite["status"], "queued");
    assert_eq!(
        alice.send("POST ~/check-suites", head, 200).await.json()["id"],
        suite["id"]
    );
    let url = suite["url"].as_str().unwrap();

    site.report(json!({"name": "lint"})).await;
    for (query, count) in [
        ("check_name=lint&per_page=1", 1),
        ("check_name=docs", 0),
        ("app_id=1000001", 0),
    ] {
        let suites = alice
            .get(&format!("~/commits/heads/fix/a/check-suites?{query}"))
            .await;
        assert_eq!(suites["total_count"], count, "{query}");
    }
    alice.call(&format!("POST {url}/rerequest"), 422).await;
}

#[tokio::test]
async fn output_is_shown_safely_and_annotations_are_at_their_lines() {
    let site = Site::start().await;
    let output = json!({
        "title": "<i>2 problems</i>",
        "summary": "**Bold** <script>alert(1)</script> [link](javascript:alert(2))",
        "images": [{"alt": "a]b", "image_url": "https://ci.example/a.png", "caption": "*Trend*"}],
        "annotations": [annotation("./a.txt", 2, "<b>Wrong</b>"), annotation("../../x", 1, "Elsewhere")],
    });
    let id = site
        .report(json!({"name": "lint", "conclusion": "failure", "output": output}))
        .await;
    let run = site
        .update(id, annotate(&[annotation("a.txt", 90, "Beyond")]), 200)
        .await;
    assert_eq!(run["output"]["summary"], output["summary"]);
    let annotations = site
        .alice
        .get(run["output"]["annotations_url"].as_str().unwrap())
        .await;
    assert_eq!(pluck(&annotations, "path"), "a.txt ../../x a.txt");

    let link = format!("runs/{id}");
    let page = site.page(&link).await;
    assert_in_order(
        &page,
        &[
            "&lt;i&gt;2 problems",
            "<strong>Bold",
            "ci.example/a.png",
            "*Trend*",
            "a.txt#L2",
            "Elsewhere",
        ],
    );
    for unsafe_part in ["<script>alert", "\"javascript:", "<b>Wrong", "/../../x"] {
        assert!(!page.contains(unsafe_part), "{unsafe_part}");
    }
    assert_in_order(
        &site.page("pulls/1/checks").await,
        &["lint", &link, "3 annotations"],
    );
    for style in ["unified", "split"] {
        let diff = site.page(&format!("pulls/1/files?style={style}")).await;
        assert_in_order(&diff, &["R2\"", &link, "&lt;b&gt;Wrong", "third", "Beyond"]);
        assert!(!diff.contains("Elsewhere"));
    }
    site.report(json!({"name": "lint", "conclusion": "success"}))
        .await;
    assert!(!site.page("pulls/1/files").await.contains("Wrong"));
}

#[tokio::test]
async fn bad_input_and_callers_without_access_are_refused() {
    let site = Site::start().await;
    let id = site.report(json!({"name": "lint"})).await;
    for change in [
        json!({"name": " "}),
        json!({"name": "a\nb"}),
        json!({"status": "completed"}),
        json!({"status": "waiting"}),
        json!({"conclusion": "stale"}),
        json!({"details_url": "javascript:alert(1)"}),
        json!({"actions": [{"label": "Fix"}]}),
        json!({"output": {"summary": "x".repeat(OUTPUT_BYTES + 1)}}),
        annotate(&vec![annotation("a", 1, "x"); 51]),
        annotate(&[annotation("a\0", 1, "x")]),
    ] {
        site.update(id, change, 422).await;
    }
    for new in [
        json!({"name": "a"}),
        json!({"head_sha": site.head}),
        json!({"name": "a", "head_sha": ci_testkit::SHA}),
    ] {
        site.alice.send("POST ~/check-runs", new, 422).await;
    }
    for query in ["app_id=15368", "filter=some", "status=done"] {
        site.alice
            .call(&format!("GET ~/commits/main/check-runs?{query}"), 422)
            .await;
    }
    let (ci, bob) = (&site.ci, site.alice.by("bob"));
    let [get, patch] = ["GET", "PATCH"].map(|method| format!("{method} ~/check-runs/{id}"));
    bob.call(&get, 404).await;
    ci_testkit::create_repository(&ci.forge, &ci.bob, "own", true).await;
    bob.under("/repos/bob/own").call(&get, 404).await;
    bob.under("/repos/bob/own").call(&patch, 404).await;
    let repositories = &ci.forge.forge.repositories;
    repositories
        .put_collaborator(&ci.repository, &ci.bob, AccessLevel::Read)
        .await
        .unwrap();
    bob.call(&get, 200).await;
    bob.call(&patch, 403).await;
    assert_eq!(site.listed("filter=all").await, "lint=queued");
}

#[tokio::test]
async fn annotations_are_bounded_and_removed_with_age_or_their_repository() {
    let site = Site::start().await;
    let id = site.report(json!({"name": "lint"})).await;
    let mut long = annotation(&"p".repeat(1024), 1, &"é\0".repeat(2500));
    (long["title"], long["raw_details"]) = (long["message"].clone(), long["message"].clone());
    let text = "x".repeat(OUTPUT_BYTES);
    let largest = json!({"summary": text, "text": text, "annotations": vec![long; 50]});
    site.update(id, json!({"output": largest}), 200).await;
    let first = site
        .alice
        .get(&format!("~/check-runs/{id}/annotations?per_page=1"))
        .await;
    let message = pluck(&first, "message");
    assert!(message.len() <= MESSAGE_BYTES && message.ends_with('…'));
    let fifty = annotate(&vec![annotation("a.txt", 1, "x"); 50]);
    for _ in 0..13 {
        join_all((0..3).map(|_| site.update(id, fifty.clone(), 200))).await;
    }
    site.update(id, fifty.clone(), 422).await;
    assert_eq!(site.rows().await, (1, 1, ANNOTATIONS_PER_RUN));

    let most_of_a_day = Duration::from_secs(20 * 3600);
    site.ci.clock.advance(most_of_a_day);
    let recent = site
        .report(json!({"name": "lint", "head_sha": "main"}))
        .await;
    site.update(recent, fifty, 200).await;
    assert_eq!(site.rows().await, (2, 2, ANNOTATIONS_PER_RUN + 50));
    site.ci.clock.advance(most_of_a_day);
    assert_eq!(site.rows().await, (1, 1, 50));
    let repositories = &site.ci.engine.state.forge.repositories;
    repositories.delete(&site.ci.repository).await.unwrap();
    assert_eq!(site.rows().await, (0, 0, 0));
}
