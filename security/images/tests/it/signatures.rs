//! Required cosign signatures, for an owner's images and for those of an upstream.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use platform_testkit::{PASSWORD, Request};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, KeyPair};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::review_images::harness::{Test, debian};

const POLICY: &str = "PUT /packages/alice/-/signature-policy";
const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const SIGN: &str = "https://sigstore.dev/cosign/sign/v1";

pub(crate) struct Key(EcdsaKeyPair);

fn digest(image: &Value) -> &str {
    image["digest"].as_str().unwrap()
}

impl Key {
    pub(crate) fn new() -> Self {
        let (algorithm, random) = (&ECDSA_P256_SHA256_ASN1_SIGNING, SystemRandom::new());
        let secret = EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap();
        Self(EcdsaKeyPair::from_pkcs8(algorithm, secret.as_ref(), &random).unwrap())
    }

    pub(crate) fn pem(&self) -> String {
        let point = STANDARD.encode(&self.0.public_key().as_ref()[1..]);
        format!(
            "\u{feff}-----BEGIN PUBLIC KEY-----\r\nMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE\r\n{point}\r\n-----END PUBLIC KEY-----\r\n"
        )
    }

    fn sign(&self, message: &str) -> String {
        STANDARD.encode(
            self.0
                .sign(&SystemRandom::new(), message.as_bytes())
                .unwrap(),
        )
    }

    /// Puts a signature of `signed` at the tag of `image`.
    pub(crate) async fn sign_by_tag(&self, t: &Test, image: &Value, signed: &Value) {
        let payload =
            json!({"critical": {"image": {"docker-manifest-digest": digest(signed)}}}).to_string();
        let mut layer = t
            .upload(
                "application/vnd.dev.cosign.simplesigning.v1+json",
                payload.as_bytes(),
                None,
            )
            .await;
        layer["annotations"] = json!({"dev.cosignproject.cosign/signature": self.sign(&payload)});
        attach(t, &(digest(image).replace(':', "-") + ".sig"), layer, None).await;
    }

    /// Attaches a bundle about `signed` to `image`.
    async fn sign_by_bundle(&self, t: &Test, image: &Value, signed: &Value, predicate: &str) {
        let payload = json!({"predicateType": predicate, "subject": [{"digest": {"sha256": &digest(signed)[7..]}}]}).to_string();
        let signature = self.sign(&format!(
            "DSSEv1 28 application/vnd.in-toto+json {} {payload}",
            payload.len()
        ));
        let bundle = json!({"dsseEnvelope": {"payload": STANDARD.encode(payload), "signatures": [{"sig": signature}]}}).to_string();
        let layer = t
            .upload(
                "application/vnd.dev.sigstore.bundle.v0.3+json",
                bundle.as_bytes(),
                None,
            )
            .await;
        attach(t, &digest(&layer)[7..], layer.clone(), Some(image)).await;
    }
}

async fn attach(t: &Test, tag: &str, layer: Value, subject: Option<&Value>) {
    let config = t
        .upload("application/vnd.oci.empty.v1+json", b"{}", None)
        .await;
    let manifest =
        json!({"schemaVersion": 2, "config": config, "layers": [layer], "subject": subject});
    t.upload(MANIFEST, manifest.to_string().as_bytes(), Some(tag))
        .await;
}

#[tokio::test]
async fn only_a_trusted_signature_of_the_image_or_its_index_allows_a_pull() {
    let (t, key, other) = (Test::start().await, Key::new(), Key::new());
    let tagged = t.push("tagged", &[debian("1")]).await;
    let entry = t.push("entry", &[debian("2")]).await;
    let unsigned = t.push("unsigned", &[debian("3")]).await;
    let index = json!({"schemaVersion": 2, "manifests": [entry]}).to_string();
    let index = t
        .upload(
            "application/vnd.oci.image.index.v1+json",
            index.as_bytes(),
            Some("index"),
        )
        .await;
    key.sign_by_tag(&t, &tagged, &tagged).await;
    key.sign_by_bundle(&t, &index, &index, SIGN).await;
    key.sign_by_tag(&t, &unsigned, &tagged).await;
    key.sign_by_bundle(&t, &unsigned, &tagged, SIGN).await;
    key.sign_by_bundle(&t, &unsigned, &unsigned, "https://spdx.dev/Document")
        .await;
    other.sign_by_bundle(&t, &unsigned, &unsigned, SIGN).await;
    t.mirror().await;
    let signature = digest(&tagged).replace(':', "-") + ".sig";
    let remote = "PUT /registry/registries/alice/container/firewall";
    for (line, name) in [(remote, "container/app"), (POLICY, "app")] {
        t.send("alice", line, json!({"signing_keys": ["x"]}), 422)
            .await;
        t.send(
            "alice",
            line,
            json!({"signing_keys": [key.pem()], "exempt": ["a*"]}),
            200,
        )
        .await;
        assert_eq!(t.refusal(&format!("{name}:unsigned")).await, "");
        t.send("alice", line, json!({"signing_keys": [key.pem()]}), 200)
            .await;
        for reference in ["tagged", "index", digest(&entry), &signature] {
            assert_eq!(t.refusal(&format!("{name}:{reference}")).await, "");
        }
        for reference in ["unsigned", digest(&unsigned)] {
            let refusal = t.refusal(&format!("{name}:{reference}")).await;
            assert!(refusal.contains("cosign signature"), "{name}: {refusal}");
        }
        t.send("alice", line, json!({"signing_keys": [other.pem()]}), 200)
            .await;
        for reference in ["tagged", digest(&entry)] {
            assert_ne!(t.refusal(&format!("{name}:{reference}")).await, "");
        }
    }
    t.send(
        "alice",
        "PATCH ~/-/settings",
        json!({"visibility": "public"}),
        200,
    )
    .await;
    for (user, status) in [("alice", 200), ("carol", 403)] {
        let request =
            Request::get("/v2/alice/app/manifests/tagged").header("user-agent", "cosign/v3");
        assert_eq!(t.h.forge.send(request.by(user)).await.status, status);
    }
}

#[tokio::test]
#[ignore = "long: needs cosign 3"]
async fn cosign_signs_a_refused_image_in_both_formats() {
    if Command::new("cosign")
        .arg("version")
        .output()
        .await
        .is_err()
    {
        return println!("SKIPPED: cosign is not installed");
    }
    let t = Test::start().await;
    let (directory, address) = (t.h.forge.path(""), t.h.forge.address);
    let cosign = async |line: &str| {
        let mut command = Command::new("cosign");
        command.args(line.split(' ')).current_dir(&directory);
        if line.contains("--key") {
            command.args(["--registry-username=alice", "--registry-password", PASSWORD]);
        }
        command.env("COSIGN_PASSWORD", "").env("HOME", &directory);
        let output = command.output().await.unwrap();
        assert!(output.status.success(), "{output:?}");
    };
    cosign("generate-key-pair").await;
    let policy =
        json!({"signing_keys": [std::fs::read_to_string(t.h.forge.path("cosign.pub")).unwrap()]});
    t.send("alice", POLICY, policy.clone(), 200).await;
    t.mirror().await;
    t.firewall("container", policy, 200).await;
    for is_bundle in ["true", "false"] {
        let entry = t.push("entry", &[debian(is_bundle)]).await;
        t.push_index("all", &[&entry]).await;
        assert!(t.refusal("app:all").await.contains("cosign signature"));
        let image = format!("--new-bundle-format={is_bundle} {address}/alice/app:all");
        cosign(&format!(
            "sign --key cosign.key --use-signing-config=false --tlog-upload=false {image}"
        ))
        .await;
        cosign(&format!(
            "verify --key cosign.pub --insecure-ignore-tlog {image}"
        ))
        .await;
        for image in [
            "app:all",
            "app:entry",
            "container/app:all",
            "container/app:entry",
        ] {
            assert_eq!(t.refusal(image).await, "");
        }
    }
}
