//! The device flow.

use std::collections::BTreeMap;
use std::time::Duration;

use platform_db::sql;
use platform_testkit::{Browser, Response, api, git};
use serde_json::{Value, json};

use crate::frontend_oauth::{Pairs, SETTINGS, TOKEN, World, assert_error, encode, form, text};

const GH: &str = "178c6fc778ccc68e1d6a";
const CODE: &str = "/login/device/code";
const PAGE: &str = "/login/device";
const GRANT_TYPE: &str = "urn:ietf:params:oauth:grant-type:device_code";
const DAY: Duration = Duration::from_secs(24 * 3600);

impl World {
    /// Posts as `gh`, which sends no `Accept` header.
    async fn gh(&self, path: &str, fields: Pairs<'_>) -> Value {
        let response = self
            .forge
            .send(form(path, encode(&[("client_id", GH)], fields)))
            .await;
        assert_eq!(
            response.header("content-type"),
            Some("application/x-www-form-urlencoded")
        );
        let body = response.text();
        let fields = BTreeMap::from_iter(form_urlencoded::parse(body.as_bytes()));
        assert_eq!(response.status == 200, !fields.contains_key("error"));
        json!(fields)
    }

    async fn device_codes(&self) -> Value {
        self.gh(CODE, &[("scope", "repo read:org gist workflow")])
            .await
    }

    async fn poll(&self, codes: &Value) -> Value {
        let fields = [
            ("grant_type", GRANT_TYPE),
            ("device_code", text(codes, "device_code")),
        ];
        self.gh(TOKEN, &fields).await
    }

    async fn decide(&self, codes: &Value, granted: &str) -> Response {
        let fields = [
            ("user_code", text(codes, "user_code")),
            ("granted", granted),
        ];
        self.browser.post(PAGE, &fields).await
    }

    async fn device_token(&self, scope: &str) -> Value {
        let codes = self.gh(CODE, &[("scope", scope)]).await;
        assert_eq!(self.decide(&codes, "true").await.status, 200);
        self.poll(&codes).await
    }
}

#[tokio::test]
async fn gh_gets_a_token_that_works_for_a_year() {
    let world = World::start().await;
    let codes = world.device_codes().await;
    assert!(text(&codes, "verification_uri").ends_with(PAGE));
    assert_eq!(
        (text(&codes, "interval"), text(&codes, "expires_in")),
        ("5", "900")
    );
    assert_eq!(world.poll(&codes).await["error"], "authorization_pending");
    assert_eq!(world.poll(&codes).await["error"], "slow_down");
    let typed = text(&codes, "user_code").to_lowercase().replace('-', " ");
    let consent = world
        .browser
        .submit(PAGE, PAGE, &[("user_code", &typed)])
        .await
        .text();
    for shown in [
        "GitHub CLI",
        "write:issue",
        "members:read",
        "Add and change workflow files",
        "127.0.0.1",
        "for a year",
    ] {
        assert!(consent.contains(shown), "{shown}: {consent}");
    }
    world.clock.advance(Duration::from_secs(5));
    assert_eq!(world.poll(&codes).await["error"], "authorization_pending");
    assert_eq!(world.decide(&codes, "true").await.status, 200);
    assert_eq!(world.decide(&codes, "true").await.status, 422);
    let token = world.poll(&codes).await;
    assert!(token.get("refresh_token").is_none());
    assert_eq!(world.poll(&codes).await["error"], "invalid_grant");
    assert_eq!(world.events("oauth_device.approve").await, 1);

    world.clock.advance(364 * DAY);
    world.forge.run_jobs().await;
    let body = json!({"name": "project", "private": true});
    assert_eq!(
        world.call(&token, "POST /user/repos", body).await.status,
        201
    );
    let work = world.forge.path("work");
    git::sample(&work).await;
    let (secret, address) = (text(&token, "access_token"), world.forge.address);
    let url = format!("http://alice:{secret}@{address}/alice/project.git");
    let pushed = git::run(&work, &["push", &url, "HEAD:refs/heads/main"]).await;
    assert!(pushed.status.success());
    world.clock.advance(DAY);
    assert_eq!(world.status(&token).await, 401);
}

#[tokio::test]
async fn tokens_keep_to_their_scope_and_are_revoked_singly_or_together() {
    let world = World::start().await;
    let body = json!({"name": "project", "private": true});
    api::send(&world.forge, "alice", "POST /user/repos", body, 201).await;
    let token = world.device_token("repo").await;
    let ids = sql!("SELECT access_id FROM oauth_authorizations");
    let id: i64 = world.forge.forge.db.fetch_one(ids).await.unwrap();
    for (scope, may_read) in [
        ("gist", false),
        ("public_repo", false),
        ("public_repo,repo", true),
        ("read:repository", true),
    ] {
        let token = world.device_token(scope).await;
        let read = world
            .call(&token, "GET /repos/alice/project", Value::Null)
            .await;
        assert_eq!(read.status == 200, may_read, "{scope}");
    }
    assert_eq!(
        world.gh(CODE, &[("scope", "rpeo")]).await["error"],
        "invalid_scope"
    );
    let (other, secret) = (
        world.device_token("repo").await,
        text(&token, "access_token"),
    );
    assert!(
        world
            .browser
            .page(SETTINGS)
            .await
            .contains(&secret[secret.len() - 8..])
    );
    let (revoke, id) = (format!("{SETTINGS}/revoke_token"), id.to_string());
    let bob = Browser::sign_in(&world.forge, "bob").await;
    assert_eq!(bob.post(&revoke, &[("id", &id)]).await.status, 404);
    assert_eq!(world.status(&token).await, 200);
    world.browser.post(&revoke, &[("id", &id)]).await;
    assert_eq!(
        (world.status(&token).await, world.status(&other).await),
        (401, 200)
    );
    let approved = world.device_codes().await;
    world.decide(&approved, "true").await;
    world
        .browser
        .post(&format!("{SETTINGS}/revoke"), &[("client_id", GH)])
        .await;
    assert_eq!(world.status(&other).await, 401);
    assert_eq!(world.poll(&approved).await["error"], "invalid_grant");
}

#[tokio::test]
async fn codes_are_denied_expire_and_are_throttled() {
    let world = World::start().await;
    let (denied, late) = (world.device_codes().await, world.device_codes().await);
    assert_eq!(Browser::new(&world.forge).get(PAGE).await.status, 303);
    let fields = [("user_code", text(&late, "user_code")), ("granted", "true")];
    assert_eq!(
        world.browser.post_without_token(PAGE, &fields).await.status,
        403
    );
    assert_eq!(world.decide(&denied, "false").await.status, 200);
    assert_eq!(world.poll(&denied).await["error"], "access_denied");
    assert_eq!(world.events("oauth_device.deny").await, 1);
    for _ in 1..30 {
        assert_eq!(world.decide(&denied, "true").await.status, 422);
    }
    assert_eq!(world.decide(&late, "true").await.status, 429);
    for _ in 2..100 {
        assert!(world.device_codes().await["user_code"].is_string());
    }
    assert_eq!(world.device_codes().await["error"], "slow_down");
    world.forge.run_jobs().await;
    world.clock.advance(Duration::from_secs(900));
    assert_eq!(world.decide(&late, "true").await.status, 422);
    assert_eq!(world.poll(&late).await["error"], "expired_token");
    world.clock.advance(DAY);
    world.forge.run_jobs().await;
    assert_eq!(world.count("oauth_device_codes").await, 0);

    let codes = world.device_codes().await;
    world.decide(&codes, "true").await;
    let policy = sql!("UPDATE users SET must_change_password = 1");
    world.forge.forge.db.execute(policy).await.unwrap();
    assert_eq!(world.poll(&codes).await["error"], "invalid_grant");
}

#[tokio::test]
async fn a_registered_client_gets_json_and_the_usual_tokens() {
    let world = World::start().await;
    let credentials = ["client_id", "client_secret"].map(|name| (name, text(&world.client, name)));
    let post = |path: &str, fields: Pairs<'_>| {
        let request = form(path, encode(&credentials, fields));
        world
            .forge
            .send(request.header("accept", "application/json"))
    };
    assert_error(
        &post(CODE, &[("client_secret", "x")]).await,
        "invalid_client",
        "wrong",
    );
    let refused = post(CODE, &[("client_secret", "")]).await;
    assert_error(&refused, "invalid_client", "wrong");
    let public = world.register(false, "https://app.example.org/").await;
    let as_public = [
        ("client_id", text(&public, "client_id")),
        ("client_secret", ""),
    ];
    let refused = post(CODE, &as_public).await;
    assert_error(&refused, "unauthorized_client", "confidential");
    let codes = post(CODE, &[("scope", "read:user")]).await.json();
    assert_eq!(codes["interval"], 5);
    let code = text(&codes, "device_code");
    let fields = [("grant_type", GRANT_TYPE), ("device_code", code)];
    assert_error(
        &post(TOKEN, &fields).await,
        "authorization_pending",
        "not decided",
    );
    world.decide(&codes, "true").await;
    assert_eq!(world.poll(&codes).await["error"], "invalid_grant");
    assert_error(&world.exchange(code, &[]).await, "invalid_grant", "unknown");
    let tokens = post(TOKEN, &fields).await.json();
    assert_eq!(tokens["expires_in"], 3600);
    assert_eq!(world.refresh(&tokens, &[]).await.status, 200);
    // The long-lived tokens of gh come only from the device flow.
    for uri in ["", "http://127.0.0.1/"] {
        let path = world.request(&[("client_id", GH), ("redirect_uri", uri)]);
        assert_eq!(world.browser.get(&path).await.status, 400);
    }
}

#[tokio::test]
async fn each_of_githubs_scopes_allows_only_what_it_names() {
    let world = World::start().await;
    let (repo, body) = (
        world.device_token("repo").await,
        json!({"name": "app", "private": true, "auto_init": true}),
    );
    assert_eq!(
        world.call(&repo, "POST /user/repos", body).await.status,
        201
    );
    let scopes = "repo repo:status repo_deployment repo:invite security_events workflow project admin:repo_hook \
        write:org user:follow user:email delete_repo";
    for scope in scopes.split(' ') {
        let token = world.device_token(scope).await;
        for (line, allowed_by) in [
            ("GET /user", scope),
            ("GET /user/emails", "user:email"),
            ("PATCH /user/settings", "user"),
            ("GET /repos/alice/app/raw/README.md", "repo"),
            ("PATCH /repos/alice/app", "repo"),
            ("DELETE /repos/alice/app", "delete_repo"),
        ] {
            let status = world.call(&token, line, json!({})).await.status;
            let is_right = if scope == allowed_by {
                status < 300
            } else {
                status == 403
            };
            assert!(is_right, "{scope}: {line}: {status}");
        }
    }
}

#[tokio::test]
async fn wide_stored_scopes_are_narrowed_for_tokens_and_their_refreshes() {
    use frontend_core::Module as _;

    let world = World::start().await;
    // These are the scopes that release 1.0.0 stored for GitHub's `repo read:org`, `repo:status` and `repo`.
    let gh =
        "read:user read:misc write:repository write:issue write:notification read:organization";
    let gh = world.device_token(gh).await;
    let statuses = world
        .device_token("read:user read:misc write:repository")
        .await;
    let web = world.tokens("write:repository").await;
    let everything = world.tokens("all").await;

    let module = frontend_oauth::OauthModule::new(world.forge.frontend().state());
    let (_, migration) = module.schema().unwrap().migrations[3];
    for statement in migration.split(';') {
        world.forge.forge.db.execute(sql!(statement)).await.unwrap();
    }

    let refreshed = world.refresh(&web, &[]).await.json();
    let body = json!({"name": "project", "private": true});
    assert_eq!(world.call(&gh, "POST /user/repos", body).await.status, 201);
    assert_eq!(world.status(&statuses).await, 200);
    for (tokens, method, status) in [
        (&statuses, "PATCH", 403),
        (&gh, "PATCH", 200),
        (&gh, "DELETE", 403),
        (&web, "PATCH", 200),
        (&web, "DELETE", 403),
        (&refreshed, "PATCH", 200),
        (&refreshed, "DELETE", 403),
        (&everything, "DELETE", 204),
    ] {
        let line = format!("{method} /repos/alice/project");
        let response = world.call(tokens, &line, json!({})).await;
        assert_eq!(response.status, status, "{line} with {}", tokens["scope"]);
    }
}
