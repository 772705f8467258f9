//! Encrypted SAML assertions, from the test's own provider and from xmlsec1.

use std::process::Command;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use frontend_sso::ProviderConfig;
use futures_util::future::join_all;
use platform_outbound::Password;
use rsa::Oaep;
use rsa::pkcs8::DecodePrivateKey;
use tokio::time::Instant;

use crate::frontend_sso::saml::{self, ACS, Attempt, FORGE, PROVIDER, Signer, assertion, between};
use crate::frontend_sso::{World, assert_refused, assert_shows};

const XMLENC: &str = "http://www.w3.org/2001/04/xmlenc#";
const DSIG: &str = "http://www.w3.org/2000/09/xmldsig#";
const SAML: &str = "urn:oasis:names:tc:SAML:2.0:";
const CBC: &str = "http://www.w3.org/2001/04/xmlenc#aes256-cbc";

/// Where the encrypted key is.
#[derive(Clone, Copy)]
pub(crate) enum Layout {
    /// In the data's `KeyInfo`, as Entra ID and ADFS write it.
    Inside,
    /// After the data, as Okta writes it.
    Beside,
}

pub(crate) fn with_key(mut config: ProviderConfig) -> ProviderConfig {
    (config.key, config.certificate) = (Some(Password(FORGE.0.clone())), Some(FORGE.1.clone()));
    config
}

fn encrypted_data(cipher: &str, layout: Layout, key: &[u8], content: &[u8]) -> String {
    let value = |bytes: &[u8]| {
        let text = STANDARD.encode(bytes);
        format!("<e:CipherData><e:CipherValue>{text}</e:CipherValue></e:CipherData>")
    };
    let key = format!(
        r#"<e:EncryptedKey xmlns:e="{XMLENC}" Id="key"><e:EncryptionMethod Algorithm="{XMLENC}rsa-oaep-mgf1p">
<DigestMethod xmlns="{DSIG}" Algorithm="{DSIG}sha1"/></e:EncryptionMethod>{}</e:EncryptedKey>"#,
        value(key)
    );
    let pointer = format!(r##"<RetrievalMethod Type="{XMLENC}EncryptedKey" URI="#key"/>"##);
    let (inside, beside) = match layout {
        Layout::Inside => (key, String::new()),
        Layout::Beside => (pointer, key),
    };
    format!(
        r#"<e:EncryptedData xmlns:e="{XMLENC}" Type="{XMLENC}Element"><e:EncryptionMethod Algorithm="{cipher}"/>
<KeyInfo xmlns="{DSIG}">{inside}</KeyInfo>{}</e:EncryptedData>{beside}"#,
        value(content)
    )
}

/// Returns an `EncryptedAssertion` in AES-CBC, after `alter` has changed its key and its content.
fn seal(text: &str, layout: Layout, to: &Signer, alter: fn(&mut [u8], &mut [u8])) -> String {
    let (recipient, key) = (rsa::PrivateKey::from_pkcs8_pem(&to.0).unwrap(), [7; 32]);
    let cipher = bergshamra_crypto::cipher::from_uri(CBC).unwrap();
    let mut content = cipher.encrypt(&key, text.as_bytes()).unwrap();
    let (recipient, padding) = (recipient.to_public_key(), Oaep::<sha1::Sha1>::new());
    let mut key = recipient.encrypt(&mut rand::rng(), padding, &key).unwrap();
    alter(&mut key, &mut content);
    let data = encrypted_data(CBC, layout, &key, &content);
    format!("<a:EncryptedAssertion>{data}</a:EncryptedAssertion>")
}

/// Encrypts a response's assertion for the forge.
pub(crate) fn encrypt(xml: &str, layout: Layout) -> String {
    let plain = assertion(xml);
    xml.replace(plain, &seal(plain, layout, &FORGE, |_, _| {}))
}

/// Runs xmlsec1 with the provider's key, the forge's certificate, and these files.
fn xmlsec(arguments: &str, files: &[(&str, &str)]) -> String {
    let directory = tempfile::tempdir().unwrap();
    let write =
        |name: &str, bytes: &[u8]| std::fs::write(directory.path().join(name), bytes).unwrap();
    write("provider.pem", PROVIDER.0.as_bytes());
    write("forge.der", &STANDARD.decode(&FORGE.1).unwrap());
    for (name, text) in files {
        write(name, text.as_bytes());
    }
    let mut command = Command::new("xmlsec1");
    command.args(arguments.split(' ')).current_dir(&directory);
    let output = command.output().unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).unwrap()
}

fn xmlsec_sign(xml: &str, id: &str) -> String {
    const EXCLUSIVE: &str = "http://www.w3.org/2001/10/xml-exc-c14n#";
    let template = format!(
        r##"</a:Issuer><Signature xmlns="{DSIG}"><SignedInfo><CanonicalizationMethod Algorithm="{EXCLUSIVE}"/>
<SignatureMethod Algorithm="http://www.w3.org/2001/04/xmldsig-more#rsa-sha256"/><Reference URI="#{id}"><Transforms>
<Transform Algorithm="{DSIG}enveloped-signature"/><Transform Algorithm="{EXCLUSIVE}"/></Transforms>
<DigestMethod Algorithm="{XMLENC}sha256"/><DigestValue/></Reference></SignedInfo><SignatureValue/></Signature>"##
    );
    let (before, rest) = xml.split_at(xml.find(id).unwrap());
    let xml = format!("{before}{}", rest.replacen("</a:Issuer>", &template, 1));
    let ids =
        format!("--id-attr:ID {SAML}assertion:Assertion --id-attr:ID {SAML}protocol:Response");
    let arguments = format!("--sign --privkey-pem provider.pem {ids} response");
    xmlsec(&arguments, &[("response", &xml)])
}

/// Encrypts the assertion, which then takes its prefix from the element around it.
fn xmlsec_encrypt(xml: &str, cipher: &str) -> String {
    let (plain, namespace) = (assertion(xml), format!(" xmlns:a=\"{SAML}assertion\""));
    let bare = plain.replacen(&namespace, "", 1);
    let wrapped = format!("<a:EncryptedAssertion{namespace}>{bare}</a:EncryptedAssertion>");
    let bits = &cipher.split_once("#aes").unwrap().1[..3];
    let arguments = format!(
        "--encrypt --pubkey-cert-der forge.der --session-key aes-{bits} --xml-data response \
         --node-name {SAML}assertion:Assertion template"
    );
    let (response, template) = (
        xml.replace(plain, &wrapped),
        encrypted_data(cipher, Layout::Inside, &[], &[]),
    );
    xmlsec(
        &arguments,
        &[("response", &response), ("template", &template)],
    )
}

#[tokio::test]
async fn assertions_that_xmlsec1_signed_and_encrypted_sign_in() {
    const GCM: &str = "http://www.w3.org/2009/xmlenc11#aes128-gcm";
    if Command::new("xmlsec1").arg("--version").output().is_err() {
        return eprintln!("SKIPPED: xmlsec1 is not installed");
    }
    let world = World::start_in_real_time(with_key(saml::settings())).await;
    for (cipher, signs_assertion, signs_response) in [
        (CBC, true, false),
        (GCM, true, false),
        (CBC, true, true),
        (GCM, false, true),
        (CBC, false, false),
    ] {
        let attempt = Attempt::start(&world).await;
        let mut xml = attempt.xml.clone();
        if signs_assertion {
            xml = xmlsec_sign(&xml, "_assertion");
        }
        xml = xmlsec_encrypt(&xml, cipher);
        if signs_response {
            xml = xmlsec_sign(&xml, "_response");
        }
        assert!(!xml.contains("example.org</"), "{xml}");
        let outcome = attempt.finish(&xml).await;
        let expected = (signs_assertion || signs_response).then_some("alice");
        assert_eq!(
            outcome.as_deref().ok(),
            expected,
            "{}",
            world.reports().await
        );
    }
    assert_eq!(
        world.rights("alice").await,
        ["acme", "developers", "testers"]
    );
}

#[tokio::test]
async fn every_fault_behind_an_unsigned_ciphertext_looks_the_same() {
    let world = World::start_in_real_time(with_key(saml::settings())).await;
    let attempt = Attempt::start(&world).await;
    let signed = PROVIDER.sign(&attempt.xml, false);
    let (genuine, plain) = (assertion(&signed), assertion(&attempt.xml));
    let forged = plain
        .replace("alice", "mallory")
        .replace("_assertion", "_forged");
    let advice = format!("</a:Conditions><a:Advice>{genuine}</a:Advice>");
    let signature = format!(
        "</a:Issuer>{}",
        between(genuine, "<ds:Signature", "</ds:Signature>")
    );
    let elsewhere = PROVIDER.sign(
        &attempt.xml.replace("corp/metadata", "other/metadata"),
        false,
    );
    let sealed = |text: &str| seal(text, Layout::Inside, &FORGE, |_, _| {});
    let altered = |alter: fn(&mut [u8], &mut [u8])| seal(genuine, Layout::Inside, &FORGE, alter);
    let elements = [
        // The key; the padding; the first character; a block in the middle.
        altered(|key, _| key[9] ^= 1),
        altered(|_, content| content[content.len() - 17] ^= 0x80),
        altered(|_, content| content[0] ^= 1),
        altered(|_, content| content[400] ^= 1),
        seal(genuine, Layout::Inside, &PROVIDER, |_, _| {}),
        sealed(assertion(&elsewhere)),
        sealed(plain),
        sealed(&genuine.replace("alice", "mallory")),
        sealed(assertion(&FORGE.sign(&attempt.xml, false))),
        sealed(&format!("{forged}{genuine}")),
        sealed(&forged.replace("</a:Conditions>", &advice)),
        format!(
            "<p:Extensions>{plain}</p:Extensions>{}",
            sealed(&forged.replacen("</a:Issuer>", &signature, 1))
        ),
        sealed(&format!("<!DOCTYPE a [<!ENTITY b \"c\">]>{genuine}")),
    ];
    let refuse = async |element: &String| {
        let (attempt, started) = (attempt.copy(&world), Instant::now());
        let response = attempt.post(&attempt.xml.replace(plain, element)).await;
        assert!(started.elapsed() >= Duration::from_millis(500));
        let cookies = response
            .headers
            .iter()
            .filter(|(name, _)| name == "set-cookie");
        let location = response.header("location");
        format!(
            "{} {location:?} {:?}",
            response.status,
            Vec::from_iter(cookies)
        )
    };
    let mut refusals = join_all((0..elements.len()).map(|at| refuse(&elements[at]))).await;
    let valid = sealed(genuine);
    let response = attempt.xml.replace(plain, &valid);
    assert_eq!(
        attempt.copy(&world).finish(&response).await.unwrap(),
        "alice"
    );
    refusals.push(refuse(&valid).await);
    refusals.dedup();
    assert_eq!(refusals.len(), 1, "{refusals:#?}");
    assert_shows(&refusals[0], &["administrator+can+see+why"]);
    assert_shows(
        &world.reports().await,
        &["cannot be decrypted", "already used"],
    );
    assert_eq!(world.account("mallory").await, None);
}

#[tokio::test]
async fn a_signed_response_vouches_only_for_its_own_ciphertext_and_is_still_validated() {
    let world = World::start(with_key(saml::settings())).await;
    let attempt = Attempt::start(&world).await;
    let respond = |xml: &str| PROVIDER.sign(&encrypt(xml, Layout::Beside), true);
    let genuine = respond(&attempt.xml);
    let forged = encrypt(&attempt.xml.replace("alice", "mallory"), Layout::Beside);
    let element = |xml| between(xml, "<a:EncryptedAssertion", "</a:EncryptedAssertion>");
    let (own, other) = (element(&genuine), element(&forged));
    let signature = between(&genuine, "<ds:Signature", "</ds:Signature>");
    let original = genuine.replace(signature, "");
    let wrapper = format!("{signature}<p:Extensions>{original}</p:Extensions><p:Status>");
    let (destination, recipient) = (format!("{ACS}\" InResponseTo"), "Recipient=\"http:");
    for response in [
        genuine.replace(own, other),
        genuine.replace(own, &format!("{other}{own}")),
        genuine.replace(own, &format!("{}{own}", assertion(&attempt.xml))),
        forged
            .replace("_response", "_outer")
            .replace("<p:Status>", &wrapper),
        FORGE.sign(&forged, true),
        respond(&attempt.xml.replace("corp/metadata", "other/metadata")),
        respond(&attempt.xml.replace(recipient, "Recipient=\"https:")),
        respond(
            &attempt
                .xml
                .replacen(&destination, "/other\" InResponseTo", 1),
        ),
        respond(
            &attempt
                .xml
                .replacen("InResponseTo=\"", "InResponseTo=\"x", 1),
        ),
        respond(&attempt.xml.replace("urn:corp", "urn:other")),
        respond(&attempt.xml.replace("NotOnOrAfter=\"2", "NotOnOrAfter=\"1")),
    ] {
        assert_refused(
            attempt.finish(&response).await,
            "the SAML response is invalid",
        );
    }
    for (from, to, reason) in [
        ("rsa-oaep-mgf1p", "rsa-1_5", "choose RSA-OAEP"),
        ("aes256-cbc", "tripledes-cbc", "choose AES"),
    ] {
        assert_refused(attempt.finish(&forged.replace(from, to)).await, reason);
    }
    assert_eq!(attempt.finish(&genuine).await.unwrap(), "alice");
}

#[tokio::test]
async fn only_required_encryption_is_announced() {
    for is_required in [false, true] {
        let mut config = with_key(saml::settings());
        config.require_encryption = Some(is_required);
        let world = World::start(config).await;
        let metadata = world.forge.get("/user/saml/corp/metadata").await.text();
        assert_eq!(metadata.contains("use=\"encryption\""), is_required);
        let attempt = Attempt::start(&world).await;
        let outcome = attempt.finish(&PROVIDER.sign(&attempt.xml, false)).await;
        assert_eq!(
            outcome.is_err_and(|it| it.contains("not encrypted")),
            is_required
        );
    }
}
