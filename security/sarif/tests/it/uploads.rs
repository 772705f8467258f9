//! Uploading SARIF, and downloading the report.

use std::io::Write;

use base64::Engine;
use frontend_core::Module;
use platform_db::sql;
use platform_jobs::Job;
use platform_testkit::{Browser, openapi};
use review_findings::{DismissReason, Scope};
use review_sarif::{Config, SarifModule, limits};
use review_testkit::Harness;
use scan_core::{Category, Finding, Severity, TextFile};
use serde_json::{Value, json};

use crate::review_sarif::{MAIN, hit, log, start, summary};

pub(crate) const POST: &str = "POST /code-scanning/sarifs";
pub(crate) const BRANCH: &str = "refs/heads/main";
const SAMPLE: &str = include_str!("sample.sarif");
const CODE: &str = "import a, b\nrun(name)\nlogin('swordfish')\n";

pub(crate) fn body(commit: &str, name: &str, log: &[u8]) -> Value {
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(log).unwrap();
    let sarif = base64::engine::general_purpose::STANDARD.encode(gzip.finish().unwrap());
    json!({ "commit_sha": commit, "ref": name, "sarif": sarif })
}

fn with(mut value: Value, field: &str, content: Value) -> Value {
    value[field] = content;
    value
}

/// Sends an upload and returns its final status.
async fn send(harness: &Harness, body: Value) -> Value {
    let receipt = harness.send("bob", POST, body, 202).await.json();
    let path = format!("/code-scanning/sarifs/{}", receipt["id"].as_str().unwrap());
    assert!(receipt["url"].as_str().unwrap().ends_with(&path));
    harness.forge.run_jobs().await;
    let status = harness.get(&path).await;
    assert_ne!(status["processing_status"], "pending");
    status
}

async fn upload(harness: &Harness, commit: &str, name: &str, log: Value) -> Value {
    send(harness, body(commit, name, log.to_string().as_bytes())).await
}

fn lockfile(packages: &[&str]) -> String {
    let entry = |name| {
        format!(
            "[[package]]\nname = \"{name}\"\nversion = \"1.0.0\"\nsource = \"registry+https://github.com/rust-lang/crates.io-index\"\n"
        )
    };
    packages.iter().map(entry).collect()
}

#[tokio::test]
async fn results_become_findings() {
    let harness = start(Config::default()).await;
    let commit = harness.commit("main", &[("my src/a.py", CODE)]).await;
    let saved = format!("\u{feff}{}", SAMPLE.replace('\n', "\r\n"));
    let utf16 = Vec::from_iter(saved.encode_utf16().flat_map(u16::to_le_bytes));
    for bytes in [SAMPLE.as_bytes(), saved.as_bytes(), &utf16] {
        let status = send(&harness, body(&commit, BRANCH, bytes)).await;
        assert_eq!(
            status["warnings"],
            json!(["Results that name no file of the commit: 1."])
        );
        let expected = "password my src/a.py:3,sql my src/a.py:2,top README.md:0,unused my src/a.py:1,\
                        unused my src/a.py:1,vendored node_modules/README.md:0";
        assert_eq!(
            summary(&harness, MAIN).await.join(",").replace("open ", ""),
            expected
        );
    }
    let stored = harness.stored(MAIN).await;
    assert!(!format!("{stored:?}").contains("swordfish"));
    let (sql, secret) = (&stored[0], &stored[2]);
    assert_eq!(
        (sql.severity, secret.category, stored[5].severity),
        (Severity::Critical, Category::Secret, Severity::Low)
    );
    assert_eq!(
        [
            &sql.title,
            &sql.description,
            &sql.remediation,
            &sql.sources[0]
        ],
        [
            "SQL injection",
            "name reaches a query {here}",
            "Bind parameters.",
            "sarif:lint/backend"
        ]
    );
    let mut ours = Finding::new("ours", Category::Code, Severity::High, "")
        .at(&TextFile::new("my src/a.py", CODE), 2);
    ours.cwe = Some(89);
    assert_eq!(sql.fingerprint, ours.fingerprint());
}

#[tokio::test]
async fn the_report_has_open_and_dismissed_findings() {
    let harness = start(Config::default()).await;
    let commit = harness.commit("main", &[("my src/a.py", CODE)]).await;
    send(&harness, body(&commit, BRANCH, SAMPLE.as_bytes())).await;
    let sql = &harness.stored(MAIN).await[0];
    let (repository, dismissal) = (
        harness.repository().await,
        Some((DismissReason::WontFix, "later")),
    );
    harness
        .findings
        .set_dismissal(&repository, sql, repository.owner.id, dismissal)
        .await
        .unwrap();
    let report = harness.get("/security/report.sarif").await;
    let (rule, result) = (
        &report["runs"][0]["tool"]["driver"]["rules"][1],
        &report["runs"][0]["results"][0],
    );
    assert_eq!(
        rule["properties"]["tags"],
        json!(["security", "code", "external/cwe/cwe-089"])
    );
    assert_eq!(
        result["suppressions"][0]["justification"],
        "won't fix\nlater"
    );
    assert_eq!(result["partialFingerprints"]["devflow/v1"], sql.fingerprint);
    if let Some(path) = std::env::var_os("SARIF_REPORT") {
        std::fs::write(path, report.to_string()).unwrap();
    }
    let page = "/alice/project/security/report.sarif";
    assert_eq!(
        Browser::sign_in(&harness.forge, "bob")
            .await
            .get(page)
            .await
            .json(),
        report
    );
    assert_eq!(
        Browser::sign_in(&harness.forge, "carol")
            .await
            .get(page)
            .await
            .status,
        403
    );
    // Read again, the report has the same findings, including the dismissed one.
    upload(&harness, &commit, BRANCH, report).await;
    let counts = harness
        .stored(MAIN)
        .await
        .into_iter()
        .map(|it| it.sources.len());
    assert_eq!(Vec::from_iter(counts), [2; 6]);
}

#[tokio::test]
async fn dependency_scanners_share_a_finding() {
    let harness = start(Config::default()).await;
    let old = harness
        .commit("main", &[("Cargo.lock", &lockfile(&["Old_Crate"]))])
        .await;
    for (tool, rule, uri, text) in [
        (
            "Trivy",
            "CVE-2020-1234",
            "Cargo.lock",
            "Package: old-crate\nInstalled Version: 1.0.0\nFixed Version: 1.0.1",
        ),
        (
            "osv-scanner",
            "RUSTSEC-2020-1",
            "file:///src/Cargo.lock",
            "Package 'Old_Crate@1.0.0' is vulnerable to 'RUSTSEC-2020-1' (also known as 'GHSA-2222-3333-4444', 'CVE-2020-1234').",
        ),
        (
            "grype",
            "CVE-2020-1234-Old_Crate",
            "/Cargo.lock",
            "A low vulnerability in rust-crate package: Old_Crate, version 1.0.0 was found at: /Cargo.lock",
        ),
    ] {
        upload(
            &harness,
            &old,
            BRANCH,
            log(tool, &[hit(rule, uri, 1, text)]),
        )
        .await;
    }
    let [found] = &harness.stored(MAIN).await[..] else {
        panic!("not one finding")
    };
    let mut ours = Finding::new("ours", Category::Dependency, Severity::High, "");
    (ours.path, ours.anchor, ours.advisory) = (
        "Cargo.lock".into(),
        "old_crate@1.0.0".into(),
        Some("CVE-2020-1234".into()),
    );
    assert_eq!(
        (&found.fingerprint, found.sources.len(), found.line),
        (&ours.fingerprint(), 3, 3)
    );
    assert_eq!(found.remediation, "Upgrade old-crate to 1.0.1.");
}

#[tokio::test]
async fn only_a_newer_and_finished_analysis_fixes_findings() {
    let harness = start(Config::default()).await;
    let old = harness.commit("main", &[]).await;
    let state = async || summary(&harness, MAIN).await.concat();
    let one = log("lint", &[hit("r", "C:\\work\\README.md", 1, "text")]);
    upload(&harness, &old, BRANCH, one.clone()).await;
    let new = harness.commit("main", &[("README.md", "# Fixed\n")]).await;
    let mut failed = log("lint", &[]);
    failed["runs"][0]["invocations"] = json!([{ "executionSuccessful": false }]);
    upload(&harness, &new, BRANCH, failed).await;
    assert_eq!(state().await, "open r README.md:1");
    let at = |log: &Value, time| {
        with(
            body(&new, BRANCH, log.to_string().as_bytes()),
            "started_at",
            json!(time),
        )
    };
    send(
        &harness,
        with(
            at(&log("other", &[]), "2026-01-02T00:00:00Z"),
            "tool_name",
            json!("lint"),
        ),
    )
    .await;
    for late in [
        body(&old, BRANCH, one.to_string().as_bytes()),
        at(&one, "2026-01-01T00:00:00Z"),
    ] {
        assert!(
            send(&harness, late).await["warnings"][0]
                .to_string()
                .contains("newer commit")
        );
        assert_eq!(state().await, "fixed r README.md:1");
    }
    // A scan of the history names the lines of an earlier commit.
    let leak = with(
        hit("key", "README.md", 1, "x"),
        "partialFingerprints",
        json!({ "commitSha": old }),
    );
    upload(&harness, &new, BRANCH, log("gitleaks", &[leak])).await;
    let found = &harness.stored(MAIN).await[0];
    assert_eq!(
        (found.category, &found.commit_sha),
        (Category::Secret, &old)
    );
    let removal = "DELETE /code-scanning/analyses?source=sarif:gitleaks";
    for (user, status) in [("carol", 403), ("bob", 204), ("bob", 404)] {
        harness.call(user, removal, status).await;
    }
    assert!(!state().await.contains("open"));
}

#[tokio::test]
async fn a_pull_request_gets_only_the_results_of_its_changes() {
    let harness = start(Config::default()).await;
    let (before, after) = (lockfile(&["a"]), lockfile(&["a", "b"]));
    harness
        .commit("main", &[("a.py", "1\n2\n3\n4\n"), ("Cargo.lock", &before)])
        .await;
    let head = harness
        .commit(
            "topic",
            &[("a.py", "1\n2\n3\n4\nnew\n"), ("Cargo.lock", &after)],
        )
        .await;
    let base = harness.commit("main", &[("a.py", "0\n1\n2\n3\n4\n")]).await;
    let scope = Scope::Pull(harness.open("bob", "topic").await);
    harness.wait_for_head(1, &head).await;
    let merge = harness.tip("alice", "refs/pull/1/merge").await.unwrap();
    let package = |name| {
        hit(
            "CVE-2020-1234",
            "Cargo.lock",
            1,
            &format!("Package: {name}\nInstalled Version: 1.0.0"),
        )
    };
    for (commit, name, line) in [
        (&merge, "refs/pull/1/merge", 6),
        (&head, "refs/pull/1/head", 5),
        (&head, "refs/heads/topic", 5),
    ] {
        let results = [
            hit("new", "a.py", line, "x"),
            hit("old", "a.py", line - 1, "x"),
            hit("other", "README.md", 1, "x"),
            package("a"),
            package("b"),
        ];
        upload(&harness, commit, name, log("lint", &results)).await;
        assert_eq!(
            summary(&harness, scope).await,
            ["open CVE-2020-1234 Cargo.lock:7", "open new a.py:5"]
        );
        assert!(
            harness
                .stored(scope)
                .await
                .iter()
                .all(|it| it.commit_sha == head)
        );
    }
    let empty = log("lint", &[]);
    for (commit, name) in [(&base, "refs/pull/1/head"), (&head, BRANCH)] {
        let refusal = harness
            .send(
                "bob",
                POST,
                body(commit, name, empty.to_string().as_bytes()),
                422,
            )
            .await;
        assert!(refusal.message().contains("is not on"));
    }
    let next = harness.commit("topic", &[("b.py", "")]).await;
    for (commit, state) in [(&head, "open"), (&next, "fixed")] {
        upload(&harness, commit, "refs/pull/1/head", empty.clone()).await;
        assert_eq!(
            summary(&harness, scope).await[1],
            format!("{state} new a.py:5")
        );
    }
    assert!(harness.stored(MAIN).await.is_empty());
}

#[tokio::test]
async fn bad_uploads_are_refused() {
    let harness = start(Config::default()).await;
    let commit = harness.commit("main", &[]).await;
    let of = |log: Value| body(&commit, BRANCH, log.to_string().as_bytes());
    let runs = |count, tool: &str| {
        let run = |index| json!({ "tool": { "driver": { "name": format!("{tool}{index}") } }, "results": [] });
        of(json!({ "version": "2.1.0", "runs": Vec::from_iter((0..count).map(run)) }))
    };
    let set = |field, value| with(of(log("lint", &[json!({ "ruleId": "r" })])), field, value);
    for (body, status, cause) in [
        (set("sarif", json!("?")), 400, "not Base64"),
        (set("sarif", json!("e30gICAgICAgICAgICAg")), 400, "not gzip"),
        (
            set("validate", json!(true)),
            400,
            "results[0] has no message",
        ),
        (set("tool_name", json!("a\0")), 400, "tool name"),
        (set("ref", json!("refs/tags/v1")), 422, "`ref` must be"),
        (set("ref", json!("refs/pull/9/head")), 422, "`ref` must be"),
        (set("commit_sha", json!("main")), 422, "`commit_sha`"),
        (set("commit_sha", json!("1".repeat(40))), 422, "is not on"),
        (set("started_at", json!("today")), 422, "`started_at`"),
        (body(&commit, BRANCH, b"{\n["), 400, "line 2"),
        (of(json!({ "version": "1.0.0" })), 400, "2.1.0"),
        (
            of(log("lint", &[json!({ "level": 1 })])),
            400,
            "runs[0].results[0].level",
        ),
        (runs(0, "a"), 400, "no runs"),
        (runs(21, "a"), 413, "20 runs"),
        (
            of(log("lint", &vec![json!({}); limits::RESULTS + 1])),
            413,
            "25000 results",
        ),
        (
            body(&commit, BRANCH, &vec![b','; limits::LOG_VALUES + 1]),
            413,
            "values",
        ),
        (
            body(&commit, BRANCH, &vec![0; limits::LOG_BYTES + 1]),
            413,
            "bytes",
        ),
    ] {
        let message = harness.send("bob", POST, body, status).await.message();
        assert!(message.contains(cause), "{message}");
    }
    for (tool, status) in [("a", "complete"), ("b", "complete"), ("c", "failed")] {
        let result = send(&harness, runs(20, tool)).await;
        assert_eq!(result["processing_status"], status);
        assert_eq!(
            result["errors"].to_string().contains("at most 50"),
            status == "failed"
        );
    }
    let count = sql!("SELECT count(*) FROM blob_references WHERE kind = 'sarif'");
    assert_eq!(
        harness.findings.db.fetch_one::<u64>(count).await.unwrap(),
        0
    );
    assert!(
        openapi::check(&harness.forge)
            .await
            .contains(&"repoUploadSarif".to_owned())
    );
}

#[tokio::test]
async fn uploads_expire_and_are_purged() {
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Expire {}
    impl Job for Expire {
        const NAME: &'static str = "sarif.expire";
    }
    let harness = start(Config::default()).await;
    let (db, commit) = (&harness.findings.db, harness.commit("main", &[]).await);
    for tool in ["old", "new"] {
        upload(&harness, &commit, BRANCH, log(tool, &[])).await;
    }
    let age = sql!("UPDATE security_sarif_uploads SET created_at = 1 WHERE sources = 'sarif:old'");
    let mut batch = platform_db::Batch::from(age);
    Expire {}.enqueue(db, &mut batch).unwrap();
    db.execute(batch).await.unwrap();
    harness.forge.run_jobs().await;
    let query = || db.fetch_all::<String>(sql!("SELECT sources FROM security_sarif_uploads"));
    assert_eq!(query().await.unwrap(), ["sarif:new"]);
    let steps = SarifModule::new(&harness.findings, &harness.pulls).purge_steps();
    steps[0].purge(&harness.repository().await).await.unwrap();
    assert!(query().await.unwrap().is_empty());
}
