//! The tables of jobs' output.

use platform_db::Schema;

pub(crate) const SCHEMA: Schema = Schema {
    module: "ci_logs",
    migrations: &[("logs, annotations and summaries", TABLES)],
};

/// The kind of all blob references. Their holders are the values of the columns `holder`.
pub(crate) const REFERENCE_KIND: &str = "ci.log";

/// * `ci_logs`: a job that has any output. `version` guards changes of its parts. `expires` is `NULL`
///   once the output is removed.
/// * `ci_log_parts`: the rows from `first_row` to before `end_row`, in `content` or in the blob of `holder`.
const TABLES: &str = "
CREATE TABLE ci_logs (
    job_id BIGINT NOT NULL PRIMARY KEY,
    run_id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    version BIGINT NOT NULL DEFAULT 0,
    state TEXT NOT NULL DEFAULT 'open',
    row_count BIGINT NOT NULL DEFAULT 0,
    byte_count BIGINT NOT NULL DEFAULT 0,
    tail_bytes BIGINT NOT NULL DEFAULT 0,
    expires BIGINT
);
CREATE INDEX ci_logs_run ON ci_logs (run_id);
CREATE INDEX ci_logs_repository ON ci_logs (repository_id);
CREATE INDEX ci_logs_expiry ON ci_logs (expires);
CREATE TABLE ci_log_parts (
    job_id BIGINT NOT NULL,
    end_row BIGINT NOT NULL,
    first_row BIGINT NOT NULL,
    content TEXT NOT NULL,
    holder TEXT,
    PRIMARY KEY (job_id, end_row)
);
CREATE TABLE ci_annotations (
    job_id BIGINT NOT NULL,
    number BIGINT NOT NULL,
    run_id BIGINT NOT NULL,
    attempt BIGINT NOT NULL,
    annotation TEXT NOT NULL,
    PRIMARY KEY (job_id, number)
);
CREATE INDEX ci_annotations_run ON ci_annotations (run_id, attempt);
CREATE TABLE ci_summaries (
    job_id BIGINT NOT NULL,
    number BIGINT NOT NULL,
    size BIGINT NOT NULL,
    holder TEXT NOT NULL,
    PRIMARY KEY (job_id, number)
)
";
