//! The security scan of the actions that CI jobs use. `ci/actions` decides when it runs, and stores its report.

mod inspect;
mod limits;

use std::collections::BTreeSet;

use async_trait::async_trait;
use ci_actions::{ActionFiles, ActionScan, ActionScanner, ScanError};
use domain::DbError;
use git_id::ObjectId;
use git_store::View;
use platform_jobs::JobError;
use review_dependencies::Advisories;
use review_findings::{Selection, walk_changes};
use runtime::Runtime;
use scan_dependencies::MAX_LOCKFILE_BYTES;

use crate::inspect::{Inspection, is_wanted};
use crate::limits::SCAN_TIMEOUT;

/// Applies the rules for code, and the advisories, to an action.
#[derive(Debug)]
pub struct Scanner {
    runtime: Runtime,
    advisories: Advisories,
}

impl Scanner {
    /// Creates a scanner.
    pub fn new(runtime: &Runtime, advisories: &Advisories) -> Self {
        Self {
            runtime: runtime.clone(),
            advisories: advisories.clone(),
        }
    }

    async fn inspect(&self, files: ActionFiles) -> Result<Inspection, JobError> {
        match files {
            ActionFiles::Commit(view, commit) => inspect_commit(&view, commit).await,
            ActionFiles::Archive(archive) => {
                let read = move || Inspection::of_archive(archive);
                let inspection =
                    runtime::run_blocking(&*self.runtime.tasks, "scan an action", read).await;
                Ok(inspection.map_err(|error| error.to_string())??)
            }
        }
    }

    /// Adds the vulnerabilities of the action's packages.
    async fn match_advisories(&self, inspection: &mut Inspection) -> Result<(), DbError> {
        let packages = Vec::from_iter(inspection.packages.iter().map(|it| it.1.clone()));
        let ecosystems: BTreeSet<&str> = packages.iter().map(|it| it.ecosystem.as_str()).collect();
        for ecosystem in ecosystems {
            if !self.advisories.has_ecosystem(ecosystem).await? {
                inspection.warnings.push(format!(
                    "The advisory database has nothing for {ecosystem}."
                ));
            }
        }
        let matches = self.advisories.matches(&packages).await?;
        for ((path, package), found) in inspection.packages.iter().zip(matches) {
            inspection
                .findings
                .extend(found.iter().map(|it| it.finding(package, path)));
        }
        Ok(())
    }
}

#[async_trait]
impl ActionScanner for Scanner {
    async fn scan(&self, files: ActionFiles) -> Result<ActionScan, ScanError> {
        let mut inspection = self.inspect(files).await.map_err(ScanError::Unreadable)?;
        self.match_advisories(&mut inspection)
            .await
            .map_err(ScanError::Db)?;
        Ok(inspection.into_scan())
    }
}

async fn inspect_commit(view: &View, commit: ObjectId) -> Result<Inspection, JobError> {
    let selection = Selection {
        wanted: is_wanted,
        max_bytes: MAX_LOCKFILE_BYTES,
    };
    let read = view.run_with_timeout(SCAN_TIMEOUT, move |services| {
        let mut inspection = Inspection::default();
        let walk = walk_changes(services, (None, commit), selection, |change| {
            change.new.iter().for_each(|file| inspection.add(file));
        })?;
        inspection.skipped += walk.skipped.len();
        let warning = "The scan stopped at its limit of files or bytes.";
        inspection
            .warnings
            .extend(walk.is_cut.then(|| warning.to_owned()));
        Ok(inspection)
    });
    Ok(read.await?)
}
