//! The shared test that no later remote responds in place of a private one that fails.

use http::{StatusCode, Uri};
use registry_upstream::{RemoteSettings, Settings, VirtualSettings};

use super::Fixture;
use super::local::WORD;
use crate::harness::Harness;

/// Puts failing remotes before the remote `remote`, which has version 1.0.0.
pub(super) async fn assert_private_remotes_are_not_replaced<F: Fixture>(h: &Harness) {
    let public = h
        .server
        .upstreams
        .find("alice", "remote")
        .await
        .unwrap()
        .unwrap();
    let Settings::Remote(settings) = &public.settings else {
        panic!("the registry is not a remote");
    };
    // Unlike 503, these statuses are not retried. The third remote is private only because it refuses, and
    // nothing shows that the last one is.
    for (status, username) in [(501, "reader"), (403, "reader"), (401, ""), (505, "")] {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url: Uri = settings.url.parse().unwrap();
        let private = RemoteSettings {
            url: format!("http://{}{}", listener.local_addr().unwrap(), url.path()),
            username: username.to_owned(),
            skip_when_down: status != 505,
            ..settings.clone()
        };
        let code = StatusCode::from_u16(status).unwrap();
        let router = axum::Router::new().fallback(code);
        let server = tokio::spawn(axum::serve(listener, router).into_future());
        let private = h
            .create_registry(
                &format!("private{status}"),
                F::TYPE,
                Settings::Remote(private),
            )
            .await;
        for merge in [Vec::new(), vec!["*".to_owned()]] {
            let name = format!("both{status}-{}", merge.len());
            let rules = VirtualSettings {
                owners: vec![h.alice.id],
                remotes: vec![private.id, public.id],
                merge,
                ..VirtualSettings::default()
            };
            h.create_registry(&name, F::TYPE, Settings::Virtual(rules))
                .await;
            let base = format!("/api/registries/alice/{name}");
            for path in [
                F::index(&base, WORD),
                F::sample(&base, WORD, "1.0.0", "upstream").download,
            ] {
                assert_eq!(h.get(&path).await.status, 502, "{path}");
            }
        }
        server.abort();
    }
}
