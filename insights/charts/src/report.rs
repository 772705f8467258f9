//! The report of a repository or an organisation.

use domain::{DbError, Namespace, Repository, Unit, Viewer};
use frontend_core::api::ApiError;
use serde::Serialize;
use utoipa::ToSchema;

use crate::activity::{Builds, Issues, Pulls};
use crate::code::Code;
use crate::downloads::Packages;
use crate::period::{Interval, PeriodQuery, date};
use crate::selection::{Counts, Selection, Target};
use crate::{InsightsModule, index};

/// The figures of a period. Each series has one value for each of `dates`. A section is null if the caller may not
/// read its part of the repository, or the token lacks its scope.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Insights)]
pub(crate) struct Report {
    /// The first day, in UTC.
    pub(crate) since: String,
    /// The last day.
    pub(crate) until: String,
    pub(crate) interval: Interval,
    /// The first day of each interval.
    pub(crate) dates: Vec<String>,
    /// Whether only the 1,000 repositories with the latest pushes count.
    pub(crate) truncated: bool,
    pub(crate) code: Option<Code>,
    pub(crate) issues: Option<Issues>,
    pub(crate) pulls: Option<Pulls>,
    pub(crate) builds: Option<Builds>,
    pub(crate) deployments: Option<Counts>,
    pub(crate) packages: Option<Packages>,
}

impl Selection<'_> {
    pub(crate) async fn report(&self) -> Result<Report, DbError> {
        let activity = Box::pin(self.activity()).await?;
        Ok(Report {
            since: date(self.period.first),
            until: date(self.period.end - 1),
            interval: self.period.interval,
            dates: self.period.dates(),
            truncated: self.has_too_many_repositories().await?,
            code: Box::pin(self.code()).await?,
            issues: activity.issues,
            pulls: activity.pulls,
            builds: activity.builds,
            deployments: activity.deployments,
            packages: Box::pin(self.packages()).await?,
        })
    }
}

impl InsightsModule {
    fn select<'a>(
        &'a self,
        viewer: &'a Viewer,
        target: Target<'a>,
        query: &PeriodQuery,
    ) -> Result<Selection<'a>, ApiError> {
        Ok(Selection {
            module: self,
            target,
            viewer: Some(viewer),
            period: query.resolve(&self.state.forge.db)?,
        })
    }

    /// Returns a repository's report. If its index is behind, the update is queued at once.
    pub(crate) async fn of_repository(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        query: &PeriodQuery,
    ) -> Result<Report, ApiError> {
        let selection = self.select(viewer, Target::Repository(repository), query)?;
        let is_pending = selection.may_read(Unit::Code)
            && Box::pin(index::request_if_stale(&self.state, repository)).await?;
        let mut report = Box::pin(selection.report()).await?;
        if let Some(code) = &mut report.code {
            code.pending = is_pending;
        }
        Ok(report)
    }

    pub(crate) async fn of_organization(
        &self,
        viewer: &Viewer,
        organization: &Namespace,
        query: &PeriodQuery,
    ) -> Result<Report, ApiError> {
        let selection = self.select(viewer, Target::Organization(organization.owner.id), query)?;
        Ok(Box::pin(selection.report()).await?)
    }
}
