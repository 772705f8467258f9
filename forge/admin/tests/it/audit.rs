//! Searching and exporting the audit log.

use std::collections::BTreeSet;

use domain::audit::Event;
use domain::limits::AUDIT_SCAN_ROWS;
use platform_db::sql;
use platform_testkit::{Browser, Request, TestForge};
use serde_json::{Value, json};

use crate::frontend_admin::harness::{assert_has, call, column, create_acme, get, ok, start};

/// Follows the `next` links, and returns all events and the number of pages.
async fn read_all(forge: &TestForge, user: &str, path: &str) -> (Value, usize) {
    let (mut events, mut pages) = (Vec::new(), 0);
    let mut next = Some(format!("/api/v1{path}"));
    while let Some(path) = next {
        let response = forge.send(Request::get(&path).by(user)).await;
        events.extend(response.json().as_array().unwrap().clone());
        pages += 1;
        let link = response
            .header("link")
            .map(|link| link.split(['<', '>']).nth(1).unwrap());
        next = link.map(|url| url.replace("http://forge.example", ""));
    }
    (events.into(), pages)
}

/// One search per line: user, path, and the targets found.
const SEARCHES: &str = "
root /admin/audit?action=repository.cr acme/shared alice/own bob/other
root /admin/audit?action=Repository.*&actor=ALICE acme/shared alice/own
root /admin/audit?action=repository&owner=acme acme/shared
root /admin/audit?repository=bob/other bob/other
root /admin/audit?q=+B/OTH+&since=2020-01-01 bob/other
root /admin/audit?until=2020-01-01T00:00:00%2B01:00
root /admin/audit?q=%25&action=%00&actor=%00&repository=%00/%00
alice /user/audit?action=repository acme/shared alice/own
alice /user/audit?repository=bob/other
alice /user/audit?owner=bob
alice /user/audit?action=quota alice
alice /user/audit?action=quota&q=127.0.0.1
alice /orgs/acme/audit?action=repository acme/shared
alice /orgs/acme/audit?repository=alice/own
alice /orgs/acme/audit?q=127.0.0.1
";

#[tokio::test]
async fn each_viewer_searches_only_their_part_of_the_log() {
    let forge = start().await;
    create_acme(&forge).await;
    for (user, line, name) in [
        ("alice", "POST /user/repos", "own"),
        ("alice", "POST /orgs/acme/repos", "shared"),
        ("bob", "POST /user/repos", "other"),
    ] {
        ok(&forge, user, line, json!({ "name": name, "private": true })).await;
    }
    let quota = json!({ "git": "1 GB" });
    ok(&forge, "root", "PATCH /admin/quotas/alice", quota).await;
    for line in SEARCHES.trim().lines() {
        let words: Vec<_> = line.split(' ').collect();
        let mut targets = column(&get(&forge, words[0], words[1]).await, "target");
        targets.sort();
        assert_eq!(targets, words[2..], "{line}");
    }
    let address = async |user, path| column(&get(&forge, user, path).await, "address");
    assert_eq!(
        address("root", "/admin/audit?action=quota").await,
        ["127.0.0.1"]
    );
    assert_eq!(address("alice", "/user/audit?action=quota").await, [""]);
    let of_acme = "/orgs/acme/audit?action=repository";
    assert_eq!(address("alice", of_acme).await, [""]);

    // Events outlive their account and repository, and are found by the recorded names.
    ok(
        &forge,
        "root",
        "DELETE /admin/users/bob?purge=true",
        Value::Null,
    )
    .await;
    let events = get(
        &forge,
        "root",
        "/admin/audit?actor=bob&repository=bob/other",
    )
    .await;
    assert_eq!(column(&events, "action"), ["repository.create"]);
}

#[tokio::test]
async fn other_viewers_and_invalid_parameters_are_refused() {
    let forge = start().await;
    create_acme(&forge).await;
    for (user, path, status) in [
        ("alice", "/admin/audit", 403),
        ("alice", "/admin/audit/export", 403),
        ("bob", "/orgs/acme/audit", 403),
        ("carol", "/orgs/acme/audit/export", 403),
        ("root", "/admin/audit?since=yesterday", 422),
        ("root", "/admin/audit?cursor=x", 422),
        ("root", "/admin/audit?owner=nobody", 422),
        ("root", "/admin/audit/export?format=xls", 422),
        (
            "root",
            "/admin/audit?cursor=18446744073709551615-1&limit=99999999999",
            200,
        ),
    ] {
        let response = call(&forge, user, &format!("GET {path}"), Value::Null).await;
        assert_eq!(response.status, status, "{user} {path}");
    }
    let alice = forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let public_only = forge.token(&alice, &["read:user", "public-only"]).await;
    assert_eq!(
        forge
            .send(Request::get("/api/v1/user/audit").token(&public_only))
            .await
            .status,
        403
    );
}

#[tokio::test]
async fn paging_finds_every_match_once_in_a_log_longer_than_one_scan() {
    let forge = start().await;
    let alice = forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let rows = AUDIT_SCAN_ROWS + 2100;
    // Seven events share each millisecond. Alice owns most, and did every 50th.
    let fill = sql!(
        "WITH RECURSIVE n (i) AS (SELECT CAST(1 AS BIGINT) UNION ALL SELECT i + 1 FROM n WHERE i < $1) \
         INSERT INTO audit_events (id, created, action, actor_id, actor_name, sudo_by, address, \
         owner_id, target, details) SELECT i, i / 7, \
         CASE WHEN i % 5000 = 1 THEN 'rare.one' WHEN i % 5000 = 2 THEN 'rare.two' ELSE 'bulk.fill' END, \
         CASE WHEN i % 50 = 0 THEN CAST($2 AS BIGINT) END, '', '', '', \
         CASE WHEN i % 100 > 0 THEN CAST($2 AS BIGINT) END, \
         CASE WHEN i % 1050 = 0 THEN 'needle' ELSE 'hay' END, '{}' FROM n",
        rows,
        alice.id
    );
    forge.forge.db.execute(fill).await.unwrap();
    let ids = |events: &Value| {
        Vec::from_iter(
            events
                .as_array()
                .unwrap()
                .iter()
                .map(|event| event["id"].as_u64().unwrap()),
        )
    };
    let matching = |test: fn(&u64) -> bool| Vec::from_iter((1..=rows as u64).rev().filter(test));
    for (user, path) in [
        ("root", "/admin/audit?q=needle"),
        ("alice", "/user/audit?q=needle"),
    ] {
        let (events, pages) = read_all(&forge, user, path).await;
        assert_eq!(
            (ids(&events), pages),
            (matching(|i| i % 1050 == 0), 2),
            "{path}"
        );
    }
    let (events, pages) = read_all(&forge, "root", "/admin/audit?action=rare&limit=5").await;
    assert_eq!(
        (ids(&events), pages),
        (matching(|i| matches!(i % 5000, 1 | 2)), 2)
    );

    let export = "GET /admin/audit/export?format=jsonl&until=1970-01-01T00:00:00Z";
    let text = call(&forge, "root", export, Value::Null).await.text();
    let lines = text
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    let exported: BTreeSet<u64> = lines.map(|event| event["id"].as_u64().unwrap()).collect();
    assert_eq!((exported.len(), text.lines().count()), (6999, 6999));

    let browser = Browser::sign_in(&forge, "root").await;
    let page = browser.page("/-/admin/audit?q=absent").await;
    assert_has(
        &page,
        &[
            "No match among these events",
            "/-/admin/audit?q=absent&amp;page=",
        ],
    );
}

#[tokio::test]
async fn users_text_stays_text_in_pages_and_csv() {
    let forge = start().await;
    let acme = create_acme(&forge).await;
    let targets = ["=1+1", " @SUM(A1)", "-2", "\tx", "<script>a,\"b\"\n;=c"];
    for target in targets {
        let event = Event::new("test.text", target)
            .owner(acme.owner.id)
            .detail("note", target);
        event.record(&forge.forge.db).await.unwrap();
    }
    let alice = Browser::sign_in(&forge, "alice").await;
    let export = alice
        .get("/org/acme/settings/audit/export?action=test")
        .await;
    assert_eq!(
        export.header("content-disposition"),
        Some("attachment; filename=\"audit-log.csv\"")
    );
    let mut reader = csv::Reader::from_reader(&export.body[..]);
    assert_eq!(&reader.headers().unwrap()[9], "target");
    let cells: BTreeSet<_> = reader
        .records()
        .map(|record| record.unwrap()[9].to_owned())
        .collect();
    assert_eq!(
        cells,
        ["'=1+1", "' @SUM(A1)", "'-2", "'\tx", targets[4]]
            .map(str::to_owned)
            .into()
    );

    let page = alice.page("/org/acme/settings/audit").await;
    assert_has(
        &page,
        &["&lt;script&gt;a,", "audit.export", "query: action=test"],
    );
    assert!(!page.contains("<script>"));
    assert!(
        !alice
            .page("/user/settings/audit")
            .await
            .contains("test.text")
    );
    let invalid = alice.get("/user/settings/audit?repository=%3Cb%3E").await;
    assert_eq!(invalid.status, 422);
    assert_has(
        &invalid.text(),
        &["write it as owner/name", "value=\"&lt;b&gt;\""],
    );
    let carol = Browser::sign_in(&forge, "carol").await;
    for path in [
        "/org/acme/settings/audit",
        "/org/acme/settings/audit/export",
    ] {
        assert_eq!(carol.get(path).await.status, 403);
    }
}
