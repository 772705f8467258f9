//! Wikis over SSH.

use crate::clone_and_push::create;
use crate::git::{commit, fails, git};
use crate::site;
use crate::ssh::client::{KeyFile, here, url};

#[tokio::test(flavor = "multi_thread")]
async fn a_wiki_is_pushed_and_cloned_but_has_no_lfs() {
    let forge = site::start().await;
    let (alice, key) = KeyFile::of_alice(&forge).await;
    create(&forge, &alice, "project", true).await;
    let (ssh, wiki) = (key.git(&forge), url(&forge, "alice/project.wiki.git"));
    git(here(&forge), &["-c", &ssh, "clone", "-q", &wiki, "work"]).await;
    commit(&forge.path("work"), "Home.md", "Welcome").await;
    git(
        &forge.path("work"),
        &["-c", &ssh, "push", "-q", "origin", "HEAD"],
    )
    .await;
    let listing = git(here(&forge), &["-c", &ssh, "ls-remote", &wiki]).await;
    assert!(listing.contains("refs/heads/main"), "{listing}");
    let code = url(&forge, "alice/project.git");
    assert_eq!(
        git(here(&forge), &["-c", &ssh, "ls-remote", &code]).await,
        ""
    );
    let lfs = key
        .ssh(
            &forge,
            &[],
            &["git-lfs-authenticate alice/project.wiki.git download"],
        )
        .await;
    assert!(!lfs.status.success());

    let bob = KeyFile::new(&forge, "bob")
        .await
        .of_account(&forge, &forge.user("bob").await)
        .await;
    fails(here(&forge), &["-c", &bob.git(&forge), "ls-remote", &wiki]).await;
}
