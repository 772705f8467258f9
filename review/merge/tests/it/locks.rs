//! Merging changes to files that another user has locked.

use platform_testkit::Request;
use serde_json::json;

use crate::review_merge::World;

#[tokio::test]
async fn a_lock_stops_a_forks_deletion_but_not_an_earlier_branch() {
    let world = World::start().await;
    // This branch never had the file.
    world.commit("stale", &[("other", "text")]).await;
    world.commit("main", &[("art.psd", "first")]).await;
    world.fork("carol").await;
    world.git(&["rm", "-q", "art.psd"]).await;
    world.commit_here(&[]).await;
    world.push("carol:topic").await;
    let deletion = world.open("carol", "carol:topic").await;
    world.commit("earlier", &[("art.psd", "second")]).await;
    let earlier = world.open("bob", "earlier").await;
    let lock = Request::new("POST", "/alice/project.git/info/lfs/locks").by("alice");
    let body = json!({"path": "art.psd"}).to_string();
    let lock = lock.body("application/vnd.git-lfs+json", body);
    assert_eq!(world.forge.send(lock).await.status, 201);

    let path = format!("/api/v1/repos/alice/project/pulls/{deletion}/merge");
    let merge = Request::new("POST", &path).by("bob");
    let refusal = world.forge.send(merge.json(&json!({"do": "merge"}))).await;
    let text = refusal.text();
    assert!(text.contains("art.psd is locked by alice"), "{text}");
    world
        .merge("bob", earlier, json!({"do": "squash"}), 200)
        .await;
}
