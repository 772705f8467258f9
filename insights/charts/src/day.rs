//! The figures of one day, for other modules.

use domain::Repository;
use platform_jobs::JobError;
use serde::Serialize;

use crate::period::{Interval, Period};
use crate::selection::{Selection, Target};
use crate::{InsightsModule, index};

/// A repository's figures for one day in UTC.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct DayMetrics {
    /// The day, as `2025-01-31`.
    pub date: String,
    /// Commits of the default branch, other than merges.
    pub commits: u64,
    /// Their distinct authors.
    pub contributors: u64,
    /// Issues that were opened.
    pub issues_opened: u64,
    /// Issues that were closed.
    pub issues_closed: u64,
    /// Pull requests that were opened.
    pub pulls_opened: u64,
    /// Pull requests that were merged.
    pub pulls_merged: u64,
    /// Reviews that were submitted.
    pub reviews: u64,
    /// The median time from opening to the first review.
    pub median_first_review_seconds: Option<u64>,
    /// The median time from opening to the merge.
    pub median_merge_seconds: Option<u64>,
    /// Workflow runs that succeeded.
    pub builds_succeeded: u64,
    /// Workflow runs that failed.
    pub builds_failed: u64,
    /// The median duration of the runs that succeeded.
    pub median_build_seconds: Option<u64>,
    /// Successful deployments.
    pub deployments: u64,
    /// Downloads of the linked packages.
    pub package_downloads: u64,
    /// The mean cyclomatic complexity of a function.
    pub complexity: Option<f64>,
}

impl DayMetrics {
    /// Returns whether nothing happened on the day.
    pub fn is_empty(&self) -> bool {
        let (date, complexity) = (self.date.clone(), self.complexity);
        *self
            == Self {
                date,
                complexity,
                ..Self::default()
            }
    }
}

impl InsightsModule {
    /// Returns a repository's figures for a day, counted from the Unix epoch. It checks no permission. Call it from
    /// a job: if the index of commits is behind, it first runs a round of the update.
    #[boxed::future]
    pub async fn metrics_of_day(
        &self,
        repository: &Repository,
        day: u64,
    ) -> Result<DayMetrics, JobError> {
        let job = index::UpdateIndex {
            repository: repository.key,
        };
        Box::pin(index::update(self.state.clone(), job)).await?;
        let selection = Selection {
            module: self,
            target: Target::Repository(repository),
            viewer: None,
            period: Period {
                first: day,
                end: day + 1,
                interval: Interval::Day,
            },
        };
        let report = Box::pin(selection.report()).await?;
        let (
            Some(code),
            Some(issues),
            Some(pulls),
            Some(builds),
            Some(deployments),
            Some(packages),
        ) = (
            report.code,
            report.issues,
            report.pulls,
            report.builds,
            report.deployments,
            report.packages,
        )
        else {
            return Err("a report without a viewer lacks a section".into());
        };
        Ok(DayMetrics {
            date: report.since,
            commits: code.commits.total,
            contributors: code.contributors.total,
            issues_opened: issues.opened.total,
            issues_closed: issues.closed.total,
            pulls_opened: pulls.opened.total,
            pulls_merged: pulls.merged.total,
            reviews: pulls.reviews.total,
            median_first_review_seconds: pulls.first_review_seconds.median,
            median_merge_seconds: pulls.merge_seconds.median,
            builds_succeeded: builds.succeeded.total,
            builds_failed: builds.failed.total,
            median_build_seconds: builds.seconds.median,
            deployments: deployments.total,
            package_downloads: packages.downloads.total,
            complexity: code.complexity[0].map(|it| it.average),
        })
    }
}
