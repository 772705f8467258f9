//! The stored items of a registry import.

use std::collections::BTreeMap;

use domain::DbError;
use integrations_sources::registries::{Item, Task};
use platform_db::{SqlBuilder, Statement, ToValue, sql, text_enum};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::layout;
use super::model::RegistryImport;
use crate::import::{from_json, to_json};
use crate::limits::{ITEM_TASK_BYTES, ITEM_TEXT_BYTES, ROWS_PER_STATEMENT};
use crate::run::rows::{groups, size};

text_enum! {
    /// The status of an item. `listed` is a list that was read.
    #[derive(ToSchema)]
    #[schema(as = RegistryImportOutcome)]
    pub(super) enum Outcome {
        Pending = "pending",
        Listed = "listed",
        Copied = "copied",
        Unverified = "unverified",
        Unchanged = "unchanged",
        Skipped = "skipped",
        LeftOut = "left_out",
    }
}

/// An item in the queue.
#[derive(Deserialize)]
pub(super) struct Pending {
    pub(super) id: String,
    pub(super) kind: String,
    #[serde(deserialize_with = "from_json")]
    pub(super) task: Task,
    /// The content that an earlier run copied: hashes separated by spaces, a digest or a version.
    pub(super) fingerprint: String,
    pub(super) name: String,
    pub(super) priority: u32,
}

impl Pending {
    /// Returns the id of the index that listed a tag or a state, which is named `REPOSITORY/PACKAGE@…`.
    pub(super) fn index_id(&self) -> Option<String> {
        let (package, _) = self
            .name
            .rsplit_once('@')
            .filter(|_| self.priority > INDEX_PRIORITY)?;
        Some(id_of(&self.kind, &format!("{package} (index)")))
    }
}

/// A repository, list, file or tag of the source.
#[derive(Deserialize, Serialize, ToSchema)]
#[schema(as = RegistryImportItem)]
pub(super) struct Entry {
    /// The package type, or `repository`.
    #[serde(rename = "type")]
    pub(super) kind: String,
    pub(super) name: String,
    pub(super) outcome: Outcome,
    pub(super) reason: String,
}

/// Makes a text from the source fit for a row and a terminal.
pub(super) fn storable(text: &str) -> String {
    text[..text.floor_char_boundary(ITEM_TEXT_BYTES)].replace(char::is_control, " ")
}

/// The priority of the comparisons, which follow all files.
pub(super) const INDEX_PRIORITY: u32 = 10;

/// Returns the id of an item that has this type and name.
pub(super) fn id_of(kind: &str, key: &str) -> String {
    hex::encode(&blake3::hash(format!("{kind} {key}").as_bytes()).as_bytes()[..16])
}

/// Lists come first, and whatever refers to a file comes after it.
fn priority(task: &Task) -> u32 {
    match task {
        Task::List(_) | Task::Skip(_) | Task::LeaveOut(_) => 0,
        Task::File(file) => 1 + layout::rank(file),
        Task::Image(image) => 1 + u32::from(image.reference.contains(':')),
        Task::Index(_) => INDEX_PRIORITY,
        Task::DistTag { .. } | Task::Deprecation { .. } | Task::State { .. } => INDEX_PRIORITY + 1,
    }
}

/// Returns statements that queue the items that a run has not listed yet. Each fits into a batch.
pub(super) fn enqueue(import: i64, run: u64, items: &[Item]) -> Result<Vec<Statement>, DbError> {
    let mut rows = BTreeMap::new();
    for item in items {
        let mut task = to_json(&item.task)?;
        let key = if matches!(item.task, Task::List(_)) {
            &task
        } else {
            &item.name
        };
        let id = id_of(&item.kind, key);
        if task.len() > ITEM_TASK_BYTES {
            task = to_json(&Task::LeaveOut(format!(
                "its description is longer than {ITEM_TASK_BYTES} bytes"
            )))?;
        }
        let (priority, name) = (priority(&item.task), storable(&item.name));
        let row: [&dyn ToValue; 8] = [
            &import,
            &id,
            &run,
            &Outcome::Pending,
            &priority,
            &item.kind,
            &name,
            &task,
        ];
        rows.insert(id.clone(), row.map(|it| it.to_value()));
    }
    let insert = "INSERT INTO registry_import_items (import_id, id, run_id, outcome, priority, type, name, task)";
    let update = "ON CONFLICT (import_id, id) DO UPDATE SET run_id = excluded.run_id, reason = '', \
        outcome = excluded.outcome, priority = excluded.priority, task = excluded.task \
        WHERE registry_import_items.run_id <> excluded.run_id";
    let groups = groups(
        Vec::from_iter(rows.into_values()),
        ROWS_PER_STATEMENT,
        |row| size(row),
    );
    Ok(groups
        .into_iter()
        .map(|rows| {
            SqlBuilder::new(sql!(insert))
                .push_values(rows)
                .push(sql!(update))
                .build()
        })
        .collect())
}

impl RegistryImport {
    /// Returns the query for the next [`Pending`] items.
    pub(super) fn next_items(&self, limit: u32) -> Statement {
        let select = "SELECT id, type AS kind, task, fingerprint, name, priority FROM registry_import_items \
            WHERE import_id = $1 AND run_id = $2 AND outcome = 'pending' ORDER BY priority, name, id LIMIT $3";
        sql!(select, self.id, self.run_id, limit)
    }

    /// Returns the query for the latest run's entries of one outcome, or else for those that need attention.
    pub(super) fn entries(&self, outcome: Option<Outcome>) -> Statement {
        let select = "SELECT type, name, outcome, reason FROM registry_import_items WHERE import_id = $1 AND run_id = $2";
        let outcomes = outcome.map_or(
            vec![Outcome::LeftOut, Outcome::Skipped, Outcome::Unverified],
            |it| vec![it],
        );
        SqlBuilder::new(sql!(select, self.id, self.run_id))
            .push_in("AND outcome", outcomes)
            .push(sql!("ORDER BY outcome, priority, name, id"))
            .build()
    }
}
