//! The shared test of a remote that may not cache.

use platform_db::sql;
use registry_upstream::VirtualSettings;

use super::Fixture;
use super::local::{WORD, offered, publish};
use super::remote::connect;
use crate::harness::{Formats, Harness, expect};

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
