//! Which source serves a name.

use std::time::Duration;

use domain::name_bindings;
use frontend_core::Module;
use platform_db::sql;
use platform_testkit::api;
use registry_upstream::{UpstreamModule, VirtualSettings};
use serde_json::json;

use super::hub::Hub;
use crate::registry_oci::harness::{Expect, Harness};
use crate::registry_oci::image::Image;

/// Starts a forge, and an upstream that has an image with the tags `v1` and `v2` under each name.
async fn start(names: &[&str]) -> (Harness, Hub, Image, Image) {
    let (hub, upstream) = (Hub::start().await, Image::new("upstream"));
    for name in names {
        hub.put(name, "v1", &upstream);
        hub.put(name, "v2", &upstream);
    }
    (Harness::start().await, hub, Image::new("local"), upstream)
}

#[tokio::test]
async fn a_local_image_below_a_registrys_name_is_never_shadowed() {
    let (h, hub, local, upstream) = start(&["app", "other"]).await;
    let name = "alice/hub/app";
    h.alice.push(name, "v1", &local).await;
    h.create_remote("hub", &hub.url, None).await;
    h.alice.push(name, "v3", &local).await;
    h.alice.assert_pulls(name, "v1", &local).await;
    h.alice.manifest("GET", name, "v2").await.ok(404);
    h.bob.manifest("GET", name, "v1").await.ok(404);
    h.alice.rest("DELETE", name, "", json!({})).await.ok(204);
    h.alice.manifest("GET", name, "v1").await.ok(404);
    let pusher = h
        .alice
        .login("scope=repository:alice/hub/other:pull,push")
        .await;
    pusher
        .blob("HEAD", "alice/hub/other", "upstream")
        .await
        .ok(404);
    let refused = pusher.put_manifest("alice/hub/other", "v1", &local).await;
    assert!(
        refused
            .fails(403, "DENIED")
            .text()
            .contains("push to alice/other")
    );
    let narrow = h.alice.login("scope=repository:alice/hub/app:pull").await;
    narrow
        .manifest("GET", "alice/hub/other", "v1")
        .await
        .ok(401);
    assert!(hub.take_requests().is_empty());
    h.bob.assert_pulls("alice/hub/other", "v1", &upstream).await;
}

#[tokio::test]
async fn a_virtual_registry_puts_local_images_first_and_applies_its_rules() {
    let names = ["my-app", "my_app", "alice/my-app", "denied", "shared"];
    let (h, hub, local, upstream) = start(&names).await;
    let (later, other) = (Hub::start().await, Image::new("later"));
    later.put("shared", "v3", &other);
    later.put("extra", "v1", &other);
    let rules = VirtualSettings {
        deny: vec!["den*".to_owned()],
        ..VirtualSettings::default()
    };
    h.create_virtual(&[&hub.url, &later.url], rules).await;
    h.alice.push("alice/my-app", "v1", &local).await;
    for name in ["alice/all/my-app", "alice/all/alice/my-app"] {
        let alice = h
            .alice
            .login(&format!("scope=repository:{name}:pull"))
            .await;
        alice.assert_pulls(name, "v1", &local).await;
        let tags = alice.get(&format!("/v2/{name}/tags/list")).await;
        assert_eq!(tags.json(), json!({"name": name, "tags": ["v1"]}));
        alice.manifest("GET", name, "v2").await.ok(404);
        h.bob.manifest("GET", name, "v1").await.ok(404);
        h.bob.blob("GET", name, "local").await.ok(404);
        h.anonymous.manifest("GET", name, "v1").await.ok(401);
    }
    h.alice
        .manifest("GET", "alice/all/my_app", "v1")
        .await
        .ok(404);
    h.bob
        .blob("GET", "alice/all/denied", "upstream")
        .await
        .fails(403, "DENIED");
    assert!(hub.take_requests().is_empty());

    h.bob
        .assert_pulls("alice/all/shared", "v1", &upstream)
        .await;
    h.bob
        .manifest("GET", "alice/all/shared", "v3")
        .await
        .ok(404);
    assert!(later.take_requests().is_empty());
    h.bob.assert_pulls("alice/all/extra", "v1", &other).await;
}

#[tokio::test]
async fn the_default_registry_serves_only_names_that_are_below_no_account() {
    let names = [
        "library/alpine",
        "library/base",
        "team/app",
        "bob/app",
        "carol/app",
    ];
    let (h, hub, local, upstream) = start(&names).await;
    let remote = h.create_remote("hub", &hub.url, None).await;
    h.anonymous.manifest("GET", "team/app", "v1").await.ok(401);
    h.upstreams.set_default(&remote, true).await.unwrap();
    h.forge.account("root", true).await;
    h.forge.user("carol").await;
    let (rename, new) = (
        "POST /admin/users/carol/rename",
        json!({"new_username": "carol2"}),
    );
    api::send(&h.forge, "root", rename, new, 204).await;
    for name in ["bob/app", "carol/app"] {
        h.alice.manifest("GET", name, "v1").await.ok(404);
    }
    h.alice.push("alice/app", "v1", &local).await;
    h.alice.assert_pulls("alice/app", "v1", &local).await;
    assert!(hub.take_requests().is_empty());
    h.anonymous.assert_pulls("team/app", "v1", &upstream).await;

    // An account named `library` takes only the names of its own images.
    let owner = h.forge.user("library").await;
    let owner = h
        .anonymous
        .with_token(&h.forge.token(&owner, &["all"]).await);
    owner.push("library/base", "v1", &local).await;
    owner.manifest("GET", "library/base", "v2").await.ok(404);
    h.anonymous
        .assert_pulls("library/alpine", "v1", &upstream)
        .await;

    for failure in [None, Some(("registry", 503))] {
        hub.content().failure = failure;
        for client in [&h.anonymous, &h.alice] {
            let existing = client.manifest("GET", "bob/none", "v1").await;
            let missing = client.manifest("GET", "nobody/none", "v1").await;
            assert_eq!(
                (existing.status, existing.text()),
                (missing.status, missing.text())
            );
        }
    }
}

#[tokio::test]
async fn containerds_namespace_chooses_the_upstream() {
    let (h, hub, local, upstream) = start(&["bob/app", "team/app"]).await;
    let (second, other) = (Hub::start().await, Image::new("second"));
    second.put("team/app", "v1", &other);
    let all = h
        .create_virtual(&[&hub.url, &second.url], VirtualSettings::default())
        .await;
    h.upstreams.set_default(&all, true).await.unwrap();
    h.bob.push("bob/app", "v1", &local).await;
    let [one, two] = [&hub.url, &second.url].map(|url| url.trim_start_matches("http://"));
    for (name, host, expected) in [
        ("team/app", one, Some(&upstream)),
        ("team/app", two, Some(&other)),
        ("team/app", "registry.example.org", None),
        ("bob/app", one, Some(&upstream)),
        ("bob/app", two, None),
        ("bob/app", "registry.example.org", Some(&local)),
        ("alice/all/team/app", two, Some(&other)),
        ("alice/r0/team/app", "registry.example.org", Some(&upstream)),
    ] {
        let response = h.bob.manifest("HEAD", name, &format!("v1?ns={host}")).await;
        let response = response.ok(expected.map_or(404, |_| 200));
        let digest = response.header("docker-content-digest").map(str::to_owned);
        assert_eq!(digest, expected.map(Image::digest), "{name} {host}");
    }
}

#[tokio::test]
async fn images_and_registries_follow_their_owners_rename() {
    let (h, hub, local, upstream) = start(&["team/app"]).await;
    h.create_remote("hub", &hub.url, None).await;
    h.alice.push("alice/app", "v1", &local).await;
    h.forge.account("root", true).await;
    let new = json!({"new_username": "alicia"});
    api::send(&h.forge, "root", "POST /admin/users/alice/rename", new, 204).await;
    h.alice.push("alice/app", "v2", &local).await;
    for owner in ["alice", "alicia"] {
        let (own, mirrored) = (format!("{owner}/app"), format!("{owner}/hub/team/app"));
        h.alice.assert_pulls(&own, "v1", &local).await;
        h.alice.assert_pulls(&own, "v2", &local).await;
        h.alice.assert_pulls(&mirrored, "v1", &upstream).await;
        h.anonymous.manifest("GET", &own, "v1").await.ok(401);
    }
}

#[tokio::test]
async fn a_name_that_the_mirror_has_served_passes_to_no_account_until_it_is_freed() {
    let (h, hub, local, upstream) = start(&["vendor/app", "library/base"]).await;
    let remote = h.create_remote("hub", &hub.url, None).await;
    h.upstreams.set_default(&remote, true).await.unwrap();
    for name in ["vendor/app", "library/base"] {
        h.anonymous.assert_pulls(name, "v1", &upstream).await;
    }
    let library = h.forge.user("library").await;
    let token = h.forge.token(&library, &["all"]).await;
    let library = h.anonymous.with_token(&token);
    let (db, accounts) = (&h.forge.forge.db, &h.forge.forge.accounts);
    let (alice, module) = ((&h.alice_account).into(), UpstreamModule::new(&h.upstreams));
    for is_upgraded in [false, true] {
        if is_upgraded {
            db.execute(sql!("DELETE FROM name_bindings")).await.unwrap();
            module.prepare().await.unwrap();
        }
        let refused = accounts.rename(&alice, "Vendor").await.unwrap_err();
        assert!(refused.to_string().contains("mirror serves"), "{refused}");
        let refused = library.put_manifest("library/base", "v1", &local).await;
        assert!(
            refused
                .fails(403, "DENIED")
                .text()
                .contains("mirror serves")
        );
    }
    for id in ["image:0::vendor", "image:0::library/base"] {
        assert!(name_bindings::free(db, id).await.unwrap(), "{id}");
    }
    module.prepare().await.unwrap();
    accounts.rename(&alice, "vendor").await.unwrap();
    library.push("library/base", "v1", &local).await;
}

#[tokio::test]
async fn an_image_stays_with_its_owner_after_a_purge_and_with_its_first_remote() {
    let (h, hub, local, upstream) = start(&["own"]).await;
    let (later, other) = (Hub::start().await, Image::new("later"));
    later.put("extra", "v1", &other);
    h.create_virtual(&[&hub.url, &later.url], VirtualSettings::default())
        .await;
    h.bob.assert_pulls("alice/all/extra", "v1", &other).await;
    hub.put("extra", "v1", &upstream);
    h.alice.push("alice/own", "v1", &local).await;
    let deleted = h.alice.rest("DELETE", "alice/own", "", json!({})).await;
    deleted.ok(204);
    h.pass(Duration::from_secs(8 * 24 * 3600)).await;
    let rows = sql!("SELECT count(*) FROM registry_packages");
    assert_eq!(h.forge.forge.db.fetch_one::<u64>(rows).await.unwrap(), 0);
    h.alice.manifest("GET", "alice/all/own", "v1").await.ok(404);
    h.bob.assert_pulls("alice/all/extra", "v1", &other).await;
}
