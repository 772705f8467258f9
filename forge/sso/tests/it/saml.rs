//! SAML responses, written and signed by the test.

use std::io::Read;
use std::sync::LazyLock;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use frontend_core::time::rfc3339;
use platform_outbound::{Password, Url};
use platform_testkit::{Browser, Response};
use rsa::pkcs8::EncodePrivateKey;
use saml_rs::crypto::construct_saml_signature;
use saml_rs::crypto::keys::load_private_key;
use serde_json::json;

use crate::frontend_sso::issuer::START;
use crate::frontend_sso::{PUBLIC_URL, World, assert_refused, assert_shows, outcome, provider};

pub(crate) const ACS: &str = "/user/saml/corp/acs";

/// A private key in PEM, and its certificate in base64.
pub(crate) struct Signer(pub(crate) String, pub(crate) String);

pub(crate) static PROVIDER: LazyLock<Signer> = LazyLock::new(Signer::new);

/// The forge's own key, which the provider's metadata does not name.
pub(crate) static FORGE: LazyLock<Signer> = LazyLock::new(Signer::new);

impl Signer {
    fn new() -> Self {
        let key = rsa::PrivateKey::new(&mut rand::rng(), 2048).unwrap();
        let key = rcgen::KeyPair::try_from(key.to_pkcs8_der().unwrap().as_bytes()).unwrap();
        let certificate = rcgen::CertificateParams::default()
            .self_signed(&key)
            .unwrap();
        Self(key.serialize_pem(), STANDARD.encode(certificate.der()))
    }

    /// Signs the whole response, or its assertion.
    pub(crate) fn sign(&self, xml: &str, is_whole: bool) -> String {
        let algorithm = "http://www.w3.org/2001/04/xmldsig-more#rsa-sha256";
        self.sign_with(algorithm, xml, is_whole)
    }

    fn sign_with(&self, algorithm: &str, xml: &str, is_whole: bool) -> String {
        let key = load_private_key(&self.0, None).unwrap();
        construct_saml_signature(xml, is_whole, &key, &self.1, algorithm, &[], None).unwrap()
    }
}

pub(crate) fn settings() -> frontend_sso::ProviderConfig {
    let mut config = provider(
        json!({ "type": "saml", "teams": { "dev": ["acme/developers"], "qa": ["acme/testers"] } }),
    );
    config.metadata = Some(format!(
        r#"<?xml version="1.0"?>
<EntityDescriptor xmlns="urn:oasis:names:tc:SAML:2.0:metadata" entityID="urn:corp">
<IDPSSODescriptor WantAuthnRequestsSigned="true" protocolSupportEnumeration="urn:oasis:names:tc:SAML:2.0:protocol">
<KeyDescriptor use="signing"><KeyInfo xmlns="http://www.w3.org/2000/09/xmldsig#"><X509Data>
<X509Certificate>{}</X509Certificate></X509Data></KeyInfo></KeyDescriptor>
<SingleSignOnService Binding="urn:oasis:names:tc:SAML:2.0:bindings:HTTP-Redirect" Location="https://id.example.org/sso?a=b"/>
</IDPSSODescriptor></EntityDescriptor>"#,
        PROVIDER.1
    ));
    config
}

/// A browser that has left for the provider, and an unsigned response for `alice` to its request.
pub(crate) struct Attempt {
    pub(crate) browser: Browser,
    url: Url,
    pub(crate) xml: String,
}

impl Attempt {
    pub(crate) async fn start(world: &World) -> Self {
        let browser = Browser::new(&world.forge);
        let url = Url::parse(browser.get(START).await.header("location").unwrap()).unwrap();
        Self::redirected(world, browser, url)
    }

    pub(crate) fn redirected(world: &World, browser: Browser, url: Url) -> Self {
        let (_, request) = url
            .query_pairs()
            .find(|(name, _)| name == "SAMLRequest")
            .unwrap();
        let (request, mut text) = (STANDARD.decode(&*request).unwrap(), String::new());
        flate2::read::DeflateDecoder::new(&*request)
            .read_to_string(&mut text)
            .unwrap();
        Self::answering(world, browser, url, &text)
    }

    fn answering(world: &World, browser: Browser, url: Url, request: &str) -> Self {
        let id = request
            .split(" ID=\"")
            .nth(1)
            .unwrap()
            .split('"')
            .next()
            .unwrap();
        let now = world.forge.frontend().forge().db.now();
        let (until, now) = (rfc3339(now.plus(Duration::from_secs(120))), rfc3339(now));
        let attributes = [
            ("uid", "alice"),
            ("mail", "alice@example.org"),
            ("groups", "dev"),
            ("groups", "qa"),
        ];
        let attributes = attributes
            .map(|(name, value)| attribute(name, value))
            .concat();
        let xml = format!(
            r#"<p:Response xmlns:p="urn:oasis:names:tc:SAML:2.0:protocol" xmlns:a="urn:oasis:names:tc:SAML:2.0:assertion"
 ID="_response" Version="2.0" IssueInstant="{now}" Destination="{PUBLIC_URL}{ACS}" InResponseTo="{id}">
<a:Issuer>urn:corp</a:Issuer>
<p:Status><p:StatusCode Value="urn:oasis:names:tc:SAML:2.0:status:Success"/></p:Status>
<a:Assertion xmlns:a="urn:oasis:names:tc:SAML:2.0:assertion" ID="_assertion" Version="2.0" IssueInstant="{now}">
<a:Issuer>urn:corp</a:Issuer>
<a:Subject><a:NameID Format="urn:oasis:names:tc:SAML:2.0:nameid-format:persistent">id-alice</a:NameID>
<a:SubjectConfirmation Method="urn:oasis:names:tc:SAML:2.0:cm:bearer">
<a:SubjectConfirmationData NotOnOrAfter="{until}" Recipient="{PUBLIC_URL}{ACS}" InResponseTo="{id}"/>
</a:SubjectConfirmation></a:Subject>
<a:Conditions NotBefore="{now}" NotOnOrAfter="{until}"><a:AudienceRestriction>
<a:Audience>{PUBLIC_URL}/user/saml/corp/metadata</a:Audience></a:AudienceRestriction></a:Conditions>
<a:AuthnStatement AuthnInstant="{now}"><a:AuthnContext>
<a:AuthnContextClassRef>urn:oasis:names:tc:SAML:2.0:ac:classes:Password</a:AuthnContextClassRef>
</a:AuthnContext></a:AuthnStatement>
<a:AttributeStatement>{attributes}</a:AttributeStatement></a:Assertion></p:Response>"#
        );
        Self { browser, url, xml }
    }

    /// Posts a response in lines of base64, as some providers do.
    pub(crate) async fn post(&self, xml: &str) -> Response {
        let text = STANDARD.encode(xml);
        let lines = text
            .as_bytes()
            .chunks(76)
            .map(|line| str::from_utf8(line).unwrap());
        let text = Vec::from_iter(lines).join("\r\n");
        self.browser
            .post_without_token(ACS, &[("SAMLResponse", &text)])
            .await
    }

    /// Returns the response for another user.
    pub(crate) fn about(&self, name_id: &str, attributes: &[(&str, &str)]) -> String {
        let old = between(
            &self.xml,
            "<a:AttributeStatement>",
            "</a:AttributeStatement>",
        );
        let new = String::from_iter(attributes.iter().map(|(name, it)| attribute(name, it)));
        let new = format!("<a:AttributeStatement>{new}</a:AttributeStatement>");
        self.xml.replace(old, &new).replace("id-alice", name_id)
    }

    /// Returns the same attempt in a copy of the browser.
    pub(crate) fn copy(&self, world: &World) -> Self {
        Self {
            browser: self.browser.at(world.forge.address),
            url: self.url.clone(),
            xml: self.xml.clone(),
        }
    }

    pub(crate) async fn finish(&self, xml: &str) -> Result<String, String> {
        let mut response = self.post(xml).await;
        let next = response.header("location").unwrap().to_owned();
        if next.contains("/finish") {
            response = self.browser.get(&next).await;
        }
        outcome(&self.browser, &response).await
    }
}

fn attribute(name: &str, value: &str) -> String {
    format!(
        r#"<a:Attribute Name="{name}"><a:AttributeValue>{value}</a:AttributeValue></a:Attribute>"#
    )
}

pub(crate) fn between<'a>(xml: &'a str, start: &str, end: &str) -> &'a str {
    &xml[xml.find(start).unwrap()..xml.find(end).unwrap() + end.len()]
}

pub(crate) fn assertion(xml: &str) -> &str {
    between(xml, "<a:Assertion", "</a:Assertion>")
}

#[tokio::test]
async fn a_signed_response_or_assertion_signs_in() {
    let mut config = settings();
    config.metadata = config
        .metadata
        .map(|text| format!("\u{feff}{}", text.replace('\n', "\r\n")));
    let world = World::start(config).await;
    for is_whole in [true, false] {
        let attempt = Attempt::start(&world).await;
        assert!(
            attempt
                .url
                .as_str()
                .starts_with("https://id.example.org/sso?a=b&SAMLRequest=")
        );
        let signed = PROVIDER.sign(&attempt.xml, is_whole);
        assert_eq!(attempt.finish(&signed).await.unwrap(), "alice");
    }
    assert_eq!(
        world.rights("alice").await,
        ["acme", "developers", "testers"]
    );
    assert!(!world.account("alice").await.unwrap().is_email_verified);
    let metadata = world.forge.get("/user/saml/corp/metadata").await.text();
    assert!(
        metadata.contains(&format!("{PUBLIC_URL}{ACS}")),
        "{metadata}"
    );
}

#[tokio::test]
async fn requests_are_signed_if_there_is_a_key() {
    let mut config = settings();
    (config.key, config.certificate) =
        (Some(Password(PROVIDER.0.clone())), Some(PROVIDER.1.clone()));
    let world = World::start(config).await;
    let attempt = Attempt::start(&world).await;
    assert!(
        attempt
            .url
            .query_pairs()
            .any(|(name, _)| name == "Signature")
    );
    let metadata = world.forge.get("/user/saml/corp/metadata").await.text();
    assert!(metadata.contains(&PROVIDER.1), "{metadata}");
}

#[tokio::test]
async fn unsigned_altered_and_rewrapped_responses_are_refused() {
    let world = World::start(settings()).await;
    let attempt = Attempt::start(&world).await;
    let (whole, inner) = (
        PROVIDER.sign(&attempt.xml, true),
        PROVIDER.sign(&attempt.xml, false),
    );
    let (genuine, plain) = (assertion(&inner), assertion(&attempt.xml));
    let forged = plain.replace("alice", "mallory");
    let renamed = forged.replace("_assertion", "_forged");
    let signature = |xml| between(xml, "<ds:Signature", "</ds:Signature>");
    let extension = |xml: &str| format!("<p:Extensions>{xml}</p:Extensions><p:Status>");
    let with_signature =
        |extra: &str| forged.replacen("</a:Issuer>", &format!("</a:Issuer>{extra}"), 1);
    let object = format!("<ds:Object>{plain}</ds:Object></ds:Signature>");
    let advice = format!("</a:Conditions><a:Advice>{genuine}</a:Advice>");
    let outer = attempt
        .xml
        .replace(plain, &renamed)
        .replace("_response", "_outer");
    let responses = [
        attempt.xml.clone(),
        FORGE.sign(&attempt.xml, true),
        whole.replace("alice", "mallory"),
        inner.replace("alice", "mallory"),
        inner.replace(genuine, &format!("{renamed}{genuine}")),
        inner.replace(genuine, &format!("{genuine}{renamed}")),
        inner.replace(genuine, &format!("{forged}{genuine}")),
        // The same user, with more groups.
        inner.replace(
            genuine,
            &format!("{}{genuine}", plain.replace("_assertion", "_forged")),
        ),
        inner.replace(genuine, &renamed.replace("</a:Conditions>", &advice)),
        inner
            .replace(genuine, &renamed)
            .replace("<p:Status>", &extension(genuine)),
        inner
            .replace(genuine, &with_signature(signature(&inner)))
            .replace("<p:Status>", &extension(plain)),
        inner.replace(
            genuine,
            &with_signature(&signature(&inner).replace("</ds:Signature>", &object)),
        ),
        outer.replace("<p:Status>", &extension(&whole)),
        outer.replacen(
            "</a:Issuer>",
            &format!("</a:Issuer>{}{}", signature(&whole), attempt.xml),
            1,
        ),
        format!("<!DOCTYPE a [<!ENTITY b \"c\">]>{whole}"),
    ];
    for (number, response) in responses.iter().enumerate() {
        let message = attempt.finish(response).await.unwrap_err();
        assert!(
            message.starts_with("the SAML response is"),
            "{number}: {message}"
        );
    }
    assert_eq!(attempt.finish(&inner).await.unwrap(), "alice");

    // A comment leaves the signature valid, and must not cut the name short.
    let attempt = Attempt::start(&world).await;
    let signed = PROVIDER.sign(&attempt.xml.replace("alice", "alice2"), false);
    let commented = signed.replace("alice2", "alice<!---->2");
    assert_ne!(
        attempt.finish(&commented).await.ok().as_deref(),
        Some("alice")
    );
}

#[tokio::test]
async fn a_response_for_another_party_or_time_is_refused() {
    let world = World::start(settings()).await;
    let attempt = Attempt::start(&world).await;
    for (from, to, reason) in [
        ("corp/metadata", "other/metadata", "is invalid"),
        ("Recipient=\"http:", "Recipient=\"https:", "is invalid"),
        ("urn:corp", "urn:other", "is invalid"),
        ("status:Success", "status:Responder", "Responder"),
        ("InResponseTo", "Consent", "answers no request"),
        ("persistent", "transient", "transient"),
        ("a:Assertion", "a:EncryptedAssertion", "encrypted"),
    ] {
        let signed = PROVIDER.sign(&attempt.xml.replace(from, to), true);
        assert_refused(attempt.finish(&signed).await, reason);
    }
    assert_refused(attempt.finish("<").await, "malformed");
    assert_eq!(attempt.post(&"a".repeat(1 << 20)).await.status, 413);
    world.clock.advance(Duration::from_secs(181));
    assert_refused(
        attempt.finish(&PROVIDER.sign(&attempt.xml, true)).await,
        "is invalid",
    );
}

#[tokio::test]
async fn a_response_works_once_and_only_in_the_browser_of_its_request() {
    let world = World::start(settings()).await;
    let (first, other) = (Attempt::start(&world).await, Attempt::start(&world).await);
    let signed = PROVIDER.sign(&first.xml, false);
    let retargeted = other.xml.replace(assertion(&other.xml), assertion(&signed));
    assert_refused(other.finish(&retargeted).await, "is invalid");

    let posted = first.post(&signed).await;
    let next = posted.header("location").unwrap();
    let visit = async |browser: &Browser, path: &str| {
        let browser = browser.at(world.forge.address);
        outcome(&browser, &browser.get(path).await).await
    };
    assert_refused(visit(&other.browser, next).await, "another browser");
    let guessed = format!("/user/saml/corp/finish?code={}", "0".repeat(32));
    assert_refused(visit(&first.browser, &guessed).await, "another browser");
    assert_eq!(visit(&first.browser, next).await.unwrap(), "alice");
    assert_refused(visit(&first.browser, next).await, "has expired");
    assert_refused(first.finish(&signed).await, "already used");
}

#[tokio::test]
async fn sha1_needs_the_operators_consent() {
    const SHA1: &str = "http://www.w3.org/2000/09/xmldsig#rsa-sha1";
    let strict = World::start(settings()).await;
    let attempt = Attempt::start(&strict).await;
    let signed = PROVIDER.sign_with(SHA1, &attempt.xml, false);
    assert_refused(attempt.finish(&signed).await, "allow_sha1");

    let mut config = settings();
    config.allow_sha1 = Some(true);
    let world = World::start(config).await;
    let attempt = Attempt::start(&world).await;
    let signed = PROVIDER.sign_with(SHA1, &attempt.xml, false);
    for forged in [
        signed.replace("alice", "mallory"),
        FORGE.sign_with(SHA1, &attempt.xml, false),
        signed.replace("rsa-sha1", "hmac-sha1"),
    ] {
        assert_refused(attempt.finish(&forged).await, "is invalid");
    }
    assert_eq!(attempt.finish(&signed).await.unwrap(), "alice");
}

#[tokio::test]
async fn a_provider_without_the_redirect_binding_gets_a_form() {
    const FORM: &str = "/user/saml/corp/request";
    let mut config = settings();
    config.metadata = config
        .metadata
        .map(|it| it.replace("HTTP-Redirect", "HTTP-POST"));
    (config.key, config.certificate) = (Some(Password(FORGE.0.clone())), Some(FORGE.1.clone()));
    let world = World::start(config).await;
    let browser = Browser::new(&world.forge);
    assert_refused(
        outcome(&browser, &browser.get(FORM).await).await,
        "has expired",
    );
    let started = browser.get(START).await;
    let url = Url::parse(started.header("location").unwrap()).unwrap();
    assert_eq!(url.as_str(), format!("{PUBLIC_URL}{FORM}"));

    let response = browser.get(FORM).await;
    let (page, policy) = (response.text(), response.header("content-security-policy"));
    assert_shows(
        &page,
        &[r#"method="post" action="https://id.example.org/sso?a=b""#],
    );
    let after =
        |start: &str, end: char| page.split_once(start).unwrap().1.split(end).next().unwrap();
    let hash = ring::digest::digest(
        &ring::digest::SHA256,
        after("</form><script>", '<').as_bytes(),
    );
    let script = format!("script-src 'sha256-{}'", STANDARD.encode(hash));
    assert_shows(policy.unwrap(), &[&script, "form-action https:"]);
    let request = STANDARD
        .decode(after("name=\"SAMLRequest\" value=\"", '"'))
        .unwrap();
    let request = String::from_utf8(request).unwrap();
    assert_shows(&request, &["SignatureValue"]);
    let attempt = Attempt::answering(&world, browser, url, &request);
    let signed = PROVIDER.sign(&attempt.xml, false);
    assert_eq!(attempt.finish(&signed).await.unwrap(), "alice");
}
