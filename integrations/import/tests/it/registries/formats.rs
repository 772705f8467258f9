//! The layouts in which Nexus and Artifactory store each format.

use platform_testkit::api;
use registry_testkit::harness::archive::{gzip, tar_gz, zip};
use serde_json::json;

use super::fake::{Files, Server};
use super::{IMPORTS, request};
use crate::integrations_import::{World, fields, samples};

const CRATE_ENTRY: &str = r#"{"name": "demo", "vers": "1.0.0", "deps": [], "yanked": true}"#;

fn crate_file() -> Vec<u8> {
    tar_gz(&[(
        "demo-1.0.0/Cargo.toml",
        b"[package]\nname = \"demo\"\nversion = \"1.0.0\"\n",
    )])
}

fn deb() -> Vec<u8> {
    let control =
        b"Package: demo\nVersion: 1.0\nArchitecture: amd64\nMaintainer: acme\nDescription: demo\n";
    let mut archive = b"!<arch>\n".to_vec();
    for (name, content) in [
        ("debian-binary", b"2.0\n".to_vec()),
        ("control.tar.gz", tar_gz(&[("control", control)])),
        ("data.tar.gz", tar_gz(&[])),
    ] {
        archive.extend(
            format!(
                "{name:<16}{0:<12}{0:<6}{0:<6}100644  {1:<10}`\n",
                0,
                content.len()
            )
            .bytes(),
        );
        archive.extend(content);
        archive.resize(archive.len().next_multiple_of(2), b'\n');
    }
    archive
}

async fn assert_served(world: &World, expected: &[(&str, &str)]) {
    for (path, content) in expected {
        let text = world.package_text(path).await;
        assert!(
            text.starts_with("200") && text.contains(content),
            "{path}: {text}"
        );
    }
}

fn nexus_files() -> Files {
    vec![
        ("maven2/org/acme/lib/1.0/lib-1.0.pom", samples::pom()),
        ("maven2/org/acme/lib/1.0/lib-1.0.pom.sha1", Vec::new()),
        (
            "maven2/org/acme/lib/2-SNAPSHOT/lib-2-20200101.100000-7.jar",
            samples::jar(),
        ),
        ("maven2/org/acme/lib/maven-metadata.xml", Vec::new()),
        ("npm/@acme/web", Vec::new()),
        (
            "npm/@acme/web/-/web-1.0.0.tgz",
            samples::npm("@acme/web", "1.0.0"),
        ),
        ("pypi/packages/tool/1.0/tool-1.0.tar.gz", samples::sdist()),
        ("pypi/simple/tool/", Vec::new()),
        ("nuget/Acme.Lib/1.0.0", samples::nupkg()),
        ("rubygems/gems/jewel-1.0.0.gem", samples::gem()),
        (
            "rubygems/quick/Marshal.4.8/jewel-1.0.0.gemspec.rz",
            Vec::new(),
        ),
        ("helm/chart-1.0.0.tgz", samples::chart()),
        ("apt/pool/d/demo/demo_1.0_amd64.deb", deb()),
        ("cargo/crates/demo/1.0.0/download", crate_file()),
        ("cargo/de/mo/demo", CRATE_ENTRY.into()),
    ]
}

#[tokio::test]
async fn nexus_formats_are_copied_without_their_indexes() {
    let (world, server) = (World::start().await, Server::start().await);
    let files = nexus_files();
    server.nexus(&files, &[("docker", "hosted")]);
    let packument =
        json!({"dist-tags": {"next": "1.0.0"}, "versions": {"1.0.0": {"deprecated": "use app"}}});
    server.json("/nexus/repository/npm/@acme%2Fweb", packument);
    server.json(
        "/nexus/service/rest/v1/repositories/apt/hosted/apt",
        json!({"apt": {"distribution": "noble"}}),
    );
    let (docker, link) = (
        "/nexus/repository/docker/v2",
        "</v2/_catalog?last=a>; rel=\"next\"",
    );
    server.put(
        &format!("{docker}/_catalog?n=100"),
        200,
        &[("link", link)],
        r#"{"repositories": []}"#,
    );
    server.json(
        &format!("{docker}/_catalog?last=a"),
        json!({"repositories": ["app"]}),
    );
    server.image(&format!("{docker}/app"));

    let request = request(&server, "nexus", "/nexus");
    let report = world.import_registry(&request).await;
    assert_eq!(world.items(&report, "left_out", "/name /reason").await, "");
    let expected = [
        (
            "maven/org/acme/lib/2-SNAPSHOT/maven-metadata.xml",
            "<buildNumber>7<",
        ),
        ("npm/@acme%2Fweb", "use app"),
        ("npm/@acme%2Fweb", "\"next\":\"1.0.0\""),
        ("npm/@acme%2Fweb", "2020-01-01T10:00:00"),
        ("pypi/simple/tool/", "tool-1.0.tar.gz"),
        ("nuget/package/acme.lib/index.json", "1.0.0"),
        ("rubygems/info/jewel", "1.0.0"),
        ("helm/index.yaml", "chart-1.0.0.tgz"),
        ("debian/pool/noble/main/demo_1.0_amd64.deb", "!<arch>"),
        ("cargo/de/mo/demo", "\"yanked\":true"),
    ];
    assert_served(&world, &expected).await;
    assert_eq!(
        world.fetch("alice", "/v2/alice/app/manifests/v1").await.1,
        samples::image().index
    );

    // As after a crash between a publish and its record, everything is sent again.
    api::call(
        &world.forge,
        "alice",
        &format!("DELETE {IMPORTS}/{}", report["id"]),
        204,
    )
    .await;
    let report = world.import_registry(&request).await;
    assert_eq!(world.items(&report, "left_out", "/name /reason").await, "");
    assert_eq!(
        fields(&report, "/complete /counts/maven/unchanged"),
        "true 2"
    );
}

#[tokio::test]
async fn a_snapshot_resolves_to_the_build_that_its_source_served() {
    let (world, server) = (World::start().await, Server::start().await);
    let metadata = "<metadata><versioning><snapshot><timestamp>20191201.100000</timestamp>\
         <buildNumber>1</buildNumber></snapshot></versioning></metadata>";
    // Build 2 is later by its number and its time, but its deployment did not finish.
    let files = vec![
        (
            "maven2/org/lib/2-SNAPSHOT/maven-metadata.xml",
            metadata.into(),
        ),
        (
            "maven2/org/lib/2-SNAPSHOT/lib-2-20191201.100000-1.zip",
            b"served".to_vec(),
        ),
        (
            "maven2/org/lib/2-SNAPSHOT/lib-2-20191224.100000-2.zip",
            b"unfinished".to_vec(),
        ),
    ];
    server.nexus(&files, &[]);
    let report = world
        .import_registry(&request(&server, "nexus", "/nexus"))
        .await;
    assert_eq!(world.items(&report, "left_out", "/name /reason").await, "");
    let expected = [
        (
            "maven/org/lib/2-SNAPSHOT/maven-metadata.xml",
            "<buildNumber>1<",
        ),
        ("maven/org/lib/2-SNAPSHOT/lib-2-SNAPSHOT.zip", "served"),
    ];
    assert_served(&world, &expected).await;
}

fn artifactory_files() -> Files {
    vec![
        ("gradle/org/acme/lib/1.0/lib-1.0.jar", samples::jar()),
        ("npm/.npm/@acme/web/package.json", Vec::new()),
        (
            "npm/@acme/web/-/@acme/web-1.0.0.tgz",
            samples::npm("@acme/web", "1.0.0"),
        ),
        (
            "conan/_/demo/1.0/_/r1/export/conanmanifest.txt",
            b"1\n".to_vec(),
        ),
        (
            "conan/_/demo/1.0/_/r1/package/a1/b1/conanmanifest.txt",
            b"1\n".to_vec(),
        ),
        (
            "conan/_/demo/1.0/_/r1/package/a1/b1/conan_package.tgz",
            tar_gz(&[("a", b"a")]),
        ),
        ("debian/pool/demo.deb", deb()),
        ("debian/pool/unplaced.deb", deb()),
        ("cargo/crates/demo/demo-1.0.0.crate", crate_file()),
        ("generic/.config/a b.txt", b"text".to_vec()),
        (
            "go/example.org/m/@v/v1.0.0.zip",
            zip(&[("example.org/m@v1.0.0/go.mod", b"module example.org/m\n")]),
        ),
        (
            "composer/lib.zip",
            zip(&[("composer.json", br#"{"name": "acme/lib"}"#)]),
        ),
        (
            "cran/src/contrib/demo_1.0.tar.gz",
            tar_gz(&[("demo/DESCRIPTION", b"Package: demo\nVersion: 1.0\n")]),
        ),
        (
            "pub/demo/demo-1.0.0.tar.gz",
            tar_gz(&[("pubspec.yaml", b"name: demo\nversion: 1.0.0\n")]),
        ),
        ("terraform/acme/net/aws/1.0.0.zip", zip(&[("main.tf", b"")])),
        (
            "terraform/acme/dns/1.0.0/terraform-provider-dns_1.0.0_linux_amd64.zip",
            zip(&[("terraform-provider-dns_v1.0.0", b"x")]),
        ),
        (
            "vagrant/base.box",
            tar_gz(&[("metadata.json", br#"{"provider": "libvirt"}"#)]),
        ),
    ]
}

#[tokio::test]
async fn artifactory_formats_are_placed_by_their_paths_and_properties() {
    let (world, server) = (World::start().await, Server::start().await);
    let files = artifactory_files();
    server.artifactory(&files);
    server.json(
        "/artifactory/api/npm/npm/@acme%2Fweb",
        json!({"versions": {}}),
    );
    server.put(
        "/artifactory/api/cargo/cargo/index/de/mo/demo",
        200,
        &[],
        CRATE_ENTRY,
    );
    for (path, properties) in [
        (
            "debian/pool/demo.deb",
            json!({"deb.distribution": ["jammy", "noble"], "deb.component": ["main"]}),
        ),
        ("composer/lib.zip", json!({"composer.version": ["1.2.0"]})),
        (
            "vagrant/base.box",
            json!({"box_name": ["base"], "box_version": ["1.0.0"], "box_provider": ["libvirt"]}),
        ),
    ] {
        server.json(
            &format!("/artifactory/api/storage/{path}?properties"),
            json!({"properties": properties}),
        );
    }
    let report = world
        .import_registry(&request(&server, "artifactory", ""))
        .await;
    assert_eq!(
        world.items(&report, "left_out", "/name /reason").await,
        "debian/pool/unplaced.deb it lacks the property deb.distribution"
    );
    assert_eq!(
        world
            .items(&report, "copied", "/type")
            .await
            .split(',')
            .count(),
        files.len() - 2
    );
    let expected = [
        ("debian/pool/jammy/main/demo_1.0_amd64.deb", "!<arch>"),
        ("debian/pool/noble/main/demo_1.0_amd64.deb", "!<arch>"),
        ("generic/generic/.config/a%20b.txt", "text"),
        ("composer/p2/acme/lib.json", "1.2.0"),
        ("go/example.org/m/@v/list", "v1.0.0"),
    ];
    assert_served(&world, &expected).await;
}

/// Returns a Hex index without a signature, which lists version 2.0.0 of `demo`.
fn hex_index() -> Vec<u8> {
    let field = |tag: u8, value: &[u8]| [&[tag << 3 | 2, value.len() as u8], value].concat();
    let release = [field(1, b"2.0.0"), field(2, &[0; 32]), field(5, &[0; 32])].concat();
    gzip(&field(
        1,
        &[field(1, &release), field(2, b"demo"), field(3, b"acme")].concat(),
    ))
}

#[tokio::test]
async fn a_version_that_only_an_index_lists_is_reported() {
    let (world, server) = (World::start().await, Server::start().await);
    let mut files = artifactory_files();
    files.retain(|it| {
        ["conan/", "terraform/", "vagrant/"]
            .iter()
            .any(|kind| it.0.starts_with(kind))
    });
    let record = json!({"name": "demo", "version": "2.0.0", "build": "0", "build_number": 0, "sha256": "0".repeat(64)});
    files.push((
        "conda/labs/noarch/repodata.json",
        json!({"packages": {"demo-2.0.0-0.tar.bz2": record}})
            .to_string()
            .into(),
    ));
    files.push(("hex/packages/demo", hex_index()));
    server.artifactory(&files);
    server.put(
        "/artifactory/api/hex/hex/packages/demo",
        200,
        &[],
        hex_index(),
    );
    let versions = ["1.0.0", "2.0.0"].map(|it| {
        json!({"version": it, "platforms": [{"os": "linux", "arch": "amd64"}],
        "providers": [{"name": "libvirt", "url": "https://example.org/base.box"}]})
    });
    let properties =
        json!({"box_name": ["base"], "box_version": ["1.0.0"], "box_provider": ["libvirt"]});
    for (path, document) in [
        (
            "storage/vagrant/base.box?properties",
            json!({"properties": properties}),
        ),
        (
            "conan/conan/v2/conans/search?q=%2A",
            json!({"results": ["demo/1.0", "demo/2.0.0"]}),
        ),
        (
            "terraform/v1/modules/terraform__acme/net/aws/versions",
            json!({"modules": [{"versions": versions}]}),
        ),
        (
            "terraform/v1/providers/terraform-rt-ns-acme/dns/versions",
            json!({"versions": versions}),
        ),
        ("vagrant/vagrant/base", json!({"versions": versions})),
    ] {
        server.json(&format!("/artifactory/api/{path}"), document);
    }
    let report = world
        .import_registry(&request(&server, "artifactory", ""))
        .await;
    let left_out = world.items(&report, "left_out", "/name /reason").await;
    for text in ["(1 in all)", "2.0.0 is missing"] {
        assert_eq!(left_out.matches(text).count(), 6, "{left_out}");
    }
}
