//! Tags that have moved since a platform pulled them, while the upstream is unavailable.

use registry_upstream::{RemoteSettings, Settings};
use serde_json::json;

use super::hub::Hub;
use crate::registry_oci::harness::{Expect, HOUR, Harness};
use crate::registry_oci::image::Image;

const NAME: &str = "alice/hub/app";
const AMD64: usize = 0;
const ARM64: usize = 1;

/// Returns an index with an image for each of the two platforms.
fn release(number: u32) -> Image {
    let [amd64, arm64] = ["amd64", "arm64"].map(|it| Image::new(&format!("{it} {number}")));
    Image::index(&[&amd64, &arm64])
}

/// Pulls a tag as a node of one platform does, and asserts that it gets that platform's image of `release`.
async fn assert_pulls(h: &Harness, tag: &str, platform: usize, release: &Image) {
    let head = h.bob.manifest("HEAD", NAME, tag).await.ok(200);
    let digest = head.header("docker-content-digest").unwrap();
    let index = h.bob.manifest("GET", NAME, digest).await.ok(200).json();
    let (image, wanted) = (
        &release.children[platform],
        &release.manifest["manifests"][platform],
    );
    let mut entries = index["manifests"].as_array().unwrap().iter();
    assert_eq!(
        entries.find(|it| it["platform"] == wanted["platform"]),
        Some(wanted)
    );
    h.bob.assert_pulls(NAME, &image.digest(), image).await;
}

#[tokio::test]
async fn a_tag_stays_pullable_for_each_platform_that_has_pulled_it() {
    let (h, hub) = (Harness::start().await, Hub::start().await);
    h.create_remote("hub", &hub.url, None).await;
    let releases = [1, 2, 3, 4].map(release);
    for (tag, at, platforms) in [
        ("both", 0, &[AMD64, ARM64][..]),
        ("both", 1, &[AMD64][..]),
        ("apart", 2, &[ARM64][..]),
        ("apart", 3, &[AMD64][..]),
    ] {
        hub.put("app", tag, &releases[at]);
        for platform in platforms {
            assert_pulls(&h, tag, *platform, &releases[at]).await;
        }
    }
    let (single, unpulled) = (Image::new("single"), Image::new("unpulled"));
    hub.put("app", "single", &single);
    h.bob.assert_pulls(NAME, "single", &single).await;
    for tag in ["single", "unpulled"] {
        hub.put("app", tag, &unpulled);
    }
    h.bob.manifest("HEAD", NAME, "single").await.ok(200);
    assert_eq!(
        h.bob.tags(NAME).await,
        json!(["apart", "both", "single", "unpulled"])
    );

    let assert_all_pull = async || {
        h.bob.assert_pulls(NAME, "both", &releases[0]).await;
        assert_pulls(&h, "apart", ARM64, &releases[2]).await;
        assert_pulls(&h, "apart", AMD64, &releases[3]).await;
        h.bob.assert_pulls(NAME, "single", &single).await;
        assert_eq!(h.bob.tags(NAME).await, json!(["apart", "both", "single"]));
    };
    for (path, body) in &mut hub.content().files {
        if path.contains("/manifests/") {
            *body = br#"{"status": "maintenance"}"#.to_vec();
        }
    }
    Box::pin(assert_all_pull()).await;
    hub.content().failure = Some(("registry", 503));
    h.clock.advance(HOUR);
    Box::pin(assert_all_pull()).await;
    let served = h.bob.manifest("GET", NAME, "both").await;
    assert!(served.header("warning").unwrap().contains("not cached"));

    let settings = RemoteSettings {
        url: hub.url.clone(),
        offline: true,
        ..RemoteSettings::default()
    };
    h.create_registry("hub", Settings::Remote(settings), None)
        .await;
    hub.take_requests();
    Box::pin(assert_all_pull()).await;
    h.bob.manifest("GET", NAME, "unpulled").await.ok(404);
    assert!(hub.take_requests().is_empty());
}
