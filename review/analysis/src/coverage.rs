//! Coverage reports of commits. Each is a blob, and those of one commit are merged when they are read.

use domain::{DbError, Repository, RepositoryKey};
use frontend_core::api::ApiError;
use git_id::ObjectId;
use git_pack::Commit;
use git_store::View;
use platform_blobs::{BlobError, Expected, Reference, WriteOptions};
use platform_db::{Batch, Guard, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use review_pulls::{By, Pull};
use scan_core::{ChangedFile, Finding};
use scan_quality::{Coverage, CoverageDelta};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::analyze::Analyze;
use crate::limits::{
    COVERAGE_BYTES, COVERAGE_RETENTION, PULLS_PER_HEAD, READ_TIMEOUT, REPORTS_PER_COMMIT,
};
use crate::{Analyzer, files};

/// The kind of the references to the blobs. A holder is the id of a row.
pub(crate) const KIND: &str = "coverage";

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct ExpireCoverage {}

impl Job for ExpireCoverage {
    const NAME: &'static str = "review.expire_coverage";
}

/// A stored coverage report.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CoverageUpload {
    /// The commit that it counts for.
    commit: String,
    /// The number of the commit's files that it covers.
    files: usize,
}

/// The stored reports of a pull request's head, and those of its base.
pub(crate) struct Reports([Vec<Vec<u8>>; 2]);

impl Reports {
    /// Compares the head with the base, if the head has a report. It blocks.
    pub(crate) fn compare(
        &self,
        files: &[ChangedFile],
        minimum: f64,
    ) -> Option<(CoverageDelta, Vec<Finding>)> {
        let [head, base] = self.0.each_ref().map(|reports| {
            let mut reports = reports
                .iter()
                .filter_map(|it| serde_json::from_slice(it).ok());
            let mut all: Coverage = reports.next()?;
            reports.for_each(|other| all.merge(other));
            Some(all)
        });
        Some(head?.compare(base.as_ref(), files, minimum))
    }
}

/// Returns the base and the head that a commit joins, if it is the test merge of a pull request.
fn test_merge(commit: Commit) -> Option<[ObjectId; 2]> {
    let [base, head]: [ObjectId; 2] = commit.parents.try_into().ok()?;
    (commit.message == format!("Merge {head} into {base}\n").as_bytes()).then_some([base, head])
}

impl Analyzer {
    /// Stores a report, and analyses the open pull requests of its commit again.
    pub(crate) async fn add_coverage(
        &self,
        repository: &Repository,
        view: &View,
        commit: ObjectId,
        report: axum::body::Bytes,
    ) -> Result<CoverageUpload, ApiError> {
        let parse = view.run_with_timeout(READ_TIMEOUT, move |services| {
            let parsed = Coverage::parse(&report, &files::paths(services, &commit)?);
            let parsed =
                parsed.map(|it| (it.file_count(), serde_json::to_vec(&it).unwrap_or_default()));
            Ok((
                parsed,
                services.objects.commit(&commit)?.and_then(test_merge),
            ))
        });
        let (parsed, merge) = parse.await?;
        let (files, json) = parsed.map_err(|error| ApiError::invalid(error.to_string()))?;
        if files == 0 {
            return Err(ApiError::invalid("the report names no file of this commit"));
        }
        let (base, head) = merge.map_or((None, commit), |[base, head]| {
            (Some(base.to_string()), head)
        });
        let (db, key, commit) = (&self.db, repository.key, head.to_string());
        let id = db.new_id();
        let mut batch = Batch::from(sql!(
            "INSERT INTO coverage_reports (id, repository_id, commit_sha, base_sha, size, created_at) \
             VALUES ($1, $2, $3, $4, $5, $6)",
            id,
            key,
            commit,
            base,
            json.len(),
            db.now()
        ));
        let fits = "SELECT 1 AS fits FROM (SELECT count(*) AS total, sum(size) AS bytes FROM coverage_reports \
                    WHERE repository_id = $1 AND commit_sha = $2) AS used WHERE total <= $3 AND bytes <= $4";
        let guard = batch.push(
            sql!(fits, key, commit, REPORTS_PER_COMMIT, COVERAGE_BYTES).guarded(Guard::Rows(1)),
        );
        for pull in self
            .reviews
            .pulls
            .open_pulls(key, By::Commit(head), 0, PULLS_PER_HEAD)
            .await?
        {
            Analyze(key, pull.number()).enqueue(db, &mut batch)?;
        }
        let (blobs, domain) = (
            &self.state().forge.blobs,
            self.state().dedup_domain(&repository.owner.name),
        );
        let (options, expected) = (WriteOptions::new(domain), Expected::default());
        let staged = blobs.put_bytes(&options, &expected, json.into()).await?;
        match blobs
            .commit(&staged, &Reference::new(KIND, id), batch)
            .await
        {
            Err(BlobError::Db(error)) if error.failed_guard() == Some(guard) => {
                Err(ApiError::invalid(format!(
                    "a commit has at most {REPORTS_PER_COMMIT} coverage reports of {} MiB together",
                    COVERAGE_BYTES >> 20
                )))
            }
            result => Ok(result.map(|_| CoverageUpload { commit, files })?),
        }
    }

    /// Returns the reports of a commit, and the base of the last test merge among them.
    async fn reports_of(
        &self,
        key: RepositoryKey,
        commit: String,
    ) -> Result<(Vec<Vec<u8>>, Option<String>), BlobError> {
        let query = "SELECT id, base_sha FROM coverage_reports WHERE repository_id = $1 AND commit_sha = $2 \
                     ORDER BY created_at";
        let rows: Vec<(i64, Option<String>)> = self.db.fetch_all(sql!(query, key, commit)).await?;
        let (blobs, mut reports) = (&self.state().forge.blobs, Vec::new());
        for (id, _) in &rows {
            if let Some(blob) = blobs.find_referenced(&Reference::new(KIND, id)).await? {
                reports.push(blobs.read_to_bytes(&blob, COVERAGE_BYTES).await?.into());
            }
        }
        Ok((reports, rows.into_iter().rev().find_map(|it| it.1)))
    }

    pub(crate) async fn coverage(&self, pull: &Pull) -> Result<Reports, BlobError> {
        let key = pull.issue.repository_id;
        let (head, base) = self.reports_of(key, pull.head().to_string()).await?;
        let base = base.unwrap_or_else(|| pull.analysis.merge_base.to_string());
        Ok(Reports(match head.is_empty() {
            true => [head, Vec::new()],
            false => [head, self.reports_of(key, base).await?.0],
        }))
    }

    /// Deletes some of the reports that meet a condition, and releases their blobs.
    pub(crate) async fn delete_coverage(&self, condition: Statement) -> Result<Progress, DbError> {
        let mut select = SqlBuilder::new(sql!("SELECT id FROM coverage_reports WHERE"));
        let select = select.push(condition).push(sql!("LIMIT 500")).build();
        let ids: Vec<i64> = self.db.fetch_all(select).await?;
        if !ids.is_empty() {
            let holders = Vec::from_iter(ids.iter().map(|id| format!("'{id}'"))).join(", ");
            let mut batch = Batch::from(self.state().forge.blobs.release(KIND, &holders, []));
            batch.push(
                SqlBuilder::new(sql!("DELETE FROM coverage_reports"))
                    .push_in("WHERE id", &ids)
                    .build(),
            );
            self.db.execute(batch).await?;
        }
        Ok(Progress::more_if(!ids.is_empty()))
    }

    pub(crate) async fn expire_coverage(self, _: ExpireCoverage) -> Result<Progress, JobError> {
        let oldest = self
            .db
            .now()
            .millis()
            .saturating_sub(COVERAGE_RETENTION.as_secs() * 1000);
        Ok(self
            .delete_coverage(sql!("created_at < $1", oldest))
            .await?)
    }
}
