//! Audit streams, against a collector on the loopback interface.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use domain::audit::Event;
use domain::automations::Kind;
use frontend_admin::{AdminModule, AuditStreams};
use frontend_orgs::OrgsModule;
use http::{HeaderMap, StatusCode};
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::automations::take_over;
use platform_testkit::{Browser, TestForge, manual_clock};
use runtime::ManualClock;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::frontend_admin::harness::{assert_has, call, column, create_acme, get, ok, start_with};

const SITE: &str = "/admin/audit-stream";
const ACME: &str = "/orgs/acme/audit-stream";
const PAGE: &str = "/-/admin/audit-stream";
const SECRET: &str = "Bearer hunter2";

/// Responds with `status`, and records the requests that it accepts.
struct Collector {
    status: AtomicU16,
    accepted: Mutex<Vec<(HeaderMap, String)>>,
}

async fn collect(
    State(collector): State<Arc<Collector>>,
    headers: HeaderMap,
    body: String,
) -> (StatusCode, [(&'static str, &'static str); 1], &'static str) {
    let status = StatusCode::from_u16(collector.status.load(Ordering::SeqCst)).unwrap();
    if status.is_success() {
        collector.accepted.lock().unwrap().push((headers, body));
    }
    (status, [("location", "/elsewhere")], SECRET)
}

struct World {
    forge: TestForge,
    clock: ManualClock,
    collector: Arc<Collector>,
    url: String,
}

impl World {
    async fn start() -> Self {
        let (runtime, clock) = manual_clock();
        let builder = TestForge::builder().runtime(runtime).modules(|state| {
            let config = OutboundConfig {
                allow: "127.0.0.1/32".parse().unwrap(),
                timeout: Duration::from_secs(60),
                ..OutboundConfig::default()
            };
            let streams = AuditStreams::new(state, HttpClient::new(&config).unwrap());
            vec![
                Box::new(OrgsModule::new(state)),
                Box::new(AdminModule::new(state).with_check(Arc::new(streams.clone()))),
                Box::new(streams),
            ]
        });
        let forge = Box::pin(start_with(builder, |_| {})).await;
        forge.run_jobs().await;
        let collector = Arc::new(Collector {
            status: AtomicU16::new(200),
            accepted: Mutex::default(),
        });
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/events", listener.local_addr().unwrap());
        let router = Router::new()
            .fallback(collect)
            .with_state(Arc::clone(&collector));
        tokio::spawn(axum::serve(listener, router).into_future());
        Self {
            forge,
            clock,
            collector,
            url,
        }
    }

    async fn save(&self, user: &str, path: &str, format: &str) {
        let body = json!({ "url": self.url, "format": format, "secret": SECRET });
        ok(&self.forge, user, &format!("PUT {path}"), body).await;
        self.forge.run_jobs().await;
    }

    async fn record(&self, event: Event) {
        event
            .record(&self.forge.frontend().forge().db)
            .await
            .unwrap();
    }

    async fn pass(&self, seconds: u64) {
        self.clock.advance(Duration::from_secs(seconds));
        self.forge.run_jobs().await;
    }

    fn respond(&self, status: u16) {
        self.collector.status.store(status, Ordering::SeqCst);
    }

    fn take_requests(&self) -> Vec<(HeaderMap, String)> {
        std::mem::take(&mut *self.collector.accepted.lock().unwrap())
    }

    /// Takes the lines that the collector has accepted, as a JSON array.
    fn take(&self) -> Value {
        let requests = self.take_requests();
        let lines = requests.iter().flat_map(|(_, body)| body.lines());
        Value::from_iter(lines.map(|line| serde_json::from_str::<Value>(line).unwrap()))
    }

    async fn count(&self, rows: &str) -> u64 {
        let query = sql!(format!("SELECT count(*) FROM {rows}"));
        self.forge.forge.db.fetch_one(query).await.unwrap()
    }
}

#[tokio::test]
async fn each_format_carries_the_exported_event_and_the_secret() {
    let world = World::start().await;
    for (format, media_type, pointer) in [
        ("ndjson", "application/x-ndjson", ""),
        ("json", "application/json", "/0"),
        ("splunk", "application/json", "/event"),
    ] {
        world.pass(1).await;
        world.save("root", SITE, format).await;
        let log = get(&world.forge, "root", "/admin/audit?action=audit_stream").await;
        let [(headers, body)] = <[_; 1]>::try_from(world.take_requests()).unwrap();
        assert_eq!(headers["authorization"], SECRET);
        assert_eq!(headers["content-type"], media_type);
        assert!(!body.contains("hunter2"), "{body}");
        let body: Value = serde_json::from_str(&body).unwrap();
        assert_eq!(body.pointer(pointer), Some(&log[0]), "{format}");
        assert_eq!(body["time"].is_number(), format == "splunk");
    }
    let secrets = "module_secrets WHERE kind = 'audit_stream' AND encrypted NOT LIKE '%hunter2%'";
    assert_eq!(world.count(secrets).await, 1);

    // Without a stream, nothing of it is left and no job looks for events.
    ok(&world.forge, "root", &format!("DELETE {SITE}"), Value::Null).await;
    world.pass(10).await;
    for rows in [
        secrets,
        "automations",
        "audit_events WHERE site_queue IS NOT NULL",
        "jobs WHERE name IN ('audit.watch_streams', 'audit.stream')",
    ] {
        assert_eq!(world.count(rows).await, 0, "{rows}");
    }
}

#[tokio::test]
async fn no_event_is_lost_to_an_outage_retention_or_a_late_commit() {
    let world = World::start().await;
    let (forge, db) = (&world.forge, &world.forge.frontend().forge().db);
    world.record(Event::new("git.clone", "earlier")).await;
    let late = Event::new("git.push", "late").prepare(db);
    world.pass(1).await;
    world.save("root", SITE, "ndjson").await;
    assert_eq!(column(&world.take(), "action"), ["audit_stream.create"]);

    world.respond(307);
    db.execute(late.insert_once()).await.unwrap();
    for part in 0..3 {
        let event = |number| Event::new("git.clone", part * 200 + number).statement(db);
        let events = Vec::from_iter((0..200).map(event));
        db.execute(events).await.unwrap();
    }
    world.pass(10).await;
    let state = get(forge, "root", SITE).await;
    assert_eq!(state["backlog"], 601);
    let error = "the collector responded with 307 Temporary Redirect";
    assert_eq!(state["last_error"], error);
    assert_eq!(world.count("audit_streams WHERE is_failing = 1").await, 0);

    world.pass(91 * 24 * 3600).await;
    let of_git = "audit_events WHERE action LIKE 'git.%'";
    assert_eq!(world.count(of_git).await, 601);
    let root = Browser::sign_in(forge, "root").await;
    assert_has(&root.page("/-/admin").await, &["1 audit stream is failing"]);
    let page = root.page(PAGE).await;
    assert!(page.contains(error) && !page.contains("hunter2"), "{page}");

    world.respond(200);
    world.pass(300).await;
    let targets = BTreeSet::from_iter(column(&world.take(), "target"));
    assert!(targets.contains("late") && !targets.contains("earlier"));
    assert!((0..600).all(|number: u32| targets.contains(&number.to_string())));
    let state = get(forge, "root", SITE).await;
    assert!(state["backlog"] == 0 && state["last_error"].is_null());
    assert!(!root.page("/-/admin").await.contains("is failing"));
    world.pass(3600).await;
    assert_eq!(world.count(of_git).await, 0);
}

#[tokio::test]
async fn an_organisation_streams_its_own_log_unless_it_is_paused() {
    let world = World::start().await;
    let (forge, acme) = (&world.forge, create_acme(&world.forge).await.owner.id);
    let put = format!("PUT {ACME}");
    assert_eq!(call(forge, "bob", &put, json!({})).await.status, 403);
    world.save("alice", ACME, "ndjson").await;
    let created = world.take();
    assert_eq!(column(&created, "actor"), ["alice"]);
    assert_eq!(column(&created, "address"), [""]);
    world.record(Event::new("team.create", "foreign")).await;

    let automations = &forge.frontend().forge().automations;
    automations.pause_for_restore().await.unwrap();
    let event = Event::new("team.create", "own");
    world.record(event.owner(acme)).await;
    world.pass(10).await;
    assert_eq!(world.take(), json!([]));
    assert_eq!(get(forge, "alice", ACME).await["paused_reason"], "restored");
    let test = format!("POST {ACME}/test");
    assert_eq!(call(forge, "alice", &test, Value::Null).await.status, 409);
    take_over(forge, Kind::AuditStream, "alice").await;
    forge.run_jobs().await;
    assert_eq!(column(&world.take(), "target"), ["own", "acme"]);

    ok(forge, "root", "DELETE /orgs/acme", Value::Null).await;
    let secrets = "module_secrets WHERE kind = 'audit_stream'";
    for rows in ["audit_streams", "audit_queues", secrets] {
        assert_eq!(world.count(rows).await, 0, "{rows}");
    }
}

#[tokio::test]
async fn the_page_saves_tests_and_deletes_and_bad_settings_name_their_field() {
    let world = World::start().await;
    let (forge, url) = (&world.forge, world.url.as_str());
    let root = Browser::sign_in(forge, "root").await;
    let fields = [("url", url), ("header", "X-Key"), ("secret", SECRET)];
    assert_eq!(root.submit(PAGE, PAGE, &fields).await.status, 303);
    let kept = root.submit(PAGE, PAGE, &[("format", "splunk")]).await;
    assert_eq!(kept.status, 303);
    forge.run_jobs().await;
    world.take_requests();
    for (status, message) in [(403, "failed: the collector"), (204, "collector accepted")] {
        world.respond(status);
        let tested = root.post(&format!("{PAGE}/test"), &[]).await;
        assert_has(&root.follow(&tested).await, &[message]);
    }
    let [(headers, body)] = <[_; 1]>::try_from(world.take_requests()).unwrap();
    assert_eq!(headers["x-key"], SECRET);
    assert_eq!(body.matches("audit_stream.test").count(), 2);

    // None of these is stored, so nothing is sent to them.
    for (field, url, header, secret) in [
        ("url", "collector", "", ""),
        ("url", "http://collector.invalid/", "", ""),
        ("url", "https://user:password@collector.invalid/", "", ""),
        ("url", "https://127.0.0.2/", "", ""),
        ("secret", "https://collector.invalid/", "X-Key", ""),
        ("secret", url, "X-Key", "a\r\nb"),
        ("header", url, "Host", "a"),
        ("header", url, "X Key", "a"),
        ("header", url, "", "a"),
    ] {
        let body = json!({ "url": url, "header": header, "secret": secret });
        let refused = call(forge, "root", &format!("PUT {SITE}"), body).await;
        assert_eq!(refused.status, 422, "{url} {header}");
        assert_has(&refused.text(), &[&format!("`{field}`")]);
    }
    root.post(&format!("{PAGE}/delete"), &[]).await;
    let gone = call(forge, "root", &format!("GET {SITE}"), Value::Null).await;
    assert_eq!(gone.status, 404);
    let log = get(forge, "root", "/admin/audit?action=audit_stream.delete").await;
    assert_eq!(log[0]["details"]["unsent"], "0");
}
