//! The cache, the upstream's authentication, and the minimum age.

use registry_upstream::VirtualSettings;
use serde_json::json;

use super::hub::Hub;
use crate::registry_oci::harness::{Client, Expect, HOUR, Harness};
use crate::registry_oci::image::{Image, sha256};

const NAME: &str = "alice/hub/team/app";
const TOKEN: &str = "Bearer hub/repository:team/app:pull";

async fn start(password: Option<&str>) -> (Harness, Hub, Image) {
    let (h, hub, image) = (
        Harness::start().await,
        Hub::start().await,
        Image::new("one"),
    );
    hub.put("team/app", "v1", &image);
    h.create_remote("hub", &hub.url, password).await;
    (h, hub, image)
}

#[tokio::test]
async fn a_tag_is_revalidated_by_head_and_served_while_the_upstream_is_down() {
    let (h, hub, first) = start(None).await;
    h.anonymous.assert_pulls(NAME, "v1", &first).await;
    hub.take_requests();
    h.anonymous
        .assert_pulls(NAME, &first.digest(), &first)
        .await;
    h.anonymous.assert_pulls(NAME, "v1", &first).await;
    assert_eq!(hub.take_requests(), [format!("registry HEAD {TOKEN}")]);

    let second = Image::index(&[&Image::new("two"), &Image::new("three")]);
    hub.put("team/app", "v1", &second);
    for failure in [("GET", 429), ("registry", 503), ("auth", 500)] {
        hub.content().failure = Some(failure);
        h.clock.advance(HOUR);
        h.anonymous.assert_pulls(NAME, "v1", &first).await;
        let uncached = h.anonymous.manifest("GET", NAME, "v2").await;
        let status = if failure.1 == 429 { 429 } else { 502 };
        let message = uncached.fails(status, "UNAVAILABLE").text();
        assert!(message.contains(&failure.1.to_string()), "{message}");
    }
    hub.content().failure = None;
    h.clock.advance(HOUR);
    h.anonymous.assert_pulls(NAME, "v1", &second).await;
    for (name, tag) in [(NAME, "v2"), ("alice/hub/team/missing", "v1")] {
        let missing = h.anonymous.manifest("GET", name, tag).await;
        missing.fails(404, "MANIFEST_UNKNOWN");
    }
}

#[tokio::test]
async fn the_password_goes_only_to_the_realm_and_the_token_only_to_the_registry() {
    let (h, hub, image) = start(Some("secret")).await;
    let (basic, bearer) = (
        "auth GET Basic YWxpY2U6c2VjcmV0",
        &*format!("registry GET {TOKEN}"),
    );
    h.anonymous.blob("GET", NAME, "one").await.ok(401);
    h.bob
        .blob("GET", NAME, "one")
        .await
        .fails(404, "NAME_UNKNOWN");
    h.alice.blob("GET", NAME, "one").await.ok(200);
    assert_eq!(
        hub.take_requests(),
        ["registry GET -", basic, bearer, "cdn GET -"]
    );

    // The host of a redirect names itself as a realm.
    hub.content().failure = Some(("cdn", 401));
    h.alice.blob("GET", NAME, &image.blobs[0]).await.ok(502);
    assert_eq!(hub.take_requests(), [bearer, "cdn GET -", "cdn GET -"]);

    h.clock.advance(HOUR);
    h.alice.manifest("GET", NAME, "v1").await.ok(200);
    assert_eq!(hub.take_requests(), ["registry GET -", basic, bearer]);
}

#[tokio::test]
async fn a_basic_challenge_is_answered_with_the_credentials() {
    let (h, hub, image) = start(Some("secret")).await;
    hub.content().basic = Some("Basic YWxpY2U6c2VjcmV0");
    h.alice.assert_pulls(NAME, "v1", &image).await;
    let mut requests = hub.take_requests();
    requests.retain(|request| !request.starts_with("registry"));
    assert_eq!(requests, ["cdn GET -"; 2]);
    for (name, password, cause) in [
        ("none", None, "requires"),
        ("wrong", Some("wrong"), "refused"),
    ] {
        h.create_remote(name, &hub.url, password).await;
        let refused = h
            .alice
            .manifest("GET", &format!("alice/{name}/team/app"), "v1")
            .await;
        assert!(refused.ok(502).text().contains(cause), "{name}");
    }
}

#[tokio::test]
async fn a_lost_layer_is_fetched_again() {
    let (h, hub, image) = start(None).await;
    h.anonymous.assert_pulls(NAME, "v1", &image).await;
    assert_eq!(h.storage.memory.lose_chunks(|it| it == b"one"), 1);
    let uncached = h.forge.add_frontend("second").await;
    let client = Client {
        address: uncached.http,
        bearer: None,
    };
    let lost = client.blob("GET", NAME, "one").await.ok(500).text();
    assert!(lost.contains("is lost"), "{lost}");
    hub.take_requests();
    for is_fetched in [true, false] {
        assert_eq!(client.blob("GET", NAME, "one").await.ok(200).text(), "one");
        assert_eq!(!hub.take_requests().is_empty(), is_fetched);
    }
}

#[tokio::test]
async fn wrong_content_is_refused() {
    let (h, hub, image) = start(None).await;
    for (path, body, cause) in [
        (format!("blobs/{}", sha256("one")), "other", "checksum"),
        (format!("manifests/{}", image.digest()), "{}", "checksum"),
        ("manifests/v1".to_owned(), "<html>", "invalid manifest"),
        (
            format!("referrers/{}", image.digest()),
            "[]",
            "invalid manifest",
        ),
    ] {
        (hub.content().files).insert(format!("team/app/{path}"), body.into());
        let response = h.anonymous.get(&format!("/v2/{NAME}/{path}")).await;
        let message = response.fails(502, "UNAVAILABLE").text();
        assert!(message.contains(cause), "{message}");
        if cause == "checksum" {
            assert_eq!(h.count("registry_cache").await, 0);
        }
    }
}

#[tokio::test]
async fn tags_and_referrers_are_listed() {
    let (h, hub, image) = start(None).await;
    for tag in ["v2", "v3", "v4", "v5"] {
        hub.put("team/app", tag, &image);
    }
    assert_eq!(
        h.bob.tags(NAME).await,
        json!(["v1", "v2", "v3", "v4", "v5"])
    );
    let page = h
        .bob
        .get(&format!("/v2/{NAME}/tags/list?n=2&last=v1"))
        .await;
    assert_eq!(page.json(), json!({"name": NAME, "tags": ["v2", "v3"]}));
    assert!(page.header("link").unwrap().contains("last=v3"));

    // Another forge is the upstream, and the URL's path is a prefix of names.
    let (upstream, signature) = (
        Harness::start().await,
        image.referrer("text/plain", "signed"),
    );
    upstream.alice.push("alice/app", "v1", &image).await;
    upstream
        .alice
        .push("alice/app", &signature.digest(), &signature)
        .await;
    let url = format!("http://{}/alice", upstream.forge.address);
    h.create_remote("forge", &url, upstream.alice.bearer.as_deref())
        .await;
    let path = format!("/v2/alice/forge/app/referrers/{}", image.digest());
    let index = h.alice.get(&path).await.ok(200).json();
    assert_eq!(index["manifests"][0]["digest"], signature.digest());
    h.alice
        .assert_pulls("alice/forge/app", &signature.digest(), &signature)
        .await;

    h.create_remote("wrong", &url, Some("wrong")).await;
    let refused = h.alice.manifest("GET", "alice/wrong/app", "v1").await;
    assert!(
        refused
            .ok(502)
            .text()
            .contains("token service responded with 401")
    );
}

#[tokio::test]
async fn the_minimum_age_counts_from_the_first_sight_or_last_modified() {
    let (h, hub, name) = (Harness::start().await, Hub::start().await, "alice/all/app");
    let rules = VirtualSettings {
        minimum_age_hours: 24,
        minimum_age_exempt: vec!["exempt".to_owned()],
        ..VirtualSettings::default()
    };
    h.create_virtual(&[&hub.url], rules).await;
    let claim = json!({"org.opencontainers.image.created": "2001-01-01T00:00:00Z"});
    let first = Image::index(&[&Image::new("one")]).with("annotations", claim);
    hub.put("app", "v1", &first);
    hub.put("exempt", "v1", &first);
    h.bob.assert_pulls("alice/all/exempt", "v1", &first).await;
    for reference in ["v1", &first.digest()] {
        let refused = h.bob.manifest("GET", name, reference).await;
        assert!(refused.fails(403, "DENIED").text().contains("24 hours"));
        h.clock.advance(HOUR * 12);
    }
    // The index dates its entry, which is fetched only now.
    h.bob.assert_pulls(name, "v1", &first).await;

    let second = Image::new("two");
    hub.put("app", "v1", &second);
    h.bob.assert_pulls(name, "v1", &first).await;
    let held = h.bob.manifest("HEAD", name, "v1").await;
    assert!(held.header("warning").unwrap().contains("minimum age"));
    h.clock.advance(HOUR * 24);
    h.bob.assert_pulls(name, "v1", &second).await;

    // An image does not become a signature by its tag.
    let (mut signature, old) = (Image::new("signature"), Image::new("old"));
    hub.put("app", &first.cosign_tag(), &signature);
    let disguised = h.bob.manifest("GET", name, &first.cosign_tag()).await;
    disguised.fails(403, "DENIED");
    signature.manifest["layers"][0]["mediaType"] =
        json!("application/vnd.dev.cosign.simplesigning.v1+json");
    hub.put("app", &second.cosign_tag(), &signature);
    h.bob
        .assert_pulls(name, &second.cosign_tag(), &signature)
        .await;
    hub.put("app", "old", &old);
    hub.content().last_modified = Some("Mon, 01 Jan 2001 00:00:00 GMT");
    h.bob.assert_pulls(name, "old", &old).await;
}

#[tokio::test]
async fn a_denied_image_is_missing_only_while_the_credentials_are_valid() {
    let (h, hub, _) = start(Some("secret")).await;
    let missing = h.alice.manifest("GET", "alice/hub/team/absent", "v1").await;
    missing.fails(404, "MANIFEST_UNKNOWN");
    for part in ["auth", "registry"] {
        hub.content().failure = Some((part, 403));
        let refused = h.alice.manifest("GET", NAME, "v1").await;
        assert!(refused.ok(502).text().contains("credentials"), "{part}");
    }
}

#[tokio::test]
async fn a_large_layer_is_served_with_its_digest_while_it_is_cached() {
    let (h, hub, _) = start(None).await;
    let layer = vec![7_u8; 1_100_000];
    let path = format!("team/app/blobs/{}", sha256(&layer));
    hub.content().files.insert(path, layer.clone());
    let response = h.anonymous.blob("GET", NAME, &layer).await.ok(200);
    assert_eq!(
        response.header("docker-content-digest").unwrap(),
        sha256(&layer)
    );
    assert!(response.body == layer);
    assert_eq!(h.count("registry_cache").await, 1);
}

#[tokio::test]
async fn a_layer_is_shared_only_with_images_that_list_it() {
    let (h, hub, image) = start(None).await;
    hub.put("team/same", "v1", &image);
    hub.put("team/other", "v1", &Image::new("two"));
    h.anonymous.assert_pulls(NAME, "v1", &image).await;
    for name in ["alice/hub/team/same", "alice/hub/team/other"] {
        h.anonymous.manifest("GET", name, "v1").await.ok(200);
    }
    h.anonymous
        .blob("GET", "alice/hub/team/other", "one")
        .await
        .ok(404);
    hub.content().failure = Some(("registry", 501));
    h.anonymous
        .assert_pulls("alice/hub/team/same", "v1", &image)
        .await;
}

#[tokio::test]
async fn a_registry_behind_a_gateway_gets_no_credentials() {
    let (h, hub, image) = start(None).await;
    let (listener, target) = (
        tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap(),
        hub.url.clone(),
    );
    h.create_remote(
        "gateway",
        &format!("http://{}", listener.local_addr().unwrap()),
        Some("secret"),
    )
    .await;
    let redirect =
        async move |uri: http::Uri| axum::response::Redirect::temporary(&format!("{target}{uri}"));
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(redirect)).into_future());
    h.alice
        .assert_pulls("alice/gateway/team/app", "v1", &image)
        .await;
    assert!(!hub.take_requests().concat().contains("Basic"));
}
