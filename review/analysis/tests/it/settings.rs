//! The configuration file, requests and the commit status.

use review_findings::Scope;
use serde_json::json;

use crate::review_analysis::{CONFIG, Config, RUN, STYLE, Site, fields};

const EXAMPLE: &str = include_str!("code-review.yml");
const MANUAL: &str = include_str!("../../../../docs/review.md");

#[tokio::test]
async fn the_base_branch_configures_the_review() {
    let site = Site::start(Config::default()).await;
    site.commit("main", &[(CONFIG, EXAMPLE)]).await;
    let code = format!("{STYLE}def _f(a):\n    if a:\n        return 1\n    return 2\n");
    let files = [
        ("src/a.py", &*code),
        ("b.bin", "\0\0\0"),
        (CONFIG, "review: {enabled: false}"),
    ];
    let review = site.open_with(&files).await;
    let finding = &review["findings"][0];
    assert_eq!(
        json!([
            review["status"],
            review["summary"],
            review["config_errors"],
            review["complexity_score"]
        ]),
        json!(["completed", "0 errors, 1 warning, 0 info", [], 2])
    );
    assert_eq!(
        json!([
            finding["type"],
            finding["severity"],
            finding["file"],
            finding["line"],
            finding["auto_fix_available"]
        ]),
        json!(["style", "warning", "src/a.py", 1, true])
    );
    assert!(review["completed_at"].is_string() && finding["suggestion"] != "");
    assert_eq!(fields(&review["skipped_files"], "path"), "b.bin");
    assert_eq!(site.status().await, "");

    let windows = format!("\u{feff}---\n{EXAMPLE}").replace('\n', "\r\n");
    let manual = MANUAL
        .split("```")
        .nth(1)
        .unwrap()
        .trim_start_matches("yaml");
    let large = "#\n".repeat(20_000);
    // The file, the levels of the findings, and the error's line and a part of its message.
    #[rustfmt::skip]
    let cases = [
        (manual, "warning", "", ""),
        (&*windows, "warning", "", ""),
        ("review:\n  rules:\n  thresholds:\n  ignore:\n  llm_config:\n", "info", "", ""),
        ("review:\n  rules: [{name: STYLE, severity: OFF}]\n  commands: Writers\n  knowledge_sources: [Project_Docs]\n  thresholds: {complexity_max: 1}", "warning", "", ""),
        ("review:\n  ignore: [src/]", "", "", ""),
        ("review:\n  ignore: ['*.py']", "", "", ""),
        ("review:\n  ignore: ['/*.py']", "info", "", ""),
        ("review:\n  blocking: true\n  blokking: true", "info", "3", "blokking"),
        ("review:\n\n  enabled: maybe", "info", "3", "true or false"),
        ("review:\n  thresholds:\n    complexity_max: 5\n    test_coverage_min: 101", "info", "4", "0 to 100"),
        ("review:\n  rules:\n    - name: style\n    - name: speed", "info", "4", "`speed` is not"),
        ("review:\n  rules: [{name: style}, {name: Style}]", "info", "2", "two rules"),
        ("review:\n  ignore: ['a[']", "info", "2", "`a[`"),
        ("review:\n\tblocking: true", "info", "2", "tabs"),
        (&large, "info", "null", "too large"),
        // Last, because a review that blocks would give the next head a pending status until it has read the file again.
        ("# nothing\n", "info", "", ""),
    ];
    for (text, levels, line, message) in cases {
        site.commit("main", &[(CONFIG, text)]).await;
        let review = site.run("carol", json!({})).await;
        let errors = &review["config_errors"];
        assert_eq!(
            fields(&review["findings"], "severity"),
            levels,
            "{text}: {errors}"
        );
        assert_eq!(fields(errors, "line"), line, "{text}: {errors}");
        assert!(fields(errors, "message").contains(message), "{errors}");
    }

    site.commit(
        "main",
        &[(CONFIG, "review: {enabled: false, blocking: true}")],
    )
    .await;
    let review = site.update(&[("c.txt", "UNSAFE")]).await;
    site.wait_for_scan(Scope::Pull(1), review["commit"].as_str().unwrap())
        .await;
    let review = site.review(1).await;
    assert_eq!(review["status"], "disabled");
    assert_eq!(fields(&review["findings"], "type"), "security");
    assert_eq!(site.status().await, "");
    site.send("alice", RUN, json!({}), 422).await;
}

#[tokio::test]
async fn a_blocking_review_sets_a_status_that_requests_cannot_lift() {
    let site = Site::start(Config::default()).await;
    site.open_with(&[("a.py", STYLE), ("b.txt", "UNSAFE")])
        .await;
    site.forge.user("outsider").await;
    for (user, body, status) in [
        ("", json!({}), 401),
        ("outsider", json!({ "review_types": 1 }), 403),
        ("carol", json!({ "blocking": false }), 403),
        ("carol", json!({ "auto_comment": false }), 403),
        ("carol", json!({ "review_types": ["speed"] }), 422),
    ] {
        site.send(user, RUN, body, status).await;
    }
    let body =
        json!({ "review_types": ["style", "logic"], "auto_comment": true, "blocking": false });
    assert_eq!(
        fields(&site.run("bob", body).await["findings"], "type"),
        "style"
    );
    let review = site
        .run("carol", json!({ "review_types": ["logic"] }))
        .await;
    assert_eq!(fields(&review["findings"], "type"), "security");
    assert_eq!(
        review["parts"][0]["messages"][0],
        "A request limited the review to: logic, security."
    );
    site.run("bob", json!({ "blocking": true })).await;
    site.run("carol", json!({})).await;
    assert_eq!(site.status().await, "failure");
    site.run("bob", json!({ "blocking": false })).await;
    assert_eq!(site.status().await, "skipped");

    let old = site.tip("alice", "refs/heads/main").await.unwrap();
    site.commit("main", &[(CONFIG, "review: {blocking: true}")])
        .await;
    site.send("alice", RUN, json!({ "blocking": false }), 422)
        .await;
    let review = site.run("bob", json!({ "review_types": ["logic"] })).await;
    assert_eq!(fields(&review["findings"], "type"), "security");
    // The same head in a pull request that does not block.
    site.git(&["checkout", "-q", &old]).await;
    site.push("old").await;
    site.send(
        "carol",
        "POST /pulls",
        json!({ "title": "Old", "head": "topic", "base": "old" }),
        201,
    )
    .await;
    site.review(2).await;
    assert_eq!(site.status().await, "failure");

    site.dismiss("b.txt", true).await;
    assert_eq!(site.status().await, "success");
    site.wait_for_head(2, &site.commit("topic", &[("crash", "")]).await)
        .await;
    site.review(2).await;
    assert_eq!(site.review(1).await["status"], "partial");
    assert_eq!(site.status().await, "failure");
}

#[tokio::test]
async fn the_status_follows_the_merge_base() {
    let site = Site::start(Config::default()).await;
    let old = site
        .commit("main", &[(CONFIG, "review: {blocking: true}")])
        .await;
    let first = site.commit("topic", &[("b.txt", "UNSAFE")]).await;
    site.open_with(&[("c.txt", "safe")]).await;
    assert_eq!(site.status().await, "failure");
    // Nothing reads the review here, since that would bring it up to date too.
    for (base, expected) in [(first, "success"), (old, "failure")] {
        site.git(&["checkout", "-q", &base]).await;
        site.push("main").await;
        for attempt in 0.. {
            site.forge.run_jobs().await;
            if site.status().await == expected {
                break;
            }
            assert!(attempt < 1200, "the status did not become {expected}");
            tokio::time::sleep(std::time::Duration::from_millis(250)).await;
        }
    }
}

#[tokio::test]
async fn an_unchecked_file_is_in_the_headline_and_fails_a_blocking_review() {
    let site = Site::start(Config::default()).await;
    site.commit("main", &[(CONFIG, "review: {blocking: true}")])
        .await;
    let review = site.open_with(&[("build.sbt", "a")]).await;
    assert_eq!(
        review["summary"],
        "0 errors, 0 warnings, 0 info; 1 file not checked"
    );
    assert_eq!(review["status"], "partial");
    assert_eq!(site.status().await, "failure");
    let (repository, head) = (site.repository().await, review["commit"].as_str().unwrap());
    let pull = site.pulls.find(&repository, 1).await.unwrap().unwrap();
    site.findings
        .accept_unchecked(&site.pulls.tracker, &repository, &pull, head, "Reviewed")
        .await
        .unwrap();
    assert_eq!(site.review(1).await["not_checked"][0]["accepted"], true);
    assert_eq!(site.status().await, "success");
}

#[tokio::test]
async fn the_configuration_is_found_in_any_letter_case() {
    let (site, path) = (
        Site::start(Config::default()).await,
        ".DevFlow/Code-Review.YML",
    );
    site.commit("main", &[(path, "review: {blokking: true}")])
        .await;
    let review = site.open_with(&[("a.py", STYLE)]).await;
    assert_eq!(review["config_errors"][0]["file"], path);
    site.commit("main", &[(".devflow/code-review.yaml", "")])
        .await;
    let review = site.run("carol", json!({})).await;
    assert_eq!(review["config_errors"], json!([]));
}

#[tokio::test]
async fn an_error_in_the_file_never_lifts_a_blocking_review() {
    let site = Site::start(Config::default()).await;
    site.open_with(&[("a.py", STYLE)]).await;
    let strict = "review: {blocking: true, rules: [{name: style, severity: ERROR}]}";
    for (text, status, level) in [
        (
            "review: {blocking: false, typo: avoid blocking calls}\n# blocking: true",
            "",
            "info",
        ),
        ("review: {Blocking: 'true'}", "failure", "info"),
        ("review: {blocking: true}", "success", "info"),
        ("review: {blokking: true}", "failure", "info"),
        (strict, "failure", "error"),
        ("\0", "failure", "error"),
        ("review: [", "failure", "error"),
    ] {
        site.commit("main", &[(CONFIG, text)]).await;
        let review = site.run("carol", json!({})).await;
        assert_eq!(fields(&review["findings"], "severity"), level, "{text}");
        assert_eq!(site.status().await, status, "{text}");
    }
}

#[tokio::test]
async fn a_pull_request_that_repairs_the_file_can_pass() {
    let site = Site::start(Config::default()).await;
    site.commit("main", &[(CONFIG, "review: {blocking: true")])
        .await;
    site.open_with(&[(CONFIG, "review: {blocking: false}")])
        .await;
    assert_eq!(site.status().await, "success");
    site.update(&[("b.txt", "UNSAFE")]).await;
    assert_eq!(site.status().await, "failure");
}
