//! Signing in to accounts that the provider manages through SCIM.

use platform_testkit::{Browser, Request, Response, api};
use serde_json::{Value, json};

use crate::frontend_sso::issuer::{Issuer, person};
use crate::frontend_sso::{World, assert_refused};

/// Sends a SCIM request that must succeed, and returns the resource's id.
pub(crate) async fn scim(world: &World, line: &str, body: Value) -> String {
    let response = send(world, line, &body).await;
    assert!(response.status < 300, "{}", response.text());
    response.json()["id"].as_str().unwrap().to_owned()
}

async fn send(world: &World, line: &str, body: &Value) -> Response {
    let provider = json!({ "provider": "corp" });
    let token = api::send(
        &world.forge,
        "root",
        "POST /admin/scim/tokens",
        provider,
        201,
    )
    .await
    .json();
    let (method, path) = line.split_once(' ').unwrap();
    let request = Request::new(method, &format!("/api/scim/v2{path}")).json(body);
    world
        .forge
        .send(request.token(token["token"].as_str().unwrap()))
        .await
}

/// Decides the only refused link on the administrators' page.
async fn decide(world: &World, state: &str) {
    let listed = api::call(&world.forge, "root", "GET /admin/sso/link-requests", 200)
        .await
        .json();
    assert_eq!(listed.as_array().unwrap().len(), 1, "{listed}");
    let (root, id) = (
        Browser::sign_in(&world.forge, "root").await,
        listed[0]["id"].to_string(),
    );
    let decided = root
        .post("/-/admin/sso", &[("id", &id), ("state", state)])
        .await;
    assert!(root.follow(&decided).await.contains(&format!(">{state}<")));
}

#[tokio::test]
async fn an_unverified_address_links_in_neither_order_until_an_administrator_decides() {
    let (issuer, world) = Issuer::with_forge(json!({})).await;
    for (name, signs_in_first, mark, state) in [
        ("ann", true, Some(false), "rejected"),
        ("bea", true, None, "approved"),
        ("cat", false, Some(false), "approved"),
        ("dot", false, None, "rejected"),
    ] {
        let claims = person(name, json!({ "email_verified": mark }));
        let user = json!({ "userName": name, "externalId": format!("other-{name}"), "emails": [{ "value": claims["email"] }] });
        let sign_in = || issuer.sign_in(&world, claims.clone());
        let is_linked = if signs_in_first {
            sign_in().await.unwrap();
            assert_eq!(
                send(&world, "POST /Users", &user).await.status,
                409,
                "{name}"
            );
            decide(&world, state).await;
            scim(&world, "POST /Users", user).await;
            world.account(&format!("{name}-2")).await.is_none()
        } else {
            scim(&world, "POST /Users", user).await;
            assert_refused(sign_in().await, "another account uses");
            decide(&world, state).await;
            sign_in().await.is_ok()
        };
        assert_eq!(is_linked, state == "approved", "{name}");
    }
}

#[tokio::test]
async fn an_approval_replaces_the_identity_of_an_account_with_only_the_one_that_was_shown() {
    let (issuer, world) = Issuer::with_forge(json!({})).await;
    let sign_in = |id: &str| issuer.sign_in(&world, person("kim", json!({ "sub": id })));
    sign_in("old").await.unwrap();
    assert_refused(sign_in("new").await, "another identity");
    decide(&world, "approved").await;
    assert_refused(sign_in("third").await, "another identity");
    assert_eq!(sign_in("new").await.unwrap(), "kim");
    assert_refused(sign_in("old").await, "another identity");
}

#[tokio::test]
async fn a_user_has_one_account_whether_provisioning_or_the_sign_in_comes_first() {
    for signs_in_first in [false, true] {
        let (issuer, world) =
            Issuer::with_forge(json!({ "create_accounts": signs_in_first })).await;
        let by_login = json!({ "userName": "B", "emails": [{ "value": "b@example.org" }] });
        for (name, mut user, subject) in [
            (
                "a",
                json!({ "userName": "a@corp.example", "externalId": "1" }),
                "1",
            ),
            ("b", by_login, "2"),
            (
                "c",
                json!({ "userName": "c@corp.example" }),
                "C@corp.example",
            ),
        ] {
            let is_verified = (name == "b").then_some(true);
            let claims = person(
                name,
                json!({ "sub": subject, "email_verified": is_verified }),
            );
            if signs_in_first {
                issuer.sign_in(&world, claims.clone()).await.unwrap();
            }
            let id = scim(&world, "POST /Users", user.clone()).await;
            assert_eq!(
                issuer
                    .sign_in(&world, claims.clone())
                    .await
                    .unwrap()
                    .to_lowercase(),
                name
            );
            user["active"] = false.into();
            scim(&world, &format!("PUT /Users/{id}"), user).await;
            assert_refused(issuer.sign_in(&world, claims).await, "disabled");
        }
    }
}

#[tokio::test]
async fn a_login_alone_does_not_open_a_provisioned_account() {
    let (issuer, world) = Issuer::with_forge(json!({ "create_accounts": false })).await;
    scim(
        &world,
        "POST /Users",
        json!({ "userName": "kim@example.org" }),
    )
    .await;
    let namesake = person("eve", json!({ "preferred_username": "kim@example.org" }));
    let unverified = json!({ "preferred_username": "kim@example.org", "email_verified": false });
    for claims in [namesake, person("kim", unverified)] {
        assert_refused(issuer.sign_in(&world, claims).await, "no account is linked");
    }
}

#[tokio::test]
async fn the_same_id_at_another_issuer_does_not_open_a_linked_account() {
    let (issuer, world) = Issuer::with_forge(json!({ "create_accounts": false })).await;
    let user = json!({ "userName": "kim@example.org", "externalId": "1" });
    scim(&world, "POST /Users", user).await;
    let kim = person("kim", json!({ "sub": "1" }));
    issuer.sign_in(&world, kim).await.unwrap();
    let former = platform_db::sql!("UPDATE sso_identities SET issuer = 'former'");
    world.forge.forge.db.execute(vec![former]).await.unwrap();
    let eve = person("eve", json!({ "sub": "1" }));
    assert_refused(issuer.sign_in(&world, eve).await, "no account is linked");
    let kim = person("kim", json!({ "sub": "2" }));
    assert_eq!(issuer.sign_in(&world, kim).await.unwrap(), "kim");
}

#[tokio::test]
async fn provisioned_groups_replace_those_of_a_sign_in() {
    let teams = json!({ "dev": ["acme/developers"], "qa": ["acme/testers"] });
    let (issuer, world) =
        Issuer::with_forge(json!({ "teams": teams, "required_groups": ["dev", "qa"] })).await;
    let sign_in = || issuer.sign_in(&world, person("kim", json!({ "groups": ["qa"] })));
    sign_in().await.unwrap();
    let kim = scim(
        &world,
        "POST /Users",
        json!({ "userName": "kim@example.org" }),
    )
    .await;
    assert_eq!(world.rights("kim").await, ["acme", "testers"]);
    let group = scim(
        &world,
        "POST /Groups",
        json!({ "displayName": "dev", "members": [{ "value": kim }] }),
    )
    .await;
    sign_in().await.unwrap();
    assert_eq!(world.rights("kim").await, ["acme", "developers"]);
    scim(
        &world,
        &format!("PUT /Groups/{group}"),
        json!({ "displayName": "dev" }),
    )
    .await;
    assert!(world.rights("kim").await.is_empty());
    assert_refused(sign_in().await, "none of the groups");
    // Once no token works, the sign-in's groups count again.
    world.forge.account("next", true).await;
    let demote = json!({ "admin": false });
    api::send(&world.forge, "next", "PATCH /admin/users/root", demote, 200).await;
    sign_in().await.unwrap();
    assert_eq!(world.rights("kim").await, ["acme", "testers"]);
}

#[tokio::test]
async fn provisioned_groups_stand_in_for_unknown_ones() {
    let (issuer, world) = Issuer::with_forge(json!({ "required_groups": ["dev"] })).await;
    let overage = json!({ "groups": null, "_claim_names": { "groups": "src1" } });
    let sign_in = || issuer.sign_in(&world, person("kim", overage.clone()));
    assert_refused(sign_in().await, "your groups are unknown");
    let user = json!({ "userName": "kim@example.org" });
    let kim = scim(&world, "POST /Users", user).await;
    let group = json!({ "displayName": "dev", "members": [{ "value": kim }] });
    scim(&world, "POST /Groups", group).await;
    assert_eq!(sign_in().await.unwrap(), "kim");
}
