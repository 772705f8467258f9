//! Attestations.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::json;

use super::{BASE, json_index, wheel};

#[tokio::test(flavor = "multi_thread")]
async fn attestations_are_published_listed_and_proxied() {
    let (h, file) = (
        Harness::start(crate::registry_languages::ALL).await,
        wheel("demo", "1.0", ""),
    );
    h.publish_publicly().await;
    let sha256 = registry_protocol::Upload::from_bytes(file.content.clone())
        .checksums()
        .sha256;
    let statement =
        STANDARD.encode(json!({"subject": [{"digest": {"sha256": sha256}}]}).to_string());
    let list = json!([{"version": 1, "envelope": {"statement": statement}}]);
    let fields = [("attestations", &*list.to_string())];
    h.assert_refused(
        wheel("demo", "2.0", "").upload(BASE, &fields),
        400,
        "another file",
    )
    .await;
    expect(201, h.send(file.upload(BASE, &fields)).await);
    h.virtual_registry(
        "pypi",
        &h.url(&format!("{BASE}/simple")),
        VirtualSettings::default(),
    )
    .await;
    for base in [BASE, "/api/registries/alice/remote"] {
        let (index, path) = (
            json_index(&h, base, "demo").await,
            file.download(base) + ".provenance",
        );
        assert!(
            index["files"][1].is_null()
                && index["files"][0]["provenance"]
                    .as_str()
                    .unwrap()
                    .ends_with(&path)
        );
        assert_eq!(
            h.get(&path).await.json()["attestation_bundles"][0]["attestations"],
            list
        );
    }
}
