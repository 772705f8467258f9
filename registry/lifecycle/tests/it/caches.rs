//! Export and import of caches.

use chunking::BlobId;
use platform_db::{SqlBuilder, sql};
use platform_testkit::api::{call, request};
use platform_testkit::{Browser, Request, Response};
use registry_testkit::harness::upstream::StaticUpstream;
use serde_json::{Value, json};
use sha1::{Digest, Sha1};

use crate::registry_lifecycle::bundles::{edit, export, pack, send, unpack};
use crate::registry_lifecycle::harness::{DAY, Site};

const REMOTE: &str = "/api/registries/alice/up";
const PASSWORD: &str = "the-password-of-the-upstream";

fn content(version: &str) -> String {
    format!("content of {version}")
}

/// Lets the upstream have these versions of the npm package `pad`.
fn offer(upstream: &StaticUpstream, versions: &[&str]) {
    let mut index = json!({"name": "pad", "dist-tags": {"latest": versions.last()}});
    for &version in versions {
        let (path, content) = (format!("/pad-{version}"), content(version));
        let shasum = hex::encode(Sha1::digest(&content));
        let dist = json!({"tarball": format!("{}{path}", upstream.url), "shasum": shasum});
        index["versions"][version] = json!({"name": "pad", "version": version, "dist": dist});
        upstream.put(&path, content);
    }
    upstream.put("/pad", index.to_string());
}

async fn download(site: &Site, version: &str) -> Response {
    site.get(&format!("{REMOTE}/pad/-/pad-{version}.tgz")).await
}

async fn assert_serves(site: &Site, version: &str) {
    assert_eq!(download(site, version).await.text(), content(version));
}

async fn add_remote(site: &Site, url: &str, is_offline: bool) {
    let mut remote =
        json!({"name": "up", "type": "npm", "kind": "remote", "url": url, "max_age_seconds": 0});
    match is_offline {
        true => {
            remote["offline"] = true.into();
            remote["username"] = "reader".into();
        }
        false => remote["password"] = PASSWORD.into(),
    }
    site.api("POST /registries/alice", remote, 201).await;
}

async fn change_remote(site: &Site, settings: Value) {
    site.api("PATCH /registries/alice/up", settings, 200).await;
}

/// Starts an upstream with two versions, a site that has cached the first, and an offline site.
async fn start() -> (StaticUpstream, Site, Site) {
    let upstream = StaticUpstream::start().await;
    let (source, target) = (Site::start().await, Site::start().await);
    offer(&upstream, &["1.0.0", "1.0.1"]);
    add_remote(&source, &upstream.url, false).await;
    add_remote(&target, &upstream.url, true).await;
    assert_serves(&source, "1.0.0").await;
    (upstream, source, target)
}

async fn send_json(site: &Site, line: &str, body: &Value) -> Response {
    site.forge.send(request("alice", line).json(body)).await
}

/// Imports a bundle, and returns the number of its items.
async fn import(site: &Site, bundle: &[u8]) -> u64 {
    let response = send(site, "", bundle).await;
    assert_eq!(response.status, 200, "{}", response.text());
    site.forge.run_jobs().await;
    response.json()["cached"].as_u64().unwrap()
}

async fn assert_refused(site: &Site, bundle: &[u8], status: u16, cause: &str) {
    let response = send(site, "", bundle).await;
    let text = response.text();
    assert!(
        response.status == status && text.contains(cause),
        "{cause}: {text}"
    );
}

fn has(bundle: &[u8], text: &str) -> bool {
    bundle.windows(text.len()).any(|it| it == text.as_bytes())
}

fn number(bundle: &[u8]) -> Value {
    serde_json::from_slice::<Value>(&unpack(bundle)[1].1).unwrap()["export"].take()
}

/// Packs entries with the `end.json` that the manual describes.
fn seal(mut entries: Vec<(String, Vec<u8>)>) -> Vec<u8> {
    let (end, mut checksum) = (entries.pop().unwrap().0, String::new());
    for (path, text) in entries.iter().filter(|it| it.0.ends_with(".json")) {
        let line = format!("{checksum} {path} {}", BlobId::of(text));
        checksum = BlobId::of(line.as_bytes()).to_string();
    }
    let text = json!({"entries": entries.len(), "checksum": checksum}).to_string();
    entries.push((end, text.into_bytes()));
    pack(&entries)
}

#[tokio::test]
async fn a_cache_moves_to_an_offline_site_and_an_increment_has_only_what_is_new() {
    let (upstream, source, target) = Box::pin(start()).await;
    let whole = export(&source, "registry=up&since=last").await;
    assert!(has(&whole, &content("1.0.0")) && !has(&whole, PASSWORD));
    offer(&upstream, &["1.0.0", "1.0.1", "1.1.0"]);
    assert_serves(&source, "1.1.0").await;
    let second = export(&source, "registry=*&since=last").await;
    assert!(has(&second, &content("1.1.0")) && !has(&second, &content("1.0.0")));
    let denial = json!({"package": "pad", "version": "1.0.0", "reason": "malware"});
    let denied = send_json(
        &source,
        "POST /registry/registries/alice/up/denied",
        &denial,
    )
    .await;
    assert!(denied.status < 300, "{}", denied.text());
    let third = export(&source, "registry=up&since=last").await;
    assert_eq!(
        unpack(&export(&source, "registry=up&since=last").await).len(),
        3
    );
    upstream.take_requests();

    assert_refused(&target, &second, 409, "this site has none").await;
    assert_eq!(import(&target, &whole).await, import(&target, &whole).await);
    assert_serves(&target, "1.0.0").await;
    assert_eq!(download(&target, "1.0.1").await.status, 502);
    let since = format!("since={}", number(&whole));
    assert_refused(&target, &third, 409, &since).await;
    import(&target, &second).await;
    assert_serves(&target, "1.1.0").await;
    assert_refused(&target, &whole, 409, "is older than").await;
    import(
        &target,
        &export(&source, &format!("registry=up&{since}")).await,
    )
    .await;
    assert!(download(&target, "1.0.0").await.text().contains("malware"));

    // Nothing expires, and the cache can be passed on.
    target.pass(110 * DAY).await;
    let next = Site::start().await;
    add_remote(&next, &upstream.url, true).await;
    import(&next, &export(&target, "registry=up").await).await;
    let index = next.get(&format!("{REMOTE}/pad")).await.json();
    assert_eq!(index["dist-tags"]["latest"], "1.1.0");
    assert_serves(&next, "1.1.0").await;
    assert!(upstream.take_requests().is_empty());

    // A cleared cache needs a whole bundle again.
    let line = "DELETE /registry/registries/alice/up/cache";
    assert!(send_json(&target, line, &json!({})).await.status < 300);
    target.forge.run_jobs().await;
    let increment = export(&source, "registry=up&since=last").await;
    assert_refused(&target, &increment, 409, "this site has none").await;
    for (site, action, count) in [(&source, "export", 6), (&target, "import", 4)] {
        let events = format!("audit_events WHERE action = 'registry.{action}_cache'");
        assert_eq!(site.count(&events).await, count);
    }
}

#[tokio::test]
async fn nothing_of_a_damaged_or_forged_bundle_becomes_visible() {
    let (_upstream, source, target) = Box::pin(start()).await;
    let bundle = export(&source, "registry=up").await;
    let entries = unpack(&bundle);
    let file = content("1.0.0");
    let at = entries
        .iter()
        .position(|it| it.1 == file.as_bytes())
        .unwrap();
    let without = |at: usize| [&entries[..at], &entries[at + 1..]].concat();
    let mut flipped = entries.clone();
    flipped[at].1[0] ^= 1;
    let items = &entries[at..]
        .iter()
        .find(|it| it.0.contains("/items/"))
        .unwrap()
        .0;
    // The target has the file under another name, which must not make up for it.
    target
        .publish_files("npm/own", "1.0.0", &[("file", file.as_bytes())])
        .await;
    for (body, cause) in [
        (bundle[..bundle.len() / 2].to_vec(), "truncated"),
        (pack(&entries[..entries.len() - 1]), "truncated"),
        (pack(&flipped), "the content has the digest"),
        (pack(&without(entries.len() - 2)), "entries instead of"),
        (edit(&bundle, items, "/0/data/etag", json!("x")), "checksum"),
        (seal(without(at)), "lacks the file"),
        (
            seal(unpack(&edit(&bundle, items, "/0/data/id", json!("1-a")))),
            "not a hash",
        ),
    ] {
        assert_refused(&target, &body, 422, cause).await;
        assert_eq!(download(&target, "1.0.0").await.status, 502, "{cause}");
    }
    target.forge.run_jobs().await;
    for table in ["registry_cache", "registry_cached_files"] {
        assert_eq!(target.count(table).await, 0, "{table}");
    }
    import(&target, &seal(entries)).await;
    assert_serves(&target, "1.0.0").await;
}

#[tokio::test]
async fn an_import_needs_the_same_remote_and_room_and_both_need_an_administrator() {
    let (_upstream, source, target) = Box::pin(start()).await;
    for (user, query, status) in [
        ("bob", "registry=up", 404),
        ("alice", "registry=up&advisories=true", 403),
        ("alice", "registry=other", 422),
        ("alice", "registry=up&type=pypi", 422),
        ("alice", "registry=up&name=pad", 422),
        ("alice", "registry=up&since=yesterday", 422),
        ("alice", "since=last", 422),
    ] {
        let line = format!("GET /registry/export/alice?{query}");
        call(&source.forge, user, &line, status).await;
    }
    let token = source.forge.token(&source.alice, &["read:package"]).await;
    let reading = Request::get("/api/v1/registry/export/alice?registry=up").token(&token);
    assert_eq!(source.forge.send(reading).await.status, 403);

    let bundle = export(&source, "registry=up").await;
    let with = |field, value| seal(unpack(&edit(&bundle, "caches.json", field, value)));
    let moved = with("/parts/0/source/url", json!("https://example.org"));
    assert_refused(&target, &moved, 409, "create that first").await;
    let of_site = with("/parts/0/source", json!({"kind": "actions"}));
    assert_refused(&target, &of_site, 403, "site administrator").await;
    let db = &target.registry.db;
    let make_default = "UPDATE registry_registries SET default_type = $1";
    db.execute(sql!(make_default, "npm")).await.unwrap();
    assert_refused(&target, &bundle, 403, "default registry").await;
    db.execute(sql!(make_default, None::<&str>)).await.unwrap();
    change_remote(&target, json!({"username": ""})).await;
    assert_refused(&target, &bundle, 409, "private at the source").await;
    change_remote(&target, json!({"username": "reader"})).await;
    let limit = "INSERT INTO quota_limits (owner_id, kind, bytes) VALUES ($1, 'packages', 100)";
    db.execute(sql!(limit, target.alice.id)).await.unwrap();
    assert_refused(&target, &bundle, 403, "quota exceeded").await;
    assert_eq!(download(&target, "1.0.0").await.status, 502);
}

#[tokio::test]
async fn a_remote_keeps_its_own_downloads_but_takes_one_source() {
    let (_upstream, source, target) = Box::pin(start()).await;
    change_remote(&target, json!({"offline": false})).await;
    assert_serves(&target, "1.0.1").await;
    change_remote(&target, json!({"offline": true})).await;
    let bundle = export(&source, "registry=up").await;
    import(&target, &bundle).await;
    let index = target.get(&format!("{REMOTE}/pad")).await.json();
    for version in ["1.0.0", "1.0.1"] {
        assert!(index["versions"][version].is_object(), "{index}");
        assert_serves(&target, version).await;
    }
    let other = edit(&bundle, "caches.json", "/parts/0/source/origin", json!(1));
    assert_refused(&target, &seal(unpack(&other)), 409, "clear its cache").await;
}

#[tokio::test]
async fn an_increment_finds_new_items_among_many_that_are_gone() {
    let (_upstream, source, target) = Box::pin(start()).await;
    let db = &source.registry.db;
    let select = sql!("SELECT id FROM registry_registries");
    let scope: i64 = db.fetch_one(select).await.unwrap();
    let add_absences = async |numbers: Vec<u32>| {
        for numbers in numbers.chunks(400) {
            let rows =
                (numbers.iter()).map(|it| sql!("", format!("{it:040}"), scope, 0, i64::MAX).params);
            let insert = sql!("INSERT INTO registry_absences (id, scope, created, expires)");
            let insert = SqlBuilder::new(insert).push_values(rows).build();
            db.execute(insert).await.unwrap();
        }
    };
    add_absences((0..1600).map(|it| 2 * it).collect()).await;
    import(&target, &export(&source, "registry=up").await).await;
    assert_eq!(target.count("registry_absences").await, 1600);
    let delete = "DELETE FROM registry_absences WHERE id < $1";
    db.execute(sql!(delete, format!("{:040}", 2200)))
        .await
        .unwrap();
    add_absences(vec![1, 2501, 5000]).await;
    let increment = export(&source, "registry=up&since=last").await;
    assert_eq!(import(&target, &increment).await, 3);
    let exported = "registry_exported_items WHERE kind = 'absence'";
    assert_eq!(source.count(exported).await, 503);

    for site in [&source, &target] {
        site.api("DELETE /registries/alice/up", Value::Null, 204)
            .await;
        site.pass(DAY).await;
        for table in ["export_series", "exported_items", "imported_parts"] {
            assert_eq!(site.count(&format!("registry_{table}")).await, 0, "{table}");
        }
    }
}

#[tokio::test]
async fn the_page_exports_and_imports_caches() {
    const PAGE: &str = "/alice/-/package-rules";
    let (_upstream, source, target) = Box::pin(start()).await;
    let browser = Browser::sign_in(&source.forge, "alice").await;
    let action = format!("{PAGE}/export-caches");
    let refused = browser.submit(PAGE, &action, &[("registry", "typo")]).await;
    assert!(refused.status == 422 && refused.text().contains("no remote has"));
    let bundle = browser
        .submit(PAGE, &action, &[("registry", "*")])
        .await
        .body;
    assert!(
        browser
            .page(PAGE)
            .await
            .contains(&number(&bundle).to_string())
    );
    let browser = Browser::sign_in(&target.forge, "alice").await;
    let (action, files) = (format!("{PAGE}/import"), [("bundle", "a.tar", &bundle[..])]);
    let response = browser.upload(PAGE, &action, &[], &files).await;
    assert!(browser.follow(&response).await.contains("Items imported"));
    assert_serves(&target, "1.0.0").await;
}
