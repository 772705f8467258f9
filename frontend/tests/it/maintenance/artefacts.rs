//! What one frontend derives from packs serves all, and is in nobody's way.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chunking::{DigestSet, Profile};
use runtime::Runtime;
use storage_node_api::artefacts::{Artefacts, NewArtefact, NewArtefacts};
use storage_node_api::blob::{StoredBlob, Upload};
use storage_node_api::order::{Answer, Command, Query, Reply, Request};
use storage_node_api::{Content, ReadPoint, RequestId, Timestamp, UploadId};

use super::held::HeldStorage;
use super::{PATIENCE, begun, cached, clone, maintain, push_often, wait_for_artefacts};
use crate::forge::TestForge;
use crate::git::{commit, git};
use crate::site;

/// Where a cached repository keeps a derived file.
fn path_of(repository: &Path, name: &str) -> std::path::PathBuf {
    let directory = match name {
        "commit-graph" | "changes" | "updates.pack" | "updates.idx" => "objects/info",
        _ => "objects/pack",
    };
    repository.join(directory).join(name)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_frontend_that_has_just_started_has_what_another_derived() {
    let storage = HeldStorage::new();
    let forge = site::start_on(storage.clone(), |_| {}).await;
    begun(&forge).await;
    push_often(&forge, 0..12).await;
    for (round, extent) in ["full", "geometric"].into_iter().enumerate() {
        maintain(&forge, extent).await;
        let listed = wait_for_artefacts(&forge).await;
        let before = clone(&forge, "alice", &format!("warm-{extent}")).await;
        let cold = site::start_on(storage.clone(), |_| {}).await;
        assert_eq!(clone(&cold, "alice", "cold").await, before);
        let repository = cached(&cold.cache());
        for file in &listed.files {
            assert!(path_of(&repository, &file.name).exists(), "{}", file.name);
        }
        // Git takes them for its own.
        let tip = git(&forge.path("work"), &["rev-parse", "HEAD"]).await;
        git(&repository, &["rev-list", "--test-bitmap", &tip]).await;
        git(&repository, &["commit-graph", "verify"]).await;
        // Several packs, none of them the largest by far.
        push_often(&forge, 12 + round * 8..20 + round * 8).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn whoever_pushes_much_has_it_indexed_for_all() {
    let forge = site::start_with(|config| config.maintenance_packs = 100).await;
    begun(&forge).await;
    let work = forge.path("work");
    let mut history = String::new();
    for number in 0..2_000 {
        let text = format!("{number}\n");
        history.push_str(&format!(
            "commit refs/heads/main\ncommitter A <a@example.org> {} +0000\ndata 1\nx\n\
             M 100644 inline f{}\ndata {}\n{text}\n",
            1_700_000_000 + number,
            number % 50,
            text.len(),
        ));
    }
    fs::write(forge.path("history"), history).unwrap();
    let import = "git fast-import --quiet < ../history";
    let imported = tokio::process::Command::new("sh")
        .args(["-c", import])
        .current_dir(&work)
        .status()
        .await;
    assert!(imported.unwrap().success());
    git(&work, &["push", "-q", "origin", "main"]).await;
    let listed = wait_for_artefacts(&forge).await;
    let names: Vec<&str> = listed.files.iter().map(|file| file.name.as_str()).collect();
    assert!(names.contains(&"commit-graph"), "{names:?}");
    assert!(
        names.iter().any(|name| name.ends_with(".bitmap")),
        "{names:?}"
    );
    let counted = async {
        let derived = "maintained_total{outcome=\"derived\"} 1";
        while !forge.metrics().await.contains(derived) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(PATIENCE, counted).await.unwrap();
}

/// Lists these bytes in the place of the derived files that there are.
async fn list(forge: &TestForge, listed: &Artefacts, spoil: impl Fn(Vec<u8>) -> Vec<u8>) {
    let repositories = &forge.forge.repositories;
    let row = repositories.find("alice", "project").await;
    let id = row.unwrap().unwrap().storage;
    let query = Query::Repository(id);
    let record = forge.storage.read(id.slot(), ReadPoint::Stale, query).await;
    let Ok(Answer::Repository(Some(record))) = record else {
        panic!("{record:?}");
    };
    let repository = cached(&forge.cache());
    let mut files = Vec::new();
    for file in &listed.files {
        let bytes = spoil(fs::read(path_of(&repository, &file.name)).unwrap());
        let content: Arc<dyn Content> = forge.storage.clone();
        let session = forge.storage.begin(record.domain).await.unwrap();
        let (profile, runtime) = (Profile::GenericV1, Runtime::real());
        let mut upload = Upload::new(content, session, runtime, profile, DigestSet::NONE, 1);
        upload.push(bytes.into()).await.unwrap();
        let stored = upload.finish().await.unwrap();
        let (manifest, certificate) = (stored.manifest, stored.certificate);
        let (blob, parts) = StoredBlob::staged(manifest, certificate, UploadId([7; 16]), 0);
        assert!(parts.is_empty());
        files.push(NewArtefact {
            name: file.name.clone(),
            blob,
        });
    }
    let request = Request {
        id: RequestId::random(&*Runtime::real().random),
        time: Timestamp(1),
        command: Command::PutArtefacts(NewArtefacts {
            repository: id,
            version: record.version,
            objects: listed.objects,
            due: listed.due,
            files,
        }),
    };
    let put = forge.storage.propose(id.slot(), request).await.unwrap();
    assert_eq!(put.reply, Reply::Done);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_damage_to_a_derived_file_and_no_lack_of_it_changes_an_answer() {
    let storage = HeldStorage::new();
    let forge = site::start_on(storage.clone(), |_| {}).await;
    begun(&forge).await;
    push_often(&forge, 0..9).await;
    maintain(&forge, "full").await;
    push_often(&forge, 9..12).await;
    let listed = {
        maintain(&forge, "geometric").await;
        wait_for_artefacts(&forge).await
    };
    let before = clone(&forge, "alice", "before").await;
    let flip = |at: usize| {
        move |mut bytes: Vec<u8>| {
            let middle = bytes.len() * at / 4;
            bytes[middle] ^= 0x10;
            bytes
        }
    };
    for (number, spoil) in [
        Box::new(flip(1)) as Box<dyn Fn(Vec<u8>) -> Vec<u8>>,
        Box::new(flip(2)),
        Box::new(flip(3)),
        Box::new(|bytes: Vec<u8>| bytes[..bytes.len() / 2].to_vec()),
        Box::new(|_| b"nothing of the kind".to_vec()),
    ]
    .into_iter()
    .enumerate()
    {
        list(&forge, &listed, spoil).await;
        let cold = site::start_on(storage.clone(), |_| {}).await;
        assert_eq!(clone(&cold, "alice", "cold").await, before, "{number}");
        // A push and a fetch, which walk over history too.
        let work = forge.path("work");
        let url = cold.url("alice", "alice/project.git");
        commit(&work, "more.txt", &format!("{number}\n")).await;
        git(&work, &["push", "-q", &url, "HEAD:refs/heads/side"]).await;
        git(&work, &["push", "-q", &url, ":refs/heads/side"]).await;
        git(&work, &["reset", "-q", "--hard", "HEAD~1"]).await;
    }
    storage.forgets_artefacts.store(true, Ordering::Relaxed);
    let cold = site::start_on(storage.clone(), |_| {}).await;
    assert_eq!(clone(&cold, "alice", "cold").await, before);
    let graph = path_of(&cached(&cold.cache()), "commit-graph");
    assert!(!graph.exists());
}
