//! DevFlow Analytics: each repository's metrics, as one event per day.

use domain::{Repository, RepositoryKey};
use platform_db::{Batch, sql};
use platform_jobs::{Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::Platform;
use crate::client::Service;
use crate::error::{DONE, JobResult};
use crate::limits::{ITEMS_PER_RUN, VERSIONS_PER_EVENT};
use crate::outbox::NewDelivery;

const DAY_MILLIS: u64 = 24 * 60 * 60 * 1000;

/// The time after a day's end in which the frontends still write its download counts.
const GRACE_MILLIS: u64 = 10 * 60 * 1000;

/// A version of a linked package that was downloaded since the day began.
#[derive(Serialize, Deserialize)]
struct VersionDownloads {
    r#type: String,
    name: String,
    version: String,
    total_downloads: u64,
}

/// Queues the next complete day of the repositories that have one left.
#[derive(Serialize, Deserialize)]
pub(crate) struct SendDays;

impl Job for SendDays {
    const NAME: &'static str = "devflow.send_metrics";

    fn dedup_key(&self) -> Option<String> {
        Some(String::new())
    }
}

/// Sends a repository's metrics of one day. Its failure holds up no other repository.
#[derive(Serialize, Deserialize)]
pub(crate) struct SendDay {
    repository: RepositoryKey,
    day: u64,
    is_complete: bool,
}

impl SendDay {
    pub(crate) fn today(repository: RepositoryKey, now: Timestamp) -> Self {
        Self {
            repository,
            day: now.millis() / DAY_MILLIS,
            is_complete: false,
        }
    }
}

impl Job for SendDay {
    const NAME: &'static str = "devflow.send_metrics_of_day";

    fn dedup_key(&self) -> Option<String> {
        Some(format!(
            "{} {} {}",
            self.repository, self.day, self.is_complete
        ))
    }
}

pub(crate) async fn send_days(platform: Platform, _: SendDays) -> JobResult {
    let db = &platform.db;
    let today = db.now().millis().saturating_sub(GRACE_MILLIS) / DAY_MILLIS;
    let due = "SELECT r.id, s.next_day FROM repositories r LEFT JOIN devflow_repositories s ON s.id = r.id \
               WHERE r.state = 'active' AND coalesce(s.next_day, 0) < $1 LIMIT $2";
    let due: Vec<(RepositoryKey, Option<u64>)> =
        db.fetch_all(sql!(due, today, ITEMS_PER_RUN)).await?;
    for &(key, next_day) in &due {
        let day = next_day.unwrap_or(today.saturating_sub(1));
        let advance = "INSERT INTO devflow_repositories (id, repository_id, next_day) VALUES ($1, $1, $2) \
                       ON CONFLICT (id) DO UPDATE SET next_day = $2";
        let mut batch = Batch::from(sql!(advance, key, day + 1));
        SendDay {
            repository: key,
            day,
            is_complete: true,
        }
        .enqueue(db, &mut batch)?;
        db.execute(batch).await?;
    }
    Ok(Progress::more_if(!due.is_empty()))
}

pub(crate) async fn send_day(platform: Platform, job: SendDay) -> JobResult {
    if let Some(repository) = platform.repository(job.repository).await? {
        platform
            .send_metrics(&repository, job.day, job.is_complete)
            .await?;
    }
    DONE
}

impl Platform {
    /// Sends a day's metrics, unless the day is complete and nothing happened.
    async fn send_metrics(
        &self,
        repository: &Repository,
        day: u64,
        is_complete: bool,
    ) -> Result<(), JobError> {
        let metrics = self.insights.metrics_of_day(repository, day).await?;
        if is_complete && metrics.is_empty() {
            return Ok(());
        }
        let versions = "SELECT p.type, p.name, v.version, v.downloads AS total_downloads \
            FROM registry_packages p JOIN registry_versions v ON v.package_id = p.id \
            WHERE p.owner_id = $1 AND p.tombstone = 0 AND p.repository_id = $2 AND v.deletion IS NULL \
            AND v.downloaded >= $3 AND v.downloads > 0 ORDER BY v.downloads DESC, v.id LIMIT $4";
        let (owner, start) = (repository.owner.id, day * DAY_MILLIS);
        let versions = sql!(versions, owner, repository.key, start, VERSIONS_PER_EVENT);
        let versions: Vec<VersionDownloads> = self.db.fetch_all(versions).await?;
        let date = &metrics.date;
        let key = match is_complete {
            true => format!("metrics-{date}"),
            false => format!("metrics-{date}-{}", self.db.new_id()),
        };
        let body = json!({
            "event": "repository.metrics",
            "complete": is_complete,
            "metrics": metrics,
            "package_versions": versions,
        });
        let new = NewDelivery::new(Service::Analytics, "events", key, body);
        Ok(self.send(repository, new).await?)
    }
}
