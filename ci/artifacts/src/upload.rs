//! The steps of an upload: reserve, store blocks, join them, finish.

use std::time::Duration;

use axum::body::Body;
use ci_engine::RunningJob;
use domain::Repository;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::ApiError;
use frontend_core::request::BodyStream;
use frontend_ui::format::byte_size;
use futures_util::StreamExt;
use http::request::Parts;
use http::{StatusCode, header};
use platform_blobs::{Blob, BlobError, Expected, Reference, WriteOptions};
use platform_db::{Batch, Guard, SqlBuilder, Statement, ToValue, sql};
use platform_jobs::Job;

use crate::Artifacts;
use crate::archive::{Archive, BLOCK, Kind, Result, State, select, without_nul};
use crate::cleanup::Evict;
use crate::limits::{DRAINED_BYTES, JOB_UPLOADS, RUN_ARTIFACTS, UPLOAD_BLOCKS, UPLOAD_TIMEOUT};
use crate::quota::MakeRoom;

/// The place of an archive in a repository. At most one upload to it is unfinished.
pub(crate) struct Place<'a> {
    job: &'a RunningJob,
    kind: Kind,
    scope: String,
    version: &'a str,
    name: &'a str,
}

impl<'a> Place<'a> {
    pub(crate) fn artifact(job: &'a RunningJob, name: &'a str) -> Self {
        Self {
            job,
            kind: Kind::Artifact,
            scope: job.run.id.to_string(),
            version: "",
            name,
        }
    }

    pub(crate) fn cache(job: &'a RunningJob, key: &'a str, version: &'a str) -> Self {
        Self {
            job,
            kind: Kind::Cache,
            scope: job.run.git_ref.clone(),
            version,
            name: key,
        }
    }

    fn name_key(&self) -> String {
        match self.kind {
            Kind::Artifact => without_nul(self.name),
            Kind::Cache => without_nul(&self.name.to_lowercase()),
        }
    }

    /// Returns the condition for its rows that meet another.
    fn rows(&self, other: Statement) -> Statement {
        let condition = "repository_id = $1 AND kind = $2 AND scope = $3 AND version = $4 AND name_key = $5 AND";
        let (repository, version) = (self.job.repository.key, without_nul(self.version));
        let condition = sql!(
            condition,
            repository,
            self.kind,
            self.scope,
            version,
            self.name_key()
        );
        SqlBuilder::new(condition).push(other).build()
    }

    /// Selects its archives that meet a condition.
    pub(crate) fn select(&self, condition: Statement) -> Statement {
        SqlBuilder::new(select(sql!("WHERE")))
            .push(self.rows(condition))
            .build()
    }
}

/// Returns the error for an upload that is not in progress.
pub(crate) fn no_upload() -> ApiError {
    ApiError::new(
        StatusCode::NOT_FOUND,
        "this job has no such upload, or it has ended",
    )
}

/// Returns a statement that fails the batch if at least `limit` archives meet a condition.
fn fewer_than(limit: u64, condition: Statement) -> Statement {
    let mut query = SqlBuilder::new(sql!(
        "SELECT 1 WHERE (SELECT count(*) FROM ci_archives WHERE"
    ));
    query
        .push(condition)
        .push(sql!(") < $1", limit))
        .build()
        .guarded(Guard::Rows(1))
}

fn block_reference(archive: &Archive, name: &str) -> Reference {
    Reference::new(BLOCK, format!("{}/{name}", archive.id))
}

impl Artifacts {
    pub(crate) fn max_size(&self, kind: Kind) -> u64 {
        match kind {
            Kind::Artifact => self.engine.config.max_artifact_bytes,
            Kind::Cache => self.engine.config.max_cache_bytes,
        }
    }

    pub(crate) fn too_large(&self, kind: Kind) -> ApiError {
        let message = format!(
            "the {} is larger than the limit of {}",
            kind.as_str(),
            byte_size(self.max_size(kind))
        );
        ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message)
    }

    fn upload_error(&self, archive: &Archive, error: BlobError) -> ApiError {
        match error {
            BlobError::TooLarge { .. } => self.too_large(archive.kind),
            BlobError::Db(error) if error.failed_guard().is_some() => no_upload(),
            error => error.into(),
        }
    }

    fn write_options(&self, repository: &Repository, max_size: u64) -> WriteOptions {
        WriteOptions {
            max_size,
            ..WriteOptions::new(self.engine.state.dedup_domain(&repository.owner.name))
        }
    }

    /// Starts an upload and returns its id. It replaces an unfinished one of the same job or of one
    /// that has ended. An artifact of an earlier attempt stays until the upload is finished.
    pub(crate) async fn reserve(
        &self,
        place: &Place<'_>,
        is_zip: bool,
        retention: Duration,
    ) -> Result<i64> {
        let (
            RunningJob {
                job,
                run,
                repository,
                ..
            },
            now,
        ) = (place.job, self.db.now());
        let stored = "state = 'stored' AND expires > $1 AND (kind = 'cache' OR attempt = $2)";
        let foreign = "state = 'uploading' AND job_id <> $1 AND EXISTS \
                       (SELECT 1 FROM ci_jobs j WHERE j.id = ci_archives.job_id AND j.status = 'in_progress')";
        let mut batch = Batch::new();
        let exists = batch.push(fewer_than(1, place.rows(sql!(stored, now, run.attempt))));
        let is_busy = batch.push(fewer_than(1, place.rows(sql!(foreign, job.id))));
        batch.extend(self.delete_where(&place.rows(sql!("state = 'uploading'"))));
        let of_job = sql!(
            "run_id = $1 AND state = 'uploading' AND job_id = $2",
            run.id,
            job.id
        );
        let has_many_uploads = batch.push(fewer_than(JOB_UPLOADS, of_job));
        if place.kind == Kind::Artifact {
            let others = sql!(
                "run_id = $1 AND kind = 'artifact' AND name <> $2",
                run.id,
                place.name
            );
            batch.push(fewer_than(RUN_ARTIFACTS, others));
        }
        let id = self.db.new_id();
        batch.push(sql!(
            "INSERT INTO ci_archives (id, repository_id, kind, scope, version, name, name_key, run_id, \
             attempt, job_id, is_zip, retention, state, size, digest, created, expires) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, 'uploading', 0, '', $13, $14)",
            id, repository.key, place.kind, place.scope, place.version, place.name, place.name_key(), run.id,
            run.attempt, job.id, is_zip, retention.as_secs(), now, now.plus(UPLOAD_TIMEOUT)
        ));
        let Err(error) = self.db.execute(batch).await else {
            return Ok(id);
        };
        let what = format!("the {} {:?}", place.kind.as_str(), place.name);
        let conflict = |message: String| ApiError::new(StatusCode::CONFLICT, message);
        Err(match error.failed_guard() {
            Some(index) if index == exists && place.kind == Kind::Artifact => conflict(format!(
                "{what} already exists in this run; choose another name or set `overwrite`"
            )),
            Some(index) if index == exists => conflict(format!("{what} already exists")),
            Some(index) if index == is_busy => conflict(format!("another job is uploading {what}")),
            Some(index) if index == has_many_uploads => ApiError::invalid(format!(
                "a job has at most {JOB_UPLOADS} unfinished uploads"
            )),
            Some(_) => ApiError::invalid(format!("a run has at most {RUN_ARTIFACTS} artifacts")),
            None => error.into(),
        })
    }

    /// Stores a request's body as a block, in place of an earlier one with that name. `size` is its
    /// length, if the protocol announces one apart from `Content-Length`.
    pub(crate) async fn put_block(
        &self,
        (repository, archive): (&Repository, &Archive),
        name: &str,
        size: Option<u64>,
        request: &Parts,
        body: Body,
    ) -> Result<()> {
        let length = request.headers.get(header::CONTENT_LENGTH);
        let size = size.or_else(|| length?.to_str().ok()?.parse().ok());
        let _permit = self
            .engine
            .state
            .pushes
            .enter(Tenant::of_jobs(repository), Cost::of_push(size))
            .await?;
        let mut body = BodyStream::new(body, self.engine.state.runtime.clone());
        let result = Box::pin(self.store_block(repository, archive, name, size, &mut body)).await;
        let mut drained = 0;
        while result.is_err()
            && drained < DRAINED_BYTES
            && let Some(Ok(bytes)) = body.next().await
        {
            drained += bytes.len();
        }
        result
    }

    async fn store_block(
        &self,
        repository: &Repository,
        archive: &Archive,
        name: &str,
        size: Option<u64>,
        body: &mut BodyStream,
    ) -> Result<()> {
        let (id, limit) = (archive.id, self.max_size(archive.kind));
        let totals = "SELECT count(*) AS blocks, CAST(coalesce(sum(size), 0) AS BIGINT) AS bytes \
                      FROM ci_archive_blocks WHERE archive_id = $1 AND name <> $2";
        let (blocks, bytes): (usize, u64) = self.db.fetch_one(sql!(totals, id, name)).await?;
        if blocks >= UPLOAD_BLOCKS {
            return Err(ApiError::invalid(format!(
                "an upload has at most {UPLOAD_BLOCKS} blocks"
            )));
        }
        let admit = |size| self.admit_block(&repository.owner, archive, name, size);
        admit(size.unwrap_or(0)).await?;
        if archive.kind == Kind::Cache {
            self.engine.state.space.check_cache(0)?;
        }
        let options = self.write_options(repository, limit.saturating_sub(bytes));
        let staged = self
            .blobs
            .put(
                &options,
                &Expected {
                    size,
                    ..Expected::default()
                },
                body,
            )
            .await;
        let staged = staged.map_err(|error| self.upload_error(archive, error))?;
        if size.is_none() {
            admit(staged.blob.size).await?;
        }

        let (reference, size) = (block_reference(archive, name), staged.blob.size);
        let is_open = sql!(
            "SELECT id FROM ci_archives WHERE id = $1 AND state = 'uploading'",
            id
        );
        let mut batch = Batch::from(is_open.guarded(Guard::Rows(1)));
        // Other blocks may have arrived meanwhile.
        let fits =
            format!("SELECT blocks FROM ({totals}) AS totals WHERE blocks < $3 AND bytes <= $4");
        let fits =
            batch.push(sql!(fits, id, name, UPLOAD_BLOCKS, limit - size).guarded(Guard::Rows(1)));
        let upsert = "INSERT INTO ci_archive_blocks (archive_id, name, size) VALUES ($1, $2, $3) \
                      ON CONFLICT (archive_id, name) DO UPDATE SET size = $3";
        batch.push(sql!(upsert, id, name, size));
        batch.extend(
            self.blobs
                .release(BLOCK, "$1", [reference.holder.to_value()]),
        );
        match self.blobs.commit(&staged, &reference, batch).await {
            Err(BlobError::Db(error)) if error.failed_guard() == Some(fits) => {
                Err(self.too_large(archive.kind))
            }
            result => result
                .map(drop)
                .map_err(|error| self.upload_error(archive, error)),
        }
    }

    /// Makes these blocks the upload's content, and returns the upload with its new size and digest.
    pub(crate) async fn join(
        &self,
        repository: &Repository,
        archive: &Archive,
        names: &[&str],
    ) -> Result<Archive> {
        let mut blocks = Vec::new();
        for name in names {
            let block = self
                .blobs
                .find_referenced(&block_reference(archive, name))
                .await?;
            blocks.push(block.ok_or_else(|| {
                ApiError::invalid(format!("the block {name:?} was not uploaded"))
            })?);
        }
        let joined = Box::pin(self.store_joined(repository, archive, &blocks)).await;
        let blob = joined.map_err(|error| self.upload_error(archive, error))?;
        Ok(Archive {
            size: blob.size,
            digest: blob.digest.to_string(),
            ..archive.clone()
        })
    }

    async fn store_joined(
        &self,
        repository: &Repository,
        archive: &Archive,
        blocks: &[Blob],
    ) -> Result<Blob, BlobError> {
        let (blob, attach) = if let [block] = blocks {
            (*block, self.blobs.link(block, &archive.reference()))
        } else {
            let options = self.write_options(repository, self.max_size(archive.kind));
            let expected = Expected {
                size: Some(blocks.iter().map(|it| it.size).sum()),
                ..Expected::default()
            };
            let mut writer = self.blobs.writer(&options, &expected).await?;
            for block in blocks {
                let mut reader = self.blobs.read(block, 0..block.size);
                while let Some(bytes) = reader.next().await? {
                    writer.write(bytes).await?;
                }
            }
            let staged = self.blobs.stage(&writer.finish().await?).await?;
            (staged.blob, staged.attach(&archive.reference()))
        };
        let update =
            "UPDATE ci_archives SET size = $2, digest = $3 WHERE id = $1 AND state = 'uploading'";
        let update =
            sql!(update, archive.id, blob.size, blob.digest.to_string()).guarded(Guard::Rows(1));
        let release = self.release_content(&sql!("id = $1", archive.id));
        self.db
            .execute([vec![update], release, attach].concat())
            .await?;
        Ok(blob)
    }

    /// Returns the job's latest upload to a place, finished or not.
    pub(crate) async fn upload_at(&self, place: &Place<'_>) -> Result<Archive> {
        // `uploading` is the last of the states in the alphabet.
        let own = place.select(sql!(
            "job_id = $1 ORDER BY state DESC LIMIT 1",
            place.job.job.id
        ));
        self.db.fetch_optional(own).await?.ok_or_else(no_upload)
    }

    /// Makes an upload visible, if it has this size and this `sha256:` digest. It may be repeated.
    pub(crate) async fn finish(
        &self,
        place: &Place<'_>,
        archive: &Archive,
        size: u64,
        digest: Option<&str>,
    ) -> Result<()> {
        let actual = format!("sha256:{}", archive.digest);
        if archive.digest.is_empty() {
            return Err(ApiError::invalid("no content was uploaded"));
        } else if size != archive.size {
            return Err(BlobError::SizeMismatch {
                expected: size,
                actual: archive.size,
            }
            .into());
        } else if let Some(expected) = digest.filter(|it| !it.eq_ignore_ascii_case(&actual)) {
            return Err(BlobError::DigestMismatch {
                expected: expected.to_owned(),
                actual,
            }
            .into());
        } else if archive.state != State::Uploading {
            return Ok(());
        }
        let (id, now) = (archive.id, self.db.now());
        let update = "UPDATE ci_archives SET state = 'stored', created = $3, expires = $4 WHERE id = $1 AND digest = $2";
        let update = sql!(
            update,
            id,
            archive.digest,
            now,
            now.plus(archive.retention())
        );
        let mut batch = Batch::from(update.guarded(Guard::Rows(1)));
        batch.extend(self.delete_blocks(&sql!("id = $1", id)));
        batch.extend(self.delete_where(&place.rows(sql!("id <> $1", id))));
        if archive.kind == Kind::Cache {
            Evict {
                repository: archive.repository_id,
            }
            .enqueue(&self.db, &mut batch)?;
        }
        let (owner, mut fits) = (&place.job.repository.owner, None);
        if let Some(quota) = self.engine.storage_quota(owner.id).await? {
            fits = Some((batch.push(self.fits_quota(owner, archive, quota)), quota));
            MakeRoom { owner: owner.id }.enqueue(&self.db, &mut batch)?;
        }
        match (self.db.execute(batch).await, fits) {
            (Ok(_), _) => Ok(()),
            (Err(error), Some((guard, quota))) if error.failed_guard() == Some(guard) => {
                self.refuse_upload(owner, archive, quota).await
            }
            (Err(error), _) => Err(self.upload_error(archive, error.into())),
        }
    }
}
