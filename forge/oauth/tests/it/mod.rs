//! Tests of the OAuth provider, with a browser that has no scripts and a client written here.

mod access;
mod applications;
mod authorize;
mod device;
mod openid;
mod tokens;

use std::collections::BTreeMap;

use domain::User;
use frontend_core::Module;
use frontend_oauth::OauthModule;
use frontend_orgs::OrgsModule;
use platform_db::sql;
use platform_testkit::{Browser, Request, Response, TestForge, api, manual_clock};
use runtime::ManualClock;
use serde_json::{Value, json};
use url::Url;

const APPLICATIONS: &str = "/user/applications/oauth2";
const CALLBACK: &str = "https://ci.example.org/callback?team=a";
const TOKEN: &str = "/login/oauth/access_token";
const GRANT: &str = "/login/oauth/grant";
const SETTINGS: &str = "/user/settings/oauth";

/// The example of RFC 7636, appendix B.
const VERIFIER: &str = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
const CHALLENGE: &str = "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM";

type Pairs<'a> = &'a [(&'a str, &'a str)];

/// A forge on which alice is signed in, and bob has registered a confidential client.
struct World {
    forge: TestForge,
    clock: ManualClock,
    alice: User,
    bob: User,
    browser: Browser,
    client: Value,
}

#[track_caller]
fn text<'a>(object: &'a Value, name: &str) -> &'a str {
    object[name]
        .as_str()
        .unwrap_or_else(|| panic!("no {name} in {object}"))
}

/// Encodes parameters. A later one replaces an earlier one, and an empty one counts as absent.
fn encode(defaults: Pairs<'_>, changes: Pairs<'_>) -> String {
    let pairs = BTreeMap::from_iter(defaults.iter().chain(changes).copied());
    form_urlencoded::Serializer::new(String::new())
        .extend_pairs(pairs)
        .finish()
}

fn form(path: &str, body: String) -> Request {
    Request::new("POST", path).body("application/x-www-form-urlencoded", body)
}

/// Returns the parameters that a response sends to the client.
#[track_caller]
fn callback(response: &Response) -> Value {
    let refresh = response
        .header("refresh")
        .and_then(|it| it.strip_prefix("0; url="));
    let url = refresh.or(response.header("location"));
    let url = Url::parse(url.unwrap_or_else(|| panic!("{}", response.text()))).unwrap();
    json!(BTreeMap::from_iter(url.query_pairs()))
}

#[track_caller]
fn assert_error(response: &Response, code: &str, description: &str) {
    let status = if code == "invalid_client" { 401 } else { 400 };
    let body = response.json();
    assert_eq!(
        (response.status, text(&body, "error")),
        (status, code),
        "{body}"
    );
    assert!(
        text(&body, "error_description").contains(description),
        "{body}"
    );
}

impl World {
    async fn start() -> Self {
        let (runtime, clock) = manual_clock();
        let builder = TestForge::builder().runtime(runtime).modules(|state| {
            let oauth: Box<dyn Module> = Box::new(OauthModule::new(state));
            vec![oauth, Box::new(OrgsModule::new(state))]
        });
        let forge = builder.start().await;
        let (alice, bob) = (forge.account("alice", true).await, forge.user("bob").await);
        let browser = Browser::sign_in(&forge, "alice").await;
        let mut world = Self {
            forge,
            clock,
            alice,
            bob,
            browser,
            client: Value::Null,
        };
        world.client = world.register(true, CALLBACK).await;
        world
    }

    async fn register(&self, is_confidential: bool, uri: &str) -> Value {
        let body = json!({"name": "<i>CI</i>", "redirect_uris": [uri], "confidential_client": is_confidential});
        let line = format!("POST {APPLICATIONS}");
        api::send(&self.forge, "bob", &line, body, 201).await.json()
    }

    /// Returns the path of a valid authorization request with some changes.
    fn request(&self, changes: Pairs<'_>) -> String {
        let defaults = [
            ("client_id", text(&self.client, "client_id")),
            ("redirect_uri", CALLBACK),
            ("response_type", "code"),
            ("scope", "read:user"),
            ("state", "a b&c"),
            ("code_challenge", CHALLENGE),
            ("code_challenge_method", "S256"),
        ];
        format!("/login/oauth/authorize?{}", encode(&defaults, changes))
    }

    /// Agrees to a request on the consent page, and returns the code.
    async fn code(&self, changes: Pairs<'_>) -> String {
        let path = self.request(&[changes, &[("prompt", "consent")]].concat());
        let response = self
            .browser
            .submit(&path, GRANT, &[("granted", "true")])
            .await;
        text(&callback(&response), "code").to_owned()
    }

    /// Posts as the client, with its credentials in the body.
    async fn post(&self, path: &str, fields: Pairs<'_>) -> Response {
        let credentials =
            ["client_id", "client_secret"].map(|name| (name, text(&self.client, name)));
        self.forge
            .send(form(path, encode(&credentials, fields)))
            .await
    }

    async fn exchange(&self, code: &str, changes: Pairs<'_>) -> Response {
        let defaults = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", CALLBACK),
            ("code_verifier", VERIFIER),
        ];
        self.post(TOKEN, &[&defaults, changes].concat()).await
    }

    async fn tokens(&self, scope: &str) -> Value {
        let response = self
            .exchange(&self.code(&[("scope", scope)]).await, &[])
            .await;
        assert_eq!(response.status, 200, "{}", response.text());
        response.json()
    }

    async fn refresh(&self, tokens: &Value, changes: Pairs<'_>) -> Response {
        let defaults = [
            ("grant_type", "refresh_token"),
            ("refresh_token", text(tokens, "refresh_token")),
        ];
        self.post(TOKEN, &[&defaults, changes].concat()).await
    }

    /// Sends a REST request with the access token.
    async fn call(&self, tokens: &Value, line: &str, body: Value) -> Response {
        let request = api::request("", line).token(text(tokens, "access_token"));
        self.forge
            .send(if body.is_null() {
                request
            } else {
                request.json(&body)
            })
            .await
    }

    async fn status(&self, tokens: &Value) -> u16 {
        self.call(tokens, "GET /user", Value::Null).await.status
    }

    async fn count(&self, rows: &str) -> i64 {
        let query = sql!(format!("SELECT count(*) AS n FROM {rows}"));
        self.forge.forge.db.fetch_one(query).await.unwrap()
    }

    async fn events(&self, action: &str) -> i64 {
        self.count(&format!("audit_events WHERE action = '{action}'"))
            .await
    }
}
