//! The REST routes and the report.

use domain::organizations::NewOrganization;
use domain::permissions::{AccessLevel, Rights};
use domain::tokens::JobGrant;
use frontend_core::time::day;
use platform_db::sql;
use platform_testkit::api::{call, listed, request, send};
use platform_testkit::{Browser, openapi};
use review_testkit::Harness;
use scan_core::{Category, Severity};
use serde_json::{Value, json};

use crate::review_dashboard::{finding, populate, record, start};

#[tokio::test]
async fn findings_are_filtered_dismissed_and_exported_by_those_who_may() {
    let harness = start().await;
    let [sql, _, _, naming] = populate(&harness).await;
    let (forge, root) = (&harness.forge, "/repos/alice/project/security");
    let (own, edit) = (
        format!("/findings/{sql}"),
        format!("PATCH /security/findings/{sql}"),
    );
    #[rustfmt::skip]
    let requests = [
        ("", "GET /findings", 401), ("carol", "GET /findings", 403), ("carol", "GET /summary", 403),
        ("carol", "GET /scans", 403), ("carol", "GET /report.csv", 403), ("carol", "POST /scans?pull=1", 403),
        ("carol", &format!("GET {own}"), 404), ("", &format!("GET /findings/{naming}"), 200),
        ("carol", &format!("PATCH /findings/{naming}"), 403), ("carol", "GET /findings?pull=1", 200),
        ("bob", "GET /findings?pull=9", 404), ("bob", "GET /findings?severity=huge", 422),
        ("bob", "GET /findings/x", 404), ("bob", "GET /findings?source=%00", 200), ("bob", "GET /settings", 403),
    ];
    for (user, line, status) in requests {
        let line = line.replacen(' ', " /security", 1);
        harness.call(user, &line, status).await;
    }
    #[rustfmt::skip]
    let edits = [
        (json!({"state": "dismissed"}), 422), (json!({"state": "fixed"}), 422),
        (json!({"false_positive": true, "dismissed_comment": "\0"}), 422),
        (json!({"state": "dismissed", "dismissed_reason": "won't fix"}), 200), (json!({"state": "open"}), 200),
        (json!({"false_positive": true, "dismissed_comment": "@a \"b\""}), 200),
    ];
    for (body, status) in edits {
        harness.send("bob", &edit, body, status).await;
    }
    #[rustfmt::skip]
    let lists = [
        ("", "=SQL <i> Token Hash"), ("state=open", "Token Hash"), ("severity=LOW", "Hash"), ("pull=1", "Naming"),
        ("category=secret&source=tool", "Token"), ("source=too", ""),
    ];
    for (query, titles) in lists {
        let path = format!("{root}/findings?{query}");
        assert_eq!(listed(forge, "bob", &path, "title").await, titles);
    }
    let report = harness.call("bob", "GET /security/report.csv", 200).await;
    #[rustfmt::skip]
    let parts = [
        r#""dismissed","critical","code","'=SQL <i>","'=SQL <i>","CWE-89","CVE-2026-1","app.py","2","tool""#,
        r#""bob","false positive","'@a ""b""","","Use parameters.","http://forge.example/alice/project/"#,
    ];
    assert!(parts.iter().all(|it| report.text().contains(it)));

    let scan = harness.get("/security/scans?pull=1").await[0].take();
    assert_eq!(scan["skipped"], json!(["logo.png: binary"]));
    let (line, commit) = ("POST /security/scans", scan["commit_sha"].as_str().unwrap());
    harness.send("bob", line, json!({"pull": 1}), 202).await;
    harness.wait_for_scan(1.into(), commit).await;
    let again = harness.get("/security/scans?pull=1").await;
    assert_ne!(again[0]["warnings"], scan["warnings"]);

    let (archive, alice) = (
        json!({"archived": true}),
        forge.forge.accounts.by_name("alice").await,
    );
    harness.send("alice", "PATCH ", archive, 200).await;
    harness.send("bob", &edit, json!({}), 423).await;
    for (scopes, status) in [("read:repository", 200), ("all public-only", 403)] {
        let scopes = Vec::from_iter(scopes.split(' '));
        let token = forge
            .token(alice.as_ref().unwrap().as_ref().unwrap(), &scopes)
            .await;
        let request = request("", &format!("GET {root}/summary")).token(&token);
        assert_eq!(forge.send(request).await.status, status);
    }
}

#[tokio::test]
async fn the_token_of_a_job_changes_nothing() {
    let harness = start().await;
    let [sql, _, _, naming] = populate(&harness).await;
    let (forge, repository) = (&harness.forge.forge, harness.repository().await);
    let grant = JobGrant {
        repository: repository.key,
        owner: repository.owner.id,
        rights: Rights::of(AccessLevel::Write),
        may_set_statuses: true,
        may_upload_findings: true,
    };
    let expires = forge.db.now().plus(std::time::Duration::from_secs(86_400));
    let (token, statements) = forge.tokens.create_for_job(1, grant, expires);
    forge.db.execute(statements.to_vec()).await.unwrap();
    #[rustfmt::skip]
    let requests = [
        ("GET /findings", 200), (&format!("PATCH /findings/{sql}"), 403), (&format!("PATCH /findings/{naming}"), 403),
        ("POST /scans", 403), ("GET /settings", 403), ("PATCH /settings", 403),
    ];
    for (line, status) in requests {
        let line = line.replacen(' ', " /repos/alice/project/security", 1);
        let request = request("", &line).token(token.reveal());
        let request = request.json(&json!({"false_positive": true}));
        assert_eq!(harness.forge.send(request).await.status, status, "{line}");
    }
}

/// Creates the organisation `acme`. bob may write to `app`, which has three open and two fixed findings, and
/// may only read `big`. A third repository is deleted.
async fn create_organization(harness: &Harness) {
    let forge = &harness.forge;
    let new = NewOrganization {
        name: "acme",
        ..NewOrganization::default()
    };
    let alice = forge.forge.accounts.by_name("alice").await.unwrap();
    let created = forge
        .forge
        .organizations
        .create(alice.as_ref().unwrap(), new);
    created.await.unwrap();
    let bob = forge.forge.accounts.by_name("bob").await.unwrap().unwrap();
    let high = |index| finding(&format!("f{index}"), Category::Code, Severity::High, "a");
    let (findings, repositories) = (
        Vec::from_iter((0..250).map(high)),
        &forge.forge.repositories,
    );
    for (name, count) in [("app", 5), ("big", 250), ("old", 1)] {
        let new = json!({"name": name, "auto_init": true});
        send(forge, "alice", "POST /orgs/acme/repos", new, 201).await;
        record(harness, &format!("acme/{name}"), 0, &findings[..count]).await;
        let repository = repositories.find("acme", name).await.unwrap().unwrap();
        let level = if name == "big" {
            AccessLevel::Read
        } else {
            AccessLevel::Write
        };
        repositories
            .put_collaborator(&repository, &bob, level)
            .await
            .unwrap();
    }
    call(forge, "alice", "DELETE /repos/acme/old", 204).await;
    record(harness, "acme/app", 0, &findings[..3]).await;
}

#[tokio::test]
async fn an_organisation_counts_the_repositories_that_the_viewer_may_write() {
    let harness = start().await;
    let (forge, db) = (&harness.forge, &harness.findings.db);
    create_organization(&harness).await;
    // All were found 20 days ago, except for `f0`. In `app`, `f3` and `f4` were fixed after 2 and 5 days.
    let now = db.now().millis();
    let ago = |days: u64| now - days * 86_400_000;
    let update = "UPDATE security_findings SET created_at = CASE WHEN rule = 'f0' THEN $1 ELSE $2 END, \
        resolved_at = CASE WHEN resolved_at IS NULL THEN NULL WHEN rule = 'f3' THEN $3 ELSE $4 END";
    let update = sql!(update, ago(200), ago(20), ago(18), ago(15));
    db.execute(update).await.unwrap();
    let get =
        async |user, path| call(forge, user, &format!("GET /orgs/acme/security/{path}"), 200).await;
    let id = get("bob", "findings?state=open").await.json()[0]["id"].take();
    let line = format!("PATCH /repos/acme/app/security/findings/{id}");
    send(forge, "bob", &line, json!({"false_positive": true}), 200).await;

    let summary = get("bob", "summary").await.json();
    let trend = summary["trend"].as_array().unwrap();
    for (days, expected) in [
        (21, [1, 0, 0]),
        (20, [5, 4, 0]),
        (18, [4, 0, 1]),
        (1, [3, 0, 0]),
    ] {
        let date = day(ago(days) as i64 / 1000);
        let found = trend.iter().find(|it| it["date"] == *date).unwrap();
        assert_eq!(
            ["open", "new", "fixed"].map(|key| &found[key]),
            expected.map(Value::from).each_ref()
        );
    }
    assert_eq!((trend.len(), &trend[89]["open"]), (90, &json!(2)));
    assert_eq!(summary["open_by_category"], json!({"code": 2}));
    assert_eq!(summary["median_seconds_to_fix"], 7 * 43_200);
    for (user, count) in [("alice", 255), ("bob", 5), ("carol", 0)] {
        let (list, report) = (get(user, "findings").await, get(user, "report.csv").await);
        assert_eq!(list.header("x-total-count"), Some(&*count.to_string()));
        assert_eq!(report.text().lines().count(), count + 1);
        let browser = Browser::sign_in(forge, user).await;
        let page = browser.page("/acme/-/security").await;
        let [big, app] = ["big", "app"].map(|name| page.find(&format!("/acme/{name}/security")));
        assert_eq!((big.is_some(), big < app), (count > 5, count > 0), "{user}");
        let page = browser.page("/acme/-/security/findings?state=fixed").await;
        assert_eq!(page.contains("acme/app"), count > 0);
    }
}

#[tokio::test]
async fn settings_are_validated_and_null_inherits() {
    let harness = start().await;
    let (forge, line) = (&harness.forge, "PATCH /security/settings");
    let of_owner = json!({"push_protection": "block", "denied_licenses": ["gpl-3.0-only"]});
    send(
        forge,
        "alice",
        "PATCH /user/security/settings",
        of_owner,
        200,
    )
    .await;
    let own =
        json!({"push_protection": "off", "scanning": false, "allowed_licenses": ["MIT", "mit"]});
    harness.send("bob", line, own.clone(), 403).await;
    harness.send("alice", line, own, 200).await;
    harness.call("alice", "POST /security/scans", 422).await;
    #[rustfmt::skip]
    let refused = [
        (json!({"scanning": true, "denied_licenses": ["Mine"]}), "\"Mine\" is not an SPDX"),
        (json!({"secret_patterns": [{"name": "A", "pattern": "("}]}), "unclosed group"),
        (json!({"secret_allowed_paths": ["!a"]}), "`secret_allowed_paths`: the path"),
        (json!({"denied_licenses": ["MIT"]}), "MIT is also allowed"),
        (json!({"push_protection": "maybe"}), "`push_protection`"), (json!({"scaning": true}), "not a setting"),
    ];
    for (body, cause) in refused {
        let message = harness.send("alice", line, body, 422).await.message();
        assert!(message.contains(cause), "{message}");
    }
    let saved = harness.send("alice", line, json!({"push_protection": null}), 200);
    let expected = json!({
        "push_protection": null, "scanning": false, "allowed_licenses": ["MIT"], "denied_licenses": null,
        "dependency_updates": null, "version_updates": null, "stand_in_scanners": null, "secret_patterns": null, "secret_allowed_paths": null,
        "unchecked_files": null, "unrated_severity": null,
        "inherited": {
            "push_protection": "block", "scanning": true, "allowed_licenses": [], "denied_licenses": ["GPL-3.0-only"],
            "dependency_updates": false, "version_updates": false, "stand_in_scanners": false, "unchecked_files": "block", "unrated_severity": "medium",
            "secret_patterns": [], "secret_allowed_paths": [],
        },
    });
    assert_eq!(saved.await.json(), expected);

    let (alice, path) = (
        Browser::sign_in(forge, "alice").await,
        "/alice/project/settings/security_analysis",
    );
    assert!(alice.page(path).await.contains("Inherit (refuse the push)"));
    let refused = alice
        .submit(path, path, &[("denied_licenses", "Mine")])
        .await;
    assert!(refused.status == 422 && refused.text().contains(r#"value="Mine""#));
    let changes = [("scanning", ""), ("denied_licenses", "-")];
    alice
        .follow(&alice.submit(path, path, &changes).await)
        .await;
    let policy = harness
        .findings
        .policy(&harness.repository().await)
        .await
        .unwrap();
    assert!(
        policy.scanning && policy.denied_licenses.is_empty() && policy.allowed_licenses == ["MIT"]
    );
    let page = alice.page("/user/settings/security_analysis").await;
    assert!(page.contains(r#"value="GPL-3.0-only""#));
    let operations = openapi::check(forge).await;
    assert!(operations.iter().any(|id| id == "orgEditSecuritySettings"));
}

#[tokio::test]
async fn secret_rules_are_edited_as_lines() {
    let (harness, path) = (start().await, "/alice/project/settings/security_analysis");
    let alice = Browser::sign_in(&harness.forge, "alice").await;
    let refused = alice
        .submit(path, path, &[("secret_patterns", "A = a_1\r\nb_2")])
        .await;
    assert!(refused.status == 422 && refused.text().contains("2: expected NAME = PATTERN"));
    let lines = [
        ("secret_patterns", "\u{feff}A = a=1\r\n\r\nB [low] = b_2"),
        ("secret_allowed_paths", "my keys/\r\n"),
    ];
    alice.follow(&alice.submit(path, path, &lines).await).await;
    assert!(
        alice
            .page(path)
            .await
            .contains("A [high] = a=1\nB [low] = b_2")
    );
    let saved = harness.call("alice", "GET /security/settings", 200).await;
    assert_eq!(saved.json()["secret_allowed_paths"], json!(["my keys/"]));
}
