//! The `[neo4j]` settings.

use std::path::PathBuf;
use std::time::Duration;

use platform_jobs::Schedule;
use platform_outbound::Password;
use serde::Deserialize;

/// The `[neo4j]` settings.
#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Neo4jConfig {
    /// The server's HTTP address, such as `https://neo4j.example.org:7473`; empty for no sync.
    pub url: String,
    /// The name of the database.
    pub database: String,
    /// The user name.
    pub username: String,
    /// The password. Without one, no credentials are sent.
    pub password: Option<Password>,
    /// A file with the password. The program that loads the settings reads it into `password`.
    pub password_file: Option<PathBuf>,
    /// The times at which changed repositories are looked for.
    pub schedule: Schedule,
}

impl Default for Neo4jConfig {
    fn default() -> Self {
        Self {
            url: String::new(),
            database: "neo4j".to_owned(),
            username: "neo4j".to_owned(),
            password: None,
            password_file: None,
            schedule: Schedule::every(Duration::from_secs(60)),
        }
    }
}
