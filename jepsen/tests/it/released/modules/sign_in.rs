//! The stored SSO link, passkey, TOTP seed and OAuth grant still sign their users in, and SSH has its host key.

use std::process::Command;
use std::time::UNIX_EPOCH;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use ring::hmac;
use ring::rand::SystemRandom;
use ring::signature::{self, EcdsaKeyPair, RsaPublicKeyComponents};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::client::{Client, between};
use super::forge::{Forge, ORIGIN};
use crate::released::forge::PASSWORD;

pub(super) fn check(forge: &Forge) {
    check_sso_link(forge);
    check_passkey(forge);
    check_two_factor(forge);
    check_oauth_grant(forge);
    check_host_key(forge);
}

fn check_host_key(forge: &Forge) {
    let port = between(forge.process.listener("ssh").unwrap(), "127.0.0.1:", '/');
    let arguments = ["-T", "60", "-t", "ed25519", "-p", port, "127.0.0.1"];
    let scan = Command::new("ssh-keyscan")
        .args(arguments)
        .output()
        .unwrap();
    assert!(
        scan.stdout.ends_with(&forge.read("client/host-key")),
        "{scan:?}"
    );
}

fn is_signed_in(browser: &Client<'_>, user: &str) -> bool {
    let page = browser.get("/user/settings").text();
    page.contains(&format!("href=\"/{user}\""))
}

fn check_sso_link(forge: &Forge) {
    let browser = forge.browser();
    let provider = browser.send("/user/sso/provider", &[]).location;
    let state = between(&provider, "state=", '&');
    browser.get(&format!(
        "/user/oauth2/provider/callback?code=code&state={state}"
    ));
    assert!(is_signed_in(&browser, "renamed-member"));
}

fn check_passkey(forge: &Forge) {
    /// The user is present and verified, and the counter is 1.
    const FLAGS_AND_COUNTER: [u8; 5] = [0x05, 0, 0, 0, 1];
    let (browser, random) = (forge.browser(), SystemRandom::new());
    let page = browser.get("/login/passkey").text();
    let options = between(&page, "data-options=\"", '"').replace("&quot;", "\"");
    let options: Value = serde_json::from_str(&options).unwrap();
    let client =
        json!({"type": "webauthn.get", "challenge": options["challenge"], "origin": ORIGIN});
    let data = [&Sha256::digest("localhost")[..], &FLAGS_AND_COUNTER].concat();
    let signed = [&data[..], &Sha256::digest(client.to_string())[..]].concat();
    let algorithm = &signature::ECDSA_P256_SHA256_ASN1_SIGNING;
    let key =
        EcdsaKeyPair::from_pkcs8(algorithm, &forge.read("client/passkey.der"), &random).unwrap();
    let passkey = forge.read_json("client/passkey.json");
    let credential = json!({"id": passkey["id"], "rawId": passkey["id"], "type": "public-key", "response": {
        "authenticatorData": BASE64.encode(data),
        "clientDataJSON": BASE64.encode(client.to_string()),
        "signature": BASE64.encode(key.sign(&random, &signed).unwrap()),
        "userHandle": passkey["user"],
    }});
    let challenge = between(&page, "name=\"challenge\" value=\"", '"');
    browser.submit(
        "/login/passkey",
        &[
            ("challenge", challenge),
            ("credential", &credential.to_string()),
        ],
    );
    assert!(is_signed_in(&browser, "owner"));
}

fn check_two_factor(forge: &Forge) {
    let browser = forge.browser();
    let prompt = browser.submit("/login", &[("name", "guarded"), ("password", PASSWORD)]);
    assert!(!is_signed_in(&browser, "guarded"));
    let key = hmac::Key::new(
        hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
        &forge.read("client/totp-seed"),
    );
    let step = UNIX_EPOCH.elapsed().unwrap().as_secs() / 30;
    let mac = hmac::sign(&key, &step.to_be_bytes());
    let bytes = &mac.as_ref()[usize::from(mac.as_ref()[19] & 0xf)..];
    let number = u32::from_be_bytes(*bytes.first_chunk().unwrap()) & 0x7fff_ffff;
    let code = format!("{:06}", number % 1_000_000);
    browser.submit(
        prompt.location.strip_prefix(ORIGIN).unwrap(),
        &[("code", &code)],
    );
    assert!(is_signed_in(&browser, "guarded"));
}

/// The grant spares the consent page, and the recorded key verifies a new ID token.
fn check_oauth_grant(forge: &Forge) {
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let application = forge.read_json("client/oauth.json");
    let [id, secret] = ["client_id", "client_secret"].map(|key| text(&application[key]));
    let client = format!(
        "client_id={id}&redirect_uri={}",
        text(&application["redirect_uris"][0])
    );
    let authorize =
        format!("/login/oauth/authorize?{client}&response_type=code&scope=openid+read:user");
    let callback = forge.sign_in("owner").send(&authorize, &[]).location;
    let code = between(&callback, "code=", '&');
    let form = format!("{client}&client_secret={secret}&grant_type=authorization_code&code={code}");
    let anonymous = forge.browser();
    let tokens = anonymous
        .send("/login/oauth/access_token", &["--data", &form])
        .json();
    let bearer = Client::new(forge, &["--oauth2-bearer", &text(&tokens["access_token"])]);
    assert_eq!(bearer.read("/user")["login"], "owner");

    let keys = anonymous.get("/login/oauth/keys").json();
    let [n, e] = ["n", "e"].map(|part| BASE64.decode(text(&keys["keys"][0][part])).unwrap());
    let id_token = text(&tokens["id_token"]);
    let (signed, proof) = id_token.rsplit_once('.').unwrap();
    let (key, proof) = (
        RsaPublicKeyComponents { n, e },
        BASE64.decode(proof).unwrap(),
    );
    let algorithm = &signature::RSA_PKCS1_2048_8192_SHA256;
    key.verify(algorithm, signed.as_bytes(), &proof).unwrap();
}
