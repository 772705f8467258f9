//! Replies, pending reviews, and the ways through a large diff.

use platform_testkit::Browser;

use crate::review_pages::files::{assert_in_order, comment, url, with_pull};
use crate::review_pages::{PULL, assert_has};

#[tokio::test]
async fn a_reply_is_sent_at_once_unless_a_review_is_under_way() {
    let (project, alice) = with_pull().await;
    let bob = Browser::sign_in(&project.forge, "bob").await;
    let fields = [("body", "```suggestion\nx\n```"), ("single", "true")];
    comment(&alice, "path=a.txt", &fields).await;
    let reply = format!("reply={}", project.get("/pulls/1/comments").await[0]["id"]);
    comment(&bob, &reply, &[("body", "Sent")]).await;
    comment(&bob, &reply, &[("body", "Held first"), ("review", "true")]).await;
    comment(&bob, &reply, &[("body", "Held second")]).await;
    for tab in ["", "/files", "/files/threads"] {
        let html = alice.page(&format!("{PULL}{tab}")).await;
        assert_has(
            &html,
            &[
                "the whole file",
                "?path=a.txt#thread-",
                "Sent",
                "!Held",
                "!pending comment",
                "!Apply suggestion",
            ],
        );
    }
    for tab in ["", "/commits", "/checks", "/files"] {
        assert_has(
            &bob.page(&format!("{PULL}{tab}")).await,
            &["2 pending comments", &url("/review")],
        );
    }
    bob.submit(&url("/review"), &url("/review"), &[]).await;
    assert_in_order(
        &alice.page(PULL).await,
        &["Sent", "Held first", "Held second"],
    );
}

#[tokio::test]
async fn generated_files_are_folded_and_the_view_is_remembered() {
    let (project, alice) = with_pull().await;
    let attributes = "made linguist-generated\n*.snap -diff\nyarn.lock -linguist-generated\n";
    let files = [
        ("d/.gitattributes", attributes),
        ("d/made", "pelican\n"),
        ("d/e/x.snap", "heron\n"),
        ("Cargo.lock", "stork\n"),
        ("d/yarn.lock", "egret\n"),
    ];
    project.commit("topic", &files).await;
    let html = alice.page(&url("?style=split&whitespace=ignore-all")).await;
    assert_has(&html, &["egret", "!pelican", "!heron", "!stork"]);
    assert_has(
        &alice.page(&url("?path=d/made")).await,
        &["pelican", "diff-split", "Show whitespace"],
    );
    alice.page(&url("?style=unified")).await;
    assert_has(
        &alice.page(&url("")).await,
        &["!diff-split", "Show whitespace"],
    );
}

#[tokio::test]
async fn later_lines_belong_to_the_head_that_the_page_showed() {
    let (project, alice) = with_pull().await;
    project
        .commit("topic", &[("b.txt", &"pelican\n".repeat(600))])
        .await;
    let html = alice.page(&url("")).await;
    assert_has(&html, &["review-deferred", "!pelican"]);
    let source = html
        .split('"')
        .find(|it| it.contains("/files/lines?"))
        .unwrap()
        .replace("&amp;", "&");
    let names = Vec::from_iter((0..100).map(|index| format!("a/{index}")));
    let mut files = Vec::from_iter(names.iter().map(|name| (name.as_str(), "x\n")));
    files.push(("b.txt", "heron\n"));
    project.commit("topic", &files).await;
    assert_has(
        &alice.page(&format!("{source}&index=1&path=b.txt")).await,
        &["pelican", "diff-1R600", "!<button"],
    );
    assert_eq!(
        alice
            .get(&format!("{source}&index=0&path=b.txt"))
            .await
            .status,
        404
    );
    assert_has(
        &alice.follow(&alice.get(&url("?path=b.txt")).await).await,
        &["heron"],
    );
}

#[tokio::test]
async fn commits_are_reviewed_one_by_one() {
    let (project, alice) = with_pull().await;
    let first = project.tip("alice", "refs/heads/topic").await.unwrap();
    let second = project.commit("topic", &[("b.txt", "b\n")]).await;
    for (id, parts) in [
        (&first, ["Commit 1 of 2", "title=\"a.txt", "!title=\"b.txt"]),
        (
            &second,
            ["Commit 2 of 2", "!title=\"a.txt", "title=\"b.txt"],
        ),
    ] {
        let link = format!("{PULL}/commits/{id}");
        assert_has(&alice.page(&format!("{PULL}/commits")).await, &[&link]);
        assert_has(&alice.follow(&alice.get(&link).await).await, &parts);
    }
    let base = project.tip("alice", "refs/heads/main").await.unwrap();
    assert_eq!(
        alice.get(&url(&format!("?commit={base}"))).await.status,
        404
    );
}
