//! Counts the calls of signed-in clients that this server does not serve.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use platform_db::{Batch, Db, DbError, Page, Schema, Slice, sql};
use runtime::Timestamp;
use serde::Deserialize;

/// The most kinds of call that wait in memory, and that are stored.
const PENDING_CALLS: usize = 100;
const STORED_CALLS: u32 = 1000;
const TEXT_CHARS: usize = 120;

pub(crate) const SCHEMA: Schema = Schema {
    module: "github",
    migrations: &[("unserved calls", TABLE)],
};

const TABLE: &str = "
CREATE TABLE github_unserved_calls (
    operation TEXT NOT NULL,
    client TEXT NOT NULL,
    total BIGINT NOT NULL,
    last_seen BIGINT NOT NULL,
    PRIMARY KEY (operation, client)
);
CREATE INDEX github_unserved_calls_time ON github_unserved_calls (last_seen)
";

/// The extension of a response that names the routes or GraphQL fields which it could not answer.
#[derive(Clone, Debug)]
pub struct Unserved(pub Vec<String>);

impl Unserved {
    /// Describes a request without its owner, repository and numbers.
    pub(crate) fn route(method: &http::Method, path: &str) -> Self {
        let names = match path.split('/').nth(1) {
            Some("repos") => 2..4,
            Some("orgs" | "users") => 2..3,
            _ => 0..0,
        };
        let segments = path.split('/').enumerate().map(|(index, it)| {
            if names.contains(&index) || it.contains(|c: char| c.is_ascii_digit()) {
                "*"
            } else {
                it
            }
        });
        Self(vec![format!(
            "{method} {}",
            Vec::from_iter(segments).join("/")
        )])
    }
}

/// One kind of call by one program.
#[derive(Debug, Deserialize)]
pub struct UnservedCall {
    /// The route or the field.
    pub operation: String,
    /// The first word of the user agent.
    pub client: String,
    /// How often it was made.
    pub total: u64,
    /// When it was last counted.
    pub last_seen: Timestamp,
}

/// Lists the calls, the most frequent first.
#[boxed::future]
pub async fn unserved_calls(db: &Db, slice: Slice) -> Result<Page<UnservedCall>, DbError> {
    db.fetch_page(
        sql!(
            "SELECT operation, client, total, last_seen FROM github_unserved_calls \
             WHERE last_seen >= 0 ORDER BY total DESC, operation, client"
        ),
        slice,
    )
    .await
}

/// The counts that one frontend has not stored yet.
#[derive(Debug, Default)]
pub(crate) struct Counts(Mutex<BTreeMap<[String; 2], u64>>);

impl Counts {
    pub(crate) fn add(&self, calls: &Unserved, user_agent: &str) {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for call in &calls.0 {
            let key = [call, user_agent.split(' ').next().unwrap_or_default()]
                .map(|it| it.chars().take(TEXT_CHARS).collect());
            if counts.len() < PENDING_CALLS || counts.contains_key(&key) {
                *counts.entry(key).or_default() += 1;
            }
        }
    }

    pub(crate) async fn flush(&self, db: &Db) {
        let counts = std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner));
        if counts.is_empty() {
            return;
        }
        let upsert = "INSERT INTO github_unserved_calls (operation, client, total, last_seen) VALUES ($1, $2, $3, $4) \
             ON CONFLICT (operation, client) DO UPDATE SET total = github_unserved_calls.total + $3, last_seen = $4";
        let trim = "DELETE FROM github_unserved_calls WHERE last_seen <= \
             (SELECT last_seen FROM github_unserved_calls WHERE last_seen >= 0 ORDER BY last_seen DESC LIMIT 1 OFFSET $1)";
        let mut batch = Batch::new();
        batch.extend(
            counts
                .iter()
                .map(|(key, total)| sql!(upsert, key[0], key[1], total, db.now())),
        );
        batch.push(sql!(trim, STORED_CALLS));
        if let Err(error) = db.execute(batch).await {
            tracing::warn!(%error, "cannot store the counts of unserved calls");
        }
    }
}
