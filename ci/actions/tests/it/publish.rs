//! `devflow/registry-publish` against the real registries.

use std::io::{Cursor, Write};

use ci_testkit::{Harness, create_repository};
use platform_testkit::api::{call, request};
use serde_json::json;

use crate::ci_actions::support::{Job, assert_fails, is_installed, start};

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
        format!(r#"{{"name": "@alice/demo", "version": "{version}", "files": ["src"]}}"#),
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
    let mut packages = vec![("pypi", "my-demo"), ("cargo", "demo")];
    if is_installed("npm") {
        packages.push(("npm", "@alice%2Fdemo"));
        let allow = request("alice", "PATCH /packages/alice/-/settings");
        let allow = allow.json(&json!({"allow_public_publish": true}));
        assert_eq!(h.forge.send(allow).await.status, 200);
        writer.write("ui/package.json", r#"{"name": "ui", "version": "1.0.0"}"#);
        let inputs = "type=npm, path=ui, access=public, tag=next";
        writer.publish(inputs).await.unwrap();
        let package = h.forge.get("/api/packages/alice/npm/ui").await.json();
        assert_eq!(package["dist-tags"]["next"], "1.0.0");
        let elsewhere = h.forge.anonymous_url("elsewhere");
        let manifest = json!({"name": "ui", "publishConfig": {"registry": elsewhere}});
        writer.write("ui/package.json", manifest.to_string());
        assert_fails(writer.publish(inputs).await, "publishConfig.registry");
    }
    for (kind, name) in packages {
        let package = format!("{kind}/{name}");
        let with = |access| format!("type={kind}, access={access}");
        assert_fails(reader.publish(&with("")).await, "packages: write");
        let result = writer.publish(&with("internal")).await;
        assert_fails(result, "would be private, not internal");
        assert_eq!(versions(&h, &package).await, [""; 0]);

        writer.publish(&with("private")).await.unwrap();
        assert_fails(other.publish(&with("")).await, "linked to this repository");
        assert_eq!(versions(&h, &package).await, ["1.0.0 app"]);
        for (job, status) in [(&reader, 200), (&other, 404)] {
            let read = request("", &format!("GET /packages/alice/{package}")).token(&job.token);
            assert_eq!(h.forge.send(read).await.status, status, "{package}");
        }
    }
    let result = writer.publish("type=pypi, access=public").await;
    assert_fails(result, "Nothing was published");
}

/// The type, its builder, more inputs, and a script that builds the package `demo-2d`.
const BUILDS: [[&str; 4]; 5] = [
    [
        "pypi",
        "tar",
        "path=*.tar.gz",
        r"mkdir demo_2d-1.0
        printf 'Metadata-Version: 2.1\nName: demo-2d\nVersion: 1.0\n' >demo_2d-1.0/PKG-INFO
        tar czf demo_2d-1.0.tar.gz demo_2d-1.0",
    ],
    [
        "helm",
        "tar",
        "",
        r"mkdir demo-2d
        printf 'apiVersion: v2\nname: demo-2d\nversion: 1.0.0\n' >demo-2d/Chart.yaml
        tar czf demo-2d-1.0.0.tgz demo-2d",
    ],
    [
        "rubygems",
        "gem",
        "",
        r#"echo 'Gem::Specification.new("demo-2d", "1.0.0") { |s|
        s.summary = "x"; s.authors = ["alice"]; s.files = ["d.gemspec"] }' >d.gemspec
        gem build d.gemspec"#,
    ],
    [
        "debian",
        "dpkg-deb",
        "suite=testing",
        r"mkdir -m 755 -p deb/DEBIAN
        printf 'Package: demo-2d\nVersion: 1.0\nArchitecture: all\n' >deb/DEBIAN/control
        dpkg-deb -b deb .",
    ],
    [
        "rpm",
        "rpmbuild",
        "group=rocky/9",
        r"printf 'Name: demo-2d\nVersion: 1.0\nRelease: 1\n' >d.spec
        printf 'Summary: x\nLicense: MIT\nBuildArch: noarch\n%%description\n%%files\n' >>d.spec
        rpmbuild -bb d.spec; mv ~/rpmbuild/RPMS/*/*.rpm .",
    ],
];

#[tokio::test]
async fn built_files_are_uploaded_and_bad_input_is_refused() {
    let mut h = start("").await;
    h.repository = create_repository(&h.forge, &h.alice, "open", false).await;
    let job = Job::start(&h, WRITER).await;
    let publish = async |kind: &str, name: &str, inputs: &str| {
        let inputs = format!("type={kind}, access=public, {inputs}");
        job.publish(&inputs).await.unwrap();
        let read = format!("GET /packages/alice/{kind}/{name}");
        call(&h.forge, "", &read, 200).await;
    };
    for [kind, _, inputs, script] in BUILDS.into_iter().filter(|it| is_installed(it[1])) {
        job.shell(script).await;
        publish(kind, "demo-2d", inputs).await;
    }
    let nuspec = "<package><metadata><id>Demo.Lib</id><version>1.0.0</version>\
                  <authors>alice</authors><description>x</description></metadata></package>";
    job.write("Demo.Lib.1.0.0.nupkg", zip("Demo.Lib.nuspec", nuspec));
    publish("nuget", "Demo.Lib", "").await;
    let pom = "<project><groupId>org.example</groupId><artifactId>demo</artifactId>\
               <version>1.0</version></project>";
    job.write("dist/org/example/demo/1.0/demo-1.0.pom", pom);
    job.write("dist/org/example/demo/1.0/demo-1.0.pom.sha1", "");
    job.write("dist/org/example/demo/maven-metadata.xml", "");
    publish("maven", "org.example:demo", "").await;

    job.write("../Outside.1.0.0.nupkg", "");
    job.shell("ln -s ../../Outside.1.0.0.nupkg dist").await;
    for (inputs, expected) in [
        ("type=go", "must be one of cargo, debian"),
        ("type=helm, tag=x", "helm has no input 'tag'"),
        ("type=helm, access=open", "public, internal or private"),
        ("type=nuget, path=..", "leads outside"),
        ("type=nuget, path=dist", "there is no nuget package"),
        ("type=nuget", "409"),
        ("type=cargo", "Cargo.toml"),
    ] {
        assert_fails(job.publish(inputs).await, expected);
    }
}

#[tokio::test]
async fn the_step_implies_its_permission_unless_the_workflow_or_the_event_forbids_it() {
    let h = start("").await;
    let job = "a: {runs-on: Linux, steps: [{uses: devflow/registry-publish@v1}]}";
    // A job that may write gets as far as the check of the empty body.
    for (event, is_fork, permissions, status) in [
        ("push", false, "", 400),
        ("push", true, "", 403),
        ("push", false, "permissions: read-all", 403),
        ("pull_request_target", false, "", 403),
    ] {
        let mut new = h.new_run(&format!("on: {event}\n{permissions}\njobs:\n  {job}\n"));
        (new.event, new.is_fork) = (event.to_owned(), is_fork);
        let task = h.take(&h.start_run(new).await, "a").await;
        let put = platform_testkit::Request::new("PUT", "/registry/npm/ui");
        let response = h
            .forge
            .send(put.token(ci_testkit::context(&task, "token")))
            .await;
        assert_eq!(response.status, status, "{event} {permissions}");
    }
}
