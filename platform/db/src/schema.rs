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

/// This crate's own table, used by [`Counter`](crate::Counter).
pub const SCHEMA: Schema = Schema {
    module: "db",
    migrations: &[(
        "counters",
        "
CREATE TABLE counters (
    scope BIGINT NOT NULL,
    name TEXT NOT NULL,
    value BIGINT NOT NULL,
    PRIMARY KEY (scope, name)
)
",
    )],
};
