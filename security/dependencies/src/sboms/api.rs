//! The REST routes of uploaded SBOMs.

use std::collections::HashSet;

use axum::extract::{Path, Request};
use axum::response::Response;
use axum::{Extension, Json};
use domain::audit::Event;
use domain::permissions::authorize_as;
use domain::tokens::{Level, TokenPermission};
use domain::{Access, Action, DbError, Repository, RepositoryKey, Unit, Viewer};
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Repo, SecurityEvents, Write};
use frontend_core::request::read_body;
use frontend_core::time::rfc3339;
use git_id::{ObjectId, RefName};
use git_services::Services;
use git_store::View;
use http::StatusCode;
use platform_blobs::{Expected, Reference, WriteOptions};
use platform_db::{Batch, SqlBuilder, sql};
use review_findings::{Scope, authorize_alerts};
use scan_core::Skipped;
use scan_dependencies::MAX_LOCKFILE_BYTES;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{BLOB_KIND, Upload, parse};
use crate::Advisories;

/// The most names of SBOMs in one repository.
const MAX_NAMES: usize = 10;
/// The longest name.
const NAME_BYTES: usize = 64;
/// The longest list of covered paths.
const COVERS_BYTES: usize = 500;
/// The uploads of one name that are kept for the default branch, and for all other branches.
const KEPT_UPLOADS: usize = 100;
/// The most pull requests that are scanned again after a change.
const RESCANNED_PULLS: u32 = 100;

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct UploadQuery {
    /// The full id of the commit that was built.
    commit_sha: String,
    /// The ref that was built. With `refs/pull/N/merge`, the SBOM counts for the pull request's head.
    r#ref: Option<String>,
    /// The manifests or directories whose dependencies it lists completely, separated by commas; `.` for all.
    covers: Option<String>,
}

/// An uploaded bill of materials.
#[derive(Serialize, ToSchema)]
pub(crate) struct UploadedSbom {
    name: String,
    commit_sha: String,
    covers: Vec<String>,
    /// The number of its packages in supported ecosystems.
    packages: u64,
    #[schema(format = DateTime)]
    created_at: String,
}

impl From<Upload> for UploadedSbom {
    fn from(it: Upload) -> Self {
        Self {
            covers: it.path.split_terminator(',').map(str::to_owned).collect(),
            name: it.name,
            commit_sha: it.commit_sha,
            packages: it.package_count,
            created_at: rfc3339(it.created_at),
        }
    }
}

/// Requires the right to push, or a job's `security-events: write`.
fn require_uploader(viewer: &Viewer, repo: &Repository) -> Result<(), ApiError> {
    let job = viewer
        .user()
        .and_then(|user| user.job)
        .filter(|_| repo.archived.is_none());
    match (
        authorize_as(
            viewer,
            Action::Write,
            Some(Unit::Code),
            (Level::Write, TokenPermission::SecurityEvents),
            repo,
        ),
        job,
    ) {
        (_, Some(job)) if job.may_upload_findings && job.repository == repo.key => Ok(()),
        (Access::Forbidden(_), Some(_)) => Err(ApiError::new(
            StatusCode::FORBIDDEN,
            "a job needs the permission `security-events: write` in this repository, which jobs of forks lack",
        )),
        (access, _) => ApiError::require(access),
    }
}

impl UploadQuery {
    fn covered_paths(&self) -> Result<String, ApiError> {
        let text = self.covers.as_deref().unwrap_or_default();
        if text.len() > COVERS_BYTES || text.contains(char::is_control) {
            return Err(ApiError::invalid(format!(
                "`covers` must be one line of at most {COVERS_BYTES} bytes"
            )));
        }
        let paths = text
            .split(',')
            .map(|it| it.trim().trim_matches('/').trim_start_matches("./"));
        Ok(Vec::from_iter(paths.filter(|it| !it.is_empty())).join(","))
    }

    /// Returns the commit that the SBOM counts for, and whether it is on the default branch.
    async fn commit(&self, view: &View) -> Result<(ObjectId, bool), ApiError> {
        let invalid =
            || ApiError::invalid("`commit_sha` must be the full id of a commit in this repository");
        let built: ObjectId = self.commit_sha.trim().parse().map_err(|_| invalid())?;
        let parents = view
            .read(move |objects| objects.commit(&built))
            .await?
            .ok_or_else(invalid)?
            .parents;
        let pull = self
            .r#ref
            .as_deref()
            .and_then(|it| it.strip_prefix("refs/pull/")?.strip_suffix("/merge"));
        let head = pull.and_then(|number| RefName::new(&format!("refs/pull/{number}/head")).ok());
        let is_test_merge =
            head.is_some_and(|name| view.refs().get(&name).is_some_and(|it| it.id != built));
        let commit = parents
            .get(1)
            .copied()
            .filter(|_| is_test_merge)
            .unwrap_or(built);
        let Some(tip) = view.refs().head_id() else {
            return Ok((commit, false));
        };
        Ok((
            commit,
            view.run(move |services| Ok(services.merge_bases(&tip, &commit)?.contains(&commit)))
                .await?,
        ))
    }
}

impl Advisories {
    /// Requests scans of the default branch and of the pull requests that some uploads apply to.
    async fn request_scans(
        &self,
        batch: &mut Batch,
        repository: RepositoryKey,
        uploads: &[Upload],
    ) -> Result<(), DbError> {
        let commits = Vec::from_iter(uploads.iter().map(|it| it.commit_sha.clone()));
        let select = "SELECT DISTINCT pull_number FROM security_scans WHERE repository_id = $1 AND pull_number > 0";
        let mut query = SqlBuilder::new(sql!(select, repository));
        query
            .push_in("AND (commit_sha", &commits)
            .push_in("OR base_sha", &commits);
        query.push(sql!(
            ") ORDER BY pull_number DESC LIMIT $1",
            RESCANNED_PULLS
        ));
        for number in self.db.fetch_all::<u64>(query.build()).await? {
            self.findings
                .request_scan(batch, repository, Scope::Pull(number))?;
        }
        if uploads.iter().any(|it| it.is_default_branch) {
            self.findings
                .request_scan(batch, repository, Scope::DefaultBranch)?;
        }
        Ok(())
    }

    /// Returns the batch that records an upload, and deletes those that it displaces.
    async fn record_upload(&self, repo: &Repository, new: &Upload) -> Result<Batch, ApiError> {
        let (all, mut batch) = (self.uploads(repo.key).await?, Batch::new());
        let names: HashSet<_> = all.iter().map(|it| &it.name).collect();
        if names.len() >= MAX_NAMES && !names.contains(&new.name) {
            return Err(ApiError::invalid(format!(
                "a repository has at most {MAX_NAMES} names of SBOMs; reuse or delete one"
            )));
        }
        batch.extend(self.delete_uploads(sql!(
            "repository_id = $1 AND name = $2 AND commit_sha = $3",
            repo.key,
            new.name,
            new.commit_sha
        )));
        for old in all
            .iter()
            .filter(|it| it.name == new.name && it.is_default_branch == new.is_default_branch)
            .skip(KEPT_UPLOADS - 1)
        {
            batch.extend(self.delete_uploads(sql!("id = $1", old.id)));
        }
        batch.push(sql!(
            "INSERT INTO dependency_sboms (id, repository_id, name, commit_sha, is_default_branch, path, \
             package_count, created_at) VALUES ($1, $2, $3, $4, $5, $6, $7, $8)",
            new.id, repo.key, new.name, new.commit_sha, new.is_default_branch, new.path, new.package_count, new.created_at
        ));
        let audit = Event::for_repository("security.upload_sbom", repo).detail("name", &new.name);
        batch.push(
            audit
                .detail("commit", &new.commit_sha)
                .detail("covers", &new.path)
                .statement(&self.db),
        );
        self.request_scans(&mut batch, repo.key, std::slice::from_ref(new))
            .await?;
        Ok(batch)
    }
}

/// Uploads the bill of materials of a commit: CycloneDX in JSON or XML, or SPDX 2 in JSON.
///
/// It replaces the commit's SBOM of the same name. It needs write access to the code, or a job's
/// `security-events: write`.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/dependency-graph/sboms/{name}",
    tag = "repository",
    operation_id = "repoUploadSbom",
    params(("name" = String, Path, description = "The name of the build"), UploadQuery),
    request_body = Object,
    responses((status = 201, body = UploadedSbom)),
)]
pub(crate) async fn upload(
    repo: Repo<Read, SecurityEvents>,
    Extension(viewer): Extension<Viewer>,
    Extension(advisories): Extension<Advisories>,
    Path((_, _, name)): Path<(String, String, String)>,
    query: Result<Query<UploadQuery>, ApiError>,
    request: Request,
) -> Result<(StatusCode, Json<UploadedSbom>), ApiError> {
    require_uploader(&viewer, &repo)?;
    let (Query(query), state) = (query?, &advisories.findings.state);
    if name.len() > NAME_BYTES
        || !name
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || "._-".contains(it))
    {
        return Err(ApiError::invalid(format!(
            "the name must be at most {NAME_BYTES} letters, digits, dots, hyphens and underscores"
        )));
    }
    let content = read_body(
        request.into_body(),
        &state.runtime,
        MAX_LOCKFILE_BYTES as usize,
    )
    .await?;
    let view = Box::pin(View::open(&state.git, &repo)).await?;
    let ((commit, is_default_branch), bytes) =
        (Box::pin(query.commit(&view)).await?, content.clone());
    let counted = view
        .run(move |_| Ok(parse("", &bytes).map(|it| it.dependencies.len() as u64)))
        .await?;
    let new = Upload {
        id: advisories.db.new_id(),
        name,
        commit_sha: commit.to_string(),
        is_default_branch,
        path: query.covered_paths()?,
        package_count: counted.map_err(|it| {
            ApiError::invalid(
                Skipped {
                    path: "the SBOM".to_owned(),
                    ..it
                }
                .to_string(),
            )
        })?,
        created_at: advisories.db.now(),
    };
    let (blobs, options) = (
        &state.forge.blobs,
        WriteOptions::new(state.dedup_domain(&repo.owner.name)),
    );
    let staged = blobs
        .put_bytes(&options, &Expected::default(), content)
        .await?;
    let batch = advisories.record_upload(&repo, &new).await?;
    blobs
        .commit(&staged, &Reference::new(BLOB_KIND, new.id), batch)
        .await?;
    Ok((StatusCode::CREATED, Json(new.into())))
}

/// Lists the uploaded bills of materials, the newest first.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/dependency-graph/sboms",
    tag = "repository",
    operation_id = "repoListSboms",
    params(PageQuery),
    responses((status = 200, body = [UploadedSbom])),
)]
pub(crate) async fn list(
    repo: Repo<Read, SecurityEvents>,
    Extension(viewer): Extension<Viewer>,
    Extension(advisories): Extension<Advisories>,
    paging: Paging,
) -> Result<Response, ApiError> {
    ApiError::require(authorize_alerts(&viewer, &repo))?;
    let all = advisories
        .uploads(repo.key)
        .await?
        .into_iter()
        .map(UploadedSbom::from);
    let (rows, total) = paging.cut(Vec::from_iter(all));
    Ok(paging.respond(&rows, total))
}

/// Deletes the bills of materials of a name. Findings that only they caused become fixed.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/dependency-graph/sboms/{name}",
    tag = "repository",
    operation_id = "repoDeleteSboms",
    params(("name" = String, Path, description = "The name of the build")),
    responses((status = 204)),
)]
pub(crate) async fn delete(
    repo: Repo<Write, SecurityEvents>,
    Extension(advisories): Extension<Advisories>,
    Path((_, _, name)): Path<(String, String, String)>,
) -> Result<StatusCode, ApiError> {
    let mut uploads = advisories.uploads(repo.key).await?;
    uploads.retain(|it| it.name == name);
    if uploads.is_empty() {
        return Err(ApiError::not_found());
    }
    let mut batch = Batch::from(advisories.delete_uploads(sql!(
        "repository_id = $1 AND name = $2",
        repo.key,
        name
    )));
    batch.push(
        Event::for_repository("security.delete_sbom", &repo)
            .detail("name", &name)
            .statement(&advisories.db),
    );
    advisories
        .request_scans(&mut batch, repo.key, &uploads)
        .await?;
    advisories.db.execute(batch).await?;
    Ok(StatusCode::NO_CONTENT)
}
