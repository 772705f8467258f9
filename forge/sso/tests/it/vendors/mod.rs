//! Fakes of hosted providers, each with the habits that its page in `docs/sso/` lists. The tests use
//! the settings of those pages.

mod adfs;
mod auth0;
mod entra;
mod google;
mod okta;

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use axum::extract::State;
use axum::{Json, Router};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use http::{HeaderMap, StatusCode, Uri};
use platform_outbound::Url;
use platform_testkit::Browser;
use ring::digest::{SHA256, digest};
use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair, RsaPublicKeyComponents};
use serde_json::{Value, json};

use crate::frontend_sso::issuer::START;
use crate::frontend_sso::saml::{FORGE, PROVIDER};
use crate::frontend_sso::{PUBLIC_URL, World, merged, outcome, recipe};

type Fields = HashMap<String, String>;
type Reply = (StatusCode, Value);

/// A user in a provider's directory.
#[derive(Clone)]
struct Person {
    name: &'static str,
    has_mailbox: bool,
    /// Whether the organisation does not manage the user, whose address nobody has verified.
    is_outsider: bool,
    groups: Vec<String>,
}

fn member(name: &'static str, groups: &[&str]) -> Person {
    Person {
        name,
        has_mailbox: true,
        is_outsider: false,
        groups: groups.iter().map(|it| (*it).to_owned()).collect(),
    }
}

fn outsider(name: &'static str) -> Person {
    Person {
        is_outsider: true,
        ..member(name, &[])
    }
}

impl Person {
    fn address(&self) -> String {
        format!("{}@example.org", self.name)
    }

    fn email(&self) -> Option<String> {
        self.has_mailbox.then(|| self.address())
    }
}

/// A user's consent to an authorization request.
#[derive(Clone)]
struct Grant {
    person: Person,
    request: Fields,
}

impl Grant {
    fn has_scope(&self, scope: &str) -> bool {
        self.request["scope"].split(' ').any(|it| it == scope)
    }
}

/// How a provider differs from others. A claim that is null is left out.
trait Vendor: Send + Sync + 'static {
    fn issuer_path(&self) -> String;

    fn id_token(&self, grant: &Grant) -> Value;

    /// Responds to a request with the access token, such as one to `/userinfo`.
    fn resource(&self, path: &str, grant: &Grant) -> Reply;

    fn discovery(&self, _host: &str) -> Value {
        json!({})
    }

    fn token_response(&self) -> Value {
        json!({})
    }

    /// Returns the refusal of a client that sends its secret in this way.
    fn refuse_client(&self, _uses_header: bool) -> Option<Value> {
        None
    }
}

struct Fake {
    vendor: Box<dyn Vendor>,
    host: String,
    grant: Mutex<Option<Grant>>,
    /// Whether requests with the access token exceed a rate limit.
    is_throttled: AtomicBool,
}

fn key(pem: &str) -> RsaKeyPair {
    let pair = rcgen::KeyPair::from_pem(pem).unwrap();
    RsaKeyPair::from_pkcs8(pair.serialized_der()).unwrap()
}

fn without_nulls(mut claims: Value) -> Value {
    claims
        .as_object_mut()
        .unwrap()
        .retain(|_, it| !it.is_null());
    claims
}

impl Fake {
    /// Starts a provider, and a forge with a page's first settings for OpenID Connect and `changes`.
    async fn start(vendor: impl Vendor, page: &str, changes: Value) -> (Arc<Self>, World) {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let fake = Arc::new(Self {
            vendor: Box::new(vendor),
            host: listener.local_addr().unwrap().to_string(),
            grant: Mutex::default(),
            is_throttled: AtomicBool::new(false),
        });
        let router = Router::new().fallback(serve).with_state(Arc::clone(&fake));
        tokio::spawn(async { axum::serve(listener, router).await });
        let url = fake.issuer().trim_end_matches('/').to_owned();
        let own = json!({ "url": url, "client_id": "forge", "client_secret": "a~b +c" });
        let kind = changes["type"].as_str().unwrap_or("oidc");
        let world = World::start(recipe(page, kind, &merged(own, &changes))).await;
        (fake, world)
    }

    fn issuer(&self) -> String {
        format!("http://{}{}", self.host, self.vendor.issuer_path())
    }

    async fn sign_in(&self, world: &World, person: Person) -> Result<String, String> {
        let browser = Browser::new(&world.forge);
        let started = browser.get(START).await;
        let url = Url::parse(started.header("location").unwrap()).unwrap();
        let request: Fields = url.query_pairs().into_owned().collect();
        let grant = Grant { person, request };
        *self.grant.lock().unwrap() = Some(grant.clone());
        let (callback, state) = (&grant.request["redirect_uri"], &grant.request["state"]);
        let callback = callback.strip_prefix(PUBLIC_URL).unwrap();
        let mut back = format!("{callback}?code=granted&state={state}");
        if grant
            .request
            .get("response_mode")
            .is_some_and(|it| it == "form_post")
        {
            // A form from another site carries no cookies.
            let (without_cookies, fields) = (
                Browser::new(&world.forge),
                [("code", "granted"), ("state", state.as_str())],
            );
            let posted = without_cookies.post_without_token(callback, &fields).await;
            back = posted.header("location").unwrap().replace(PUBLIC_URL, "");
        }
        outcome(&browser, &browser.get(&back).await).await
    }

    fn discovery(&self) -> Value {
        let host = &self.host;
        let document = json!({
            "issuer": self.issuer(),
            "authorization_endpoint": format!("http://{host}/authorize"),
            "token_endpoint": format!("http://{host}/token"),
            "userinfo_endpoint": format!("http://{host}/userinfo"),
            "jwks_uri": format!("http://{host}/keys"),
            "token_endpoint_auth_methods_supported": ["client_secret_basic", "client_secret_post"],
        });
        merged(document, &self.vendor.discovery(host))
    }

    fn token(&self, authorization: Option<&str>, form: &Fields) -> Reply {
        if let Some(refusal) = self.vendor.refuse_client(authorization.is_some()) {
            return (StatusCode::UNAUTHORIZED, refusal);
        }
        match authorization {
            Some(header) => assert_eq!(
                header,
                format!("Basic {}", STANDARD.encode("forge:a%7Eb+%2Bc"))
            ),
            None => assert_eq!(
                [&form["client_id"], &form["client_secret"]],
                ["forge", "a~b +c"]
            ),
        }
        let grant = self.grant.lock().unwrap().clone().unwrap();
        let challenge = URL_SAFE_NO_PAD.encode(digest(&SHA256, form["code_verifier"].as_bytes()));
        assert_eq!(challenge, grant.request["code_challenge"]);
        assert_eq!(
            [&form["grant_type"], &form["code"]],
            ["authorization_code", "granted"]
        );
        let nonce = &grant.request["nonce"];
        let claims = json!({ "iss": self.issuer(), "aud": "forge", "nonce": nonce, "iat": 1, "exp": 1_u64 << 33 });
        let claims = without_nulls(merged(claims, &self.vendor.id_token(&grant)));
        let header = json!({ "typ": "JWT", "alg": "RS256", "kid": "current" });
        let text = [header, claims]
            .map(|it| URL_SAFE_NO_PAD.encode(it.to_string()))
            .join(".");
        let (key, mut signature) = (key(&PROVIDER.0), [0; 256]);
        key.sign(
            &RSA_PKCS1_SHA256,
            &SystemRandom::new(),
            text.as_bytes(),
            &mut signature,
        )
        .unwrap();
        let id_token = format!("{text}.{}", URL_SAFE_NO_PAD.encode(signature));
        let tokens = json!({ "access_token": "opaque-1", "token_type": "Bearer", "expires_in": 3599, "id_token": id_token });
        (
            StatusCode::OK,
            merged(tokens, &self.vendor.token_response()),
        )
    }
}

/// Returns two keys, as a provider does while it changes them.
fn keys() -> Value {
    let keys = [("former", &FORGE.0), ("current", &PROVIDER.0)].map(|(id, pem)| {
        let public = RsaPublicKeyComponents::<Vec<u8>>::from(key(pem).public());
        let [n, e] = [public.n, public.e].map(|it| URL_SAFE_NO_PAD.encode(it));
        json!({ "kty": "RSA", "use": "sig", "kid": id, "x5t": id, "n": n, "e": e })
    });
    json!({ "keys": keys })
}

async fn serve(
    State(fake): State<Arc<Fake>>,
    uri: Uri,
    headers: HeaderMap,
    body: String,
) -> (StatusCode, Json<Value>) {
    let authorization = headers.get("authorization").map(|it| it.to_str().unwrap());
    let base = fake.vendor.issuer_path();
    let discovery = format!(
        "{}/.well-known/openid-configuration",
        base.trim_end_matches('/')
    );
    let (status, body) = match uri.path() {
        path if path == discovery => (StatusCode::OK, fake.discovery()),
        "/keys" => (StatusCode::OK, keys()),
        "/token" => fake.token(authorization, &serde_html_form::from_str(&body).unwrap()),
        _ if authorization != Some("Bearer opaque-1") => (StatusCode::UNAUTHORIZED, json!({})),
        _ if fake.is_throttled.load(Ordering::Relaxed) => {
            (StatusCode::TOO_MANY_REQUESTS, json!({}))
        }
        path => {
            let grant = fake.grant.lock().unwrap().clone().unwrap();
            fake.vendor.resource(path, &grant)
        }
    };
    (status, Json(without_nulls(body)))
}

/// Returns metadata as Entra ID and ADFS publish it: with other roles, a key for encryption, and a
/// second key for signing.
fn federation_metadata() -> String {
    const SAML: &str = "urn:oasis:names:tc:SAML:2.0:";
    let key = |usage: &str, certificate: &str| {
        format!(
            r#"<KeyDescriptor use="{usage}"><KeyInfo xmlns="http://www.w3.org/2000/09/xmldsig#"><X509Data><X509Certificate>{certificate}</X509Certificate></X509Data></KeyInfo></KeyDescriptor>"#
        )
    };
    let former = rcgen::generate_simple_self_signed(["former".to_owned()]).unwrap();
    let (former, current) = (
        key("signing", &STANDARD.encode(former.cert.der())),
        key("signing", &PROVIDER.1),
    );
    let (other, encryption) = (key("signing", &FORGE.1), key("encryption", &FORGE.1));
    format!(
        r#"<EntityDescriptor ID="_metadata" entityID="urn:corp" xmlns="{SAML}metadata">
<RoleDescriptor xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xmlns:fed="http://docs.oasis-open.org/wsfed/federation/200706"
 xsi:type="fed:SecurityTokenServiceType" protocolSupportEnumeration="http://docs.oasis-open.org/wsfed/federation/200706">{other}</RoleDescriptor>
<SPSSODescriptor protocolSupportEnumeration="{SAML}protocol">{encryption}{other}</SPSSODescriptor>
<IDPSSODescriptor protocolSupportEnumeration="{SAML}protocol">{encryption}{former}{current}
<SingleSignOnService Binding="{SAML}bindings:HTTP-POST" Location="https://id.example.org/post"/>
<SingleSignOnService Binding="{SAML}bindings:HTTP-Redirect" Location="https://id.example.org/sso"/>
</IDPSSODescriptor></EntityDescriptor>"#
    )
}

/// Returns a page's settings for SAML, with that metadata.
fn saml_recipe(page: &str) -> frontend_sso::ProviderConfig {
    let mut config = recipe(page, "saml", &json!({ "url": null }));
    config.metadata = Some(federation_metadata());
    config
}
