//! `devflow/registry-publish` against the real registries.

use std::io::{Cursor, Write};

use ci_testkit::{Harness, create_repository};
use platform_testkit::api::{call, request};

use crate::support::{Job, Pairs, assert_contains, is_installed, start};

const PUBLISH: &str = "devflow/registry-publish";
const WRITER: &str = "permissions: {packages: write}";

fn zip(name: &str, content: &str) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    zip.start_file(name, zip::write::SimpleFileOptions::default())
        .unwrap();
    zip.write_all(content.as_bytes()).unwrap();
    zip.finish().unwrap().into_inner()
}

/// Writes the sources of `demo` for npm and cargo, and its wheel.
fn write_project(job: &Job, version: &str) {
    job.write(
        "package.json",
        format!(r#"{{"name": "@alice/demo", "version": "{version}"}}"#),
    );
    job.write(
        "Cargo.toml",
        format!("[package]\nname = 'demo'\nversion = '{version}'\nedition = '2021'\n"),
    );
    job.write("src/lib.rs", "");
    let metadata = format!("Metadata-Version: 2.1\nName: My_Demo\nVersion: {version}\n");
    job.write(
        &format!("dist/My_Demo-{version}-py3-none-any.whl"),
        zip(&format!("My_Demo-{version}.dist-info/METADATA"), &metadata),
    );
}

/// Returns a package's versions, with the repository that it is linked to.
async fn versions(h: &Harness, package: &str) -> Vec<String> {
    let response = h
        .forge
        .send(request("alice", &format!("GET /packages/alice/{package}")))
        .await
        .json();
    let describe = |it: &serde_json::Value| {
        format!("{} {}", it["version"], it["repository"]["name"]).replace('"', "")
    };
    response
        .as_array()
        .into_iter()
        .flatten()
        .map(describe)
        .collect()
}

#[tokio::test]
async fn a_job_publishes_only_with_the_permission_and_only_its_own_packages() {
    let mut h = start("").await;
    let (reader, writer) = (Job::start(&h, "").await, Job::start(&h, WRITER).await);
    h.repository = create_repository(&h.forge, &h.alice, "other", true).await;
    let other = Job::start(&h, WRITER).await;
    for (job, version) in [(&reader, "1.0.0"), (&writer, "1.0.0"), (&other, "2.0.0")] {
        write_project(job, version);
    }
    for (kind, name) in [
        ("pypi", "my-demo"),
        ("cargo", "demo"),
        ("npm", "@alice%2Fdemo"),
    ] {
        if kind == "npm" && !is_installed("npm") {
            continue;
        }
        let (package, inputs) = (format!("{kind}/{name}"), [("type", kind)]);
        assert_contains(
            &reader.uses(PUBLISH, &inputs).await.unwrap_err(),
            "packages: write",
        );
        let error = writer
            .uses(PUBLISH, &[("type", kind), ("access", "internal")])
            .await
            .unwrap_err();
        assert_contains(&error, "would be private, not internal");
        assert_eq!(versions(&h, &package).await, [""; 0]);

        writer
            .uses(PUBLISH, &[("type", kind), ("access", "private")])
            .await
            .unwrap();
        assert_contains(
            &other.uses(PUBLISH, &inputs).await.unwrap_err(),
            "must be linked to this repository",
        );
        assert_eq!(versions(&h, &package).await, ["1.0.0 app"]);
        for (job, status) in [(&reader, 200), (&other, 404)] {
            let read = request("", &format!("GET /packages/alice/{package}")).token(&job.token);
            assert_eq!(h.forge.send(read).await.status, status, "{package}");
        }
    }
    assert_contains(
        &writer
            .uses(PUBLISH, &[("type", "pypi"), ("access", "public")])
            .await
            .unwrap_err(),
        "Nothing was published",
    );
    if is_installed("npm") {
        writer.write("ui/package.json", r#"{"name": "ui", "version": "1.0.0"}"#);
        writer
            .uses(
                PUBLISH,
                &[
                    ("type", "npm"),
                    ("path", "ui"),
                    ("access", "public"),
                    ("tag", "next"),
                ],
            )
            .await
            .unwrap();
        assert_eq!(
            h.forge.get("/api/packages/alice/npm/ui").await.json()["dist-tags"]["next"],
            "1.0.0"
        );
        writer.write(
            "package.json",
            format!(
                r#"{{"name": "x", "publishConfig": {{"registry": "http://{}"}}}}"#,
                h.forge.address
            ),
        );
        assert_contains(
            &writer.uses(PUBLISH, &[("type", "npm")]).await.unwrap_err(),
            "publishConfig.registry",
        );
    }
}

/// The type, its builder, a script that builds the package `demo-2d`, and more inputs.
const BUILDS: [(&str, &str, &str, Pairs<'static>); 5] = [
    (
        "pypi",
        "tar",
        r"mkdir demo_2d-1.0; printf 'Metadata-Version: 2.1\nName: demo-2d\nVersion: 1.0\n' >demo_2d-1.0/PKG-INFO
        tar czf demo_2d-1.0.tar.gz demo_2d-1.0",
        &[("path", "*.tar.gz")],
    ),
    (
        "helm",
        "tar",
        r"mkdir demo-2d; printf 'apiVersion: v2\nname: demo-2d\nversion: 1.0.0\n' >demo-2d/Chart.yaml
        tar czf demo-2d-1.0.0.tgz demo-2d",
        &[],
    ),
    (
        "rubygems",
        "gem",
        r#"echo 'Gem::Specification.new("demo-2d", "1.0.0") { |s| s.summary = "x"; s.authors = ["a"]; s.files = ["d.gemspec"] }' >d.gemspec
        gem build d.gemspec"#,
        &[],
    ),
    (
        "debian",
        "dpkg-deb",
        r"mkdir -m 755 -p deb/DEBIAN; printf 'Package: demo-2d\nVersion: 1.0\nArchitecture: all\n' >deb/DEBIAN/control
        dpkg-deb -b deb .",
        &[("suite", "testing")],
    ),
    (
        "rpm",
        "rpmbuild",
        r"printf 'Name: demo-2d\nVersion: 1.0\nRelease: 1\nSummary: x\nLicense: MIT\nBuildArch: noarch\n%%description\n%%files\n' >d.spec
        rpmbuild -bb d.spec",
        &[("path", "rpms"), ("group", "rocky/9")],
    ),
];

#[tokio::test]
async fn built_files_are_uploaded_and_bad_input_is_refused() {
    let mut h = start("").await;
    h.repository = create_repository(&h.forge, &h.alice, "open", false).await;
    let job = Job::start(&h, WRITER).await;
    let publish = async |kind: &str, name: &str, inputs: Pairs<'_>| {
        job.uses(
            PUBLISH,
            &[&[("type", kind), ("access", "public")], inputs].concat(),
        )
        .await
        .unwrap();
        call(
            &h.forge,
            "",
            &format!("GET /packages/alice/{kind}/{name}"),
            200,
        )
        .await;
    };
    job.write("../.rpmmacros", format!("%_rpmdir {}/rpms\n%_build_name_fmt %%{{NAME}}-%%{{VERSION}}-%%{{RELEASE}}.%%{{ARCH}}.rpm\n", job.workspace.display()));
    for (kind, _, script, inputs) in BUILDS.into_iter().filter(|build| is_installed(build.1)) {
        job.shell(script).await;
        publish(kind, "demo-2d", inputs).await;
    }
    let nuspec = "<package><metadata><id>Demo.Lib</id><version>1.0.0</version><authors>a</authors><description>x</description></metadata></package>";
    job.write("Demo.Lib.1.0.0.nupkg", zip("Demo.Lib.nuspec", nuspec));
    publish("nuget", "Demo.Lib", &[]).await;
    let pom = "<project><groupId>org.example</groupId><artifactId>demo</artifactId><version>1.0</version></project>";
    for (file, content) in [
        ("1.0/demo-1.0.pom", pom),
        ("1.0/demo-1.0.pom.sha1", ""),
        ("maven-metadata.xml", ""),
    ] {
        job.write(&format!("dist/org/example/demo/{file}"), content);
    }
    publish("maven", "org.example:demo", &[]).await;

    job.write("../Outside.1.0.0.nupkg", "");
    job.shell("mkdir links; ln -s ../../Outside.1.0.0.nupkg links")
        .await;
    let cases: [(Pairs<'_>, &str); 7] = [
        (&[("type", "go")], "must be one of cargo, debian"),
        (&[("type", "helm"), ("tag", "x")], "helm has no input 'tag'"),
        (
            &[("type", "helm"), ("access", "open")],
            "must be public, internal or private",
        ),
        (&[("type", "nuget"), ("path", "..")], "leads outside"),
        (
            &[("type", "nuget"), ("path", "links")],
            "there is no nuget package",
        ),
        (&[("type", "nuget")], "409"),
        (&[("type", "cargo")], "Cargo.toml"),
    ];
    for (inputs, expected) in cases {
        assert_contains(&job.uses(PUBLISH, inputs).await.unwrap_err(), expected);
    }
}
