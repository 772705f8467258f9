//! The domain's background jobs.

use platform_db::{Statement, sql};
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use serde::{Deserialize, Serialize};

use crate::automations::ReconcileAutomations;
use crate::limits::{
    AUTOMATION_RECONCILE_INTERVAL, LFS_RECONCILE_BATCH, RECONCILE_INTERVAL, RECONCILED,
    SESSION_SWEEP_INTERVAL,
};
use crate::published::CredentialsPublished;
use crate::repositories::PurgeRepository;
use crate::{Forge, RepositoryKey};

/// Runs the repository and LFS reconcilers. They share one job because each tick costs SQL writes.
#[derive(Default, Serialize, Deserialize)]
struct Reconcile;

impl Job for Reconcile {
    const NAME: &'static str = "repository.reconcile";
}

/// Deletes expired browser sessions, and the service accounts of deleted organisations.
#[derive(Default, Serialize, Deserialize)]
struct SweepSessions;

impl Job for SweepSessions {
    const NAME: &'static str = "session.sweep";
}

impl RepositoryKey {
    /// Returns a query for the repository's owner, to whom its jobs and events are charged.
    pub fn owner_query(self) -> Statement {
        sql!("SELECT owner_id FROM repositories WHERE id = $1", self)
    }
}

impl Forge {
    /// Registers the domain's job handlers and cron jobs.
    pub fn register_jobs(&self, registry: &mut Registry) {
        registry.set_owner_query(|id| {
            sql!(
                "SELECT owner_id FROM repositories WHERE storage = $1",
                id.to_string()
            )
        });
        self.blobs.register_jobs(registry);
        registry.register(self.repositories.clone(), PurgeRepository::run);
        registry.subscribe(
            "accounts",
            self.db.clone(),
            CredentialsPublished::revoke_own,
        );
        registry.schedule(
            Schedule::every(AUTOMATION_RECONCILE_INTERVAL),
            self.automations.clone(),
            |automations, ReconcileAutomations| async move { Ok(automations.reconcile().await?) },
        );
        registry.schedule(
            Schedule::every(RECONCILE_INTERVAL),
            self.clone(),
            |forge, Reconcile| async move { forge.reconcile().await },
        );
        registry.schedule(
            Schedule::every(SESSION_SWEEP_INTERVAL),
            self.clone(),
            |forge, SweepSessions| async move {
                let sessions = forge.tokens.sweep_sessions().await?;
                let has_more = forge
                    .organizations
                    .delete_orphaned_service_accounts()
                    .await?;
                Ok(if has_more { Progress::More } else { sessions })
            },
        );
    }

    /// Runs the reconcilers once. A frontend calls this itself while the job tables do not exist.
    #[boxed::future]
    pub async fn reconcile(&self) -> Result<Progress, JobError> {
        let repositories = self.repositories.reconcile().await;
        let released = self.lfs.reconcile().await?;
        let reconciled = repositories?;
        let handled = reconciled.finished + reconciled.undone;
        let has_more = handled >= RECONCILED || released >= LFS_RECONCILE_BATCH.into();
        Ok(Progress::more_if(has_more))
    }
}
