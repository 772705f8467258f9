//! The job that scans a commit of an action.

use std::collections::BTreeSet;

use ci_engine::Json;
use domain::{DbError, RepositoryKey};
use frontend_core::error::error_chain;
use git_id::ObjectId;
use git_store::View;
use platform_db::sql;
use platform_jobs::{Job, JobError, Progress};
use review_findings::{Selection, walk_changes};
use scan_dependencies::MAX_LOCKFILE_BYTES;
use serde::{Deserialize, Serialize};

use super::inspect::{Inspection, is_wanted};
use crate::ActionsModule;
use crate::limits::SCAN_TIMEOUT;

#[derive(Serialize, Deserialize)]
pub(crate) struct ScanAction {
    pub(super) address: String,
}

impl Job for ScanAction {
    const NAME: &'static str = "ci.scan_action";
    const IS_SCAN: bool = true;

    fn dedup_key(&self) -> Option<String> {
        Some(self.address.clone())
    }
}

impl ActionsModule {
    async fn inspect_local(
        &self,
        key: RepositoryKey,
        commit: ObjectId,
    ) -> Result<Inspection, JobError> {
        let state = &self.engine.state;
        let repository = state.forge.repositories.by_key(key).await?;
        let repository = repository.ok_or("the repository was deleted")?;
        let view = Box::pin(View::open(&state.git, &repository)).await?;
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

    async fn inspect(&self, address: &str) -> Result<Inspection, JobError> {
        let (source, commit) = address.rsplit_once('@').unwrap_or_default();
        if let Ok(key) = source.parse::<i64>() {
            return Box::pin(self.inspect_local(RepositoryKey(key), commit.parse()?)).await;
        }
        let archive = self
            .upstream
            .open(address)
            .await
            .map_err(|error| error.message)?;
        let archive = archive.ok_or("the archive has left the cache")?;
        let tasks = &*self.engine.db.runtime().tasks;
        let read = move || Inspection::of_archive(archive);
        let inspection = runtime::run_blocking(tasks, "scan an action", read).await;
        Ok(inspection.map_err(|error| error.to_string())??)
    }

    /// Adds the vulnerabilities of the action's packages.
    async fn match_advisories(&self, inspection: &mut Inspection) -> Result<(), DbError> {
        let packages = Vec::from_iter(inspection.packages.iter().map(|it| it.1.clone()));
        let ecosystems: BTreeSet<&str> = packages.iter().map(|it| it.ecosystem.as_str()).collect();
        for ecosystem in ecosystems {
            let is_known = match &self.advisories {
                Some(advisories) => advisories.has_ecosystem(ecosystem).await?,
                None => false,
            };
            if !is_known {
                inspection.warnings.push(format!(
                    "The advisory database has nothing for {ecosystem}."
                ));
            }
        }
        if let Some(advisories) = &self.advisories {
            let matches = advisories.matches(&packages).await?;
            for ((path, package), found) in inspection.packages.iter().zip(matches) {
                inspection
                    .findings
                    .extend(found.iter().map(|it| it.finding(package, path)));
            }
        }
        Ok(())
    }

    pub(crate) async fn scan_action(
        self,
        ScanAction { address }: ScanAction,
    ) -> Result<Progress, JobError> {
        let mut inspection = Box::pin(self.inspect(&address))
            .await
            .unwrap_or_else(|error| {
                tracing::warn!(address, error = %error_chain(&*error), "cannot scan an action");
                Inspection {
                    warnings: vec![
                        "The action could not be read, so nothing was checked.".to_owned(),
                    ],
                    ..Inspection::default()
                }
            });
        Box::pin(self.match_advisories(&mut inspection)).await?;
        let db = &self.engine.db;
        let upsert = "INSERT INTO ci_action_scans (address, scanned, report) VALUES ($1, $2, $3) \
                      ON CONFLICT (address) DO UPDATE SET scanned = $2, report = $3";
        let upsert = sql!(upsert, address, db.now(), Json(inspection.into_scan()));
        db.execute(upsert).await?;
        Ok(Progress::Done)
    }
}
