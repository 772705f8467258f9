//! No label exempts an image from a gate.

use platform_db::sql;
use serde_json::{Value, json};
use sha2::{Digest, Sha512};

use crate::review_images::harness::{LAYER, POLICY, Test, debian};
use crate::review_images::signatures::Key;
use crate::review_images::upstream::gzip;

const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const CONFIG: &str = registry_oci::IMAGE_CONFIGS[0];
const ATTESTATION: &str = "application/vnd.in-toto+json";
const CHART: &str = "application/vnd.cncf.helm.config.v1+json";
const FIREWALL: &str = "PUT /registry/registries/alice/container/firewall";

/// Pushes a manifest at a tag like a signature's, and returns that tag and the digest.
async fn push(t: &Test, manifest: &Value) -> [String; 2] {
    let content = manifest.to_string();
    let tag = format!("sha256-{:.64}.att", hex::encode(Sha512::digest(&content)));
    let pushed = t.upload(MANIFEST, content.as_bytes(), Some(&tag)).await;
    [tag, pushed["digest"].as_str().unwrap().to_owned()]
}

/// Pushes a vulnerable image under each misleading label, and returns their references.
async fn push_relabelled(t: &Test, config: &Value) -> Vec<String> {
    let layer = t.upload(LAYER, &debian("1"), None).await;
    let compressed = t.upload(ATTESTATION, &gzip(&debian("1")), None).await;
    let image = json!({"schemaVersion": 2, "config": config, "layers": [layer], "artifactType": null, "subject": config});
    let mut foreign = layer.clone();
    foreign["mediaType"] = json!("application/vnd.oci.image.layer.nondistributable.v1.tar");
    foreign["urls"] = json!(["https://example.invalid/layer"]);
    let content = image.to_string();
    let digest = format!("sha512:{}", hex::encode(Sha512::digest(&content)));
    t.upload(MANIFEST, content.as_bytes(), Some(&digest)).await;
    let mut references = vec![digest];
    for (field, value) in [
        ("/layers/0/mediaType", json!(ATTESTATION)),
        ("/layers/0", compressed),
        ("/layers/0", foreign),
        ("/artifactType", json!(ATTESTATION)),
        ("/config/mediaType", json!(CHART)),
        ("/config/mediaType", json!("")),
    ] {
        let mut manifest = image.clone();
        *manifest.pointer_mut(field).unwrap() = value;
        references.extend(push(t, &manifest).await);
    }
    references
}

#[tokio::test]
async fn relabelled_images_meet_every_gate_and_real_artifacts_pass() {
    let t = Test::start().await;
    t.advise(&["CVE-1-1|Debian:12|openssl|HIGH|2"]).await;
    let config = t.upload(CONFIG, br#"{"RootFS": {}}"#, None).await;
    let images = push_relabelled(&t, &config).await;
    let statement = json!({"predicate": "0".repeat(600)}).to_string();
    let statement = t.upload(ATTESTATION, statement.as_bytes(), None).await;
    let attestation = push(
        &t,
        &json!({"schemaVersion": 2, "config": config, "layers": [statement]}),
    )
    .await;
    let (config, layer) = (
        t.upload(CHART, b"{}", None).await,
        t.upload(LAYER, &debian("1"), None).await,
    );
    let [chart, _] = push(
        &t,
        &json!({"schemaVersion": 2, "config": config, "layers": [layer]}),
    )
    .await;
    t.mirror().await;
    let keys = json!({"signing_keys": [Key::new().pem()]});
    for (line, policy, name, reason) in [
        (
            FIREWALL,
            json!({"severity": "high"}),
            "container/app",
            "CVE-1-1",
        ),
        (FIREWALL, keys.clone(), "container/app", "cosign"),
        (
            "PUT /packages/alice/-/signature-policy",
            keys,
            "app",
            "cosign",
        ),
        (
            POLICY,
            json!({"severity": "high", "require_scan": true}),
            "app",
            "CVE-1-1",
        ),
    ] {
        t.send("alice", line, policy, 200).await;
        for image in &images {
            let refusal = t.refusal(&format!("{name}:{image}")).await;
            assert!(refusal.contains(reason), "{line}, {image}: {refusal}");
        }
        for artifact in attestation
            .iter()
            .chain((reason != "cosign").then_some(&chart))
        {
            assert_eq!(t.refusal(&format!("{name}:{artifact}")).await, "", "{line}");
        }
        if line != POLICY {
            t.call("alice", line, 200).await;
        }
    }

    // A stored scan may have skipped such an image for its media types.
    let skip = sql!("UPDATE image_scans SET status = 'skipped', result = NULL, revision = NULL");
    t.h.findings.db.execute(skip).await.unwrap();
    let refusal = t.refusal(&format!("app:{}", images[1])).await;
    assert!(refusal.contains("CVE-1-1"), "{refusal}");
}
