use storage_node_api::metadata::Migration;

/// The tables of one module.
#[derive(Clone, Copy, Debug)]
pub struct Schema {
    /// The module's name, under which its migrations are numbered.
    pub module: &'static str,
    /// The name and SQL of each migration, in order. Migrations are additive, so that the previous
    /// release keeps working, and are never edited once released.
    pub migrations: &'static [(&'static str, &'static str)],
}

impl Schema {
    /// Returns the migrations, numbered from 1.
    pub fn numbered(&self) -> Vec<Migration> {
        self.migrations
            .iter()
            .zip(1..)
            .map(|((name, sql), number)| Migration {
                number,
                name: (*name).to_owned(),
                sql: (*sql).to_owned(),
            })
            .collect()
    }
}

/// This crate's own tables, for [`Counter`](crate::Counter) and [`read_only`](crate::read_only).
pub const SCHEMA: Schema = Schema {
    module: "db",
    migrations: &[("counters", COUNTERS), ("read-only windows", WINDOWS)],
};

const COUNTERS: &str = "
CREATE TABLE counters (
    scope BIGINT NOT NULL,
    name TEXT NOT NULL,
    value BIGINT NOT NULL,
    PRIMARY KEY (scope, name)
)
";

/// `owner_id` is 0 for the site. The row of the last change stays, so the highest revision identifies the state.
/// In a closed row, `since` is the end of the window.
const WINDOWS: &str = "
CREATE TABLE read_only_windows (
    owner_id BIGINT NOT NULL PRIMARY KEY,
    name TEXT NOT NULL,
    message TEXT NOT NULL,
    since BIGINT NOT NULL,
    is_open BIGINT NOT NULL,
    revision BIGINT NOT NULL
);
CREATE INDEX read_only_windows_revision ON read_only_windows (revision)
";
