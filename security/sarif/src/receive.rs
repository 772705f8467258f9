//! Accepting uploads and reporting their progress, for both REST APIs.

use std::io::Read as _;

use axum::extract::Request;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use domain::permissions::{AccessLevel, Reason, authorize_account_permission, authorize_as};
use domain::tokens::{Level, TokenPermission};
use domain::{Access, Action, Repository, Unit, Viewer};
use flate2::read::MultiGzDecoder;
use frontend_core::api::{ApiError, json};
use frontend_core::request::read_body;
use frontend_core::time::parse_rfc3339;
use git_id::ObjectId;
use http::StatusCode;
use platform_db::sql;
use review_findings::authorize_alerts;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::SarifModule;
use crate::limits::{GZIP_BYTES, LOG_BYTES};
use crate::parse::{Analysis, Options, at_most, invalid, parse};
use crate::uploads::Upload;

/// The largest status report.
const STATUS_BYTES: usize = 1 << 20;

/// The largest request. Base64 with line breaks fits.
const BODY_BYTES: usize = GZIP_BYTES / 2 * 3;

/// A SARIF log and the commit that it is about.
#[derive(Deserialize, ToSchema)]
pub(crate) struct UploadSarifOption {
    /// The full id of the analysed commit.
    #[serde(alias = "commit_oid")]
    commit_sha: String,
    /// `refs/heads/BRANCH`, `refs/pull/N/head` or `refs/pull/N/merge`.
    r#ref: String,
    /// The log, compressed with gzip and then encoded as Base64.
    sarif: String,
    /// The directory of the analysis, as the log writes it.
    checkout_uri: Option<String>,
    /// When the analysis began. Of two analyses of one commit, the later one counts.
    started_at: Option<String>,
    /// The name of the tool, instead of that in the log.
    tool_name: Option<String>,
    /// Whether to refuse results without a rule, a message or a file.
    #[serde(default)]
    validate: bool,
}

/// The progress of an upload.
#[derive(Debug)]
pub struct UploadStatus {
    /// `pending`, `complete` or `failed`.
    pub processing_status: String,
    /// The reasons for a failure.
    pub errors: Option<Vec<String>>,
    /// Remarks on a complete upload.
    pub warnings: Vec<String>,
}

fn is_reporting_job(viewer: &Viewer, repo: &Repository) -> bool {
    let job = viewer.user().and_then(|user| user.job);
    job.is_some_and(|job| job.may_upload_findings && job.repository == repo.key)
}

/// Requires the right to push, or a job's `security-events: write`.
fn require_uploader(viewer: &Viewer, repo: &Repository) -> Result<(), ApiError> {
    if is_reporting_job(viewer, repo) && repo.archived.is_none() {
        return Ok(());
    }
    let is_job = viewer.user().is_some_and(|user| user.job.is_some());
    match authorize_as(
        viewer,
        Action::Write,
        Some(Unit::Code),
        (Level::Write, TokenPermission::SecurityEvents),
        repo,
    ) {
        Access::Forbidden(_) if is_job && repo.archived.is_none() => Err(ApiError::new(
            StatusCode::FORBIDDEN,
            "a job needs the permission `security-events: write` in this repository, which jobs of forks lack",
        )),
        access => ApiError::require(access),
    }
}

/// Requires write access to the code. Unlike `Repo<Write>`, it accepts read-only tokens and archives.
pub(crate) fn require_writer(viewer: &Viewer, repo: &Repository) -> Result<(), ApiError> {
    ApiError::require(
        match viewer
            .user()
            .map(|user| repo.rights_of(user).level_on(Unit::Code))
        {
            None => Access::SignIn,
            Some(level) if level >= AccessLevel::Write => {
                authorize_account_permission(viewer, Level::Read, TokenPermission::SecurityEvents)
            }
            Some(_) => Access::Forbidden(Reason::NotPermitted),
        },
    )
}

fn decode(encoded: String, options: &Options) -> Result<Vec<Analysis>, ApiError> {
    let mut encoded = encoded.into_bytes();
    encoded.retain(|byte| !byte.is_ascii_whitespace());
    let compressed = STANDARD
        .decode(encoded)
        .map_err(|_| invalid("`sarif` is not Base64"))?;
    at_most(compressed.len(), GZIP_BYTES, "bytes when compressed")?;
    let mut log = Vec::new();
    let mut decoder = MultiGzDecoder::new(&compressed[..]).take(LOG_BYTES as u64 + 1);
    decoder
        .read_to_end(&mut log)
        .map_err(|error| invalid(format!("`sarif` is not gzip data: {error}")))?;
    parse(&log, options)
}

impl SarifModule {
    /// Stores the upload in a request's body if the viewer may upload, and returns its id.
    #[boxed::future]
    pub async fn receive(
        &self,
        viewer: &Viewer,
        repo: &Repository,
        request: Request,
    ) -> Result<i64, ApiError> {
        require_uploader(viewer, repo)?;
        let state = &self.findings.state;
        let body: UploadSarifOption = json::parse(&json::read(request, state, BODY_BYTES).await?)?;
        let commit: ObjectId = (body.commit_sha.trim().parse())
            .map_err(|_| ApiError::invalid("`commit_sha` must be the full id of a commit"))?;
        let given = |text: Option<String>| text.filter(|text| !text.trim().is_empty());
        let time = |text: String| {
            parse_rfc3339(text.trim()).ok_or_else(|| {
                ApiError::invalid("`started_at` must be a time such as 2026-01-31T09:00:00Z")
            })
        };
        let started_at = given(body.started_at)
            .map(time)
            .transpose()?
            .map(|(seconds, _)| seconds);
        let git_ref = body.r#ref.trim().to_owned();
        Box::pin(self.targets(repo, &git_ref, commit)).await?;
        let (tool_name, checkout_uri) = (given(body.tool_name), given(body.checkout_uri));
        let options = Options {
            tool_name,
            checkout_uri,
            is_strict: body.validate,
        };
        let permit = self.parsers.enter_step().await?;
        let task = runtime::run_blocking(&*state.runtime.tasks, "parse SARIF", move || {
            let (_permit, analyses) = (permit, decode(body.sarif, &options)?);
            let sources = Vec::from_iter(analyses.iter().map(|it| it.source.clone()));
            Ok::<_, ApiError>((sources, serde_json::to_vec(&analyses).map_err(invalid)?))
        });
        let (sources, content) = task.await.map_err(platform_blobs::BlobError::from)??;
        let (id, commit_sha, sources) = (
            state.forge.db.new_id(),
            commit.to_string(),
            sources.join("\n"),
        );
        let upload = Upload {
            id,
            git_ref,
            commit_sha,
            sources,
            started_at,
            attempts: 0,
        };
        Box::pin(self.store(repo, upload, content)).await?;
        Ok(id)
    }

    /// Returns the progress of an upload, if the viewer may see it.
    #[boxed::future]
    pub async fn upload_status(
        &self,
        viewer: &Viewer,
        repo: &Repository,
        id: &str,
    ) -> Result<UploadStatus, ApiError> {
        if authorize_alerts(viewer, repo) != Access::Granted {
            require_writer(viewer, repo)?;
        }
        let id: i64 = id.parse().map_err(|_| ApiError::not_found())?;
        let query = "SELECT status, messages FROM security_sarif_uploads WHERE id = $1 AND repository_id = $2";
        let row = self
            .findings
            .db
            .fetch_optional(sql!(query, id, repo.key))
            .await?;
        let (processing_status, messages): (String, String) =
            row.ok_or_else(ApiError::not_found)?;
        let mut warnings = Vec::from_iter(messages.lines().map(str::to_owned));
        let errors = (processing_status == "failed").then(|| std::mem::take(&mut warnings));
        Ok(UploadStatus {
            processing_status,
            errors,
            warnings,
        })
    }

    /// Reads and discards a status report of the action `upload-sarif`, if the viewer may upload.
    #[boxed::future]
    pub async fn discard_telemetry(
        &self,
        viewer: &Viewer,
        repo: &Repository,
        request: Request,
    ) -> Result<(), ApiError> {
        require_uploader(viewer, repo)?;
        read_body(
            request.into_body(),
            &self.findings.state.runtime,
            STATUS_BYTES,
        )
        .await?;
        Ok(())
    }
}
