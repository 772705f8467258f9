//! Copies the findings of a package's latest tagged image to its linked repository.

use std::collections::HashSet;
use std::sync::Arc;

use async_trait::async_trait;
use domain::repositories::PurgeStep;
use domain::{Repository, RepositoryKey};
use git_store::View;
use platform_db::{SqlBuilder, sql};
use platform_jobs::{JobError, Progress};
use registry_core::{Package, PackageId, VersionId};
use registry_oci::IMAGE_CONFIGS;
use review_findings::{Extent, Report, Scope, Target, purge_rows};
use scan_core::{Category, Finding, Severity};

use crate::ImageScanner;
use crate::inventory::ImageVulnerability;
use crate::store::{ALL_PLATFORMS, ImageScan, ImageScanStatus, VULNERABILITIES};

impl ImageScanner {
    /// Brings the repositories of a package up to date, and returns whether that changed anything. A deleted
    /// package is `None`.
    pub(crate) async fn update_repository(
        &self,
        id: PackageId,
        package: Option<&Package>,
    ) -> Result<bool, JobError> {
        let query = sql!(
            "SELECT repository_id, source, scans FROM image_links WHERE id = $1",
            id
        );
        let link: Option<(RepositoryKey, String, String)> = self.db.fetch_optional(query).await?;
        let name = package.map_or(String::new(), |it| {
            format!("{}/{}", it.owner, it.name).to_lowercase()
        });
        let (source, repository) = (
            format!("image:{name}"),
            package.and_then(|it| it.granting_repository),
        );
        if let Some((old, old_source, _)) = &link
            && (Some(*old), old_source) != (repository, &source)
        {
            if let Some(target) = self.target(*old).await? {
                self.findings
                    .record(&target, old_source, Report::default())
                    .await?;
            }
            self.db
                .execute(sql!("DELETE FROM image_links WHERE id = $1", id))
                .await?;
            return Ok(true);
        }
        let Some(repository) = repository else {
            return Ok(false);
        };
        let scans = self.latest_scans(id).await?;
        let state = String::from_iter(
            scans
                .iter()
                .map(|it| format!("{}@{} ", it.id, it.time.map_or(0, |it| it.0))),
        );
        let is_pending = |it: &ImageScan| {
            matches!(
                it.status,
                ImageScanStatus::NotScanned | ImageScanStatus::Queued
            )
        };
        if scans.iter().any(is_pending) || state == link.map(|it| it.2).unwrap_or_default() {
            return Ok(false);
        }
        let Some(target) = self.target(repository).await? else {
            return Ok(false);
        };
        let policy = self.findings.policy(&target.repository).await?;
        if !policy.scanning {
            return Ok(false);
        }
        let report = self.report(&name, scans, policy.unrated_severity).await?;
        self.findings.record(&target, &source, report).await?;
        let upsert = "INSERT INTO image_links (id, repository_id, source, scans) VALUES ($1, $2, $3, $4) \
                      ON CONFLICT (id) DO UPDATE SET scans = excluded.scans";
        self.db
            .execute(sql!(upsert, id, repository, source, state))
            .await?;
        Ok(true)
    }

    /// Returns the scans of the image or index that was tagged last.
    async fn latest_scans(&self, id: PackageId) -> Result<Vec<ImageScan>, JobError> {
        let tags = "SELECT t.id FROM registry_versions v JOIN registry_versions t ON t.id = v.target_id \
                    WHERE v.package_id = $1 AND v.id <> t.id AND v.deletion IS NULL AND v.subject IS NULL \
                    AND NOT EXISTS (SELECT 1 FROM image_scans s WHERE s.version_id = t.id AND s.status = 'skipped')";
        let query = SqlBuilder::new(sql!(tags, id))
            .push_in("AND (t.kind", IMAGE_CONFIGS.into_iter().chain([""]))
            .push(sql!(
                "OR EXISTS (SELECT 1 FROM image_scans s WHERE s.version_id = t.id))"
            ))
            .push(sql!("ORDER BY v.created DESC, v.id LIMIT 1"))
            .build();
        Ok(match self.db.fetch_optional::<VersionId>(query).await? {
            Some(version) => self.scans(version, true, ALL_PLATFORMS).await?.items,
            None => Vec::new(),
        })
    }

    /// Returns a repository's default branch, unless it is gone or empty.
    async fn target(&self, key: RepositoryKey) -> Result<Option<Target>, JobError> {
        let state = &self.findings.state;
        let Some(repository) = state.forge.repositories.by_key(key).await? else {
            return Ok(None);
        };
        let view = Arc::new(Box::pin(View::open(&state.git, &repository)).await?);
        let (scope, head) = (Scope::DefaultBranch, view.refs().head_id());
        Ok(head.map(|commit| Target {
            repository,
            view,
            scope,
            commit,
            base: None,
        }))
    }

    async fn report(
        &self,
        name: &str,
        scans: Vec<ImageScan>,
        unrated: Option<Severity>,
    ) -> Result<Report, JobError> {
        let mut report = Report::default();
        for scan in scans {
            let Some(result) = scan.result else {
                report.warnings.extend(scan.error);
                (report.is_partial, report.extent) = (true, Extent::Paths(HashSet::new()));
                continue;
            };
            report.warnings.extend(result.warnings);
            for it in result.problems {
                let mut finding =
                    Finding::new(it.rule, Category::Container, it.severity, &it.title);
                // The number of a build step changes while its problem stays.
                (finding.path, finding.anchor) =
                    (name.to_owned(), it.title.replace(char::is_numeric, ""));
                report.findings.push(finding.remedy(it.remediation));
            }
            for it in self
                .document::<Vec<ImageVulnerability>>(scan.id, VULNERABILITIES)
                .await?
            {
                let vulnerability = it.to_vulnerability();
                let package = scan_dependencies::Package {
                    ecosystem: it.ecosystem,
                    name: it.package,
                    version: it.installed_version,
                    ..Default::default()
                };

                report.findings.push(Finding {
                    category: Category::Container,
                    severity: vulnerability.counts_as(unrated),
                    ..vulnerability.finding(&package, name)
                });
            }
        }
        report.warnings.sort();
        report.warnings.dedup();
        Ok(report)
    }
}

#[async_trait]
impl PurgeStep for ImageScanner {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        purge_rows(&self.findings.state.forge, &["image_links"], repository).await
    }
}
