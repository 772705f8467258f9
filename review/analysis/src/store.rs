//! The module's tables, and the row of a pull request.

use async_trait::async_trait;
use domain::repositories::PurgeStep;
use domain::{AccountId, DbError, Repository};
use platform_db::{Schema, SqlBuilder, Statement, ToValue, Value, sql};
use platform_jobs::{JobError, Progress};
use review_findings::{FindingId, purge_rows};
use review_pulls::Pull;
use scan_quality::{BreakingChange, CoverageDelta};
use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize};

use crate::model::ModelState;
use crate::settings::{ReviewType, Settings};
use crate::{Analyzer, ConfigError};

pub(crate) const SCHEMA: Schema = Schema {
    module: "analysis",
    migrations: &[
        ("results and coverage reports", TABLES),
        ("daily counts of commands", COMMANDS),
        ("explanations of failed jobs", EXPLANATIONS),
    ],
};

/// The `id` is that of the CI job.
const EXPLANATIONS: &str = "
CREATE TABLE job_explanations (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    issue_id BIGINT NOT NULL,
    commit_sha TEXT NOT NULL,
    created BIGINT NOT NULL,
    body TEXT NOT NULL
);
CREATE INDEX job_explanations_repository ON job_explanations (repository_id, id);
CREATE INDEX job_explanations_issue ON job_explanations (issue_id, created)
";

/// The number of an account's requests to the model on a UTC day, and of the reviews of its pull requests where it
/// may not write. Each count deletes the rows of past days.
const COMMANDS: &str = "
CREATE TABLE review_commands (
    day BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    requests BIGINT NOT NULL,
    reviews BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (day, account_id)
)
";

/// The `id` of `devflow_pr_analysis` is that of the pull request. Its security and performance findings are
/// rows of `security_findings`. Each row of `coverage_reports` holds a blob; its `base_sha` is the base
/// parent if the report was made for a test merge.
const TABLES: &str = "
CREATE TABLE devflow_pr_analysis (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    created_at BIGINT NOT NULL,
    request_id BIGINT NOT NULL DEFAULT 0,
    requested_sha TEXT NOT NULL DEFAULT '',
    review_types TEXT NOT NULL DEFAULT '[]',
    auto_comment BIGINT,
    blocking BIGINT,
    started TEXT NOT NULL DEFAULT '',
    settings TEXT NOT NULL DEFAULT '{}',
    config_error TEXT NOT NULL DEFAULT 'null',
    analyzed TEXT NOT NULL DEFAULT '',
    analysis_version TEXT NOT NULL DEFAULT '',
    has_failed BIGINT NOT NULL DEFAULT 0,
    complexity_score BIGINT NOT NULL DEFAULT 0,
    complexity_delta BIGINT NOT NULL DEFAULT 0,
    breaking_changes TEXT NOT NULL DEFAULT '[]',
    notes TEXT NOT NULL DEFAULT '[]',
    test_coverage_delta TEXT NOT NULL DEFAULT 'null',
    reviewers TEXT NOT NULL DEFAULT '[]',
    model_reviewed TEXT NOT NULL DEFAULT '',
    model_state TEXT NOT NULL DEFAULT '{}',
    ai_summary TEXT NOT NULL DEFAULT '',
    commented TEXT NOT NULL DEFAULT '[]'
);
CREATE INDEX devflow_pr_analysis_repository ON devflow_pr_analysis (repository_id, id);
CREATE TABLE coverage_reports (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    commit_sha TEXT NOT NULL,
    base_sha TEXT,
    size BIGINT NOT NULL,
    created_at BIGINT NOT NULL
);
CREATE INDEX coverage_reports_commit ON coverage_reports (repository_id, commit_sha);
CREATE INDEX coverage_reports_age ON coverage_reports (created_at)
";

/// A row of `devflow_pr_analysis`. `started`, `analyzed` and `model_reviewed` hold [revisions](Self::revision).
#[derive(Debug, Default, Deserialize)]
pub(crate) struct Row {
    pub(crate) request_id: i64,
    requested_sha: String,
    #[serde(deserialize_with = "from_json")]
    review_types: Vec<ReviewType>,
    auto_comment: Option<bool>,
    blocking: Option<bool>,
    pub(crate) started: String,
    #[serde(deserialize_with = "from_json")]
    pub(crate) settings: Settings,
    #[serde(deserialize_with = "from_json")]
    pub(crate) config_error: Option<ConfigError>,
    pub(crate) analyzed: String,
    pub(crate) has_failed: bool,
    pub(crate) complexity_score: u32,
    pub(crate) complexity_delta: i64,
    #[serde(deserialize_with = "from_json")]
    pub(crate) breaking_changes: Vec<BreakingChange>,
    #[serde(deserialize_with = "from_json")]
    pub(crate) notes: Vec<String>,
    #[serde(deserialize_with = "from_json")]
    pub(crate) test_coverage_delta: Option<CoverageDelta>,
    #[serde(deserialize_with = "from_json")]
    pub(crate) reviewers: Vec<AccountId>,
    pub(crate) model_reviewed: String,
    #[serde(deserialize_with = "from_json")]
    pub(crate) model_state: ModelState,
    pub(crate) ai_summary: String,
    #[serde(deserialize_with = "from_json")]
    pub(crate) commented: Vec<FindingId>,
}

impl Row {
    /// Returns a text that changes whenever the pull request needs another review.
    pub(crate) fn revision(&self, pull: &Pull) -> String {
        let (request, head, base) = (self.request_id, pull.head(), pull.analysis.merge_base);
        format!(
            "{request} {head} {base} {} {}",
            pull.issue.is_draft, pull.base_branch
        )
    }

    /// Returns whether a user requested a review of the current head.
    pub(crate) fn is_requested(&self, pull: &Pull) -> bool {
        self.requested_sha == pull.head().to_string()
    }
}

fn from_json<'de, D: Deserializer<'de>, T: DeserializeOwned>(input: D) -> Result<T, D::Error> {
    serde_json::from_str(&String::deserialize(input)?).map_err(D::Error::custom)
}

/// A value that is stored as JSON.
pub(crate) struct Json<T>(pub(crate) T);

impl<T: Serialize> ToValue for Json<T> {
    fn to_value(&self) -> Value {
        serde_json::to_string(&self.0).ok().to_value()
    }
}

impl Analyzer {
    /// Loads the row of a pull request. Its settings include the choices of requests.
    pub(crate) async fn row(&self, pull: &Pull) -> Result<Row, DbError> {
        let query = sql!(
            "SELECT request_id, requested_sha, review_types, auto_comment, blocking, started, settings, \
             config_error, analyzed, has_failed, complexity_score, complexity_delta, breaking_changes, notes, \
             test_coverage_delta, reviewers, model_reviewed, model_state, ai_summary, commented \
             FROM devflow_pr_analysis WHERE id = $1",
            pull.issue.id
        );
        let mut row: Row = self.db.fetch_optional(query).await?.unwrap_or_default();
        row.settings.blocking |= row.blocking == Some(true);
        row.settings.auto_comment = row.auto_comment.unwrap_or(row.settings.auto_comment);
        if row.is_requested(pull) {
            row.settings.types.clone_from(&row.review_types);
        }
        Ok(row)
    }

    /// Returns a statement that sets columns of a pull request's row, which it creates if needed. `columns`
    /// has their names, separated by commas, as its text and their values as its parameters.
    pub(crate) fn set(&self, pull: &Pull, columns: Statement) -> Statement {
        let names = &columns.sql;
        let updates = names.split(", ").map(|it| format!("{it} = excluded.{it}"));
        let updates = Vec::from_iter(updates).join(", ");
        let key = sql!("", pull.issue.id, pull.issue.repository_id, self.db.now());
        let insert =
            format!("INSERT INTO devflow_pr_analysis (id, repository_id, created_at, {names})");
        SqlBuilder::new(sql!(insert))
            .push_values([[key.params, columns.params].concat()])
            .push(sql!(format!("ON CONFLICT (id) DO UPDATE SET {updates}")))
            .build()
    }
}

#[async_trait]
impl PurgeStep for Analyzer {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let (forge, own) = (
            &self.state().forge,
            sql!("repository_id = $1", repository.key),
        );
        if self.delete_coverage(own).await? == Progress::More {
            return Ok(Progress::More);
        }
        purge_rows(
            forge,
            &["devflow_pr_analysis", "job_explanations"],
            repository,
        )
        .await
    }
}
