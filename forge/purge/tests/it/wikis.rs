//! Purges of a wiki.

use platform_testkit::Browser;
use platform_testkit::api::send;
use serde_json::json;

use super::harness::{FINDING, PURGES, Site};

#[tokio::test(flavor = "multi_thread")]
async fn a_purge_of_the_wiki_removes_and_blocks_its_content_and_leaves_the_code() {
    let site = Site::start().await;
    let leak = site.leak().await;
    site.fork("bob", "alice/app").await;
    let url = site.forge.url("alice", "alice/app.wiki.git");
    site.git(&format!("push -q {url} main")).await;
    let named = json!({"wiki": true, "paths": ["secret.txt"]});
    let preview = site.preview(named.clone()).await;
    assert_eq!(preview["refs"], json!(["refs/heads/main"]));
    assert_eq!(preview["forks"], json!([]));
    assert!(preview["commands"].to_string().contains("app.wiki.git"));
    let start = format!("POST {PURGES}");
    send(&site.forge, "alice", &start, named.clone(), 409).await;
    site.record().finding_file = leak.blob.parse().ok();
    let finding = json!({"wiki": true, "secret_findings": [FINDING]});
    send(&site.forge, "alice", &start, finding, 422).await;

    site.git(&format!("push -qf {url} main~1:refs/heads/main"))
        .await;
    let page = "/alice/app/settings/purges";
    let browser = Browser::sign_in(&site.forge, "alice").await;
    let mut fields = vec![("paths", "secret.txt"), ("wiki", "true")];
    let preview = browser.post(&format!("{page}/preview"), &fields).await;
    assert!(preview.text().contains("name=\"wiki\" value=\"true\""));
    fields.push(("confirm", "alice/app"));
    let started = browser.post(page, &fields).await;
    let status = started.header("location").unwrap();
    let purge = format!("/repos{}", status.replace("/settings", ""));
    assert_eq!(site.reach(&purge, "gone").await["kind"], "wiki");

    // No stored commit has the file, reachable or not.
    send(&site.forge, "alice", &start, named, 422).await;
    assert_eq!(site.count("content_purge_evictions").await, 1);
    assert_eq!(site.record().erasures.len(), 1);
    let refusal = site.git_fails(&format!("push {url} main")).await;
    assert!(refusal.contains("content that was purged"), "{refusal}");

    assert!(site.record().removed.is_empty());
    assert!(site.has("alice", &leak.blob).await && site.has("bob", &leak.blob).await);
    for remote in ["origin", "bob"] {
        site.git(&format!("push -q {remote} main:refs/heads/copy"))
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn drop_purges_the_unreachable_history_of_the_wiki_on_request() {
    let site = Site::start().await;
    let line = "POST /repos/alice/app/maintenance";
    let body = json!({"extent": "drop", "wiki": true});
    send(&site.forge, "alice", line, body.clone(), 404).await;
    let leak = site.leak().await;
    let url = site.forge.url("alice", "alice/app.wiki.git");
    site.git(&format!("push -q {url} main")).await;
    site.git(&format!("push -qf {url} main~1:refs/heads/main"))
        .await;
    site.rewind(&leak.commit).await;
    let named = json!({"wiki": true, "paths": ["secret.txt"]});
    site.preview(named.clone()).await;

    let started = send(&site.forge, "alice", line, body, 202).await;
    let location = started.header("location").unwrap();
    site.reach(location.split_once("/api/v1").unwrap().1, "gone")
        .await;
    let preview = format!("POST {PURGES}/preview");
    send(&site.forge, "alice", &preview, named, 422).await;
    assert!(site.has("alice", &leak.blob).await);
}
