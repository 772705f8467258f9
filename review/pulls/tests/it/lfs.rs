//! The LFS objects of pull requests from forks.

use platform_db::{Batch, sql};
use platform_testkit::Request;
use platform_testkit::api::call;
use review_pulls::Merged;

use crate::review_pulls::Harness;

/// Contents and their ids. No commit of the pull request points to the last one.
const OBJECTS: [(&str, &str); 3] = [
    (
        "one",
        "7692c3ad3540bb803c020b3aee66cd8887123234ea0c6e7143c0add73ff431ed",
    ),
    (
        "two",
        "3fc4ccfe745870e2c0d99f71f30ff0656c8dedd41cc1d7d3d376b0dbe685e2f3",
    ),
    (
        "own",
        "5b3975651c3cab92d044c096dc30a1c2d9525497457472de48c51ecb363d1f4a",
    ),
];

/// Opens a pull request with two versions of a file, and then this many empty commits.
async fn start(padding: usize) -> Harness {
    let h = Harness::start().await;
    h.fork("carol").await;
    for (_, id) in &OBJECTS[..2] {
        let pointer =
            format!("version https://git-lfs.github.com/spec/v1\noid sha256:{id}\nsize 3\n");
        h.commit_here(&[("large", &pointer)]).await;
    }
    for _ in 0..padding {
        h.git(&["commit", "-q", "--allow-empty", "-m", "empty"])
            .await;
    }
    h.push("carol:topic").await;
    h.open("carol", "carol:topic").await;
    h.forge.run_jobs().await;
    h
}

async fn upload(h: &Harness) {
    for (content, id) in OBJECTS {
        let request = Request::new(
            "PUT",
            &format!("/carol/project.git/info/lfs/objects/{id}/3"),
        );
        let request = request
            .by("carol")
            .body("application/octet-stream", content);
        assert_eq!(h.forge.send(request).await.status, 200);
    }
}

async fn merge(h: &Harness) {
    let (repository, pull, mut batch) = (h.repository().await, h.stored(1).await, Batch::new());
    let merged = Merged {
        commit: pull.head(),
        head: pull.head(),
        base: pull.analysis.base,
        actor: repository.owner.id,
    };
    h.push("main").await;
    h.pulls
        .record_merge(&mut batch, &repository, &pull, merged)
        .await
        .unwrap();
    h.forge.forge.db.execute(batch).await.unwrap();
    h.forge.run_jobs().await;
}

/// Returns the contents that the base repository serves.
async fn served(h: &Harness) -> String {
    let mut found = Vec::new();
    for (_, id) in OBJECTS {
        let response = h
            .forge
            .get(&format!("/alice/project.git/info/lfs/objects/{id}"))
            .await;
        found.extend((response.status == 200).then(|| response.text()));
    }
    found.join(" ")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merge_keeps_the_objects_of_all_commits_even_if_they_were_uploaded_late() {
    let h = start(450).await;
    upload(&h).await;
    merge(&h).await;
    assert_eq!(served(&h).await, "one two");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merge_of_an_earlier_release_is_repaired_from_a_restorable_fork() {
    let h = start(0).await;
    merge(&h).await;
    upload(&h).await;
    call(&h.forge, "carol", "DELETE /repos/carol/project", 204).await;
    assert_eq!(served(&h).await, "");
    let statements = vec![
        sql!("UPDATE pulls SET is_lfs_checked = 0, consent = NULL"),
        sql!("UPDATE jobs SET run_at = 1 WHERE name = 'pull.repair_lfs'"),
    ];
    h.forge.forge.db.execute(statements).await.unwrap();
    h.forge.run_jobs().await;
    assert_eq!(served(&h).await, "one two");
}
