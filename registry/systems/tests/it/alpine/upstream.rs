//! Remote and virtual registries in front of a mirror in Alpine's shape.

use registry_testkit::harness::archive::tar_gz;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};

use super::{BASE, INDEX, REMOTE, entries, get, put, stream};

/// Creates the key `key`, and returns its public half.
pub(super) async fn new_key(shell: &Shell) -> String {
    shell
        .run("openssl genrsa -out key 2048 2>log\nopenssl pkey -in key -pubout")
        .await
}

/// Returns the stream with which abuild-sign would sign an index under the name `mirror.rsa.pub`.
pub(super) async fn signature(shell: &Shell, index: &[u8]) -> Vec<u8> {
    shell.write("index", index);
    shell
        .run("openssl dgst -sha1 -sign key -out signature index")
        .await;
    stream(&[(".SIGN.RSA.mirror.rsa.pub", &shell.read("signature"))])
}

#[tokio::test]
async fn a_virtual_registry_signs_only_what_it_has_verified() {
    let Some(shell) = Shell::with(&["openssl"]) else {
        return;
    };
    let (h, upstream) = (
        Harness::start(crate::registry_systems::ALL).await,
        StaticUpstream::start().await,
    );
    let entry = |name: &str, architecture: &str| {
        format!(
            "C:Q1{}=\nP:{name}\nV:1.2-r3\nA:{architecture}\nS:3\nU:\nD:b",
            "A".repeat(27)
        )
    };
    let listed = [entry("a++", "x86_64"), entry("docs", "noarch")];
    let left_out = [
        entry("../a", "x86_64"),
        entry("b", "armv7"),
        entry("c", "x86_64").replace("Q1", ""),
    ];
    let text = [&listed[..], &left_out].concat().join("\n\n") + "\n\n";
    let index = tar_gz(&[("DESCRIPTION", b"v3.22"), ("APKINDEX", text.as_bytes())]);
    let keys = [new_key(&shell).await, new_key(&shell).await].concat();
    let signature = signature(&shell, &index).await;
    let signed = [&signature[..], &index].concat();
    upstream.put(&format!("/{INDEX}"), signed.clone());
    upstream.put("/v3.22/main/x86_64/a%2B%2B-1.2-r3.apk", "apk");
    upstream.put("/v3.22/main/noarch/docs-1.2-r3.apk", "apk");
    let all = h
        .virtual_registry_with_key("alpine", &upstream.url, &keys, <_>::default())
        .await;

    let ours = get(&h, &all, INDEX).await;
    assert_eq!(
        entries(&ours),
        listed.map(|it| it.replace("noarch", "x86_64"))
    );
    assert_eq!(get(&h, REMOTE, INDEX).await, signed);
    for (base, name) in [(REMOTE, "a++"), (&all, "a++"), (&all, "docs")] {
        assert_eq!(
            get(&h, base, &format!("v3.22/main/x86_64/{name}-1.2-r3.apk")).await,
            b"apk"
        );
    }
    expect(404, h.get(&format!("{REMOTE}/key")).await);
    let other = tar_gz(&[("APKINDEX", b"")]);
    for (body, cause) in [
        (index, "not signed with the remote's signing key"),
        (ours, "not signed"),
        ([&signature[..], &other].concat(), "not signed"),
        ([&signed[..], &other].concat(), "not signed"),
        (b"ADB.\0\0\0\0".to_vec(), "v2 format"),
    ] {
        upstream.put(&format!("/{INDEX}"), body);
        let text = expect(502, h.get(&format!("{all}/{INDEX}")).await).text();
        assert!(text.contains(cause), "{text}");
    }

    let h = Harness::start(crate::registry_systems::ALL).await;
    h.virtual_registry("alpine", &upstream.url, <_>::default())
        .await;
    let text = expect(502, h.get(&format!("{all}/{INDEX}")).await).text();
    assert!(text.contains("give the remote a signing key"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: needs an x86_64 index with its key and some packages in ALPINE_MIRROR_FILES"]
async fn a_real_index_is_verified_and_real_packages_get_its_entries() {
    let Some(root) = std::env::var_os("ALPINE_MIRROR_FILES") else {
        return println!("SKIPPED: ALPINE_MIRROR_FILES is not set");
    };
    let read = |suffix: &str| {
        let paths = std::fs::read_dir(&root)
            .unwrap()
            .map(|it| it.unwrap().path());
        let paths = paths.filter(|it| it.to_string_lossy().ends_with(suffix));
        Vec::from_iter(paths.map(|it| std::fs::read(it).unwrap()))
    };
    let (h, upstream) = (
        Harness::start(crate::registry_systems::ALL).await,
        StaticUpstream::start().await,
    );
    let (index, keys) = (
        read(".tar.gz").concat(),
        String::from_utf8(read(".pub").concat()),
    );
    upstream.put(&format!("/{INDEX}"), index.clone());
    let all = h
        .virtual_registry_with_key("alpine", &upstream.url, &keys.unwrap(), <_>::default())
        .await;
    let (mut ours, mut theirs) = (entries(&get(&h, &all, INDEX).await), entries(&index));
    ours.sort();
    theirs.sort();
    assert!(ours == theirs, "{} of {} entries", ours.len(), theirs.len());
    for package in read(".apk") {
        expect(201, h.send(put(BASE, "v3.22/main", package)).await);
    }
    let published = entries(&get(&h, BASE, INDEX).await);
    assert!(
        published.iter().all(|it| theirs.contains(it)),
        "{published:?}"
    );
    println!("{} entries, {} packages", theirs.len(), published.len());
}
