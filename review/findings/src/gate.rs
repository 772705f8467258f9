//! Whether security findings block a pull request.

use domain::{DbError, Repository, Slice};
use platform_db::Batch;
use review_pulls::Pull;
use scan_core::Severity;

use crate::limits::SCOPE_TIME;
use crate::{Filter, Findings, Scan, ScanStatus, Scope, State};

/// The verdict of the security scans on a pull request's current changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Gate {
    /// All scans completed, and no critical finding is open.
    Clear,
    /// Scanning is switched off for the repository.
    Disabled,
    /// A scan has not finished.
    Pending,
    /// The scans of these sources failed or ended early.
    Incomplete(Vec<String>),
    /// This many critical findings are open.
    Blocked(u64),
}

impl Scan {
    /// Returns whether the scan is of a pull request's current changes.
    pub fn is_of(&self, pull: &Pull) -> bool {
        self.commit_sha == pull.head().to_string()
            && self.base_sha == pull.analysis.merge_base.to_string()
    }
}

impl Findings {
    /// Returns the verdict on a pull request, and requests a scan if its changes have none.
    #[boxed::future]
    pub async fn gate(&self, repository: &Repository, pull: &Pull) -> Result<Gate, DbError> {
        if !self.policy(repository).await?.scanning {
            return Ok(Gate::Disabled);
        }
        let scope = Scope::Pull(pull.number());
        let mut scans = self.scans(repository.key, scope).await?;
        scans.retain(|scan| scan.is_required);
        // A job ends without a result if scanning is off, or the repository deleted, for a while.
        let is_lost = |scan: &Scan| {
            scan.completed_at.is_none() && scan.started_at.plus(SCOPE_TIME) < self.db.now()
        };
        if scans.is_empty() || scans.iter().any(|scan| !scan.is_of(pull) || is_lost(scan)) {
            let mut batch = Batch::new();
            self.request_scan(&mut batch, repository.key, scope)?;
            self.db.execute(batch).await?;
            return Ok(Gate::Pending);
        }
        if scans.iter().any(|scan| scan.completed_at.is_none()) {
            return Ok(Gate::Pending);
        }
        let filter = Filter {
            state: Some(State::Open),
            severity: Some(Severity::Critical),
            is_security: Some(true),
            ..Filter::default()
        };
        let critical = self
            .list(
                repository.key,
                scope,
                &filter,
                Slice {
                    limit: 1,
                    offset: 0,
                },
            )
            .await?
            .total;
        scans.retain(|scan| scan.is_partial || scan.status == ScanStatus::Failed);
        Ok(match critical {
            0 if scans.is_empty() => Gate::Clear,
            0 => Gate::Incomplete(scans.into_iter().map(|scan| scan.source).collect()),
            count => Gate::Blocked(count),
        })
    }
}
