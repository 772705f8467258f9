//! The engine's tables.

use platform_db::Schema;

pub(crate) const SCHEMA: Schema = Schema {
    module: "ci",
    migrations: &[
        ("runs and settings", include_str!("schema.sql")),
        ("the API of jobs", crate::job_api::TABLE),
        (
            "visibility of secrets and variables",
            r#"ALTER TABLE ci_variables ADD COLUMN visibility TEXT NOT NULL DEFAULT '"all"'"#,
        ),
        ("rules", crate::rules::TABLE),
        (
            "the events of runs",
            "ALTER TABLE ci_runs ADD COLUMN occurrence_hash BIGINT; \
             CREATE INDEX ci_runs_occurrence ON ci_runs (occurrence_hash)",
        ),
        // A run without the hash has it as its id. Only an unfinished run's event may still be delivered.
        (
            "the events of unfinished runs",
            "UPDATE ci_runs SET occurrence_hash = id WHERE occurrence_hash IS NULL AND completed IS NULL",
        ),
        ("only chosen APIs of jobs", crate::job_api::RESET_UNCHOSEN),
        // They may still be queued, or be run again.
        (
            "restricted runs of mirrors",
            "UPDATE ci_runs SET is_fork = 1 WHERE repository_id IN \
             (SELECT id FROM repositories WHERE mirror_interval IS NOT NULL)",
        ),
        (
            "jobs by their end",
            "CREATE INDEX ci_jobs_completed ON ci_jobs (completed, id) WHERE completed IS NOT NULL",
        ),
    ],
};
