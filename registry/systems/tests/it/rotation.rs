//! The signatures of indexes while a key is rotated.

use platform_testkit::Request;
use registry_protocol::RotationStep::{Cancel, Finish, Start};
use registry_protocol::{KeyKind, RsaHash, RsaPublicKeys, split_keyring};
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;

use crate::registry_systems::distro::{ALL, rotate};

const BASE: &str = "/api/packages/alice";

#[tokio::test]
async fn the_next_key_is_published_at_once_and_signs_on_every_frontend_after_the_rotation() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let second = h.forge.add_frontend("second").await;
    let get = async |path: &str| {
        expect(
            200,
            Request::get(&format!("{BASE}/{path}"))
                .send(second.http)
                .await,
        )
    };
    let signatures = async || {
        [
            get("debian/dists/stable/Release.gpg").await.body,
            get("rpm/repodata/repomd.xml.asc").await.body,
            get("arch/main/x86_64/main.db.sig").await.body,
        ]
    };
    let keyring = async || get("debian/repository.key").await.text();
    let (old_key, old) = (keyring().await, signatures().await);
    for step in [Start, Cancel] {
        rotate(&h, KeyKind::OpenPgp, step).await;
        assert_eq!(signatures().await, old);
    }
    assert_eq!(keyring().await, old_key);
    rotate(&h, KeyKind::OpenPgp, Start).await;
    let both = keyring().await;
    assert_eq!(split_keyring(&both).len(), 2);
    rotate(&h, KeyKind::OpenPgp, Finish).await;
    assert_eq!(old_key + &keyring().await, both);
    assert!(
        old.iter()
            .zip(&signatures().await)
            .all(|(old, new)| old != new)
    );

    let (downstream, url) = (
        Harness::start(crate::registry_systems::ALL).await,
        h.url(&format!("{BASE}/debian")),
    );
    downstream
        .virtual_registry_with_key("debian", &url, &both, VirtualSettings::default())
        .await;
    expect(
        200,
        downstream
            .get(&format!("{ALL}/dists/stable/InRelease"))
            .await,
    );

    rotate(&h, KeyKind::OpenPgp, Start).await;
    let accounts = &h.server.registry.state.forge.accounts;
    accounts.delete(&h.alice, true).await.unwrap();
    assert_eq!(
        h.count("module_secrets WHERE kind LIKE 'registry%'").await,
        0
    );
}

/// Whether Alpine's index has a signature by each of the keys.
async fn alpine_verifies(h: &Harness, keys: [&str; 2]) -> [bool; 2] {
    let index = h
        .get(&format!("{BASE}/alpine/v1/main/x86_64/APKINDEX.tar.gz"))
        .await;
    let (mut stream, mut tar) = (flate2::bufread::GzDecoder::new(&index.body[..]), Vec::new());
    std::io::copy(&mut stream, &mut tar).unwrap();
    // Each entry is a block with its header and one with a signature of 2,048 bits.
    let signatures = Vec::from_iter(
        tar.chunks(1024)
            .map(|it| (RsaHash::Sha256, it[512..768].to_vec())),
    );
    let signed = stream.into_inner();
    keys.map(|key| {
        RsaPublicKeys::parse(key)
            .unwrap()
            .verify("index", signed, &signatures)
            .is_ok()
    })
}

#[tokio::test]
async fn both_keys_sign_an_alpine_index_during_a_rotation() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let key = async || h.get(&format!("{BASE}/alpine/key")).await.text();
    let old = key().await;
    assert_eq!(alpine_verifies(&h, [&old, &old]).await, [true, true]);
    rotate(&h, KeyKind::Rsa, Start).await;
    let new = key().await;
    assert_eq!(alpine_verifies(&h, [&old, &new]).await, [true, true]);
    rotate(&h, KeyKind::Rsa, Finish).await;
    assert_eq!(alpine_verifies(&h, [&old, &new]).await, [false, true]);
}
