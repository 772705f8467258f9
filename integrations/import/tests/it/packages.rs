//! Packages and images from servers with the APIs of GitHub and GitLab.

use std::sync::Arc;

use platform_testkit::{Request, api};
use serde_json::{Value, json};

use crate::integrations_import::fake::{Fake, Fault, TOKEN};
use crate::integrations_import::samples::{self, INDEX, MANIFEST, digest};
use crate::integrations_import::{World, counts, fields, left_out, with};

const BINARY: &str = "application/octet-stream";
const GITLAB: &str = "/api/v4/projects/acme%2Fproject";
const TIME: &str = "2020-01-01T10:00:00Z";

fn request(fake: &Fake, service: &str) -> Value {
    json!({"clone_addr": fake.url("/acme/project"), "service": service, "auth_token": TOKEN, "packages": true})
}

fn serve_image(fake: &Fake, name: &str, reference: &str) {
    let (image, base) = (samples::image(), format!("/v2/acme/{name}"));
    for blob in image.blobs {
        fake.put_file(format!("{base}/blobs/{}", digest(&blob)), BINARY, blob);
    }
    let path = format!("{base}/manifests/{}", digest(&image.manifest));
    fake.put_file(path, MANIFEST, image.manifest);
    fake.put_file(format!("{base}/manifests/{reference}"), INDEX, image.index);
}

fn serve_npm(fake: &Fake, registry: &str, tarball: Vec<u8>) {
    let dist = json!({"tarball": fake.url(&format!("{registry}/download/1"))});
    let packument = json!({"dist-tags": {"next": "1.0.0"}, "versions": {"1.0.0": {"dist": dist}}});
    fake.put(format!("{registry}/@acme%2Fweb"), packument);
    fake.put_file(format!("{registry}/download/1"), BINARY, tarball);
}

/// Starts a public GitLab project with six supported versions and another one.
async fn gitlab() -> Arc<Fake> {
    let fake = Fake::start().await;
    fake.init("acme/project.git", "a.txt", "a").await;
    let project = json!({"path": "project", "path_with_namespace": "acme/project", "visibility": "public",
        "container_registry_access_level": "private"});
    fake.put(GITLAB.to_owned(), project);
    let (base, mut listed) = (format!("{GITLAB}/packages"), Vec::new());
    for (kind, name, version, files) in [
        ("npm", "@acme/web", Some("1.0.0"), ""),
        ("maven", "org/acme/lib", None, "maven-metadata.xml"),
        (
            "maven",
            "org/acme/lib",
            Some("1.0"),
            "lib-1.0.pom lib-1.0.jar lib-1.0.jar maven-metadata.xml",
        ),
        ("pypi", "tool", Some("1.0"), "tool-1.0.tar.gz"),
        ("nuget", "Acme.Lib", Some("1.0.0"), "acme.lib.1.0.0.nupkg"),
        ("generic", "blob", Some("1"), "bin%2Fblob.bin"),
        ("ml_model", "model", Some("1"), "model.bin"),
    ] {
        let (id, hash) = (listed.len() + 1, digest(b"blob"));
        let hash = if kind == "generic" { &hash[7..] } else { "abc" };
        listed.push(json!({"id": id, "package_type": kind, "name": name, "version": version, "created_at": TIME}));
        let files = files
            .split(' ')
            .map(|it| json!({"file_name": it, "file_sha256": hash}));
        fake.put(format!("{base}/{id}/package_files"), files.collect());
    }
    fake.put(base.clone(), json!(listed));
    serve_npm(
        &fake,
        &format!("{base}/npm"),
        samples::npm("@acme/web", "1.0.0"),
    );
    for (path, content) in [
        ("maven/org/acme/lib/1.0/lib-1.0.pom", samples::pom()),
        ("maven/org/acme/lib/1.0/lib-1.0.jar", samples::jar()),
        ("generic/blob/1/bin/blob.bin", b"blob".to_vec()),
        ("pypi/files/abc/tool-1.0.tar.gz", samples::sdist()),
        (
            "nuget/download/Acme.Lib/1.0.0/acme.lib.1.0.0.nupkg",
            samples::nupkg(),
        ),
    ] {
        fake.put_file(format!("{base}/{path}"), BINARY, content);
    }
    let (images, location) = (
        format!("{GITLAB}/registry/repositories"),
        fake.url("/acme/project/app"),
    );
    let image = json!({"id": 3, "name": "app", "location": location.trim_start_matches("http://")});
    fake.put(format!("{images}/3/tags"), json!([{"name": "v1"}]));
    fake.put(images, json!([image]));
    serve_image(&fake, "project/app", "v1");
    fake
}

impl World {
    pub(crate) async fn fetch(&self, user: &str, path: &str) -> (u16, Vec<u8>) {
        let request = Request::get(path);
        let request = if user.is_empty() {
            request
        } else {
            request.by(user)
        };
        let response = self.forge.send(request).await;
        (response.status, response.body)
    }
}

#[tokio::test]
async fn gitlab_packages_appear_with_their_repository_and_send_no_webhook() {
    let (world, fake) = (World::start().await, gitlab().await);
    let hook = json!({"type": "gitea", "active": true, "events": ["package"],
        "config": {"url": fake.url("/hook"), "content_type": "json"}});
    world.send("alice", "POST /user/hooks", hook, 201).await;
    fake.fail("lib-1.0.pom", Fault::Respond(502, Vec::new(), "down"));
    let report = world.import(request(&fake, "gitlab")).await;
    assert_eq!(fields(&report, "/state /stage"), "waiting packages");
    let tarball = "/api/packages/alice/npm/@acme/web/-/web-1.0.0.tgz";
    assert_eq!(world.fetch("", tarball).await.0, 401);

    let report = world.after(10, &report).await;
    assert_eq!(
        counts(&report),
        "branches 1, tags 0, package_versions 6 of 7",
        "{report:#}"
    );
    assert_eq!(left_out(&report, "these types"), "ml_model model 1");
    let blob = "/api/packages/alice/generic/blob/1/bin/blob.bin";
    assert_eq!(world.fetch("", blob).await, (200, b"blob".to_vec()));
    assert_eq!(
        (fake.requests("npm/download"), fake.requests("/hook")),
        (1, 0)
    );
    let expected = (200, samples::npm("@acme/web", "1.0.0"));
    assert_eq!(world.fetch("", tarball).await, expected);
    let (_, packument) = world.fetch("", "/api/packages/alice/npm/@acme%2Fweb").await;
    let packument: Value = serde_json::from_slice(&packument).unwrap();
    assert_eq!(packument["dist-tags"]["next"], "1.0.0");
    assert!(fields(&packument, "/time/1.0.0").starts_with("2020-01-01T10:00:00"));
    let jar = "/api/packages/alice/maven/org/acme/lib/1.0/lib-1.0.jar";
    assert_eq!(world.fetch("", jar).await, (200, samples::jar()));
    let index = "/v2/alice/project/app/manifests/v1";
    assert_eq!(world.fetch("", index).await.0, 401);
    assert_eq!(
        world.fetch("alice", index).await,
        (200, samples::image().index)
    );

    // The same versions count as imported. A private copy adds nothing to public packages.
    let again = |changes| world.import(with(request(&fake, "gitlab"), changes));
    let report = again(json!({"repo_name": "same"})).await;
    assert!(
        counts(&report).ends_with("package_versions 6 of 7"),
        "{report:#}"
    );
    let report = again(json!({"repo_name": "secret", "private": true})).await;
    assert!(left_out(&report, "not private here").contains("pypi tool 1.0"));
}

#[tokio::test]
async fn a_damaged_package_is_reported_and_a_cancelled_import_leaves_none() {
    let (world, fake) = (World::start().await, gitlab().await);
    serve_npm(
        &fake,
        &format!("{GITLAB}/packages/npm"),
        b"no archive".to_vec(),
    );
    fake.fail("tool-1.0.tar.gz", Fault::Respond(503, Vec::new(), "down"));
    let report = world.import(request(&fake, "gitlab")).await;
    assert_eq!(
        left_out(&report, "could not be copied"),
        "npm @acme/web 1.0.0 (the tarball is not compressed with gzip)"
    );
    let listed = || api::listed(&world.forge, "alice", "/packages/alice", "name");
    assert!(listed().await.contains("Acme.Lib"));
    api::call(
        &world.forge,
        "alice",
        &format!("DELETE /imports/{}", report["id"]),
        204,
    )
    .await;
    world.forge.run_jobs().await;
    assert_eq!(listed().await, "");
}

fn add_github_packages(fake: &Fake) {
    let (base, index) = (
        "/api/v3/orgs/acme/packages",
        digest(&samples::image().index),
    );
    let mut listed = Vec::new();
    for (kind, name, version, repository) in [
        ("container", "app", index.as_str(), "acme/project"),
        ("npm", "web", "1.0.0", "acme/project"),
        ("npm", "foreign", "1.0.0", "acme/other"),
        ("maven", "org.acme.lib", "1.0", "acme/project"),
        ("nuget", "Acme.Lib", "1.0.0", ""),
        ("rubygems", "jewel", "1.0.0", "acme/project"),
    ] {
        let repository = (!repository.is_empty()).then(|| json!({"full_name": repository}));
        listed.push(json!({"package_type": kind, "name": name, "repository": repository, "visibility": "private"}));
        let tags = Vec::from_iter((kind == "container").then_some("latest"));
        let version =
            json!({"name": version, "created_at": TIME, "metadata": {"container": {"tags": tags}}});
        fake.put(format!("{base}/{kind}/{name}/versions"), json!([version]));
    }
    fake.put(base.to_owned(), json!(listed));
    serve_image(fake, "app", &index);
    serve_npm(fake, "/_registry/npm", samples::npm("@acme/web", "1.0.0"));
    for (path, content) in [
        (
            "maven/acme/project/org/acme/lib/1.0/lib-1.0.pom",
            samples::pom(),
        ),
        (
            "maven/acme/project/org/acme/lib/1.0/lib-1.0.jar",
            samples::jar(),
        ),
        (
            "nuget/acme/download/Acme.Lib/1.0.0/Acme.Lib.1.0.0.nupkg",
            samples::nupkg(),
        ),
        ("rubygems/acme/gems/jewel-1.0.0.gem", samples::gem()),
    ] {
        fake.put_file(format!("/_registry/{path}"), BINARY, content);
    }
}

#[tokio::test]
async fn github_packages_are_found_by_type_and_repository() {
    let (world, (fake, _)) = (
        World::start().await,
        crate::integrations_import::github::source().await,
    );
    add_github_packages(&fake);
    fake.fail(
        "package_type=docker",
        Fault::Respond(403, Vec::new(), "needs read:packages"),
    );
    let report = world.import(request(&fake, "github")).await;
    assert!(
        counts(&report).ends_with("package_versions 4"),
        "{report:#}"
    );
    assert_eq!(left_out(&report, "no repository"), "nuget Acme.Lib 1.0.0");
    assert_eq!(left_out(&report, "usual ones"), "maven org.acme:lib 1.0");
    assert!(left_out(&report, "refused to list").contains("needs read:packages"));
    let latest = world.fetch("alice", "/v2/alice/app/manifests/latest").await;
    assert_eq!(latest, (200, samples::image().index));

    let all = json!({"repo_name": "all", "owner_packages": true});
    let report = world.import(with(request(&fake, "github"), all)).await;
    assert!(
        counts(&report).ends_with("package_versions 5"),
        "{report:#}"
    );

    let scopes = json!({"name": "t", "scopes": ["write:repository"]});
    let token = world
        .send("alice", "POST /users/alice/tokens", scopes, 201)
        .await;
    let start = api::request("", "POST /imports").token(token["sha1"].as_str().unwrap());
    let refusal = world
        .forge
        .send(start.json(&request(&fake, "github")))
        .await;
    assert!(refusal.status == 403 && refusal.message().contains("write:package"));
}
