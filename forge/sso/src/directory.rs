//! Signing in with a directory's password, and keeping accounts in step with the directory.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use domain::accounts::{AccountEdit, EditAccountError};
use domain::{AccountId, User};
use frontend_core::AppState;
use frontend_core::auth::{AuthError, PasswordDirectory};
use platform_db::{Batch, ReadPoint, sql};
use platform_jobs::{Job, JobError, Progress};
use quick_cache::sync::Cache;
use serde::{Deserialize, Serialize};

use crate::error::SsoError;
use crate::identity::{Denial, Identity};
use crate::limits::{BIND_LIFE, BINDS, SYNC_BATCH};
use crate::provider::Provider;
use crate::{SsoModule, accounts, grants, reports};

/// The LDAP providers, tried in the order of their names.
pub(crate) struct Directories {
    providers: Vec<Arc<Provider>>,
    /// The account and expiry of each accepted name and password, by their keyed hash.
    accepted: Cache<[u8; 32], (AccountId, Duration)>,
    key: [u8; 32],
}

impl Directories {
    pub(crate) fn new(providers: &[Arc<Provider>], state: &AppState) -> Option<Self> {
        let providers = providers.iter().filter(|it| it.directory().is_some());
        let providers: Vec<_> = providers.cloned().collect();
        let mut key = [0; 32];
        state.runtime.random.fill(&mut key);
        (!providers.is_empty()).then(|| Self {
            providers,
            accepted: Cache::new(BINDS),
            key,
        })
    }

    async fn bind(&self, state: &AppState, name: &str, password: &str) -> Result<User, AuthError> {
        let mut failure = AuthError::Wrong;
        for provider in &self.providers {
            let Some(ldap) = provider.directory() else {
                continue;
            };
            match ldap.authenticate(&state.runtime, name, password).await {
                Ok(Some(identity)) => {
                    return Ok(accounts::resolve(state, provider, &identity).await?);
                }
                Ok(None) => {}
                Err(SsoError::Refused(reason)) => return Err(AuthError::Refused(reason)),
                Err(error) => {
                    tracing::warn!(provider = provider.name, %error, "cannot check a password");
                    reports::record_failure(state, provider, &error).await;
                    failure = AuthError::DirectoryUnavailable;
                }
            }
        }
        Err(failure)
    }
}

#[async_trait]
impl PasswordDirectory for Directories {
    async fn check(&self, state: &AppState, name: &str, password: &str) -> Result<User, AuthError> {
        let credentials = format!("{}:{name}{password}", name.len());
        let key = *blake3::keyed_hash(&self.key, credentials.as_bytes()).as_bytes();
        let now = state.runtime.clock.monotonic();
        if let Some((account, _)) = self.accepted.get(&key).filter(|(_, until)| now < *until) {
            return Ok(accounts::active_user(state, account).await?);
        }
        let user = self.bind(state, name, password).await?;
        self.accepted.insert(key, (user.id, now + BIND_LIFE));
        Ok(user)
    }
}

impl std::fmt::Debug for Directories {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(&self.providers).finish()
    }
}

impl From<SsoError> for AuthError {
    fn from(error: SsoError) -> Self {
        match error {
            SsoError::Db(error) => Self::Db(error),
            other => Self::Refused(other.to_string()),
        }
    }
}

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
            "SELECT account_id, subject FROM sso_identities \
             WHERE account_id > $1 AND account_id <= $2 AND provider = $3",
            job.after,
            batch.last().map_or(0, |last| last.0),
            provider.name,
        );
        for link in db.fetch_all::<Link>(query).await? {
            match ldap.find_by_subject(&state.runtime, &link.subject).await {
                Ok(identity) => update(state, provider, link.account_id, identity).await?,
                // The next run tries again.
                Err(error) => {
                    tracing::warn!(provider = provider.name, %error, "cannot read the directory");
                    // A fault of one entry must not hold up the others.
                    if ldap.check(&state.runtime).await.is_err() {
                        break;
                    }
                }
            }
        }
    }
    if let Some(last) = batch.get(SYNC_BATCH as usize - 1) {
        let mut next = Batch::new();
        SyncDirectories { after: last.0 }.enqueue(db, &mut next)?;
        db.execute(next).await?;
    }
    Ok(Progress::Done)
}

#[derive(Deserialize)]
struct Link {
    account_id: AccountId,
    subject: String,
}

async fn update(
    state: &AppState,
    provider: &Provider,
    account: AccountId,
    identity: Option<Identity>,
) -> Result<(), JobError> {
    let accounts = &state.forge.accounts;
    let Some(user) = accounts.by_id(account, ReadPoint::Linearizable).await? else {
        return Ok(());
    };
    let is_excluded = |identity: &Identity| {
        let admission = identity.check_admission(&provider.config, true);
        matches!(admission, Err(Denial::Excluded(_)))
    };
    if let Some(identity) = identity.filter(|identity| !is_excluded(identity)) {
        return Ok(grants::apply(state, provider, &identity, &user).await?);
    }
    grants::revoke_all(state, &provider.name, &user).await?;
    let user = accounts.by_id(account, ReadPoint::Linearizable).await?;
    let Some(user) = user.filter(|_| provider.config.disable_missing == Some(true)) else {
        return Ok(());
    };
    let edit = AccountEdit {
        is_active: Some(false),
        ..AccountEdit::default()
    };
    match accounts.edit(&user, edit).await {
        Ok(_) => {}
        Err(EditAccountError::Db(error)) => return Err(error.into()),
        Err(error) => tracing::warn!(user = user.name, %error, "cannot disable an account"),
    }
    Ok(())
}
