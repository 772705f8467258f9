//! The tabs, the side bar and the downloads.

use platform_testkit::{Browser, QueryLog, Request, TestForge};
use serde_json::json;

use crate::review_pages::{PULL, act, assert_has, start, start_on, with_topic};

#[tokio::test]
async fn tabs_and_downloads_follow_the_permissions() {
    let project = start().await;
    let (head, alice, _) = with_topic(&project).await;
    let rule = json!({ "rule_name": "main", "enable_status_check": true, "status_check_contexts": ["ci/*", "deploy"] });
    let guest = Browser::new(&project.forge);
    assert_has(
        &guest.page(&format!("{PULL}/checks")).await,
        &["No checks yet"],
    );
    project
        .send("alice", "POST /branch_protections", rule, 201)
        .await;
    let status =
        json!({ "context": "ci/<a>", "state": "failure", "target_url": "https://ci.example/1" });
    project
        .send("bob", &format!("POST /statuses/{head}"), status, 201)
        .await;
    for (rest, parts) in [
        (
            "",
            &[
                "wants to merge 1 commit",
                "Checks failed",
                "!Confirm merge",
                "!/actions",
            ][..],
        ),
        ("/commits", &["change a.txt", "aria-label=\"Failed\""]),
        (
            "/checks",
            &[
                "have failed",
                "ci/&lt;a&gt;",
                "Required",
                "Waiting for a status",
                "https://ci.example/1",
            ],
        ),
        (".diff", &["+one", "!Subject"]),
        (".patch", &["Subject: [PATCH] change a.txt"]),
    ] {
        assert_has(&guest.page(&format!("{PULL}{rest}")).await, parts);
    }
    let moved = guest.get("/alice/project/pull/1/commits").await;
    assert_eq!(moved.header("location"), Some(&*format!("{PULL}/commits")));
    let issue = "/alice/project/issues/new";
    alice
        .upload(issue, issue, &[("title", "An issue")], &[])
        .await;
    let moved = guest.get("/alice/project/pulls/2").await;
    assert_eq!(moved.header("location"), Some("/alice/project/issues/2"));
    assert_eq!(guest.get("/alice/project/pulls/3").await.status, 404);

    project
        .send("alice", "PATCH ", json!({ "private": true }), 200)
        .await;
    let carol = Browser::sign_in(&project.forge, "carol").await;
    for rest in [
        "",
        "/1",
        "/1/commits",
        "/1/checks",
        "/1.diff",
        "/new?head=topic",
    ] {
        assert_eq!(
            carol
                .get(&format!("/alice/project/pulls{rest}"))
                .await
                .status,
            404,
            "{rest}"
        );
    }
    let with_password = Request::get(&format!("{PULL}.diff")).by("bob");
    assert_eq!(project.forge.send(with_password).await.status, 200);
}

#[tokio::test]
async fn reviewers_are_requested_dismissed_and_removed() {
    let project = start().await;
    project
        .commit("main", &[("CODEOWNERS", "# Owners\n*.md not-an-owner\n")])
        .await;
    let (_, alice, bob) = with_topic(&project).await;
    assert_has(
        &bob.page(PULL).await,
        &[
            "No reviews yet",
            "CODEOWNERS in the base branch has errors",
            "Line 2",
        ],
    );
    assert_has(
        &act(&bob, "request", &[("name", "nobody")]).await,
        &["is not a user who can review"],
    );
    assert_has(
        &act(&bob, "request", &[("user", "alice")]).await,
        &["aria-label=\"Review requested\""],
    );
    let carol = Browser::sign_in(&project.forge, "carol").await;
    let fields = [("action", "remove_request"), ("user", "alice")];
    assert_eq!(
        carol.post(&format!("{PULL}/actions"), &fields).await.status,
        403
    );
    project
        .send(
            "alice",
            "POST /pulls/1/reviews",
            json!({ "event": "APPROVED" }),
            200,
        )
        .await;
    assert_has(
        &bob.page(PULL).await,
        &[
            "aria-label=\"Approved\"",
            "Request another review from alice",
        ],
    );
    act(&bob, "request", &[("user", "alice")]).await;
    assert_has(
        &act(&alice, "remove_request", &[]).await,
        &["!aria-label=\"Review requested\""],
    );
    let page = act(&alice, "dismiss", &[("message", "Too early")]).await;
    assert_has(&page, &["Too early", "!aria-label=\"Approved\""]);
}

#[tokio::test]
async fn the_author_changes_the_draft_state_and_the_base() {
    let project = start().await;
    project.commit("it's", &[("b.txt", "b\n")]).await;
    let (_, _, bob) = with_topic(&project).await;
    assert_has(
        &act(&bob, "draft", &[]).await,
        &["is a draft", "!Confirm merge"],
    );
    assert_has(
        &act(&bob, "ready", &[]).await,
        &["Ready to merge", "Confirm merge"],
    );
    assert_has(
        &act(&bob, "base", &[("name", "nothing")]).await,
        &["does not exist"],
    );
    let page = act(&bob, "base", &[("name", "it's")]).await;
    assert_has(&page, &["is behind its base", r"git switch 'it'\''s'"]);
    assert_has(
        &act(&bob, "update", &[]).await,
        &["2 commits", "!is behind its base"],
    );
}

#[tokio::test]
async fn the_conversation_reads_the_verdicts_once() {
    let (log, storage) = QueryLog::with_storage();
    let builder = TestForge::builder().storage(storage);
    let project = Box::pin(start_on(builder, |_, pages| vec![Box::new(pages)])).await;
    let (_, alice, _) = with_topic(&project).await;
    let review = json!({ "event": "REQUEST_CHANGES", "body": "Not yet" });
    project
        .send("alice", "POST /pulls/1/reviews", review, 200)
        .await;
    project.forge.run_jobs().await;
    log.take();
    assert_has(
        &alice.page(PULL).await,
        &["Changes were requested", "Requested changes"],
    );
    let queries = log.take();
    let count = |text| queries.iter().filter(|sql| sql.contains(text)).count();
    assert_eq!(count("SELECT author_id FROM reviews"), 1, "{queries:#?}");
    assert!(queries.len() <= 45, "{queries:#?}");
}
