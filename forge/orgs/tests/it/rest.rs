use platform_testkit::{Request, openapi};
use serde_json::{Value, json};

use crate::frontend_orgs::harness::Harness;

#[tokio::test]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn organizations_are_created_changed_hidden_and_deleted() {
    let h = Harness::start().await;
    h.forge.account("root", true).await;
    assert!(
        openapi::check(&h.forge)
            .await
            .contains(&"orgCreateTeam".to_owned())
    );
    let new = json!({ "UserName": "Acme", "Full_Name": " <b>Acme</b> ", "visibility": "", "website": null });
    let acme = h.send("alice", "POST /orgs", new, 201).await.json();
    assert_eq!(acme["full_name"], "<b>Acme</b>");
    assert_eq!(
        (&acme["visibility"], &acme["base_permission"]),
        (&json!("public"), &json!("none"))
    );
    for (body, cause) in [
        (json!({}), "username"),
        (json!({ "username": "ACME" }), "exists"),
        (json!({ "username": "bob" }), "exists"),
        (json!({ "username": "api" }), "reserved"),
        (
            json!({ "username": "new-one", "visibility": "secret" }),
            "visibility",
        ),
        (
            json!({ "username": "new-one", "website": "javascript:alert(1)" }),
            "website",
        ),
        (
            json!({ "username": "new-one", "description": "a\u{0}b" }),
            "description",
        ),
        (json!({ "username": "new-one", "email": "nobody" }), "email"),
        (
            json!({ "username": "new-one", "base_permission": "owner" }),
            "base permission",
        ),
    ] {
        let refusal = h.send("alice", "POST /orgs", body, 422).await.message();
        assert!(refusal.contains(cause), "{refusal}");
    }
    let hidden = json!({ "username": "hidden", "visibility": "private" });
    h.send("root", "POST /admin/users/bob/orgs", hidden, 201)
        .await;
    for (user, path, expected) in [
        ("", "/orgs", "Acme"),
        ("bob", "/orgs", "Acme hidden"),
        ("root", "/admin/orgs", "Acme hidden"),
        ("bob", "/user/orgs", "hidden"),
        ("carol", "/user/orgs", ""),
        ("bob", "/users/alice/orgs", ""),
        ("alice", "/users/alice/orgs", "Acme"),
    ] {
        assert_eq!(
            h.listed(user, path, "name").await,
            expected,
            "{user} {path}"
        );
    }
    h.call("", "GET /user/orgs", 401).await;
    h.call("alice", "GET /orgs/hidden", 404).await;
    h.call("alice", "GET /orgs/bob", 404).await;
    h.call("alice", "GET /users/hidden", 404).await;
    let as_user = h.call("bob", "GET /users/hidden", 200).await;
    assert_eq!(as_user.json()["is_organization"], true);
    assert_eq!(
        h.listed("root", "/users/search", "login").await,
        "alice bob carol root"
    );
    h.send(
        "root",
        "POST /users/acme/tokens",
        json!({ "name": "x", "scopes": ["all"] }),
        404,
    )
    .await;
    h.call("root", "GET /user?sudo=acme", 404).await;
    h.send("bob", "PATCH /orgs/acme", json!({}), 403).await;
    let edited = h
        .send(
            "alice",
            "PATCH /orgs/acme",
            json!({ "visibility": "limited" }),
            200,
        )
        .await;
    assert_eq!(edited.json()["full_name"], "<b>Acme</b>");
    h.call("", "GET /orgs/acme", 404).await;
    let refusal = h
        .call("root", "DELETE /admin/users/bob", 422)
        .await
        .message();
    assert!(refusal.contains("only owner"), "{refusal}");
    h.call("bob", "DELETE /orgs/hidden", 204).await;
    h.call("root", "DELETE /admin/users/bob", 204).await;
    assert_eq!(h.actors("organization.create").await, ["alice", "root"]);
}

#[tokio::test]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn roles_decide_what_members_see() {
    let h = Harness::with_acme().await;
    h.send(
        "alice",
        "PATCH /orgs/acme",
        json!({ "base_permission": "write" }),
        200,
    )
    .await;
    h.call("alice", "PUT /orgs/acme/memberships/bob", 200).await;
    h.send(
        "alice",
        "PUT /orgs/acme/memberships/carol",
        json!({ "role": "billing" }),
        200,
    )
    .await;
    assert_eq!(
        h.listed("bob", "/orgs/acme/members", "role").await,
        "owner member billing"
    );
    assert_eq!(
        h.listed("bob", "/user/repos", "full_name").await,
        "acme/app"
    );
    assert_eq!(h.listed("carol", "/orgs/acme/repos", "name").await, "");
    h.call("carol", "GET /repos/acme/app", 404).await;
    h.call("carol", "GET /orgs/acme/teams", 403).await;
    let permissions = h
        .call("bob", "GET /users/bob/orgs/acme/permissions", 200)
        .await
        .json();
    assert_eq!(
        (&permissions["can_write"], &permissions["is_admin"]),
        (&json!(true), &json!(false))
    );

    assert_eq!(h.listed("", "/orgs/acme/members", "login").await, "");
    h.call("alice", "PUT /orgs/acme/public_members/bob", 403)
        .await;
    h.call("bob", "PUT /orgs/acme/public_members/bob", 204)
        .await;
    assert_eq!(
        h.listed("", "/orgs/acme/public_members", "login").await,
        "bob"
    );
    assert_eq!(h.listed("", "/users/bob/orgs", "name").await, "acme");
    h.call("", "GET /orgs/acme/members/alice", 303).await;
    h.call("", "GET /orgs/acme/public_members/alice", 404).await;
    h.call("bob", "GET /orgs/acme/members/alice", 204).await;
    h.call("alice", "DELETE /orgs/acme/public_members/bob", 204)
        .await;
    h.call("", "GET /orgs/acme/public_members/bob", 404).await;

    let teams = h.call("bob", "GET /orgs/acme/teams", 200).await.json();
    assert_eq!(
        (&teams[0]["name"], &teams[0]["permission"]),
        (&json!("Owners"), &json!("owner"))
    );
    let owners = format!("/teams/{}", teams[0]["id"]);
    for line in [
        "DELETE /orgs/acme/members/alice".to_owned(),
        format!("DELETE {owners}/members/alice"),
    ] {
        let refusal = h.call("alice", &line, 422).await.message();
        assert!(refusal.contains("needs an owner"), "{refusal}");
    }
    h.send(
        "bob",
        "PUT /orgs/acme/memberships/bob",
        json!({ "role": "owner" }),
        403,
    )
    .await;
    h.call("bob", &format!("PUT {owners}/members/bob"), 403)
        .await;
    h.call("bob", "DELETE /orgs/acme/members/carol", 403).await;
    h.call("alice", &format!("PUT {owners}/members/bob"), 204)
        .await;
    assert_eq!(h.level("acme/app", "bob").await, "owner");
    h.call("alice", "DELETE /orgs/acme/members/alice", 204)
        .await;
    h.call("alice", "GET /repos/acme/app", 404).await;
    let refusal = h.call("bob", "DELETE /orgs/acme", 422).await.message();
    assert!(refusal.contains("owns repositories"), "{refusal}");
}

#[tokio::test]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn teams_nest_and_have_a_level_per_unit() {
    let h = Harness::with_acme().await;
    let units = json!({ "repo.code": "write", "repo.wiki": "read", "repo.ext_wiki": "none" });
    let parent = h
        .team(json!({ "name": "Engineering", "permission": "read", "units_map": units }))
        .await;
    let id = |path: &str| path["/teams/".len()..].parse::<i64>().unwrap();
    let child = h
        .team(json!({ "name": "web", "units": ["repo.releases"], "parent": id(&parent) }))
        .await;
    h.call("alice", &format!("PUT {child}/members/bob"), 204)
        .await;
    h.call("alice", &format!("PUT {child}/repos/acme/app"), 204)
        .await;
    // The releases unit shows the repository, but not its code.
    let seen = h.call("bob", "GET /repos/acme/app", 200).await.json();
    assert_eq!(seen["permissions"]["pull"], false);
    h.call("bob", "GET /repos/acme/app/raw/README.md", 404)
        .await;
    h.call("alice", "PUT /repos/acme/app/teams/engineering", 204)
        .await;
    assert_eq!(h.level("acme/app", "bob").await, "write");
    h.call("bob", "GET /repos/acme/app/raw/README.md", 200)
        .await;
    assert_eq!(
        h.listed("bob", "/repos/acme/app/teams", "name").await,
        "Owners Engineering web"
    );
    assert_eq!(
        h.listed("bob", "/repos/acme/app/assignees", "login").await,
        "alice bob"
    );
    assert_eq!(h.listed("bob", "/user/teams", "name").await, "web");
    assert_eq!(
        h.listed("bob", &format!("{parent}/repos"), "name").await,
        "app"
    );
    assert_eq!(
        h.listed("bob", &format!("{child}/members"), "login").await,
        "bob"
    );
    assert_eq!(
        h.listed("bob", "/orgs/acme/teams/search?q=ENG", "name")
            .await,
        "Engineering"
    );
    h.call("carol", &format!("GET {child}"), 404).await;

    // A team that is sent back as it was read stays as it is.
    let read = h.call("bob", &format!("GET {parent}"), 200).await.json();
    assert_eq!(
        read["units_map"],
        json!({ "repo.code": "write", "repo.wiki": "read" })
    );
    assert_eq!(
        h.send("alice", &format!("PATCH {parent}"), read.clone(), 200)
            .await
            .json(),
        read
    );
    for (body, cause) in [
        (json!({ "parent": id(&child) }), "descendants"),
        (json!({ "parent": i64::MAX }), "same organisation"),
        (json!({ "name": "WEB" }), "exists"),
        (json!({ "name": "a b" }), "team name"),
        (json!({ "permission": "owner" }), "permission"),
        (json!({ "units": ["repo.everything"] }), "units"),
        (json!({ "visibility": "private" }), "visibility"),
    ] {
        let refusal = h
            .send("alice", &format!("PATCH {parent}"), body, 422)
            .await
            .message();
        assert!(refusal.contains(cause), "{refusal}");
    }
    h.call("alice", &format!("DELETE {parent}"), 422).await;

    h.send(
        "alice",
        &format!("PATCH {parent}"),
        json!({ "permission": "admin" }),
        200,
    )
    .await;
    h.send(
        "bob",
        "PATCH /repos/acme/app",
        json!({ "description": "ours" }),
        200,
    )
    .await;
    h.call("bob", "DELETE /repos/acme/app", 403).await;
    h.send(
        "bob",
        "POST /repos/acme/app/transfer",
        json!({ "new_owner": "bob" }),
        403,
    )
    .await;
    h.call("bob", "DELETE /repos/acme/app/teams/web", 403).await;
    h.send(
        "alice",
        "PATCH /orgs/acme",
        json!({ "repo_admin_change_team_access": true }),
        200,
    )
    .await;
    h.call("bob", "DELETE /repos/acme/app/teams/web", 204).await;
    let moved = h
        .send(
            "alice",
            &format!("PATCH {child}"),
            json!({ "parent": 0 }),
            200,
        )
        .await;
    assert_eq!(moved.json()["parent"], Value::Null);
    h.call("bob", "GET /repos/acme/app", 404).await;
    h.call("alice", &format!("DELETE {parent}"), 204).await;
    assert_eq!(h.actors("team.remove_repository").await, ["bob"]);
}

#[tokio::test]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn collaborators_share_a_private_repository() {
    let h = Harness::start().await;
    let created = h
        .send(
            "alice",
            "POST /user/repos",
            json!({ "name": "notes", "private": true }),
            201,
        )
        .await;
    let bob = "/repos/alice/notes/collaborators/bob";
    h.send(
        "alice",
        &format!("PUT {bob}"),
        json!({ "permission": "Read" }),
        204,
    )
    .await;
    h.call("alice", &format!("PUT {bob}"), 204).await;
    assert_eq!(
        h.listed("bob", "/repos/alice/notes/collaborators", "permission")
            .await,
        "read"
    );
    assert_eq!(
        h.listed("bob", "/repos/search", "full_name").await,
        "alice/notes"
    );
    assert_eq!(
        h.listed("bob", "/repos/alice/notes/reviewers", "login")
            .await,
        "alice bob"
    );
    assert_eq!(
        h.listed("bob", "/repos/alice/notes/assignees", "login")
            .await,
        "alice"
    );
    h.call("bob", &format!("GET {bob}"), 204).await;
    h.call(
        "bob",
        "GET /repos/alice/notes/collaborators/alice/permission",
        403,
    )
    .await;
    h.send(
        "bob",
        &format!("PUT {bob}"),
        json!({ "permission": "admin" }),
        403,
    )
    .await;
    for (name, body) in [
        ("nobody", json!({})),
        ("alice", json!({})),
        ("carol", json!({ "permission": "owner" })),
    ] {
        h.send(
            "alice",
            &format!("PUT /repos/alice/notes/collaborators/{name}"),
            body,
            422,
        )
        .await;
    }
    h.call("alice", "GET /repos/alice/notes/teams", 405).await;
    let token = h.forge.token(&h.bob, &["all", "public-only"]).await;
    let public_only = Request::get("/api/v1/repos/alice/notes").token(&token);
    assert_eq!(h.forge.send(public_only).await.status, 404);

    h.call("alice", "DELETE /repos/alice/notes", 204).await;
    let restore = format!("POST /deleted/repos/{}/restore", created.json()["id"]);
    h.call("bob", &restore, 404).await;
    h.call("alice", &restore, 200).await;
    assert_eq!(h.level("alice/notes", "bob").await, "read");
    h.call("bob", &format!("DELETE {bob}"), 204).await;
    h.call("bob", "GET /repos/alice/notes", 404).await;
    h.send(
        "alice",
        "PATCH /repos/alice/notes",
        json!({ "private": false }),
        200,
    )
    .await;
    h.call("carol", "GET /repos/alice/notes/collaborators", 403)
        .await;
}
