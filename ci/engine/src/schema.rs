//! The engine's tables.

use platform_db::Schema;

pub(crate) const SCHEMA: Schema = Schema {
    module: "ci",
    migrations: &[
        ("runs and settings", include_str!("schema.sql")),
        ("the API of jobs", crate::job_api::TABLE),
    ],
};
