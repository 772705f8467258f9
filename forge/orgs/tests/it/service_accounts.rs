//! The rights, credentials and life cycle of service accounts.

use std::time::Duration;

use domain::automations::Kind;
use frontend_core::time::rfc3339;
use platform_testkit::automations::assert_recovered;
use platform_testkit::git::{commit, git};
use platform_testkit::{Browser, PASSWORD};
use serde_json::Value::{self, Null};
use serde_json::json;

use crate::frontend_orgs::harness::Harness;

const ROBOT: &str = "/orgs/acme/service_accounts/robot";
const ISSUE: &str = "POST /orgs/acme/service_accounts/robot/tokens";
const APP: &str = "GET /repos/acme/app";
const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKI2QYz/uu/DzoHa54L+cam94Kx8im0ea7a3OcCskLl3";

pub(crate) async fn create_account(h: &Harness) {
    h.send(
        "alice",
        "POST /orgs/acme/service_accounts",
        json!({ "username": "robot" }),
        201,
    )
    .await;
}

fn options(h: &Harness, name: &str, scopes: &[&str], days: u64) -> Value {
    let expires = h
        .forge
        .forge
        .db
        .now()
        .plus(Duration::from_secs(days * 86_400));
    json!({ "name": name, "scopes": scopes, "expires_at": rfc3339(expires) })
}

/// Returns the REST path and the secret of a new token.
pub(crate) async fn issue(h: &Harness, name: &str) -> (String, String) {
    let scopes = ["write:repository", "write:organization", "read:user"];
    let token = h
        .send("alice", ISSUE, options(h, name, &scopes, 30), 201)
        .await
        .json();
    (
        format!("{ROBOT}/tokens/{}", token["id"]),
        token["sha1"].as_str().unwrap().to_owned(),
    )
}

async fn start() -> (Harness, String) {
    let h = Harness::with_acme().await;
    create_account(&h).await;
    let (_, token) = issue(&h, "ci").await;
    (h, token)
}

#[tokio::test(flavor = "multi_thread")]
async fn it_has_only_the_rights_that_its_organisation_gives_it() {
    let (h, token) = start().await;
    let user = h.with_token(&token, "GET /user", Null, 200).await.json();
    assert_eq!(user["is_service_account"], true);
    h.send(
        "alice",
        "PATCH /orgs/acme",
        json!({ "base_permission": "write" }),
        200,
    )
    .await;
    h.with_token(&token, APP, Null, 404).await;
    let team = h
        .team(json!({ "name": "bots", "includes_all_repositories": true, "permission": "write" }))
        .await;
    h.call("alice", &format!("PUT {team}/members/robot"), 204)
        .await;
    let url = format!("http://robot:{token}@{}/acme/app.git", h.forge.address);
    git(&h.forge.path(""), &["clone", "-q", &url, "work"]).await;
    commit(&h.forge.path("work"), "file", "text").await;
    git(&h.forge.path("work"), &["push", "-q"]).await;

    h.send("bob", "POST /orgs", json!({ "username": "other" }), 201)
        .await;
    h.send("bob", "POST /user/repos", json!({ "name": "own" }), 201)
        .await;
    for (user, line, role) in [
        ("bob", "PUT /repos/bob/own/collaborators/robot", ""),
        ("bob", "PUT /orgs/other/memberships/robot", "member"),
        ("alice", "PUT /orgs/acme/memberships/robot", "owner"),
        ("alice", "DELETE /orgs/acme/members/robot", ""),
    ] {
        let body = if role.is_empty() {
            json!({})
        } else {
            json!({ "role": role })
        };
        let refusal = h.send(user, line, body, 422).await.message();
        assert!(refusal.contains("service account"), "{line}: {refusal}");
    }
    h.call("bob", &format!("GET {ROBOT}"), 403).await;
    h.call("bob", "DELETE /orgs/other/service_accounts/robot", 404)
        .await;
    h.call("alice", "DELETE /orgs/acme/service_accounts/bob", 404)
        .await;
    h.with_token(&token, "POST /user/repos", json!({ "name": "mine" }), 403)
        .await;
    h.with_token(&token, "POST /orgs", json!({ "username": "mine" }), 403)
        .await;

    h.call("alice", "PUT /repos/acme/app/collaborators/robot", 204)
        .await;
    h.send(
        "alice",
        "POST /repos/acme/app/transfer",
        json!({ "new_owner": "alice" }),
        202,
    )
    .await;
    h.with_token(&token, "GET /repos/alice/app", Null, 404)
        .await;
    assert_eq!(
        h.listed("alice", "/repos/alice/app/collaborators", "login")
            .await,
        ""
    );
}

#[tokio::test]
async fn it_gets_no_other_credentials() {
    let (h, token) = start().await;
    h.forge.account("root", true).await;
    h.send(
        "alice",
        "PUT /repos/acme/app/collaborators/robot",
        json!({ "permission": "admin" }),
        204,
    )
    .await;
    let (key, new) = (
        json!({ "title": "key", "key": KEY }),
        options(&h, "more", &["read:user"], 1),
    );
    for (line, body, status) in [
        (ISSUE, &new, 403),
        ("POST /users/robot/tokens", &new, 401),
        ("POST /user/keys", &key, 403),
        ("POST /repos/acme/app/keys", &key, 403),
    ] {
        h.with_token(&token, line, body.clone(), status).await;
    }
    for (line, body) in [
        ("POST /users/robot/tokens", new),
        ("POST /admin/users/robot/keys", key),
        ("PATCH /admin/users/robot", json!({ "password": PASSWORD })),
        ("PATCH /admin/users/robot", json!({ "admin": true })),
        ("PATCH /admin/users/robot", json!({ "restricted": false })),
        (
            "PATCH /admin/users/robot",
            json!({ "email": "robot@example.org" }),
        ),
    ] {
        let refusal = h.send("root", line, body, 422).await.message();
        assert!(refusal.contains("service account"), "{line}: {refusal}");
    }
    h.call("robot", "GET /user", 401).await;
    let forge = &h.forge.forge;
    let robot = forge.accounts.by_name("robot").await.unwrap().unwrap();
    assert!(forge.tokens.open_session(&robot).await.is_err());
}

#[tokio::test]
async fn its_tokens_are_scoped_expire_and_rotate() {
    let (h, _) = start().await;
    for (body, cause) in [
        (
            json!({ "name": "new", "scopes": ["read:user"] }),
            "expires_at",
        ),
        (options(&h, "new", &["read:user"], 0), "expires_at"),
        (options(&h, "new", &["read:user"], 367), "366 days"),
        (options(&h, "new", &["all"], 1), "cannot have the scopes"),
        (options(&h, "new", &[], 1), "at least one scope"),
        (options(&h, "ci", &["read:user"], 1), "already exists"),
    ] {
        let refusal = h.send("alice", ISSUE, body, 422).await.message();
        assert!(refusal.contains(cause), "{refusal}");
    }
    let (path, old) = issue(&h, "deploy").await;
    let (rotate, narrow) = (
        format!("POST {path}/rotate"),
        h.token("alice", "write:organization").await,
    );
    h.with_token(&narrow, &rotate, json!({}), 403).await;
    h.with_token(&old, "GET /user", Null, 200).await;
    h.forge
        .frontend()
        .forge()
        .tokens
        .flush_last_used()
        .await
        .unwrap();
    assert!(h.call("alice", &format!("GET {ROBOT}"), 200).await.json()["last_used_at"].is_string());

    let rotated = h.call("alice", &rotate, 201).await.json();
    let new = rotated["sha1"].as_str().unwrap();
    assert_eq!(rotated["name"], "deploy");
    h.call("alice", &rotate, 404).await;
    h.with_token(&old, "GET /user", Null, 401).await;
    for (active, status) in [(false, 401), (true, 200)] {
        h.send(
            "alice",
            &format!("PATCH {ROBOT}"),
            json!({ "active": active }),
            200,
        )
        .await;
        h.with_token(new, "GET /user", Null, status).await;
    }
    h.call(
        "alice",
        &format!("DELETE {ROBOT}/tokens/{}", rotated["id"]),
        204,
    )
    .await;
    h.with_token(new, "GET /user", Null, 401).await;
    assert_eq!(
        h.listed("alice", &format!("{ROBOT}/tokens"), "name").await,
        "ci"
    );
    for action in ["create", "rotate_token", "revoke_token"] {
        assert_eq!(
            h.actors(&format!("service_account.{action}")).await,
            ["alice"]
        );
    }
}

#[tokio::test]
async fn it_outlives_its_creator_and_ends_with_the_organisation() {
    let (h, token) = start().await;
    h.forge.account("root", true).await;
    h.send(
        "alice",
        "PUT /orgs/acme/memberships/bob",
        json!({ "role": "owner" }),
        200,
    )
    .await;
    h.call("alice", "PUT /repos/acme/app/collaborators/robot", 204)
        .await;
    h.call("root", "DELETE /admin/users/alice", 204).await;
    h.send(
        "bob",
        "PATCH /orgs/acme",
        json!({ "visibility": "private" }),
        200,
    )
    .await;
    h.call("carol", "GET /users/robot", 404).await;
    h.with_token(&token, APP, Null, 200).await;
    h.send(
        "bob",
        "POST /repos/acme/app/transfer",
        json!({ "new_owner": "bob" }),
        202,
    )
    .await;
    h.call("bob", "DELETE /orgs/acme", 204).await;
    h.with_token(&token, "GET /user", Null, 401).await;
    h.call("root", "GET /users/robot", 404).await;
    assert_eq!(h.actors("service_account.delete").await, ["bob"]);
}

#[tokio::test]
async fn owners_manage_it_on_the_pages() {
    let h = Harness::with_acme().await;
    let alice = Browser::sign_in(&h.forge, "alice").await;
    let list = "/org/acme/settings/service_accounts";
    assert_eq!(
        alice.submit(list, list, &[("name", "bob")]).await.status,
        422
    );
    let created = alice.submit(list, list, &[("name", "robot")]).await;
    let page = created.header("location").unwrap();
    h.call("alice", "PUT /repos/acme/app/collaborators/robot", 204)
        .await;
    assert!(alice.page(page).await.contains("href=\"/acme/app\""));
    assert_eq!(
        Browser::sign_in(&h.forge, "bob")
            .await
            .get(page)
            .await
            .status,
        403
    );
    for path in ["/robot", "/org/acme/members"] {
        assert!(
            alice.page(path).await.contains(">service account<"),
            "{path}"
        );
    }
    let never = alice
        .submit(page, page, &[("name", "ci"), ("expires", "never")])
        .await;
    assert!(never.status == 422 && never.text().contains("must expire"));
    let secret = |text: String| text[text.find("dft_").unwrap()..][..44].to_owned();
    let old = secret(
        alice
            .submit(page, page, &[("name", "ci"), ("expires", "7")])
            .await
            .text(),
    );
    assert!(alice.page(list).await.contains("expires soon"));
    let new = secret(
        alice
            .submit(page, &format!("{page}/rotate"), &[])
            .await
            .text(),
    );
    h.with_token(&old, APP, Null, 401).await;
    alice
        .submit(
            page,
            &format!("{page}/edit"),
            &[("description", "Ships releases")],
        )
        .await;
    assert!(alice.page(list).await.contains("Ships releases"));
    h.with_token(&new, APP, Null, 200).await;
    alice.submit(page, &format!("{page}/revoke"), &[]).await;
    h.with_token(&new, APP, Null, 401).await;
    let deleted = alice.submit(page, &format!("{page}/delete"), &[]).await;
    assert!(alice.follow(&deleted).await.contains("No service accounts"));
}

#[tokio::test]
async fn the_tokens_that_a_leaver_issued_are_listed_until_they_are_rotated() {
    let h = Harness::with_acme().await;
    create_account(&h).await;
    let role = "PUT /orgs/acme/memberships/bob";
    h.send("alice", role, json!({ "role": "owner" }), 200).await;
    let token = h
        .send("bob", ISSUE, options(&h, "ci", &["contents:read"], 30), 201)
        .await
        .json();
    assert_eq!(
        (&token["issuer"], &token["needs_rotation"]),
        (&json!("bob"), &json!(false))
    );
    h.call("alice", "DELETE /orgs/acme/members/bob", 204).await;
    assert_recovered(&h.forge, Kind::ServiceToken, "bob").await;
    let (of_bob, id) = ("GET /orgs/acme/automations?responsible=bob", &token["id"]);
    let listed = h.call("alice", of_bob, 200).await.json();
    assert_eq!(
        (&listed[0]["id"], &listed[0]["needs_rotation"]),
        (id, &json!(true))
    );
    h.call(
        "alice",
        &format!("POST /orgs/acme/automations/{id}/takeover"),
        409,
    )
    .await;
    h.send("alice", &format!("{ISSUE}/{id}/rotate"), json!({}), 201)
        .await;
    assert_eq!(h.call("alice", of_bob, 200).await.json(), json!([]));
    assert_recovered(&h.forge, Kind::ServiceToken, "alice").await;
}
