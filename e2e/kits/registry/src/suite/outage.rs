//! Shared tests of outages: earlier results are replayed, and no later remote responds in place of a private one.

use std::net::SocketAddr;

use http::{StatusCode, Uri};
use platform_testkit::Request;
use registry_upstream::{RemoteSettings, Settings, VirtualSettings};

use super::Fixture;
use super::local::{WORD, offered_to, publish};
use crate::harness::{Harness, base, expect};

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

/// The virtual registries of [`add_vendor`], without and with merged names.
const WITH_VENDOR: [&str; 2] = [
    "/api/registries/alice/vendor0",
    "/api/registries/alice/vendor1",
];

/// Puts a private remote that has only another package before the remote `remote`. Returns its upstream.
pub(super) async fn add_vendor<F: Fixture>(h: &Harness) -> Harness {
    let vendor = Harness::start(h.server.formats).await;
    vendor.publish_publicly().await;
    publish::<F>(&vendor, "vendored", "1.0.0", "vendor").await;
    let settings = RemoteSettings {
        url: F::upstream_url(&vendor.url(&base(F::TYPE))),
        username: "reader".to_owned(),
        max_age_seconds: 0,
        signing_key: match F::KEY_PATH {
            Some(path) => vendor.get(&format!("{}{path}", base(F::TYPE))).await.text(),
            None => String::new(),
        },
        ..RemoteSettings::default()
    };
    let private = h
        .create_registry("vendor", F::TYPE, Settings::Remote(settings))
        .await;
    let public = h
        .server
        .upstreams
        .find("alice", "remote")
        .await
        .unwrap()
        .unwrap();
    for merge in [Vec::new(), vec!["*".to_owned()]] {
        let name = format!("vendor{}", merge.len());
        let rules = VirtualSettings {
            owners: vec![h.alice.id],
            remotes: vec![private.id, public.id],
            merge,
            ..VirtualSettings::default()
        };
        h.create_registry(&name, F::TYPE, Settings::Virtual(rules))
            .await;
    }
    vendor
}

/// The package that `assert_builds` uses.
pub(super) const DEPENDENCY: &str = "needed";

/// Makes the requests of a build through those registries, including one for a name that does not exist.
pub(super) async fn assert_builds<F: Fixture>(frontend: SocketAddr, content: &[u8]) {
    let get = async |path: &str| Request::get(path).send(frontend).await;
    for base in WITH_VENDOR {
        assert_eq!(offered_to::<F>(base, DEPENDENCY, get).await, ["1.0.0"]);
        assert_eq!(
            expect(
                200,
                get(&F::sample(base, DEPENDENCY, "1.0.0", "upstream").download).await
            )
            .body,
            content
        );
        expect(
            404,
            get(&F::sample(base, "absent", "1.0.0", "upstream").download).await,
        );
    }
}
