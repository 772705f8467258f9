//! The push that creates a repository or gives it its first branch.

use git_id::RefName;
use storage_node_api::order::Command;

use crate::clone_and_push::create;
use crate::forge::TestForge;
use crate::git::{fails, git, sample};
use crate::http::Request;
use crate::old_history::{commit_of, tree_of};
use crate::site;
use crate::ssh::client::{KeyFile, url};

async fn default_branch(forge: &TestForge, name: &str) -> serde_json::Value {
    let request = Request::get(&format!("/api/v1/repos/alice/{name}")).by("alice");
    forge.send(request).await.json()["default_branch"].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unborn_head_adopts_main_then_master_then_the_first_branch() {
    let forge = site::start().await;
    let (alice, key) = KeyFile::of_alice(&forge).await;
    let (ssh, work) = (key.git(&forge), forge.path("work"));
    sample(&work).await;
    for branch in ["master", "aside", "trunk", "later"] {
        git(&work, &["branch", branch]).await;
    }
    for (branches, expected) in [
        (["aside", "master", "main"], "main"),
        (["aside", "master", "v1"], "master"),
        (["v1", "trunk", "aside"], "trunk"),
    ] {
        for way in ["http", "ssh", "existing"] {
            let name = format!("{way}-{expected}");
            let path = format!("alice/{name}.git");
            let address = match way {
                "ssh" => url(&forge, &path),
                _ => forge.url("alice", &path),
            };
            if way == "existing" {
                create(&forge, &alice, &name, true).await;
            }
            git(
                &work,
                &[&["-c", &ssh, "push", &address], &branches[..]].concat(),
            )
            .await;
            // A branch that arrives later changes nothing.
            git(&work, &["-c", &ssh, "push", &address, "main", "later"]).await;
            let copy = forge.path(&name);
            git(
                &work,
                &["-c", &ssh, "clone", &address, copy.to_str().unwrap()],
            )
            .await;
            assert_eq!(git(&copy, &["branch", "--show-current"]).await, expected);
            assert!(copy.join("README.md").exists(), "{name}");
            assert_eq!(default_branch(&forge, &name).await, expected);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_existing_unborn_head_is_repaired_by_any_read() {
    let forge = site::start().await;
    forge.user("alice").await;
    let work = forge.path("work");
    sample(&work).await;
    let address = forge.url("alice", "alice/project.git");
    git(&work, &["push", &address, "feature/x", "main:master"]).await;
    let repository = forge.forge.repositories.find("alice", "project").await;
    let repository = repository.unwrap().unwrap();
    let commits = domain::Commits::new(forge.storage.clone(), runtime::Runtime::real());
    let make_unborn = async || {
        let command = Command::SetHead {
            repository: repository.storage,
            head: RefName::branch("main").unwrap(),
        };
        commits.commit(repository.slot(), command).await.unwrap();
    };

    make_unborn().await;
    let head = git(&work, &["ls-remote", "--symref", &address, "HEAD"]).await;
    assert!(head.starts_with("ref: refs/heads/master\tHEAD"), "{head}");

    make_unborn().await;
    let page = forge.send(Request::get("/api/v1/repos/alice/project/raw/README.md").by("alice"));
    assert!(page.await.text().starts_with("# Sample"));

    make_unborn().await;
    let listed = forge
        .send(Request::get("/api/v1/user/repos").by("alice"))
        .await;
    assert_eq!(listed.json()[0]["default_branch"], "master");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_push_creates_no_repository_and_removes_none() {
    let forge = site::start().await;
    let (alice, key) = KeyFile::of_alice(&forge).await;
    let (ssh, work) = (key.git(&forge), forge.path("work"));
    sample(&work).await;
    let blob = git(&work, &["rev-parse", "HEAD:README.md"]).await;
    let tree = tree_of(&work, &[("100644", ".git", &blob)]).await;
    let hostile = format!("{}:refs/heads/main", commit_of(&work, &tree).await);
    let not_a_commit = format!("{blob}:refs/heads/main");
    create(&forge, &alice, "empty", true).await;
    for (arguments, reason) in [
        (&[hostile.as_str()][..], "hasDotgit"),
        (&[&not_a_commit], "non-commit object"),
        (&[":refs/heads/absent"], "does not exist"),
        (
            &["--atomic", "main:refs/heads/a", "main:refs/heads/a/b"],
            "refname conflict",
        ),
    ] {
        for address in [
            forge.url("alice", "alice/new.git"),
            url(&forge, "alice/new.git"),
        ] {
            let stderr = fails(
                &work,
                &[&["-c", &ssh, "push", &address], arguments].concat(),
            )
            .await;
            assert!(stderr.contains(reason), "{stderr}");
        }
    }
    fails(
        &work,
        &["push", &forge.url("alice", "alice/empty.git"), &hostile],
    )
    .await;
    let listed = forge
        .send(Request::get("/api/v1/user/repos").by("alice"))
        .await;
    assert_eq!(listed.header("x-total-count"), Some("1"));
    assert_eq!(listed.json()[0]["name"], "empty");
}

#[tokio::test]
async fn libraries_get_the_standard_advertisement_of_an_empty_repository() {
    let forge = site::start().await;
    forge.user("alice").await;
    let request = Request::get("/alice/new.git/info/refs?service=git-receive-pack").by("alice");
    let text = forge
        .send(request.header("User-Agent", "go-git/5.x"))
        .await
        .text();
    let no_refs = format!("{} capabilities^{{}}\0", "0".repeat(40));
    assert!(text.contains(&no_refs), "{text}");
    assert_eq!(text.matches("object-format=").count(), 1, "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn verifying_lfs_locks_creates_no_repository() {
    let forge = site::start().await;
    let (_, key) = KeyFile::of_alice(&forge).await;
    let (ssh, work) = (key.git(&forge), forge.path("work"));
    sample(&work).await;
    let path = "alice/mistyped.git";
    for (remote, address) in [
        ("http", forge.url("alice", path)),
        ("ssh", url(&forge, path)),
    ] {
        git(&work, &["remote", "add", remote, &address]).await;
        let verify = ["-c", &ssh, "lfs", "locks", "--verify", "--remote", remote];
        assert_eq!(git(&work, &verify).await, "");
        let found = forge.forge.repositories.find("alice", "mistyped").await;
        assert_eq!(found, Ok(None), "{remote}");
    }
}
