//! Channels, refused packages, and the indexes of upstreams.

use platform_testkit::Request;
use registry_common::parse::decompress_to_vec;
use registry_testkit::harness::checks::{assert_ascending, put};
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::{RemoteSettings, Settings, VirtualSettings};
use serde_json::{Value, json};

use super::{BASE, conda_package, manifest, tar_bz2};

const LONG_AGO: &[(&str, &str)] = &[("last-modified", "Thu, 01 Jan 1970 00:00:01 GMT")];

async fn index(h: &Harness, path: &str) -> Value {
    let body = expect(200, h.get(path).await).body;
    serde_json::from_slice(&decompress_to_vec("index", &body, 1 << 20).unwrap()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn each_channel_lists_its_own_valid_packages_in_every_encoding() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let order = "0.5a1 0.5C1 0.5 1.1dev1 1.1_ 1.1a1 1.1.dev1 1.1.0rc1 1.1 1.1+2 1.1.post1 1.1post1 1.10 1!0.4";
    assert_ascending(h.server.format("conda").unwrap(), order);
    let (valid, at) = (manifest("lib", "1.0"), |path: &str| {
        format!("{BASE}/{path}")
    });
    let old = tar_bz2(&[("info/index.json", format!("\u{feff}{valid}\r\n").as_bytes())]);
    expect(
        201,
        h.send(put(&at("team/dev/x.tar.bz2"), old.clone())).await,
    );
    expect(
        201,
        h.send(put(
            &at("team/dev/noarch/x.conda"),
            conda_package(&valid, ""),
        ))
        .await,
    );
    for file in [
        "repodata.json",
        "repodata.json.zst",
        "repodata.json.bz2",
        "current_repodata.json",
    ] {
        let index = index(&h, &at(&format!("team/dev/noarch/{file}"))).await;
        assert_eq!(index["packages"]["lib-1.0-0.tar.bz2"]["size"], old.len());
        assert_eq!(
            index["packages.conda"]["lib-1.0-0.conda"]["noarch"],
            "generic"
        );
    }
    for other in ["noarch", "team/noarch", "team/dev/linux-64"] {
        assert_eq!(
            index(&h, &at(&format!("{other}/repodata.json"))).await["packages"],
            json!({})
        );
    }
    let file = at("team/dev/noarch/lib-1.0-0.tar.bz2");
    assert_eq!(h.get(&file).await.body, old);
    expect(204, h.send(Request::new("DELETE", &file)).await);
    expect(404, h.get(&file).await);

    for (field, value) in [
        ("name", "a/b"),
        ("version", "1-2"),
        ("subdir", ".."),
        ("constrains", "x"),
    ] {
        let mut invalid = valid.clone();
        invalid[field] = value.into();
        h.assert_refused(put(&at("x.conda"), conda_package(&invalid, "")), 400, field)
            .await;
    }
    h.assert_refused(put(&at("x.conda"), old), 400, "zip archive")
        .await;
    h.assert_refused(
        put(&at("x.tar.bz2"), tar_bz2(&[("a", b"")])),
        400,
        "no info/index.json",
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn names_that_differ_in_punctuation_are_different_packages() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    for name in ["typing_extensions", "typing-extensions"] {
        let (path, content) = (
            format!("{BASE}/noarch/{name}-1-0.conda"),
            conda_package(&manifest(name, "1"), ""),
        );
        expect(201, h.send(put(&path, content.clone())).await);
        assert_eq!(h.get(&path).await.body, content);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstream_index_is_filtered_by_build_and_leads_to_no_other_host() {
    let (h, upstream) = (
        Harness::start(crate::registry_systems::ALL).await,
        StaticUpstream::start().await,
    );
    let kept = json!({"name": "lib", "timestamp": 1_500_000_000, "purls": ["pkg:pypi/lib"]});
    let mut listed = json!({"info": {"base_url": format!("{}/files/", upstream.url)},
        "large": vec!["x".repeat(300_000); 12],
        "packages": null, "packages.conda": {
        "lib-1-0.conda": kept,
        "lib-1-new.conda": {"name": "lib", "timestamp": 1, "indexed_timestamp": 9_000_000_000_000_u64},
        "other-1-0.conda": {"name": "lib", "timestamp": 1},
        "../lib-2-0.conda": kept,
    }});
    listed["packages.conda"]["lib-1-0.conda"]["url"] = upstream.url.clone().into();
    let text = format!("\u{feff}{listed:#}").replace('\n', "\r\n");
    upstream.put_with("/noarch/repodata.json", LONG_AGO, text.clone());
    upstream.put_with("/files/lib-1-0.conda", LONG_AGO, "content");
    upstream.put("/files/lib-1-new.conda", "new");
    let rules = VirtualSettings {
        minimum_age_hours: 1,
        ..VirtualSettings::default()
    };
    let all = h.virtual_registry("conda", &upstream.url, rules).await;
    let at = |file: &str| format!("{all}/noarch/{file}");
    let served = index(&h, &at("repodata.json")).await;
    assert_eq!(served["packages.conda"], json!({"lib-1-0.conda": kept}));
    assert_eq!(served["info"], json!({"subdir": "noarch"}));
    assert_eq!(h.get(&at("lib-1-0.conda")).await.text(), "content");
    expect(404, h.get(&at("lib-1-new.conda")).await);

    upstream.put("/win-64/repodata.json", "{\"packages\": {");
    let truncated = expect(502, h.get(&format!("{all}/win-64/repodata.json")).await);
    assert!(truncated.text().contains("repodata.json is invalid"));
    upstream.put("/noarch/repodata.json", r#"{"packages": {}}"#);
    assert_eq!(
        index(&h, &at("repodata.json")).await,
        served,
        "a cached version outlives its removal"
    );
    assert_eq!(h.get(&at("lib-1-0.conda")).await.text(), "content");
    upstream.set_down(true);
    assert_eq!(index(&h, &at("repodata.json.zst")).await, served);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backdated_build_waits_for_the_minimum_age() {
    let (h, clock) = Harness::start_with_manual_clock(crate::registry_systems::ALL).await;
    let upstream = StaticUpstream::start().await;
    let rules = VirtualSettings {
        minimum_age_hours: 2,
        ..VirtualSettings::default()
    };
    let all = h.virtual_registry("conda", &upstream.url, rules).await;
    let files = ["lib-1-0.conda", "lib-1-1.conda", "lib-2-0.conda"];
    for (published, count) in [(1, 1), (3, 1), (3, 3)] {
        let mut records = json!({});
        for file in &files[..published] {
            records[file] = json!({"name": "lib", "timestamp": 1, "indexed_timestamp": 1});
            upstream.put(&format!("/noarch/{file}"), "content");
        }
        upstream.put_with(
            "/noarch/repodata.json",
            if published == 1 { LONG_AGO } else { &[] },
            json!({"packages.conda": records}).to_string(),
        );
        let served = index(&h, &format!("{all}/noarch/repodata.json")).await;
        assert_eq!(served["packages.conda"].as_object().unwrap().len(), count);
        for (position, file) in files.iter().enumerate() {
            let status = if position < count { 200 } else { 404 };
            expect(status, h.get(&format!("{all}/noarch/{file}")).await);
        }
        h.forge.run_jobs().await;
        clock.advance(std::time::Duration::from_secs(3 * 3600));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_public_remote_binds_a_name_only_in_one_subdir() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let (vendor, public) = (StaticUpstream::start().await, StaticUpstream::start().await);
    let mut rules = VirtualSettings::default();
    for (name, upstream) in [("vendor", &vendor), ("public", &public)] {
        let settings = RemoteSettings {
            url: upstream.url.clone(),
            max_age_seconds: 0,
            ..RemoteSettings::default()
        };
        let remote = h.create_registry(name, "conda", Settings::Remote(settings));
        rules.remotes.push(remote.await.id);
    }
    rules.owners.push(h.alice.id);
    h.create_registry("all", "conda", Settings::Virtual(rules))
        .await;
    let files = json!({"lib-1-0.conda": {"name": "lib"}});
    let listed = json!({"packages.conda": files}).to_string();
    vendor.put("/linux-aarch64/repodata.json", "{}");
    public.put("/linux-64/repodata.json", "{}");
    let sources = [("linux-64", &vendor), ("linux-aarch64", &public)];
    for (subdir, upstream) in sources {
        upstream.put(&format!("/{subdir}/repodata.json"), listed.clone());
        upstream.put(&format!("/{subdir}/lib-1-0.conda"), subdir);
    }
    for (subdir, _) in sources.repeat(2) {
        let at = |file: &str| format!("/api/registries/alice/all/{subdir}/{file}");
        let served = index(&h, &at("repodata.json")).await;
        assert_eq!(served["packages.conda"], files, "{subdir}");
        assert_eq!(h.get(&at("lib-1-0.conda")).await.text(), subdir);
    }
    assert_eq!(h.count("name_bindings").await, 2);
}
