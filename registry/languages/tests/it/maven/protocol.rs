//! Maven's own features: version order, checksums, snapshots, plugins and POMs.

use std::time::Duration;

use platform_testkit::Request;
use proptest::prelude::{prop_assert, proptest};
use registry_protocol::Format;
use registry_testkit::harness::archive::{zip, zip_bomb};
use registry_testkit::harness::{Harness, expect};
use serde_json::{Value, json};

use super::{BASE, deploy, plugin_jar, put, sha1, texts};

fn format() -> &'static dyn Format {
    *crate::registry_languages::ALL
        .iter()
        .find(|it| it.name() == "maven")
        .unwrap()
}

fn at(path: &str) -> String {
    format!("{BASE}/org/example/{path}")
}

#[test]
fn versions_are_in_mavens_order() {
    const ASCENDING: &str = "0.9 1-alpha 1.0a1-SNAPSHOT 1.0-alpha-1 1-alpha2 1-alpha-10 1.0-b2 1-beta3 1.0.0-M1 1.0.0.RC1 \
        1-cr2 1.0-SNAPSHOT 1.0.0.Final 1-sp 1-sp2 1-abc 1.0-jre 1-1-SNAPSHOT 1-1 1-2 1.0.1 1.1 1.9 1.10 2 \
        20030203.000550 99999999999999999999999";
    let versions = Vec::from_iter(ASCENDING.split_whitespace());
    for (at, lower) in versions.iter().enumerate() {
        for higher in &versions[at + 1..] {
            assert!(
                format().compare_versions(lower, higher).is_lt(),
                "{lower} < {higher}"
            );
        }
    }
    let previews = [
        "1-SNAPSHOT",
        "1.0-M1",
        "1.0.RC1",
        "1.0",
        "33.0-jre",
        "1.0.Final",
    ]
    .map(|it| format().is_prerelease(it));
    assert_eq!(previews, [true, true, true, false, false, false]);
}

proptest! {
    #[test]
    fn the_version_order_is_total(versions in proptest::array::uniform3("([01.é-]|a|rc|sp|ga){0,6}")) {
        let is_below = |a: usize, b: usize| format().compare_versions(&versions[a], &versions[b]).is_lt();
        prop_assert!(!(is_below(0, 1) && is_below(1, 2)) || is_below(0, 2));
        prop_assert!((is_below(0, 1) != is_below(1, 0)) == (versions[0] != versions[1]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_release_takes_more_files_but_none_is_overwritten() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    for suffix in [".jar", "-sources.jar", ".jar.asc", ".module", "-bin.tar.gz"] {
        let path = format!("lib/1.0/lib-1.0{suffix}");
        deploy(&h, &path, suffix).await;
        h.assert_refused(put(&at(&path), "other"), 409, "already exists")
            .await;
        expect(200, h.send(put(&at(&path), suffix)).await);
        let response = expect(200, h.get(&at(&path)).await);
        assert_eq!(response.text(), suffix);
        assert_eq!(response.header("x-checksum-sha1"), Some(&*sha1(suffix)));
    }
    deploy(&h, "tool_2.12_1.0/3/tool-3.jar", "an sbt plugin").await;
    h.server.registry.flush_downloads().await;
    assert_eq!(h.count("registry_versions WHERE downloads = 1").await, 1);
    let head = expect(
        200,
        h.send(Request::new("HEAD", &at("lib/1.0/lib-1.0.jar")))
            .await,
    );
    assert_eq!(head.header("content-length"), Some("4"));
    for path in [
        "lib/1.0/lib-1.0.pom",
        "lib/2.0/lib-2.0.jar",
        "lib/1.0",
        "lib/1.0/lib-1.0.pom.sha1",
    ] {
        expect(404, h.get(&at(path)).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn checksums_are_computed_and_uploaded_ones_are_verified() {
    let (h, jar) = (
        Harness::start(crate::registry_languages::ALL).await,
        at("lib/1.0/lib-1.0.jar"),
    );
    h.assert_refused(
        put(&format!("{jar}.sha1"), sha1("abc")),
        404,
        "before its checksum",
    )
    .await;
    deploy(&h, "lib/1.0/lib-1.0.jar", "abc").await;
    for (extension, start, length) in [
        ("md5", "90015098", 32),
        ("sha1", "a9993e36", 40),
        ("sha256", "ba7816bf", 64),
        ("sha512", "ddaf35a1", 128),
    ] {
        let path = format!("{jar}.{extension}");
        let hash = expect(200, h.get(&path).await).text();
        assert!(hash.starts_with(start) && hash.len() == length, "{hash}");
        for saved in [
            hash.clone(),
            format!("\u{feff}{}  lib-1.0.jar\r\n", hash.to_uppercase()),
            format!("HASH(lib-1.0.jar)= {hash}\n"),
        ] {
            expect(200, h.send(put(&path, saved)).await);
        }
        h.assert_refused(put(&path, "0".repeat(length)), 400, "was announced")
            .await;
        h.assert_refused(put(&path, ""), 400, "has no hash").await;
        expect(403, h.forge.send(put(&path, hash).by("bob")).await);
    }
    assert_eq!(h.count("registry_files").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_server_computes_the_metadata_whatever_clients_upload() {
    let (h, path) = (
        Harness::start(crate::registry_languages::ALL).await,
        at("lib/maven-metadata.xml"),
    );
    for version in ["1.10", "2.0-SNAPSHOT", "1.9"] {
        deploy(&h, &format!("lib/{version}/lib-{version}.jar"), version).await;
    }
    let own =
        "<metadata><versioning><versions><version>7</version></versions></versioning></metadata>";
    for path in [path.clone(), at("lib/2.0-SNAPSHOT/maven-metadata.xml")] {
        for (path, content) in [
            (path.clone(), own.to_owned()),
            (format!("{path}.sha1"), sha1(own)),
        ] {
            expect(200, h.send(put(&path, content.clone())).await);
            expect(
                403,
                h.forge.send(put(&path, content.clone()).by("bob")).await,
            );
            expect(401, h.forge.send(put(&path, content)).await);
        }
        assert_eq!(
            h.get(&format!("{path}.sha1")).await.text(),
            sha1(h.get(&path).await.body)
        );
    }
    let index = h.get(&path).await;
    assert_eq!(texts(&index, "version"), ["1.9", "1.10", "2.0-SNAPSHOT"]);
    let fields =
        ["groupId", "artifactId", "latest", "release"].map(|name| texts(&index, name).concat());
    assert_eq!(fields, ["org.example", "lib", "2.0-SNAPSHOT", "1.10"]);
    assert_eq!(texts(&index, "lastUpdated")[0].len(), 14);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_names_its_current_files() {
    let (h, clock) = Harness::start_with_manual_clock(crate::registry_languages::ALL).await;
    let file = |rest: &str| format!("lib/1.0-SNAPSHOT/lib-1.0-{rest}");
    for rest in [
        "20260102.030405-10.jar",
        "20260101.000000-9.jar",
        "20260101.000000-9-sources.jar",
    ] {
        deploy(&h, &file(rest), rest).await;
    }
    h.assert_refused(
        put(&at(&file("20260101.000000-9.jar")), "other"),
        409,
        "already exists",
    )
    .await;
    let (path, plain) = (
        at("lib/1.0-SNAPSHOT/maven-metadata.xml"),
        at(&file("SNAPSHOT.jar")),
    );
    let index = h.get(&path).await;
    let fields = ["timestamp", "buildNumber", "classifier", "value"]
        .map(|name| texts(&index, name).join(" "));
    assert_eq!(
        fields,
        [
            "20260102.030405",
            "10",
            "sources",
            "1.0-20260102.030405-10 1.0-20260101.000000-9"
        ]
    );
    assert_eq!(h.get(&plain).await.text(), "20260102.030405-10.jar");
    assert_eq!(
        h.get(&at(&file("20260101.000000-9.jar"))).await.text(),
        "20260101.000000-9.jar"
    );

    for (rest, content, value) in [
        ("SNAPSHOT.jar", "a", "SNAPSHOT"),
        ("SNAPSHOT.jar", "b", "SNAPSHOT"),
        ("20260103.000000-11.jar", "c", "20260103.000000-11"),
    ] {
        clock.advance(Duration::from_secs(1));
        deploy(&h, &file(rest), content).await;
        assert_eq!(h.get(&plain).await.text(), content);
        assert_eq!(h.get(&format!("{plain}.sha1")).await.text(), sha1(content));
        assert_eq!(
            texts(&h.get(&path).await, "value")[0],
            format!("1.0-{value}")
        );
    }
    expect(
        200,
        h.manage(
            "PATCH",
            ("maven", "org.example:lib"),
            "/-/settings",
            json!({"visibility": "public"}),
        )
        .await,
    );
    assert_eq!(
        h.forge.get(&plain).await.header("cache-control"),
        Some("private, no-cache")
    );
    expect(404, h.get(&at("lib/2.0-SNAPSHOT/maven-metadata.xml")).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_lists_the_plugins_that_the_viewer_sees() {
    let (h, path) = (
        Harness::start(crate::registry_languages::ALL).await,
        at("tools/maven-metadata.xml"),
    );
    deploy(&h, "tools/secret/1/secret-1.jar", plugin_jar("hush")).await;
    h.publish_publicly().await;
    deploy(&h, "tools/open/1/open-1.jar", plugin_jar("old")).await;
    deploy(&h, "tools/open/2/open-2.jar", plugin_jar("new")).await;
    deploy(&h, "tools/library/1/library-1.jar", zip(&[("a", b"a")])).await;
    deploy(&h, "tools/more/deep/1/deep-1.jar", plugin_jar("deep")).await;
    let index = h.get(&path).await;
    assert_eq!(texts(&index, "prefix"), ["new", "hush"]);
    assert_eq!(texts(&index, "artifactId"), ["open", "secret"]);
    assert_eq!(texts(&index, "name")[0], "A & B");
    assert_eq!(
        h.get(&format!("{path}.sha1")).await.text(),
        sha1(index.body)
    );

    deploy(
        &h,
        "tools/5/tools-5.jar",
        "the same directory is also an artifact's",
    )
    .await;
    assert_eq!(texts(&h.get(&path).await, "prefix").len(), 2);
    let both = h.forge.get(&path).await;
    assert_eq!(
        [texts(&both, "version"), texts(&both, "prefix")].concat(),
        ["5", "new"]
    );
    for (name, status) in [("open", 200), ("library", 403)] {
        let scope = format!("package-only:maven/alice/org.example.tools:{name}");
        let token = h.forge.token(&h.alice, &["write:package", &scope]).await;
        expect(
            status,
            h.forge.send(put(&path, "<metadata/>").token(&token)).await,
        );
    }
}

async fn details(h: &Harness) -> Vec<Value> {
    let query = platform_db::sql!("SELECT details FROM registry_details");
    let rows: Vec<String> = h.forge.forge.db.fetch_all(query).await.unwrap();
    rows.iter()
        .map(|row| serde_json::from_str(row).unwrap())
        .collect()
}

fn full_pom() -> String {
    let dependency = |name: &str, rest: &str| {
        format!(
            "<dependency><groupId>${{project.groupId}}</groupId><artifactId>{name}</artifactId>{rest}</dependency>"
        )
    };
    let managed = dependency("bom", "<version>3</version><scope>import</scope>")
        + &dependency("managed", "<version>4</version><scope>test</scope>");
    let direct = [
        dependency("sibling", "<version>${project.version}</version>"),
        dependency("managed", ""),
        dependency(
            "nested",
            "<version>${unknown}-${a}</version><optional>true</optional>",
        ),
        dependency("cycle", "<version>${loop}</version>"),
    ];
    format!(
        "<project xmlns='http://maven.apache.org/POM/4.0.0'>
        <parent><groupId>org.example</groupId><artifactId>parent</artifactId><version>1.0</version></parent>
        <artifactId><!-- comment -->lib</artifactId><description>The\n   ${{project.artifactId}}</description>
        <url>https://example.org</url><scm><connection>scm:git:https://example.org/lib.git</connection></scm>
        <licenses><license><name>MIT</name></license></licenses><developers><developer><name>alice</name></developer></developers>
        <properties><a>${{b}}.1</a><b>2</b><loop>${{loop}}</loop></properties>
        <dependencyManagement><dependencies>{managed}</dependencies></dependencyManagement>
        <dependencies>{}</dependencies></project>",
        direct.concat()
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn details_and_dependencies_come_from_the_pom() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    deploy(&h, "lib/1.0/lib-1.0.jar", "the jar comes first").await;
    deploy(&h, "lib/1.0/lib-1.0.pom", full_pom()).await;
    let details = &details(&h).await[0];
    let fields = [
        "description",
        "homepage",
        "repository_url",
        "license",
        "authors",
    ]
    .map(|it| &details[it]);
    assert_eq!(
        json!(fields),
        json!([
            "The lib",
            "https://example.org",
            "https://example.org/lib.git",
            "MIT",
            ["alice"]
        ])
    );
    let listed = h
        .manage(
            "GET",
            ("maven", "org.example:lib"),
            "/1.0/dependencies",
            Value::Null,
        )
        .await
        .json();
    let line = |it: &Value| {
        ["kind", "name", "requirement"]
            .map(|field| it[field].as_str().unwrap())
            .join(" ")
    };
    assert_eq!(
        Vec::from_iter(listed.as_array().unwrap().iter().map(line)),
        [
            "parent org.example:parent 1.0",
            "import org.example:bom 3",
            "compile org.example:sibling 1.0",
            "test org.example:managed 4",
            "optional org.example:nested ${unknown}-2.1",
            "compile org.example:cycle ${loop}",
        ]
    );
}

fn pom(start: &str, version: &str, name: &str) -> String {
    format!(
        "{start}<project>\n<groupId>org.example</groupId><artifactId>lib</artifactId>\n<version>{version}</version><name>{name}</name></project>\n"
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn poms_are_read_as_people_save_them() {
    const NAME: &str = "Smørrebrød &amp; café";
    let declared = |encoding: &str| {
        pom(
            &format!("<?xml version='1.0' encoding='{encoding}'?>"),
            "${revision}",
            NAME,
        )
    };
    let latin_1 = |text: String| Vec::from_iter(text.chars().map(|c| c as u8));
    let variants = [
        pom("\u{feff}", "0", NAME)
            .replace('\n', "\r\n")
            .into_bytes(),
        latin_1(declared("ISO-8859-1")),
        latin_1(declared("UTF-8")),
        format!("\u{feff}{}", declared("UTF-16"))
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect(),
        pom("\n", " 4 ", "Sm&oslash;rrebr&#248;d &amp; caf&eacute;").into_bytes(),
        pom(
            "<!DOCTYPE xml>\n<!-- &hellip; -->",
            "5",
            "<![CDATA[Smørrebrød & café]]>",
        )
        .into_bytes(),
    ];
    let (h, count) = (
        Harness::start(crate::registry_languages::ALL).await,
        variants.len(),
    );
    for (version, bytes) in variants.into_iter().enumerate() {
        let path = format!("lib/{version}/lib-{version}.pom");
        deploy(&h, &path, bytes.clone()).await;
        assert_eq!(h.get(&at(&path)).await.body, bytes);
    }
    let descriptions = Vec::from_iter(details(&h).await.iter().map(|it| it["description"].clone()));
    assert_eq!(descriptions, vec![json!("Smørrebrød & café"); count]);
    deploy(&h, "lib/9/lib-9.pom", pom("", "9", "unknown &hellip;")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_jar_entry_with_every_mode_bit_set_is_not_a_link() {
    let mut jar = zip(&[("META-INF/maven/", b"")]);
    let entry = jar.windows(4).position(|it| it == b"PK\x01\x02").unwrap();
    jar[entry + 40..entry + 42].fill(0xff);
    deploy(
        &Harness::start(crate::registry_languages::ALL).await,
        "lib/1/lib-1.jar",
        jar,
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_input_is_refused() {
    let (h, jar, pom_path) = (
        Harness::start(crate::registry_languages::ALL).await,
        "lib/1/lib-1.jar",
        "lib/1/lib-1.pom",
    );
    let bomb = "<!DOCTYPE project [<!ENTITY a 'aaaa'><!ENTITY b '&a;&a;&a;'>]>";
    let cases: [(&str, Vec<u8>, u16, &str); 14] = [
        (
            jar,
            zip(&[("../a.class", b"")]),
            400,
            "leaves its directory",
        ),
        (jar, zip(&[("a -> /etc/passwd", b"")]), 400, "is a link"),
        (jar, zip_bomb("a.class"), 413, "larger than the limit"),
        (
            jar,
            b"PK\x03\x04 cut short".to_vec(),
            400,
            "not a valid zip",
        ),
        (
            pom_path,
            pom("", "2", "").into(),
            400,
            "the POM's version is \"2\"",
        ),
        (
            "other/1/other-1.pom",
            pom("", "1", "").into(),
            400,
            "the POM's artifactId",
        ),
        (pom_path, pom(bomb, "1", "&b;").into(), 400, "not valid XML"),
        (pom_path, "<a>".repeat(100).into(), 400, "nested"),
        (pom_path, "<html/>".into(), 400, "no project element"),
        (
            "lib/1/..%2Flib-1.jar",
            vec![],
            400,
            "not valid in a Maven path",
        ),
        (
            "lib/%2E%2E/lib-1.jar",
            vec![],
            400,
            "not valid in a Maven path",
        ),
        ("a:b/1/a:b-1.jar", vec![], 400, "not valid in a Maven path"),
        ("a.b/lib/1/lib-1.jar", vec![], 400, "the path must be"),
        (
            "lib/maven-metadata.xml.asc",
            vec![],
            400,
            "the path must be",
        ),
    ];
    for (path, content, status, cause) in cases {
        h.assert_refused(put(&at(path), content), status, cause)
            .await;
    }
    deploy(&h, jar, "content").await;
    h.assert_refused(put(&at("Lib/2/Lib-2.jar"), "content"), 409, "differs only")
        .await;
}
