//! The token, introspection and revocation endpoints.

use std::time::Duration;

use platform_testkit::Request;
use serde_json::json;

use crate::frontend_oauth::{
    CALLBACK, TOKEN, VERIFIER, World, assert_error, callback, encode, form, text,
};

const INTROSPECT: &str = "/login/oauth/introspect";
const REVOKE: &str = "/login/oauth/revoke";
const DAY: Duration = Duration::from_secs(24 * 3600);

#[tokio::test]
async fn a_code_needs_its_client_verifier_and_redirect_uri() {
    let world = World::start().await;
    let (code, other) = (world.code(&[]).await, world.register(false, CALLBACK).await);
    for (change, error, description) in [
        (("client_secret", "wrong"), "invalid_client", "is wrong"),
        (("client_secret", ""), "invalid_client", "is wrong"),
        (
            ("client_id", text(&other, "client_id")),
            "invalid_grant",
            "another client",
        ),
        (("code", "wrong"), "invalid_grant", "unknown"),
        (("code_verifier", ""), "invalid_grant", "missing"),
        (("code_verifier", "short"), "invalid_grant", "43 to 128"),
        (
            ("code_verifier", &"a".repeat(43)),
            "invalid_grant",
            "does not match",
        ),
        (
            ("redirect_uri", "https://ci.example.org/"),
            "invalid_grant",
            "redirect_uri",
        ),
        (("redirect_uri", ""), "invalid_grant", "redirect_uri"),
        (
            ("grant_type", "password"),
            "unsupported_grant_type",
            "authorization_code",
        ),
    ] {
        assert_error(&world.exchange(&code, &[change]).await, error, description);
    }
    let response = world.exchange(&code, &[]).await;
    assert_eq!(response.header("cache-control"), Some("no-store"));
    assert_eq!(response.header("access-control-allow-origin"), Some("*"));
    assert_eq!(world.status(&response.json()).await, 200);

    let code = world
        .code(&[("code_challenge", ""), ("code_challenge_method", "")])
        .await;
    assert_error(
        &world.exchange(&code, &[]).await,
        "invalid_grant",
        "had no code_challenge",
    );
    assert_eq!(
        world.exchange(&code, &[("code_verifier", "")]).await.status,
        200
    );

    let code = world.code(&[]).await;
    world.clock.advance(Duration::from_secs(600));
    assert_error(
        &world.exchange(&code, &[]).await,
        "invalid_grant",
        "expired",
    );
}

#[tokio::test]
async fn a_client_may_use_basic_and_json_at_any_frontend() {
    let world = World::start().await;
    let second = world.forge.add_frontend("second").await;
    let [id, secret] = ["client_id", "client_secret"].map(|name| text(&world.client, name));
    let code = world.code(&[("redirect_uri", "")]).await;
    let body = json!({"grant_type": "authorization_code", "code": code, "code_verifier": VERIFIER});
    let request = Request::new("POST", TOKEN).basic(id, secret).json(&body);
    assert_eq!(
        world.status(&request.send(second.http).await.json()).await,
        200
    );

    let mixed = form(TOKEN, encode(&[("client_id", "other")], &[])).basic(id, secret);
    assert_error(
        &world.forge.send(mixed).await,
        "invalid_request",
        "different client credentials",
    );
    let broken = Request::new("POST", TOKEN).body("application/json", "{");
    assert_error(
        &world.forge.send(broken).await,
        "invalid_request",
        "invalid JSON",
    );
    let preflight = world.forge.send(Request::new("OPTIONS", TOKEN)).await;
    assert_eq!(
        (
            preflight.status,
            preflight.header("access-control-allow-origin")
        ),
        (204, Some("*"))
    );
}

#[tokio::test]
async fn a_replayed_code_revokes_what_it_gave() {
    let world = World::start().await;
    let (unrelated, code) = (world.tokens("read:user").await, world.code(&[]).await);
    let first = world.exchange(&code, &[]).await.json();
    let second = world.refresh(&first, &[]).await.json();
    let without_verifier = world.exchange(&code, &[("code_verifier", "")]).await;
    assert_eq!(
        (without_verifier.status, world.status(&second).await),
        (400, 200)
    );
    assert_error(
        &world.exchange(&code, &[]).await,
        "invalid_grant",
        "used before",
    );
    assert_eq!(
        (world.status(&first).await, world.status(&second).await),
        (401, 401)
    );
    assert_error(
        &world.refresh(&second, &[]).await,
        "invalid_grant",
        "revoked",
    );
    assert_eq!(world.status(&unrelated).await, 200);
    assert_eq!(world.events("oauth_token.revoke").await, 1);

    let code = world.code(&[]).await;
    let (a, b) = tokio::join!(world.exchange(&code, &[]), world.exchange(&code, &[]));
    assert_eq!((a.status.min(b.status), a.status.max(b.status)), (200, 400));
}

#[tokio::test]
async fn refresh_tokens_rotate_and_an_old_one_revokes_the_rest() {
    let world = World::start().await;
    let first = world.tokens("write:user").await;
    let wider = world
        .refresh(&first, &[("scope", "write:user read:issue")])
        .await;
    assert_error(&wider, "invalid_scope", "exceeds");
    let second = world
        .refresh(&first, &[("scope", "read:user")])
        .await
        .json();
    assert_eq!(second["scope"], "read:user");
    assert_eq!(
        world
            .call(&second, "PATCH /user/settings", json!({}))
            .await
            .status,
        403
    );
    assert_error(
        &world.refresh(&first, &[]).await,
        "invalid_grant",
        "has just used",
    );
    assert_eq!(
        (world.status(&first).await, world.status(&second).await),
        (200, 200)
    );

    let third = world.refresh(&second, &[]).await.json();
    assert_eq!(third["scope"], "write:user");
    assert_eq!(
        (world.status(&first).await, world.status(&third).await),
        (401, 200)
    );
    world.clock.advance(Duration::from_secs(30));
    assert_error(
        &world.refresh(&second, &[]).await,
        "invalid_grant",
        "used before",
    );
    assert_eq!(world.status(&third).await, 401);
    assert_error(
        &world.refresh(&third, &[]).await,
        "invalid_grant",
        "revoked",
    );
}

#[tokio::test]
async fn tokens_expire_and_their_rows_are_deleted() {
    let world = World::start().await;
    let first = world.tokens("read:user").await;
    world.code(&[]).await;
    world
        .clock
        .advance(Duration::from_secs(first["expires_in"].as_u64().unwrap()));
    assert_eq!(world.status(&first).await, 401);
    world.clock.advance(29 * DAY);
    world.forge.run_jobs().await;
    assert_eq!(world.count("oauth_authorizations").await, 1);
    let second = world.refresh(&first, &[]).await.json();
    assert_eq!(world.status(&second).await, 200);
    world.clock.advance(31 * DAY);
    assert_error(
        &world.refresh(&second, &[]).await,
        "invalid_grant",
        "expired",
    );
    world.forge.run_jobs().await;
    assert_eq!(world.count("oauth_authorizations").await, 0);
    assert_eq!(world.count("tokens WHERE kind = 'oauth'").await, 0);
}

#[tokio::test]
async fn unused_codes_make_room_before_tokens_do() {
    let world = World::start().await;
    let tokens = world.tokens("read:user").await;
    for _ in 0..101 {
        assert!(callback(&world.browser.get(&world.request(&[])).await)["code"].is_string());
    }
    assert_eq!(world.count("oauth_authorizations").await, 100);
    assert_eq!(world.status(&tokens).await, 200);
}

#[tokio::test]
async fn a_client_inspects_and_revokes_only_its_own_tokens() {
    let world = World::start().await;
    let other = world.register(true, CALLBACK).await;
    let as_other = ["client_id", "client_secret"].map(|name| (name, text(&other, name)));
    let is_active = async |token: &str| {
        world.post(INTROSPECT, &[("token", token)]).await.json()["active"] == true
    };
    assert!(!is_active(&world.forge.token(&world.alice, &["all"]).await).await);
    for kind in ["access_token", "refresh_token"] {
        let tokens = world.tokens("email read:user").await;
        let token = [("token", text(&tokens, kind))];
        let found = world.post(INTROSPECT, &token).await.json();
        assert_eq!(
            (text(&found, "username"), text(&found, "scope")),
            ("alice", "email read:user")
        );
        let foreign = [&token[..], &as_other].concat();
        assert_eq!(
            world.post(INTROSPECT, &foreign).await.json(),
            json!({"active": false})
        );
        assert_error(
            &world.post(REVOKE, &foreign).await,
            "invalid_grant",
            "another client",
        );
        for _ in 0..2 {
            assert_eq!(world.post(REVOKE, &token).await.status, 200);
        }
        assert_eq!(world.status(&tokens).await, 401);
        assert!(!is_active(text(&tokens, "refresh_token")).await);
    }
    let public = world.register(false, CALLBACK).await;
    let fields = [("token", "a"), ("client_id", text(&public, "client_id"))];
    assert_error(
        &world.post(INTROSPECT, &fields).await,
        "invalid_client",
        "confidential",
    );
}

#[tokio::test]
async fn a_client_written_for_github_gets_a_lasting_token_with_its_scopes() {
    let world = World::start().await;
    let code = world
        .code(&[
            ("response_type", ""),
            ("scope", "repo workflow,admin:repo_hook"),
        ])
        .await;
    let form = world
        .exchange(&code, &[("grant_type", ""), ("redirect_uri", "")])
        .await
        .text();
    let token = form
        .split('&')
        .find_map(|it| it.strip_prefix("access_token="))
        .expect(&form);
    assert!(
        form.contains("workflows") && !form.contains("refresh_token"),
        "{form}"
    );
    world.clock.advance(Duration::from_secs(86_400));
    let request = Request::get("/api/v1/user").header("authorization", &format!("token {token}"));
    assert_eq!(world.forge.send(request).await.status, 200);
}
