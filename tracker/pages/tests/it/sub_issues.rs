//! Parents and sub-issues.

use platform_testkit::{Browser, Response};
use tracker_core::limits::SUB_ISSUE_LEVELS;

use crate::tracker_pages::{FIRST, ISSUES, act, check, open, refused, start};

async fn add(browser: &Browser, parent: usize, child: &str, replaces: &str) -> Response {
    let fields = [("other", child), ("replace_parent", replaces)];
    browser
        .post(&format!("{ISSUES}/{parent}/add-sub-issue"), &fields)
        .await
}

#[tokio::test]
async fn readers_see_and_count_only_the_sub_issues_that_they_may_read() {
    let site = start().await;
    let (alice, bob) = (&site.alice, &site.bob);
    open(alice, "project", &[("title", "Epic")]).await;
    check(
        &open(alice, "project", &[("title", "Step"), ("parent", "1")]).await,
        &["Parent issue", "Epic"],
    );
    open(alice, "secret", &[("title", "Covert")]).await;
    check(
        &act(alice, "add-sub-issue", &[("other", "alice/secret#1")]).await,
        &["0 of 2 closed", "Covert"],
    );
    check(
        &bob.page(FIRST).await,
        &["0 of 1 closed", "!Covert", "!secret", "!Create sub-issue"],
    );
    refused(&add(bob, 1, "2", "true").await, 403, &[]);
    refused(
        &bob.post(&format!("{FIRST}/remove-sub-issue"), &[("other", "2")])
            .await,
        403,
        &[],
    );
    alice
        .post(&format!("{ISSUES}/2/remove-parent"), &[("other", "1")])
        .await;
    check(
        &bob.page(FIRST).await,
        &["removed a sub-issue", "!of 1 closed"],
    );
    alice.post(&format!("{FIRST}/delete"), &[]).await;
    assert_eq!(add(alice, 2, "alice/secret#1", "false").await.status, 303);
}

#[tokio::test]
async fn issues_form_trees_of_bounded_depth() {
    let site = start().await;
    let alice = &site.alice;
    open(alice, "project", &[("title", "Root")]).await;
    for parent in 1..SUB_ISSUE_LEVELS {
        open(
            alice,
            "project",
            &[("title", "Step"), ("parent", &parent.to_string())],
        )
        .await;
    }
    open(alice, "project", &[("title", "Ninth")]).await;
    for (parent, child, message) in [
        (1, "1", "below itself"),
        (5, "1", "below itself"),
        (8, "9", "8 levels"),
        (9, "1", "8 levels"),
        (9, "2", "already has a parent"),
    ] {
        refused(&add(alice, parent, child, "false").await, 422, &[message]);
    }
    assert_eq!(add(alice, 9, "2", "true").await.status, 303);
    check(&alice.page(FIRST).await, &["removed a sub-issue"]);
}
