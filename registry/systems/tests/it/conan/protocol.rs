//! Uploads, revisions, search, removal and login.

use std::time::Duration;

use platform_testkit::Request;
use registry_protocol::Upload;
use registry_testkit::harness::checks::{assert_ascending, put};
use registry_testkit::harness::{Harness, expect};
use serde_json::json;

use super::{BASE, revisions};

const ZLIB: &str = "/api/packages/alice/conan/v2/conans/zlib/1.3/_/_";

const RECIPE: &str = "\u{feff}class Zlib(ConanFile):\r
    description = ('A compression ' # joined\r
                   \"library\")\r
    license = 'Zlib'\r
    topics = 'zip', 'deflate'\r
    tool_requires = 'cmake/[>=3.20 <4]'\r
    def requirements(self):\r
        # self.requires('old/1.0')\r
        self.requires('base/1.0@acme/stable#r1', options={'a': 'b'})\r
";

fn file(revision: &str, name: &str, content: &str) -> Request {
    put(&format!("{revision}/files/{name}"), content)
}

fn manifest(revision: &str, name: &str, content: &str) -> Request {
    let md5 = Upload::from_bytes(content.to_owned()).checksums().md5;
    file(
        revision,
        "conanmanifest.txt",
        &format!("1\r\n{name}: {md5}\r\nother.txt: 00\r\n"),
    )
}

/// Uploads the revision of a recipe or binary at a path.
async fn upload(h: &Harness, revision: &str, archive: &str) {
    let (archive_name, name, content) = match revision.matches("/revisions/").count() {
        1 => ("conan_export.tgz", "conanfile.py", RECIPE),
        _ => (
            "conan_package.tgz",
            "conaninfo.txt",
            "[settings]\nos=Linux\n",
        ),
    };
    for request in [
        file(revision, archive_name, archive),
        file(revision, name, content),
        manifest(revision, name, content),
    ] {
        expect(201, h.send(request).await);
    }
}

/// Sends bad files to a revision that has only its recipe.
async fn assert_bad_files_are_refused(h: &Harness, revision: &str) {
    let binary = format!("{revision}/packages/id/revisions/p1");
    for (request, cause) in [
        (
            manifest(revision, "conanfile.py", RECIPE),
            "needs conan_export",
        ),
        (
            file(revision, "conanmanifest.txt", "1\nconanfile.py: 00"),
            "another checksum",
        ),
        (
            file(revision, "conanmanifest.txt", "text"),
            "start with a time",
        ),
        (file(revision, "notes.txt", "x"), "below metadata/"),
        (
            file(revision, "metadata/..%2Fconanfile.py", "x"),
            "relative path",
        ),
        (
            file(&format!("{revision}%23"), "conanfile.py", "x"),
            "the revision",
        ),
        (file(&binary, "conan_package.tgz", "x"), "upload it first"),
    ] {
        h.assert_refused(request, 400, cause).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revision_is_offered_once_it_is_complete_and_then_keeps_its_content() {
    let (h, clock) = Harness::start_with_manual_clock(crate::registry_systems::ALL).await;
    let first = format!("{ZLIB}/revisions/r1");
    expect(201, h.send(file(&first, "conanfile.py", RECIPE)).await);
    assert_bad_files_are_refused(&h, &first).await;
    expect(
        201,
        h.send(file(&first, "conan_export.txz", "abandoned")).await,
    );
    expect(404, h.get(&format!("{ZLIB}/latest")).await);
    upload(&h, &first, "first").await;
    let files = json!({"conan_export.tgz": {}, "conanfile.py": {}, "conanmanifest.txt": {}});
    assert_eq!(
        h.get(&format!("{first}/files")).await.json()["files"],
        files
    );
    let (details, dependencies) = h.only_details().await;
    assert_eq!(
        [details.description, details.license],
        ["A compression library", "Zlib"]
    );
    assert_eq!(details.keywords, ["zip", "deflate"]);
    assert_eq!(
        dependencies,
        ["runtime base@acme/stable 1.0", "build cmake [>=3.20 <4]"]
    );

    for (revision, order) in [("r2", ["r2", "r1"]), ("r1", ["r1", "r2"])] {
        clock.advance(Duration::from_millis(1));
        upload(&h, &format!("{ZLIB}/revisions/{revision}"), "later").await;
        assert_eq!(revisions(&h, ZLIB).await, order);
    }
    assert_eq!(
        h.get(&format!("{first}/files/conan_export.tgz"))
            .await
            .text(),
        "first"
    );
    for request in [
        file(&first, "conanfile.py", "x"),
        manifest(&first, "conanfile.py", "x"),
    ] {
        h.assert_refused(request, 409, "other content").await;
    }
    for log in ["one", "two"] {
        expect(201, h.send(file(&first, "metadata/logs/build", log)).await);
        assert_eq!(
            h.get(&format!("{first}/files/metadata/logs/build"))
                .await
                .text(),
            log
        );
    }
    h.yank(("conan", "zlib"), "1.3#r1", "").await;
    assert_eq!(revisions(&h, ZLIB).await, ["r2", "r1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn recipes_and_binaries_are_found_removed_and_uploaded_again() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let recipe = format!("{ZLIB}/revisions/r1");
    tokio::join!(upload(&h, &recipe, "linux"), upload(&h, &recipe, "macos"));
    upload(&h, &recipe.replace("_/_", "acme/stable"), "scoped").await;
    let both = ["zlib/1.3", "zlib/1.3@acme/stable"];
    for (query, found) in [
        ("", &both[..]),
        ("ZLIB", &both[..]),
        ("z?ib/1.*", &both[..]),
        ("zlib/*@acme", &both[1..]),
        ("*@acme/*", &both[1..]),
        ("zlib/1", &both[..0]),
        ("Z*&ignorecase=False", &both[..0]),
    ] {
        let response = h.get(&format!("{BASE}/v2/conans/search?q={query}")).await;
        assert_eq!(response.json()["results"], json!(found), "{query}");
    }
    let as_bob = Request::get(&format!("{BASE}/v2/conans/search")).by("bob");
    assert_eq!(h.forge.send(as_bob).await.json()["results"], json!([]));
    assert_ascending(
        h.server.format("conan").unwrap(),
        "1.2-rc.2 1.2-rc.10 1.2 1.2+1 1.10 cci.2020",
    );

    for id in ["a", "ab"] {
        upload(&h, &format!("{recipe}/packages/{id}/revisions/p1"), id).await;
    }
    let remove = async |path: &str| h.send(Request::new("DELETE", path)).await;
    let binaries = async || h.get(&format!("{ZLIB}/search")).await.json();
    for status in [200, 404] {
        expect(status, remove(&format!("{recipe}/packages/a")).await);
    }
    assert_eq!(
        binaries().await,
        json!({"ab": {"content": "[settings]\nos=Linux\n"}})
    );
    expect(
        403,
        h.forge.send(Request::new("DELETE", ZLIB).by("bob")).await,
    );
    expect(200, remove(ZLIB).await);
    expect(404, h.get(&format!("{ZLIB}/latest")).await);
    upload(&h, &recipe, "again").await;
    assert_eq!(binaries().await, json!({}));

    let immutable = json!({"immutable_tags": ["1.*"]});
    expect(
        200,
        h.manage("PATCH", ("conan", "zlib"), "/-/settings", immutable)
            .await,
    );
    expect(409, remove(&recipe).await);
    upload(&h, &recipe, "ignored").await;
    assert_eq!(
        h.get(&format!("{recipe}/files/conan_export.tgz"))
            .await
            .text(),
        "again"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_password_gives_a_token_for_one_registry_that_expires() {
    let (h, clock) = Harness::start_with_manual_clock(crate::registry_systems::ALL).await;
    let [log_in, check] =
        ["authenticate", "check_credentials"].map(|it| format!("{BASE}/v2/users/{it}"));
    expect(401, h.forge.get(&log_in).await);
    assert_eq!(h.get(&log_in).await.text(), h.token);
    let token = expect(200, h.forge.send(Request::get(&log_in).by("alice")).await).text();
    let bearer = format!("Bearer {token}");
    let get = async |path: &str| {
        h.forge
            .send(Request::get(path).header("Authorization", &bearer))
            .await
    };
    assert_eq!(get(&check).await.text(), "alice");
    expect(401, get(&check.replace("alice", "bob")).await);
    expect(401, get(&log_in).await);
    let renew = Request::get(&format!("{log_in}?grant={token}")).basic("alice", "wrong");
    expect(401, h.forge.send(renew).await);
    clock.advance(Duration::from_secs(13 * 3600));
    expect(401, get(&check).await);
    expect(200, get(&format!("{BASE}/v1/ping")).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn uploading_a_removed_revision_neither_offers_nor_destroys_its_binaries() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let recipe = format!("{ZLIB}/revisions/r1");
    upload(&h, &recipe, "old").await;
    upload(&h, &format!("{recipe}/packages/a/revisions/p1"), "old").await;
    expect(200, h.send(Request::new("DELETE", ZLIB)).await);
    tokio::join!(upload(&h, &recipe, "linux"), upload(&h, &recipe, "macos"));
    assert_eq!(h.count("registry_files").await, 9);

    let deleted = "/api/v1/packages/alice/conan/zlib/-/deleted";
    let list = h.get(deleted).await.json();
    let version = list[0]["version"].as_str().unwrap().replace('#', "%23");
    let restore = Request::new("POST", &format!("{deleted}/{version}/restore"));
    expect(204, h.send(restore).await);
    assert_eq!(revisions(&h, ZLIB).await, ["r1"]);
    assert_eq!(h.get(&format!("{ZLIB}/search")).await.json(), json!({}));
}
