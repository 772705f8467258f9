//! Managing the rotation of signing keys, with Hex as the type that signs.

use platform_testkit::Browser;
use serde_json::{Value, json};

use crate::registry_lifecycle::harness::Site;

const HEX: &str = "/api/packages/alice/hex";

#[tokio::test]
async fn each_key_of_a_rotation_signs_at_its_own_hex_address() {
    let site = Site::start().await;
    let rotate = async |step: &str, status| {
        let body = json!({"kind": "rsa", "step": step});
        site.api("POST /keys/alice/rotation", body, status).await
    };
    let signed = async |base: &str| {
        let mut bodies = Vec::new();
        for file in ["public_key", "names", "packages/lib"] {
            let response = site.get(&format!("{base}/{file}")).await;
            assert_eq!(response.status, 200, "{file}");
            bodies.push(response.body);
        }
        bodies
    };
    rotate("start", 409).await;
    site.publish_files("hex/lib", "1.0.0", &[("lib-1.0.0.tar", b"tar")])
        .await;
    let old = signed(HEX).await;
    rotate("finish", 409).await;
    rotate("pause", 422).await;
    let keys = rotate("start", 200).await["rsa"].take();
    rotate("start", 409).await;
    let address = |key: &str| format!("{HEX}/keys/{}", keys[key]["fingerprint"].as_str().unwrap());
    let new = signed(&address("next")).await;
    assert!(old.iter().zip(&new).all(|(old, new)| old != new));
    assert_eq!(signed(HEX).await, old);

    let (page, fields) = (
        "/alice/-/package-rules",
        [("kind", "rsa"), ("step", "finish")],
    );
    let alice = Browser::sign_in(&site.forge, "alice").await;
    alice.submit(page, &format!("{page}/keys"), &fields).await;
    let listed = site.api("GET /keys/alice", Value::Null, 200).await;
    assert_eq!(
        listed["rsa"],
        json!({"current": keys["next"], "next": null})
    );
    assert_eq!(signed(HEX).await, new);
    assert_eq!(signed(&address("next")).await, new);
    assert_eq!(site.get(&(address("current") + "/names")).await.status, 404);
    assert_eq!(
        site.count("audit_events WHERE action LIKE 'package_key.%'")
            .await,
        2
    );
}
