//! Removing old deliveries, and the hooks of deleted repositories and accounts.

use async_trait::async_trait;
use domain::Repository;
use domain::accounts::OwnedData;
use domain::automations::Automations;
use domain::repositories::PurgeStep;
use domain::secrets::Secrets;
use platform_db::{Batch, Db, DbError, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::hook::{AUTHORIZATION, HookId, SECRET};
use crate::limits::{DELETED_DELIVERIES, RETENTION};

/// An account's hooks never prevent its deletion. Their deliveries are left to [`sweep`].
pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "webhooks",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: Some(|account| {
        let ids =
            "SELECT id FROM webhooks WHERE holder_id = $1 AND scope IN ('user', 'organization')";
        vec![
            Secrets::delete_selected(SECRET, sql!(ids, account)),
            Secrets::delete_selected(AUTHORIZATION, sql!(ids, account)),
        ]
    }),
    delete: &["DELETE FROM webhooks WHERE holder_id = $1 AND scope IN ('user', 'organization')"],
};

/// Returns the batch that deletes a hook and its secrets.
pub(crate) fn delete_hook(id: HookId) -> Batch {
    Batch::from(vec![
        Secrets::delete(SECRET, id.0),
        Secrets::delete(AUTHORIZATION, id.0),
        Automations::forget(id.0),
        sql!("DELETE FROM webhooks WHERE id = $1", id),
    ])
}

/// Deletes some of the deliveries that meet a condition.
pub(crate) async fn delete_deliveries(db: &Db, condition: Statement) -> Result<Progress, DbError> {
    let start =
        "DELETE FROM webhook_deliveries WHERE id IN (SELECT id FROM webhook_deliveries WHERE";
    let delete = SqlBuilder::new(sql!(start))
        .push(condition)
        .push(sql!("LIMIT $1)", DELETED_DELIVERIES))
        .build();
    let deleted = db.execute(delete).await?.changed(0);
    Ok(Progress::more_if(deleted == DELETED_DELIVERIES))
}

/// Deletes the deliveries that are older than [`RETENTION`].
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Sweep;

impl Job for Sweep {
    const NAME: &'static str = "webhook.sweep";
}

pub(crate) async fn sweep(db: Db, _: Sweep) -> Result<Progress, JobError> {
    let of_deleted_apps = "SELECT id FROM webhooks h WHERE scope = 'app' \
         AND NOT EXISTS (SELECT 1 FROM apps p WHERE p.id = h.holder_id) LIMIT 100";
    for hook in db.fetch_all(sql!(of_deleted_apps)).await? {
        db.execute(delete_hook(hook)).await?;
    }
    let cutoff = db.now().millis().saturating_sub(RETENTION.as_secs() * 1000);
    Ok(delete_deliveries(&db, sql!("created < $1", cutoff)).await?)
}

#[derive(Debug)]
pub(crate) struct PurgeHooks(pub(crate) Db);

#[async_trait]
impl PurgeStep for PurgeHooks {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let query = "SELECT id FROM webhooks WHERE holder_id = $1 AND scope = 'repository'";
        let hooks: Vec<HookId> = self.0.fetch_all(sql!(query, repository.key)).await?;
        for hook in hooks {
            if delete_deliveries(&self.0, sql!("hook_id = $1", hook)).await? == Progress::More {
                return Ok(Progress::More);
            }
            self.0.execute(delete_hook(hook)).await?;
        }
        Ok(Progress::Done)
    }
}
