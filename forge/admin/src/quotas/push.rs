//! The git quota, and keeping the recorded sizes of repositories current.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use async_trait::async_trait;
use domain::RepositoryKey;
use domain::quotas::{QuotaError, Quotas};
use git_store::{CheckError, IncomingPush, PushCheck, PushOrigin, Verdict};
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::limits::{EXEMPT_PACK_BYTES, PUSHED_REPOSITORIES};

/// The size of a SHA-256 pack without objects. A pack with an object is larger in either format.
const EMPTY_PACK_BYTES: u64 = 44;

/// A push is noted before it commits, so the first flush may come too early.
const FLUSHES_PER_PUSH: u8 = 2;

/// Refuses pushes that exceed the owner's git quota, and notes which repositories are growing.
#[derive(Debug)]
pub(crate) struct GitQuota {
    quotas: Quotas,
    /// The number of flushes that will still measure each repository.
    pushed: Mutex<HashMap<RepositoryKey, u8>>,
}

impl GitQuota {
    pub(crate) fn new(quotas: Quotas) -> Self {
        let pushed = Mutex::default();
        Self { quotas, pushed }
    }

    fn note(&self, repository: RepositoryKey) {
        let mut pushed = self.pushed.lock().unwrap_or_else(PoisonError::into_inner);
        if pushed.len() < PUSHED_REPOSITORIES {
            pushed.insert(repository, FLUSHES_PER_PUSH);
        }
    }

    fn take_due(&self) -> Vec<RepositoryKey> {
        let mut pushed = self.pushed.lock().unwrap_or_else(PoisonError::into_inner);
        let due = pushed.keys().copied().collect();
        pushed.retain(|_, flushes| {
            *flushes -= 1;
            *flushes > 0
        });
        due
    }

    /// Records the sizes of the repositories that this frontend has received pushes for.
    pub(crate) async fn measure_pushed(&self) {
        if let Err(error) = self.quotas.refresh_sizes(&self.take_due()).await {
            tracing::warn!(%error, "cannot record the sizes of repositories");
        }
    }
}

#[async_trait]
impl PushCheck for GitQuota {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        // Pull requests keep following small changes when the owner is over the quota.
        let is_server = push.origin == PushOrigin::Server;
        if is_server && push.pack_bytes() <= EXEMPT_PACK_BYTES {
            self.note(push.repository.key);
            return Ok(vec![Verdict::Allow; push.updates.len()]);
        }
        let bytes = Some(push.pack_bytes()).filter(|bytes| *bytes > EMPTY_PACK_BYTES);
        let refusal = match self
            .quotas
            .charge_push(push.repository, bytes.unwrap_or(0))
            .await
        {
            Ok(()) => None,
            Err(QuotaError::Db(error)) => return Err(error.into()),
            // Every reader of the pull request sees this, so it leaves out the owner's usage.
            Err(_) if is_server => {
                Some("the git quota of the repository's owner is exceeded".to_owned())
            }
            Err(exceeded) => Some(exceeded.to_string()),
        };
        self.note(push.repository.key);
        let verdicts = push.updates.iter().map(|update| match &refusal {
            Some(message) if !update.new.is_null() => Verdict::Deny(message.clone()),
            _ => Verdict::Allow,
        });
        Ok(verdicts.collect())
    }
}

/// Measures repositories that changed without a push, such as forks and repacked ones.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct MeasureSizes;

impl Job for MeasureSizes {
    const NAME: &'static str = "repository.measure";
}

impl MeasureSizes {
    pub(crate) async fn run(quotas: Quotas, _: Self) -> Result<Progress, JobError> {
        quotas.refresh_old_sizes().await?;
        Ok(Progress::Done)
    }
}
