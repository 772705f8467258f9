//! What the tests of Debian and RPM repositories share.

use domain::Viewer;
use platform_openpgp::SigningKey;
use platform_testkit::Request;
use registry_core::Owners;
use registry_protocol::{KeyKind, Release, RotationStep, Setup};
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use sha2::{Digest, Sha256};

pub(crate) const REMOTE: &str = "/api/registries/alice/remote";
pub(crate) const ALL: &str = "/api/registries/alice/all";

/// The time at which the keys of upstreams are made, and sign.
pub(crate) const SIGNED_AT: u64 = 1_700_000_000;

pub(crate) fn sha256(bytes: impl AsRef<[u8]>) -> String {
    hex::encode(Sha256::digest(bytes))
}

pub(crate) fn put(path: &str, body: impl Into<Vec<u8>>) -> Request {
    Request::new("PUT", path).body("application/octet-stream", body)
}

pub(crate) fn new_key() -> SigningKey {
    SigningKey::generate("Upstream", SIGNED_AT).unwrap()
}

/// Takes a step in the rotation of a key of alice.
pub(crate) async fn rotate(h: &Harness, kind: KeyKind, step: RotationStep) {
    let viewer = Viewer::with_password(h.alice.clone());
    let access = h
        .server
        .registry
        .open_owner(&viewer, "alice")
        .await
        .unwrap();
    h.server.rotate_key(&access, kind, step).await.unwrap();
}

/// Starts a forge with [`REMOTE`] and [`ALL`] in front of an upstream that `key` signs.
pub(crate) async fn in_front_of(
    package_type: &str,
    upstream: &StaticUpstream,
    key: &str,
) -> Harness {
    let h = Harness::start(crate::registry_systems::ALL).await;
    h.virtual_registry_with_key(package_type, &upstream.url, key, VirtualSettings::default())
        .await;
    h
}

/// Asserts that a path is refused because of its upstream.
pub(crate) async fn assert_bad_gateway(h: &Harness, path: &str, cause: &str) {
    let text = expect(502, h.get(path).await).text();
    assert!(text.contains(cause), "expected {cause:?}: {text}");
}

/// Asserts that each version comes before the next.
pub(crate) fn assert_ascending(package_type: &str, versions: &str) {
    let mut formats = crate::registry_systems::ALL.iter();
    let format = formats.find(|it| it.name() == package_type).unwrap();
    let versions = Vec::from_iter(versions.split_whitespace());
    for (at, a) in versions.iter().enumerate() {
        for (other, b) in versions.iter().enumerate() {
            assert_eq!(format.compare_versions(a, b), at.cmp(&other), "{a} {b}");
        }
    }
}

/// The commands that the pages show, changed to work in `$HOME/root` with a shell's own clients.
pub(crate) struct Commands {
    pub(crate) set_up: String,
    pub(crate) install: String,
    pub(crate) publish: String,
}

impl Commands {
    pub(crate) fn new(
        h: &Harness,
        (package_type, path): (&str, &str),
        is_private: bool,
        package: Option<(&str, &str)>,
    ) -> Self {
        let release = Release {
            version: package.unwrap_or_default().1.to_owned(),
            ..Release::default()
        };
        let setup = Setup {
            url: &h.url(path),
            label: "alice",
            is_private,
            package: package.map(|(name, _)| (name, &release)),
        };
        let steps = h.server.format(package_type).unwrap().instructions(&setup);
        let script = |title: &str| {
            let text = &steps.iter().find(|it| it.title == title).unwrap().text;
            let text = text
                .replace("sudo ", "")
                .replace("/etc/", "$HOME/root/etc/");
            format!(". ./profile\nDEVFLOW_TOKEN={}\n{text}", h.token)
        };
        Self {
            set_up: script("Set up"),
            install: script("Install"),
            publish: script("Publish"),
        }
    }
}

/// Returns all commands that the page of alice's only package shows.
pub(crate) async fn shown_commands(h: &Harness, package_type: &str) -> String {
    let (viewer, owners) = (
        Viewer::with_password(h.alice.clone()),
        Owners::Ids(vec![h.alice.id]),
    );
    let heads = h
        .server
        .registry
        .catalog_heads(&viewer, &owners, package_type);
    let format = h.server.format(package_type).unwrap();
    let packages = h.server.load(format, heads.await.unwrap()).await.unwrap();
    let setup = Setup {
        url: "URL",
        label: "alice",
        is_private: false,
        package: Some((&packages[0].name, &packages[0].releases[0])),
    };
    format
        .instructions(&setup)
        .into_iter()
        .map(|it| it.text + "\n")
        .collect()
}

/// Publishes the files that a pattern matches.
pub(crate) async fn upload_all(h: &Harness, shell: &Shell, pattern: &str, path: &str) {
    for file in shell.run(&format!("ls -d {pattern}")).await.lines() {
        expect(201, h.send(put(path, shell.read(file))).await);
    }
}

/// Real Debian packages without maintainer scripts that depend only on each other and on libc6.
pub(crate) const REAL_PACKAGES: &str = "jq libjq1 libonig5 hello tree lz4 liblz4-1 xxhash \
     libxxhash0 zlib1g libjs-underscore media-types";
