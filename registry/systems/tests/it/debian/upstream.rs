//! Remote and virtual registries in front of an archive in Debian's shape.

use platform_openpgp::SigningKey;
use registry_testkit::harness::archive::gzip;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::expect;
use registry_testkit::harness::public::PublicRegistry;
use registry_testkit::harness::upstream::StaticUpstream;

use super::{by_hash, control, index};
use crate::registry_systems::distro::{
    ALL, REMOTE, SIGNED_AT, assert_bad_gateway, in_front_of, new_key, sha256,
};

const IN_RELEASE: &str = "/dists/stable/InRelease";

const HEAD: &str = "Suite: stable\nCodename: bookworm\nValid-Until: Fri, 01 Jan 2100 00:00:00 UTC\n\
     NotAutomatic: yes\nAcquire-By-Hash: yes\nNo-Support-for-Architecture-all: Packages\n\
     Components: updates/main\n";

fn entry(name: &str, architecture: &str, path: &str) -> String {
    let fields = control(name, "1:1.0+b1", architecture);
    format!(
        "{fields}Filename: {path}\nSize: 3\nSHA256: {}\n\n",
        sha256("deb")
    )
}

/// Serves an archive without its `Release` file, and returns the text of that.
fn serve_archive(upstream: &StaticUpstream) -> String {
    let common = entry("docs", "all", "pool/main/d/docs.deb");
    let amd64 = [
        &entry("tool", "amd64", "./pool/main/t/tool_1.0+b1.deb"),
        &entry("outside", "amd64", "../secret.deb"),
        &entry("elsewhere", "amd64", "http://example.invalid/x.deb"),
        &entry("unhashed", "amd64", "pool/x.deb").replace("SHA256", "MD5sum"),
        "not a field\n\n",
        &entry("changed", "amd64", "pool/changed.deb"),
        common.trim_end(),
    ];
    let sources = format!(
        "Package: tool\nVersion: 1:1.0\nDirectory: pool/main/t\nChecksums-Sha256:\n \
         {hash} 3 tool_1.0.dsc\n {hash} 3 tool_1.0.tar.xz\n",
        hash = sha256("deb")
    );
    let mut release = format!("{HEAD}SHA256:\n");
    for (path, text) in [
        ("main/binary-all/Packages.gz", common.clone()),
        ("main/binary-amd64/Packages.gz", amd64.concat()),
        ("main/binary-arm64/Packages.gz", common.clone()),
        (
            "main/binary-i386/Packages.gz",
            entry("old", "i386", "pool/old.deb"),
        ),
        (
            "main/debian-installer/binary-amd64/Packages.gz",
            String::new(),
        ),
        ("main/source/Sources.gz", sources),
    ] {
        let bytes = gzip(text.as_bytes());
        release += &format!(" {} {:8} {path}\n", sha256(&bytes), bytes.len());
        upstream.put(&format!("/dists/stable/{}", by_hash(&release, path)), bytes);
    }
    for file in ["tool_1.0%2Bb1.deb", "tool_1.0.tar.xz"] {
        upstream.put(&format!("/pool/main/t/{file}"), "deb");
    }
    upstream.put("/pool/changed.deb", "bad");
    release
}

fn signature_block(signed: &str) -> &str {
    &signed[signed.find("-----BEGIN PGP SIGNATURE").unwrap()..]
}

#[tokio::test]
async fn a_virtual_registry_signs_the_verified_entries_of_the_chosen_architectures() {
    let (upstream, key) = (StaticUpstream::start().await, new_key());
    let release = serve_archive(&upstream);
    let sign = |key: &SigningKey| key.clearsign(&release, SIGNED_AT).unwrap();
    let signed = sign(&new_key()) + signature_block(&sign(&key)) + "Suite: appended\n";
    upstream.put(IN_RELEASE, signed.clone());
    let h = in_front_of("debian", &upstream, &key.public_text().unwrap()).await;

    let ours = expect(200, h.get(&format!("{ALL}{IN_RELEASE}")).await).text();
    assert!(ours.contains("Valid-Until: Fri, 01 Jan 2100 00:00:00 GMT\nNotAutomatic: yes\n"));
    let paths = Vec::from_iter(upstream.take_requests().into_iter().map(|it| it.0));
    let directories = paths.iter().map(|it| it.split("/by-hash").next().unwrap());
    let expected = [
        IN_RELEASE,
        "/dists/stable/main/binary-amd64",
        "/dists/stable/main/binary-arm64",
    ];
    assert_eq!(Vec::from_iter(directories), expected);
    let chosen = format!("{ALL}/arch/i386,source");
    for (base, path, names) in [
        (ALL, "binary-amd64/Packages", &["changed", "tool"][..]),
        (ALL, "binary-all/Packages", &["docs"]),
        (ALL, "source/Sources", &[]),
        (&chosen, "binary-i386/Packages", &["old"]),
        (&chosen, "source/Sources", &["tool"]),
    ] {
        let listed = index(&h, base, &format!("stable/main/{path}")).await;
        assert_eq!(
            Vec::from_iter(listed.iter().map(|it| &it["package"])),
            names
        );
    }
    let changed = format!("{ALL}/pool/stable/main/changed_1:1.0+b1_amd64.deb");
    assert_bad_gateway(&h, &changed, "checksum").await;
    for path in [
        format!("{ALL}/pool/stable/main/tool_1%3a1.0%2bb1_amd64.deb"),
        format!("{chosen}/pool/stable/main/tool/1:1.0/source/tool_1.0.tar.xz"),
        format!("{REMOTE}/pool/main/t/tool_1.0+b1.deb"),
    ] {
        assert_eq!(expect(200, h.get(&path).await).text(), "deb");
    }

    expect(
        400,
        h.get(&format!("{ALL}/arch/a,b,c,d,e{IN_RELEASE}")).await,
    );

    assert_eq!(h.get(&format!("{REMOTE}{IN_RELEASE}")).await.text(), signed);
    let served_key = h.get(&format!("{REMOTE}/repository.key")).await.text();
    assert_eq!(served_key.trim(), key.public_text().unwrap().trim());
    let wrong = format!(
        "/dists/stable/main/source/by-hash/SHA256/{}",
        sha256("right")
    );
    upstream.put(&wrong, "wrong");
    assert_bad_gateway(&h, &format!("{REMOTE}{wrong}"), "checksum").await;
}

#[tokio::test]
async fn unverified_content_is_never_signed() {
    let (upstream, key) = (StaticUpstream::start().await, new_key());
    let (release, path) = (serve_archive(&upstream), format!("{ALL}{IN_RELEASE}"));
    let h = in_front_of("debian", &upstream, &key.public_text().unwrap()).await;
    upstream.put("/dists/stable/Release", release.clone());
    assert_bad_gateway(&h, &path, "it has no signature").await;
    upstream.put(
        "/dists/stable/Release.gpg",
        key.sign(release.as_bytes(), SIGNED_AT).unwrap(),
    );
    assert_eq!(
        index(&h, ALL, "stable/main/binary-all/Packages")
            .await
            .len(),
        1
    );

    let sign = |text: &str| key.clearsign(text, SIGNED_AT).unwrap();
    let forged = format!(
        "{HEAD}SHA256:\n {} 5 contrib/binary-amd64/Packages\n",
        sha256("right")
    );
    upstream.put("/dists/stable/contrib/binary-amd64/Packages", "wrong");
    for (in_release, cause) in [
        (release.clone(), "not signed"),
        (format!("Suite: stable\n{}", sign(&release)), "not signed"),
        (
            new_key().clearsign(&release, SIGNED_AT).unwrap(),
            "another key",
        ),
        (
            sign(&release).replace("bookworm", "trixie"),
            "does not match",
        ),
        (sign(&release.replace("2100", "2001")), "expired"),
        (
            sign(&release.replace("Suite: stable", "Suite: sid")),
            "another suite",
        ),
        (sign(&release.replace("SHA256:", "MD5Sum:")), "no SHA-256"),
        (sign(&forged), "checksum"),
    ] {
        upstream.put(IN_RELEASE, in_release);
        assert_bad_gateway(&h, &path, cause).await;
    }

    upstream.put(IN_RELEASE, sign(&release));
    let without_key = in_front_of("debian", &upstream, "").await;
    assert_bad_gateway(&without_key, &path, "give the remote a signing key").await;
    expect(200, without_key.get(&format!("{REMOTE}{IN_RELEASE}")).await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: downloads and signs all of Debian 12 for amd64"]
async fn the_real_index_of_debian_is_verified_and_signed() {
    let Some(shell) = Shell::with(&["apt-get", "gpg"]) else {
        return;
    };
    let components = ["main", "contrib", "non-free", "non-free-firmware"];
    let mut paths = components
        .map(|it| format!("{it}/binary-amd64/Packages.xz"))
        .to_vec();
    paths.push("InRelease".to_owned());
    let script = format!(
        "cp /etc/apt/trusted.gpg.d/debian-archive-bookworm-automatic.asc key\n\
         for path in {}; do mkdir -p $(dirname $path); /usr/lib/apt/apt-helper download-file \
         http://deb.debian.org/debian/dists/bookworm/$path $PWD/$path; done",
        paths.join(" ")
    );
    if !shell.download(PublicRegistry::DEBIAN, &script).await {
        return;
    }
    let upstream = StaticUpstream::start().await;
    for path in &paths {
        upstream.put(&format!("/dists/bookworm/{path}"), shell.read(path));
    }
    let h = in_front_of(
        "debian",
        &upstream,
        &String::from_utf8(shell.read("key")).unwrap(),
    )
    .await;
    let (base, mut count) = (format!("{ALL}/arch/amd64"), 0);
    for architecture in ["all", "amd64"] {
        let path = format!("bookworm/main/binary-{architecture}/Packages");
        count += index(&h, &base, &path).await.len();
    }
    let expected = shell
        .run(&format!("xzcat {} | grep -c '^Package: '", paths[0]))
        .await;
    assert_eq!(count.to_string(), expected.trim());
}
