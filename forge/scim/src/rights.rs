//! Bringing teams and site administration in line with groups.
//!
//! The batch that changes a user or a group marks the affected accounts and enqueues the job. The
//! request then updates the first of them itself, so a small change is in effect when it is acknowledged.

use std::time::Duration;

use domain::AccountId;
use frontend_sso::Provisioning;
use platform_db::{Batch, Db, DbError, sql};
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::ScimModule;
use crate::limits::RIGHTS_BATCH;
use crate::sign_in::Provisioned;

/// The head start of the request over the job.
const JOB_DELAY: Duration = Duration::from_secs(2);

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ApplyGroups;

impl Job for ApplyGroups {
    const NAME: &'static str = "scim.apply_groups";

    fn dedup_key(&self) -> Option<String> {
        Some("all".to_owned())
    }
}

#[derive(Deserialize)]
struct Pending {
    account_id: AccountId,
    provider: String,
    is_active: bool,
    revision: i64,
}

pub(crate) fn enqueue(db: &Db, batch: &mut Batch) -> Result<(), DbError> {
    ApplyGroups.enqueue_after(db, batch, JOB_DELAY)
}

pub(crate) async fn run(module: ScimModule, _: ApplyGroups) -> Result<Progress, JobError> {
    Ok(Progress::more_if(apply_pending(&module).await? > 0))
}

/// Updates some of the marked accounts, and returns how many.
pub(crate) async fn apply_pending(module: &ScimModule) -> Result<usize, DbError> {
    let select = "SELECT account_id, provider, is_active, revision FROM scim_accounts \
         WHERE is_pending = 1 LIMIT $1";
    let pending: Vec<Pending> = module.db.fetch_all(sql!(select, RIGHTS_BATCH)).await?;
    for account in &pending {
        apply(module, account).await?;
    }
    Ok(pending.len())
}

async fn apply(module: &ScimModule, pending: &Pending) -> Result<(), DbError> {
    let (db, account, provider) = (&module.db, pending.account_id, &pending.provider);
    let groups = match pending.is_active {
        true => Provisioned(db.clone()).groups_of(provider, account).await?,
        false => Some(Vec::new()),
    };
    if let Some(groups) = groups
        && let Some(user) = module.state.forge.accounts.person(account).await?
    {
        module.sso.apply_groups(provider, &user, groups).await?;
    }
    // If the groups changed meanwhile, this call may have undone a newer one, so it marks the account again.
    let finish = "UPDATE scim_accounts SET is_pending = CASE WHEN revision = $3 THEN 0 ELSE 1 END \
         WHERE account_id = $1 AND provider = $2";
    let mut batch = Batch::from(sql!(finish, account, provider, pending.revision));
    enqueue(db, &mut batch)?;
    db.execute(batch).await.map(drop)
}
