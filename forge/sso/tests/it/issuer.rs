//! A local OpenID Connect issuer, which also has the routes of GitHub Enterprise Server.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use axum::extract::{Path, Query, State};
use axum::routing::{get, post};
use axum::{Form, Json, Router};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::{HeaderMap, StatusCode};
use platform_outbound::Url;
use platform_testkit::{Browser, Response};
use ring::digest::{SHA256, digest};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use serde_json::{Value, json};

use crate::frontend_sso::{PUBLIC_URL, World, merged, outcome, provider};

pub(crate) const START: &str = "/user/sso/corp";

type Fields = HashMap<String, String>;

pub(crate) struct Issuer {
    pub(crate) url: String,
    key: EcdsaKeyPair,
    /// The authorization request that a code is valid for, and its user's claims.
    grant: Mutex<Option<(Fields, Value)>>,
    /// The responses to requests with the access token, by path.
    pub(crate) resources: Mutex<Value>,
}

fn key() -> EcdsaKeyPair {
    let (algorithm, random) = (&ECDSA_P256_SHA256_FIXED_SIGNING, SystemRandom::new());
    let document = EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap();
    EcdsaKeyPair::from_pkcs8(algorithm, document.as_ref(), &random).unwrap()
}

/// Returns the claims of a user with a verified address.
pub(crate) fn person(name: &str, changes: Value) -> Value {
    let claims = json!({
        "sub": format!("id-{name}"),
        "preferred_username": name,
        "email": format!("{name}@example.org"),
        "email_verified": true,
        "groups": [],
    });
    merged(claims, &changes)
}

impl Issuer {
    pub(crate) async fn start() -> Arc<Self> {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let issuer = Arc::new(Self {
            url: format!("http://{}", listener.local_addr().unwrap()),
            key: key(),
            grant: Mutex::default(),
            resources: Mutex::default(),
        });
        let router = Router::new()
            .route("/.well-known/openid-configuration", get(discovery))
            .route("/keys", get(keys))
            .route("/login/oauth/access_token", post(token))
            .route("/api/v3/{*path}", get(resource))
            .with_state(Arc::clone(&issuer));
        tokio::spawn(async { axum::serve(listener, router).await });
        issuer
    }

    pub(crate) fn settings(&self, changes: Value) -> frontend_sso::ProviderConfig {
        let base = json!({ "type": "oidc", "url": self.url, "client_id": "forge", "client_secret": "s&cret" });
        provider(merged(base, &changes))
    }

    /// Starts an issuer, and a forge that uses it with these settings.
    pub(crate) async fn with_forge(settings: Value) -> (Arc<Self>, World) {
        let issuer = Self::start().await;
        let world = World::start(issuer.settings(settings)).await;
        (issuer, world)
    }

    /// Grants the request at an authorization URL, and returns the path to which the browser goes back.
    pub(crate) fn authorize(&self, url: &str, claims: Value) -> String {
        assert!(
            url.starts_with(&format!("{}/login/oauth/authorize?", self.url)),
            "{url}"
        );
        let request: Fields = Url::parse(url)
            .unwrap()
            .query_pairs()
            .into_owned()
            .collect();
        let path = request["redirect_uri"].strip_prefix(PUBLIC_URL).unwrap();
        let back = format!("{path}?code=granted&state={}", request["state"]);
        *self.grant.lock().unwrap() = Some((request, claims));
        back
    }

    /// Takes a browser through a sign-in, and returns the callback's response.
    pub(crate) async fn visit(&self, browser: &Browser, start: &str, claims: Value) -> Response {
        let started = browser.get(start).await;
        let back = self.authorize(started.header("location").unwrap(), claims);
        browser.get(&back).await
    }

    /// Signs in with a new browser, and returns the account's name or the error.
    pub(crate) async fn sign_in(&self, world: &World, claims: Value) -> Result<String, String> {
        let browser = Browser::new(&world.forge);
        let response = self.visit(&browser, START, claims).await;
        outcome(&browser, &response).await
    }

    /// Signs claims. The claim `signer` chooses another key, or none.
    fn id_token(&self, nonce: &str, claims: &Value) -> String {
        let base = json!({ "iss": self.url, "aud": "forge", "nonce": nonce, "iat": 1, "exp": 1_u64 << 33 });
        let signer = claims["signer"].as_str();
        let header = json!({ "alg": if signer == Some("none") { "none" } else { "ES256" } });
        let parts = [header, merged(base, claims)].map(|it| URL_SAFE_NO_PAD.encode(it.to_string()));
        let (text, other) = (parts.join("."), key());
        let key = if signer.is_some() { &other } else { &self.key };
        let signature = key.sign(&SystemRandom::new(), text.as_bytes()).unwrap();
        format!("{text}.{}", URL_SAFE_NO_PAD.encode(signature))
    }
}

async fn discovery(State(issuer): State<Arc<Issuer>>) -> Json<Value> {
    let url = &issuer.url;
    Json(json!({
        "issuer": url,
        "authorization_endpoint": format!("{url}/login/oauth/authorize"),
        "token_endpoint": format!("{url}/login/oauth/access_token"),
        "userinfo_endpoint": format!("{url}/api/v3/userinfo"),
        "jwks_uri": format!("{url}/keys"),
        "token_endpoint_auth_methods_supported": ["client_secret_post"],
    }))
}

async fn keys(State(issuer): State<Arc<Issuer>>) -> Json<Value> {
    let point = issuer.key.public_key().as_ref();
    let [x, y] = [&point[1..33], &point[33..]].map(|it| URL_SAFE_NO_PAD.encode(it));
    Json(json!({ "keys": [{ "kty": "EC", "crv": "P-256", "use": "sig", "x": x, "y": y }] }))
}

/// Like GitHub, reports errors with status 200.
async fn token(State(issuer): State<Arc<Issuer>>, Form(form): Form<Fields>) -> Json<Value> {
    let challenge = URL_SAFE_NO_PAD.encode(digest(&SHA256, form["code_verifier"].as_bytes()));
    let grant = issuer.grant.lock().unwrap().take().filter(|(request, _)| {
        request["code_challenge"] == challenge && request["redirect_uri"] == form["redirect_uri"]
    });
    Json(match grant {
        _ if form["client_secret"] != "s&cret" => {
            json!({ "error": "incorrect_client_credentials" })
        }
        None => json!({ "error": "bad_verification_code" }),
        Some((request, claims)) => {
            let is_openid = request["scope"].contains("openid");
            let id_token = is_openid.then(|| issuer.id_token(&request["nonce"], &claims));
            json!({ "access_token": "access", "token_type": "bearer", "id_token": id_token })
        }
    })
}

async fn resource(
    State(issuer): State<Arc<Issuer>>,
    Path(path): Path<String>,
    Query(query): Query<HashMap<String, usize>>,
    headers: HeaderMap,
) -> Result<Json<Value>, StatusCode> {
    assert_eq!(headers["authorization"], "Bearer access");
    assert!(headers.contains_key("user-agent"));
    match issuer.resources.lock().unwrap()[&path].clone() {
        Value::Null => Err(StatusCode::NOT_FOUND),
        Value::Array(all) => {
            let page = all.chunks(query["per_page"]).nth(query["page"] - 1);
            Ok(Json(page.unwrap_or_default().into()))
        }
        one => Ok(Json(one)),
    }
}
