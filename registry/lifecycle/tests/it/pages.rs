//! The pages of rules.

use platform_testkit::{Browser, Response};

use crate::registry_lifecycle::harness::Site;

const RULES: &str = "/alice/-/package-rules";

#[track_caller]
fn assert_has(page: &str, texts: &[&str]) {
    for text in texts {
        assert!(page.contains(text), "no {text} in {page}");
    }
}

#[track_caller]
fn assert_refused(response: &Response, texts: &[&str]) {
    assert_eq!(response.status, 422);
    assert_has(&response.text(), texts);
}

async fn saved_path(site: &Site, kind: &str) -> String {
    let id = site
        .texts("SELECT CAST(id AS TEXT) AS id FROM registry_rules")
        .await;
    format!("{RULES}/{kind}/{}", id[0])
}

#[tokio::test]
async fn a_retention_rule_is_previewed_saved_run_and_deleted() {
    let site = Site::start().await;
    site.publish("npm/ui", "1.0.0 2.0.0 3.0.0").await;
    let alice = Browser::sign_in(&site.forge, "alice").await;
    assert_has(
        &alice.page(RULES).await,
        &["No retention rules", "No replication rules"],
    );
    let new = format!("{RULES}/retention/new");
    let refused = alice.submit(&new, &new, &[("name", "<ui>")]).await;
    assert_refused(&refused, &["no condition", "value=\"&lt;ui&gt;\""]);
    let refused = alice.submit(&new, &new, &[("keep_last", "few")]).await;
    assert_refused(&refused, &["whole number", "value=\"few\""]);
    let refused = alice
        .submit(&new, &new, &[("keep_last", "99999999999")])
        .await;
    assert_refused(&refused, &["the limit is 4294967295"]);
    let previewed = alice
        .submit(&new, &new, &[("keep_last", "2"), ("action", "preview")])
        .await;
    let preview = previewed
        .header("location")
        .unwrap()
        .replace("#results", "");
    assert_has(
        &alice.page(&preview).await,
        &["would remove 1 version,", ">1.0.0<"],
    );
    assert_eq!(site.count("registry_rules").await, 0);
    let saved = alice.submit(&preview, &new, &[("type", "npm")]).await;
    assert_has(
        &alice.follow(&saved).await,
        &["All npm packages", "but keeps the last 2", "Not run yet"],
    );
    let path = saved_path(&site, "retention").await;
    assert_has(&alice.page(&path).await, &["value=\"2\"", ">1.0.0<"]);
    assert_eq!(
        alice
            .post_without_token(&path, &[("action", "run")])
            .await
            .status,
        403
    );
    let bob = Browser::sign_in(&site.forge, "bob").await;
    assert_eq!(bob.get(RULES).await.status, 404);
    assert_eq!(bob.post(&path, &[("action", "delete")]).await.status, 404);
    let unsaved = alice
        .page(&format!("{path}?action=preview&keep_last=1"))
        .await;
    assert!(unsaved.contains("Save the changes") && !unsaved.contains("Run now"));
    let stale = alice
        .post(&path, &[("action", "run"), ("plan", "earlier")])
        .await;
    assert_has(
        &alice.follow(&stale).await,
        &["Nothing was started", "Not run yet"],
    );
    alice.submit(&path, &path, &[("action", "run")]).await;
    site.forge.run_jobs().await;
    assert_has(
        &alice.page(&path).await,
        &["Removed 1 version", "Nothing to remove"],
    );
    let deleted = alice.submit(&path, &path, &[("action", "delete")]).await;
    assert_has(&alice.follow(&deleted).await, &["No retention rules"]);
}

#[tokio::test]
async fn a_replication_shows_its_problems_and_a_bundle_is_downloaded() {
    let (site, target) = (Site::start().await, Site::start().await);
    site.publish("npm/ui", "1.0.0 2.0.0").await;
    target
        .publish_files("npm/ui", "1.0.0", &[("file", b"other")])
        .await;
    let token = target.forge.token(&target.alice, &["all"]).await;
    let (alice, new) = (
        Browser::sign_in(&site.forge, "alice").await,
        format!("{RULES}/replication/new"),
    );
    let url = format!("http://{}", target.forge.address);
    let fields = |owner| {
        [
            ("target_url", url.as_str()),
            ("target_owner", owner),
            ("target_token", token.as_str()),
        ]
    };
    let refused = alice.submit(&new, &new, &fields("a/b")).await;
    assert_refused(&refused, &["name of a user", &url]);
    assert!(!refused.text().contains(&token));
    alice.submit(&new, &new, &fields("alice")).await;
    site.forge.run_jobs().await;
    let path = saved_path(&site, "replication").await;
    let page = alice.page(&path).await;
    assert_has(
        &page,
        &["Last success", "Last error", "Not copied", "other content"],
    );
    let paused = [
        ("target_url", url.as_str()),
        ("target_owner", "alice"),
        ("paused", "true"),
    ];
    assert_has(
        &alice.follow(&alice.post(&path, &paused).await).await,
        &["Paused"],
    );
    site.publish("npm/ui", "3.0.0").await;
    site.forge.run_jobs().await;
    assert_eq!(target.versions("ui").await, "1.0.0 2.0.0");
    let bundle = alice.get(&format!("{RULES}/export?type=npm&name=")).await;
    assert_eq!(
        bundle.body,
        site.get("/api/v1/registry/export/alice").await.body
    );
    assert_eq!(
        bundle.header("content-disposition"),
        Some("attachment; filename=\"alice-packages.tar\"")
    );
    assert_refused(
        &alice.get(&format!("{RULES}/export?name=typo")).await,
        &["no package has", "value=\"typo\""],
    );
}
