//! Events of changes that commit outside the database, such as ref updates.

use std::collections::BTreeMap;
use std::time::Duration;

use platform_db::{Batch, Db, DbError, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::audit::Event;
use crate::{AccountId, RepositoryKey};

/// The time after which a change counts as interrupted.
const RECOVERY_DELAY: Duration = Duration::from_secs(300);

/// An [`Event`] with its id and time. Jobs store it, so later releases must read this form.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PreparedEvent {
    /// Its id in the log.
    pub id: i64,
    pub(super) created: Timestamp,
    pub(super) action: String,
    pub(super) actor_id: Option<AccountId>,
    pub(super) actor_name: String,
    pub(super) sudo_by: String,
    pub(super) address: String,
    pub(super) owner_id: Option<AccountId>,
    pub(super) repository_id: Option<RepositoryKey>,
    pub(super) target: String,
    pub(super) details: BTreeMap<String, String>,
}

impl PreparedEvent {
    pub(super) fn statement(&self) -> Statement {
        sql!(
            "INSERT INTO audit_events (id, created, action, actor_id, actor_name, sudo_by, \
             address, owner_id, repository_id, target, details, site_queue, owner_queue) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, \
             (SELECT id FROM audit_queues WHERE owner_id = 0), \
             (SELECT id FROM audit_queues WHERE owner_id = $8))",
            self.id,
            self.created,
            self.action,
            self.actor_id,
            self.actor_name,
            self.sudo_by,
            self.address,
            self.owner_id,
            self.repository_id,
            self.target,
            serde_json::json!(self.details).to_string(),
        )
    }

    /// Returns the statement that records the event, unless the log has its id already.
    pub fn insert_once(&self) -> Statement {
        let mut statement = self.statement();
        statement.sql.push_str(" ON CONFLICT DO NOTHING");
        statement
    }
}

/// Events that are stored in a job before their change is attempted. Unless the caller reports the
/// outcome in time, the job records them with `outcome: unknown`.
#[derive(Debug, Serialize, Deserialize)]
pub struct PendingEvents {
    id: i64,
    events: Vec<PreparedEvent>,
}

impl Job for PendingEvents {
    const NAME: &'static str = "audit.recover";

    fn dedup_key(&self) -> Option<String> {
        Some(self.id.to_string())
    }
}

impl PendingEvents {
    /// The most events that fit into one job.
    pub const CAPACITY: usize = 50;

    /// Stores the events. If this fails, the change must not be made.
    #[boxed::future]
    pub async fn begin(db: &Db, events: Vec<Event>) -> Result<Self, DbError> {
        let pending = Self {
            id: db.new_id(),
            events: events.into_iter().map(|event| event.prepare(db)).collect(),
        };
        let mut batch = Batch::new();
        pending.enqueue_after(db, &mut batch, RECOVERY_DELAY)?;
        db.execute(batch).await?;
        Ok(pending)
    }

    /// Records the events whose change took effect, and drops the others.
    #[boxed::future]
    pub async fn finish(mut self, db: &Db, took_effect: Vec<bool>) -> Result<(), DbError> {
        let mut batch = Batch::new();
        for (event, took_effect) in self.events.drain(..).zip(took_effect) {
            batch.extend(took_effect.then(|| event.insert_once()));
        }
        // This replaces the job's payload with an empty one.
        self.enqueue(db, &mut batch)?;
        db.execute(batch).await.map(drop)
    }
}

/// Records the events of an interrupted change.
pub(super) async fn recover(db: Db, pending: PendingEvents) -> Result<Progress, JobError> {
    let mut batch = Batch::new();
    for mut event in pending.events {
        event
            .details
            .insert("outcome".to_owned(), "unknown".to_owned());
        batch.push(event.insert_once());
    }
    if !batch.is_empty() {
        db.execute(batch).await?;
    }
    Ok(Progress::Done)
}
