//! Shared tests of remote and virtual registries, with another forge as the upstream.

use std::time::Duration;

use domain::name_bindings;
use frontend_core::Module;
use platform_db::{Slice, sql};
use platform_testkit::{Request, api};
use registry_core::{Config, RegistryModule};
use registry_upstream::{RemoteSettings, RemovedVersions, Settings, VirtualSettings};
use runtime::Runtime;
use serde_json::Value;

use super::Fixture;
use super::local::{WORD, offered, offered_to, publish};
use super::misbehaving::assert_habits_are_hidden;
use super::outage::{add_vendor, assert_builds, assert_private_remotes_are_not_replaced};
use super::steering::assert_clients_are_steered;
use crate::harness::{Formats, Harness, Pages, base, expect};

const REMOTE: &str = "/api/registries/alice/remote";

async fn start_upstream(formats: Formats) -> Harness {
    let upstream = Harness::start(formats).await;
    upstream.publish_publicly().await;
    upstream
}

/// Creates the remote and the virtual registry in front of `upstream`. Returns the latter's path.
pub async fn connect<F: Fixture>(
    h: &Harness,
    upstream: &Harness,
    rules: VirtualSettings,
) -> String {
    let base = base(F::TYPE);
    let key = match F::KEY_PATH {
        Some(path) => expect(200, upstream.get(&format!("{base}{path}")).await).text(),
        None => String::new(),
    };
    let url = F::upstream_url(&upstream.url(&base));
    h.virtual_registry_with_key(F::TYPE, &url, &key, rules)
        .await
}

/// Publishes to the upstream. Its absolute URLs follow the `Host` header, so they lead back to it.
async fn publish_upstream<F: Fixture>(upstream: &Harness, word: &str, number: &str) -> Vec<u8> {
    publish::<F>(upstream, word, number, "upstream").await.1
}

fn download<F: Fixture>(base: &str, word: &str, number: &str) -> String {
    F::sample(base, word, number, "upstream").download
}

pub async fn a_remote_serves_from_its_cache_while_the_upstream_is_down<F: Fixture>(
    formats: Formats,
) {
    let (h, mut upstream) = (Harness::start(formats).await, start_upstream(formats).await);
    let content = publish_upstream::<F>(&upstream, WORD, "1.0.0").await;
    // This shares the two forges, whose start costs more than the requests.
    Box::pin(assert_habits_are_hidden::<F>(&h, &upstream, &content)).await;
    Box::pin(assert_clients_are_steered::<F>(&h, &upstream)).await;
    connect::<F>(&h, &upstream, VirtualSettings::default()).await;
    Box::pin(assert_private_remotes_are_not_replaced::<F>(&h)).await;
    let dependency = publish_upstream::<F>(&upstream, super::outage::DEPENDENCY, "1.0.0").await;
    assert_eq!(offered::<F>(&h, REMOTE, WORD).await, ["1.0.0"]);
    publish_upstream::<F>(&upstream, WORD, "2.0.0").await;
    assert_eq!(offered::<F>(&h, REMOTE, WORD).await, ["1.0.0", "2.0.0"]);
    assert!(offered::<F>(&h, REMOTE, "absent").await.is_empty());
    let cached = download::<F>(REMOTE, WORD, "1.0.0");
    assert_eq!(expect(200, h.forge.get(&cached).await).body, content);
    expect(
        405,
        h.send(F::sample(REMOTE, WORD, "3.0.0", "local").request)
            .await,
    );

    let mut vendor = Box::pin(add_vendor::<F>(&h)).await;
    assert_builds::<F>(h.forge.address, &dependency).await;
    vendor.forge.stop().await;
    assert_builds::<F>(h.forge.address, &dependency).await;

    upstream.forge.stop().await;
    let other = h.forge.add_frontend("second").await;
    assert_builds::<F>(other.http, &dependency).await;
    let get = async |path: &str| Request::get(path).send(other.http).await;
    assert_eq!(offered_to::<F>(REMOTE, WORD, get).await[0], "1.0.0");
    assert_eq!(expect(200, get(&cached).await).body, content);
    expect(502, get(&download::<F>(REMOTE, WORD, "2.0.0")).await);
}

/// One type runs this, because all share the code.
pub async fn a_lost_file_of_a_remote_is_fetched_again<F: Fixture>(formats: Formats) {
    let (mut h, mut upstream) = (Harness::start(formats).await, start_upstream(formats).await);
    let content = publish_upstream::<F>(&upstream, WORD, "1.0.0").await;
    connect::<F>(&h, &upstream, VirtualSettings::default()).await;
    let cached = download::<F>(REMOTE, WORD, "1.0.0");
    expect(200, h.forge.get(&cached).await);
    h.forge.restart("empty").await;
    h.forge.lose(&content);
    let lost = expect(500, h.forge.get(&cached).await).text();
    assert!(lost.contains("is lost"), "{lost}");
    assert_eq!(expect(200, h.forge.get(&cached).await).body, content);

    upstream.forge.stop().await;
    h.forge.restart("also empty").await;
    assert_eq!(expect(200, h.forge.get(&cached).await).body, content);
}

pub async fn a_virtual_registry_never_merges_a_local_name_with_an_upstream<F: Fixture>(
    formats: Formats,
    code_pages: Pages,
) {
    let h =
        Harness::start_with_pages(formats, Runtime::real(), Config::default(), code_pages).await;
    let upstream = start_upstream(formats).await;
    publish_upstream::<F>(&upstream, WORD, "99.0.0").await;
    let content = publish_upstream::<F>(&upstream, "foreign", "1.0.0").await;
    let all = connect::<F>(&h, &upstream, VirtualSettings::default()).await;
    assert_eq!(offered::<F>(&h, &all, WORD).await, ["99.0.0"]);
    let local = F::sample(&all, WORD, "1.0.0", "local");
    assert!(h.send(local.request).await.status < 300);

    assert_eq!(offered::<F>(&h, &all, WORD).await, ["1.0.0"]);
    assert_eq!(
        expect(200, h.get(&local.download).await).body,
        local.content
    );
    expect(404, h.get(&download::<F>(&all, WORD, "99.0.0")).await);
    let bob = async |path: &str| h.forge.send(Request::get(path).by("bob")).await;
    assert!(
        offered_to::<F>(&all, WORD, bob).await.is_empty(),
        "a hidden package still holds its name"
    );
    expect(404, bob(&download::<F>(&all, WORD, "99.0.0")).await);
    assert_eq!(offered_to::<F>(&all, "foreign", bob).await, ["1.0.0"]);
    assert_eq!(
        expect(200, bob(&download::<F>(&all, "foreign", "1.0.0")).await).body,
        content
    );

    let default = format!("/registry/{}", F::TYPE);
    expect(404, h.get(&F::index(&default, WORD)).await);
    // A repository at that address keeps it until the type has a default.
    let owner = h.forge.user("registry").await;
    let new = domain::repositories::NewRepository {
        name: F::TYPE,
        visibility: domain::repositories::RepositoryVisibility::private_if(false),
        ..Default::default()
    };
    h.forge
        .forge
        .repositories
        .create((&owner).into(), new)
        .await
        .unwrap();
    for path in ["", "/info/refs?service=git-upload-pack"] {
        expect(200, h.forge.get(&format!("{default}{path}")).await);
    }
    let named = h.server.upstreams.find("alice", "all").await;
    let named = named.unwrap().unwrap();
    h.server.upstreams.set_default(&named, true).await.unwrap();
    assert_eq!(offered::<F>(&h, &default, WORD).await, ["1.0.0"]);
    assert_eq!(offered::<F>(&h, &default, "foreign").await, ["1.0.0"]);
    Box::pin(assert_purged_name_is_kept::<F>(&h, &all)).await;
    Box::pin(assert_names_stay_with_their_remotes::<F>(&h, &upstream)).await;
}

/// Creates a remote of `vendor` that forgets removed versions, and virtual registries that have it before and after the
/// remote `remote`. Returns their paths.
async fn connect_vendor<F: Fixture>(h: &Harness, vendor: &Harness, username: &str) -> [String; 2] {
    let base = base(F::TYPE);
    let settings = RemoteSettings {
        url: F::upstream_url(&vendor.url(&base)),
        username: username.to_owned(),
        max_age_seconds: 0,
        removed_versions: RemovedVersions::Drop,
        signing_key: match F::KEY_PATH {
            Some(path) => vendor.get(&format!("{base}{path}")).await.text(),
            None => String::new(),
        },
        ..RemoteSettings::default()
    };
    let name = format!("vendor{username}");
    let own = h
        .create_registry(&name, F::TYPE, Settings::Remote(settings))
        .await
        .id;
    let public = h.server.upstreams.find("alice", "remote").await;
    let public = public.unwrap().unwrap().id;
    for (place, remotes) in [("first", vec![own, public]), ("last", vec![public, own])] {
        let rules = VirtualSettings {
            owners: vec![h.alice.id],
            remotes,
            ..VirtualSettings::default()
        };
        h.create_registry(
            &format!("{name}-{place}"),
            F::TYPE,
            Settings::Virtual(rules),
        )
        .await;
    }
    ["first", "last"].map(|place| format!("/api/registries/alice/{name}-{place}"))
}

/// A vendor's package is served, and then the public upstream gets its name and the vendor removes it.
async fn assert_names_stay_with_their_remotes<F: Fixture>(h: &Harness, public: &Harness) {
    const SOLD: &str = "sold";
    let (vendor, db) = (start_upstream(h.server.formats).await, &h.forge.forge.db);
    publish_upstream::<F>(&vendor, SOLD, "1.0.0").await;
    let [first, last] = connect_vendor::<F>(h, &vendor, "").await;
    let [_, private] = connect_vendor::<F>(h, &vendor, "reader").await;
    for all in [&private, &first, &last] {
        expect(200, h.get(&download::<F>(all, SOLD, "1.0.0")).await);
        if *all == private {
            // As on an upgraded site, only the cache shows the source.
            db.execute(sql!("DELETE FROM name_bindings")).await.unwrap();
        }
    }

    publish_upstream::<F>(public, SOLD, "99.0.0").await;
    let format = h.server.formats.iter().find(|it| it.name() == F::TYPE);
    let is_distribution = format.unwrap().repository_of("").is_some();
    let updated = if is_distribution { "99.0.0" } else { "1.0.0" };
    for (all, number) in [(&first, "1.0.0"), (&last, updated), (&private, "1.0.0")] {
        assert_eq!(offered::<F>(h, all, SOLD).await, [number], "{all}");
        expect(200, h.get(&download::<F>(all, SOLD, number)).await);
    }

    let name = F::name(SOLD);
    expect(
        204,
        vendor
            .manage("DELETE", (F::TYPE, &name), "", Value::Null)
            .await,
    );
    for all in [&first, &private] {
        if is_distribution && *all == first {
            // As when a package moves from the updates to the release.
            assert_eq!(offered::<F>(h, all, SOLD).await, ["99.0.0"]);
            continue;
        }
        assert!(offered::<F>(h, all, SOLD).await.is_empty(), "{all}");
        expect(404, h.get(&download::<F>(all, SOLD, "99.0.0")).await);
    }

    let slice = Slice {
        offset: 0,
        limit: 9,
    };
    for bound in name_bindings::list(db, SOLD, slice).await.unwrap().items {
        assert!(name_bindings::free(db, &bound.id()).await.unwrap());
    }
    for all in [&first, &private] {
        assert_eq!(offered::<F>(h, all, SOLD).await, ["99.0.0"], "{all}");
    }
}

/// Purges the local package, whose name the upstream has too.
async fn assert_purged_name_is_kept<F: Fixture>(h: &Harness, all: &str) {
    let (name, db) = (F::name(WORD), &h.forge.forge.db);
    let deleted = h.manage("DELETE", (F::TYPE, &name), "", Value::Null);
    expect(204, deleted.await);
    let listed = api::call(&h.forge, "alice", "GET /packages/alice/-/deleted", 200).await;
    let purge = format!(
        "DELETE /packages/alice/-/deleted/{}",
        listed.json()[0]["id"]
    );
    api::call(&h.forge, "alice", &purge, 204).await;
    h.forge.run_jobs().await;
    assert_eq!(h.count("registry_packages").await, 0);
    let module = RegistryModule::new(&h.server.upstreams.registry);
    for is_upgraded in [false, true] {
        if is_upgraded {
            db.execute(sql!("DELETE FROM name_bindings")).await.unwrap();
            module.prepare().await.unwrap();
        }
        assert!(offered::<F>(h, all, WORD).await.is_empty());
        expect(404, h.get(&download::<F>(all, WORD, "99.0.0")).await);
    }

    let first = Slice {
        offset: 0,
        limit: 1,
    };
    let bound = name_bindings::list(db, "", first).await.unwrap().items;
    assert!(name_bindings::free(db, &bound[0].id()).await.unwrap());
    module.prepare().await.unwrap();
    assert_eq!(offered::<F>(h, all, WORD).await, ["99.0.0"]);
}

pub async fn a_virtual_registry_applies_patterns_and_the_minimum_age<F: Fixture>(formats: Formats) {
    let (runtime, clock) = platform_testkit::manual_clock();
    let start = async || Harness::start_with(formats, runtime.clone(), Config::default()).await;
    let (h, upstream) = (start().await, start().await);
    upstream.publish_publicly().await;
    for word in [WORD, "demo-denied", "demo-urgent", "unlisted"] {
        publish_upstream::<F>(&upstream, word, "1.0.0").await;
    }
    let rules = VirtualSettings {
        allow: vec![F::name("demo-*")],
        deny: vec![F::name("*-denied")],
        minimum_age_hours: 2,
        minimum_age_exempt: vec![F::name("demo-urgent")],
        ..VirtualSettings::default()
    };
    let all = connect::<F>(&h, &upstream, rules).await;
    let status = async |word, number| h.get(&download::<F>(&all, word, number)).await.status;
    assert!(offered::<F>(&h, &all, WORD).await.is_empty());
    assert_eq!(status(WORD, "1.0.0").await, 403);
    assert_eq!(offered::<F>(&h, &all, "demo-urgent").await, ["1.0.0"]);

    h.forge.run_jobs().await;
    clock.advance(Duration::from_secs(3 * 3600));
    if !F::LISTS_DIGESTS {
        assert_eq!(status(WORD, "1.0.0").await, 403);
        clock.advance(Duration::from_secs(3 * 3600));
    }
    publish_upstream::<F>(&upstream, WORD, "2.0.0").await;
    assert_eq!(offered::<F>(&h, &all, WORD).await, ["1.0.0"]);
    assert_eq!(status(WORD, "1.0.0").await, 200);
    assert!(matches!(status(WORD, "2.0.0").await, 403 | 404));
    for word in ["demo-denied", "unlisted"] {
        assert!(offered::<F>(&h, &all, word).await.is_empty(), "{word}");
        assert_eq!(status(word, "1.0.0").await, 403, "{word}");
    }
}
