//! Removes what the automated review has stored and said about purged commits and deleted pull requests.

use frontend_core::purge_steps::Copies;
use platform_db::{Batch, Db, RowScan, sql};
use platform_jobs::{JobError, Progress};
use tracker_core::{IssueChanged, redact_comments};

use crate::coverage;

pub(crate) const COPIES: &[Copies] = &[
    Copies::new(
        "analysis",
        "Automated reviews",
        RowScan {
            candidates: "SELECT id FROM devflow_pr_analysis WHERE repository_id = $1 AND analyzed <> ''",
            texts: "SELECT id, analyzed FROM devflow_pr_analysis WHERE id IN ({ids})",
            removal: &[
                "UPDATE devflow_pr_analysis SET analyzed = '', config_error = 'null', breaking_changes = '[]', \
            notes = '[]', test_coverage_delta = 'null', reviewers = '[]' WHERE id IN ({ids})",
            ],
            rows_per_query: RowScan::SHORT_TEXTS,
        },
    ),
    Copies::new(
        "analysis",
        "Reviews by the model",
        RowScan {
            candidates: "SELECT id FROM devflow_pr_analysis WHERE repository_id = $1",
            texts: "SELECT id, started || ' ' || model_reviewed || ' ' || model_state AS content \
            FROM devflow_pr_analysis WHERE id IN ({ids})",
            removal: &[
                "UPDATE devflow_pr_analysis SET started = '', model_reviewed = '', model_state = '{}', \
            ai_summary = '' WHERE id IN ({ids})",
            ],
            rows_per_query: RowScan::LONG_TEXTS,
        },
    ),
    Copies::new(
        "job_explanation",
        "Explanations of failed jobs",
        RowScan {
            candidates: "SELECT id FROM job_explanations WHERE repository_id = $1",
            texts: "SELECT id, commit_sha FROM job_explanations WHERE id IN ({ids})",
            removal: &["DELETE FROM job_explanations WHERE id IN ({ids})"],
            rows_per_query: RowScan::SHORT_TEXTS,
        },
    ),
    Copies::new(
        "coverage_report",
        "Coverage reports",
        RowScan {
            candidates: "SELECT id FROM coverage_reports WHERE repository_id = $1",
            texts: "SELECT id, commit_sha FROM coverage_reports WHERE id IN ({ids})",
            removal: &["DELETE FROM coverage_reports WHERE id IN ({ids})"],
            rows_per_query: RowScan::SHORT_TEXTS,
        },
    )
    .with_blobs(coverage::KIND),
];

/// The bot's summaries and answers name no commit, but may quote any that their pull request has had.
pub(crate) const OF_PULLS: &[Copies] = &[
    Copies::new("bot_comment", "Comments of the automated review", RowScan {
        candidates: "SELECT id FROM issue_posts WHERE repository_id = $1 AND is_comment = 1 AND is_pull = 1 \
            AND author_id = 1000002 AND body <> '[removed]'",
        texts: "SELECT p.id, CAST(i.number AS TEXT) AS content FROM issue_posts p \
            JOIN issues i ON i.id = p.issue_id WHERE p.id IN ({ids})",
        removal: &[],
        rows_per_query: RowScan::SHORT_TEXTS,
    }).with_statements(redact_comments),
];

const _: () = assert!(crate::BOT_ACCOUNT.0 == 1_000_002);

/// Deletes the results of a deleted pull request.
pub(crate) async fn delete_of_pull(db: Db, event: IssueChanged) -> Result<Progress, JobError> {
    let batch = Batch::from(vec![
        sql!("DELETE FROM devflow_pr_analysis WHERE id = $1", event.issue),
        sql!(
            "DELETE FROM job_explanations WHERE issue_id = $1",
            event.issue
        ),
    ]);
    db.execute(batch).await?;
    Ok(Progress::Done)
}
