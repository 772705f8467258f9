//! Keeps accounts in step with their directories: applies groups, and finds leavers and those who return.
//!
//! A wrong setting looks as if everybody had left, so a sample of the other accounts must show that
//! the directory still admits people before anything is taken away.

use domain::{AccountId, User};
use frontend_core::AppState;
use platform_db::{Batch, DbError, ReadPoint, sql};
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::error::SsoError;
use crate::identity::Denial;
use crate::leavers::{self, Link, SELECT_LINKS};
use crate::limits::{SYNC_BATCH, SYNC_MASS_DEPARTURE, SYNC_SAMPLE};
use crate::protocols::ldap::{Entry, Ldap};
use crate::provider::Provider;
use crate::{SsoModule, grants, reports};

/// The job that compares a batch of accounts with their directories, and enqueues the next.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct SyncDirectories {
    /// The last account of the previous batch.
    after: i64,
}

impl Job for SyncDirectories {
    const NAME: &'static str = "sso.sync_directories";
}

pub(crate) async fn sync(module: SsoModule, job: SyncDirectories) -> Result<Progress, JobError> {
    if module.state.sign_in_methods.get().directory.is_none() {
        return Ok(Progress::Done);
    }
    let (state, db) = (&*module.state, &module.state.forge.db);
    let query = "SELECT DISTINCT account_id FROM sso_identities WHERE account_id > $1 \
         ORDER BY account_id LIMIT $2";
    let batch: Vec<AccountId> = db.fetch_all(sql!(query, job.after, SYNC_BATCH)).await?;
    for provider in module.providers.get().iter() {
        let Some(ldap) = provider.directory() else {
            continue;
        };
        let query = sql!(
            format!("{SELECT_LINKS} WHERE account_id > $1 AND account_id <= $2 AND provider = $3"),
            job.after,
            batch.last().map_or(0, |last| last.0),
            provider.name,
        );
        let links: Vec<Link> = db.fetch_all(query).await?;
        let directory = Directory {
            state,
            provider,
            ldap,
        };
        Box::pin(directory.sync(&links)).await?;
    }
    if let Some(last) = batch.get(SYNC_BATCH as usize - 1) {
        let mut next = Batch::new();
        SyncDirectories { after: last.0 }.enqueue(db, &mut next)?;
        db.execute(next).await?;
    }
    Ok(Progress::Done)
}

struct Directory<'a> {
    state: &'a AppState,
    provider: &'a Provider,
    ldap: &'a Ldap,
}

impl Directory<'_> {
    async fn sync(&self, links: &[Link]) -> Result<(), DbError> {
        let (state, provider) = (self.state, self.provider);
        let mut missing = Vec::new();
        for link in links {
            let entry = match self.find(&link.subject).await {
                Ok(entry) => entry,
                // The next run tries again.
                Err(error) => {
                    tracing::warn!(provider = provider.name, %error, "cannot read the directory");
                    // A fault of one entry must not hold up the others.
                    if self.ldap.check(&state.runtime).await.is_err() {
                        return Ok(());
                    }
                    continue;
                }
            };
            if let Entry::Found(identity) = &entry
                && identity.check_admission(&provider.config).is_ok()
            {
                leavers::restore(state, link).await?;
            }
            let Some(user) = self.active_user(link.account_id).await? else {
                continue;
            };
            match entry {
                Entry::Found(identity) => grants::apply(state, provider, &identity, &user).await?,
                Entry::Disabled => leavers::end_access(state, provider, &user).await?,
                Entry::Missing => missing.push(user),
            }
        }
        if missing.is_empty() {
            return Ok(());
        }
        match self.check_sample().await {
            Ok(()) => {
                for user in &missing {
                    leavers::end_access(state, provider, user).await?;
                }
            }
            Err(SsoError::Db(error)) => return Err(error),
            Err(error) => {
                tracing::error!(provider = provider.name, %error, "missing users keep their accounts");
                reports::record_failure(state, provider, &error).await;
            }
        }
        Ok(())
    }

    async fn active_user(&self, account: AccountId) -> Result<Option<User>, DbError> {
        let accounts = &self.state.forge.accounts;
        accounts.by_id(account, ReadPoint::Linearizable).await
    }

    /// Looks a user up. One whom the required groups or the domains exclude is missing.
    async fn find(&self, subject: &str) -> Result<Entry, SsoError> {
        let runtime = &self.state.runtime;
        let entry = self.ldap.find_by_subject(runtime, subject).await?;
        if let Entry::Found(identity) = &entry
            && let Err(Denial::Excluded(_)) = identity.check_admission(&self.provider.config)
        {
            return Ok(Entry::Missing);
        }
        Ok(entry)
    }

    /// Fails if so many active accounts are missing that a wrong setting is the likely cause.
    async fn check_sample(&self) -> Result<(), SsoError> {
        // Subjects are in no order of age, so the sample does not favour early users.
        let query = sql!(
            "SELECT i.subject FROM sso_identities i JOIN users u ON u.id = i.account_id \
             WHERE i.provider = $1 AND u.is_active = 1 ORDER BY i.issuer, i.subject LIMIT $2",
            self.provider.name,
            SYNC_SAMPLE,
        );
        let subjects: Vec<String> = self.state.forge.db.fetch_all(query).await?;
        let (mut found, mut missing) = (0, 0);
        for subject in &subjects {
            match self.find(subject).await {
                Ok(Entry::Missing) => missing += 1,
                Ok(_) => found += 1,
                Err(_) => self.ldap.check(&self.state.runtime).await?,
            }
        }
        let is_plausible = match (found, missing) {
            (0, 1) => self.ldap.has_users(&self.state.runtime).await?,
            (0, _) => false,
            _ => missing <= found || missing < SYNC_MASS_DEPARTURE,
        };
        if is_plausible {
            return Ok(());
        }
        Err(SsoError::Provider(format!(
            "{missing} of {} checked accounts are missing from the directory, so none was disabled. Check user_base, \
             user_filter, id_attribute, required_groups and allowed_domains. If these users have left, disable their accounts",
            subjects.len()
        )))
    }
}
