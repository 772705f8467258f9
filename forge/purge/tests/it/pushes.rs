//! Purged content does not come back.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use platform_testkit::api::{call, request, send};
use serde_json::json;

use super::harness::{Site, secret};

const REFUSAL: &str = "has content that was purged from this repository";

#[tokio::test(flavor = "multi_thread")]
async fn no_ref_fork_or_server_side_commit_takes_the_leak_until_the_block_is_lifted() {
    let site = Site::start().await;
    let leak = site.leak().await;
    let later = site.commit("later.txt", "harmless").await;
    site.git("push -q origin main").await;
    site.rewind(&leak.commit).await;
    let purge = site.purge(secret()).await;
    site.reach(&purge, "gone").await;
    site.forge.user("carol").await;
    site.fork("bob", "alice/app").await;
    site.fork("carol", "bob/app").await;

    let expected = format!("commit {} (at secret.txt) {REFUSAL}", leak.commit);
    for (remote, name) in [
        ("origin", "heads/main"),
        ("origin", "tags/v1"),
        ("origin", "keep/a"),
        ("carol", "heads/main"),
    ] {
        let refusal = site
            .git_fails(&format!("push {remote} {later}:refs/{name}"))
            .await;
        assert!(refusal.contains(&expected), "{refusal}");
    }
    let refusal = site
        .git_fails(&format!("push origin {}:refs/tags/file", leak.blob))
        .await;
    assert!(refusal.contains(REFUSAL), "{refusal}");
    // The pack of a push is stored as a whole, so its harmless refs are refused too.
    site.commit("later.txt", "harmless").await;
    site.git_fails(&format!("push origin main {later}:refs/heads/old"))
        .await;
    let file = json!({"content": STANDARD.encode("swordfish")});
    let edit = request("alice", "POST /repos/alice/app/contents/renamed.txt").json(&file);
    let refusal = site.forge.send(edit).await;
    assert!(
        refusal.message().contains("(at renamed.txt)"),
        "{}",
        refusal.text()
    );
    assert!(!site.has("alice", &leak.blob).await && !site.has("carol", &leak.blob).await);

    // The rewritten history has a file that was dropped with the leak.
    site.git("push -q origin main").await;
    for _ in 0..2 {
        call(&site.forge, "alice", &format!("DELETE {purge}/block"), 204).await;
    }
    site.git(&format!("push -q origin {later}:refs/heads/old"))
        .await;
    assert_eq!(site.audit().await[2..], ["repository.purge_unblock alice"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_named_commit_blocks_the_files_that_only_it_has_added() {
    let site = Site::start().await;
    std::fs::write(site.work.join("kept.txt"), "also in the rewritten commit").unwrap();
    std::fs::write(site.work.join("empty.txt"), "").unwrap();
    site.git("add .").await;
    let leak = site.leak().await;
    site.commit("later.txt", "harmless").await;
    site.git("push -q origin main").await;
    site.rewind(&leak.commit).await;
    site.commit("kept.txt", "also in the rewritten commit")
        .await;
    site.git("push -q origin main").await;

    let named = json!({"commits": [leak.commit]});
    assert_eq!(
        site.preview(named.clone()).await["kept_paths"],
        json!(["kept.txt"])
    );
    site.reach(&site.purge(named).await, "gone").await;
    site.commit("empty.txt", "").await;
    site.commit("later.txt", "harmless").await;
    site.git("push -q origin main").await;
    let copy = site.commit("copy.txt", "swordfish").await;
    let refusal = site.git_fails("push origin main").await;
    assert!(
        refusal.contains(&format!("commit {copy} (at copy.txt)")),
        "{refusal}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purge_of_a_fork_leaves_the_parent_and_nothing_is_borrowed_back_from_it() {
    let site = Site::start().await;
    let leak = site.leak().await;
    site.fork("bob", "alice/app").await;
    site.git("push -q --force bob main~1:refs/heads/main").await;
    let started = send(
        &site.forge,
        "bob",
        "POST /repos/bob/app/purges",
        secret(),
        202,
    )
    .await;
    site.reach(
        &format!("/repos/bob/app/purges/{}", started.json()["id"]),
        "gone",
    )
    .await;

    let refusal = site.git_fails("push bob main").await;
    assert!(refusal.contains(REFUSAL), "{refusal}");
    assert!(site.has("alice", &leak.blob).await && !site.has("bob", &leak.blob).await);
    site.git("push -q origin main:refs/heads/copy").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn while_the_content_is_stored_only_branches_that_reach_it_already_can_go_on() {
    let site = Site::start().await;
    let leak = site.leak().await;
    site.fork("bob", "alice/app").await;
    site.rewind(&leak.commit).await;
    site.record().failing = "release";
    let purge = site.purge(secret()).await;
    site.forge.run_jobs().await;

    for remote in ["origin", "bob"] {
        let refusal = site
            .git_fails(&format!("push {remote} {}:refs/heads/new", leak.commit))
            .await;
        assert!(refusal.contains(REFUSAL), "{refusal}");
        site.git(&format!("push -q {remote} main:refs/heads/clean"))
            .await;
    }
    site.git(&format!("reset -q --hard {}", leak.commit)).await;
    site.commit("later.txt", "harmless").await;
    site.git("push -q bob main").await;
    site.record().failing = "";
    site.reach(&purge, "waiting").await;
}
