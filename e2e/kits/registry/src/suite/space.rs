//! The shared tests of what content costs in disk space and hashing.

use platform_db::sql;
use registry_protocol::{Upload, encode_segment};
use registry_upstream::VirtualSettings;
use serde_json::Value;

use super::Fixture;
use super::local::{WORD, offered, publish};
use super::remote::connect;
use crate::harness::{Formats, Harness, base, expect};

pub async fn a_remote_without_room_relays<F: Fixture>(formats: Formats) {
    let (h, upstream) = (Harness::start(formats).await, Harness::start(formats).await);
    upstream.publish_publicly().await;
    let (_, content) = publish::<F>(&upstream, WORD, "1.0.0", "upstream").await;
    let all = connect::<F>(&h, &upstream, VirtualSettings::default()).await;
    h.forge.frontend().state().space.update(0, false);
    assert_eq!(offered::<F>(&h, &all, WORD).await, ["1.0.0"]);
    let download = F::sample(&all, WORD, "1.0.0", "upstream").download;
    assert_eq!(expect(200, h.get(&download).await).body, content);
    let cached = sql!(
        "SELECT count(*) FROM registry_cache WHERE size = $1",
        content.len()
    );
    assert_eq!(h.forge.forge.db.fetch_one::<u64>(cached).await.unwrap(), 0);
}

pub async fn other_checksums_are_computed_on_first_request<F: Fixture>(formats: Formats) {
    let h = Harness::start(formats).await;
    let (_, content) = publish::<F>(&h, WORD, "1.0.0", "hashed").await;
    let sums = Upload::from_bytes(content).checksums();
    let index = async || {
        let body = expect(200, h.get(&F::index(&base(F::TYPE), WORD)).await).body;
        let text = String::from_utf8_lossy(&body);
        [&sums.sha512, &sums.sha1, &sums.md5].map(|hash| text.contains(hash))
    };
    let announced = index().await;
    let path = format!("/{}/files", encode_segment(&F::version("1.0.0")));
    let files = h
        .manage("GET", (F::TYPE, &F::name(WORD)), &path, Value::Null)
        .await;
    let files = expect(200, files).text();
    for hash in [&sums.sha256, &sums.sha512, &sums.sha1, &sums.md5] {
        assert!(files.contains(hash), "{hash} is missing from {files}");
    }
    // Publishing renders the index again, after all hashes have been computed.
    publish::<F>(&h, WORD, "0.9.0", "other").await;
    assert_eq!(index().await, announced);
}
