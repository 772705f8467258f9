//! `/registry/npm` on a new site, and searching a virtual registry.

use domain::name_bindings;
use frontend_core::Module;
use platform_db::sql;
use platform_testkit::Request;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::{UpstreamModule, VirtualSettings};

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
async fn a_default_registry_does_not_give_an_accounts_scoped_package_to_an_upstream() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        Harness::start(crate::registry_languages::ALL).await,
    );
    upstream.publish_publicly().await;
    for name in ["@alice/ui", "@public/ui"] {
        publish(&upstream, name, &["9.0.0"]).await;
        publish(&h, name, &["1.0.0"]).await;
    }
    h.virtual_registry("npm", &upstream.url(BASE), VirtualSettings::default())
        .await;
    let (upstreams, db) = (&h.server.upstreams, &h.forge.forge.db);
    let remote = upstreams.find("alice", "remote").await.unwrap().unwrap();
    upstreams.set_default(&remote, true).await.unwrap();
    let module = UpstreamModule::new(upstreams);
    for is_upgraded in [false, true] {
        if is_upgraded {
            db.execute(sql!("DELETE FROM name_bindings")).await.unwrap();
            module.prepare().await.unwrap();
        }
        expect(404, h.get("/registry/npm/@alice/ui").await);
        expect(404, h.get("/registry/npm/@alice/ui/-/ui-9.0.0.tgz").await);
        expect(200, h.get("/registry/npm/@public/ui").await);
    }
    assert!(
        name_bindings::free(db, "package:0:npm:@alice/ui")
            .await
            .unwrap()
    );
    module.prepare().await.unwrap();
    expect(200, h.get("/registry/npm/@alice/ui").await);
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

#[tokio::test]
async fn a_search_for_a_local_or_denied_name_does_not_reach_the_upstream() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let upstream = StaticUpstream::start().await;
    publish(&h, "own", &["1.0.0"]).await;
    let rules = VirtualSettings {
        deny: vec!["planned-*".to_owned()],
        ..VirtualSettings::default()
    };
    let all = h.virtual_registry("npm", &upstream.url, rules).await;
    for (text, requests) in [("Own", 0), ("new%20planned-ui", 0), ("pad", 1)] {
        expect(200, h.get(&format!("{all}/-/v1/search?text={text}")).await);
        assert_eq!(upstream.take_requests().len(), requests, "{text}");
    }
}
