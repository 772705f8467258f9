//! The shared test of single upstream versions: new, denied, removed, purged and merged ones.

use std::time::Duration;

use platform_db::Slice;
use platform_testkit::{Request, Response};
use registry_core::Config;
use registry_upstream::{NamedRegistry, REMOVED_HEADER, RemoteSettings, Settings, VirtualSettings};
use serde_json::Value;

use super::Fixture;
use super::local::{WORD, offered, offered_to, publish};
use crate::harness::{Formats, Harness, base, expect};

const ALL: &str = "/api/registries/alice/all";
const REMOTE: &str = "/api/registries/alice/remote";
const MERGED: &str = "patched";

/// Creates a remote with the default maximum age, and a virtual registry that merges one name.
async fn connect<F: Fixture>(h: &Harness, upstream: &Harness) -> NamedRegistry {
    let base = base(F::TYPE);
    let settings = RemoteSettings {
        url: F::upstream_url(&upstream.url(&base)),
        signing_key: match F::KEY_PATH {
            Some(path) => upstream.get(&format!("{base}{path}")).await.text(),
            None => String::new(),
        },
        ..RemoteSettings::default()
    };
    let remote = h
        .create_registry("remote", F::TYPE, Settings::Remote(settings))
        .await;
    let settings = VirtualSettings {
        owners: vec![h.alice.id],
        remotes: vec![remote.id],
        merge: vec![F::name(MERGED)],
        ..VirtualSettings::default()
    };
    h.create_registry("all", F::TYPE, Settings::Virtual(settings))
        .await;
    remote
}

fn download<F: Fixture>(base: &str, word: &str, number: &str) -> String {
    F::sample(base, word, number, "upstream").download
}

/// Downloads a file until it is marked as removed, which a background check may have to notice.
async fn get_removed(h: &Harness, path: &str) -> Response {
    let poll = async {
        loop {
            let response = expect(200, h.get(path).await);
            if response.header(REMOVED_HEADER).is_some() {
                return response;
            }
        }
    };
    let marked = tokio::time::timeout(Duration::from_secs(20), poll).await;
    marked.expect("the download is marked as removed upstream")
}

pub async fn versions_survive_removal_and_can_be_denied_purged_and_merged<F: Fixture>(
    formats: Formats,
) {
    let (runtime, clock) = platform_testkit::manual_clock();
    let start = async || Harness::start_with(formats, runtime.clone(), Config::default()).await;
    let (h, mut upstream) = (start().await, start().await);
    upstream.publish_publicly().await;
    let (_, old) = publish::<F>(&upstream, WORD, "1.0.0", "upstream").await;
    let (_, public) = publish::<F>(&upstream, MERGED, "2.0.0", "upstream").await;
    let (remote, upstreams) = (connect::<F>(&h, &upstream).await, &h.server.upstreams);
    let [first, second] = ["1.0.0", "2.0.0"].map(|it| download::<F>(ALL, WORD, it));
    assert_eq!(offered::<F>(&h, ALL, WORD).await, ["1.0.0"]);
    assert_eq!(
        expect(200, h.get(&first).await).header(REMOVED_HEADER),
        None
    );

    let (_, new) = publish::<F>(&upstream, WORD, "2.0.0", "upstream").await;
    assert_eq!(
        expect(200, h.get(&second).await).body,
        new,
        "a miss revalidates the index"
    );
    Box::pin(check_merging::<F>(&h, &public)).await;
    Box::pin(check_denial::<F>(&h, &remote)).await;

    // The upstream deletes a version, and then the last one.
    let name = F::name(WORD);
    for (number, path, content, minutes) in [
        ("2.0.0", &second, &new, 25 * 60),
        ("1.0.0", &first, &old, 6),
    ] {
        let version = format!(
            "/{}",
            registry_protocol::encode_segment(&F::version(number))
        );
        expect(
            204,
            upstream
                .manage("DELETE", (F::TYPE, &name), &version, Value::Null)
                .await,
        );
        h.forge.run_jobs().await;
        clock.advance(Duration::from_secs(minutes * 60));
        assert_eq!(get_removed(&h, path).await.body, *content);
    }
    let slice = Slice {
        offset: 0,
        limit: 9,
    };
    let (removed, _) = upstreams
        .cached_versions(&remote, ("", true), slice)
        .await
        .unwrap();
    let removed = Vec::from_iter(removed.into_iter().map(|it| it.version));
    assert_eq!(removed, ["1.0.0", "2.0.0"].map(F::upstream_version));

    assert!(
        upstreams
            .purge_version(&remote, (&name, &removed[1]))
            .await
            .unwrap()
    );
    expect(404, h.get(&second).await);

    // A change of the remote makes the frontend read the index again, now without the upstream.
    upstream.forge.stop().await;
    upstreams
        .deny_version(&remote, (&name, "9"), "")
        .await
        .unwrap();
    clock.advance(Duration::from_secs(600));
    assert_eq!(expect(200, h.get(&first).await).body, old);
}

async fn check_denial<F: Fixture>(h: &Harness, remote: &NamedRegistry) {
    let (upstreams, name, version) = (
        &h.server.upstreams,
        F::name(WORD),
        F::upstream_version("2.0.0"),
    );
    upstreams
        .deny_version(remote, (&name, &version), "malware")
        .await
        .unwrap();
    for base in [ALL, REMOTE] {
        let refused = expect(403, h.get(&download::<F>(base, WORD, "2.0.0")).await);
        assert!(refused.text().contains("malware"), "{}", refused.text());
    }
    assert_eq!(offered::<F>(h, ALL, WORD).await, ["1.0.0"]);
    assert!(
        upstreams
            .allow_version(remote, (&name, &version))
            .await
            .unwrap()
    );
}

async fn check_merging<F: Fixture>(h: &Harness, public: &[u8]) {
    let bob = async |path: &str| h.forge.send(Request::get(path).by("bob")).await;
    let path = download::<F>(ALL, MERGED, "2.0.0");
    publish::<F>(h, MERGED, "1.0.0", "local").await;
    assert_eq!(offered::<F>(h, ALL, MERGED).await.last().unwrap(), "2.0.0");
    assert_eq!(offered_to::<F>(ALL, MERGED, bob).await, ["2.0.0"]);
    assert_eq!(expect(200, h.get(&path).await).body, public);
    assert_eq!(expect(200, bob(&path).await).body, public);

    // A local version replaces the upstream's, also for those who may not read it.
    publish::<F>(h, MERGED, "2.0.0", "local").await;
    expect(404, bob(&path).await);
    for number in ["1.0.0", "2.0.0"] {
        let local = F::sample(ALL, MERGED, number, "local");
        assert_eq!(
            expect(200, h.get(&local.download).await).body,
            local.content
        );
        expect(404, bob(&local.download).await);
    }
}
