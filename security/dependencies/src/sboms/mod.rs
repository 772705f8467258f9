//! Bills of materials that builds upload. Each belongs to one commit, and adds to the commit's manifests.

pub(crate) mod api;

use std::collections::{BTreeMap, HashSet};

use async_trait::async_trait;
use domain::repositories::PurgeStep;
use domain::{DbError, Repository, RepositoryKey};
use frontend_content::decode_path;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::Services;
use git_store::View;
use platform_blobs::Reference;
use platform_db::{Batch, Statement, sql};
use platform_jobs::{JobError, Progress};
use review_findings::{Scope, Target};
use runtime::Timestamp;
use scan_core::{SkipReason, Skipped, TextFile};
use scan_dependencies::{MAX_LOCKFILE_BYTES, Manifest, classify_manifest, parse_sbom};
use serde::Deserialize;

use crate::Advisories;
use crate::inventory::{Inventory, InventoryError, READ_TIMEOUT, changes, items};

/// Each row holds a blob. `path` lists what the SBOM covers, separated by commas.
pub(crate) const TABLE: &str = "
CREATE TABLE dependency_sboms (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    name TEXT NOT NULL,
    commit_sha TEXT NOT NULL,
    is_default_branch BIGINT NOT NULL,
    path TEXT NOT NULL,
    package_count BIGINT NOT NULL,
    created_at BIGINT NOT NULL
);
CREATE INDEX dependency_sboms_repository ON dependency_sboms (repository_id, name)
";

/// The start of the path under which the packages of an SBOM are listed.
pub(crate) const PATH_PREFIX: &str = "sbom:";
pub(crate) const BLOB_KIND: &str = "sbom";
/// The most commits that are searched for the latest SBOM of a name.
const SEARCHED_COMMITS: usize = 5000;

#[derive(Clone, Deserialize)]
struct Upload {
    id: i64,
    name: String,
    commit_sha: String,
    is_default_branch: bool,
    path: String,
    package_count: u64,
    created_at: Timestamp,
}

impl Upload {
    /// Returns whether its uploader vouches that it has all dependencies of a manifest.
    fn covers(&self, manifest: &str) -> bool {
        let mut paths = self.path.split(',').filter(|it| !it.is_empty());
        paths.any(|it| {
            it == "."
                || manifest
                    .strip_prefix(it)
                    .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        })
    }
}

/// Returns for each name the upload that is nearest among the first `limit` first parents of a commit.
fn nearest(
    services: &dyn Services,
    uploads: &[Upload],
    commit: ObjectId,
    limit: usize,
) -> Result<Vec<(ObjectId, Upload)>, ReadError> {
    let names: HashSet<_> = uploads.iter().map(|it| &it.name).collect();
    let (mut found, mut next) = (BTreeMap::new(), Some(commit));
    for _ in 0..limit {
        let Some(id) = next.filter(|_| found.len() < names.len()) else {
            break;
        };
        let sha = id.to_string();
        for upload in uploads.iter().filter(|it| it.commit_sha == sha) {
            found
                .entry(&upload.name)
                .or_insert_with(|| (id, upload.clone()));
        }
        next = services
            .objects()
            .commit(&id)?
            .and_then(|it| it.parents.first().copied());
    }
    Ok(found.into_values().collect())
}

fn parse(name: &str, content: &[u8]) -> Result<Manifest, Skipped> {
    parse_sbom(&TextFile::decode(&format!("{PATH_PREFIX}{name}"), content)?)
}

impl Advisories {
    /// Returns a repository's uploads, the newest first.
    async fn uploads(&self, repository: RepositoryKey) -> Result<Vec<Upload>, DbError> {
        let query = "SELECT id, name, commit_sha, is_default_branch, path, package_count, created_at \
                     FROM dependency_sboms WHERE repository_id = $1 ORDER BY created_at DESC, id";
        self.db.fetch_all(sql!(query, repository)).await
    }

    /// Returns the statements that delete the uploads that meet a condition, with their blobs.
    fn delete_uploads(&self, condition: Statement) -> Vec<Statement> {
        let holders = format!(
            "SELECT CAST(id AS TEXT) FROM dependency_sboms WHERE {}",
            condition.sql
        );
        let mut statements =
            self.findings
                .state
                .forge
                .blobs
                .release(BLOB_KIND, &holders, condition.params.clone());
        statements.push(Statement::new(
            format!("DELETE FROM dependency_sboms WHERE {}", condition.sql),
            condition.params,
        ));
        statements
    }

    /// Returns a text that changes with the uploads that can apply to a target.
    pub(crate) async fn sboms_version(&self, target: &Target) -> Result<String, DbError> {
        let commits = Vec::from_iter(
            target
                .base
                .iter()
                .chain([&target.commit])
                .map(ToString::to_string),
        );
        let mut uploads = self.uploads(target.repository.key).await?;
        uploads
            .retain(|it| target.scope == Scope::DefaultBranch || commits.contains(&it.commit_sha));
        let digest = uploads.iter().map(|it| it.id).reduce(i64::wrapping_add);
        Ok(digest.map(|it| format!(" {it}")).unwrap_or_default())
    }

    async fn load_sbom(&self, view: &View, upload: &Upload) -> Result<Manifest, InventoryError> {
        let (blobs, name) = (&self.findings.state.forge.blobs, upload.name.clone());
        // One that was deleted meanwhile reads as empty, and is named as unparsable.
        let content = match blobs
            .find_referenced(&Reference::new(BLOB_KIND, upload.id))
            .await?
        {
            Some(blob) => blobs.read_to_bytes(&blob, MAX_LOCKFILE_BYTES).await?,
            None => Default::default(),
        };
        let parsed = view
            .run_with_timeout(READ_TIMEOUT, move |_| Ok(parse(&name, &content)))
            .await?;
        Ok(parsed.unwrap_or_else(|skipped| Manifest {
            unchecked: vec![skipped],
            ..Manifest::default()
        }))
    }

    /// Adds the packages of uploaded SBOMs. A branch keeps its latest ones, and a pull request needs its own.
    pub(crate) async fn add_sboms(
        &self,
        repository: &Repository,
        view: &View,
        (base, commit): (Option<ObjectId>, ObjectId),
        all: &mut Inventory,
    ) -> Result<(), InventoryError> {
        let uploads = self.uploads(repository.key).await?;
        if uploads.is_empty() {
            return Ok(());
        }
        let search = view.run_with_timeout(READ_TIMEOUT, move |services| {
            let old = base
                .map(|it| nearest(services, &uploads, it, SEARCHED_COMMITS))
                .transpose()?;
            Ok((
                old,
                nearest(
                    services,
                    &uploads,
                    commit,
                    base.map_or(SEARCHED_COMMITS, |_| 1),
                )?,
            ))
        });
        let (old, new) = search.await?;
        for (built, upload) in new {
            let (path, mut sbom) = (
                format!("{PATH_PREFIX}{}", upload.name),
                self.load_sbom(view, &upload).await?,
            );
            let earlier = old.iter().flatten().find(|it| it.1.name == upload.name);
            if let Some((_, earlier)) = earlier {
                let earlier = self.load_sbom(view, earlier).await?;
                sbom.unchecked.retain(|it| !earlier.unchecked.contains(it));
                all.old.extend(items(&path, &earlier.dependencies));
            }
            let later = view
                .run_with_timeout(READ_TIMEOUT, move |services| {
                    changes(services, Some(built), commit)
                })
                .await?;
            let mut later = later
                .into_iter()
                .flat_map(|it| [it.before, it.after])
                .flatten()
                .map(|it| decode_path(&it.path));
            if let Some(changed) =
                later.find(|it| all.inputs.contains(it) || classify_manifest(it).is_some())
            {
                let detail = format!(
                    "{changed} has changed since its commit {:.10}",
                    upload.commit_sha
                );
                sbom.unchecked
                    .push(Skipped::new(&path, SkipReason::Unresolved).because(detail));
            } else {
                let ecosystems: HashSet<_> = sbom
                    .dependencies
                    .iter()
                    .map(|it| it.package.ecosystem.as_str())
                    .collect();
                all.walk.skipped.retain(|it| {
                    !upload.covers(&it.path)
                        || classify_manifest(&it.path).is_none_or(|it| !ecosystems.contains(it.1))
                });
            }
            all.new.extend(items(&path, &sbom.dependencies));
            all.walk.skipped.extend(sbom.unchecked);
            all.walk.paths.insert(path);
        }
        Ok(())
    }
}

#[async_trait]
impl PurgeStep for Advisories {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        self.db
            .execute(Batch::from(
                self.delete_uploads(sql!("repository_id = $1", repository.key)),
            ))
            .await?;
        Ok(Progress::Done)
    }
}
