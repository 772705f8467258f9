//! The usage and the quota of an account with so many blobs that a job measures it.

use std::time::Duration;

use domain::limits::{LARGE_ACCOUNT_ROWS, LARGE_ESTIMATE_LIFE};
use platform_db::sql;
use platform_testkit::{Browser, Request, TestForge, manual_clock};
use runtime::ManualClock;
use serde_json::{Value, json};

use crate::frontend_admin::harness::{
    assert_has, builder, get, noise, ok, push_image, sha256, start_with,
};

const MINUTE: Duration = Duration::from_secs(60);
const BYTES: u64 = 100 * (LARGE_ACCOUNT_ROWS + 1);

/// Starts a forge where alice has many blobs of 100 bytes that wait for a manifest.
async fn start() -> (TestForge, ManualClock) {
    let (runtime, clock) = manual_clock();
    let forge = start_with(builder().runtime(runtime), |_| {}).await;
    forge.run_jobs().await;
    let insert = format!(
        "INSERT INTO registry_blobs (id, owner_id, type, name_key, domain, size, sha256, expires) \
         SELECT 'blob' || i, id, 'container', 'old', 0, 100, '' || (10000 + i * 11), 9000000000000000 \
         FROM users CROSS JOIN (WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n \
         WHERE i < {LARGE_ACCOUNT_ROWS}) SELECT i FROM n) AS numbers WHERE name_key = 'alice'"
    );
    forge.forge.db.execute(sql!(insert)).await.unwrap();
    (forge, clock)
}

/// Changes the stored size behind the quota's back, which only a measurement can notice.
async fn resize(forge: &TestForge, size: u64) {
    let update = sql!(
        "UPDATE registry_blobs SET size = $1 WHERE id = 'blob0'",
        size
    );
    forge.forge.db.execute(update).await.unwrap();
}

async fn usage(forge: &TestForge) -> Value {
    get(forge, "alice", "/user/quota").await["packages"].take()
}

async fn set_limit(forge: &TestForge, bytes: u64) {
    let limits = json!({ "packages": bytes });
    ok(forge, "root", "PATCH /admin/quotas/alice", limits).await;
    forge.run_jobs().await;
}

async fn push(forge: &TestForge, seed: u64, bytes: usize) -> u16 {
    let image = format!("alice/app{seed}");
    push_image(forge, &image, &noise(seed, bytes)).await.status
}

#[tokio::test]
async fn the_page_shows_the_last_measurement_with_its_age_and_never_a_missing_one() {
    let (forge, clock) = start().await;
    let browser = Browser::sign_in(&forge, "alice").await;
    let page = browser.page("/user/settings/usage").await;
    assert_has(&page, &["Being measured", "in the background"]);
    forge.run_jobs().await;

    resize(&forge, 1 << 20).await;
    clock.advance(5 * MINUTE);
    let page = browser.page("/user/settings/usage").await;
    assert_has(&page, &["781.3 KiB", "5 minutes ago"]);
    // Each read of an old measurement starts a job, so only the first is sure to see it.
    forge.run_jobs().await;
    resize(&forge, 2 << 20).await;
    clock.advance(5 * MINUTE);
    let old = usage(&forge).await;
    assert_eq!(old["used"], BYTES - 100 + (1 << 20));
    assert!(old["measured_at"].is_string());
    forge.run_jobs().await;
    let new = usage(&forge).await;
    assert_eq!(new["used"], BYTES - 100 + (2 << 20));
    assert!(new["measured_at"].as_str() > old["measured_at"].as_str());
}

#[tokio::test]
async fn rest_waits_for_the_first_measurement_and_the_survey_stores_one() {
    let (forge, _) = start().await;
    let first = usage(&forge).await;
    assert_eq!(
        (&first["used"], &first["measured_at"]),
        (&json!(BYTES), &Value::Null)
    );
    resize(&forge, 101).await;
    let sample = "POST /admin/cron/storage.sample";
    ok(&forge, "root", sample, Value::Null).await;
    forge.run_jobs().await;
    let select = sql!("SELECT max(package_bytes) FROM storage_samples");
    let sampled: u64 = forge.forge.db.fetch_one(select).await.unwrap();
    assert_eq!(sampled, BYTES + 1);
    assert_eq!(usage(&forge).await["used"], BYTES + 1);
}

#[tokio::test]
async fn checks_use_the_estimate_and_a_deletion_counts_after_the_job() {
    let (forge, clock) = start().await;
    set_limit(&forge, BYTES + 25_000).await;
    resize(&forge, 1 << 20).await;
    clock.advance(2 * MINUTE);
    assert_eq!(push(&forge, 1, 10_000).await, 201, "no row was read");
    assert_eq!(push(&forge, 2, 10_000).await, 201);
    resize(&forge, 100).await;
    let refused = push_image(&forge, "alice/app3", &noise(3, 10_000)).await;
    assert_eq!(refused.status, 403);
    assert_has(
        &refused.text(),
        &["quota exceeded", "measurement 0 min ago"],
    );
    forge.run_jobs().await;
    assert_eq!(push(&forge, 3, 10_000).await, 403);
    clock.advance(MINUTE);
    forge.run_jobs().await;

    let manifest = forge
        .send(Request::get("/v2/alice/app1/manifests/v1").by("alice"))
        .await;
    let path = format!("/v2/alice/app1/manifests/sha256:{}", sha256(&manifest.body));
    assert_eq!(
        forge
            .send(Request::new("DELETE", &path).by("alice"))
            .await
            .status,
        202
    );
    clock.advance(MINUTE);
    forge.run_jobs().await;
    assert_eq!(push(&forge, 3, 10_000).await, 201);
}

#[tokio::test]
async fn without_its_job_an_old_or_missing_estimate_admits_nothing() {
    let (forge, clock) = start().await;
    set_limit(&forge, BYTES + 25_000).await;
    resize(&forge, 1 << 20).await;
    clock.advance(LARGE_ESTIMATE_LIFE);
    assert_eq!(push(&forge, 1, 100).await, 403);
    let forget = sql!("DELETE FROM quota_usage");
    forge.forge.db.execute(forget).await.unwrap();
    assert_eq!(push(&forge, 1, 100).await, 403);
}

#[tokio::test]
async fn a_measurement_decides_what_only_the_estimate_refuses() {
    for (stored, status) in [(20_000, 403), (0, 201)] {
        let (forge, clock) = start().await;
        set_limit(&forge, BYTES + 25_000).await;
        let charge = sql!("UPDATE quota_usage SET bytes = bytes + 20000 WHERE kind = 'packages'");
        forge.forge.db.execute(charge).await.unwrap();
        resize(&forge, 100 + stored).await;
        clock.advance(2 * MINUTE);
        assert_eq!(push(&forge, 1, 10_000).await, status);
    }
}
