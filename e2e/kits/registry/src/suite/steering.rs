//! The shared test of indexes while an upstream is unavailable: they offer what is cached, and no notice replaces them.

use std::sync::{Arc, Mutex};

use registry_upstream::{RemoteSettings, Settings, VirtualSettings};
use tokio::net::TcpListener;

use super::Fixture;
use super::local::{offered, publish};
use super::misbehaving::{Habit, relay};
use crate::harness::{Harness, base, expect};

const ALL: &str = "/api/registries/alice/steered";
const WORD: &str = "ranged";
const CACHED: &str = "1.9.0";
const NEWER: &str = "1.10.0";

const NOTICES: [&str; 2] = [
    "HTTP/1.1 200 OK\r\ncontent-type: application/json\r\nconnection: close\r\n\r\n{\"status\":\"maintenance\"}",
    "HTTP/1.1 200 OK\r\ncontent-type: text/html\r\nconnection: close\r\n\r\n<html>Back soon</html>",
];

/// A failure that is not retried.
const BUSY: &str = "HTTP/1.1 503 Busy\r\nretry-after: 60\r\nconnection: close\r\n\r\n";

/// Asserts that a virtual registry offers only a cached version after notices, after a failed download, and offline.
pub(super) async fn assert_clients_are_steered<F: Fixture>(h: &Harness, upstream: &Harness) {
    let (base, listener) = (
        base(F::TYPE),
        TcpListener::bind("127.0.0.1:0").await.unwrap(),
    );
    let settings = RemoteSettings {
        url: F::upstream_url(&format!("http://{}{base}", listener.local_addr().unwrap())),
        signing_key: match F::KEY_PATH {
            Some(path) => upstream.get(&format!("{base}{path}")).await.text(),
            None => String::new(),
        },
        ..RemoteSettings::default()
    };
    // The proxy's habit, and the number of requests that met it.
    let state = Arc::new(Mutex::new((Habit::Healthy, 0)));
    let shared = Arc::clone(&state);
    let proxy = tokio::spawn(relay(listener, upstream.forge.address, move || {
        let mut state = shared.lock().unwrap();
        state.1 += 1;
        state.0
    }));
    // After a change of the remote, the frontend knows of no earlier failure.
    let switch = async |habit: Habit, max_age_seconds: u32, offline: bool| {
        *state.lock().unwrap() = (habit, 0);
        let settings = RemoteSettings {
            max_age_seconds,
            offline,
            ..settings.clone()
        };
        h.create_registry("steering", F::TYPE, Settings::Remote(settings))
            .await
            .id
    };
    let rules = VirtualSettings {
        owners: vec![h.alice.id],
        remotes: vec![switch(Habit::Healthy, 0, false).await],
        ..VirtualSettings::default()
    };
    h.create_registry("steered", F::TYPE, Settings::Virtual(rules))
        .await;
    let [cached, newer] = [CACHED, NEWER].map(|it| F::sample(ALL, WORD, it, "upstream").download);
    let (_, content) = publish::<F>(upstream, WORD, CACHED, "upstream").await;
    assert_eq!(offered::<F>(h, ALL, WORD).await, [CACHED]);
    expect(200, h.get(&cached).await);
    publish::<F>(upstream, WORD, NEWER, "upstream").await;
    assert_eq!(offered::<F>(h, ALL, WORD).await, [CACHED, NEWER]);

    for notice in NOTICES {
        switch(Habit::Replying(notice), 0, false).await;
        assert_eq!(offered::<F>(h, ALL, WORD).await, [CACHED], "{notice}");
        let index = h.get(&F::index(ALL, WORD)).await;
        assert!(index.header("warning").is_some(), "{notice}");
    }

    // The index is fresh, and still lists the newer version.
    switch(Habit::Replying(BUSY), 3600, false).await;
    let failed = h.get(&newer).await;
    assert!(matches!(failed.status, 502 | 503), "{}", failed.text());
    assert_eq!(offered::<F>(h, ALL, WORD).await, [CACHED]);

    switch(Habit::Healthy, 0, true).await;
    assert_eq!(offered::<F>(h, ALL, WORD).await, [CACHED]);
    assert_eq!(expect(200, h.get(&cached).await).body, content);
    expect(404, h.get(&newer).await);
    assert!(offered::<F>(h, ALL, "absent").await.is_empty());
    assert_eq!(
        state.lock().unwrap().1,
        0,
        "an offline remote sent requests"
    );

    switch(Habit::Healthy, 0, false).await;
    assert_eq!(offered::<F>(h, ALL, WORD).await, [CACHED, NEWER]);
    proxy.abort();
}
