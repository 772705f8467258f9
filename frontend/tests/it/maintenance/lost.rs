//! Repositories of which storage has lost a pack, and their repair by a push.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use chunking::{Chunk, ChunkId};
use runtime::Runtime;
use serde_json::json;
use storage_node_api::{Content, DedupDomain};
use storage_node_memory::MemoryStorage;

use super::{REPOSITORY, begun, clone, maintain, packs, push_often};
use crate::api_client;
use crate::forge::TestForge;
use crate::git::{commit, fails, git};
use crate::site;
use crate::ssh::client::{KeyFile, url};

const LOST: &str = "part of this repository is lost from storage";

/// alice's project with three pushes to `main`.
struct Site {
    forge: TestForge,
    storage: Arc<MemoryStorage>,
}

impl Site {
    async fn start() -> Self {
        let storage = Arc::new(platform_testkit::storage(Runtime::real()));
        let forge = site::start_on(storage.clone(), |_| {}).await;
        begun(&forge).await;
        push_often(&forge, 0..3).await;
        Self { forge, storage }
    }

    /// Loses the chunks that begin with these bytes, and lets a frontend with an empty cache find that out.
    async fn lose(&mut self, start: &[u8]) {
        assert!(self.storage.lose_chunks(|bytes| bytes.starts_with(start)) > 0);
        self.forge.restart("empty").await;
        assert!(self.refused_clone().await.contains(LOST));
    }

    fn domain(&self) -> DedupDomain {
        self.forge.forge.repositories.domain_of("alice")
    }

    fn url(&self) -> String {
        self.forge.url("alice", "alice/project.git")
    }

    async fn push(&self, refspec: &str) {
        git(
            &self.forge.path("work"),
            &["push", "-q", &self.url(), refspec],
        )
        .await;
    }

    async fn refused_push(&self, refspec: &str) -> String {
        fails(&self.forge.path("work"), &["push", &self.url(), refspec]).await
    }

    async fn refused_clone(&self) -> String {
        fails(
            self.forge.scratch.path(),
            &["clone", "-q", &self.url(), "refused"],
        )
        .await
    }

    /// Clones through a new frontend, so that everything comes from storage.
    async fn stored(&mut self, name: &str) -> (String, String) {
        self.forge.restart(name).await;
        clone(&self.forge, "alice", name).await
    }

    /// Pushes a commit to a new branch, and stays on `main`.
    async fn branch(&self, name: &str) {
        let work = self.forge.path("work");
        git(&work, &["checkout", "-q", "-b", name]).await;
        commit(&work, name, name).await;
        self.push(name).await;
        git(&work, &["checkout", "-q", "main"]).await;
    }
}

/// Commits a file of several chunks that does not compress.
async fn commit_noise(work: &Path) {
    let mut state = 1_u64;
    let words = std::iter::repeat_with(|| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state.to_le_bytes()
    });
    fs::write(
        work.join("noise"),
        Vec::from_iter(words.take(10 << 17).flatten()),
    )
    .unwrap();
    commit(work, "noise.txt", "noise").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_interface_reports_the_loss_until_the_chunks_are_back() {
    let mut site = Site::start().await;
    let (before, mut chunks) = (clone(&site.forge, "alice", "before").await, Vec::new());
    site.storage.lose_chunks(|bytes| {
        chunks.push(Chunk {
            id: ChunkId::of(bytes),
            bytes: Bytes::copy_from_slice(bytes),
        });
        false
    });
    site.lose(b"PACK").await;
    let forge = &site.forge;

    let alice = forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let key = KeyFile::new(forge, "key")
        .await
        .of_account(forge, &alice)
        .await;
    let over_ssh = [
        "-c",
        &key.git(forge),
        "clone",
        "-q",
        &url(forge, "alice/project.git"),
    ];
    assert!(fails(forge.scratch.path(), &over_ssh).await.contains(LOST));
    for path in [
        "/alice/project/src/branch/main",
        &format!("{REPOSITORY}/raw/file0.txt"),
    ] {
        let response = forge.get(path).await;
        assert_eq!(
            (response.status, response.header("retry-after")),
            (500, None),
            "{path}"
        );
        assert!(
            response.text().contains(LOST),
            "{path}: {}",
            response.text()
        );
    }

    let session = site.storage.begin(site.domain()).await.unwrap();
    site.storage.put(&session, chunks).await.unwrap();
    assert_eq!(clone(forge, "alice", "after").await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_of_the_same_commits_repairs_lost_packs_or_indexes() {
    for start in [b"PACK", b"\xfftOc"] {
        let mut site = Site::start().await;
        let before = clone(&site.forge, "alice", "before").await;
        site.lose(start).await;
        site.push("main").await;
        assert_eq!(clone(&site.forge, "alice", "warm").await, before);
        assert_eq!(site.stored("cold").await, before);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repair_moves_a_branch_only_forward_and_needs_write_access() {
    let mut site = Site::start().await;
    let (work, before) = (
        site.forge.path("work"),
        clone(&site.forge, "alice", "before").await,
    );
    site.forge.user("bob").await;
    site.lose(b"PACK").await;
    fails(
        &work,
        &["push", &site.forge.url("bob", "alice/project.git"), "main"],
    )
    .await;
    assert!(site.refused_clone().await.contains(LOST));

    // The second refspec brings the objects.
    let (url, older) = (site.url(), "main~1:refs/heads/main");
    let said = fails(
        &work,
        &["push", "--atomic", &url, older, "main:refs/heads/copy"],
    )
    .await;
    assert!(
        said.contains("non-fast-forward") && said.contains("is repaired"),
        "{said}"
    );
    assert_eq!(site.stored("refused-update").await, before);

    site.storage.lose_chunks(|bytes| bytes.starts_with(b"PACK"));
    site.forge.restart("lost-again").await;
    site.refused_clone().await;
    commit(&work, "new.txt", "new").await;
    site.push("main").await;
    let tip = git(&work, &["rev-parse", "main"]).await;
    assert_eq!(
        site.stored("moved").await.0,
        format!("{tip} refs/heads/main")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn several_pushes_each_bring_a_part_and_a_branch_that_nobody_has_can_be_deleted() {
    let mut site = Site::start().await;
    site.branch("theirs").await;
    let before = clone(&site.forge, "alice", "before").await;
    site.branch("gone").await;
    let lost = packs(&site.forge).await;
    site.lose(b"PACK").await;

    let said = site.refused_push("main").await;
    assert!(
        said.contains("refs/heads/theirs") && said.contains("refs/heads/gone"),
        "{said}"
    );
    let said = site.refused_push("theirs").await;
    assert!(
        !said.contains("refs/heads/theirs") && said.contains("refs/heads/gone"),
        "{said}"
    );
    let listed = packs(&site.forge).await;
    assert!(
        lost.iter().all(|pack| listed.contains(pack)),
        "a backup can still repair them"
    );

    assert!(
        site.refused_push(":refs/heads/main")
            .await
            .contains("deletion of the current branch")
    );
    site.push(":refs/heads/gone").await;
    assert_eq!(site.stored("cold").await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_test_merge_does_not_block_a_repair() {
    let mut site = Site::start().await;
    let before = clone(&site.forge, "alice", "before").await;
    commit(&site.forge.path("work"), "merged.txt", "merged").await;
    site.push("main:refs/pull/1/merge").await;
    site.lose(b"PACK").await;
    site.push("main~1:refs/heads/main").await;
    assert_eq!(site.stored("cold").await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_only_the_server_has_is_salvaged_and_a_fork_is_repaired_on_its_own() {
    let mut site = Site::start().await;
    commit_noise(&site.forge.path("work")).await;
    site.push("main").await;
    site.branch("only-there").await;
    let lost = maintain(&site.forge, "full").await.remove(0);
    site.forge.user("bob").await;
    let fork = "POST /repos/alice/project/forks";
    api_client::send(&site.forge, "bob", fork, json!({}), 202).await;
    let before = clone(&site.forge, "alice", "before").await;

    // Git stores noise as it is, so this selects the chunks with its middle.
    let noise = fs::read(site.forge.path("work/noise")).unwrap();
    let samples = [&noise[5 << 20..][..16], &noise[(5 << 20) + 100..][..16]];
    let has_sample = |bytes: &[u8]| bytes.windows(16).any(|it| samples.contains(&it));
    assert!(site.storage.lose_chunks(has_sample) > 0);
    site.forge.restart("empty").await;
    // The pack is so large that this clone starts before its download fails.
    assert!(site.refused_clone().await.contains(LOST));
    // With the same compression, the push would happen to contain the lost chunks.
    let push = [
        "-c",
        "pack.compression=0",
        "push",
        "-q",
        &site.url(),
        "main",
    ];
    git(&site.forge.path("work"), &push).await;
    assert!(!packs(&site.forge).await.contains(&lost));
    assert_eq!(site.stored("cold").await, before);

    let (work, fork) = (
        site.forge.path("work"),
        site.forge.url("bob", "bob/project.git"),
    );
    fails(&work, &["clone", "-q", &fork, "../refused"]).await;
    git(&work, &["push", "-q", &fork, "main"]).await;
    assert_eq!(clone(&site.forge, "bob", "fork").await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_stores_the_cached_copy_of_a_pack_that_is_recorded_as_lost() {
    let mut site = Site::start().await;
    let before = clone(&site.forge, "alice", "before").await;
    assert!(site.storage.lose_chunks(|bytes| bytes.starts_with(b"PACK")) > 0);
    for pack in packs(&site.forge).await {
        site.forge
            .forge
            .blobs
            .report_loss(site.domain(), pack.pack)
            .await;
    }
    site.push("main").await;
    assert_eq!(site.stored("cold").await, before);
}
