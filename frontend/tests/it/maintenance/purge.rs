//! The git store's part of a purge: finding holders, dropping objects and evicting copies.

use std::collections::HashSet;
use std::io::Write as _;

use domain::Repository;
use domain::lfs::LfsObject;
use flate2::Compression;
use flate2::write::ZlibEncoder;
use git_id::ObjectId;
use git_store::limits::MAX_REPLACED_PACKS;
use git_store::{DropError, GitStore, Reach, Selection};
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use storage_node_api::order::Refusal;

use super::held::Call;
use super::races::{leave_unreached, pushed};
use super::{
    PATIENCE, artefacts, ask, begun, cached, clone, maintain, objects, packs, push_often,
    wait_for_artefacts,
};
use crate::clone_and_push::NULL;
use crate::forge::TestForge;
use crate::git::{commit, git};
use crate::http::Request;
use crate::site;

fn store(forge: &TestForge) -> &GitStore {
    &forge.frontend().state().git
}

async fn project(forge: &TestForge) -> Repository {
    let found = forge.forge.repositories.find("alice", "project").await;
    found.unwrap().unwrap()
}

async fn id(forge: &TestForge, revision: &str) -> ObjectId {
    let hex = git(&forge.path("work"), &["rev-parse", revision]).await;
    hex.parse().unwrap()
}

async fn find(forge: &TestForge, selection: Selection) -> Reach {
    let found = store(forge)
        .find_holders(&project(forge).await, &selection)
        .await;
    found.unwrap()
}

async fn drop_objects(forge: &TestForge, reach: &Reach) -> Result<(), DropError> {
    let ids = Vec::from_iter(&reach.commits | &reach.blobs);
    store(forge).drop_objects(&project(forge).await, &ids).await
}

/// Drops everything that no ref of alice's project reaches.
pub(super) async fn drop_unreachable(forge: &TestForge) -> Result<(), DropError> {
    drop_objects(forge, &find(forge, Selection::Unreachable).await).await
}

fn lfs_object(digit: &str) -> LfsObject {
    let id = digit.repeat(64).parse().unwrap();
    LfsObject { id, size: 7 }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_named_file_is_dropped_once_no_ref_reaches_it_and_other_history_stays() {
    let (forge, _) = pushed(3).await;
    let (work, repository) = (forge.path("work"), project(&forge).await);
    let (orphan, shared) = (lfs_object("a"), lfs_object("b"));
    commit(&work, "kept.bin", &shared.pointer()).await;
    commit(&work, "secret.txt", "swordfish").await;
    commit(&work, "orphan.bin", &orphan.pointer()).await;
    commit(&work, "shared.bin", &shared.pointer().replace('\n', "\r\n")).await;
    git(&work, &["push", "-q", "origin", "main"]).await;
    let secret = id(&forge, "HEAD:secret.txt").await;
    let found = store(&forge).find_files(&repository, "secret.txt").await;
    assert_eq!(found.unwrap(), [secret]);
    let unknown = ObjectId::null(repository.hash);
    let reach = find(&forge, Selection::Objects(vec![secret, unknown])).await;
    let refs: Vec<&str> = reach.refs.iter().map(git_id::RefName::as_str).collect();
    assert_eq!(
        (refs, &reach.missing[..]),
        (vec!["refs/heads/main"], &[unknown][..])
    );
    assert_eq!((reach.commits.len(), reach.blobs.len()), (3, 3));
    assert_eq!(reach.lfs, [orphan]);
    let refused = drop_objects(&forge, &reach).await;
    assert!(
        matches!(refused, Err(DropError::Reachable { .. })),
        "{refused:?}"
    );

    git(&work, &["reset", "-q", "--hard", "HEAD~3"]).await;
    git(&work, &["push", "-q", "--force", "origin", "main"]).await;
    let left: ObjectId = leave_unreached(&forge).await.parse().unwrap();
    let before = clone(&forge, "alice", "before").await;
    for _ in 0..2 {
        drop_objects(&forge, &reach).await.unwrap();
        assert_eq!(objects(&packs(&forge).await), 4 * 3 + 3);
        let files = artefacts(&forge).await.unwrap().files;
        assert!(files.iter().any(|file| file.name.ends_with(".mtimes")));
    }
    let named = Selection::Objects(vec![secret]);
    assert_eq!(find(&forge, named).await.missing, [secret]);
    let unreachable = find(&forge, Selection::Unreachable).await;
    assert_eq!(unreachable.commits, HashSet::from([left]));
    assert_eq!(clone(&forge, "alice", "after").await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_during_the_repack_does_not_repeat_it() {
    let (forge, storage) = pushed(3).await;
    leave_unreached(&forge).await;
    let held = storage.hold(Call::Replace);
    let push = async {
        held.reached.await.unwrap();
        push_often(&forge, 3..4).await;
        let pushed = packs(&forge).await.pop().unwrap();
        held.go.send(()).unwrap();
        pushed
    };
    let (dropped, pushed) = tokio::join!(drop_unreachable(&forge), push);
    dropped.unwrap();
    let refusals = storage.refusals();
    assert!(matches!(refusals[..], [Refusal::VersionChanged { .. }]));
    let after = packs(&forge).await;
    assert!(after.len() == 2 && after.contains(&pushed), "{after:?}");
    assert_eq!(find(&forge, Selection::Unreachable).await, Reach::default());
    let (refs, _) = clone(&forge, "alice", "after").await;
    assert!(refs.contains(&id(&forge, "HEAD").await.to_string()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repository_too_large_for_maintenance_is_purged() {
    let forge = site::start_with(|config| config.cache_bytes = 100).await;
    begun(&forge).await;
    push_often(&forge, 0..1).await;
    leave_unreached(&forge).await;
    drop_unreachable(&forge).await.unwrap();
    assert_eq!(objects(&packs(&forge).await), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repository_with_more_packs_than_one_entry_replaces_is_purged() {
    let (forge, _) = pushed(1).await;
    leave_unreached(&forge).await;
    let tree = id(&forge, "HEAD^{tree}").await;
    for number in 0..MAX_REPLACED_PACKS {
        let answer = forge.send(push_of_one_commit(tree, number)).await;
        assert!(answer.text().contains("ok refs/"), "{}", answer.text());
    }
    drop_unreachable(&forge).await.unwrap();
    assert_eq!(
        objects(&packs(&forge).await) as usize,
        3 + MAX_REPLACED_PACKS
    );
}

/// Returns a push of a new branch with one root commit, which is faster than running git.
fn push_of_one_commit(tree: ObjectId, number: usize) -> Request {
    let sha1 = |bytes: &[u8]| digest(&SHA1_FOR_LEGACY_USE_ONLY, bytes).as_ref().to_vec();
    let person = "A <a@example.com> 1600000000 +0000";
    let commit = format!("tree {tree}\nauthor {person}\ncommitter {person}\n\n{number}\n");
    let size = commit.len();
    let id = ObjectId::from_bytes(&sha1(format!("commit {size}\0{commit}").as_bytes())).unwrap();
    let mut pack = b"PACK\0\0\0\x02\0\0\0\x01".to_vec();
    pack.extend([0x90 | (size & 15), size >> 4].map(|byte| u8::try_from(byte).unwrap()));
    let mut encoder = ZlibEncoder::new(pack, Compression::fast());
    encoder.write_all(commit.as_bytes()).unwrap();
    let pack = encoder.finish().unwrap();
    let command = format!("{NULL} {id} refs/heads/b{number}\0 report-status");
    let commands = format!("{:04x}{command}0000", command.len() + 4);
    let body = [commands.as_bytes(), &pack, &sha1(&pack)].concat();
    Request::new("POST", "/alice/project.git/git-receive-pack")
        .by("alice")
        .body("application/x-git-receive-pack-request", body)
}

#[tokio::test(flavor = "multi_thread")]
async fn files_derived_before_a_purge_are_not_published_after_it() {
    let (forge, storage) = pushed(3).await;
    maintain(&forge, "full").await;
    wait_for_artefacts(&forge).await;
    // It finds nothing to repack, and is held when it stores files that cover the last commit.
    let other = site::start_on(storage.clone(), |_| {}).await;
    let held = storage.hold(Call::Upload);
    ask(&other, "geometric").await;
    held.reached.await.unwrap();
    let rewind = ["push", "-q", "--force", "origin", "HEAD~1:refs/heads/main"];
    git(&forge.path("work"), &rewind).await;
    drop_unreachable(&forge).await.unwrap();
    let published = artefacts(&forge).await;
    held.go.send(()).unwrap();
    let ended = async {
        while !other.metrics().await.contains("outcome=\"nothing\"") {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(PATIENCE, ended).await.unwrap();
    assert_eq!(artefacts(&forge).await, published);
}

#[tokio::test(flavor = "multi_thread")]
async fn eviction_deletes_the_files_of_a_repository_open_or_not() {
    let (mut forge, _) = pushed(3).await;
    let repository = project(&forge).await;
    for is_open in [true, false] {
        clone(&forge, "alice", &format!("open-{is_open}")).await;
        let directory = cached(&forge.cache());
        if !is_open {
            let name = forge.cache().file_name().unwrap().to_owned();
            forge.restart(name.to_str().unwrap()).await;
        }
        let git_store = store(&forge);
        assert_eq!(git_store.is_open(&repository), is_open);
        for _ in 0..2 {
            let evicted = git_store.evict(repository.storage, repository.hash);
            evicted.await.unwrap();
        }
        assert!(!directory.exists() && !git_store.is_open(&repository));
        assert_eq!(git_store.cache.stored_bytes(repository.storage), None);
    }
    clone(&forge, "alice", "after").await;
}
