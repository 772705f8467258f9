//! Imports and syncs.

use frontend_core::Module;
use platform_db::sql;
use platform_testkit::{Browser, Response, TestForge, api};
use review_dependencies::{Advisories, Config};
use scan_core::SkipReason;
use scan_dependencies::Package;
use serde_json::{Value, json};

use crate::review_dependencies::{archive, record, serve, start, wait_until};

const PAGE: &str = "/-/admin/advisories";

async fn count(advisories: &Advisories, ecosystem: &str, name: &str) -> usize {
    let [ecosystem, name, version] = [ecosystem, name, "1.0.0"].map(str::to_owned);
    let package = Package {
        ecosystem,
        name,
        version,
        line: 0,
    };
    advisories.matches(&[package]).await.unwrap()[0].len()
}

async fn send(forge: &TestForge, user: &str, body: &[u8]) -> Response {
    let request = api::request(user, "POST /admin/advisories");
    forge.send(request.body("application/zip", body)).await
}

async fn import(forge: &TestForge, body: &[u8]) -> [u64; 3] {
    let outcome = send(forge, "admin", body).await.json();
    ["changed", "unchanged", "invalid"].map(|key| outcome[key].as_u64().unwrap())
}

#[tokio::test]
async fn imports_store_changed_records_and_name_bad_ones() {
    let (harness, advisories) = start(json!({})).await;
    let forge = &harness.forge;
    forge.account("admin", true).await;
    let one = record("X-1", ("npm", "a"), ["0", "2.0.0"]);
    assert_eq!(
        send(forge, "alice", one.to_string().as_bytes())
            .await
            .status,
        403
    );
    for (body, cause) in [
        ("", "JSON"),
        ("[{", "line 1"),
        ("PK..", "damaged"),
        ("[]", "no valid"),
        ("{}", "`id`"),
    ] {
        let response = send(forge, "admin", body.as_bytes()).await;
        assert!(
            response.status == 422 && response.message().contains(cause),
            "{}",
            response.text()
        );
    }
    assert_eq!(advisories.revision().await.unwrap(), "");

    // More advisories than one query reads, and one without a release.
    let mut many = Vec::from_iter(
        (0..2010).map(|it| record(&format!("D-{it}"), ("Debian:12", "linux"), ["0", "2"])),
    );
    many.extend([
        record("D-all", ("Debian", "linux"), ["0", "2"]),
        one.clone(),
        one.clone(),
    ]);
    many.push(json!({"id": "BAD-1", "affected": 1}));
    assert_eq!(import(forge, &archive(&many)).await, [2012, 1, 1]);
    assert_eq!(count(&advisories, "Debian:12", "linux").await, 2011);
    assert!(
        advisories.has_ecosystem("Debian:13").await.unwrap()
            && !advisories.has_ecosystem("Go").await.unwrap()
    );
    let status = api::call(forge, "admin", "GET /admin/advisories", 200)
        .await
        .json();
    assert_eq!(status["entries"], json!({"Debian": 2011, "npm": 1}));
    let named = &status["sources"][0]["last_import"]["invalid_records"];
    assert_eq!(
        *named,
        json!(["2013.json: BAD-1: `affected` is not a list"])
    );
    check_updates(forge, &advisories, one).await;
}

async fn check_updates(forge: &TestForge, advisories: &Advisories, mut one: Value) {
    let revision = advisories.revision().await.unwrap();
    let utf16 = Vec::from_iter(
        format!("\u{feff}[{one},\r\n7]")
            .encode_utf16()
            .flat_map(u16::to_le_bytes),
    );
    assert_eq!(import(forge, &utf16).await, [0, 1, 1]);
    (one["withdrawn"], one["modified"]) =
        (json!("2024-01-01T00:00:00Z"), json!("2024-01-01T00:00:00Z"));
    assert_eq!(
        import(forge, one.to_string().as_bytes()).await,
        [0, 1, 0],
        "an older record is ignored"
    );
    assert_eq!(advisories.revision().await.unwrap(), revision);

    one["modified"] = json!("2025-02-01T00:00:00Z");
    let browser = Browser::sign_in(forge, "admin").await;
    let response = browser
        .upload(
            PAGE,
            PAGE,
            &[],
            &[("file", "a.json", one.to_string().as_bytes())],
        )
        .await;
    assert!(
        browser
            .follow(&response)
            .await
            .contains("imported: 1 changed")
    );
    assert_eq!(count(advisories, "npm", "a").await, 0);
    assert_ne!(advisories.revision().await.unwrap(), revision);
    let refused = browser
        .upload(PAGE, PAGE, &[], &[("file", "a.json", b"text")])
        .await;
    assert!(refused.status == 422 && refused.text().contains("neither zip nor JSON"));
    assert!(
        Browser::sign_in(forge, "alice")
            .await
            .get(PAGE)
            .await
            .status
            >= 403
    );
}

#[tokio::test]
async fn invalid_addresses_are_refused() {
    for bad in [
        json!({"urls": ["ftp://a"]}),
        json!({"urls": ["https://a:b@c"]}),
        json!({"registries": {"cpan": "https://a"}}),
    ] {
        assert!(serde_json::from_value::<Config>(bad).is_err());
    }
}

#[tokio::test]
async fn a_sync_works_in_rounds_then_fetches_only_changes_and_shows_its_errors() {
    let (base, mock) = serve().await;
    let records =
        Vec::from_iter((0..400).map(|it| record(&format!("X-{it}"), ("npm", "a"), ["0", "2.0.0"])));
    let publish = |records: &[Value]| {
        mock.lock()
            .unwrap()
            .files
            .insert("/all.zip".into(), archive(records))
    };
    publish(&records[1..]);
    let urls = [
        format!("{base}/missing.zip?key=hidden"),
        format!("{base}/all.zip"),
    ];
    let (harness, advisories) = start(json!({"urls": urls, "records_per_round": 300})).await;
    harness.forge.account("admin", true).await;
    let browser = Browser::sign_in(&harness.forge, "admin").await;
    // A request during a sync does not start another, so it is repeated.
    let sync_until = async |condition: &dyn Fn(&str) -> bool| {
        wait_until(&harness, async || {
            browser.post(&format!("{PAGE}/sync"), &[]).await;
            condition(&browser.page(PAGE).await)
        })
        .await;
    };
    sync_until(&|_| {
        mock.lock()
            .unwrap()
            .log
            .iter()
            .any(|it| it == "304 /all.zip")
    })
    .await;
    let page = browser.page(PAGE).await;
    assert!(
        page.contains("99 changed, 300 unchanged")
            && page.contains("404 Not Found")
            && !page.contains("key=")
    );
    assert_eq!(count(&advisories, "npm", "a").await, 399);
    wait_until(&harness, async || {
        !advisories.revision().await.unwrap().is_empty()
    })
    .await;
    publish(&records);
    sync_until(&|page| page.contains("1 changed, 399 unchanged")).await;

    // The archive stays as it is, so the new record can only come through the list of changes.
    let mut added = record("X-new", ("npm", "a"), ["0", "2.0.0"]);
    added["modified"] = json!("2090-01-01T00:00:00.5Z");
    let list = "2090-01-01T00:00:00.5Z,X-new\r\n1999-01-01T00:00:00Z,X-old\r\n";
    mock.lock().unwrap().files.extend([
        ("/X-new.json".into(), added.to_string().into()),
        ("/modified_id.csv".into(), list.into()),
    ]);
    sync_until(&|page| page.contains("0 changed, 1 unchanged")).await;
    assert_eq!(count(&advisories, "npm", "a").await, 401);
    assert_eq!(
        mock.lock()
            .unwrap()
            .log
            .iter()
            .filter(|it| it.ends_with(".json"))
            .count(),
        1
    );
}

#[tokio::test]
async fn files_are_unchecked_until_the_osv_switch_brings_fresh_advisories() {
    let (base, mock) = serve().await;
    let own = record("X-1", ("PyPI", "a"), ["0", "2.0.0"]);
    let mut shared = record("X-2", ("npm", "a"), ["0", "2.0.0"]);
    shared["affected"] = json!([shared["affected"][0], own["affected"][0]]);
    mock.lock()
        .unwrap()
        .files
        .insert("/PyPI/all.zip".into(), archive(&[own, shared]));
    let (harness, advisories) =
        start(json!({"osv_url": base, "osv_ecosystems": ["PyPI", "Red Hat"]})).await;
    let (forge, key) = (&harness.forge, harness.repository().await.key);
    forge.account("admin", true).await;
    let browser = Browser::sign_in(forge, "admin").await;
    let expect = async |reason: Option<SkipReason>, warning: &str| {
        wait_until(&harness, async || {
            let scans = harness.findings.scans(key, 0.into()).await.unwrap();
            scans
                .iter()
                .any(|scan| scan.unchecked().next().map(|it| it.reason) == reason)
        })
        .await;
        forge.run_jobs().await;
        assert!(browser.page(PAGE).await.contains(warning), "{warning}");
    };
    harness
        .commit("main", &[("requirements.txt", "b==1.0.0\n")])
        .await;
    expect(Some(SkipReason::NoAdvisories), "the OSV sync is off").await;
    let line = "PATCH /admin/advisories";
    api::send(forge, "alice", line, json!({"osv": true}), 403).await;
    assert!(mock.lock().unwrap().log.is_empty());

    api::send(forge, "admin", line, json!({"osv": true}), 200).await;
    expect(None, "for Red Hat are not synced").await;
    assert_eq!(mock.lock().unwrap().log[1], "404 /Red%20Hat/all.zip");
    assert_eq!(
        advisories.unchecked_reason("npm").await.unwrap(),
        Some(SkipReason::NoAdvisories)
    );

    api::send(forge, "admin", line, json!({"osv": false}), 200).await;
    harness
        .findings
        .db
        .execute(sql!("UPDATE advisory_ecosystems SET refreshed = 1"))
        .await
        .unwrap();
    browser.post(&format!("{PAGE}/sync"), &[]).await;
    expect(Some(SkipReason::StaleAdvisories), "more than 7 days old").await;

    browser
        .post(&format!("{PAGE}/osv"), &[("osv", "true")])
        .await;
    expect(None, "Turn off OSV sync").await;
    assert_eq!(
        mock.lock().unwrap().log[2..4],
        ["404 /PyPI/modified_id.csv", "304 /PyPI/all.zip"]
    );
}

#[tokio::test]
async fn an_upload_is_as_fresh_as_its_newest_record() {
    let (harness, advisories) = start(json!({})).await;
    harness.forge.account("admin", true).await;
    let now = frontend_core::time::rfc3339(harness.findings.db.now());
    let stale = Some(SkipReason::StaleAdvisories);
    for (modified, reason) in [
        ("2001-01-01T00:00:00Z", stale),
        ("", stale),
        ("2999-01-01T00:00:00Z", stale),
        (now.as_str(), None),
        // An old file does not age newer data.
        ("2001-01-01T00:00:00Z", None),
    ] {
        let mut records = ["X-1", "X-2"].map(|id| record(id, ("npm", "a"), ["0", "2.0.0"]));
        records[0]["modified"] = json!(modified);
        records[1]["modified"] = json!("2000-01-01T00:00:00Z");
        import(&harness.forge, &archive(&records)).await;
        let found = advisories.unchecked_reason("npm").await.unwrap();
        assert_eq!(found, reason, "{modified}");
    }
}

#[tokio::test]
async fn records_of_earlier_releases_share_their_ratings_until_they_are_withdrawn() {
    let (harness, advisories) = start(json!({})).await;
    let [mut unrated, mut rated] = [("GO-1", "Go"), ("X-1", "Debian:12")]
        .map(|(id, ecosystem)| record(id, (ecosystem, "a"), ["0", "2.0.0"]));
    (unrated["aliases"], rated["aliases"]) = (json!(["CVE-1-1"]), json!(["CVE-1-1"]));
    rated["database_specific"] = json!({"severity": "CRITICAL"});
    advisories.import(vec![rated.clone()]).await.unwrap();
    advisories.import(vec![unrated]).await.unwrap();
    let severity = async || {
        advisories.list("Go", None).await.unwrap()[0]
            .severity
            .as_str()
    };
    assert_eq!(severity().await, "critical");

    // This is the state right after the migration.
    let migrated = vec![
        sql!("DELETE FROM advisory_ratings"),
        sql!("UPDATE advisory_revision SET has_unindexed_ratings = 1"),
    ];
    let revision = advisories.revision().await.unwrap();
    harness.findings.db.execute(migrated).await.unwrap();
    advisories.run_background().await;
    wait_until(&harness, async || {
        advisories.revision().await.unwrap() != revision
    })
    .await;
    assert_eq!(severity().await, "critical");

    rated["withdrawn"] = json!("2025-01-01T00:00:00Z");
    advisories.import(vec![rated]).await.unwrap();
    assert_eq!(severity().await, "medium");
}
