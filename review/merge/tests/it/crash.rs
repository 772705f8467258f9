//! Merges whose frontend stops at each of their steps.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use domain::Viewer;
use domain::repositories::MergeMethod;
use platform_db::sql;
use review_merge::limits::RECOVERY_DELAY;
use review_merge::{MergeRequest, Outcome, OverridePolicy};
use runtime::Runtime;
use serde_json::json;
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, MigrateError, Migration, QueryError, Rows, Statement,
    WatchCursor,
};
use storage_node_api::{Metadata, ReadPoint};
use storage_node_memory::MemoryStorage;
use tokio::sync::Notify;
use tracker_core::Change;

use crate::review_merge::World;

/// The text of a statement, and whether its batch commits before the frontend stops.
pub(super) type Step = (&'static str, bool);

const BEFORE_INTENT: Step = ("INSERT INTO merge_intents", false);
pub(super) const AFTER_INTENT: Step = ("INSERT INTO merge_intents", true);
pub(super) const AFTER_REF: Step = ("DELETE FROM merge_intents", false);
pub(super) const AFTER_ROW: Step = ("DELETE FROM merge_intents", true);

/// A database that blocks the first batch of a step until the test resumes it.
#[derive(Debug)]
pub(super) struct Gate {
    inner: MemoryStorage,
    step: Mutex<Option<Step>>,
    /// A step at which the task ends, instead of waiting.
    pub(super) fatal: Mutex<Option<Step>>,
    reached: Notify,
    resume: Notify,
}

#[async_trait]
impl Metadata for Gate {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        self.inner.query(point, statement).await
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        let is_due = |step: &mut Step| batch.statements.iter().any(|it| it.sql.starts_with(step.0));
        let fatal = self.fatal.lock().unwrap().take_if(is_due);
        if let Some((_, commits)) = fatal {
            if commits {
                self.inner.execute(batch).await?;
            }
            std::panic::resume_unwind(Box::new("the frontend stopped"));
        }
        let step = self.step.lock().unwrap().take_if(is_due);
        let Some((_, commits)) = step else {
            return self.inner.execute(batch).await;
        };
        if commits {
            self.inner.execute(batch.clone()).await?;
        }
        self.reached.notify_one();
        self.resume.notified().await;
        // A batch that has committed returns its first result again.
        self.inner.execute(batch).await
    }

    async fn migrate(&self, migrations: &[Migration]) -> Result<(), MigrateError> {
        self.inner.migrate(migrations).await
    }

    async fn migrate_module(
        &self,
        module: &str,
        migrations: &[Migration],
    ) -> Result<(), MigrateError> {
        self.inner.migrate_module(module, migrations).await
    }

    async fn watch(&self, topic: &str, after: WatchCursor, timeout: Duration) -> WatchCursor {
        self.inner.watch(topic, after, timeout).await
    }
}

pub(super) async fn start() -> (World, Arc<Gate>) {
    let gate = Arc::new(Gate {
        inner: platform_testkit::storage(Runtime::real()),
        step: Mutex::default(),
        fatal: Mutex::default(),
        reached: Notify::new(),
        resume: Notify::new(),
    });
    let storage = MemoryStorage::with_metadata(Arc::clone(&gate) as Arc<dyn Metadata>);
    let builder = platform_testkit::TestForge::builder().storage(Arc::new(storage));
    (World::start_on(builder).await, gate)
}

type Task = tokio::task::JoinHandle<Result<Outcome, review_merge::MergeError>>;

/// Starts a merge by alice, and returns its task once it is held up at `step`.
pub(super) async fn hold(
    world: &World,
    gate: &Gate,
    number: u64,
    method: MergeMethod,
    step: Step,
) -> Task {
    let (merger, repository) = (world.merger(), world.repository().await);
    let alice = world.forge.forge.accounts.by_name("alice").await.unwrap();
    let alice = Viewer::with_password(alice.unwrap());
    let mut request = MergeRequest::default();
    (request.options.method, request.options.delete_branch) = (Some(method), Some(true));
    request.force = OverridePolicy::Requested;
    *gate.step.lock().unwrap() = Some(step);
    let mut task =
        tokio::spawn(async move { merger.merge(&alice, &repository, number, request).await });
    tokio::select! {
        () = gate.reached.notified() => {}
        result = &mut task => panic!("the merge ended before {step:?}: {result:?}"),
    }
    task
}

pub(super) async fn crash(task: Task) {
    task.abort();
    assert!(task.await.unwrap_err().is_cancelled());
}

pub(super) async fn recover(world: &World) {
    world.clock.advance(RECOVERY_DELAY);
    world.forge.run_jobs().await;
}

/// Asserts that `main` has exactly one commit after `before`, and that row and event name it.
async fn assert_merged_once(world: &World, number: u64, before: &str) {
    let main = world.main().await;
    assert_eq!(world.log("%H", 2).await, format!("{main}\n{before}"));
    assert_eq!(
        world.get(&format!("/pulls/{number}")).await["merge_commit_sha"],
        main
    );
    let mut changes = std::mem::take(&mut *world.events.changes.lock().unwrap());
    changes.retain(|change| matches!(change, Change::Merged { .. }));
    let base = "main".to_owned();
    assert_eq!(changes, [Change::Merged { commit: main, base }]);
}

#[tokio::test]
async fn a_job_or_a_retry_completes_a_merge_that_crashed() {
    let (world, gate) = start().await;
    let steps = [BEFORE_INTENT, AFTER_INTENT, AFTER_REF, AFTER_ROW];
    let cases = steps
        .into_iter()
        .flat_map(|step| [(step, false), (step, true)]);
    for (index, (step, is_retried)) in cases.enumerate() {
        let branch = format!("branch{index}");
        let (number, _) = world.propose(&branch).await;
        let before = world.commit("main", &[("other", &branch)]).await;
        let method = [MergeMethod::Squash, MergeMethod::Merge, MergeMethod::Rebase][index % 3];
        crash(hold(&world, &gate, number, method, step).await).await;
        assert_eq!(world.main().await == before, step.0 == AFTER_INTENT.0);
        if !is_retried {
            recover(&world).await;
        }
        if is_retried || step == BEFORE_INTENT {
            let status = if step == BEFORE_INTENT { 200 } else { 405 };
            let body = json!({"do": "squash", "delete_branch_after_merge": true});
            world.merge("bob", number, body, status).await;
        }
        recover(&world).await;
        assert_merged_once(&world, number, &before).await;
        assert_eq!(
            world.tip("alice", &format!("refs/heads/{branch}")).await,
            None
        );
    }
}

#[tokio::test]
async fn a_frontend_that_was_only_slow_does_not_merge_again() {
    let (world, gate) = start().await;
    for (index, step) in [BEFORE_INTENT, AFTER_INTENT, AFTER_REF]
        .into_iter()
        .enumerate()
    {
        let (number, _) = world.propose(&format!("branch{index}")).await;
        let before = world.main().await;
        let task = hold(&world, &gate, number, MergeMethod::Squash, step).await;
        let is_first = step != BEFORE_INTENT;
        world
            .merge(
                "bob",
                number,
                json!({"do": "merge"}),
                if is_first { 405 } else { 200 },
            )
            .await;
        gate.resume.notify_one();
        assert_eq!(task.await.unwrap().is_ok(), is_first);
        recover(&world).await;
        assert_merged_once(&world, number, &before).await;
    }
}

#[tokio::test]
async fn recovery_respects_what_happened_after_the_crash() {
    let (world, gate) = start().await;
    // The head moved: only the evaluated one is merged, and the branch stays.
    let (number, head) = world.propose("a").await;
    crash(hold(&world, &gate, number, MergeMethod::Merge, AFTER_INTENT).await).await;
    let newer = world.commit("a", &[("a", "newer")]).await;
    world.wait_for_head(number, &newer).await;
    recover(&world).await;
    assert!(world.log("%P", 1).await.ends_with(&head));
    assert_eq!(world.get("/pulls/1").await["head"]["sha"], head);
    assert_eq!(world.tip("alice", "refs/heads/a").await, Some(newer));

    // The base moved after the merge, or before it.
    for (branch, step) in [("b", AFTER_REF), ("c", AFTER_INTENT)] {
        let (number, _) = world.propose(branch).await;
        crash(hold(&world, &gate, number, MergeMethod::Squash, step).await).await;
        let main = world.commit("main", &[("other", branch)]).await;
        recover(&world).await;
        assert_eq!(world.is_merged(number).await, step == AFTER_REF);
        assert_eq!(world.main().await, main);
    }

    // The pull request was closed.
    let main = world.main().await;
    crash(hold(&world, &gate, 3, MergeMethod::Squash, AFTER_INTENT).await).await;
    world
        .send("bob", "PATCH /pulls/3", json!({"state": "closed"}), 201)
        .await;
    recover(&world).await;
    assert_eq!(world.main().await, main);
    world
        .send("bob", "PATCH /pulls/3", json!({"state": "open"}), 201)
        .await;
    world.merge("bob", 3, json!({"do": "merge"}), 200).await;
}

#[tokio::test]
async fn an_override_is_recorded_once_whoever_finishes_its_merge() {
    let (world, gate) = start().await;
    let rule = json!({"required_approvals": 1, "block_admin_merge_override": false});
    world.protect(rule).await;
    let db = &world.forge.forge.db;
    for step in [AFTER_INTENT, AFTER_REF] {
        let (number, _) = world.propose(&format!("branch-{}", step.1)).await;
        crash(hold(&world, &gate, number, MergeMethod::Squash, step).await).await;
        recover(&world).await;
        assert!(world.is_merged(number).await);
        let query = "SELECT count(*) FROM audit_events WHERE action = 'pull_request.override' \
                     AND actor_name = 'alice' AND details LIKE '%approvals%'";
        assert_eq!(db.fetch_one::<u64>(sql!(query)).await.unwrap(), number);
        let mut changes = std::mem::take(&mut *world.events.changes.lock().unwrap());
        changes.retain(|change| matches!(change, Change::RulesOverridden { .. }));
        assert_eq!(changes.len(), 1);
    }
}
