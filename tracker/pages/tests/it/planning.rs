//! Labels and milestones.

use domain::organizations::NewOrganization;
use platform_testkit::api::send;
use serde_json::json;

use crate::tracker_pages::{SCRIPT, Site, check, comment, create, open, refused, start};

const LABELS: &str = "/alice/project/labels";
const MILESTONES: &str = "/alice/project/milestones";

#[tokio::test]
async fn labels_are_created_edited_and_deleted() {
    let Site {
        alice,
        bob,
        forge: _forge,
    } = start().await;
    let (defaults, new) = (format!("{LABELS}/defaults"), format!("{LABELS}/new"));
    assert_eq!(bob.post(&defaults, &[]).await.status, 403);
    assert_eq!(bob.get(&new).await.status, 403);
    let page = alice
        .follow(&alice.submit(LABELS, &defaults, &[]).await)
        .await;
    check(
        &page,
        &[">bug<", "href=\"/alice/project/issues\" aria-current"],
    );
    refused(
        &alice
            .submit(&new, &new, &[("name", "kept"), ("color", SCRIPT)])
            .await,
        422,
        &["value=\"kept\"", "field-error"],
    );
    let edit = format!(
        "{LABELS}/{}",
        create(&alice, "labels", &[("name", SCRIPT), ("color", "#FFFF00")]).await
    );
    check(
        &bob.page(LABELS).await,
        &["issue-label on-light", "fill=\"#ffff00\"", "!Delete"],
    );
    let page = alice
        .follow(
            &alice
                .submit(&edit, &edit, &[("name", "old"), ("archived", "true")])
                .await,
        )
        .await;
    check(&page, &[">old<", ">archived<", "fill=\"#ffff00\""]);
    check(
        &open(&alice, "project", &[("title", "One")]).await,
        &[">bug<", "!>old<"],
    );
    check(
        &alice
            .follow(&alice.submit(LABELS, &format!("{edit}/delete"), &[]).await)
            .await,
        &["!>old<"],
    );
}

#[tokio::test]
async fn an_organisations_labels_serve_its_repositories() {
    let Site { forge, alice, bob } = start().await;
    let owner = forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let organization = NewOrganization {
        name: "acme",
        ..NewOrganization::default()
    };
    forge
        .forge
        .organizations
        .create(&owner, organization)
        .await
        .unwrap();
    send(
        &forge,
        "alice",
        "POST /orgs/acme/repos",
        json!({"name": "tool"}),
        201,
    )
    .await;
    let new = "/org/acme/settings/labels/new";
    assert_eq!(
        bob.post(new, &[("name", "theirs"), ("color", "fff")])
            .await
            .status,
        403
    );
    check(
        &alice
            .follow(&alice.submit(new, new, &[("name", "shared")]).await)
            .await,
        &[">shared<", "Organisation settings"],
    );
    check(
        &alice.page("/acme/tool/labels").await,
        &["Labels of the organisation", ">shared<", "!Edit shared"],
    );
    check(&alice.page("/acme/tool/issues/new").await, &[">shared<"]);
    // The filter menus name the members only to those who were granted access.
    check(
        &alice.page("/acme/tool/issues").await,
        &["assignee%3Aalice"],
    );
    check(
        &bob.page("/acme/tool/issues").await,
        &["label%3Ashared", "!alice"],
    );
}

#[tokio::test]
async fn milestones_show_their_progress() {
    let Site {
        alice,
        bob,
        forge: _forge,
    } = start().await;
    let new = format!("{MILESTONES}/new");
    refused(
        &alice
            .submit(&new, &new, &[("title", "kept"), ("due", "soon")])
            .await,
        422,
        &["value=\"kept\"", "like 2030-12-31"],
    );
    let id = create(
        &alice,
        "milestones",
        &[
            ("title", SCRIPT),
            ("description", SCRIPT),
            ("due", "2999-01-31"),
        ],
    )
    .await;
    for title in ["One", "Two"] {
        open(&alice, "project", &[("title", title), ("milestone", &id)]).await;
    }
    comment(&alice, &[("close", "completed")]).await;
    check(
        &bob.page(MILESTONES).await,
        &["50% complete", "Due 2999-01-31", "!New milestone"],
    );
    check(
        &bob.follow(&bob.get(&format!("/alice/project/milestone/{id}")).await)
            .await,
        &[">Two<", "1 Closed"],
    );
    let [edit, state, delete] =
        ["edit", "state", "delete"].map(|name| format!("{MILESTONES}/{id}/{name}"));
    for action in [&edit, &state, &delete] {
        assert_eq!(
            bob.post(action, &[("title", "mine")]).await.status,
            403,
            "{action}"
        );
    }
    check(
        &alice
            .follow(&alice.submit(&edit, &edit, &[("title", "v2")]).await)
            .await,
        &[">v2<", "Due 2999-01-31"],
    );
    check(
        &alice
            .follow(&alice.submit(MILESTONES, &state, &[]).await)
            .await,
        &["No open milestones"],
    );
    let closed = format!("{MILESTONES}?state=closed");
    alice
        .follow(&alice.submit(&closed, &delete, &[]).await)
        .await;
    check(&alice.page(&closed).await, &["No closed milestones"]);
}
