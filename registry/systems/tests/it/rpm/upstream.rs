//! Remote and virtual registries in front of a repository in createrepo's shape.

use registry_testkit::harness::archive::gzip;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;

use super::{list, locations};
use crate::registry_systems::distro::{
    ALL, REMOTE, SIGNED_AT, assert_bad_gateway, in_front_of, new_key, sha256,
};

const REPOMD: &str = "/9/os/repodata/repomd.xml";

fn entry(name: &str, path: &str, hash: &str) -> String {
    format!(
        r#"<package type="rpm"><name>{name}</name><arch>x86_64</arch>
  <version epoch="0" ver="1.0" rel="1.el9"/><checksum type="sha256" pkgid="YES">{hash}</checksum>
  <summary>A &amp; B&#33;</summary><description><![CDATA[<b>]]></description><url/>
  <time file="1700000000" build="1600000000"/><size package="3" installed="9" archive="99"/>
  <location href="{path}"/><format><rpm:license>MIT</rpm:license><rpm:requires>
    <rpm:entry name="lib" flags="GE" epoch="1" ver="2" pre="1"/><rpm:entry name="(a &gt; 1 if b)"/>
  </rpm:requires></format></package>"#
    )
}

/// Serves lists under hashed names, and returns a `repomd.xml` for them.
fn serve_lists(upstream: &StaticUpstream, lists: &[(&str, impl AsRef<[u8]>)]) -> String {
    let mut repomd =
        "<?xml version=\"1.0\"?>\n<repomd xmlns=\"http://linux.duke.edu/metadata/repo\">"
            .to_owned();
    for (kind, text) in lists {
        let bytes = gzip(text.as_ref());
        let (hash, path) = (
            sha256(&bytes),
            format!("repodata/{}-{kind}.xml.gz", sha256(&bytes)),
        );
        repomd += &format!(
            "<data type=\"{kind}\"><checksum type=\"sha256\">{hash}</checksum>\
             <open-checksum type=\"sha256\">0</open-checksum><location href=\"{path}\"/></data>"
        );
        upstream.put(&format!("/9/os/{path}"), bytes);
    }
    repomd + "</repomd>"
}

#[tokio::test]
async fn a_virtual_registry_signs_the_verified_entries_of_a_group() {
    let (upstream, key, hash) = (StaticUpstream::start().await, new_key(), sha256("rpm"));
    let entries = [
        entry("libc++", "Packages/l/libc++.rpm", &hash),
        entry("Tool", "Packages/changed.rpm", &sha256("other")),
        entry("tool", "Packages/tool.rpm", &sha256("tool")),
        entry("outside", "../../x.rpm", &sha256("outside")),
        entry("weak", "weak.rpm", &hash[..40]),
        entry("a/b", "a.rpm", &sha256("a")),
    ];
    let primary = format!("<metadata xmlns:rpm=\"x\">{}</metadata>", entries.concat());
    let files = format!(
        "<filelists><package pkgid=\"{hash}\"><file type=\"dir\">/opt</file></package></filelists>"
    );
    let repomd = serve_lists(
        &upstream,
        &[
            ("primary", primary.as_str()),
            ("filelists", files.as_str()),
            ("primary_db", ""),
        ],
    );
    upstream.put(
        &format!("{REPOMD}.asc"),
        key.sign(repomd.as_bytes(), SIGNED_AT).unwrap(),
    );
    upstream.put(REPOMD, repomd.clone());
    for (file, content) in [
        ("l/libc%2B%2B", "rpm"),
        ("changed", "bad"),
        ("tool", "tool"),
    ] {
        upstream.put(&format!("/9/os/Packages/{file}.rpm"), content);
    }
    let h = in_front_of("rpm", &upstream, &key.public_text().unwrap()).await;

    let group = format!("{ALL}/9/os");
    let ours = list(&h, &group, "primary").await;
    for expected in [
        "<summary>A &amp; B!</summary>\n<description>&lt;b&gt;</description>",
        "<time file=\"1700000000\" build=\"1600000000\"/>",
        "<rpm:entry name=\"lib\" flags=\"GE\" epoch=\"1\" ver=\"2\" pre=\"1\"/>",
        "<rpm:entry name=\"(a &gt; 1 if b)\"/>",
    ] {
        assert!(ours.contains(expected), "{expected} in {ours}");
    }
    assert!(
        list(&h, &group, "filelists")
            .await
            .contains("<file type=\"dir\">/opt</file>")
    );
    let paths = Vec::from_iter(locations(&ours).iter().map(|it| format!("{group}/{it}")));
    assert_eq!(paths.len(), 3);
    assert_bad_gateway(&h, &paths[0], "checksum").await;
    assert_eq!(expect(200, h.get(&paths[1]).await).text(), "rpm");
    assert_eq!(expect(200, h.get(&paths[2]).await).text(), "tool");

    assert_eq!(h.get(&format!("{REMOTE}{REPOMD}")).await.text(), repomd);
    let wrong = format!("/9/os/repodata/{hash}-other.xml.gz");
    upstream.put(&wrong, "wrong");
    assert_bad_gateway(&h, &format!("{REMOTE}{wrong}"), "checksum").await;
}

#[tokio::test]
async fn bytes_that_are_not_utf8_are_replaced() {
    let (upstream, key) = (StaticUpstream::start().await, new_key());
    // Some of these characters lie across the blocks in which the list is read.
    let valid = "€".repeat(10_000);
    let entry = entry("old", "old.rpm", &sha256("rpm"));
    let entry = entry.replace("<b>", &valid).replace("MIT", "Andr~");
    let primary = format!("<metadata xmlns:rpm=\"~\">{entry}</metadata>");
    let latin1 = |byte| if byte == b'~' { 0xe9 } else { byte };
    let primary = Vec::from_iter(primary.bytes().map(latin1));
    let repomd = serve_lists(&upstream, &[("primary", primary)]);
    let signature = key.sign(repomd.as_bytes(), SIGNED_AT).unwrap();
    upstream.put(&format!("{REPOMD}.asc"), signature);
    upstream.put(REPOMD, repomd);
    let h = in_front_of("rpm", &upstream, &key.public_text().unwrap()).await;

    let ours = list(&h, &format!("{ALL}/9/os"), "primary").await;
    assert!(
        ours.contains(">Andr\u{fffd}<") && ours.contains(&valid),
        "{ours}"
    );
}

#[tokio::test]
async fn unverified_content_is_never_signed() {
    let (upstream, key, path) = (
        StaticUpstream::start().await,
        new_key(),
        format!("{ALL}{REPOMD}"),
    );
    let h = in_front_of("rpm", &upstream, &key.public_text().unwrap()).await;
    let primary = |text: &str| serve_lists(&upstream, &[("primary", text)]);
    let sign = |text: &str| key.sign(text.as_bytes(), SIGNED_AT).unwrap();
    let signed = |repomd: String, cause| (sign(&repomd), repomd, cause);
    let (good, hash) = (primary("<metadata/>"), sha256(gzip(b"<metadata/>")));
    for (signature, repomd, cause) in [
        (String::new(), good.clone(), "it has no signature"),
        (
            new_key().sign(good.as_bytes(), SIGNED_AT).unwrap(),
            good.clone(),
            "another key",
        ),
        (sign(&good), format!("{good} "), "does not match"),
        signed(good.replacen(&hash, &sha256(""), 1), "checksum"),
        signed(good.replacen(&hash, &hash[..40], 1), "no SHA-256"),
        signed(primary("<metadata><package>"), "not valid XML"),
        signed(
            primary("<!DOCTYPE a [<!ENTITY b 'c'>]><metadata/>"),
            "not valid XML",
        ),
        signed(
            primary(&format!("{}{}", "<a>".repeat(99), "</a>".repeat(99))),
            "not valid XML",
        ),
    ] {
        upstream.put(REPOMD, repomd);
        upstream.put(&format!("{REPOMD}.asc"), signature);
        assert_bad_gateway(&h, &path, cause).await;
    }

    let without_key = in_front_of("rpm", &upstream, "").await;
    assert_bad_gateway(&without_key, &path, "give the remote a signing key").await;
    let file = without_key.get(&format!("{REMOTE}/9/os.repo")).await.text();
    assert!(file.ends_with("\nrepo_gpgcheck=0\ngpgcheck=1\n"), "{file}");
}

#[tokio::test]
async fn a_virtual_registry_lists_the_advisories_of_its_packages() {
    let (upstream, key) = (StaticUpstream::start().await, new_key());
    let entries = ["tool", "denied"].map(|name| entry(name, "a.rpm", &sha256(name)));
    let primary = format!("<metadata xmlns:rpm=\"x\">{}</metadata>", entries.concat());
    let update = |(id, name, version, module): (&str, &str, &str, &str)| {
        format!(
            r#"<update status="final" type="security"><id>{id}</id><title>A &amp; B</title>
  <severity>Important</severity><issued date="2024-01-01 00:00:00"/>
  <references><reference id="CVE-1-1" type="cve"/></references><pkglist><collection><name>9</name>{module}
  <package name="{name}" epoch="0" version="{version}" release="1.el9" arch="x86_64"><filename>a.rpm</filename></package>
  </collection></pkglist></update>"#
        )
    };
    let updates = [
        ("EXACT", "tool", "1.0", ""),
        ("REPLACED", "tool", "0.9", ""),
        ("UNLISTED", "tool", "2.0", ""),
        ("MODULAR", "tool", "1.0", "<module name=\"tool\"/>"),
        ("DENIED", "denied", "1.0", ""),
    ];
    let updates = format!("<updates>{}</updates>", updates.map(update).concat());
    let repomd = serve_lists(&upstream, &[("primary", primary), ("updateinfo", updates)]);
    let signature = key.sign(repomd.as_bytes(), SIGNED_AT).unwrap();
    upstream.put(&format!("{REPOMD}.asc"), signature);
    upstream.put(REPOMD, repomd);
    let rules = VirtualSettings {
        deny: vec!["denied".to_owned()],
        ..VirtualSettings::default()
    };
    let h = Harness::start(crate::registry_systems::ALL).await;
    let key = key.public_text().unwrap();
    (h.virtual_registry_with_key("rpm", &upstream.url, &key, rules)).await;

    let ours = list(&h, &format!("{ALL}/9/os"), "updateinfo").await;
    let document = roxmltree::Document::parse(&ours).unwrap();
    let ids = document.descendants().filter(|it| it.has_tag_name("id"));
    let mut ids = Vec::from_iter(ids.filter_map(|it| it.text()));
    ids.sort_unstable();
    assert_eq!(ids, ["EXACT", "REPLACED"]);
    for expected in [
        r#"<update status="final" type="security">"#,
        "<title>A &amp; B</title>\n<severity>Important</severity>",
        r#"<issued date="2024-01-01 00:00:00"/>"#,
        r#"<reference id="CVE-1-1" type="cve"/>"#,
        r#"<package name="tool" epoch="0" version="0.9" release="1.el9" arch="x86_64">"#,
    ] {
        assert!(ours.contains(expected), "{expected} in {ours}");
    }
}
