//! Export and import.

use std::io::Read;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use platform_testkit::{Request, Response};
use registry_core::{VersionState, VisibilitySetting};
use serde_json::{Value, json};

use crate::registry_lifecycle::harness::{DAY, Site, digest};

pub(crate) async fn export(site: &Site, query: &str) -> Vec<u8> {
    let response = site
        .get(&format!("/api/v1/registry/export/alice?{query}"))
        .await;
    assert_eq!(response.status, 200, "{}", response.text());
    response.body
}

pub(crate) async fn send(site: &Site, query: &str, bundle: &[u8]) -> Response {
    let request = Request::new("POST", &format!("/api/v1/registry/import/alice?{query}"));
    site.forge
        .send(request.by("alice").body("application/x-tar", bundle))
        .await
}

/// Imports a bundle, and returns the counts that are not 0 followed by the problems.
async fn import(site: &Site, bundle: &[u8]) -> String {
    let response = send(site, "", bundle).await;
    assert_eq!(response.status, 200, "{}", response.text());
    let report = response.json();
    let counts = ["created", "updated", "unchanged"]
        .into_iter()
        .filter(|name| report[name] != 0);
    let counts = counts.map(|name| format!("{} {name}", report[name]));
    let problems = report["problems"].as_array().unwrap();
    assert_eq!(report["skipped"], problems.len());
    let problems = problems
        .iter()
        .map(|it| format!("{} {}: {}", it["version"], it["kind"], it["message"]));
    Vec::from_iter(counts.chain(problems))
        .join(", ")
        .replace('"', "")
}

pub(crate) fn unpack(bundle: &[u8]) -> Vec<(String, Vec<u8>)> {
    let mut entries = Vec::new();
    for entry in tar::Archive::new(bundle).entries().unwrap() {
        let (mut entry, mut content) = (entry.unwrap(), Vec::new());
        entry.read_to_end(&mut content).unwrap();
        entries.push((entry.path().unwrap().display().to_string(), content));
    }
    entries
}

pub(crate) fn pack(entries: &[(String, Vec<u8>)]) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for (path, content) in entries {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        header.set_mode(0o644);
        archive
            .append_data(&mut header, path, &content[..])
            .unwrap();
    }
    archive.into_inner().unwrap()
}

/// Sets a value in the first entry whose path contains `path`.
pub(crate) fn edit(bundle: &[u8], path: &str, pointer: &str, value: Value) -> Vec<u8> {
    let mut entries = unpack(bundle);
    let (_, content) = entries
        .iter_mut()
        .find(|(name, _)| name.contains(path))
        .unwrap();
    let mut record: Value = serde_json::from_slice(content).unwrap();
    *record.pointer_mut(pointer).unwrap() = value;
    *content = record.to_string().into_bytes();
    pack(&entries)
}

#[tokio::test]
async fn a_bundle_carries_everything_and_importing_it_again_changes_nothing() {
    let (source, target) = (Site::start().await, Site::start().await);
    source.publish("npm/@acme/ui", "1.0.0 1.1.0 2.0.0").await;
    source
        .set_state("npm/@acme/ui", "1.1.0", VersionState::Yanked)
        .await;
    source.set_alias("npm/@acme/ui", "lts", Some("1.0.0")).await;
    source.delete("npm/@acme/ui", "2.0.0").await;
    // More files than one publish could add.
    for n in 0..60 {
        let content = vec![b'x'; n * 64];
        source
            .publish_files("pypi/wheels", "1.0", &[(&format!("{n}.whl"), &content)])
            .await;
    }
    let index = source.push_signed_index("1.0").await;
    let bundle = export(&source, "").await;
    let paths = Vec::from_iter(unpack(&bundle).into_iter().map(|(path, _)| path));
    assert_eq!(
        [&paths[0], &paths[1], paths.last().unwrap()],
        ["bundle.json", "1/package.json", "end.json"]
    );
    assert_eq!(
        paths
            .iter()
            .filter(|path| path.ends_with(&digest(b"{}")[7..]))
            .count(),
        1
    );
    target.pass(DAY).await;
    assert_eq!(import(&target, &bundle).await, "8 created, 1 updated");
    assert_eq!(import(&target, &bundle).await, "9 unchanged");
    target.pass(2 * DAY).await;
    assert_eq!(target.contents().await, source.contents().await);
    let referrers = format!("referrers/{}", index["digest"].as_str().unwrap());
    for path in [
        "manifests/1.0".to_owned(),
        referrers,
        format!("blobs/{}", digest(b"1.0 arm64")),
    ] {
        let path = format!("/v2/alice/app/{path}");
        let (copy, original) = (target.get(&path).await, source.get(&path).await);
        assert_eq!((copy.status, copy.text()), (200, original.text()));
    }
}

#[tokio::test]
async fn npm_serves_an_imported_package_like_the_original() {
    let (source, target) = (Site::start().await, Site::start().await);
    let manifest = json!({"name": "ui", "version": "1.0.0", "dependencies": {"left-pad": "^1"}});
    let archive = pack(&[(
        "package/package.json".to_owned(),
        manifest.to_string().into_bytes(),
    )]);
    let mut tarball = Vec::new();
    let mut encoder = flate2::read::GzEncoder::new(&archive[..], flate2::Compression::fast());
    encoder.read_to_end(&mut tarball).unwrap();
    let body = json!({
        "name": "ui",
        "dist-tags": {"next": "1.0.0"},
        "versions": {"1.0.0": manifest},
        "_attachments": {"ui-1.0.0.tgz": {"data": STANDARD.encode(&tarball), "length": tarball.len()}},
    });
    let path = "/api/packages/alice/npm/ui";
    let published = source
        .forge
        .send(Request::new("PUT", path).by("alice").json(&body))
        .await;
    assert_eq!(published.status, 201, "{}", published.text());
    target.pass(DAY).await;
    import(&target, &export(&source, "type=npm&name=u*").await).await;
    let packument = target.get(path).await.json();
    let original = source.get(path).await.json();
    for field in ["versions", "dist-tags", "time"] {
        assert_eq!(packument[field], original[field]);
    }
    assert_eq!(packument["dist-tags"]["next"], "1.0.0");
    let url = packument["versions"]["1.0.0"]["dist"]["tarball"]
        .as_str()
        .unwrap();
    assert_eq!(
        target
            .get(url.strip_prefix("http://forge.example").unwrap())
            .await
            .body,
        tarball
    );
    let again = target
        .forge
        .send(Request::new("PUT", path).by("alice").json(&body))
        .await;
    assert_eq!(again.status, 409);
}

#[tokio::test]
async fn an_import_adds_files_and_later_states_but_overwrites_nothing() {
    let (source, target) = (Site::start().await, Site::start().await);
    source.publish("pypi/tool", "1 2 3").await;
    source.set_alias("pypi/tool", "stable", Some("1")).await;
    let old = export(&source, "").await;
    target
        .publish_files("pypi/tool", "3", &[("file", b"different")])
        .await;
    let conflict = "3 conflict: the file file has other content here";
    assert_eq!(
        import(&target, &old).await,
        format!("2 created, 1 updated, {conflict}")
    );
    source
        .publish_files("pypi/tool", "1", &[("wheel", b"wheel")])
        .await;
    source
        .set_state("pypi/tool", "2", VersionState::Yanked)
        .await;
    source.set_alias("pypi/tool", "stable", None).await;
    source.delete("pypi/tool", "3").await;
    assert_eq!(
        import(&target, &export(&source, "").await).await,
        "3 updated"
    );
    let later = "outdated: it was changed here later";
    assert_eq!(
        import(&target, &old).await,
        format!("1 unchanged, 2 {later}, {conflict}, stable {later}")
    );
    target.delete("pypi/tool", "3").await;
    assert_eq!(target.contents().await, source.contents().await);
    target.delete("pypi/tool", "1").await;
    assert!(
        import(&target, &old)
            .await
            .contains("1 conflict: it was deleted here")
    );
}

#[tokio::test]
async fn a_truncated_or_damaged_bundle_is_an_error_and_leaves_no_partial_version() {
    let (source, target) = (Site::start().await, Site::start().await);
    source
        .publish_files(
            "npm/ui",
            "1.0.0",
            &[("a", b"first file"), ("b", b"second file")],
        )
        .await;
    let bundle = export(&source, "").await;
    let at = |text: &[u8]| {
        bundle
            .windows(text.len())
            .position(|it| it == text)
            .unwrap()
    };
    let flipped = |offset: usize| [&bundle[..offset], b"X", &bundle[offset + 1..]].concat();
    let cut = |offset: usize| bundle[..offset].to_vec();
    for (body, cause) in [
        (Vec::new(), "truncated after 0 bytes"),
        (flipped(at(b"second file")), "the content has the digest"),
        (cut(at(b"second file") + 3), "truncated"),
        (cut(at(b"1/versions/")), "truncated"),
        (cut(at(b"\"files\"")), "truncated"),
        (pack(&unpack(&bundle)[..3]), "truncated"),
        (flipped(at(b"1/versions/")), "damaged"),
        (vec![b'x'; 4096], "not a package bundle"),
        (pack(&unpack(&bundle)[1..]), "not a package bundle"),
        (
            edit(&bundle, "bundle.json", "/version", json!(3)),
            "format version 3",
        ),
        (
            edit(&bundle, "versions/", "/files", json!("none")),
            "damaged at 1/versions/",
        ),
    ] {
        let response = send(&target, "", &body).await;
        assert!(
            response.status == 422 && response.message().contains(cause),
            "{cause}: {}",
            response.text()
        );
        assert_eq!(target.count("registry_packages").await, 0);
    }
    let message = send(&target, "", &cut(at(b"end.json"))).await.message();
    assert!(
        message.contains("truncated") && message.contains("imported before that: 1"),
        "{message}"
    );
    assert_eq!(target.contents().await, source.contents().await);
    let message = send(
        &target,
        "",
        &edit(&bundle, "end.json", "/entries", json!(9)),
    )
    .await
    .message();
    assert!(message.contains("5 entries instead of 9"), "{message}");
}

/// Asserts that each change to the package of a type is reported with its cause, and stores nothing.
async fn assert_refused(package_type: &str, changes: &[(&str, Value, &str)]) {
    let (source, target) = (Site::start().await, Site::start().await);
    source.publish("npm/ui", "1.0.0").await;
    source.push_image("", "layer", None).await;
    target.publish("npm/my-ui", "0.1.0").await;
    let bundle = export(&source, &format!("type={package_type}")).await;
    for (pointer, value, cause) in changes {
        let path = match *pointer {
            "/type" | "/name" => "package.json",
            _ => "versions/",
        };
        let report = import(&target, &edit(&bundle, path, pointer, value.clone())).await;
        assert!(report.contains(cause), "{pointer}: {report}");
        assert_eq!(target.count("registry_versions").await, 1, "{pointer}");
    }
}

#[tokio::test]
async fn an_invalid_record_is_reported_and_not_imported() {
    let zeros = |count| json!("0".repeat(count));
    let npm = [
        ("/type", json!("cobol"), "no package type"),
        ("/name", json!("../ui"), "invalid name"),
        ("/name", json!("My-UI"), "existing package my-ui"),
        ("/version", json!("1\n"), "control characters"),
        ("/metadata", json!("\u{0}"), "NUL"),
        ("/state", json!("deleted"), "invalid state"),
        ("/changed", json!(u64::MAX), "invalid time"),
        ("/target", json!("2.0.0"), "only images"),
        ("/files", json!([]), "at least one"),
        ("/files/0/name", json!("../x"), "path segment"),
        ("/files/0/sha256", zeros(64), "missing"),
        ("/files/0/sha512", zeros(128), "hashes"),
        ("/files/0/md5", zeros(32), "hashes"),
        ("/files/0/size", json!(1), "size"),
    ];
    Box::pin(assert_refused("npm", &npm)).await;
    let image = [
        ("/name", json!("App"), "name of an image"),
        ("/version", json!(digest(b"other")), "digests"),
        ("/parts", json!([digest(b"other")]), "not in this package"),
    ];
    Box::pin(assert_refused("container", &image)).await;
}

#[tokio::test]
async fn an_export_has_what_its_viewer_may_read_and_visibility_is_kept_on_request() {
    let (source, target) = (Site::start().await, Site::start().await);
    for name in ["npm/open", "npm/shared", "npm/secret"] {
        source.publish(name, "1.0.0").await;
    }
    for name in ["npm/open", "npm/shared"] {
        let (package, public) = (source.open(name).await, Some(VisibilitySetting::Public));
        source
            .registry
            .configure(&package, public, None)
            .await
            .unwrap();
    }
    let path = "/api/v1/registry/export/alice";
    assert_eq!(source.forge.get(path).await.status, 401);
    assert_eq!(source.get(&format!("{path}?name=typo")).await.status, 422);
    import(&target, &export(&source, "name=open").await).await;
    let of_bob = source.forge.send(Request::get(path).by("bob")).await;
    assert_eq!(
        send(&target, "keep_visibility=true", &of_bob.body)
            .await
            .status,
        200
    );
    let packages = target
        .texts("SELECT name || ' ' || visibility AS line FROM registry_packages")
        .await;
    assert_eq!(packages, ["open inherit", "shared public"]);
}
