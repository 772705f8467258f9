//! Removed, denied, purged and merged tags.

use registry_upstream::{REMOVED_HEADER, RemoteSettings, Settings, VirtualSettings};
use serde_json::json;

use super::hub::Hub;
use crate::registry_oci::harness::{Expect, Harness};
use crate::registry_oci::image::Image;

#[tokio::test]
async fn a_removed_tag_is_served_until_it_is_denied_or_purged() {
    let (h, hub, image) = (
        Harness::start().await,
        Hub::start().await,
        Image::new("one"),
    );
    let (remote, name) = (
        h.create_remote("hub", &hub.url, None).await,
        "alice/hub/app",
    );
    let dropping = json!({"url": hub.url, "max_age_seconds": 0, "removed_versions": "drop"});
    let stored: RemoteSettings = serde_json::from_value(dropping).unwrap();
    h.create_registry("drops", Settings::Remote(stored), None)
        .await;
    for tag in ["v1", "v2"] {
        hub.put("app", tag, &image);
        h.bob.assert_pulls(name, tag, &image).await;
    }
    h.bob.assert_pulls("alice/drops/app", "v1", &image).await;
    (hub.content().files).retain(|path, _| path.ends_with("/v2"));
    h.bob.manifest("GET", "alice/drops/app", "v1").await.ok(404);
    h.bob.assert_pulls(name, "v1", &image).await;
    for (tag, mark) in [("v1", Some("true")), ("v2", None)] {
        assert_eq!(
            h.bob
                .manifest("HEAD", name, tag)
                .await
                .header(REMOVED_HEADER),
            mark
        );
    }

    for (version, other_tag) in [("v1", 200), (&image.digest(), 403)] {
        h.upstreams
            .deny_version(&remote, ("app", version), "malware")
            .await
            .unwrap();
        let refused = h.bob.manifest("GET", name, "v1").await;
        assert!(refused.fails(403, "DENIED").text().contains("malware"));
        h.bob.manifest("GET", name, "v2").await.ok(other_tag);
        h.bob.blob("GET", name, "one").await.ok(other_tag);
        h.upstreams
            .allow_version(&remote, ("app", version))
            .await
            .unwrap();
    }
    for (tag, layer) in [("v1", 200), ("v2", 404)] {
        assert!(
            h.upstreams
                .purge_version(&remote, ("app", tag))
                .await
                .unwrap()
        );
        h.bob.blob("GET", name, "one").await.ok(layer);
    }
    h.bob.manifest("GET", name, "v1").await.ok(404);
}

#[tokio::test]
async fn a_merged_image_has_each_tag_from_its_first_source() {
    let (h, first, second) = (
        Harness::start().await,
        Hub::start().await,
        Hub::start().await,
    );
    let (name, images) = (
        "alice/all/app",
        ["local", "first", "second"].map(Image::new),
    );
    let rules = VirtualSettings {
        merge: vec!["app".to_owned()],
        ..VirtualSettings::default()
    };
    h.create_virtual(&[&first.url, &second.url], rules).await;
    h.alice.push("alice/app", "v0", &images[0]).await;
    h.alice.push("alice/app", "hidden", &images[0]).await;
    for (hub, tag, image) in [
        (&first, "v0", 1),
        (&first, "v1", 1),
        (&second, "v1", 2),
        (&second, "v2", 2),
    ] {
        hub.put("app", tag, &images[image]);
    }
    for (tag, image) in ["v0", "v1", "v2"].iter().zip(&images) {
        h.alice.assert_pulls(name, tag, image).await;
    }
    assert_eq!(
        h.alice.tags(name).await,
        json!(["hidden", "v0", "v1", "v2"])
    );
    assert_eq!(h.bob.tags(name).await, json!(["v0", "v1", "v2"]));
    h.bob.assert_pulls(name, "v2", &images[2]).await;
    h.bob.manifest("GET", name, "v0").await.ok(404);
    h.bob.blob("GET", name, "local").await.ok(404);
}

#[tokio::test]
async fn no_tag_comes_from_a_later_remote_while_a_private_one_fails() {
    let (h, private, public) = (
        Harness::start().await,
        Hub::start().await,
        Hub::start().await,
    );
    let own = Image::new("private");
    private.put("app", "v1", &own);
    public.put("app", "v2", &Image::new("public"));
    let remotes = vec![
        h.create_remote("private", &private.url, Some("secret"))
            .await
            .id,
        h.create_remote("public", &public.url, None).await.id,
    ];
    for (name, merge) in [("plain", Vec::new()), ("merged", vec!["*".to_owned()])] {
        let rules = VirtualSettings {
            owners: vec![h.alice_account.id],
            remotes: remotes.clone(),
            merge,
            ..VirtualSettings::default()
        };
        h.create_registry(name, Settings::Virtual(rules), None)
            .await;
    }
    h.alice.assert_pulls("alice/merged/app", "v1", &own).await;
    // Without a failure, the credentials work but no longer give access to the image.
    private.content().files.clear();
    for failure in [Some(("registry", 501)), Some(("auth", 401)), None] {
        private.content().failure = failure;
        for name in ["alice/plain/app", "alice/merged/app"] {
            h.alice.manifest("GET", name, "v2").await.ok(502);
        }
    }
}

#[tokio::test]
async fn the_tag_of_a_signature_exempts_only_signatures_from_the_minimum_age() {
    let (h, hub, image) = (
        Harness::start().await,
        Hub::start().await,
        Image::new("one"),
    );
    let rules = VirtualSettings {
        minimum_age_hours: 24,
        ..VirtualSettings::default()
    };
    h.create_virtual(&[&hub.url], rules).await;
    let tag = image.digest().replace(':', "-") + ".sig";
    for (content, status) in [(&b"{}"[..], 200), (&[0x1f, 0x8b, 8][..], 403)] {
        let mut signature = Image::with_config(&json!({}), &[content]);
        signature.manifest["layers"][0]["mediaType"] =
            json!("application/vnd.dev.cosign.simplesigning.v1+json");
        hub.put("app", &tag, &signature);
        h.alice
            .manifest("GET", "alice/all/app", &tag)
            .await
            .ok(status);
    }
}
