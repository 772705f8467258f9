//! Read-only windows: git, a second frontend and background jobs.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use frontend_core::Module;
use platform_db::read_only::{SITE, Window};
use platform_db::{Batch, Db, sql};
use platform_jobs::{Job, Progress, Registry};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::clone_and_push::filled;
use crate::forge::TestForge;
use crate::git::{commit, fails, git};
use crate::http::Request;
use crate::ssh::client::{KeyFile, stderr, url};

const MESSAGE: &str = "back at noon";

async fn switch(db: &Db, owner: i64, is_open: bool) {
    let window = Window {
        owner,
        name: if owner == SITE { "" } else { "alice" }.to_owned(),
        message: MESSAGE.to_owned(),
        since: db.now(),
    };
    db.store_window(&window, is_open, Batch::new())
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn git_shows_the_message_and_still_fetches() {
    let forge = filled().await;
    let project = forge.forge.repositories.find("alice", "project").await;
    let project = project.unwrap().unwrap();
    let key = KeyFile::new(&forge, "key").await;
    let key = key.of_repository(&forge, &project, false).await;
    let (work, ssh, path) = (forge.path("work"), key.git(&forge), "alice/project.git");
    commit(&work, "late.txt", "late").await;
    for owner in [SITE, project.owner.id.0] {
        switch(&forge.forge.db, owner, true).await;
        for remote in [forge.url("alice", path), url(&forge, path)] {
            let refusal = fails(&work, &["-c", &ssh, "push", &remote, "main"]).await;
            assert!(refusal.contains(MESSAGE), "{refusal}");
            git(&work, &["-c", &ssh, "fetch", &remote, "main"]).await;
        }
        let upload = ["git-lfs-transfer", path, "upload"];
        let refusal = stderr(&key.ssh(&forge, &[], &upload).await);
        assert!(refusal.contains(MESSAGE), "{refusal}");
        switch(&forge.forge.db, owner, false).await;
    }
    git(&work, &["push", "origin", "main"]).await;
}

#[tokio::test]
async fn the_next_request_sees_a_window_without_its_notification() {
    let forge = TestForge::start().await;
    forge.user("alice").await;
    let create = || {
        let request = Request::new("POST", "/api/v1/user/repos").by("alice");
        forge.send(request.json(&json!({ "name": "app" })))
    };
    let open = "INSERT INTO read_only_windows (owner_id, name, message, since, is_open, revision) \
                VALUES (0, '', $1, 0, 1, 1)";
    forge.forge.db.execute(sql!(open, MESSAGE)).await.unwrap();
    let refusal = create().await;
    assert_eq!(
        (refusal.status, refusal.message()),
        (503, format!("this site is read-only: {MESSAGE}"))
    );
    let close = sql!("UPDATE read_only_windows SET is_open = 0, revision = 2");
    forge.forge.db.execute(close).await.unwrap();
    assert_eq!(create().await.status, 201);
}

/// Changes the data of an owner that the queue does not know.
#[derive(Serialize, Deserialize)]
struct Change(i64);

impl Job for Change {
    const NAME: &'static str = "test.change";
    const MAX_ATTEMPTS: u32 = 1;
}

#[derive(Serialize, Deserialize)]
struct Backup;

impl Job for Backup {
    const NAME: &'static str = "test.backup";
    const RUNS_WHILE_READ_ONLY: bool = true;
}

/// Counts the jobs that have written.
#[derive(Clone, Debug)]
struct Writes(Db, Arc<AtomicU32>);

impl Writes {
    async fn write(self, owner: i64) -> Result<Progress, platform_jobs::JobError> {
        platform_db::read_only::note_owner(owner);
        let delete = sql!("DELETE FROM counters WHERE scope = -1");
        self.0.execute(delete).await?;
        self.1.fetch_add(1, Ordering::Relaxed);
        Ok(Progress::Done)
    }
}

impl Module for Writes {
    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), |it, Change(owner)| it.write(owner));
        registry.register(self.clone(), |it, _: Backup| it.write(SITE));
    }
}

#[tokio::test]
async fn jobs_wait_without_using_an_attempt_and_backups_run() {
    let count = Arc::new(AtomicU32::new(0));
    let shared = Arc::clone(&count);
    let builder = TestForge::builder().modules(move |state| {
        vec![Box::new(Writes(
            state.forge.db.clone(),
            Arc::clone(&shared),
        ))]
    });
    let forge = builder.start().await;
    let (db, paused, other) = (&forge.frontend().state().forge.db, 7, 8);
    switch(db, SITE, true).await;
    switch(db, paused, true).await;
    let mut batch = Batch::new();
    Change(paused).enqueue(db, &mut batch).unwrap();
    Change(other).enqueue(db, &mut batch).unwrap();
    Backup.enqueue(db, &mut batch).unwrap();
    db.execute(batch).await.unwrap();
    let attempts = sql!("SELECT attempts FROM jobs WHERE name = $1", Change::NAME);
    for (written, waiting, owner) in [(1, 2, SITE), (2, 1, paused)] {
        forge.run_jobs().await;
        assert_eq!(count.load(Ordering::Relaxed), written);
        let attempts: Vec<u32> = db.fetch_all(attempts.clone()).await.unwrap();
        assert_eq!(attempts, vec![0; waiting]);
        switch(db, owner, false).await;
    }
    forge.run_jobs().await;
    assert_eq!(count.load(Ordering::Relaxed), 3);
}
