//! Recording the automations that were stored without a row, and forgetting those that are gone.
//!
//! This runs at each start, and periodically. An automation whose creator is unknown is paused.

use std::collections::BTreeMap;
use std::time::Duration;

use platform_db::{Batch, DbError, Guard, SqlBuilder, sql};
use platform_jobs::{Job, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::automations::{Automations, Kind, NewAutomation, Place, TakeOverStep};
use crate::{AccountId, RepositoryKey};

/// The most rows of one kind that one round handles.
const ROUND: usize = 50;

/// How long after a row's creation its audit event may be dated.
const AUDIT_WINDOW: Duration = Duration::from_secs(60);

/// The most audit events that are examined for one row.
const AUDIT_EVENTS: u32 = 200;

/// A module's description of one kind of automation.
#[derive(Clone, Copy, Debug)]
pub struct Source {
    /// The kind.
    pub kind: Kind,
    /// A query for all of them, with the columns of [`SourceRow`].
    pub rows: &'static str,
    /// A query that has a row while the automation with the id `au.id` exists.
    pub exists: &'static str,
    /// Returns the name and the origin of a row.
    pub describe: fn(&SourceRow) -> (String, Origin),
    /// The step that the module runs when one is taken over or resumed.
    pub on_take_over: Option<TakeOverStep>,
}

/// An automation as its module stores it.
#[derive(Clone, Debug, Deserialize)]
pub struct SourceRow {
    /// Its id.
    pub id: i64,
    /// Its repository, or 0.
    pub repository_id: i64,
    /// Its owner, or 0 for the site. Ignored if it has a repository.
    pub owner_id: i64,
    /// When it was created.
    pub created: Timestamp,
    /// The text from which its name is taken.
    pub name: String,
    /// Anything else that [`Source::describe`] needs.
    pub detail: String,
}

/// Where the creator of an automation is found.
#[derive(Clone, Debug)]
pub enum Origin {
    /// The module knows the user, or that there is no record of one.
    Stored(Option<AccountId>),
    /// It is the actor of the audit event with this action and these details.
    Audited(&'static str, Vec<(&'static str, String)>),
    /// The same, where the event has one of two actions.
    AuditedEither([&'static str; 2], Vec<(&'static str, String)>),
}

/// The job that calls [`Automations::reconcile`].
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct ReconcileAutomations;

impl Job for ReconcileAutomations {
    const NAME: &'static str = "automation.reconcile";
}

impl Automations {
    /// Records all automations that have no row. It writes only if there is something to do.
    #[boxed::future]
    pub async fn start_reconciling(&self) -> Result<(), DbError> {
        while self.record_missing().await? == Progress::More {}
        Ok(())
    }

    /// Records some automations that have no row, and deletes some rows whose automation is gone.
    #[boxed::future]
    pub async fn reconcile(&self) -> Result<Progress, DbError> {
        let mut has_more = self.record_missing().await? == Progress::More;
        for Source { kind, exists, .. } in self.sources() {
            let is_gone = format!("SELECT au.id FROM automations au WHERE NOT EXISTS ({exists})");
            let query = sql!(format!("{is_gone} AND au.kind = $1 LIMIT $2"), kind, ROUND);
            let gone: Vec<i64> = self.db.fetch_all(query).await?;
            has_more |= gone.len() == ROUND;
            if !gone.is_empty() {
                let ids = SqlBuilder::new(sql!(is_gone))
                    .push_in("AND au.id", gone)
                    .build();
                self.db.execute(Self::forget_selected(ids)).await?;
            }
        }
        Ok(Progress::more_if(has_more))
    }

    async fn record_missing(&self) -> Result<Progress, DbError> {
        let mut has_more = false;
        for source in self.sources() {
            let mut query = SqlBuilder::new(sql!(format!(
                "SELECT s.id, s.repository_id, s.owner_id, s.created, s.name, s.detail FROM ({}) AS s \
                 WHERE NOT EXISTS (SELECT 1 FROM automations au WHERE au.id = s.id)",
                source.rows
            )));
            let query = query.push(sql!("LIMIT $1", ROUND)).build();
            let rows: Vec<SourceRow> = self.db.fetch_all(query).await?;
            has_more |= self.record_rows(&source, &rows).await? == Progress::More;
        }
        Ok(Progress::more_if(has_more))
    }

    async fn record_rows(&self, source: &Source, rows: &[SourceRow]) -> Result<Progress, DbError> {
        if rows.is_empty() {
            return Ok(Progress::Done);
        }
        let mut batch = Batch::new();
        for row in rows {
            let (name, origin) = (source.describe)(row);
            let new = NewAutomation {
                id: row.id,
                kind: source.kind,
                place: match (row.repository_id, row.owner_id) {
                    (0, 0) => Place::Site,
                    (0, owner) => Place::Owner(AccountId(owner)),
                    (repository, _) => Place::Repository(RepositoryKey(repository)),
                },
                name: &name,
                by: self.creator(row, origin).await?,
            };
            batch.push(
                new.insert(row.created, "DO NOTHING")
                    .guarded(Guard::Rows(1)),
            );
        }
        let flags = sql!(
            "UPDATE automations SET is_unattributed = CASE WHEN responsible_id IS NULL THEN 1 ELSE 0 END, \
             is_restored = CASE WHEN created <= (SELECT max(r.created) FROM restores r) \
             THEN CAST($1 AS BIGINT) ELSE 0 END",
            source.kind.writes_outside()
        );
        batch.push(
            SqlBuilder::new(flags)
                .push_in("WHERE id", rows.iter().map(|row| row.id))
                .build(),
        );
        match self.db.execute(batch).await {
            Ok(_) => Ok(Progress::more_if(rows.len() == ROUND)),
            // Another frontend has recorded one of them.
            Err(error) if error.failed_guard().is_some() => Ok(Progress::More),
            Err(error) => Err(error),
        }
    }

    async fn creator(&self, row: &SourceRow, origin: Origin) -> Result<Option<AccountId>, DbError> {
        let ([action, other], expected) = match origin {
            Origin::Stored(user) => return Ok(user),
            Origin::Audited(action, expected) => ([action; 2], expected),
            Origin::AuditedEither(actions, expected) => (actions, expected),
        };
        let query = sql!(
            "SELECT actor_id, details FROM audit_events WHERE action IN ($1, $6) AND created >= $2 \
             AND created <= $3 AND COALESCE(repository_id, 0) = $4 ORDER BY created, id LIMIT $5",
            action,
            row.created,
            row.created.plus(AUDIT_WINDOW),
            row.repository_id,
            AUDIT_EVENTS,
            other,
        );
        let events: Vec<(Option<AccountId>, String)> = self.db.fetch_all(query).await?;
        let found = events.into_iter().find(|(_, details)| {
            let details: BTreeMap<String, String> =
                serde_json::from_str(details).unwrap_or_default();
            expected
                .iter()
                .all(|(name, value)| details.get(*name) == Some(value))
        });
        Ok(found.and_then(|(actor, _)| actor))
    }
}
