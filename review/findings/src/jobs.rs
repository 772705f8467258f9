//! The jobs that run scanners, and how to request them.

use std::time::Duration;

use domain::{AccountId, RepositoryKey};
use platform_db::{Batch, Db, DbError, Statement, sql};
use platform_jobs::{Job, Lane};
use serde::{Deserialize, Serialize};

use crate::limits::{CONCURRENT_SCANS, SCOPE_TIME};
use crate::{Findings, Scope};

/// Runs the scanners whose last scan of a scope is out of date.
#[derive(Serialize, Deserialize)]
pub(crate) struct ScanScope {
    pub(crate) repository: RepositoryKey,
    pub(crate) scope: Scope,
    /// The number of failed runs since the request.
    pub(crate) retries: usize,
}

impl Job for ScanScope {
    const NAME: &'static str = "security.scan";
    const IS_SCAN: bool = true;
    const TIMEOUT: Duration = SCOPE_TIME;
    const LANE: Lane = Lane::Own(CONCURRENT_SCANS);

    fn owner(&self) -> Option<Statement> {
        Some(self.repository.owner_query())
    }

    fn dedup_key(&self) -> Option<String> {
        Some(format!("{}/{}", self.repository, u64::from(self.scope)))
    }
}

/// The same for a default branch, which no pull request waits for.
#[derive(Serialize, Deserialize)]
pub(crate) struct ScanBranch(pub(crate) ScanScope);

/// The name of the job that scans a default branch.
pub const BRANCH_SCAN_JOB: &str = "security.scan_branch";

impl Job for ScanBranch {
    const NAME: &'static str = BRANCH_SCAN_JOB;
    const IS_SCAN: bool = true;
    const TIMEOUT: Duration = SCOPE_TIME;
    const LANE: Lane = Lane::Bulk;

    fn owner(&self) -> Option<Statement> {
        self.0.owner()
    }

    fn dedup_key(&self) -> Option<String> {
        self.0.dedup_key()
    }
}

impl ScanScope {
    pub(crate) fn request(
        self,
        db: &Db,
        batch: &mut Batch,
        delay: Duration,
    ) -> Result<(), DbError> {
        match self.scope {
            Scope::DefaultBranch => ScanBranch(self).enqueue_after(db, batch, delay),
            Scope::Pull(_) => self.enqueue_after(db, batch, delay),
        }
    }
}

/// Requests a scan of every default branch, or of one owner's.
#[derive(Serialize, Deserialize)]
pub(crate) struct Sweep {
    pub(crate) owner: Option<AccountId>,
    pub(crate) after: RepositoryKey,
}

impl Job for Sweep {
    const NAME: &'static str = "security.sweep";

    fn dedup_key(&self) -> Option<String> {
        // One sweep is under way, and one more can wait for its start.
        let owner = self.owner.unwrap_or(AccountId(0));
        Some(format!("{owner}/{}", self.after == RepositoryKey(0)))
    }
}

/// Starts a sweep every day.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct DailySweep {}

impl Job for DailySweep {
    const NAME: &'static str = "security.daily";
}

impl Findings {
    /// Adds a job to the batch that brings the scans of a scope up to date.
    pub fn request_scan(
        &self,
        batch: &mut Batch,
        repository: RepositoryKey,
        scope: Scope,
    ) -> Result<(), DbError> {
        ScanScope {
            repository,
            scope,
            retries: 0,
        }
        .request(&self.db, batch, Duration::ZERO)
    }

    /// Like [`Self::request_scan`], but scans everything again even if nothing changed.
    pub fn request_rescan(
        &self,
        batch: &mut Batch,
        repository: RepositoryKey,
        scope: Scope,
    ) -> Result<(), DbError> {
        let reset = "UPDATE security_scans SET version = '', status = 'queued', completed_at = NULL \
                     WHERE repository_id = $1 AND pull_number = $2 AND is_required = 1";
        batch.push(sql!(reset, repository, scope));
        self.request_scan(batch, repository, scope)
    }

    /// Adds a job that brings the scans of all default branches, or of one owner's, up to date.
    pub fn request_sweep(
        &self,
        batch: &mut Batch,
        owner: Option<AccountId>,
    ) -> Result<(), DbError> {
        Sweep {
            owner,
            after: RepositoryKey(0),
        }
        .enqueue(&self.db, batch)
    }
}
