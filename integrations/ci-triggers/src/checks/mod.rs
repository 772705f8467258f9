//! Tells merging what the workflows say about a pull request or a merge group.
//!
//! Nothing is stored on the commit, because one commit can be the head of pull requests with different bases.

mod expected;
mod required;

use async_trait::async_trait;
use ci_engine::{Conclusion, Run, select_runs};
use domain::{AccountId, DbError, Repository};
use platform_db::{SqlBuilder, sql};
use review_merge::{CheckSubject, MergeError, RequiredRun, Workflows};
use review_protection::{ExpectedCheck, RequiredWorkflow};
use review_pulls::Pull;

use crate::Triggers;

#[async_trait]
impl Workflows for Triggers {
    async fn expected_checks(
        &self,
        repository: &Repository,
        subjects: &[CheckSubject<'_>],
    ) -> Result<Vec<Vec<ExpectedCheck>>, MergeError> {
        expected::load(self, repository, subjects).await
    }

    async fn required_runs(
        &self,
        repository: &Repository,
        subjects: &[CheckSubject<'_>],
        workflows: &[Vec<RequiredWorkflow>],
    ) -> Result<Vec<Vec<RequiredRun>>, MergeError> {
        required::load(self, repository, subjects, workflows).await
    }

    async fn start_required(&self, pull: &Pull, actor: AccountId) -> Result<(), MergeError> {
        Ok(self.start_missing(pull, actor).await?)
    }
}

/// Returns the latest run of each workflow and event on the subjects' commits.
async fn latest_runs(
    triggers: &Triggers,
    repository: &Repository,
    subjects: &[CheckSubject<'_>],
) -> Result<Vec<Run>, DbError> {
    let ranked = "WHERE id IN (SELECT id FROM (SELECT id, row_number() OVER (\
        PARTITION BY workflow_id, head_sha, event, pull_number, base_branch ORDER BY number DESC) AS place \
        FROM ci_runs WHERE repository_id = $1";
    let rest = SqlBuilder::new(sql!(ranked, repository.key))
        .push_in(
            "AND head_sha",
            subjects.iter().map(|it| it.commit().to_string()),
        )
        .push(sql!(") AS ranked WHERE place = 1)"))
        .build();
    triggers.db.fetch_all(select_runs(rest)).await
}

/// Returns whether a run tested a subject, and not the same commit for another pull request or base branch.
fn is_run_of(run: &Run, subject: CheckSubject<'_>) -> bool {
    let pull = subject.pull;
    run.head_sha == subject.commit().to_string()
        && run
            .pull_number
            .is_none_or(|it| it == pull.number() && run.base_branch == pull.base_branch)
}

fn has_passed(run: &Run) -> bool {
    matches!(
        run.conclusion,
        Some(Conclusion::Success | Conclusion::Skipped)
    )
}
