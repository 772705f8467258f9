//! The rows of artifacts and caches, and their content.

use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use ci_engine::{JobId, RunId};
use domain::{RepositoryKey, Viewer};
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::ApiError;
use frontend_core::request::{Peer, encode_path, set_file_policies};
use http::request::Parts;
use http::{HeaderValue, StatusCode, header};
use platform_blobs::{Blob, BlobError, Reference};
use platform_db::{DbError, SqlBuilder, Statement, sql, text_enum};
use runtime::Timestamp;
use serde::Deserialize;

use crate::Artifacts;

/// The kind of the blob references of archives, whose holder is the archive's id.
pub(crate) const CONTENT: &str = "ci.archive";
/// The kind of the blob references of blocks, whose holder is `ARCHIVE/NAME`.
pub(crate) const BLOCK: &str = "ci.archive_block";

/// The result of a request. Its error is written in the form of the route's protocol.
pub(crate) type Result<T, E = ApiError> = std::result::Result<T, E>;

text_enum! {
    /// The two kinds of archive.
    pub enum Kind {
        /// A result of a run.
        Artifact = "artifact",
        /// Files that a job saved for later ones.
        Cache = "cache",
    }
}

text_enum! {
    pub(crate) enum State {
        Uploading = "uploading",
        Stored = "stored",
        /// An artifact that is still listed after its content was removed.
        Expired = "expired",
    }
}

/// An artifact or a cache.
#[derive(Clone, Debug, Deserialize)]
pub struct Archive {
    /// Its id.
    pub id: i64,
    pub(crate) repository_id: RepositoryKey,
    pub(crate) kind: Kind,
    /// An artifact's run, or a cache's ref.
    pub scope: String,
    /// A cache's hash of its paths and format; empty for an artifact.
    pub version: String,
    /// An artifact's name, or a cache's key.
    pub name: String,
    /// The run that uploaded it.
    pub run_id: RunId,
    pub(crate) job_id: JobId,
    pub(crate) is_zip: bool,
    /// The seconds for which it is kept: an artifact after its upload, a cache after its last use.
    pub(crate) retention: u64,
    pub(crate) state: State,
    /// Its size in bytes.
    pub size: u64,
    /// The SHA-256 in hexadecimal; empty until the blocks are joined.
    pub digest: String,
    /// When it was uploaded.
    pub created: Timestamp,
    /// When its present state ends.
    pub expires: Timestamp,
}

/// Selects [`Archive`]s. `rest` starts with `WHERE`.
pub(crate) fn select(rest: Statement) -> Statement {
    let select = "SELECT id, repository_id, kind, scope, version, name, run_id, job_id, is_zip, \
                  retention, state, size, digest, created, expires FROM ci_archives";
    SqlBuilder::new(sql!(select)).push(rest).build()
}

/// Starts a `SELECT` of a repository's finished archives of one kind.
pub(crate) fn finished(repository: RepositoryKey, kind: Kind) -> SqlBuilder {
    let rest = "WHERE repository_id = $1 AND kind = $2 AND state <> 'uploading'";
    SqlBuilder::new(select(sql!(rest, repository, kind)))
}

/// Makes text fit for a comparison in SQL. No stored name has a control character, so none matches it.
pub(crate) fn without_nul(text: &str) -> String {
    text.replace('\0', "\u{1}")
}

impl Kind {
    pub(crate) fn missing(self) -> ApiError {
        ApiError::new(
            StatusCode::NOT_FOUND,
            format!("the {} does not exist or has expired", self.as_str()),
        )
    }
}

impl Archive {
    /// Returns whether its content can be downloaded.
    pub fn is_available(&self, now: Timestamp) -> bool {
        self.state == State::Stored && now < self.expires
    }

    pub(crate) fn retention(&self) -> Duration {
        Duration::from_secs(self.retention)
    }

    /// Returns when a cache was last saved or found.
    pub fn last_used(&self) -> Timestamp {
        Timestamp(self.expires.millis().saturating_sub(self.retention * 1000))
    }

    pub(crate) fn reference(&self) -> Reference {
        Reference::new(CONTENT, self.id)
    }
}

impl Artifacts {
    /// Finds an archive of any repository, in any state.
    pub(crate) async fn find(&self, id: i64) -> Result<Option<Archive>, DbError> {
        self.db
            .fetch_optional(select(sql!("WHERE id = $1", id)))
            .await
    }

    /// Returns a finished archive of a repository.
    #[boxed::future]
    pub async fn get(&self, repository: RepositoryKey, kind: Kind, id: i64) -> Result<Archive> {
        let fits = |it: &Archive| {
            it.repository_id == repository && it.kind == kind && it.state != State::Uploading
        };
        self.find(id)
            .await?
            .filter(fits)
            .ok_or_else(|| kind.missing())
    }

    /// Returns the content of the artifacts that a job has uploaded.
    #[boxed::future]
    pub async fn uploaded_by(&self, job: JobId) -> Result<Vec<Blob>, BlobError> {
        let rest = "WHERE run_id = (SELECT run_id FROM ci_jobs WHERE id = $1) AND state = 'stored' \
                    AND job_id = $1 AND kind = 'artifact'";
        let mut blobs = Vec::new();
        for archive in self
            .db
            .fetch_all::<Archive>(select(sql!(rest, job)))
            .await?
        {
            blobs.extend(self.blobs.find_referenced(&archive.reference()).await?);
        }
        Ok(blobs)
    }

    /// Returns the statements that remove the blocks of the archives that meet a condition.
    pub(crate) fn delete_blocks(&self, condition: &Statement) -> Vec<Statement> {
        let rows = format!(
            "FROM ci_archive_blocks WHERE archive_id IN (SELECT id FROM ci_archives WHERE {})",
            condition.sql
        );
        let holders = format!("SELECT CAST(archive_id AS TEXT) || '/' || name {rows}");
        let mut statements = self
            .blobs
            .release(BLOCK, &holders, condition.params.clone());
        statements.push(Statement::new(
            format!("DELETE {rows}"),
            condition.params.clone(),
        ));
        statements
    }

    /// Returns the statements that give up the content of the archives that meet a condition.
    pub(crate) fn release_content(&self, condition: &Statement) -> Vec<Statement> {
        let holders = format!(
            "SELECT CAST(id AS TEXT) FROM ci_archives WHERE {}",
            condition.sql
        );
        self.blobs
            .release(CONTENT, &holders, condition.params.clone())
    }

    /// Returns the statements that remove the few archives that meet a condition.
    pub(crate) fn delete_where(&self, condition: &Statement) -> Vec<Statement> {
        let delete = SqlBuilder::new(sql!("DELETE FROM ci_archives WHERE"))
            .push(condition.clone())
            .build();
        [
            self.delete_blocks(condition),
            self.release_content(condition),
            vec![delete],
        ]
        .concat()
    }

    /// Removes archives, each in a batch of its own, since an upload may have thousands of blocks.
    #[boxed::future]
    pub async fn delete(&self, archives: &[Archive]) -> Result<(), DbError> {
        for archive in archives {
            self.db
                .execute(self.delete_where(&sql!("id = $1", archive.id)))
                .await?;
        }
        Ok(())
    }

    /// Responds with the content of an archive that the client may read.
    pub(crate) async fn serve(&self, archive: &Archive, request: &Parts) -> Result<Response> {
        let blob = self.blobs.find_referenced(&archive.reference()).await?;
        let blob = blob.filter(|_| archive.is_available(self.db.now()));
        let blob = blob.ok_or_else(|| archive.kind.missing())?;
        let state = &self.engine.state;
        let tenant = match request.extensions.get::<Viewer>() {
            Some(viewer) => Tenant::of(viewer, Peer::of(&request.extensions)),
            None => {
                let repository = state
                    .forge
                    .repositories
                    .by_key(archive.repository_id)
                    .await?;
                Tenant::of_jobs(&repository.ok_or_else(|| archive.kind.missing())?)
            }
        };
        let permit = state
            .fetches
            .enter(tenant, Cost::of_fetch(Some(blob.size)))
            .await?;
        let mut response =
            Box::pin(self.blobs.serve(&blob, &request.method, &request.headers)).await?;
        let headers = response.headers_mut();
        set_file_policies(headers);
        if archive.is_zip {
            headers.insert(
                header::CONTENT_TYPE,
                HeaderValue::from_static("application/zip"),
            );
        }
        let suffix = if archive.is_zip && !archive.name.ends_with(".zip") {
            ".zip"
        } else {
            ""
        };
        let name = encode_path(&archive.name) + suffix;
        if let Ok(value) =
            format!("attachment; filename=\"{name}\"; filename*=UTF-8''{name}").try_into()
        {
            headers.insert(header::CONTENT_DISPOSITION, value);
        }
        Ok(response.map(|body| permit.hold_while_streaming(&state.runtime, Body::new(body))))
    }
}
