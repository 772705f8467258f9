//! Fetching over HTTP.

use std::sync::atomic::Ordering;

use git_client::{ClientError, FetchOptions, Refspec, Remote};
use git_id::{HashKind, ObjectId};
use platform_outbound::HttpError;
use platform_testkit::git::{commit, git, inventory};

use crate::backend::{Backend, Fault};
use crate::{World, http_client, noise};

#[tokio::test]
async fn a_copy_follows_every_kind_of_change() {
    let world = World::start().await;
    let (work, remote) = (&world.work, world.backend.remote("work/.git"));
    git(work, &["checkout", "-q", "-b", "trunk"]).await;
    commit(work, "large.txt", &noise(1, 1 << 20)).await;
    let copy = world.repository("copy").await;
    assert_eq!(world.fetch(&remote, &copy).await.unwrap().updated, 5);
    world.assert_same(&copy, work).await;
    let head = async || git(&world.download(&copy).await, &["symbolic-ref", "HEAD"]).await;
    assert_eq!(head().await, "refs/heads/trunk");

    world.backend.requests();
    assert_eq!(world.fetch(&remote, &copy).await.unwrap().updated, 0);
    assert_eq!(world.backend.requests().len(), 1);

    // Only refs change: a branch gives way to a directory, and the default branch goes.
    git(work, &["branch", "-m", "trunk", "trunk/new"]).await;
    git(work, &["tag", "-d", "light"]).await;
    let fetched = world.fetch(&remote, &copy).await.unwrap();
    assert_eq!((fetched.updated, fetched.deleted), (1, 2));
    world.assert_same(&copy, work).await;
    assert_eq!(head().await, "refs/heads/trunk/new");

    // Neither a small change to a large file nor a force push brings the file again.
    let options = FetchOptions::default();
    commit(work, "large.txt", &(noise(1, 1 << 20) + "more")).await;
    world.client.fetch(&remote, &copy, &options).await.unwrap();
    git(work, &["commit", "-q", "--amend", "-m", "rewritten"]).await;
    world.client.fetch(&remote, &copy, &options).await.unwrap();
    world.assert_same(&copy, work).await;
    let received = options.received_bytes.load(Ordering::Relaxed);
    assert!((1..10_000).contains(&received), "{received}");
}

#[tokio::test]
async fn refspecs_choose_and_rename_refs() {
    let world = World::start().await;
    let work = &world.work;
    git(work, &["update-ref", "refs/merge-requests/7/head", "main"]).await;
    git(work, &["update-ref", "refs/merge-requests/7/merge", "main"]).await;
    let options = FetchOptions {
        refspecs: vec![
            Refspec::new("refs/merge-requests/*/head", "refs/pull/*/head"),
            Refspec::new("refs/heads/feature/x", "refs/heads/x"),
            Refspec::new("refs/heads/absent", "refs/heads/absent"),
        ],
        ..FetchOptions::default()
    };
    let (remote, copy) = (world.backend.remote("work"), world.repository("copy").await);
    world.client.fetch(&remote, &copy, &options).await.unwrap();
    let list = ["for-each-ref", "--format=%(refname)"];
    let names = git(&world.download(&copy).await, &list).await;
    assert_eq!(names, "refs/heads/x\nrefs/pull/7/head");
}

#[tokio::test]
async fn a_broken_transfer_changes_nothing() {
    let world = World::start().await;
    commit(&world.work, "large.txt", &noise(1, 300_000)).await;
    let (remote, copy) = (world.backend.remote("work"), world.repository("copy").await);
    world.backend.set(Fault::Cut);
    let error = world.fetch(&remote, &copy).await.unwrap_err();
    assert_eq!(error, ClientError::Disconnected);
    assert!(error.is_transient());
    world.backend.set(Fault::Damage);
    let error = world.fetch(&remote, &copy).await.unwrap_err();
    assert!(matches!(error, ClientError::Protocol(_)), "{error}");
    assert_eq!(inventory(&world.download(&copy).await).await.0, "");
    world.backend.set(Fault::None);
    world.fetch(&remote, &copy).await.unwrap();
    world.assert_same(&copy, &world.work).await;
}

#[tokio::test]
async fn errors_name_their_cause() {
    let world = World::start().await;
    let list = async |remote: Remote| world.client.list_refs(&remote).await;
    let error = list(world.backend.remote("absent")).await.unwrap_err();
    assert_eq!(error, ClientError::NotFound);
    world.repository("private").await;
    assert!(
        list(world.own_remote("private"))
            .await
            .unwrap()
            .refs
            .is_empty()
    );
    let wrong = world.own_remote("private").with_password("", "wrong");
    let error = list(wrong).await.unwrap_err();
    assert!(matches!(error, ClientError::Unauthorized(_)), "{error}");

    let git_type = "200 OK\r\nContent-Type: application/x-git-upload-pack-advertisement";
    for (start, body, expected) in [
        (
            "200 OK\r\nContent-Type: text/html",
            "<html>",
            "not that of a git repository",
        ),
        (
            "503 Down\r\nContent-Type: text/plain",
            "back\x1b\nsoon",
            "503 (back soon)",
        ),
        (git_type, "000cERR busy", "reported: busy"),
        (
            git_type,
            "001e# service=git-upload-pack\n0000",
            "no such repository",
        ),
        (git_type, "nonsense", "response is invalid"),
        (git_type, "0007abc0000", "is not a valid ref"),
    ] {
        world.backend.set(Fault::Respond(start.to_owned(), body));
        let error = list(world.backend.remote("work")).await.unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }
}

#[tokio::test]
async fn shallow_remotes_and_invalid_objects_are_refused() {
    let world = World::start().await;
    let (work, copy) = (&world.work, world.repository("copy").await);
    let source = format!("file://{}", work.display());
    git(work, &["clone", "-q", "--depth=1", &source, "../shallow"]).await;
    let error = world.fetch(&world.backend.remote("shallow"), &copy).await;
    assert_eq!(error.unwrap_err(), ClientError::Shallow);

    let blob: ObjectId = git(work, &["rev-parse", "HEAD:README.md"])
        .await
        .parse()
        .unwrap();
    let tree = [b"100644 .git\0", blob.as_bytes()].concat();
    std::fs::write(world.forge.path("tree"), tree).unwrap();
    let id = git(
        work,
        &["hash-object", "-w", "--literally", "-t", "tree", "../tree"],
    )
    .await;
    git(work, &["tag", "invalid", &id]).await;
    let error = world.fetch(&world.backend.remote("work"), &copy).await;
    assert!(
        matches!(&error, Err(ClientError::Refused(text)) if text.contains(&id)),
        "{error:?}"
    );
}

#[tokio::test]
async fn the_hashes_must_agree() {
    let world = World::start().await;
    let work = world.forge.path("new");
    git(
        &world.work,
        &["init", "-q", "--object-format=sha256", "../new"],
    )
    .await;
    commit(&work, "a", "a").await;
    let remote = world.backend.remote("new");
    let error = world.fetch(&remote, &world.repository("old").await).await;
    assert!(matches!(error, Err(ClientError::HashMismatch { .. })));
    let copy = world.repository_with_hash("copy", "sha256").await;
    let fetched = world.fetch(&remote, &copy).await.unwrap();
    assert_eq!(fetched.remote.hash, HashKind::Sha256);
    world.assert_same(&copy, &work).await;
}

#[tokio::test]
async fn credentials_do_not_follow_a_redirect_to_another_server() {
    let world = World::start().await;
    let old = Backend::start(world.forge.scratch.path()).await;
    let redirect = |target: &str| {
        let start = format!("301 Moved\r\nLocation: {target}/info/refs?service=git-upload-pack");
        old.set(Fault::Respond(start, ""));
    };
    let remote = old.remote("former").with_password("alice", "secret");
    let copy = world.repository("copy").await;
    redirect(world.backend.remote("work").address());
    world.fetch(&remote, &copy).await.unwrap();
    world.assert_same(&copy, &world.work).await;
    assert!(old.requests()[0].0.contains("authorization"));
    let requests = world.backend.requests();
    assert_eq!(requests.len(), 2);
    assert!(requests.iter().all(|it| !it.0.contains("authorization")));

    let private = world.own_remote("copy");
    redirect(private.address());
    let error = world.fetch(&remote, &copy).await.unwrap_err();
    assert_eq!(error, ClientError::Moved(private.address().to_owned()));
}

#[tokio::test]
async fn the_guard_applies_to_both_transports() {
    let mut world = World::start().await;
    world.client.http = http_client("");
    let port = world.backend.address.port();
    for start in [
        "http://127.0.0.1",
        "http://localhost",
        "ssh://127.0.0.1",
        "ssh://localhost",
    ] {
        let remote = Remote::parse(&format!("{start}:{port}/work")).unwrap();
        let error = world.client.list_refs(&remote).await.unwrap_err();
        assert!(
            matches!(error, ClientError::Connection(HttpError::Refused(_))),
            "{error}"
        );
        let is_name = start.ends_with("localhost");
        assert_eq!(world.client.check_remote(&remote).is_ok(), is_name);
    }
    assert!(world.backend.requests().is_empty());
}

#[test]
fn bitbucket_has_its_wiki_below_the_repository() {
    for (address, wiki) in [
        (
            "https://bitbucket.org/a/b",
            "https://bitbucket.org/a/b.git/wiki",
        ),
        (
            "git@bitbucket.org:a/b.git",
            "git@bitbucket.org:a/b.git/wiki",
        ),
        (
            "https://example.org/a/b.git",
            "https://example.org/a/b.wiki.git",
        ),
    ] {
        assert_eq!(Remote::parse(address).unwrap().wiki().address(), wiki);
    }
}
