//! `/registry/npm` on a new site, and searching a virtual registry.

use platform_testkit::Request;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;

use super::{BASE, minimal, publish, read};

#[tokio::test]
async fn without_a_default_registry_the_scope_or_the_viewer_is_the_owner() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    h.publish_publicly().await;
    let put = |name: &str| {
        Request::new("PUT", &format!("/registry/npm/{name}")).json(&minimal(name, "1.0.0"))
    };
    for (name, for_bob, cache) in [("@alice/ui", 200, "public"), ("ui", 404, "private")] {
        expect(201, h.send(put(name)).await);
        assert_eq!(read(&h, name).await["name"], name);
        let path = format!("/registry/npm/{name}/-/ui-1.0.0.tgz");
        let file = expect(200, h.get(&path).await);
        assert!(file.header("cache-control").unwrap().starts_with(cache));
        expect(for_bob, h.forge.send(Request::get(&path).by("bob")).await);
    }
    expect(401, h.forge.get("/registry/npm/ui").await);
    for name in ["@bob/ui", "@nobody/ui"] {
        h.assert_refused(put(name), 403, "in the account").await;
    }
}

#[tokio::test]
async fn a_search_lists_local_packages_and_then_the_allowed_ones_of_the_upstream() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        Harness::start(crate::registry_languages::ALL).await,
    );
    upstream.publish_publicly().await;
    for name in ["pad-own", "pad-denied", "pad-public"] {
        publish(&upstream, name, &["9.0.0"]).await;
    }
    publish(&h, "pad-own", &["1.0.0"]).await;
    let rules = VirtualSettings {
        deny: vec!["*-denied".to_owned()],
        ..VirtualSettings::default()
    };
    let all = h.virtual_registry("npm", &upstream.url(BASE), rules).await;
    for (from, name) in ["pad-own", "pad-public"].into_iter().enumerate() {
        let path = format!("{all}/-/v1/search?text=pad&size=1&from={from}");
        let page = expect(200, h.get(&path).await).json();
        assert_eq!(page["total"], 2);
        assert_eq!(page["objects"].as_array().unwrap().len(), 1);
        assert_eq!(page["objects"][0]["package"]["name"], name);
    }
    assert_eq!(h.count("registry_cache").await, 0);
}
