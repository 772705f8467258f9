//! A forge with a fake step and fake storage nodes, in which alice owns the public repository `app`.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use axum::extract::Path as UrlPath;
use axum::{Extension, Router};
use domain::Repository;
use frontend_code::CodeModule;
use frontend_core::cluster::{ClusterError, ClusterReport, ClusterSource, Erasure};
use frontend_core::content_purge::{ContentPurgeStep, FindingSource, Holder, PurgedContent};
use frontend_core::routing::{extension, get};
use frontend_core::{AppState, Module};
use frontend_orgs::OrgsModule;
use frontend_purge::PurgeModule;
use git_id::{ObjectId, RefName};
use git_store::View;
use platform_db::sql;
use platform_jobs::{Job, JobError, Progress, Registry};
use platform_testkit::api::{call, send};
use platform_testkit::git::{commit, fails, git};
use platform_testkit::{TestForge, manual_clock};
use runtime::{ManualClock, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::Barrier;

pub(super) const PURGES: &str = "/repos/alice/app/purges";

/// The ref that the fake step owns.
pub(super) const PULL_REF: &str = "refs/pull/1/head";

/// The id of the only secret finding.
pub(super) const FINDING: i64 = 7;

#[derive(Debug, Default)]
pub(super) struct Record {
    /// The method of the step that fails.
    pub(super) failing: &'static str,
    /// The repository in which `remove` fails.
    pub(super) failing_repository: &'static str,
    /// The nodes that do not respond.
    pub(super) absent_nodes: Vec<u64>,
    /// The git commands that the next calls of `release` run in the work tree, the last one first.
    pub(super) on_release: Vec<Vec<String>>,
    /// The repositories and objects that `remove` was called for.
    pub(super) removed: HashSet<(String, String)>,
    /// The cache directories and repositories that `evict` was called for.
    pub(super) evicted: Vec<(PathBuf, String)>,
    /// The times that `erase` was called with.
    pub(super) erasures: HashSet<Timestamp>,
    pub(super) finding_file: Option<ObjectId>,
    work: PathBuf,
}

/// The step, the nodes and the findings of one frontend.
#[derive(Debug)]
struct Fake {
    record: Arc<Mutex<Record>>,
    cache: PathBuf,
}

impl Fake {
    fn enter(&self, method: &str) -> Result<MutexGuard<'_, Record>, JobError> {
        let record = self.record.lock().unwrap();
        match record.failing == method {
            true => Err(format!("{method} is made to fail").into()),
            false => Ok(record),
        }
    }
}

#[async_trait]
impl ContentPurgeStep for Fake {
    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        Ok(vec![Holder {
            kind: "fake",
            description: format!("<b>{} commits</b>", content.commits.len()),
            path: Some("/alice/app/pulls/1".to_owned()),
        }])
    }

    async fn own_refs(&self, _: &Repository, refs: &[RefName]) -> Result<Vec<RefName>, JobError> {
        Ok(refs
            .iter()
            .filter(|it| it.as_str() == PULL_REF)
            .cloned()
            .collect())
    }

    async fn release(&self, _: &PurgedContent) -> Result<Progress, JobError> {
        let (work, command) = {
            let mut record = self.enter("release")?;
            (record.work.clone(), record.on_release.pop())
        };
        if let Some(command) = command {
            git(&work, &Vec::from_iter(command.iter().map(String::as_str))).await;
        }
        Ok(Progress::Done)
    }

    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        let (mut record, name) = (self.enter("remove")?, content.repository.full_name());
        if name == record.failing_repository {
            return Err("the repository is made to fail".into());
        }
        // One object per call.
        let mut ids = content.commits.iter().chain(&content.blobs);
        let has_more = ids.any(|id| record.removed.insert((name.clone(), id.to_string())));
        Ok(Progress::more_if(has_more))
    }

    async fn evict(&self, repository: &Repository) -> Result<(), JobError> {
        let entry = (self.cache.clone(), repository.full_name());
        self.enter("evict")?.evicted.push(entry);
        Ok(())
    }
}

#[async_trait]
impl ClusterSource for Fake {
    async fn report(&self) -> Result<ClusterReport, ClusterError> {
        Err("the storage is in memory".into())
    }

    async fn erase(&self, since: Timestamp) -> Result<Erasure, ClusterError> {
        let mut record = self.enter("erase")?;
        record.erasures.insert(since);
        Ok(Erasure {
            waiting_for: record.absent_nodes.clone(),
            is_done: record.absent_nodes.is_empty(),
        })
    }
}

#[async_trait]
impl FindingSource for Fake {
    async fn files(&self, _: &Repository, id: i64) -> Result<Vec<ObjectId>, JobError> {
        let file = self.enter("files")?.finding_file;
        Ok(Vec::from_iter(file.filter(|_| id == FINDING)))
    }
}

/// A long job that reads a commit of `alice/app`, meets the test twice, and then stores a copy.
#[derive(Serialize, Deserialize)]
pub(super) struct CopyCommit(pub(super) String);

impl Job for CopyCommit {
    const NAME: &'static str = "test.copy_commit";
    const TIMEOUT: Duration = Duration::from_secs(3600);
}

#[derive(Clone, Debug)]
struct Copier {
    state: Arc<AppState>,
    record: Arc<Mutex<Record>>,
    meeting: Arc<Barrier>,
}

impl Copier {
    async fn copy(self, job: CopyCommit) -> Result<Progress, JobError> {
        let repository = self.state.forge.repositories.find("alice", "app").await?;
        let view = View::open(&self.state.git, &repository.unwrap()).await?;
        let id: ObjectId = job.0.parse().unwrap();
        assert!(view.objects().await?.contains(&id));
        drop(view);
        self.meeting.wait().await;
        self.meeting.wait().await;
        let copy = ("alice/app".to_owned(), job.0);
        self.record.lock().unwrap().removed.remove(&copy);
        Ok(Progress::Done)
    }
}

/// Does in a request what [`CopyCommit`] does in a job.
async fn copy_in_request(
    Extension(copier): Extension<Copier>,
    UrlPath(commit): UrlPath<String>,
) -> &'static str {
    copier.copy(CopyCommit(commit)).await.unwrap();
    "copied"
}

impl Module for Copier {
    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
            .route("/copy-commit/{id}", get(copy_in_request))
            .layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), Self::copy);
    }
}

pub(super) struct Site {
    pub(super) forge: TestForge,
    pub(super) work: PathBuf,
    pub(super) clock: ManualClock,
    /// The barrier of [`CopyCommit`].
    pub(super) meeting: Arc<Barrier>,
    record: Arc<Mutex<Record>>,
}

/// A pushed commit that adds `secret.txt`.
pub(super) struct Leak {
    pub(super) commit: String,
    pub(super) blob: String,
}

impl Site {
    pub(super) async fn start() -> Self {
        let ((runtime, clock), record) = (manual_clock(), Arc::<Mutex<Record>>::default());
        let (shared, meeting) = (Arc::clone(&record), Arc::new(Barrier::new(2)));
        let shared_meeting = Arc::clone(&meeting);
        let builder = TestForge::builder().runtime(runtime).modules(move |state| {
            let fake = Arc::new(Fake {
                record: Arc::clone(&shared),
                cache: state.config.cache_directory.clone(),
            });
            let module =
                PurgeModule::new(state, vec![fake.clone()], Some(fake.clone()), Some(fake));
            let orgs = OrgsModule::new(state);
            let copier = Copier {
                state: Arc::clone(state),
                record: Arc::clone(&shared),
                meeting: Arc::clone(&shared_meeting),
            };
            vec![
                Box::new(CodeModule),
                Box::new(orgs),
                Box::new(module),
                Box::new(copier),
            ]
        });
        let forge = builder.start().await;
        forge.user("alice").await;
        forge.user("bob").await;
        let repository = json!({"name": "app", "auto_init": true, "default_branch": "main"});
        send(&forge, "alice", "POST /user/repos", repository, 201).await;
        let url = forge.url("alice", "alice/app.git");
        git(forge.scratch.path(), &["clone", "-q", &url, "work"]).await;
        let work = forge.path("work");
        record.lock().unwrap().work = work.clone();
        Self {
            forge,
            work,
            clock,
            meeting,
            record,
        }
    }

    pub(super) fn record(&self) -> MutexGuard<'_, Record> {
        self.record.lock().unwrap()
    }

    /// Runs git in the work tree. The arguments are separated by spaces.
    pub(super) async fn git(&self, line: &str) -> String {
        git(&self.work, &Vec::from_iter(line.split(' '))).await
    }

    /// Returns the messages of a git command that must fail.
    pub(super) async fn git_fails(&self, line: &str) -> String {
        fails(&self.work, &Vec::from_iter(line.split(' '))).await
    }

    /// Commits a file, and returns the commit's id.
    pub(super) async fn commit(&self, path: &str, content: &str) -> String {
        commit(&self.work, path, content).await;
        self.git("rev-parse HEAD").await
    }

    /// Pushes a leak to `main`.
    pub(super) async fn leak(&self) -> Leak {
        let commit = self.commit("secret.txt", "swordfish").await;
        self.git("push -q origin main").await;
        let blob = self.git("rev-parse HEAD:secret.txt").await;
        Leak { commit, blob }
    }

    /// Force-pushes a commit and its descendants away.
    pub(super) async fn rewind(&self, commit: &str) {
        self.git(&format!("reset -q --hard {commit}~1")).await;
        self.git("push -q --force origin main").await;
    }

    /// Forks a repository, and adds the fork as the remote of the user's name.
    pub(super) async fn fork(&self, user: &str, from: &str) {
        send(
            &self.forge,
            user,
            &format!("POST /repos/{from}/forks"),
            json!({}),
            202,
        )
        .await;
        let url = self.forge.url(user, &format!("{user}/app.git"));
        self.git(&format!("remote add {user} {url}")).await;
    }

    pub(super) async fn preview(&self, body: Value) -> Value {
        let line = format!("POST {PURGES}/preview");
        send(&self.forge, "alice", &line, body, 200).await.json()
    }

    /// Starts a purge, and returns the path of its status.
    pub(super) async fn purge(&self, body: Value) -> String {
        let started = send(&self.forge, "alice", &format!("POST {PURGES}"), body, 202).await;
        format!("{PURGES}/{}", started.json()["id"])
    }

    /// Likewise for the maintenance extent `drop`.
    pub(super) async fn drop_unreachable(&self) -> String {
        let (line, body) = (
            "POST /repos/alice/app/maintenance",
            json!({"extent": "drop"}),
        );
        let started = send(&self.forge, "alice", line, body, 202).await;
        let location = started.header("location").unwrap();
        location.split_once("/api/v1").unwrap().1.to_owned()
    }

    pub(super) async fn status(&self, purge: &str) -> Value {
        self.forge.run_jobs().await;
        let owner = purge.split('/').nth(2).unwrap();
        call(&self.forge, owner, &format!("GET {purge}"), 200)
            .await
            .json()
    }

    /// Runs jobs and advances the clock until a purge has a status, and returns the purge.
    pub(super) async fn reach(&self, purge: &str, expected: &str) -> Value {
        for _ in 0..150 {
            let status = self.status(purge).await;
            if status["status"] == expected {
                return status;
            }
            self.clock.advance(Duration::from_secs(5));
        }
        panic!("not {expected}: {}", self.status(purge).await);
    }

    /// Returns whether a repository serves a blob.
    pub(super) async fn has(&self, owner: &str, blob: &str) -> bool {
        let line = format!("GET /repos/{owner}/app/git/blobs/{blob}");
        let request = platform_testkit::api::request(owner, &line);
        self.forge.send(request).await.status == 200
    }

    pub(super) fn has_removed(&self, repository: &str, id: &str) -> bool {
        self.record()
            .removed
            .contains(&(repository.to_owned(), id.to_owned()))
    }

    pub(super) fn has_evicted(&self, cache: &Path, repository: &str) -> bool {
        self.record()
            .evicted
            .contains(&(cache.to_owned(), repository.to_owned()))
    }

    pub(super) async fn count(&self, rows: &str) -> u64 {
        let select = sql!(format!("SELECT count(*) FROM {rows}"));
        self.forge.forge.db.fetch_one(select).await.unwrap()
    }

    /// Returns the action and the actor of each audit event of purges, sorted.
    pub(super) async fn audit(&self) -> Vec<String> {
        let select = sql!(
            "SELECT action || ' ' || actor_name AS line FROM audit_events \
             WHERE action LIKE 'repository.purge_%' AND action <> 'repository.purge' ORDER BY action"
        );
        self.forge.forge.db.fetch_all(select).await.unwrap()
    }
}

pub(super) fn secret() -> Value {
    json!({"paths": ["secret.txt"]})
}

pub(super) fn words(line: &str) -> Vec<String> {
    line.split(' ').map(str::to_owned).collect()
}
