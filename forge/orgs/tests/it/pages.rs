use platform_testkit::{Browser, Response};
use serde_json::json;

use crate::frontend_orgs::harness::Harness;

const SCRIPT: &str = "<script>alert(1)</script>";

/// Asserts that a form was shown again with an error, and with what was typed.
fn assert_refused(response: &Response, cause: &str, typed: &str) {
    let page = response.text();
    assert_eq!(response.status, 422, "{page}");
    assert!(page.contains(cause) && page.contains(typed), "{page}");
    assert!(!page.contains(SCRIPT));
}

/// Submits the form that a page posts to itself.
async fn fill(browser: &Browser, page: &str, fields: &[(&str, &str)]) -> Response {
    browser.submit(page, page, fields).await
}

#[tokio::test]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn an_organization_is_run_from_the_browser() {
    let h = Harness::start().await;
    let (alice, bob) = (
        Browser::sign_in(&h.forge, "alice").await,
        Browser::sign_in(&h.forge, "bob").await,
    );
    let taken = fill(
        &alice,
        "/org/create",
        &[("name", "BOB"), ("full_name", SCRIPT)],
    )
    .await;
    assert_refused(&taken, "exists", "&lt;script&gt;");
    let created = fill(
        &alice,
        "/org/create",
        &[("name", " acme "), ("visibility", "private")],
    )
    .await;
    assert_eq!(created.header("location"), Some("/acme"));
    assert_eq!(bob.get("/org/acme/members").await.status, 404);
    let settings = "/org/acme/settings";
    assert_refused(
        &fill(&alice, settings, &[("website", "ftp://x")]).await,
        "http://",
        "ftp://x",
    );
    let saved = fill(
        &alice,
        settings,
        &[
            ("description", SCRIPT),
            ("members_create_repositories", "true"),
        ],
    )
    .await;
    assert!(!alice.follow(&saved).await.contains(SCRIPT));

    let members = "/org/acme/members";
    assert_refused(
        &alice
            .post(members, &[("name", "nobody"), ("level", "member")])
            .await,
        "no user",
        "nobody",
    );
    assert_refused(
        &alice
            .post(
                members,
                &[("name", "alice"), ("level", "member"), ("change", "true")],
            )
            .await,
        "needs an owner",
        "alice",
    );
    alice
        .follow(
            &alice
                .post(members, &[("name", "@Bob"), ("level", "member")])
                .await,
        )
        .await;
    let new = "/org/acme/teams/new";
    assert_refused(
        &fill(&alice, new, &[("name", "new")]).await,
        "reserved",
        "new",
    );
    alice
        .follow(&fill(&alice, new, &[("name", "staff"), ("description", SCRIPT)]).await)
        .await;
    let staff = h
        .call("alice", "GET /orgs/acme/teams/search?q=staff", 200)
        .await
        .json();
    let staff = staff["data"][0]["id"].to_string();
    let custom = [
        ("name", "docs"),
        ("parent", &staff),
        ("permission", "custom"),
        ("unit", "wiki:write"),
        ("unit", "code:read"),
    ];
    assert!(
        alice
            .follow(&fill(&alice, new, &custom).await)
            .await
            .contains("access of")
    );
    alice
        .follow(&fill(&alice, "/org/acme/teams/docs/edit", &[]).await)
        .await;
    let docs = h
        .call("alice", "GET /orgs/acme/teams/search?q=docs", 200)
        .await
        .json()["data"][0]
        .take();
    assert_eq!(
        docs["units_map"],
        json!({ "repo.code": "read", "repo.wiki": "write" })
    );
    let cycle = fill(
        &alice,
        "/org/acme/teams/staff/edit",
        &[("parent", &docs["id"].to_string())],
    )
    .await;
    assert_refused(&cycle, "descendants", "staff");
    alice
        .follow(
            &fill(
                &alice,
                "/org/acme/teams/Owners/edit",
                &[("description", "All")],
            )
            .await,
        )
        .await;
    let tree = bob.page("/org/acme/teams").await;
    assert!(
        tree.contains("Child teams of staff")
            && !tree.contains(SCRIPT)
            && !tree.contains("New team")
    );
    for page in [settings, new, "/org/acme/teams/docs/edit"] {
        assert_eq!(bob.get(page).await.status, 403, "{page}");
    }

    bob.follow(
        &bob.submit(
            "/user/settings/organization",
            "/org/acme/members/visibility",
            &[],
        )
        .await,
    )
    .await;
    assert_eq!(
        h.listed("alice", "/orgs/acme/public_members", "login")
            .await,
        "bob"
    );
    let other = bob
        .post(
            "/org/acme/members/visibility",
            &[("name", "alice"), ("public", "true")],
        )
        .await;
    assert_eq!(other.status, 403);
    assert!(
        alice
            .follow(&alice.post("/org/acme/leave", &[]).await)
            .await
            .contains("needs an owner")
    );
    assert!(
        bob.follow(&bob.post("/org/acme/leave", &[]).await)
            .await
            .contains("in no organisation")
    );
    let delete = "/org/acme/settings/delete";
    assert_eq!(
        alice
            .submit(settings, delete, &[("confirm", "other")])
            .await
            .status,
        422
    );
    alice
        .follow(&alice.submit(settings, delete, &[("confirm", "acme")]).await)
        .await;
    h.call("alice", "GET /orgs/acme", 404).await;
}

#[tokio::test]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn access_to_a_repository_is_managed_from_the_browser() {
    let h = Harness::with_acme().await;
    h.team(json!({ "name": "devs", "permission": "write" }))
        .await;
    let (alice, bob) = (
        Browser::sign_in(&h.forge, "alice").await,
        Browser::sign_in(&h.forge, "bob").await,
    );
    let (team, access) = ("/org/acme/teams/devs", "/acme/app/settings/collaboration");
    let repositories = "/org/acme/teams/devs/repositories";
    assert_refused(
        &fill(&alice, repositories, &[("name", "alice/other")]).await,
        "no repository",
        "alice/other",
    );
    let steps = [
        (team, "", &[("name", "bob")][..], "none"),
        (repositories, "", &[("name", "app")], "write"),
        (access, "/team/delete", &[("name", "devs")], "none"),
        (access, "/team", &[], "write"),
        (repositories, "/remove", &[("name", "app")], "none"),
        (access, "", &[("name", "bob"), ("level", "read")], "read"),
        (access, "/delete", &[("name", "bob")], "none"),
        (access, "", &[("name", "bob"), ("level", "admin")], "admin"),
    ];
    for (page, action, fields, level) in steps {
        alice
            .follow(&alice.submit(page, &format!("{page}{action}"), fields).await)
            .await;
        assert_eq!(h.level("acme/app", "bob").await, level, "{page}{action}");
    }
    assert!(!bob.page(access).await.contains("Add team"));
    assert_eq!(
        bob.post(&format!("{access}/team"), &[("name", "devs")])
            .await
            .status,
        403
    );
    let transfer = "/acme/app/settings/transfer";
    assert_eq!(bob.get(transfer).await.status, 403);

    let forms = "/org/create /org/acme/settings /org/acme/settings/delete /org/acme/members \
         /org/acme/members/remove /org/acme/members/visibility /org/acme/leave /org/acme/teams/new \
         /user/settings/transfers";
    let below = [
        (
            team,
            &[
                "",
                "/remove",
                "/repositories",
                "/repositories/remove",
                "/edit",
                "/delete",
            ][..],
        ),
        (access, &["", "/delete", "/team", "/team/delete"]),
        (transfer, &["", "/cancel"]),
    ];
    let below = below
        .iter()
        .flat_map(|(base, rests)| rests.iter().map(move |rest| format!("{base}{rest}")));
    for action in forms.split(' ').map(str::to_owned).chain(below) {
        let forged = alice.post_without_token(&action, &[("name", "bob")]).await;
        assert_eq!(forged.status, 403, "{action}");
    }

    assert_refused(
        &fill(&alice, transfer, &[("new_owner", "bob"), ("confirm", "x")]).await,
        "To confirm",
        "bob",
    );
    assert_refused(
        &fill(
            &alice,
            transfer,
            &[("new_owner", "nobody"), ("confirm", "app")],
        )
        .await,
        "not exist",
        "nobody",
    );
    let offered = fill(
        &alice,
        transfer,
        &[("new_owner", "bob"), ("confirm", "app")],
    )
    .await;
    assert!(alice.follow(&offered).await.contains("Withdraw"));
    let accepted = fill(&bob, "/user/settings/transfers", &[("accept", "true")]).await;
    assert_eq!(accepted.header("location"), Some("/bob/app"));
    let former = bob.get("/acme/app").await;
    assert!(former.header("location").unwrap().ends_with("/bob/app"));
    assert_eq!(alice.get("/acme/app").await.status, 404);
}
