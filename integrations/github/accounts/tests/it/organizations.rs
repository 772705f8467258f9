use domain::site_policy::SitePolicy;
use github_testkit::pluck;
use platform_testkit::api;
use serde_json::json;

use crate::github_accounts::support::{logins, start};

#[tokio::test]
async fn an_owner_changes_and_deletes_an_organization() {
    let (project, alice) = start().await;
    let body = json!({ "blog": "https://example.org", "default_repository_permission": "write", "company": "" });
    let changed = alice.send("PATCH ~", body, 200).await.json();
    assert_eq!(
        [&changed["name"], &changed["default_repository_permission"]],
        ["Widget Works", "write"]
    );
    assert_eq!(alice.get("~").await, changed);
    alice
        .send(
            "PATCH ~",
            json!({ "members_can_create_private_repositories": false }),
            422,
        )
        .await;
    for path in ["/organizations", "/user/orgs", "/users/alice/orgs"] {
        assert_eq!(logins(&alice, path).await, "acme");
    }
    assert_eq!(logins(&alice.by("bob"), "/users/alice/orgs").await, "");
    alice.call("DELETE ~", 422).await;
    api::send(
        &project.forge,
        "alice",
        "POST /orgs",
        json!({ "username": "empty" }),
        201,
    )
    .await;
    alice.call("DELETE /orgs/empty", 202).await;
    alice.call("GET /orgs/empty", 404).await;
}

#[tokio::test]
async fn members_are_invited_listed_and_removed() {
    let (project, alice) = start().await;
    let (bob, carol) = (alice.by("bob"), alice.by("carol"));
    SitePolicy::RequireInvitations
        .set(&project.forge.forge.db, true)
        .await
        .unwrap();
    assert_eq!(
        alice.call("PUT ~/memberships/bob", 200).await.json()["state"],
        "pending"
    );
    assert_eq!(
        pluck(&bob.get("/user/memberships/orgs").await, "state"),
        "pending"
    );
    assert_eq!(
        bob.get("/user/memberships/orgs?state=active").await,
        json!([])
    );
    alice.call("GET ~/members/bob", 404).await;
    let (accept, active) = (
        "PATCH /user/memberships/orgs/acme",
        json!({ "state": "active" }),
    );
    carol.send(accept, active.clone(), 404).await;
    bob.send(accept, active, 200).await;
    assert_eq!(
        bob.get("/user/memberships/orgs/acme").await["state"],
        "active"
    );
    assert_eq!(bob.get("~/memberships/alice").await["role"], "admin");
    alice.call("GET ~/members/bob", 204).await;
    for (query, expected) in [
        ("role=admin", "alice"),
        ("role=member", "bob"),
        ("filter=2fa_disabled", "alice bob"),
    ] {
        assert_eq!(
            logins(&alice, &format!("~/members?{query}")).await,
            expected
        );
        carol.call(&format!("GET ~/members?{query}"), 422).await;
    }

    alice.call("PUT ~/public_members/bob", 403).await;
    bob.call("PUT ~/public_members/bob", 204).await;
    for path in ["~/members", "~/public_members"] {
        assert_eq!(logins(&carol, path).await, "bob");
    }
    carol.call("GET ~/members/alice", 302).await;
    carol.call("GET ~/public_members/bob", 204).await;
    alice.call("DELETE ~/public_members/bob", 204).await;
    carol.call("GET ~/public_members/bob", 404).await;

    alice
        .call("PUT ~/teams/owners/memberships/carol", 200)
        .await;
    for path in ["~/memberships/carol", "~/teams/owners/memberships/carol"] {
        assert_eq!(alice.get(path).await["state"], "pending");
        bob.call(&format!("GET {path}"), 404).await;
    }
    alice.call("DELETE ~/memberships/carol", 204).await;
    alice.call("GET ~/memberships/carol", 404).await;
    alice.call("DELETE ~/members/bob", 204).await;
    assert_eq!(logins(&alice, "~/members").await, "alice");
}
