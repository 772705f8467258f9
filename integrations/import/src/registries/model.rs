//! The row of a registry import, and its report.

use std::collections::BTreeMap;

use domain::AccountId;
use frontend_core::permission::Administer;
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use integrations_sources::registries::{Product, Selection};
use platform_db::{Guard, SqlBuilder, Statement, sql, text_enum};
use registry_core::{OwnerAccess, VisibilitySetting};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::items::Outcome;
use crate::import::from_json;
use crate::report::Status;

/// The right to see and change an owner's imports.
pub(super) type Access = OwnerAccess<Administer>;

text_enum! {
    pub(super) enum State {
        Running = "running",
        Failed = "failed",
        Finished = "finished",
        Deleting = "deleting",
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Plan {
    pub(super) selection: Selection,
    pub(super) visibility: VisibilitySetting,
}

/// The files, tags and deprecations of one type, by what became of them.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = RegistryImportCount)]
pub(super) struct Count {
    pub(super) copied: u64,
    /// Copied, but the source states no checksum.
    pub(super) unverified: u64,
    /// Already here, or copied by an earlier run.
    pub(super) unchanged: u64,
    /// Not meant to be copied, such as a proxy repository.
    pub(super) skipped: u64,
    pub(super) left_out: u64,
}

/// The progress of a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Checkpoint {
    /// The items that were added to the queue, and those that have left it.
    pub(super) found: u64,
    pub(super) done: u64,
    /// The temporary errors of the current item while the rest of the source worked.
    pub(super) item_failures: u32,
    pub(super) counts: BTreeMap<String, Count>,
    /// Whether the run compares indexes and lists images as files. Runs of release 1.0 did neither.
    #[serde(default)]
    pub(super) compares_indexes: bool,
}

impl Checkpoint {
    /// Counts an item that has left the queue.
    pub(super) fn add(&mut self, kind: &str, outcome: Outcome) {
        (self.done, self.item_failures) = (self.done + 1, 0);
        self.compares_indexes |= self.done == 1;
        if outcome != Outcome::Listed {
            let count = self.counts.entry(kind.to_owned()).or_default();
            match outcome {
                Outcome::Copied => count.copied += 1,
                Outcome::Unverified => count.unverified += 1,
                Outcome::Unchanged => count.unchanged += 1,
                Outcome::Skipped => count.skipped += 1,
                _ => count.left_out += 1,
            }
        }
    }
}

#[derive(Clone, Debug, Deserialize)]
pub(super) struct RegistryImport {
    pub(super) id: i64,
    pub(super) creator_id: AccountId,
    /// The name of the owner.
    pub(super) owner: String,
    pub(super) state: State,
    pub(super) run_id: u64,
    pub(super) revision: u64,
    /// The temporary errors in a row.
    pub(super) failures: u32,
    pub(super) due: Option<Timestamp>,
    pub(super) started: Timestamp,
    finished: Option<Timestamp>,
    pub(super) message: String,
    #[serde(deserialize_with = "from_json")]
    pub(super) plan: Plan,
    #[serde(deserialize_with = "from_json")]
    pub(super) checkpoint: Checkpoint,
}

/// The progress or the result of the latest run of a registry import.
#[derive(Serialize, ToSchema)]
#[schema(as = RegistryImport)]
pub(super) struct Report {
    id: i64,
    html_url: String,
    source: String,
    service: String,
    only: Vec<String>,
    visibility: VisibilitySetting,
    /// The number of the run, from 1.
    run: u64,
    state: Status,
    /// An estimate, since items are found while the import runs.
    percent: u64,
    /// Why it waits or failed.
    message: String,
    resume_at: Option<String>,
    started_at: String,
    finished_at: Option<String>,
    /// By package type; `repository` counts whole repositories.
    counts: BTreeMap<String, Count>,
    /// Whether it has finished with nothing left out, and no index of the source offers anything that is missing here.
    complete: bool,
    /// Sentences about what an import cannot see or copy.
    notes: Vec<&'static str>,
}

impl RegistryImport {
    /// Returns the query for an owner's imports `m` that meet a condition.
    pub(super) fn select(owner: AccountId, condition: Statement) -> Statement {
        let select = "SELECT m.id, m.creator_id, u.name AS owner, m.state, m.run_id, m.revision, m.failures, \
            m.due, m.started, m.finished, m.message, m.plan, m.checkpoint \
            FROM registry_imports m JOIN users u ON u.id = m.owner_id WHERE m.owner_id = $1 AND";
        SqlBuilder::new(sql!(select, owner)).push(condition).build()
    }

    /// Returns a guard that nobody else has advanced, restarted or deleted it since it was read.
    pub(super) fn is_unchanged(&self) -> Statement {
        let select = "SELECT id FROM registry_imports WHERE id = $1 AND revision = $2";
        sql!(select, self.id, self.revision).guarded(Guard::Rows(1))
    }

    pub(super) fn path(&self) -> String {
        format!("/{}/-/package-imports/{}", self.owner, self.id)
    }

    pub(super) fn status(&self) -> Status {
        match self.state {
            State::Finished => Status::Finished,
            State::Failed | State::Deleting => Status::Failed,
            State::Running if !self.message.is_empty() => Status::Waiting,
            State::Running if self.checkpoint.done == 0 => Status::Queued,
            State::Running => Status::Running,
        }
    }

    pub(super) fn percent(&self) -> u64 {
        match self.state {
            State::Finished => 100,
            _ => (self.checkpoint.done * 100 / (self.checkpoint.found + 1)).min(99),
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.state == State::Finished && self.checkpoint.counts.values().all(|it| it.left_out == 0)
    }

    pub(super) fn notes(&self) -> Vec<&'static str> {
        let (product, counts) = (self.plan.selection.product, &self.checkpoint.counts);
        let notes = [
            (true, "The source lists only what the credentials may read."),
            (
                true,
                "Not imported: users, permissions, properties, labels, scan results and download counts.",
            ),
            (
                product != Product::Harbor && counts.contains_key("container"),
                match self.checkpoint.compares_indexes && product != Product::Oci {
                    true => {
                        "Manifests that no tag leads to were copied only if the source lists them as files."
                    }
                    false => {
                        "The source does not list manifests that no tag leads to, so those were not copied."
                    }
                },
            ),
            (
                product == Product::Verdaccio,
                "If an uplink has a package of the same name, Verdaccio lists its versions too, and they are copied.",
            ),
        ];
        notes.into_iter().filter(|it| it.0).map(|it| it.1).collect()
    }

    pub(super) fn report(&self, base: &BaseUrl) -> Report {
        let (selection, state) = (&self.plan.selection, self.status());
        Report {
            id: self.id,
            html_url: format!("{}{}", base.as_str(), self.path()),
            source: selection.address(),
            service: selection.product.name().to_lowercase(),
            only: selection.only.clone(),
            visibility: self.plan.visibility,
            run: self.run_id,
            state,
            percent: self.percent(),
            message: self.message.clone(),
            resume_at: self.due.filter(|_| state == Status::Waiting).map(rfc3339),
            started_at: rfc3339(self.started),
            finished_at: self.finished.map(rfc3339),
            counts: self.checkpoint.counts.clone(),
            complete: self.is_complete(),
            notes: self.notes(),
        }
    }
}
