//! The job that scans a commit of an action.

use ci_engine::Json;
use domain::RepositoryKey;
use frontend_core::error::error_chain;
use git_store::View;
use platform_db::sql;
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};

use super::{ActionFiles, ActionScan, ScanError};
use crate::ActionsModule;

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
    async fn files(&self, address: &str) -> Result<ActionFiles, JobError> {
        let (source, commit) = address.rsplit_once('@').unwrap_or_default();
        if let Ok(key) = source.parse::<i64>() {
            let state = &self.engine.state;
            let repository = state.forge.repositories.by_key(RepositoryKey(key)).await?;
            let view =
                View::open(&state.git, &repository.ok_or("the repository was deleted")?).await?;
            return Ok(ActionFiles::Commit(Box::new(view), commit.parse()?));
        }
        let archive = self
            .upstream
            .open(address)
            .await
            .map_err(|error| error.message)?;
        Ok(ActionFiles::Archive(Box::new(
            archive.ok_or("the archive has left the cache")?,
        )))
    }

    async fn scan(&self, address: &str) -> Result<ActionScan, ScanError> {
        let scanner = self
            .scanner
            .as_ref()
            .ok_or_else(|| ScanError::Unreadable("there is no scanner".into()))?;
        scanner
            .scan(self.files(address).await.map_err(ScanError::Unreadable)?)
            .await
    }

    pub(crate) async fn scan_action(
        self,
        ScanAction { address }: ScanAction,
    ) -> Result<Progress, JobError> {
        let report = match Box::pin(self.scan(&address)).await {
            Ok(report) => report,
            Err(ScanError::Db(error)) => return Err(error.into()),
            Err(ScanError::Unreadable(error)) => {
                tracing::warn!(address, error = %error_chain(&*error), "cannot scan an action");
                let warning = "The action could not be read, so nothing was checked.";
                ActionScan {
                    warnings: vec![warning.to_owned()],
                    ..ActionScan::default()
                }
            }
        };
        let db = &self.engine.db;
        let upsert = "INSERT INTO ci_action_scans (address, scanned, report) VALUES ($1, $2, $3) \
                      ON CONFLICT (address) DO UPDATE SET scanned = $2, report = $3";
        let upsert = sql!(upsert, address, db.now(), Json(report));
        db.execute(upsert).await?;
        Ok(Progress::Done)
    }
}
