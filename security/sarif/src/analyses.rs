//! The history of uploads: one analysis for each source and scope that an upload reported on.

use domain::{DbError, Page, RepositoryKey, Slice};
use platform_db::{Db, SqlBuilder, Statement, sql};
use review_findings::{Scope, Target, tool_of};
use runtime::Timestamp;
use serde::Deserialize;

use crate::SarifModule;
use crate::uploads::Upload;

/// `name_key` is the tool's name in lower case.
pub(crate) const TABLE: &str = "CREATE TABLE security_sarif_analyses (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    upload_id BIGINT NOT NULL,
    pull_number BIGINT NOT NULL,
    git_ref TEXT NOT NULL,
    commit_sha TEXT NOT NULL,
    source TEXT NOT NULL,
    name_key TEXT NOT NULL,
    result_count BIGINT NOT NULL,
    rule_count BIGINT NOT NULL,
    warnings TEXT NOT NULL,
    created_at BIGINT NOT NULL,
    CONSTRAINT security_sarif_analyses_upload UNIQUE (upload_id, pull_number, source)
);
CREATE INDEX security_sarif_analyses_repository ON security_sarif_analyses (repository_id, created_at);
CREATE INDEX security_sarif_analyses_age ON security_sarif_analyses (created_at)";

const COLUMNS: &str =
    "id, upload_id, git_ref, commit_sha, source, result_count, rule_count, warnings, created_at";

/// The summary of what one source of an upload reported.
#[derive(Debug, Deserialize)]
pub struct RecordedAnalysis {
    /// Its id.
    pub id: i64,
    /// Its upload.
    pub upload_id: i64,
    /// The ref that the upload named.
    pub git_ref: String,
    /// The analysed commit.
    pub commit_sha: String,
    /// The source.
    pub source: String,
    /// The number of its results.
    pub result_count: u64,
    /// The number of the rules that it declared.
    pub rule_count: u64,
    /// Remarks, one per line.
    pub warnings: String,
    /// When it was recorded.
    pub created_at: Timestamp,
}

/// The analyses to list. The default is all, the newest first.
#[derive(Debug, Default)]
pub struct AnalysisFilter<'a> {
    /// The id.
    pub id: Option<i64>,
    /// Their upload.
    pub upload: Option<i64>,
    /// Their scope.
    pub scope: Option<Scope>,
    /// Their full ref, or the name of their branch.
    pub git_ref: Option<&'a str>,
    /// Their tool.
    pub tool: Option<&'a str>,
    /// Whether the oldest goes first.
    pub is_ascending: bool,
}

/// Returns the statement that stores an analysis, unless an earlier attempt has.
pub(crate) fn insert(
    db: &Db,
    upload: &Upload,
    target: &Target,
    source: &str,
    (results, rules): (usize, usize),
    warnings: &[String],
) -> Statement {
    let insert = format!(
        "INSERT INTO security_sarif_analyses ({COLUMNS}, repository_id, pull_number, name_key) \
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12) ON CONFLICT DO NOTHING"
    );
    sql!(
        insert,
        db.new_id(),
        upload.id,
        upload.git_ref,
        upload.commit_sha,
        source,
        results,
        rules,
        warnings.join("\n"),
        db.now(),
        target.repository.key,
        target.scope,
        tool_of(source).0.to_lowercase()
    )
}

/// Returns the statement that deletes some of the analyses that meet a condition.
pub(crate) fn delete(condition: Statement, limit: usize) -> Statement {
    let delete = "DELETE FROM security_sarif_analyses WHERE id IN (SELECT id FROM security_sarif_analyses WHERE";
    SqlBuilder::new(sql!(delete))
        .push(condition)
        .push(sql!("LIMIT $1)", limit))
        .build()
}

impl SarifModule {
    /// Lists a repository's analyses. The caller checks the permission.
    #[boxed::future]
    pub async fn analyses(
        &self,
        repository: RepositoryKey,
        filter: &AnalysisFilter<'_>,
        slice: Slice,
    ) -> Result<Page<RecordedAnalysis>, DbError> {
        let select =
            format!("SELECT {COLUMNS} FROM security_sarif_analyses WHERE repository_id = $1");
        let mut query = SqlBuilder::new(sql!(select, repository));
        // No stored name has a control character, and the databases refuse NUL.
        let [git_ref, tool] =
            [filter.git_ref, filter.tool].map(|text| Some(text?.replace('\0', "\n")));
        let conditions = [
            filter.id.map(|id| sql!("AND id = $1", id)),
            filter.upload.map(|id| sql!("AND upload_id = $1", id)),
            filter.scope.map(|it| sql!("AND pull_number = $1", it)),
            git_ref.map(|it| sql!("AND git_ref IN ($1, $2)", it, format!("refs/heads/{it}"))),
            tool.map(|it| sql!("AND name_key = $1", it.to_lowercase())),
        ];
        for condition in conditions.into_iter().flatten() {
            query.push(condition);
        }
        let direction = if filter.is_ascending { "ASC" } else { "DESC" };
        query.push(sql!(format!("ORDER BY created_at {direction}, id")));
        self.findings.db.fetch_page(query.build(), slice).await
    }
}
