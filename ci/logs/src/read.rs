//! Reads logs.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use ci_engine::{Job, JobId, Status};
use futures_util::StreamExt;
use futures_util::stream::{self, BoxStream};
use platform_blobs::Reference;
use platform_db::sql;

use crate::append::{State, topic};
use crate::limits::EXCERPT_BYTES;
use crate::schema::REFERENCE_KIND;
use crate::{LogError, Logs, Row, rows};

/// The parts that one query returns: a whole tail, and some blobs before it.
const PARTS_PER_READ: usize = 600;

/// How often a waiting reader checks without a notification.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Consecutive rows of a log.
#[derive(Clone, Debug, Default)]
pub struct Excerpt {
    /// The rows.
    pub rows: Vec<Row>,
    /// The number of rows that the log has so far.
    pub total: u64,
    /// Whether it gets no more rows. That can be so a moment before its job is completed.
    pub is_complete: bool,
    /// Whether the log was removed because of its age.
    pub is_expired: bool,
}

impl Logs {
    /// Returns up to `limit` rows from the row `from` on, and fewer if they exceed about a megabyte.
    #[boxed::future]
    pub async fn read(&self, job: &Job, from: u64, limit: usize) -> Result<Excerpt, LogError> {
        self.excerpt(job.id, job.is_completed(), from, limit).await
    }

    async fn excerpt(
        &self,
        job: JobId,
        has_ended: bool,
        from: u64,
        limit: usize,
    ) -> Result<Excerpt, LogError> {
        let (state, total) = self
            .find(job)
            .await?
            .map_or((State::Open, 0), |log| (log.state, log.row_count));
        let is_complete = has_ended || state != State::Open;
        let mut excerpt = Excerpt {
            rows: Vec::new(),
            total,
            is_complete,
            is_expired: state == State::Expired,
        };
        let end = from.saturating_add(limit as u64).min(total);
        if from >= end {
            return Ok(excerpt);
        }
        let query = "SELECT first_row, content, holder FROM ci_log_parts \
                     WHERE job_id = $1 AND end_row > $2 AND first_row < $3 ORDER BY end_row LIMIT $4";
        let parts: Vec<(u64, String, Option<String>)> = self
            .db
            .fetch_all(sql!(query, job, from, end, PARTS_PER_READ))
            .await?;
        let mut bytes = 0;
        for (first, content, holder) in parts {
            let text = match holder {
                Some(holder) => self.load(holder).await?,
                None => content,
            };
            for (_, line) in (first..end)
                .zip(rows::lines(&text))
                .skip_while(|(index, _)| *index < from)
            {
                excerpt.rows.push(Row::decode(line));
                bytes += line.len();
                if bytes >= EXCERPT_BYTES {
                    return Ok(excerpt);
                }
            }
        }
        Ok(excerpt)
    }

    /// Returns the text in the blob of a part or a summary.
    pub(crate) async fn load(&self, holder: String) -> Result<String, LogError> {
        let blob = self
            .blobs
            .find_referenced(&Reference::new(REFERENCE_KIND, holder))
            .await?;
        let blob = blob.ok_or(LogError::Removed)?;
        let bytes = self.blobs.read_to_bytes(&blob, blob.size).await?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Waits until the log has more than `total` rows or is complete, at most for `timeout` of real time.
    #[boxed::future]
    pub async fn wait(&self, job: &Job, total: u64, timeout: Duration) -> Result<(), LogError> {
        let query = "SELECT j.id FROM ci_jobs j LEFT JOIN ci_logs l ON l.job_id = j.id WHERE j.id = $1 \
                     AND j.status <> $2 AND (l.job_id IS NULL OR (l.state = 'open' AND l.row_count <= $3))";
        let waiting = async {
            let mut watch = self.db.watch(&topic(job.id));
            while self
                .db
                .fetch_optional::<JobId>(sql!(query, job.id, Status::Completed, total))
                .await?
                .is_some()
            {
                watch.wait(POLL_INTERVAL).await;
            }
            Ok::<_, LogError>(())
        };
        tokio::time::timeout(timeout, waiting)
            .await
            .unwrap_or(Ok(()))
    }

    /// Returns the whole log as text, with the time before each line.
    pub fn download(&self, job: &Job) -> BoxStream<'static, Result<Bytes, LogError>> {
        self.download_rows(job.id, 0..u64::MAX)
    }

    /// Like [`download`](Self::download), for a range of rows.
    pub fn download_rows(
        &self,
        job: JobId,
        rows: Range<u64>,
    ) -> BoxStream<'static, Result<Bytes, LogError>> {
        let Range { start, end } = rows;
        let pieces = stream::try_unfold((self.clone(), start), move |(logs, from)| async move {
            if from >= end {
                return Ok(None);
            }
            let limit = usize::try_from(end - from).unwrap_or(usize::MAX);
            let rows = logs.excerpt(job, false, from, limit).await?.rows;
            let text = String::from_iter(rows.iter().map(|row| {
                let time = jiff::Timestamp::from_millisecond(row.time.millis().cast_signed());
                format!("{:.3} {}\n", time.unwrap_or_default(), row.text)
            }));
            Ok((!rows.is_empty()).then(|| (Bytes::from(text), (logs, from + rows.len() as u64))))
        });
        pieces.boxed()
    }
}
