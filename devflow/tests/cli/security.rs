//! A pull request goes through all scanners, the review and the merge gate of a real server.

use jepsen::harness::{ADMINISTRATOR, Git, Http};
use serde_json::{Value, json};

use crate::support::{Sandbox, wait_for};

const UNSAFE: &str = "from flask import request\n\n\ndef find(db, seen=[]):\n    \
    return db.execute(\"SELECT * FROM users WHERE name = '\" + request.args['name'] + \"'\")\n";

fn advisory() -> Value {
    let ranges =
        json!([{ "type": "ECOSYSTEM", "events": [{ "introduced": "0" }, { "fixed": "2.0" }] }]);
    let affected =
        json!([{ "package": { "ecosystem": "PyPI", "name": "example" }, "ranges": ranges }]);
    json!({ "id": "TEST-1", "modified": "2026-01-01T00:00:00Z", "summary": "A flaw", "affected": affected })
}

#[test]
fn a_critical_finding_blocks_the_merge_until_it_is_fixed() {
    let sandbox = Sandbox::new();
    let line = "serve --data @/data --http localhost:0 --ssh localhost:0";
    let server = sandbox.start(
        line,
        &[
            ("DEVFLOW_SECURITY__PUSH_PROTECTION", "block"),
            ("DEVFLOW_ADVISORIES__MAX_AGE_DAYS", "0"),
        ],
        2,
    );
    let (base, git) = (
        server.listener("http").unwrap(),
        Git::init(sandbox.root().join("app"), false).unwrap(),
    );
    let (http, remote) = (
        Http::new(base),
        Git::url(base, &format!("{ADMINISTRATOR}/app.git")),
    );
    let path = |route: &str| format!("/api/v1/repos/{ADMINISTRATOR}/app/{route}");
    let get = |route: &str| http.call("GET", &path(route), None).unwrap();
    let post = |route: &str, body: Value| http.send("POST", &path(route), Some(&body)).unwrap();
    let push = |file: &str, text: &str| {
        git.commit(file, text).unwrap();
        git.run(&["push", &remote, "HEAD"])
    };
    push("README.md", "# App\n").unwrap();
    http.call("POST", "/api/v1/admin/advisories", Some(&advisory()))
        .unwrap();
    post(
        "branch_protections",
        json!({ "rule_name": "main", "block_on_critical_findings": true }),
    );

    git.run(&["switch", "--quiet", "--create", "search"])
        .unwrap();
    let refusal = push(
        "ci.env",
        &format!("TOKEN=ghp_{}\n", "k7Qm2Zr9Tb4W".repeat(3)),
    )
    .unwrap_err();
    assert!(refusal.to_string().contains("ci.env"), "{refusal}");
    git.run(&["reset", "--quiet", "--hard", "main"]).unwrap();
    push("requirements.txt", "example==1.0\n").unwrap();
    push("app.py", UNSAFE).unwrap();
    post(
        "pulls",
        json!({ "title": "Search", "head": "search", "base": "main" }),
    );
    wait_for("the comments on all findings", || {
        let review = get("pulls/1/ai-review").to_string();
        let has_all = ["TEST-1", "python/sql-injection", "mutable"]
            .iter()
            .all(|text| review.contains(text));
        (has_all && get("pulls/1/reviews")[0]["user"]["login"] == "review[bot]").then_some(())
    });
    let merge = || post("pulls/1/merge", json!({ "Do": "merge" }));
    wait_for("the gate's verdict", || {
        merge()
            .body
            .contains("1 critical security finding")
            .then_some(())
    });

    push("app.py", "def find(db, name):\n    return db.execute('SELECT * FROM users WHERE name = ?', [name])\n").unwrap();
    wait_for("the merge", || (merge().status == 200).then_some(()));
}
