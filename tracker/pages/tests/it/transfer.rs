//! Moving an issue to another repository.

use platform_testkit::api::send;
use serde_json::json;

use crate::tracker_pages::{
    FIRST, ISSUES, Site, check, comment, create, follow, open, refused, start,
};

const MOVED: &str = "/alice/secret/issues/2";

/// Starts a site whose first issue has a label, a comment and references.
async fn discussed() -> Site {
    let Site { forge, alice, bob } = start().await;
    let label = create(
        &alice,
        "labels",
        &[("name", "engine"), ("color", "#ff0000")],
    )
    .await;
    open(
        &alice,
        "project",
        &[
            ("title", "Leak"),
            ("body", "See #2, `#2`"),
            ("label", &label),
        ],
    )
    .await;
    open(
        &alice,
        "project",
        &[("title", "Other"), ("body", "Like #1")],
    )
    .await;
    open(&alice, "secret", &[("title", "Earlier")]).await;
    comment(&bob, &[("body", "Confirmed in #2")]).await;
    Site { forge, alice, bob }
}

#[tokio::test]
async fn a_transfer_needs_another_repository_and_write_access_to_both() {
    let Site { forge, alice, bob } = discussed().await;
    send(
        &forge,
        "bob",
        "POST /user/repos",
        json!({"name": "own"}),
        201,
    )
    .await;
    let form = format!("{FIRST}/transfer");
    for (browser, target, status) in [
        (&bob, "bob/own", 403),
        (&alice, "bob/own", 403),
        (&alice, "project", 422),
        (&alice, "missing", 422),
    ] {
        refused(
            &browser.post(&form, &[("repository", target)]).await,
            status,
            &[],
        );
    }
}

#[tokio::test]
async fn an_issue_moves_with_its_comments_and_never_becomes_more_visible() {
    let Site { forge, alice, bob } = discussed().await;
    let form = format!("{FIRST}/transfer");
    let moved = alice
        .submit(
            &form,
            &form,
            &[("repository", "secret"), ("create_labels", "true")],
        )
        .await;
    forge.run_jobs().await;
    let page = follow(&alice, &moved).await;
    check(&page, &["Confirmed", "transferred this", "<code>#2</code>"]);
    assert_eq!(page.matches(">alice/project#2</a>").count(), 2);
    check(
        &alice
            .page("/alice/secret/issues?q=label:engine+confirmed")
            .await,
        &["Leak", "!Earlier"],
    );
    for (name, count) in [("project", 1), ("secret", 2)] {
        let found = send(
            &forge,
            "alice",
            &format!("GET /repos/alice/{name}"),
            json!({}),
            200,
        )
        .await;
        assert_eq!(found.json()["open_issues_count"], count);
    }

    assert_eq!(alice.get(FIRST).await.header("location").unwrap(), MOVED);
    assert_eq!(bob.get(FIRST).await.status, 404);
    check(
        &alice.page(&format!("{ISSUES}/2")).await,
        &[&format!("issue-reference\" href=\"{MOVED}\"")],
    );
    check(
        &bob.page(&format!("{ISSUES}/2")).await,
        &["!secret", "!Leak"],
    );
    refused(
        &alice.post(&format!("{FIRST}/pin"), &[]).await,
        409,
        &["alice/secret#2"],
    );
    refused(
        &alice
            .post(&format!("{MOVED}/transfer"), &[("repository", "project")])
            .await,
        422,
        &["more visible"],
    );
}
