//! Pushing over HTTP.

use std::os::unix::fs::PermissionsExt;

use git_client::{ClientError, Pushed};
use platform_testkit::git::{commit, git, inventory};

use crate::backend::Fault;
use crate::{World, noise};

#[tokio::test]
async fn a_remote_follows_every_kind_of_change() {
    let world = World::start().await;
    let (work, source) = (&world.work, world.repository("source").await);
    let (target, remote) = (
        world.bare("target.git").await,
        world.backend.remote("target.git"),
    );
    let push = async || {
        world.upload("source").await;
        let pushed = world.push(&remote, &source, true).await.unwrap();
        git(&target, &["fsck", "--strict"]).await;
        assert_eq!(inventory(&target).await, inventory(work).await);
        (pushed.updated, pushed.deleted)
    };
    commit(work, "large.txt", &noise(1, 2 << 20)).await;
    assert_eq!(push().await, (4, 0));
    world.backend.requests();
    assert_eq!(push().await, (0, 0));
    git(work, &["tag", "-d", "light"]).await;
    assert_eq!(push().await, (0, 1));
    git(work, &["branch", "-m", "feature/x", "feature"]).await;
    world
        .fetch(&world.backend.remote("work"), &source)
        .await
        .unwrap();
    assert_eq!(push().await, (1, 1));
    commit(work, "small.txt", "a").await;
    assert_eq!(push().await, (1, 0));
    git(work, &["commit", "-q", "--amend", "-m", "rewritten"]).await;
    assert_eq!(push().await, (1, 0));
    let sent: usize = world.backend.requests().iter().map(|it| it.1).sum();
    assert!(sent < 10_000, "{sent}");

    let empty = world.repository("empty").await;
    let pushed = world.push(&remote, &empty, false).await;
    assert_eq!(pushed.unwrap(), Pushed::default());
    assert_eq!(inventory(&target).await, inventory(work).await);
}

#[tokio::test]
async fn a_rejection_names_the_ref_and_the_reason() {
    let world = World::start().await;
    let source = world.repository("source").await;
    world.upload("source").await;
    let (target, remote) = (
        world.bare("target.git").await,
        world.backend.remote("target.git"),
    );
    let hook = target.join("hooks/update");
    let script = "#!/bin/sh\n[ $1 != refs/tags/v1 ] || { echo tags are frozen; exit 1; }\n";
    std::fs::create_dir_all(target.join("hooks")).unwrap();
    std::fs::write(&hook, script).unwrap();
    std::fs::set_permissions(&hook, std::fs::Permissions::from_mode(0o755)).unwrap();
    let error = world.push(&remote, &source, false).await.unwrap_err();
    let text = error.to_string();
    assert!(
        text.contains("rejected refs/tags/v1 (hook declined)"),
        "{text}"
    );
    assert!(text.contains("tags are frozen") && !error.is_transient());
    assert_eq!(git(&target, &["tag"]).await, "light");

    world.backend.set(Fault::Cut);
    let error = world.push(&remote, &source, false).await.unwrap_err();
    assert_eq!(error, ClientError::Disconnected);
}

#[tokio::test]
async fn a_push_above_the_remotes_limit_is_sent_in_parts() {
    let world = World::start().await;
    let (work, source) = (&world.work, world.repository("source").await);
    let run = async |line: &str| git(work, &Vec::from_iter(line.split(' '))).await;
    // Each commit has about 20 kB. The default branch, a merged one and a tag each exceed the limit.
    let grow = async |seeds: std::ops::Range<u64>| {
        for seed in seeds {
            commit(work, &format!("{seed}.txt"), &noise(seed, 36_000)).await;
        }
    };
    grow(0..4).await;
    run("checkout -q --detach").await;
    grow(4..8).await;
    let side = run("rev-parse HEAD").await;
    grow(8..12).await;
    run("tag -a -m large large").await;
    run("checkout -q main").await;
    run(&format!("merge -q --no-ff -m merge {side}")).await;
    world.upload("source").await;
    let (target, remote) = (
        world.bare("target.git").await,
        world.backend.remote("target.git"),
    );
    git(&target, &["config", "receive.maxInputSize", "56000"]).await;
    assert!(world.push(&remote, &source, false).await.is_err());

    let plan = world.client.plan_push(&remote, &source).await.unwrap();
    let pushed = world
        .client
        .push_with_limit(&remote, &source, plan, false, 55_000);
    assert_eq!(pushed.await.unwrap().updated, 5);
    git(&target, &["fsck", "--strict"]).await;
    assert_eq!(inventory(&target).await, inventory(work).await);

    run("branch -m feature/x feature").await;
    grow(12..16).await;
    let work_remote = world.backend.remote("work");
    world.fetch(&work_remote, &source).await.unwrap();
    let plan = world.client.plan_push(&remote, &source).await.unwrap();
    let pushed = world
        .client
        .push_with_limit(&remote, &source, plan, false, 55_000);
    assert_eq!(pushed.await.unwrap().deleted, 1);
    assert_eq!(inventory(&target).await, inventory(work).await);
}

#[tokio::test]
async fn a_plan_names_its_forced_updates_and_spares_what_changes_after_it() {
    let world = World::start().await;
    let (work, source) = (&world.work, world.repository("source").await);
    let (target, remote) = (
        world.bare("target.git").await,
        world.backend.remote("target.git"),
    );
    world.upload("source").await;
    world.push(&remote, &source, false).await.unwrap();
    commit(work, "new.txt", "new").await;
    git(work, &["tag", "-f", "light"]).await;
    git(work, &["branch", "-D", "feature/x"]).await;
    world.upload("source").await;
    let plan = world.client.plan_push(&remote, &source).await.unwrap();
    let forced = Vec::from_iter(plan.forced().iter().map(|it| it.name.as_str()));
    assert_eq!(forced, ["refs/heads/feature/x", "refs/tags/light"]);

    commit(work, "other.txt", "other").await;
    let url = target.to_str().unwrap();
    git(work, &["push", "-qf", url, "HEAD:feature/x"]).await;
    let before = inventory(&target).await;
    let pushed = world.client.push(&remote, &source, plan, false).await;
    let changed = ClientError::RemoteChanged("refs/heads/feature/x".to_owned());
    assert_eq!(pushed, Err(changed));
    assert_eq!(inventory(&target).await, before);
}
