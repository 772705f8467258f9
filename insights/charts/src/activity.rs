//! The figures of issues, pull requests, builds and deployments.

use domain::{DbError, Unit};
use review_analysis::BOT_ACCOUNT;
use serde::Serialize;
use utoipa::ToSchema;

use crate::period::DAY_MILLIS;
use crate::period::Time::Millis;
use crate::selection::{Counts, Medians, Selection};

/// The most days from the creation of a run or a deployment to its end, for it to count. Only the time of creation
/// has an index.
const LONGEST_RUN_DAYS: u64 = 35;

/// The condition that a job `j` deployed.
const JOB_DEPLOYED: &str = "j.environment <> '' AND j.is_call = 0 AND j.conclusion = 'success'";

#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = InsightsIssues)]
pub(crate) struct Issues {
    pub(crate) opened: Counts,
    /// The issues that are closed now, by the time of their last closing.
    pub(crate) closed: Counts,
}

#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = InsightsPulls)]
pub(crate) struct Pulls {
    pub(crate) opened: Counts,
    pub(crate) merged: Counts,
    /// Submitted reviews, except those by the pull request's author and the automated review.
    pub(crate) reviews: Counts,
    /// From opening to the first such review.
    pub(crate) first_review_seconds: Medians,
    /// From opening to the merge.
    pub(crate) merge_seconds: Medians,
}

/// Workflow runs by the result of their latest attempt. Cancelled and skipped ones do not count.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = InsightsBuilds)]
pub(crate) struct Builds {
    pub(crate) succeeded: Counts,
    pub(crate) failed: Counts,
    /// The duration of the runs that succeeded.
    pub(crate) seconds: Medians,
}

impl Selection<'_> {
    pub(crate) async fn issues(&self) -> Result<Option<Issues>, DbError> {
        let rows = |time, state| {
            self.rows(
                Unit::Issues,
                "issues x",
                Millis(time),
                &format!("x.is_pull = 0 AND {state}"),
            )
        };
        // Naming both states lets the query use the index of the time.
        let opened = self
            .count(rows("x.created", "x.is_closed IN (0, 1)").as_ref())
            .await?;
        let closed = self
            .count(rows("x.closed", "x.is_closed = 1").as_ref())
            .await?;
        Ok(opened
            .zip(closed)
            .map(|(opened, closed)| Issues { opened, closed }))
    }

    pub(crate) async fn pulls(&self) -> Result<Option<Pulls>, DbError> {
        let pulls = |time, state| {
            self.rows(
                Unit::Pulls,
                "issues x",
                Millis(time),
                &format!("x.is_pull = 1 AND {state}"),
            )
        };
        let (opened, merged) = (
            pulls("x.created", "x.is_closed IN (0, 1)"),
            pulls("x.merged", "x.is_closed = 1"),
        );
        let counts = |it| {
            format!(
                "{it}.verdict IS NOT NULL AND {it}.author_id NOT IN (i.author_id, {BOT_ACCOUNT})"
            )
        };
        let is_first = format!(
            "{} AND NOT EXISTS (SELECT 1 FROM reviews e WHERE e.issue_id = x.issue_id AND e.sequence < x.sequence AND {})",
            counts("x"),
            counts("e"),
        );
        let from = "reviews x JOIN issues i ON i.id = x.issue_id";
        let [reviews, first] = [counts("x"), is_first]
            .map(|it| self.rows(Unit::Pulls, from, Millis("x.submitted"), &it));
        let (
            Some(opened),
            Some(reviews),
            Some(first_review_seconds),
            Some(merge_seconds),
            Some(merged),
        ) = (
            self.count(opened.as_ref()).await?,
            self.count(reviews.as_ref()).await?,
            self.medians("x.submitted - i.created", first.as_ref())
                .await?,
            self.medians("x.merged - x.created", merged.as_ref())
                .await?,
            self.count(merged.as_ref()).await?,
        )
        else {
            return Ok(None);
        };
        Ok(Some(Pulls {
            opened,
            merged,
            reviews,
            first_review_seconds,
            merge_seconds,
        }))
    }

    pub(crate) async fn builds(&self) -> Result<Option<Builds>, DbError> {
        let [succeeded, failed] = ["success", "failure"].map(|conclusion| {
            let condition = format!(
                "x.status = 'completed' AND x.conclusion = '{conclusion}' AND {}",
                self.is_recent()
            );
            self.rows(
                Unit::Actions,
                "ci_runs x",
                Millis("x.completed"),
                &condition,
            )
        });
        let (Some(seconds), Some(succeeded), Some(failed)) = (
            self.medians("x.completed - x.started", succeeded.as_ref())
                .await?,
            self.count(succeeded.as_ref()).await?,
            self.count(failed.as_ref()).await?,
        ) else {
            return Ok(None);
        };
        Ok(Some(Builds {
            succeeded,
            failed,
            seconds,
        }))
    }

    /// Counts the successful jobs that have an environment, and the other successful deployments to Runtime.
    pub(crate) async fn deployments(&self) -> Result<Option<Counts>, DbError> {
        let is_recent = self.is_recent();
        let condition = format!("{} AND {is_recent}", JOB_DEPLOYED.replace("j.", "x."));
        let jobs = self.rows(
            Unit::Actions,
            "ci_jobs x",
            Millis("x.completed"),
            &condition,
        );
        let condition = format!(
            "x.state = 'success' AND {is_recent} \
             AND NOT EXISTS (SELECT 1 FROM ci_jobs j WHERE j.id = x.job_id AND {JOB_DEPLOYED})"
        );
        let others = self.rows(
            Unit::Code,
            "deployments x",
            Millis("x.finished"),
            &condition,
        );
        let others = others.filter(|_| self.module.has_deployments_table);
        let all = [
            self.count(jobs.as_ref()).await?,
            self.count(others.as_ref()).await?,
        ];
        Ok(all.into_iter().flatten().reduce(|one, other| Counts {
            total: one.total + other.total,
            values: std::iter::zip(one.values, other.values)
                .map(|(a, b)| a + b)
                .collect(),
        }))
    }

    fn is_recent(&self) -> String {
        format!(
            "x.created >= {}",
            self.period.first.saturating_sub(LONGEST_RUN_DAYS) * DAY_MILLIS
        )
    }
}
