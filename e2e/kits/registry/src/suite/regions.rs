//! Shared tests of a frontend in a remote region. What it serves offline, it reads within one scope.

use std::time::Duration;

use frontend_core::signed_token::{Purpose, SigningKey};
use platform_testkit::region::{Link, Region};
use platform_testkit::{TestForge, manual_clock};
use registry_core::Config;
use registry_upstream::VirtualSettings;
use runtime::ManualClock;

use super::Fixture;
use super::local::{WORD, offered, publish};
use super::remote::connect;
use crate::harness::{Formats, Harness, base, expect};

/// A time after which every use would renew a record.
const WEEKS: Duration = Duration::from_secs(20 * 24 * 3600);
/// The time after which a request counts as waiting for the link.
const HANG: Duration = Duration::from_secs(30);

async fn start(formats: Formats) -> (Harness, Region, ManualClock) {
    let (runtime, clock) = manual_clock();
    let (builder, region) = TestForge::builder().runtime(runtime).remote();
    let h = Harness::start_from(formats, builder, Config::default(), Vec::new).await;
    // A cluster's frontend does this when it starts.
    SigningKey::of(h.forge.frontend().state(), Purpose::Lfs)
        .await
        .unwrap();
    (h, region, clock)
}

pub async fn a_region_that_is_cut_off_serves_packages<F: Fixture>(formats: Formats) {
    let ((h, region, clock), base) = (start(formats).await, base(F::TYPE));
    publish::<F>(&h, WORD, "1.0.0", "first").await;
    assert_eq!(offered::<F>(&h, &base, WORD).await, ["1.0.0"]);
    let (download, content) = publish::<F>(&h, WORD, "2.0.0", "second").await;
    region.set(Link::Cut);
    clock.advance(WEEKS);
    assert_eq!(offered::<F>(&h, &base, WORD).await, ["1.0.0", "2.0.0"]);
    assert_eq!(expect(200, h.get(&download).await).body, content);
    let missing = F::sample(&base, WORD, "3.0.0", "third");
    expect(503, h.get(&missing.download).await);
    expect(503, h.send(missing.request).await);
}

pub async fn a_region_serves_a_miss_before_recording_it_and_its_cache_offline<F: Fixture>(
    formats: Formats,
) {
    let ((h, region, clock), upstream) = (start(formats).await, Harness::start(formats).await);
    upstream.publish_publicly().await;
    let (_, content) = publish::<F>(&upstream, WORD, "1.0.0", "upstream").await;
    let all = connect::<F>(&h, &upstream, VirtualSettings::default()).await;
    let download = F::sample(&all, WORD, "1.0.0", "upstream").download;
    let install = async || {
        assert_eq!(offered::<F>(&h, &all, WORD).await, ["1.0.0"]);
        assert_eq!(expect(200, h.get(&download).await).body, content);
    };
    // The first index may create a signing key or a record of when its versions were first seen.
    offered::<F>(&h, &all, WORD).await;
    region.set(Link::Stalled);
    tokio::time::timeout(HANG, install())
        .await
        .expect("a response waits for a write");
    region.set(Link::Up);
    while h.server.upstreams.is_recording() {
        tokio::task::yield_now().await;
    }
    region.set(Link::Cut);
    clock.advance(WEEKS);
    install().await;
}
