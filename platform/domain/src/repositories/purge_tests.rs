//! Erasing repositories and sweeping sessions as jobs.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use git_id::HashKind;
use platform_db::sql;
use platform_jobs::{Config, JobError, Progress, Registry, Worker};
use tokio::sync::Barrier;
use tokio::time::timeout;

use super::{NewRepository, PurgeStep, Repository, RepositoryVisibility};
use crate::Forge;
use crate::accounts::User;
use crate::limits::{
    CONCURRENT_PURGE_STEPS, DELETE_BATCH, RECONCILE_INTERVAL, SESSION_SWEEP_INTERVAL,
};
use crate::testing::{forge, forge_and_clock, user};

/// The numbers from 1 to `$1`, as the table `n (i)`.
const NUMBERS: &str =
    "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < $1)";

/// A module's data: each call deletes one unit.
#[derive(Debug, Default)]
struct Units {
    left: AtomicU32,
    is_failing: AtomicBool,
}

#[async_trait]
impl PurgeStep for Units {
    async fn purge(&self, _: &Repository) -> Result<Progress, JobError> {
        if self.is_failing.load(Ordering::Relaxed) {
            return Err("no such table".into());
        }
        let left = self.left.load(Ordering::Relaxed).saturating_sub(1);
        self.left.store(left, Ordering::Relaxed);
        Ok(Progress::more_if(left > 0))
    }
}

fn add_units(forge: &Forge, count: u32) -> Arc<Units> {
    let units = Arc::new(Units::default());
    units.left.store(count, Ordering::Relaxed);
    forge.repositories.add_purge_step(units.clone());
    units
}

async fn worker(forge: &Forge) -> Worker {
    let mut registry = Registry::new();
    forge.register_jobs(&mut registry);
    let worker = Worker::new(forge.db.clone(), registry, Config::default());
    worker.install().await.unwrap();
    worker
}

async fn create(forge: &Forge, owner: &User, name: &str) -> Repository {
    let new = NewRepository {
        name,
        description: "",
        visibility: RepositoryVisibility::Public,
        is_template: false,
        disabled_units: Default::default(),
        default_branch: None,
        hash: HashKind::Sha1,
    };
    forge.repositories.create(owner.into(), new).await.unwrap()
}

async fn count(forge: &Forge, table: &str) -> u64 {
    let count = sql!(format!("SELECT count(*) FROM {table}"));
    forge.db.fetch_one(count).await.unwrap()
}

async fn add_certificates(forge: &Forge, repository: &Repository, count: u64) {
    let insert = format!(
        "{NUMBERS} INSERT INTO push_certificates \
         SELECT concat($2, '-', i), $2, 1, NULL, '', '', 1, i FROM n"
    );
    let insert = sql!(insert, count, repository.key);
    forge.db.execute(insert).await.unwrap();
}

#[tokio::test]
async fn a_large_repository_is_erased_in_bounded_batches_and_its_name_is_free_at_once() {
    let forge = forge().await;
    let (worker, alice) = (worker(&forge).await, user(&forge, "alice").await);
    let large = create(&forge, &alice, "project").await;
    add_certificates(&forge, &large, 3 * DELETE_BATCH + 1).await;
    forge.repositories.delete(&large).await.unwrap();
    assert_eq!(
        count(&forge, "push_certificates").await,
        2 * DELETE_BATCH + 1
    );

    let successor = create(&forge, &alice, "project").await;
    add_certificates(&forge, &successor, 5).await;
    assert_eq!(worker.run_until_idle().await.unwrap(), 3);
    assert_eq!(count(&forge, "push_certificates").await, 5);
    assert_eq!(count(&forge, "repositories").await, 1);
    assert!(forge.repositories.record(&successor).await.is_ok());
}

#[tokio::test]
async fn cron_purges_a_removed_repository_with_its_modules_data_after_the_window() {
    let (forge, clock) = forge_and_clock().await;
    let (worker, units) = (worker(&forge).await, add_units(&forge, 5));
    let removed = create(&forge, &user(&forge, "alice").await, "project").await;
    let window = 2 * RECONCILE_INTERVAL;
    forge.repositories.remove(&removed, window).await.unwrap();
    for (units_left, rows) in [(5, 1), (0, 0)] {
        clock.advance(RECONCILE_INTERVAL);
        worker.run_until_idle().await.unwrap();
        assert_eq!(units.left.load(Ordering::Relaxed), units_left);
        assert_eq!(count(&forge, "removed_repositories").await, rows);
        assert_eq!(count(&forge, "removals").await, rows);
    }
}

#[tokio::test]
async fn a_deletion_succeeds_without_the_job_tables_and_is_finished_once_they_exist() {
    let (forge, clock) = forge_and_clock().await;
    let (alice, units) = (user(&forge, "alice").await, add_units(&forge, 3));
    units.is_failing.store(true, Ordering::Relaxed);
    let deleted = create(&forge, &alice, "project").await;
    forge.repositories.delete(&deleted).await.unwrap();
    create(&forge, &alice, "project").await;
    assert_eq!(count(&forge, "repositories").await, 2);

    units.is_failing.store(false, Ordering::Relaxed);
    let worker = worker(&forge).await;
    clock.advance(RECONCILE_INTERVAL);
    worker.run_until_idle().await.unwrap();
    assert_eq!(units.left.load(Ordering::Relaxed), 0);
    assert_eq!(count(&forge, "repositories").await, 1);
}

#[tokio::test]
async fn cron_deletes_more_expired_sessions_than_one_batch_takes() {
    let (forge, clock) = forge_and_clock().await;
    let (worker, alice) = (worker(&forge).await, user(&forge, "alice").await);
    let sweep = forge.db.now().plus(SESSION_SWEEP_INTERVAL);
    // All but the last expire before the sweep.
    let insert = format!(
        "{NUMBERS} INSERT INTO tokens (id, user_id, kind, name, hash, last_eight, scopes, created, \
         expires) SELECT i, $2, 'session', concat(i), concat(i), '', '', 0, \
         CASE i WHEN $1 THEN $3 ELSE 1 END FROM n"
    );
    let later = sweep.plus(Duration::from_secs(1));
    let insert = sql!(insert, 2 * DELETE_BATCH + 5, alice.id, later);
    forge.db.execute(insert).await.unwrap();
    clock.advance(SESSION_SWEEP_INTERVAL);
    worker.run_until_idle().await.unwrap();
    assert_eq!(count(&forge, "tokens").await, 1);
}

/// A step that ends only when enough others have started.
#[derive(Debug)]
struct Waiting(Barrier);

#[async_trait]
impl PurgeStep for Waiting {
    async fn purge(&self, _: &Repository) -> Result<Progress, JobError> {
        timeout(Duration::from_secs(30), self.0.wait()).await?;
        Ok(Progress::Done)
    }
}

#[tokio::test]
async fn modules_do_not_wait_for_each_other_to_purge_a_repository() {
    let forge = forge().await;
    let step = Arc::new(Waiting(Barrier::new(CONCURRENT_PURGE_STEPS)));
    for _ in 0..2 * CONCURRENT_PURGE_STEPS {
        forge.repositories.add_purge_step(step.clone());
    }
    let deleted = create(&forge, &user(&forge, "alice").await, "project").await;
    forge.repositories.delete(&deleted).await.unwrap();
    assert_eq!(count(&forge, "repositories").await, 0);
}
