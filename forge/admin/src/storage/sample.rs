//! Taking samples of the site's storage.

use std::cmp::Reverse;

use domain::Forge;
use frontend_core::cluster::ClusterReport;
use platform_db::{Batch, DbError, sql};
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::cluster::Cluster;
use crate::limits::{LARGEST_OWNERS, SAMPLE_INTERVAL, SAMPLE_LIFE};

/// The cron job that takes a sample.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct TakeSample;

impl Job for TakeSample {
    const NAME: &'static str = "storage.sample";
}

impl TakeSample {
    pub(crate) async fn run(
        (forge, cluster): (Forge, Cluster),
        _: Self,
    ) -> Result<Progress, JobError> {
        take(&forge, cluster.report().await.ok().as_ref()).await?;
        Ok(Progress::Done)
    }
}

/// Stores a sample in place of this interval's, and deletes those past [`SAMPLE_LIFE`].
pub(crate) async fn take(forge: &Forge, report: Option<&ClusterReport>) -> Result<(), DbError> {
    let mut owners = Vec::from_iter(forge.quotas.survey().await?);
    let total = |kind: usize| owners.iter().map(|(_, bytes)| bytes[kind]).sum::<u64>();
    let now = forge.db.now();
    let period = now.seconds() / SAMPLE_INTERVAL.as_secs();
    let oldest = period.saturating_sub(SAMPLE_LIFE.as_secs() / SAMPLE_INTERVAL.as_secs());
    let mut batch = Batch::from(vec![
        sql!(
            "DELETE FROM storage_samples WHERE period = $1 OR period < $2",
            period,
            oldest
        ),
        sql!(
            "INSERT INTO storage_samples (period, taken, git_bytes, lfs_bytes, package_bytes, \
             stored_bytes, nodes_up) VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT DO NOTHING",
            period,
            now,
            total(0),
            total(1),
            total(2),
            report.map(|report| report.usage().stored_bytes),
            report.map(ClusterReport::nodes_up),
        ),
        sql!("DELETE FROM largest_owners"),
    ]);
    owners.retain(|(_, bytes)| *bytes != [0; 3]);
    owners.sort_by_key(|(_, bytes)| Reverse(bytes.iter().sum::<u64>()));
    for (owner, [git, lfs, packages]) in owners.into_iter().take(LARGEST_OWNERS) {
        let insert = "INSERT INTO largest_owners (owner_id, git_bytes, lfs_bytes, package_bytes) \
             VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
        batch.push(sql!(insert, owner, git, lfs, packages));
    }
    forge.db.execute(batch).await.map(drop)
}
