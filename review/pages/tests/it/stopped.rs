//! Pull requests that may no longer follow their branch.

use platform_testkit::Browser;
use platform_testkit::api::send;
use serde_json::json;

use crate::review_pages::{PULL, act, assert_has, start};

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_pull_request_says_why_and_its_forks_writer_resumes_it() {
    let project = start().await;
    project.fork("carol").await;
    project.commit("carol:topic", &[("a.txt", "a\n")]).await;
    project.open("carol", "carol:topic").await;
    send(
        &project.forge,
        "carol",
        "PATCH /repos/carol/project",
        json!({ "private": true }),
        200,
    )
    .await;
    let head = project.commit("carol:topic", &[("b.txt", "b\n")]).await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    assert_has(
        &alice.page(PULL).await,
        &["no longer follows", "more visible", "!Share and resume"],
    );
    let carol = Browser::sign_in(&project.forge, "carol").await;
    assert_has(&act(&carol, "resume", &[]).await, &["!no longer follows"]);
    assert_eq!(project.get("/pulls/1").await["head"]["sha"], head);
}
