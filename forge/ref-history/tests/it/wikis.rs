//! The history of a wiki.

use std::collections::HashSet;

use frontend_core::Module;
use frontend_core::content_purge::PurgedContent;
use frontend_ref_history::{FormerTips, RefHistoryModule};
use git_store::RefLog;
use platform_testkit::{Browser, api};
use runtime::Timestamp;
use serde_json::json;

use crate::frontend_ref_history::harness::Harness;

const PAGE: &str = "/alice/project/activity?wiki=true";

#[tokio::test(flavor = "multi_thread")]
async fn a_wiki_has_its_own_history_from_which_it_is_restored() {
    let h = Harness::start().await;
    let bob = Browser::sign_in(&h.forge, "bob").await;
    assert!(bob.page(PAGE).await.contains("No changes found"));
    let url = h.forge.url("alice", "alice/project.wiki.git");
    let code = h.branch("main").await.unwrap();
    let lost = h.commit_here(&[("Home.md", "a day of it")]).await;
    for id in [&lost, &code] {
        let refspec = format!("{id}:refs/heads/main");
        h.git(&["push", "-qf", &url, &refspec]).await;
    }
    h.wait_for(3).await;
    assert_eq!(h.lines("").await, ["main creation alice"]);
    let expected = ["main force_push alice", "main creation alice"];
    assert_eq!(h.lines("wiki=true").await, expected);
    let wiki = h.repository().await.wiki();
    let log = FormerTips::new(&h.state);
    let tips = log.former_tips(wiki.storage, Timestamp(0)).await.unwrap();
    assert_eq!(tips[0].0.to_string(), lost);

    let page = bob.page(PAGE).await;
    assert!(page.contains(&format!("/wiki?revision={lost}")), "{page}");
    let action = "/alice/project/activity/restore?wiki=true";
    let response = bob.submit(PAGE, action, &[]).await;
    assert!(bob.follow(&response).await.contains("Restored main."));
    let listing = ["ls-remote", url.as_str(), "refs/heads/main"];
    assert!(h.git(&listing).await.starts_with(&lost));
    assert_eq!(h.branch("main").await.unwrap(), code);
    h.wait_for(4).await;
    let push = h.entries("wiki=true").await[0]["push_id"].clone();
    let undo = format!("POST /ref-history/pushes/{push}/undo?wiki=true");
    h.send("carol", &undo, json!({}), 403).await;
    h.send("bob", &undo, json!({}), 200).await;
    assert!(h.git(&listing).await.starts_with(&code));
    h.wait_for(5).await;

    // The code has the same commit, and keeps its entry.
    let content = PurgedContent {
        repository: wiki,
        commits: HashSet::from([code.parse().unwrap()]),
        blobs: HashSet::new(),
    };
    let step = RefHistoryModule::new(&h.state)
        .content_purge_steps()
        .remove(0);
    let holders = step.holders(&content).await.unwrap();
    assert_eq!(holders[0].path.as_deref(), Some(PAGE));
    step.remove(&content).await.unwrap();
    assert_eq!(h.entries("wiki=true").await[0]["new_sha"], "");
    assert_eq!(h.entries("").await[0]["new_sha"], code);

    h.send("alice", "PATCH ", json!({ "has_wiki": false }), 200)
        .await;
    h.call("bob", "GET /ref-history?wiki=true", 404).await;
    assert_eq!(bob.get(PAGE).await.status, 404);
    let deleted = format!("DELETE /deleted/repos/{}", content.repository.key);
    h.call("alice", "DELETE ", 204).await;
    api::call(&h.forge, "alice", &deleted, 204).await;
    h.forge.run_jobs().await;
    assert_eq!(h.count("1 = 1").await, 0);
}
