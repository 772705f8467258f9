//! Downloads by scripts and tools: raw files, LFS objects, archives and `go get`.

use crate::clone_and_push::create;
use crate::content::{API, forge_with_sample};
use crate::git::git;
use crate::http::Request;
use crate::lfs::{bytes, oid, track_after_adding, with_large_file};
use crate::site;

#[tokio::test(flavor = "multi_thread")]
async fn media_is_the_lfs_object_and_raw_its_pointer() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    let (work, content) = (forge.path("work"), bytes(1, 300_000));
    with_large_file(&work, &content).await;
    git(&work, &["lfs", "track", "*.png"]).await;
    std::fs::write(work.join("logo.png"), b"\x89PNG").unwrap();
    crate::git::commit(&work, "README.md", "![logo](logo.png)").await;
    track_after_adding(&work).await;
    for (name, hooks) in [("project", "--verify"), ("pointers", "--no-verify")] {
        create(&forge, &alice, name, false).await;
        let url = forge.url("alice", &format!("alice/{name}.git"));
        git(&work, &["remote", "add", name, &url]).await;
        git(&work, &["push", "-q", hooks, name, "main"]).await;
    }
    for place in [&format!("{API}/media"), "/alice/project/media/branch/main"] {
        let request = || Request::get(&format!("{place}/large.bin"));
        let whole = forge.send(request()).await;
        assert!(whole.body == content, "{place}");
        assert!(
            whole
                .header("content-security-policy")
                .unwrap()
                .contains("sandbox")
        );
        let part = forge.send(request().header("Range", "bytes=5-9")).await;
        assert_eq!((part.status, &part.body[..]), (206, &content[5..10]));
        let past = forge.send(request().header("Range", "bytes=300000-")).await;
        assert_eq!(
            (past.status, past.header("content-range")),
            (416, Some("bytes */300000"))
        );
        let head = forge
            .send(Request::new("HEAD", &format!("{place}/large.bin")))
            .await;
        assert_eq!(head.header("content-length"), Some("300000"));
        let plain = forge.get(&format!("{place}/README.md")).await;
        assert_eq!(plain.text(), "![logo](logo.png)");
    }
    let pointer = forge.get(&format!("{API}/raw/large.bin")).await;
    assert!(pointer.text().contains(&oid(&content)));
    let source = "/alice/project/media/branch/main/logo.png";
    assert!(
        forge
            .get("/alice/project")
            .await
            .text()
            .contains(&format!("src=\"{source}\""))
    );
    let logo = forge.get(source).await;
    assert_eq!(logo.header("content-type"), Some("image/png"));
    assert_eq!(logo.body, b"\x89PNG");
    // A pointer does not open the object of another repository.
    let foreign = forge
        .get("/api/v1/repos/alice/pointers/media/large.bin")
        .await;
    assert_eq!(foreign.status, 404);
    assert!(foreign.message().contains("never uploaded"));
}

#[tokio::test(flavor = "multi_thread")]
async fn private_downloads_take_tokens_and_passwords() {
    let (forge, _) = forge_with_sample(true).await;
    forge.user("bob").await;
    let alice = forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let token = forge.token(&alice, &["read:repository"]).await;
    let other_scope = forge.token(&alice, &["read:user"]).await;
    for path in [
        "raw/branch/main/README.md",
        "media/tag/v1/README.md",
        "archive/v1.tar.gz",
        "commit/main.patch",
    ] {
        let request = || Request::get(&format!("/alice/project/{path}"));
        for (request, status) in [
            (request().token(&token), 200),
            (request().basic("alice", &token), 200),
            (request().by("alice"), 200),
            (
                Request::get(&format!("/alice/project/{path}?token={token}")),
                200,
            ),
            (request(), 404),
            (request().by("bob"), 404),
            (request().token(&other_scope), 403),
            (request().token("wrong"), 401),
        ] {
            let head = request.head().to_owned();
            assert_eq!(forge.send(request).await.status, status, "{head}");
        }
    }
    let editor = Request::get("/alice/project/edit/branch/main/README.md");
    assert_eq!(forge.send(editor.by("alice")).await.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn caches_can_revalidate_files() {
    let (forge, _) = forge_with_sample(false).await;
    for path in [
        &format!("{API}/raw/README.md"),
        "/alice/project/raw/branch/main/README.md",
    ] {
        let file = forge.get(path).await;
        assert_eq!(file.header("cache-control"), Some("private, no-cache"));
        let weak = format!("W/{}", file.header("etag").unwrap());
        let request = Request::get(path).header("If-None-Match", "\"other\"");
        assert_eq!(
            forge
                .send(request.header("If-None-Match", &weak))
                .await
                .status,
            304
        );
        let range = Request::get(path).header("Range", "bytes=0-0");
        assert_eq!(
            forge.send(range.header("If-Range", &weak)).await.status,
            200
        );
    }
    assert_eq!(
        forge.get(API).await.header("cache-control"),
        Some("private, no-store")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn go_learns_the_root_but_not_whether_it_exists() {
    let (forge, _) = forge_with_sample(true).await;
    let tag = "name=\"go-import\" \
               content=\"forge.example/alice/project git http://forge.example/alice/project.git\"";
    for package in [
        "",
        "/",
        "/v2/inner",
        "/tags",
        "/src/a/b",
        "/objects/x",
        "/info/refs",
    ] {
        let private = forge
            .get(&format!("/alice/project{package}?go-get=1"))
            .await;
        assert!(
            private.status == 200 && private.text().contains(tag),
            "{package}"
        );
        let absent = forge.get(&format!("/alice/absent{package}?go-get=1")).await;
        assert_eq!(absent.text().replace("absent", "project"), private.text());
    }
    for path in [
        "/alice?go-get=1",
        "/api/v1/version?go-get=1",
        "/alice/a%22b?go-get=1",
    ] {
        assert!(
            !forge.get(path).await.text().contains("go-import"),
            "{path}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn public_downloads_ignore_the_credentials_of_a_proxy() {
    let (forge, _) = forge_with_sample(false).await;
    let request = Request::get("/alice/project/raw/branch/main/README.md");
    assert_eq!(
        forge.send(request.basic("proxy", "other")).await.status,
        200
    );
}
