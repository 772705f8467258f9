//! Stored uploads, and the job that records those of a repository one at a time.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use domain::repositories::PurgeStep;
use domain::{Repository, RepositoryKey, Slice};
use frontend_core::api::ApiError;
use frontend_core::error::error_chain;
use git_id::{ObjectId, RefName};
use git_services::Services;
use git_store::View;
use http::StatusCode;
use platform_blobs::{Blobs, Expected, Reference, WriteOptions};
use platform_db::{Batch, Db, Schema, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use review_findings::{Report, Scope, Target};
use review_pulls::{By, Pull};
use serde::{Deserialize, Serialize};

use crate::limits::{
    ANALYSIS_RETENTION, PENDING_UPLOADS, PLACE_TIMEOUT, RETENTION, SOURCES_PER_SCOPE,
};
use crate::parse::Analysis;
use crate::place::place;
use crate::{SarifModule, analyses};

/// `status` is `pending`, `complete` or `failed`. A pending upload holds a blob. `sources` and `messages`
/// have one item per line, and `started_at` is in seconds.
pub(crate) const SCHEMA: Schema = Schema {
    module: "sarif",
    migrations: &[(
        "uploads",
        "CREATE TABLE security_sarif_uploads (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    git_ref TEXT NOT NULL,
    commit_sha TEXT NOT NULL,
    sources TEXT NOT NULL,
    started_at BIGINT,
    status TEXT NOT NULL DEFAULT 'pending',
    attempts BIGINT NOT NULL DEFAULT 0,
    messages TEXT NOT NULL DEFAULT '',
    created_at BIGINT NOT NULL
);
CREATE INDEX security_sarif_uploads_queue ON security_sarif_uploads (repository_id, status, created_at);
CREATE INDEX security_sarif_uploads_age ON security_sarif_uploads (created_at)",
    ), ("analyses", analyses::TABLE)],
};

pub(crate) const BLOB_KIND: &str = "sarif";
const PENDING: &str = "FROM security_sarif_uploads WHERE repository_id = $1 AND status = 'pending'";
/// The attempts after which an upload fails, so that it cannot hold up later ones.
const ATTEMPTS: u32 = 5;
/// The most pull requests of one branch that get its results.
const PULLS_PER_BRANCH: u32 = 10;
/// The most uploads that one batch deletes.
const DELETE_BATCH: usize = 500;

/// The row of an upload.
#[derive(Deserialize)]
pub(crate) struct Upload {
    pub(crate) id: i64,
    pub(crate) git_ref: String,
    pub(crate) commit_sha: String,
    pub(crate) sources: String,
    pub(crate) started_at: Option<i64>,
    pub(crate) attempts: u32,
}

/// Records the oldest pending upload of a repository.
#[derive(Serialize, Deserialize)]
struct ProcessUploads {
    repository: RepositoryKey,
}

impl Job for ProcessUploads {
    const NAME: &'static str = "sarif.process";
    const IS_SCAN: bool = true;

    fn dedup_key(&self) -> Option<String> {
        Some(self.repository.to_string())
    }
}

/// Deletes old uploads.
#[derive(Default, Serialize, Deserialize)]
struct ExpireUploads {}

impl Job for ExpireUploads {
    const NAME: &'static str = "sarif.expire";
}

pub(crate) fn register(module: &SarifModule, registry: &mut Registry) {
    registry.register(module.clone(), SarifModule::process_next);
    let daily = Schedule::every(Duration::from_secs(24 * 3600));
    registry.schedule(
        daily,
        Cleanup::new(module),
        |cleanup, _: ExpireUploads| async move {
            let now = cleanup.db.now().millis();
            let older =
                |age: Duration| sql!("created_at < $1", now.saturating_sub(age.as_secs() * 1000));
            cleanup
                .delete(older(RETENTION), older(ANALYSIS_RETENTION))
                .await
        },
    );
}

/// Removes old uploads and those of purged repositories.
#[derive(Clone, Debug)]
pub(crate) struct Cleanup {
    db: Db,
    blobs: Blobs,
}

impl Cleanup {
    pub(crate) fn new(module: &SarifModule) -> Self {
        let forge = &module.findings.state.forge;
        let (db, blobs) = (forge.db.clone(), forge.blobs.clone());
        Self { db, blobs }
    }

    /// Deletes some of the uploads that meet a condition, with their blobs, and some of the analyses that
    /// meet another.
    async fn delete(
        &self,
        condition: Statement,
        of_analyses: Statement,
    ) -> Result<Progress, JobError> {
        let mut query = SqlBuilder::new(sql!("SELECT id FROM security_sarif_uploads WHERE"));
        query.push(condition).push(sql!("LIMIT $1", DELETE_BATCH));
        let ids: Vec<i64> = self.db.fetch_all(query.build()).await?;
        if !ids.is_empty() {
            let holders = Vec::from_iter(ids.iter().map(i64::to_string));
            self.blobs.release_now(BLOB_KIND, &holders).await?;
            let mut delete = SqlBuilder::new(sql!("DELETE FROM security_sarif_uploads"));
            delete.push_in("WHERE id", &ids);
            self.db.execute(delete.build()).await?;
        }
        let deleted = self
            .db
            .execute(analyses::delete(of_analyses, DELETE_BATCH))
            .await?;
        Ok(Progress::more_if(
            ids.len() == DELETE_BATCH || deleted.changed(0) == DELETE_BATCH as u64,
        ))
    }
}

#[async_trait]
impl PurgeStep for Cleanup {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let condition = sql!("repository_id = $1", repository.key);
        self.delete(condition.clone(), condition).await
    }
}

/// Returns whether `commit` is `tip` or one of its ancestors.
async fn reaches(view: &View, tip: ObjectId, commit: ObjectId) -> Result<bool, ApiError> {
    let test = view.run(move |services| {
        let is_stored = services.objects.contains(&tip);
        Ok(is_stored && services.merge_bases(&tip, &commit)?.contains(&commit))
    });
    Ok(test.await?)
}

fn internal(error: impl Into<JobError>) -> ApiError {
    ApiError::new(
        StatusCode::INTERNAL_SERVER_ERROR,
        error_chain(&*error.into()),
    )
}

impl SarifModule {
    /// Returns the open pull requests that a ref stands for, up to date with their branches.
    async fn pulls_of(
        &self,
        repository: &Repository,
        name: &RefName,
    ) -> Result<Vec<Pull>, ApiError> {
        let rest = name.as_str().strip_prefix("refs/pull/").unwrap_or_default();
        let number = rest.strip_suffix("/head").or(rest.strip_suffix("/merge"));
        let stored = match (
            name.as_branch(),
            number.and_then(|number| number.parse().ok()),
        ) {
            (Some(branch), _) => {
                let by = By::Head(repository.key, branch);
                self.pulls
                    .open_pulls(repository.key, by, 0, PULLS_PER_BRANCH)
                    .await?
            }
            (_, Some(number)) => Vec::from_iter(self.pulls.find(repository, number).await?),
            _ => Vec::new(),
        };
        let mut pulls = Vec::new();
        for pull in stored.into_iter().filter(Pull::is_open) {
            pulls.push(self.pulls.refresh(repository, pull).await?);
        }
        Ok(pulls)
    }

    /// Returns the targets of an analysis of `commit`. A pull request that has a newer head is left out.
    pub(crate) async fn targets(
        &self,
        repository: &Repository,
        git_ref: &str,
        commit: ObjectId,
    ) -> Result<Vec<Target>, ApiError> {
        let unsupported = || {
            ApiError::invalid(
                "`ref` must be refs/heads/BRANCH for the default branch or the head of an open pull request, \
             or refs/pull/N/head or refs/pull/N/merge for an open pull request",
            )
        };
        let name = RefName::new(git_ref).map_err(|_| unsupported())?;
        let pulls = self.pulls_of(repository, &name).await?;
        // The view is opened last, so that it has the pull requests' commits.
        let view = Arc::new(View::open(&self.findings.state.git, repository).await?);
        let tip = view
            .refs()
            .head_id()
            .filter(|_| view.refs().head_target() == Some(&name));
        if tip.is_none() && pulls.is_empty() {
            return Err(unsupported());
        }
        let elsewhere = || ApiError::invalid(format!("the commit {commit} is not on {name}"));
        let parents = view
            .read(move |objects| objects.commit(&commit))
            .await?
            .ok_or_else(elsewhere)?
            .parents;
        let is_of = |head: ObjectId| head == commit || parents.get(1) == Some(&head);
        let target = |scope, commit, base| Target {
            repository: repository.clone(),
            view: Arc::clone(&view),
            scope,
            commit,
            base,
        };
        let (mut targets, mut is_outdated) = (Vec::new(), false);
        if let Some(tip) = tip
            && reaches(&view, tip, commit).await?
        {
            targets.push(target(Scope::DefaultBranch, commit, None));
        }
        for pull in &pulls {
            if is_of(pull.head()) {
                targets.push(target(
                    Scope::Pull(pull.number()),
                    pull.head(),
                    Some(pull.analysis.merge_base),
                ));
            } else {
                let earlier = self
                    .pulls
                    .revisions(
                        pull,
                        Slice {
                            limit: 100,
                            offset: 0,
                        },
                    )
                    .await?;
                is_outdated |= earlier.items.iter().any(|revision| is_of(revision.head));
            }
        }
        (is_outdated || !targets.is_empty())
            .then_some(targets)
            .ok_or_else(elsewhere)
    }

    /// Stores an upload with its parsed content, and enqueues its job.
    pub(crate) async fn store(
        &self,
        repository: &Repository,
        upload: Upload,
        content: Vec<u8>,
    ) -> Result<(), ApiError> {
        let (state, db, key) = (&self.findings.state, &self.findings.db, repository.key);
        if db
            .fetch_one::<u32>(sql!(format!("SELECT count(*) {PENDING}"), key))
            .await?
            >= PENDING_UPLOADS
        {
            let message = format!(
                "{PENDING_UPLOADS} uploads of this repository are waiting; try again later"
            );
            return Err(ApiError::new(StatusCode::TOO_MANY_REQUESTS, message));
        }
        let (blobs, options) = (
            &state.forge.blobs,
            WriteOptions::new(state.dedup_domain(&repository.owner.name)),
        );
        let staged = blobs
            .put_bytes(&options, &Expected::default(), content.into())
            .await?;
        let mut batch = Batch::from(vec![sql!(
            "INSERT INTO security_sarif_uploads (id, repository_id, git_ref, commit_sha, sources, started_at, \
             created_at) VALUES ($1, $2, $3, $4, $5, $6, $7)",
            upload.id,
            key,
            upload.git_ref,
            upload.commit_sha,
            upload.sources,
            upload.started_at,
            db.now()
        )]);
        ProcessUploads { repository: key }.enqueue(db, &mut batch)?;
        blobs
            .commit(&staged, &Reference::new(BLOB_KIND, upload.id), batch)
            .await?;
        Ok(())
    }

    /// Records an empty report of an uploaded source on the default branch, and deletes its scan.
    pub(crate) async fn remove_source(
        &self,
        repository: &Repository,
        source: &str,
    ) -> Result<(), ApiError> {
        let (findings, scope) = (&self.findings, Scope::DefaultBranch);
        let scans = findings.scans(repository.key, scope).await?;
        let is_known =
            source.starts_with("sarif:") && scans.iter().any(|scan| scan.source == source);
        let view = Arc::new(View::open(&findings.state.git, repository).await?);
        let tip = view.refs().head_id().filter(|_| is_known);
        let target = Target {
            repository: repository.clone(),
            view,
            scope,
            commit: tip.ok_or_else(ApiError::not_found)?,
            base: None,
        };
        let recording = Box::pin(findings.record(&target, source, Report::default()));
        recording.await.map_err(internal)?;
        findings.delete_scan(repository.key, scope, source).await?;
        Ok(())
    }

    async fn process_next(self, job: ProcessUploads) -> Result<Progress, JobError> {
        let (forge, db) = (&self.findings.state.forge, &self.findings.db);
        let query = format!(
            "SELECT id, git_ref, commit_sha, sources, started_at, attempts {PENDING} ORDER BY created_at, id LIMIT 1"
        );
        let upload: Option<Upload> = db.fetch_optional(sql!(query, job.repository)).await?;
        let (Some(upload), Some(repository)) =
            (upload, forge.repositories.by_key(job.repository).await?)
        else {
            return Ok(Progress::Done);
        };
        let count = "UPDATE security_sarif_uploads SET attempts = attempts + 1 WHERE id = $1";
        db.execute(vec![sql!(count, upload.id)]).await?;
        let result = match upload.attempts < ATTEMPTS {
            true => Box::pin(self.process(&repository, &upload)).await,
            false => Err(ApiError::invalid(
                "the server failed to process the upload; its log says why",
            )),
        };
        let (status, messages) = match result {
            Ok(warnings) => ("complete", warnings.join("\n")),
            Err(error) if error.status().is_client_error() => {
                ("failed", error.message().to_owned())
            }
            Err(error) => return Err(error.message().into()),
        };
        let update = "UPDATE security_sarif_uploads SET status = $1, messages = $2 WHERE id = $3";
        let mut statements =
            forge
                .blobs
                .release(BLOB_KIND, "$1", sql!("", upload.id.to_string()).params);
        statements.push(sql!(update, status, messages, upload.id));
        db.execute(statements).await?;
        Ok(Progress::More)
    }

    /// Records an upload and returns its warnings. A client error is final; any other is retried.
    async fn process(
        &self,
        repository: &Repository,
        upload: &Upload,
    ) -> Result<Vec<String>, ApiError> {
        let (findings, commit) = (&self.findings, upload.commit_sha.parse().map_err(internal)?);
        let later = "SELECT count(*) FROM security_sarif_uploads WHERE repository_id = $1 AND status = 'complete' \
                     AND git_ref = $2 AND commit_sha = $3 AND sources = $4 AND started_at > $5";
        let later = sql!(
            later,
            repository.key,
            upload.git_ref,
            upload.commit_sha,
            upload.sources,
            upload.started_at
        );
        let targets = Box::pin(self.targets(repository, &upload.git_ref, commit)).await?;
        if targets.is_empty() || findings.db.fetch_one::<u32>(later).await? > 0 {
            return Ok(vec![
                "Nothing was recorded: there is a newer commit or analysis.".to_owned(),
            ]);
        }
        let blobs = &findings.state.forge.blobs;
        let blob = blobs
            .find_referenced(&Reference::new(BLOB_KIND, upload.id))
            .await?;
        let blob = blob.ok_or_else(|| ApiError::invalid("the upload has expired"))?;
        let content = blobs.read_to_bytes(&blob, blob.size).await?;
        let mut warnings = Vec::new();
        for target in targets {
            let mut scans = findings.scans(repository.key, target.scope).await?;
            scans.retain(|scan| scan.source.starts_with("sarif:"));
            let last = |source: &str| scans.iter().find(|scan| scan.source == source);
            let new = upload.sources.lines().filter(|it| last(it).is_none());
            if scans.len() + new.count() > SOURCES_PER_SCOPE {
                return Err(ApiError::invalid(format!(
                    "a branch or pull request takes at most {SOURCES_PER_SCOPE} combinations of tool and category"
                )));
            }
            let (view, content) = (&target.view, content.clone());
            let analyses = view.run(move |_| Ok(serde_json::from_slice::<Vec<Analysis>>(&content)));
            for analysis in analyses.await?.map_err(internal)? {
                let (source, own) = (analysis.source.clone(), target.clone());
                let recorded = last(&source).and_then(|scan| scan.commit_sha.parse().ok());
                if is_superseded(&target, recorded).await? {
                    warnings.push(format!("{source} has already reported on a newer commit."));
                    continue;
                }
                let counts = (analysis.entries.len(), analysis.rule_count);
                let report = view.run_with_timeout(PLACE_TIMEOUT, move |services| {
                    place(services, &own, commit, analysis)
                });
                let recording = Box::pin(findings.record(&target, &source, report.await?));
                recording.await.map_err(internal)?;
                // Recording adds warnings of its own.
                let mut scans = findings.scans(repository.key, target.scope).await?;
                scans.retain(|scan| scan.source == source);
                let own = Vec::from_iter(scans.into_iter().flat_map(|scan| scan.warnings));
                let insert = analyses::insert(&findings.db, upload, &target, &source, counts, &own);
                findings.db.execute(insert).await?;
                warnings.extend(own);
            }
        }
        Ok(warnings)
    }
}

/// Returns whether a source has recorded a later commit that is still on the default branch.
async fn is_superseded(target: &Target, recorded: Option<ObjectId>) -> Result<bool, ApiError> {
    let recorded =
        recorded.filter(|it| target.scope == Scope::DefaultBranch && *it != target.commit);
    let (Some(recorded), Some(tip)) = (recorded, target.view.refs().head_id()) else {
        return Ok(false);
    };
    Ok(reaches(&target.view, recorded, target.commit).await?
        && reaches(&target.view, tip, recorded).await?)
}
