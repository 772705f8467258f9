//! Remote and virtual registries in front of a repository in repo.hex.pm's shape.

use std::path::Path;

use prost::encoding::encode_varint;
use registry_testkit::harness::archive::gzip;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use sha2::{Digest, Sha256};

use super::{BASE, get, publish, texts, values};

const REMOTE: &str = "/api/registries/alice/remote";

/// Encodes a message whose fields are all bytes.
fn message(fields: &[(u64, &[u8])]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (tag, value) in fields {
        encode_varint((tag << 3) | 2, &mut bytes);
        encode_varint(value.len() as u64, &mut bytes);
        bytes.extend(*value);
    }
    bytes
}

/// Serves the files of a directory, and returns their paths.
pub(super) fn serve(upstream: &StaticUpstream, root: &Path) -> Vec<String> {
    let mut paths = vec!["versions".to_owned()];
    for directory in ["packages", "tarballs"] {
        let names = std::fs::read_dir(root.join(directory)).unwrap();
        paths.extend(names.map(|it| format!("{directory}/{}", it.unwrap().file_name().display())));
    }
    for path in &paths {
        upstream.put(&format!("/{path}"), std::fs::read(root.join(path)).unwrap());
    }
    paths
}

/// Encodes the index of `a`. Each version is retired, has an advisory, and is its own tarball.
fn releases() -> Vec<u8> {
    let needs = message(&[(1, b"b"), (2, b"~> 1.0"), (5, b"acme")]);
    let release = |version: &str| {
        let (hash, retired) = (Sha256::digest(version), b"\x08\x02\x12\x03bad");
        message(&[
            (1, version.as_bytes()),
            (2, &[7; 32]),
            (3, &needs),
            (4, retired),
            (6, &[1, 9]),
            (5, &hash[..]),
        ])
    };
    let [first, second, invalid] = ["1.0.0", "2.0.0", "../1"].map(release);
    message(&[
        (1, &first),
        (1, &second),
        (1, &invalid),
        (2, b"a"),
        (3, b"acme"),
        (4, b"unused"),
        (4, b"advisory"),
    ])
}

/// Creates the key `key`, and returns its public half.
async fn new_key(shell: &Shell) -> String {
    shell
        .run("openssl genrsa -out key 2048 2>log\nopenssl pkey -in key -pubout")
        .await
}

#[tokio::test]
async fn a_virtual_registry_signs_only_what_it_has_verified() {
    let Some(shell) = Shell::with(&["openssl"]) else {
        return;
    };
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let key = new_key(&shell).await;
    let sign = async |payload: &[u8]| {
        shell.write("payload", payload);
        shell
            .run("openssl dgst -sha512 -sign key -out signature payload")
            .await;
        gzip(&message(&[(1, payload), (2, &shell.read("signature"))]))
    };
    let payload = releases();
    let (index, entry) = (
        sign(&payload).await,
        [(1, &b"a"[..]), (2, b"1.0.0"), (3, &[0])],
    );
    upstream.put("/packages/a", index.clone());
    upstream.put("/versions", sign(&message(&[(1, &message(&entry))])).await);
    for path in [
        "tarballs/a-1.0.0.tar",
        "tarballs/a-2.0.0.tar",
        "docs/a-1.0.0.tar.gz",
    ] {
        upstream.put(&format!("/{path}"), "1.0.0");
    }
    let all = h
        .virtual_registry_with_key("hex", &upstream.url, &key, <_>::default())
        .await;

    let ours = get(&h, &all, "packages/a").await;
    assert_eq!(texts(&ours, &[1, 3]), ["hexpm"]);
    assert_eq!(texts(&ours, &[1, 4]), ["advisory"]);
    assert_eq!(texts(&ours, &[1, 1, 6]), ["0", "0"]);
    assert_eq!(texts(&ours, &[1, 1, 1]), ["1.0.0", "2.0.0"]);
    assert_eq!(values(&ours, &[1, 1, 4]), values(&index, &[1, 1, 4])[..2]);
    assert_eq!(
        values(&ours, &[1, 1, 3])[0],
        message(&[(1, b"b"), (2, b"~> 1.0")])
    );
    assert_eq!(
        values(&get(&h, &all, "versions").await, &[1, 1]),
        [message(&entry)]
    );
    assert_eq!(get(&h, REMOTE, "packages/a").await, index);
    assert_eq!(get(&h, REMOTE, "public_key").await, key.as_bytes());
    for base in [&all, REMOTE] {
        assert_eq!(get(&h, base, "tarballs/a-1.0.0.tar").await, b"1.0.0");
        assert_eq!(get(&h, base, "docs/a-1.0.0.tar.gz").await, b"1.0.0");
        expect(502, h.get(&format!("{base}/tarballs/a-2.0.0.tar")).await);
    }
    for (name, body, cause) in [
        ("b", index, "signed for another package"),
        ("c", ours, "not signed with the remote's signing key"),
        ("d", gzip(&message(&[(1, &payload)])), "not signed"),
        ("e", gzip(b"<html>"), "malformed"),
    ] {
        upstream.put(&format!("/packages/{name}"), body);
        let text = expect(502, h.get(&format!("{all}/packages/{name}")).await).text();
        assert!(text.contains(cause), "{text}");
    }
}

#[tokio::test]
async fn the_key_of_a_remote_must_be_public_and_strong() {
    let Some(shell) = Shell::with(&["openssl"]) else {
        return;
    };
    let key = new_key(&shell).await;
    let old_form = shell
        .run("openssl rsa -in key -RSAPublicKey_out 2>log")
        .await;
    let weak = shell
        .run("openssl genrsa 1024 2>log | openssl pkey -pubout")
        .await;
    let format = crate::registry_languages::ALL
        .iter()
        .find(|it| it.name() == "hex")
        .unwrap();
    let check = |key: &str| format.check_upstream_key(key);
    check(&format!("\u{feff}{key}\n{old_form}").replace('\n', "\r\n")).unwrap();
    for bad in ["text", &weak, &key[..99], &shell.run("cat key").await] {
        assert!(check(bad).unwrap_err().message.contains("RSA public keys"));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: needs files of repo.hex.pm in HEX_MIRROR_FILES"]
async fn real_indexes_are_verified_and_real_tarballs_are_published() {
    let Some(root) = std::env::var_os("HEX_MIRROR_FILES") else {
        return println!("SKIPPED: HEX_MIRROR_FILES is not set");
    };
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let key = std::fs::read_to_string(Path::new(&root).join("public_key")).unwrap();
    let all = h
        .virtual_registry_with_key("hex", &upstream.url, &key, <_>::default())
        .await;
    for path in serve(&upstream, root.as_ref()) {
        let theirs = get(&h, REMOTE, &path).await;
        if path.ends_with(".tar") {
            expect(201, h.send(publish(BASE, theirs)).await);
            continue;
        }
        let ours = get(&h, &all, &path).await;
        for tags in [[1, 1, 1], [1, 1, 2]] {
            let [mut ours, mut theirs] = [&ours, &theirs].map(|it| values(it, &tags));
            ours.sort();
            theirs.sort();
            assert!(ours == theirs, "{path}: {} of {}", ours.len(), theirs.len());
            println!("{path} {tags:?}: {} equal values", ours.len());
        }
    }
}
