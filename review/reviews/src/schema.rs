//! The module's tables, and their removal with a repository.

use async_trait::async_trait;
use domain::Repository;
use domain::limits::DELETE_BATCH;
use domain::repositories::PurgeStep;
use platform_db::{Schema, sql};
use platform_jobs::{JobError, Progress};

use crate::Reviews;

/// The module's tables.
pub const SCHEMA: Schema = Schema {
    module: "reviews",
    migrations: &[
        ("reviews, threads and viewed files", TABLES),
        ("threads on whole files", FILE_THREADS),
    ],
};

/// Such a thread is stored on line 1, because the columns of lines cannot be null.
const FILE_THREADS: &str =
    "ALTER TABLE review_threads ADD COLUMN is_on_file BIGINT NOT NULL DEFAULT 0";

/// A review's `sequence` orders the submitted reviews of a pull request. It is 0 while the review is
/// pending, so an author has one pending review. `is_latest` marks each author's last verdict.
///
/// The `carried_*` and `anchor_*` columns start as the reviewed commit, and move to the new head
/// after a force-push that leaves the reviewed changes or the commented lines as they were.
const TABLES: &str = "
CREATE TABLE reviews (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    issue_id BIGINT NOT NULL,
    author_id BIGINT NOT NULL,
    sequence BIGINT NOT NULL,
    verdict TEXT,
    is_latest BIGINT NOT NULL,
    is_official BIGINT NOT NULL,
    is_dismissed BIGINT NOT NULL,
    commit_id TEXT NOT NULL,
    carried_head TEXT NOT NULL,
    carried_base TEXT NOT NULL,
    submitted BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    body TEXT NOT NULL,
    CONSTRAINT reviews_author UNIQUE (issue_id, author_id, sequence)
);
CREATE INDEX reviews_order ON reviews (issue_id, sequence);
CREATE INDEX reviews_repository ON reviews (repository_id, id);
CREATE TABLE review_threads (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    issue_id BIGINT NOT NULL,
    resolver_id BIGINT,
    side TEXT NOT NULL,
    path TEXT NOT NULL,
    start_line BIGINT NOT NULL,
    end_line BIGINT NOT NULL,
    commit_id TEXT NOT NULL,
    anchor_commit TEXT NOT NULL,
    anchor_path TEXT NOT NULL,
    anchor_line BIGINT NOT NULL,
    hunk TEXT NOT NULL,
    quoted TEXT NOT NULL
);
CREATE INDEX review_threads_issue ON review_threads (issue_id, resolver_id);
CREATE INDEX review_threads_repository ON review_threads (repository_id, id);
CREATE TABLE review_comments (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    review_id BIGINT NOT NULL,
    thread_id BIGINT NOT NULL,
    ordinal BIGINT NOT NULL,
    quoted_size BIGINT NOT NULL,
    body_size BIGINT NOT NULL,
    created BIGINT NOT NULL,
    edited BIGINT,
    applied_commit TEXT,
    body TEXT NOT NULL
);
CREATE INDEX review_comments_review ON review_comments (review_id, ordinal);
CREATE INDEX review_comments_thread ON review_comments (thread_id);
CREATE INDEX review_comments_repository ON review_comments (repository_id, id);
CREATE TABLE review_viewed_files (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    issue_id BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    path_hash TEXT NOT NULL,
    version TEXT NOT NULL,
    CONSTRAINT review_viewed_files_path UNIQUE (issue_id, account_id, path_hash)
);
CREATE INDEX review_viewed_files_repository ON review_viewed_files (repository_id, id)
";

#[async_trait]
impl PurgeStep for Reviews {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let tables = [
            "review_comments",
            "review_threads",
            "review_viewed_files",
            "reviews",
        ];
        let delete = |table| {
            let next =
                format!("SELECT id FROM {table} WHERE repository_id = $1 ORDER BY id LIMIT $2");
            sql!(
                format!("DELETE FROM {table} WHERE id IN ({next})"),
                repository.key,
                DELETE_BATCH
            )
        };
        let results = self.db().execute(Vec::from(tables.map(delete))).await?;
        let has_more = (0..tables.len()).any(|index| results.changed(index) == DELETE_BATCH);
        Ok(Progress::more_if(has_more))
    }
}
