//! Annotations and step summaries.

use ci_engine::{Job, JobId, Json, RunId};
use ci_protocol::extension::{
    Annotation, MAX_ANNOTATION_BYTES, MAX_ANNOTATIONS, MAX_SUMMARY_BYTES,
};
use futures_util::{StreamExt, TryStreamExt, stream};
use platform_db::{Batch, Guard, SqlBuilder, sql};

use crate::limits::{
    ANNOTATION_NAME_BYTES, JOB_SUMMARIES, LISTED_SUMMARIES, LISTED_SUMMARY_BYTES, RUN_ANNOTATIONS,
};
use crate::schema::REFERENCE_KIND;
use crate::{LogError, Logs, rows};

/// The jobs whose summaries one query finds.
const JOBS_PER_QUERY: usize = 250;

/// The summaries that are loaded at a time.
const CONCURRENT_LOADS: usize = 8;

fn shorten(text: &str, bytes: usize) -> String {
    rows::prefix(text, bytes).replace(|c: char| c.is_control() && c != '\n', " ")
}

impl Logs {
    /// Replaces a job's annotations. Those over the limit are dropped, and long texts are cut.
    #[boxed::future]
    pub async fn set_annotations(
        &self,
        job: &Job,
        annotations: &[Annotation],
    ) -> Result<(), LogError> {
        let mut batch = Batch::from(self.create(job).await?);
        batch.push(sql!("DELETE FROM ci_annotations WHERE job_id = $1", job.id));
        for (number, annotation) in annotations.iter().take(MAX_ANNOTATIONS).enumerate() {
            let annotation = Annotation {
                title: shorten(&annotation.title, ANNOTATION_NAME_BYTES),
                message: shorten(&annotation.message, MAX_ANNOTATION_BYTES),
                path: shorten(&annotation.path, ANNOTATION_NAME_BYTES),
                ..*annotation
            };
            let insert = "INSERT INTO ci_annotations (job_id, number, run_id, attempt, annotation) VALUES ($1, $2, $3, $4, $5)";
            batch.push(sql!(
                insert,
                job.id,
                number,
                job.run_id,
                job.attempt,
                Json(annotation)
            ));
        }
        self.db.execute(batch).await?;
        Ok(())
    }

    /// Returns the annotations of a run's jobs in all attempts, the latest attempt first, up to a limit.
    #[boxed::future]
    pub async fn annotations(&self, run: RunId) -> Result<Vec<(JobId, Annotation)>, LogError> {
        let query = "SELECT job_id, annotation FROM ci_annotations WHERE run_id = $1 \
                     ORDER BY attempt DESC, job_id, number LIMIT $2";
        let rows: Vec<(JobId, Json<Annotation>)> =
            self.db.fetch_all(sql!(query, run, RUN_ANNOTATIONS)).await?;
        Ok(rows
            .into_iter()
            .map(|(job, annotation)| (job, annotation.0))
            .collect())
    }

    /// Stores the summary of a step under the number that orders the job's summaries.
    #[boxed::future]
    pub async fn add_summary(
        &self,
        job: &Job,
        number: u32,
        markdown: &str,
    ) -> Result<(), LogError> {
        let too_much = || {
            let kib = MAX_SUMMARY_BYTES >> 10;
            LogError::Invalid(format!(
                "a job has at most {JOB_SUMMARIES} summaries of {kib} KiB each"
            ))
        };
        if markdown.len() > MAX_SUMMARY_BYTES {
            return Err(too_much());
        } else if markdown.is_empty() {
            return Ok(());
        }
        let holder = format!("{}/summary/{number}", job.id);
        let has_room = "SELECT job_id FROM ci_logs WHERE job_id = $1 \
                        AND (SELECT count(*) FROM ci_summaries WHERE job_id = $1 AND number <> $2) < $3";
        let mut batch = Batch::from(self.create(job).await?);
        let has_room =
            batch.push(sql!(has_room, job.id, number, JOB_SUMMARIES).guarded(Guard::Rows(1)));
        let upsert = "INSERT INTO ci_summaries (job_id, number, size, holder) VALUES ($1, $2, $3, $4) \
                      ON CONFLICT (job_id, number) DO UPDATE SET size = $3";
        batch.push(sql!(upsert, job.id, number, markdown.len(), holder));
        batch.extend(
            self.blobs
                .release(REFERENCE_KIND, "$1", [holder.as_str().into()]),
        );
        batch.extend(
            self.put(job.repository_id, &holder, markdown.to_owned())
                .await?,
        );
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard() == Some(has_room) => Err(too_much()),
            result => Ok(result.map(drop)?),
        }
    }

    /// Returns the Markdown summaries of these jobs in order, up to a number and a total size.
    #[boxed::future]
    pub async fn summaries(&self, jobs: &[JobId]) -> Result<Vec<(JobId, String)>, LogError> {
        let mut all: Vec<(JobId, u64, String)> = Vec::new();
        for jobs in jobs.chunks(JOBS_PER_QUERY) {
            let mut query = SqlBuilder::new(sql!("SELECT job_id, size, holder FROM ci_summaries"));
            let query = query
                .push_in("WHERE job_id", jobs)
                .push(sql!("ORDER BY number"))
                .build();
            let mut found: Vec<(JobId, u64, String)> = self.db.fetch_all(query).await?;
            found.sort_by_cached_key(|summary| jobs.iter().position(|job| *job == summary.0));
            all.extend(found);
        }
        let mut bytes = 0;
        all.truncate(LISTED_SUMMARIES);
        all.retain(|summary| {
            bytes += summary.1;
            bytes <= LISTED_SUMMARY_BYTES
        });
        let loads = stream::iter(all)
            .map(|(job, _, holder)| async move { Ok((job, self.load(holder).await?)) });
        loads.buffered(CONCURRENT_LOADS).try_collect().await
    }
}
