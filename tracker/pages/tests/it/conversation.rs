//! The page of an issue.

use platform_testkit::Browser;
use platform_testkit::api::send;
use serde_json::json;

use crate::tracker_pages::{
    FIRST, ISSUES, NEW, SCRIPT, Site, act, between, check, comment, create, follow, open, refused,
    start,
};

#[tokio::test]
async fn an_issue_is_discussed_closed_and_reopened() {
    let Site { forge, alice, bob } = start().await;
    let body = format!("**Bold** @alice {SCRIPT}");
    let page = open(&bob, "project", &[("title", SCRIPT), ("body", &body)]).await;
    check(
        &page,
        &[
            "&lt;script&gt;",
            "<strong>Bold",
            "class=\"mention\"",
            "Unsubscribe",
            "!Pin issue",
            "!Edit labels",
        ],
    );
    check(
        &act(&bob, "title", &[("title", "Crash")]).await,
        &["changed the title from <del>&quot;&gt;&lt;script"],
    );
    let closed = comment(&alice, &[("body", "Fixed."), ("close", "not_planned")]).await;
    check(
        &follow(&alice, &closed).await,
        &[
            "Fixed.",
            "Closed as not planned",
            "closed this as not planned",
            "1 comment",
        ],
    );
    check(
        &follow(&bob, &comment(&bob, &[("reopen", "true")]).await).await,
        &["reopened this", "1 comment"],
    );

    check(
        &act(&alice, "posts/body/react", &[("add", "+1")]).await,
        &["👍 1", "name=\"remove\" value=\"+1\""],
    );
    check(
        &forge.get(FIRST).await.text(),
        &[
            "👍 1",
            "Sign in</a> to comment",
            "!/react",
            "!/posts/body/edit",
        ],
    );
    check(
        &act(&alice, "posts/body/react", &[("remove", "+1")]).await,
        &["!👍 1"],
    );
    check(
        &act(&bob, "unsubscribe", &[]).await,
        &["You are not subscribed"],
    );
    let preview = bob
        .post(
            &format!("{ISSUES}/preview"),
            &[("text", &format!("See #1 {SCRIPT}"))],
        )
        .await;
    check(&preview.text(), &[&format!("href=\"{FIRST}\"")]);
}

#[tokio::test]
async fn a_refused_form_keeps_its_input_and_its_files() {
    let Site {
        alice,
        forge: _forge,
        ..
    } = start().await;
    let (longest, long) = ("ä".repeat(65_536), "ä".repeat(65_537));
    let files: [(_, _, &[u8]); 1] = [("files", "<b>log.txt", b"trace")];
    let response = alice
        .upload(NEW, NEW, &[("title", "Kept"), ("body", &long)], &files)
        .await;
    refused(
        &response,
        422,
        &["value=\"Kept\"", &long, "Attach &lt;b&gt;log.txt"],
    );
    let page = response.text();
    let upload = between(&page, "name=\"upload\" value=\"", "\"");
    let page = open(
        &alice,
        "project",
        &[("title", "Kept"), ("body", &longest), ("upload", upload)],
    )
    .await;
    let uuid = between(&page, "href=\"/attachments/", "\"");
    assert_eq!(
        alice.get(&format!("/attachments/{uuid}")).await.text(),
        "trace"
    );

    refused(
        &comment(&alice, &[("body", &long), ("close", "completed")]).await,
        422,
        &[&long, "Close issue"],
    );
    refused(
        &comment(&alice, &[("body", " ")]).await,
        422,
        &["role=\"alert\""],
    );
    let title = "t".repeat(256);
    for (action, field, value) in [
        ("title", "title", &*title),
        ("due", "due", "2030-02-30"),
        ("relate", "other", "#99"),
    ] {
        let response = alice
            .submit(FIRST, &format!("{FIRST}/{action}"), &[(field, value)])
            .await;
        refused(
            &response,
            422,
            &[&format!("value=\"{value}\""), "field-error"],
        );
    }
}

#[tokio::test]
async fn comments_are_edited_with_a_history_and_deleted() {
    let Site {
        alice,
        bob,
        forge: _forge,
    } = start().await;
    open(&bob, "project", &[("title", "One")]).await;
    open(&bob, "project", &[("title", "Two")]).await;
    let added = comment(&alice, &[("body", "first draft")]).await;
    let id = added
        .header("location")
        .unwrap()
        .rsplit('-')
        .next()
        .unwrap();
    let [edit, history, delete] =
        ["edit", "history", "delete"].map(|name| format!("{FIRST}/posts/{id}/{name}"));
    let files: [(_, _, &[u8]); 1] = [("files", "notes.txt", b"notes")];
    let page = follow(
        &alice,
        &alice
            .upload(&edit, &edit, &[("body", SCRIPT)], &files)
            .await,
    )
    .await;
    check(&page, &[&history, "notes.txt", "!first draft"]);
    let stale = alice
        .upload(&edit, &edit, &[("body", "too late"), ("version", "0")], &[])
        .await;
    refused(
        &stale,
        409,
        &[
            "too late",
            "The text that saving replaces",
            "name=\"version\" value=\"1\"",
        ],
    );
    let file = between(&alice.page(&edit).await, "name=\"detach\" value=\"", "\"").to_owned();
    check(
        &follow(
            &alice,
            &alice.upload(&edit, &edit, &[("detach", &file)], &[]).await,
        )
        .await,
        &["!notes.txt"],
    );

    check(
        &bob.page(&history).await,
        &["first draft", "&lt;script&gt;", "!Delete version"],
    );
    check(
        &alice
            .follow(&alice.submit(&history, &history, &[("version", "0")]).await)
            .await,
        &["!first draft"],
    );
    assert_eq!(bob.get(&edit).await.status, 403);
    assert_eq!(bob.post(&delete, &[]).await.status, 403);
    assert_eq!(
        alice.post(&delete.replace("/1/", "/2/"), &[]).await.status,
        404
    );
    assert_eq!(alice.post_without_token(&delete, &[]).await.status, 403);
    check(
        &act(&alice, &format!("posts/{id}/delete"), &[]).await,
        &["0 comments", &format!("!issuecomment-{id}")],
    );
}

#[tokio::test]
async fn the_author_edits_the_description() {
    let Site {
        bob, forge: _forge, ..
    } = start().await;
    check(
        &open(&bob, "project", &[("title", "One")]).await,
        &["No description provided."],
    );
    let body = format!("{FIRST}/posts/body/edit");
    check(
        &follow(
            &bob,
            &bob.upload(&body, &body, &[("body", "Now described")], &[])
                .await,
        )
        .await,
        &["Now described", "edited"],
    );
}

#[tokio::test]
async fn only_writers_use_the_side_bar() {
    let Site {
        alice,
        bob,
        forge: _forge,
    } = start().await;
    let label = create(
        &alice,
        "labels",
        &[("name", SCRIPT), ("description", SCRIPT)],
    )
    .await;
    let milestone = create(&alice, "milestones", &[("title", SCRIPT)]).await;
    open(&bob, "project", &[("title", "One")]).await;
    open(&bob, "project", &[("title", "Two")]).await;
    let steps: [(_, &[_], _); 13] = [
        ("assign-self", &[], "self-assigned this"),
        (
            "labels",
            &[("label", label.as_str())],
            "added <span class=\"issue-label",
        ),
        (
            "milestone",
            &[("milestone", &milestone)],
            "set the milestone to",
        ),
        ("milestone", &[("milestone", "")], "removed the milestone"),
        ("due", &[("due", "2001-02-03")], "Overdue since 2001-02-03"),
        ("due", &[("due", "")], "removed the due date"),
        (
            "relate",
            &[("relation", "blocked_by"), ("other", "#2")],
            "Remove alice/project#2",
        ),
        (
            "unrelate",
            &[("relation", "blocked_by"), ("other", "#2")],
            "no longer blocked by",
        ),
        ("pin", &[], "Unpin issue"),
        ("unpin", &[], "unpinned this"),
        ("lock", &[("reason", SCRIPT)], "Unlock conversation"),
        ("unlock", &[], "unlocked the conversation"),
        ("delete", &[], "The issue was deleted."),
    ];
    for (action, fields, text) in steps {
        assert_eq!(
            bob.post(&format!("{FIRST}/{action}"), fields).await.status,
            403,
            "{action}"
        );
        check(&act(&alice, action, fields).await, &[text]);
        if action == "lock" {
            check(
                &bob.page(FIRST).await,
                &["This conversation is locked", "!/comments"],
            );
        } else if action == "relate" {
            let closed = comment(&alice, &[("body", "Done?"), ("close", "completed")]).await;
            refused(
                &closed,
                412,
                &["Done?", "is blocked by open issues", "Close issue"],
            );
            check(&alice.page(FIRST).await, &["!Done?"]);
        }
    }
    assert_eq!(alice.get(FIRST).await.status, 404);
}

#[tokio::test]
async fn a_long_timeline_loads_in_pieces() {
    let Site {
        alice,
        forge: _forge,
        ..
    } = start().await;
    open(&alice, "project", &[("title", "v0")]).await;
    let token = alice.token().await;
    for number in 1..=103 {
        let title = format!("v{number}");
        alice
            .post_without_token(
                &format!("{FIRST}/title"),
                &[("token", &token), ("title", &title)],
            )
            .await;
    }
    let page = alice.page(FIRST).await;
    check(
        &page,
        &[
            "<strong>v50<",
            "3 hidden items",
            "?from=50",
            "!<strong>v51<",
            "!<strong>v53<",
            "<strong>v54<",
            "<strong>v103<",
        ],
    );
    let page = alice.page(&format!("{FIRST}?from=50")).await;
    check(
        &page,
        &[
            "Show earlier",
            "!<strong>v50<",
            "<strong>v51<",
            "<strong>v103<",
            "!Load more",
        ],
    );
    assert_eq!(page.matches("changed the title").count(), 53);
}

#[tokio::test]
async fn private_things_stay_hidden() {
    let Site { forge, alice, bob } = start().await;
    open(
        &alice,
        "project",
        &[("title", "Public"), ("body", "alice/secret#1")],
    )
    .await;
    open(
        &alice,
        "secret",
        &[("title", "Classified"), ("body", "alice/project#1 @bob")],
    )
    .await;
    let page = act(
        &alice,
        "relate",
        &[("relation", "related"), ("other", "alice/secret#1")],
    )
    .await;
    check(&page, &["Classified", "mentioned this"]);
    for path in [
        FIRST,
        "/issues?q=",
        "/issues?q=mentions:@me",
        "/issues?q=author:alice",
    ] {
        check(
            &bob.page(path).await,
            &[
                "!Classified",
                "!/alice/secret",
                "!mentioned this",
                "!Related to",
            ],
        );
    }
    for path in [
        "issues",
        "issues/1",
        "issues/new",
        "issues/1/posts/body/history",
        "labels",
        "milestones",
    ] {
        assert_eq!(
            bob.get(&format!("/alice/secret/{path}")).await.status,
            404,
            "{path}"
        );
    }
    refused(
        &bob.get("/issues?q=repo:alice/secret").await,
        422,
        &["There is no repository"],
    );
    assert_eq!(Browser::new(&forge).get("/issues").await.status, 303);
}

#[tokio::test]
async fn archiving_and_a_disabled_unit_are_obeyed() {
    let Site { forge, alice, .. } = start().await;
    for repo in ["project", "secret"] {
        open(&alice, repo, &[("title", "One")]).await;
    }
    send(
        &forge,
        "alice",
        "PATCH /repos/alice/project",
        json!({"archived": true}),
        200,
    )
    .await;
    check(
        &alice.page(FIRST).await,
        &["nobody can comment", "!/labels\"", "!/posts/body/edit"],
    );
    send(
        &forge,
        "alice",
        "PATCH /repos/alice/secret",
        json!({"has_issues": false}),
        200,
    )
    .await;
    for path in ["issues", "issues/1", "issues/new"] {
        assert_eq!(
            alice.get(&format!("/alice/secret/{path}")).await.status,
            404,
            "{path}"
        );
    }
}

#[tokio::test]
async fn a_hidden_comment_is_collapsed_until_a_writer_restores_it() {
    let Site { forge, alice, bob } = start().await;
    open(&bob, "project", &[("title", "Crash")]).await;
    let page = follow(&bob, &comment(&bob, &[("body", "Buy now")]).await).await;
    let action = format!(
        "posts/{}/minimize",
        between(&page, "id=\"issuecomment-", "\"")
    );
    check(
        &act(&alice, &action, &[("hidden_as", "spam")]).await,
        &["Unhide"],
    );
    check(
        &forge.get(FIRST).await.text(),
        &["hidden as spam.</summary>", "Buy now", "!Unhide"],
    );
    assert_eq!(
        bob.post(&format!("{FIRST}/{action}"), &[]).await.status,
        403
    );
    check(&act(&alice, &action, &[]).await, &["!hidden as spam"]);
}
