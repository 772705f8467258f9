//! The module's tables, and their removal with a repository.

use async_trait::async_trait;
use domain::Repository;
use domain::limits::DELETE_BATCH;
use domain::repositories::PurgeStep;
use platform_db::{Db, Schema, sql};
use platform_jobs::{JobError, Progress};

/// The module's tables.
pub const SCHEMA: Schema = Schema {
    module: "pulls",
    migrations: &[
        ("pull requests and their revisions", TABLES),
        ("consent and LFS repair", CONSENT),
        ("pushers and initiators", crate::attribution::TABLES),
        ("index of head branches", HEAD_BRANCH_INDEX),
        ("pushes by maintainers", crate::attribution::DELEGATED),
        ("commits of updates", crate::update_commits::TABLE),
        ("stacks", "ALTER TABLE pulls ADD COLUMN restack TEXT"),
        ("renamed branches", crate::rename::TABLE),
    ],
};

/// `analysis` and `requested_owners` are JSON. `head_commit` and `base_commit` repeat the commits of
/// the analysis for queries; `base_commit` is empty while the base branch is missing. `refusal` is the
/// reason why the commit `refused_head` was not copied. A revision's `actor` is null if it is unknown.
const TABLES: &str = "
CREATE TABLE pulls (
    issue_id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    number BIGINT NOT NULL,
    base_branch TEXT NOT NULL,
    head_repository_id BIGINT NOT NULL,
    head_branch TEXT NOT NULL,
    allow_maintainer_edit BIGINT NOT NULL,
    has_head_branch BIGINT NOT NULL DEFAULT 1,
    head_commit TEXT NOT NULL DEFAULT '',
    base_commit TEXT NOT NULL DEFAULT '',
    analysis TEXT NOT NULL DEFAULT '',
    owners_head TEXT NOT NULL DEFAULT '',
    requested_owners TEXT NOT NULL DEFAULT '[]',
    refused_head TEXT,
    refusal TEXT,
    review_comments BIGINT NOT NULL DEFAULT 0,
    merge_commit TEXT,
    merged_by BIGINT,
    revision BIGINT NOT NULL DEFAULT 0,
    CONSTRAINT pulls_number UNIQUE (repository_id, number)
);
CREATE INDEX pulls_base ON pulls (repository_id, base_branch, number);
CREATE INDEX pulls_head ON pulls (head_repository_id, head_branch, number);
CREATE INDEX pulls_head_commit ON pulls (repository_id, head_commit);
CREATE INDEX pulls_merge_commit ON pulls (repository_id, merge_commit);
CREATE TABLE pull_revisions (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    issue_id BIGINT NOT NULL,
    number BIGINT NOT NULL,
    head TEXT NOT NULL,
    merge_base TEXT NOT NULL,
    is_forced BIGINT NOT NULL,
    actor BIGINT,
    created BIGINT NOT NULL,
    CONSTRAINT pull_revisions_number UNIQUE (issue_id, number)
);
CREATE INDEX pull_revisions_repository ON pull_revisions (repository_id, id)
";

/// `consent` is JSON, and null within one repository. An earlier release leaves it null and
/// `is_lfs_checked` 0.
const CONSENT: &str = "
ALTER TABLE pulls ADD COLUMN consent TEXT;
ALTER TABLE pulls ADD COLUMN stop_reason TEXT;
ALTER TABLE pulls ADD COLUMN is_lfs_checked BIGINT NOT NULL DEFAULT 0;
CREATE INDEX pulls_lfs_checked ON pulls (is_lfs_checked, issue_id)
";

const HEAD_BRANCH_INDEX: &str =
    "CREATE INDEX pulls_head_branch ON pulls (head_branch, repository_id, issue_id)";

/// Removes the pull requests into a repository. Those from it stay readable.
#[derive(Debug)]
pub(crate) struct Purge {
    pub(crate) db: Db,
}

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        for (table, key) in [
            ("commit_pushers", "id"),
            ("renamed_branches", "id"),
            ("update_commits", "id"),
            ("pull_initiators", "id"),
            ("pull_revisions", "id"),
            ("pulls", "issue_id"),
        ] {
            let delete = format!(
                "DELETE FROM {table} WHERE {key} IN \
                 (SELECT {key} FROM {table} WHERE repository_id = $1 ORDER BY {key} LIMIT $2)"
            );
            let delete = sql!(delete, repository.key, DELETE_BATCH);
            if self.db.execute(delete).await?.changed(0) == DELETE_BATCH {
                return Ok(Progress::More);
            }
        }
        Ok(Progress::Done)
    }
}
