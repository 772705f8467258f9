//! Announces the new findings of a default branch, in groups and each once.

use domain::{DbError, Page, RepositoryKey, Slice};
use platform_db::{Batch, Db, sql};
use platform_jobs::{Event, Job, JobError, Progress};
use scan_core::Severity;
use serde::{Deserialize, Serialize};

use crate::{Findings, STATE, Scope, StoredFinding, Target};

/// The value of `announcement` for a finding that waits for one.
pub(crate) const PENDING: u64 = 0;

const ON_BRANCH: &str = "WHERE repository_id = $1 AND pull_number = 0";

/// A default branch has new security findings. Only those who pass [`may_read`](crate::may_read) may be told.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindingsOpened {
    /// The repository.
    pub repository: RepositoryKey,
    /// The number of the event within the repository, from 1.
    pub number: u64,
}

impl Event for FindingsOpened {
    const NAME: &'static str = "findings.opened";
}

impl FindingsOpened {
    /// Lists those of at least a severity that are still open, the most severe first.
    #[boxed::future]
    pub async fn load(
        &self,
        db: &Db,
        least: Severity,
        slice: Slice,
    ) -> Result<Page<StoredFinding>, DbError> {
        let rest = format!(
            "WHERE f.repository_id = $1 AND f.pull_number = 0 AND f.announcement = $2 \
             AND f.severity_rank >= $3 AND {STATE} = 'open' ORDER BY f.severity_rank DESC, f.file_path, f.id"
        );
        let rest = sql!(rest, self.repository, self.number, least as u32);
        db.fetch_page(StoredFinding::select().push(rest).build(), slice)
            .await
    }
}

/// Publishes one [`FindingsOpened`] for all findings of a repository that wait for it.
#[derive(Serialize, Deserialize)]
pub(crate) struct Announce {
    repository: RepositoryKey,
}

impl Job for Announce {
    const NAME: &'static str = "security.announce";

    fn dedup_key(&self) -> Option<String> {
        Some(self.repository.to_string())
    }
}

impl Findings {
    /// Adds the job to a batch if findings wait, or if the batch adds some. Its delay lets other sources finish.
    pub(crate) async fn request_announcement(
        &self,
        target: &Target,
        adds_findings: bool,
        batch: &mut Batch,
    ) -> Result<(), DbError> {
        let repository = target.repository.key;
        let pending =
            format!("SELECT id FROM security_findings {ON_BRANCH} AND announcement = $2 LIMIT 1");
        let pending = sql!(pending, repository, PENDING);
        if target.scope == Scope::DefaultBranch
            && (adds_findings || self.db.fetch_optional::<i64>(pending).await?.is_some())
        {
            Announce { repository }.enqueue_after(&self.db, batch, self.config.scan_delay)?;
        }
        Ok(())
    }

    pub(crate) async fn announce(
        self,
        Announce { repository }: Announce,
    ) -> Result<Progress, JobError> {
        let next =
            format!("SELECT coalesce(max(announcement), 0) + 1 FROM security_findings {ON_BRANCH}");
        let number: u64 = self.db.fetch_one(sql!(next, repository)).await?;
        let claim = format!(
            "UPDATE security_findings SET announcement = $2 {ON_BRANCH} AND announcement = $3"
        );
        let mut batch = Batch::from(sql!(claim, repository, number, PENDING));
        FindingsOpened { repository, number }.publish(&self.db, &mut batch)?;
        self.db.execute(batch).await?;
        Ok(Progress::Done)
    }
}
