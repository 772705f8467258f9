//! Pushes are judged by what a frontend has at hand, which may be older than what there is.

use crate::clone_and_push::create;
use crate::git::{commit, git, sample};
use crate::site;

#[tokio::test(flavor = "multi_thread")]
async fn a_push_may_build_on_what_came_through_another_frontend() {
    let forge = site::start().await;
    let beside = forge.add_frontend("second").await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", false).await;
    let token = forge.token(&alice, &["write:repository"]).await;
    let urls = [forge.address, beside.http]
        .map(|address| format!("http://alice:{token}@{address}/alice/project.git"));
    let work = forge.path("work");
    sample(&work).await;
    for url in &urls {
        git(&work, &["push", "-q", url, "main"]).await;
    }
    for round in 0..6 {
        // Each has seen neither the last commit nor where the branch is.
        commit(&work, "change", &format!("{round}\n")).await;
        git(&work, &["push", "-q", &urls[round % 2], "main"]).await;
        let branch = format!("HEAD~1:refs/heads/{round}");
        git(&work, &["push", "-q", &urls[(round + 1) % 2], &branch]).await;
    }
    // The branch is not where the second frontend has it.
    let late = ["push", "-q", "--force", &urls[0], "HEAD~3:refs/heads/main"];
    git(&work, &late).await;
    git(&work, &["push", "-q", &urls[1], "main"]).await;
    let copy = forge.path("copy");
    git(forge.scratch.path(), &["clone", "-q", &urls[1], "copy"]).await;
    git(&copy, &["fsck", "--strict"]).await;
    let listed = |directory| async move { git(directory, &["rev-parse", "main"]).await };
    assert_eq!(listed(&copy).await, listed(&work).await);
}
