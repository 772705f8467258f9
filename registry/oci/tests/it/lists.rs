//! The catalog, tag lists and referrers.

use serde_json::{Value, json};

use crate::registry_oci::harness::{Client, Expect, Harness};
use crate::registry_oci::image::{INDEX, Image};

/// Follows `Link` headers and returns `field` of each page.
async fn pages(client: &Client, path: &str, field: &str) -> Value {
    let (mut pages, mut next) = (Vec::new(), Some(path.to_owned()));
    while let Some(path) = next {
        let response = client.get(&path).await.ok(200);
        pages.push(response.json()[field].clone());
        next = response.header("link").map(|link| {
            link[1..]
                .strip_suffix(">; rel=\"next\"")
                .unwrap()
                .to_owned()
        });
    }
    json!(pages)
}

#[tokio::test]
async fn tags_are_paged_in_byte_order() {
    let h = Harness::start().await;
    h.alice
        .push("alice/app", "b?tag=a&tag=Z&tag=1", &Image::new("layer"))
        .await;
    let cases = [
        ("", json!([["1", "Z", "a", "b"]])),
        ("n=2", json!([["1", "Z"], ["a", "b"]])),
        ("n=3&last=1", json!([["Z", "a", "b"]])),
        ("n=0", json!([[]])),
        ("n=99999999999&last=a", json!([["b"]])),
    ];
    for (query, expected) in cases {
        assert_eq!(
            pages(
                &h.alice,
                &format!("/v2/alice/app/tags/list?{query}"),
                "tags"
            )
            .await,
            expected
        );
    }
    h.alice
        .get("/v2/alice/missing/tags/list")
        .await
        .fails(404, "NAME_UNKNOWN");
}

#[tokio::test]
async fn the_catalog_lists_only_readable_images() {
    let h = Harness::start().await;
    for visibility in ["public", "internal", "private"] {
        let name = format!("alice/{visibility}");
        h.alice.push(&name, "v1", &Image::new("layer")).await;
        h.alice.set_visibility(&name, visibility).await;
    }
    h.bob.push("bob/a/b", "v1", &Image::new("layer")).await;
    h.bob
        .upload_blobs("bob/no-manifest", &Image::new("layer"))
        .await;
    let guest = h.anonymous.login("scope=registry:catalog:*").await;
    let cases = [
        (
            &h.alice,
            json!([["alice/internal", "alice/private"], ["alice/public"]]),
        ),
        (
            &h.bob,
            json!([["alice/internal", "alice/public"], ["bob/a/b"]]),
        ),
        (&guest, json!([["alice/public"]])),
    ];
    for (client, expected) in cases {
        assert_eq!(
            pages(client, "/v2/_catalog?n=2", "repositories").await,
            expected
        );
    }
    h.anonymous
        .get("/v2/_catalog")
        .await
        .fails(401, "UNAUTHORIZED");
}

#[tokio::test]
async fn referrers_are_listed_filtered_and_paged() {
    let h = Harness::start().await;
    let (alice, image) = (&h.alice, Image::new("layer"));
    let path = format!("/v2/alice/app/referrers/{}", image.digest());
    let empty = alice.get(&path).await.ok(200);
    assert_eq!(
        (empty.header("content-type"), &empty.json()["manifests"]),
        (Some(INDEX), &json!([]))
    );

    let signature = image
        .referrer("application/x.sig+json", "a")
        .with("annotations", json!({"by": "ci"}));
    let index = Image::index(&[]).with("subject", image.descriptor());
    let untyped = Image::new("b").with("subject", image.descriptor());
    for referrer in [&signature, &index, &untyped] {
        let created = alice.push("alice/app", &referrer.digest(), referrer).await;
        assert_eq!(created.header("oci-subject"), Some(&*image.digest()));
    }
    alice
        .push("alice/app", &image.cosign_tag(), &Image::new("cosign"))
        .await;
    let mut expected = [
        signature.descriptor(),
        index.descriptor(),
        untyped.descriptor(),
    ];
    expected[0]["artifactType"] = json!("application/x.sig+json");
    expected[0]["annotations"] = json!({"by": "ci"});
    expected[2]["artifactType"] = json!("application/vnd.oci.image.config.v1+json");

    let filtered = alice
        .get(&format!("{path}?artifactType=application/x.sig+json"))
        .await
        .ok(200);
    assert_eq!(filtered.header("oci-filters-applied"), Some("artifactType"));
    assert_eq!(filtered.json()["manifests"], json!([expected[0]]));
    expected.sort_by_key(|descriptor| descriptor["digest"].to_string());
    let paged = pages(alice, &format!("{path}?n=3"), "manifests").await;
    assert_eq!(paged, json!([expected[..2], expected[2..]]));

    alice
        .manifest("DELETE", "alice/app", &signature.digest())
        .await
        .ok(202);
    assert_eq!(
        alice.get(&path).await.json()["manifests"]
            .as_array()
            .unwrap()
            .len(),
        2
    );
    alice
        .get("/v2/alice/app/referrers/sha256:0")
        .await
        .fails(400, "DIGEST_INVALID");
}
