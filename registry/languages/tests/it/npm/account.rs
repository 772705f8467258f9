//! Logging in, and access tokens.

use domain::Slice;
use domain::two_factor::TotpSeed;
use platform_db::sql;
use platform_testkit::{PASSWORD, Request, Response};
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::{Value, json};

use super::{BASE, request};

const USER: &str = "-/user/org.couchdb.user:alice";
const TOKENS: &str = "-/npm/v1/tokens";

fn login(password: &str) -> Request {
    request("PUT", USER, &json!({"name": "alice", "password": password}))
}

fn secret(response: Response) -> String {
    expect(201, response).json()["token"]
        .as_str()
        .unwrap()
        .to_owned()
}

async fn whoami(h: &Harness, token: &str) -> Response {
    h.forge
        .send(Request::get(&format!("{BASE}/-/whoami")).token(token))
        .await
}

async fn scopes(h: &Harness, secret: &str) -> String {
    let all = Slice {
        limit: 100,
        offset: 0,
    };
    let tokens = h
        .forge
        .forge
        .tokens
        .list(h.alice.id, all)
        .await
        .unwrap()
        .items;
    let token = tokens.iter().find(|it| secret.ends_with(&it.last_eight));
    token.unwrap().scopes.names().join(" ")
}

async fn create(h: &Harness, token: &str, mut body: Value) -> Response {
    body.as_object_mut()
        .unwrap()
        .entry("password")
        .or_insert(PASSWORD.into());
    h.forge
        .send(request("POST", TOKENS, &body).token(token))
        .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_login_gives_a_token_for_npm_and_a_logout_revokes_it() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    expect(
        405,
        h.forge
            .send(request("POST", "-/v1/login", &json!({})))
            .await,
    );
    let wrong = expect(401, h.forge.send(login("wrong")).await);
    assert!(
        wrong
            .header("npm-notice")
            .unwrap()
            .contains("password is wrong")
    );
    let token = secret(h.forge.send(login(PASSWORD)).await);
    assert_eq!(scopes(&h, &token).await, "write:package package-only:npm");
    assert_eq!(
        whoami(&h, &token).await.json(),
        json!({"username": "alice"})
    );
    assert_eq!(secret(h.forge.send(login(&token)).await), token);
    let as_bob = request(
        "PUT",
        "-/user/org.couchdb.user:bob",
        &json!({"password": token}),
    );
    expect(401, h.forge.send(as_bob).await);

    for _ in 0..2 {
        let logout = Request::new("DELETE", &format!("{BASE}/-/user/token/{token}"));
        expect(200, h.forge.send(logout.token(&token)).await);
        expect(401, whoami(&h, &token).await);
    }
    assert_ne!(
        secret(h.forge.send(login(PASSWORD).token(&token)).await),
        token
    );

    let all = h
        .virtual_registry("npm", "http://127.0.0.1", VirtualSettings::default())
        .await;
    let hide = sql!("UPDATE users SET visibility = 'private'");
    h.forge.forge.db.execute(hide).await.unwrap();
    expect(401, h.forge.get(&format!("{all}/-/ping")).await);
    let private = Request::new("PUT", &format!("{all}/{USER}"));
    let token = secret(
        h.forge
            .send(private.json(&json!({"password": PASSWORD})))
            .await,
    );
    expect(
        200,
        h.forge
            .send(Request::get(&format!("{all}/-/ping")).token(&token))
            .await,
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn two_factor_accounts_need_a_code() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let forge = h.forge.frontend().forge();
    let seed = TotpSeed::generate(&*forge.db.runtime().random);
    let code = seed.code_at(forge.db.now());
    let codes = forge
        .two_factor
        .enable(&h.alice, &seed, &code, None)
        .await
        .unwrap();
    let new_token = || request("POST", TOKENS, &json!({"password": PASSWORD})).token(&h.token);
    let requests: [&dyn Fn() -> Request; 2] = [&|| login(PASSWORD), &new_token];
    for (request, code) in requests.iter().zip(&codes) {
        let challenge = expect(401, h.forge.send(request()).await);
        assert_eq!(challenge.header("www-authenticate"), Some("OTP"));
        expect(
            401,
            h.forge.send(request().header("npm-otp", "wrong")).await,
        );
        expect(201, h.forge.send(request().header("npm-otp", code)).await);
    }
    assert_eq!(h.count("tokens").await, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_never_creates_a_wider_one() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let write = json!({"packages_and_scopes_permission": "read-write"});
    let ui = "write:package package-only:npm/alice/@ui/*";
    for (held, body, outcome) in [
        (
            "all",
            json!({"readonly": false}),
            Ok("write:package package-only:npm"),
        ),
        (
            "all",
            json!({"name": "ci"}),
            Ok("read:package package-only:npm"),
        ),
        ("all", json!({"scopes": ["ui"], "readonly": false}), Ok(ui)),
        (
            "all public-only",
            json!({}),
            Ok("public-only read:package package-only:npm"),
        ),
        (ui, write.clone(), Ok(ui)),
        (
            ui,
            json!({"packages": ["@ui/a"]}),
            Ok("read:package package-only:npm/alice/@ui/a"),
        ),
        (ui, json!({"packages": ["@u*"]}), Err(403)),
        ("read:package", write, Err(403)),
        ("write:repository", json!({}), Err(403)),
        ("write:package package-only:pypi", json!({}), Err(403)),
        ("all", json!({"password": "wrong"}), Err(401)),
        ("all", json!({"packages": ["a,all"]}), Err(400)),
        ("all", json!({"cidr_whitelist": ["192.0.2.0/24"]}), Err(400)),
        ("all", json!({"orgs": ["acme"]}), Err(400)),
    ] {
        let token = h
            .forge
            .token(&h.alice, &Vec::from_iter(held.split(' ')))
            .await;
        let response = create(&h, &token, body.clone()).await;
        match outcome {
            Ok(expected) => assert_eq!(scopes(&h, &secret(response)).await, expected),
            Err(status) => assert_eq!(response.status, status, "{held} {body}"),
        }
    }
    let weekly = create(&h, &h.token, json!({"expires": 7})).await;
    let (expires, weekly) = (weekly.json()["expires"].clone(), secret(weekly));
    expect(403, create(&h, &weekly, json!({"expires": 8})).await);
    assert!(expires.is_string());
    assert_eq!(
        create(&h, &weekly, json!({})).await.json()["expires"],
        expires
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_lists_and_revokes_only_tokens_for_npm() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let list = async |token: &str| {
        let response = h
            .forge
            .send(Request::get(&format!("{BASE}/{TOKENS}")).token(token))
            .await;
        let objects = expect(200, response).json()["objects"]
            .as_array()
            .unwrap()
            .clone();
        Vec::from_iter(
            objects
                .iter()
                .map(|it| it["key"].as_str().unwrap().to_owned()),
        )
    };
    let revoke = |key: &str| Request::new("DELETE", &format!("{BASE}/{TOKENS}/token/{key}"));
    let wide = list(&h.token).await.remove(0);
    let token = secret(h.forge.send(login(PASSWORD)).await);
    let reader = secret(create(&h, &token, json!({})).await);
    let other_reader = secret(create(&h, &token, json!({})).await);
    assert_eq!(
        (list(&token).await.len(), list(&reader).await.len()),
        (3, 1)
    );
    let key = list(&reader).await.remove(0);
    expect(404, h.forge.send(revoke(&wide).token(&token)).await);
    expect(404, h.forge.send(revoke(&key).token(&other_reader)).await);
    expect(404, h.forge.send(revoke(&key).by("bob")).await);
    expect(401, h.forge.send(revoke(&key)).await);
    expect(200, h.forge.send(revoke(&key).token(&token)).await);
    expect(401, whoami(&h, &reader).await);
}
