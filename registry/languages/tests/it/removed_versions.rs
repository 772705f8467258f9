//! The listing of versions that an upstream has removed, and the expiry of their records.

use std::time::Duration;

use registry_protocol::Upload;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::{RemoteSettings, RemovedVersions, Settings};
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_version_is_listed_on_request_until_its_file_expires() {
    let (h, clock) = Harness::start_with_manual_clock(crate::registry_languages::ALL).await;
    let upstream = StaticUpstream::start().await;
    let hash = Upload::from_bytes(b"crate".to_vec()).checksums().sha256;
    let entry = json!({"name": "c", "vers": "1.0.0", "deps": [], "features": {}, "cksum": hash, "yanked": false});
    upstream.put(
        "/config.json",
        json!({"dl": format!("{}/dl", upstream.url)}).to_string(),
    );
    upstream.put("/1/c", entry.to_string());
    upstream.put("/dl/c/1.0.0/download", "crate");
    let get = async |path: &str| h.get(&format!("/api/registries/alice/{path}")).await;
    for (name, removed_versions, keep_unused_days) in [
        ("keep", RemovedVersions::Keep, 90),
        ("list", RemovedVersions::List, 1),
    ] {
        let settings = RemoteSettings {
            url: upstream.url.clone(),
            removed_versions,
            keep_unused_days,
            ..RemoteSettings::default()
        };
        h.create_registry(name, "cargo", Settings::Remote(settings))
            .await;
        expect(
            200,
            get(&format!("{name}/api/v1/crates/c/1.0.0/download")).await,
        );
    }
    h.forge.run_jobs().await;
    upstream.remove("/1/c");
    clock.advance(Duration::from_secs(600));
    assert_eq!(expect(200, get("keep/1/c").await).json()["yanked"], true);
    assert_eq!(expect(200, get("list/1/c").await).json()["yanked"], false);
    assert_eq!(h.count("registry_cached_files").await, 2);

    // One job removes the unused file, and then another its record.
    for _ in 0..2 {
        clock.advance(Duration::from_secs(3 * 24 * 60 * 60));
        h.forge.run_jobs().await;
    }
    assert_eq!(h.count("registry_cached_files").await, 1);
    expect(200, get("keep/1/c").await);
    expect(404, get("list/1/c").await);
}
