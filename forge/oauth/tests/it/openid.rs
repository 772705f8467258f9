//! Discovery, ID tokens and the userinfo endpoint.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use platform_db::sql;
use platform_testkit::{Request, Response, api};
use ring::signature::{RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents};
use serde_json::{Value, json};

use crate::frontend_oauth::{World, assert_error, text};

/// Verifies an ID token with the key that discovery leads to, and returns its claims.
async fn verify(world: &World, tokens: &Value) -> Value {
    let discovery = world
        .forge
        .get("/.well-known/openid-configuration")
        .await
        .json();
    let path = text(&discovery, "jwks_uri").strip_prefix(text(&discovery, "issuer"));
    let key = &world.forge.get(path.unwrap()).await.json()["keys"][0];
    let decode = |text: &str| BASE64.decode(text).unwrap();
    let (signed, signature) = text(tokens, "id_token").rsplit_once('.').unwrap();
    let public = RsaPublicKeyComponents {
        n: decode(text(key, "n")),
        e: decode(text(key, "e")),
    };
    let verified = public.verify(
        &RSA_PKCS1_2048_8192_SHA256,
        signed.as_bytes(),
        &decode(signature),
    );
    verified.unwrap();
    let parse = |part| serde_json::from_slice::<Value>(&decode(part)).unwrap();
    let (head, claims) = signed.split_once('.').unwrap();
    assert_eq!(parse(head)["kid"], key["kid"]);
    assert_eq!(parse(claims)["iss"], discovery["issuer"]);
    parse(claims)
}

async fn userinfo(world: &World, token: &str) -> Response {
    let request = Request::get("/login/oauth/userinfo");
    world
        .forge
        .send(request.header("Authorization", &format!("Bearer {token}")))
        .await
}

async fn claims(world: &World, scope: &str) -> Value {
    userinfo(world, text(&world.tokens(scope).await, "access_token"))
        .await
        .json()
}

#[tokio::test]
async fn an_id_token_is_signed_and_has_the_claims_of_its_scope() {
    let world = World::start().await;
    let signed_in = world.forge.frontend().forge().db.now().seconds();
    world.clock.advance(Duration::from_secs(5));
    let code = world
        .code(&[("scope", "openid offline_access"), ("nonce", "n-1")])
        .await;
    let tokens = world.exchange(&code, &[]).await.json();
    let mut expected = json!({
        "iss": "http://forge.example",
        "sub": world.alice.id.to_string(),
        "aud": world.client["client_id"],
        "auth_time": signed_in,
        "iat": signed_in + 5,
        "exp": signed_in + 3605,
    });
    let refreshed = world.refresh(&tokens, &[]).await.json();
    assert_eq!(verify(&world, &refreshed).await, expected);
    expected["nonce"] = json!("n-1");
    assert_eq!(verify(&world, &tokens).await, expected);

    let full = verify(&world, &world.tokens("openid profile email groups").await).await;
    assert_eq!(full["preferred_username"], "alice");
    assert_eq!(full["profile"], "http://forge.example/alice");
    assert_eq!(
        (&full["email"], &full["groups"]),
        (&json!(world.alice.email), &json!([]))
    );
    assert_eq!(world.tokens("email").await.get("id_token"), None);
}

#[tokio::test]
async fn userinfo_says_whether_the_address_is_verified() {
    let world = World::start().await;
    let expected = |is_verified| json!({"sub": world.alice.id.to_string(), "email": world.alice.email, "email_verified": is_verified});
    assert_eq!(claims(&world, "email").await, expected(true));
    let unverify = sql!(
        "UPDATE users SET email_key = '/unverified' WHERE id = $1",
        world.alice.id
    );
    world.forge.forge.db.execute(unverify).await.unwrap();
    assert_eq!(claims(&world, "email").await, expected(false));

    let personal = world.forge.token(&world.alice, &["all"]).await;
    let refused = userinfo(&world, &personal).await;
    assert_eq!(refused.status, 401);
    assert_eq!(
        refused.header("www-authenticate"),
        Some("Bearer error=\"invalid_token\"")
    );
}

#[tokio::test]
async fn groups_are_organisations_and_teams_with_their_parents() {
    let world = World::start().await;
    let send =
        async |line: &str, body| api::send(&world.forge, "bob", line, body, 201).await.json();
    for (name, visibility) in [
        ("Space", "public"),
        ("secret", "private"),
        ("other", "public"),
    ] {
        send(
            "POST /orgs",
            json!({"username": name, "visibility": visibility}),
        )
        .await;
    }
    let team = |name: &str, parent: &Value| json!({"name": name, "permission": "read", "units": ["repo.code"], "parent": parent});
    let parent = send("POST /orgs/Space/teams", team("Crew", &Value::Null)).await;
    let pilots = send("POST /orgs/Space/teams", team("pilots", &parent["id"])).await;
    let hidden = send("POST /orgs/secret/teams", team("agents", &Value::Null)).await;
    for team in [pilots, hidden] {
        let line = format!("PUT /teams/{}/members/alice", team["id"]);
        api::call(&world.forge, "bob", &line, 204).await;
    }
    let groups = async |tokens: &Value| {
        let mut claims = userinfo(&world, text(tokens, "access_token")).await.json();
        let mut names: Vec<String> = serde_json::from_value(claims["groups"].take()).unwrap();
        names.sort();
        names.join(" ")
    };
    let (public, wide) = (
        "Space Space:crew Space:pilots",
        world.tokens("groups read:user").await,
    );
    assert_eq!(
        groups(&wide).await,
        format!("{public} secret secret:agents")
    );
    for scope in [
        "email groups public-only",
        "email groups public-only read:user",
    ] {
        let tokens = world.tokens(scope).await;
        assert_eq!(
            (text(&tokens, "scope"), &*groups(&tokens).await),
            (scope, public)
        );
        let narrowed = world.refresh(&tokens, &[("scope", "email")]).await.json();
        assert_eq!(groups(&narrowed).await, public);
    }
    let refused = world
        .refresh(&wide, &[("scope", "groups public-only")])
        .await;
    assert_error(&refused, "invalid_scope", "public-only");
    let narrowed = world
        .refresh(&wide, &[("scope", "public-only read:user")])
        .await;
    assert_eq!(groups(&narrowed.json()).await, public);
}
