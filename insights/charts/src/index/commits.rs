//! The commits of each day and author.

use std::collections::BTreeMap;

use frontend_markup::text::decode_lossy;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{LogOptions, Services};
use platform_db::{SqlBuilder, Statement, ToValue, sql};
use platform_jobs::JobError;
use sha2::{Digest, Sha256};

use super::Index;
use crate::limits::{AUTHOR_BYTES, AUTHORS_PER_DAY, MAX_COMMITS, MAX_DAYS, READ_TIMEOUT};
use crate::period::DAY_SECONDS;

/// These keep statements and batches within the database's limits.
const ROWS_PER_INSERT: usize = 300;
const ROWS_PER_BATCH: usize = 1000;
const STATEMENTS_PER_BATCH: usize = 200;

/// The name and the number of commits of each address.
type Authors = BTreeMap<String, (String, u64)>;

impl Index<'_> {
    /// Rewrites the days whose rows differ from the history. Returns whether all commits were counted.
    pub(super) async fn update_commits(&self) -> Result<bool, JobError> {
        let (mut days, mut is_complete, today) = (BTreeMap::new(), true, self.today);
        if let Some(tip) = self.view.refs().head_id() {
            let read = self
                .view
                .run_with_timeout(READ_TIMEOUT, move |services| count(services, tip, today));
            (days, is_complete) = read.await?;
        }
        let query = "SELECT day, min(digest) AS digest FROM insight_commits WHERE repository_id = $1 GROUP BY day";
        let stored: Vec<(u64, i64)> = self.db.fetch_all(sql!(query, self.repository)).await?;
        let stored = BTreeMap::from_iter(stored);
        for day in stored.keys() {
            days.entry(*day).or_default();
        }
        let (mut statements, mut rows) = (Vec::new(), 0);
        for (day, authors) in days {
            let digest = digest(&authors);
            if stored.get(&day) == Some(&digest) {
                continue;
            }
            if rows + authors.len() > ROWS_PER_BATCH || statements.len() > STATEMENTS_PER_BATCH {
                self.write(std::mem::take(&mut statements)).await?;
                rows = 0;
            }
            rows += authors.len();
            statements.extend(self.replace_day(day, &authors, digest));
        }
        if !statements.is_empty() {
            self.write(statements).await?;
        }
        Ok(is_complete)
    }

    fn replace_day(&self, day: u64, authors: &Authors, digest: i64) -> Vec<Statement> {
        let delete = "DELETE FROM insight_commits WHERE repository_id = $1 AND day = $2";
        let insert =
            "INSERT INTO insight_commits (repository_id, day, email, name, commits, digest)";
        let rows = Vec::from_iter(authors.iter().map(|(email, (name, commits))| {
            let row: [&dyn ToValue; 6] = [&self.repository, &day, email, name, commits, &digest];
            row.map(ToValue::to_value)
        }));
        let inserts = rows
            .chunks(ROWS_PER_INSERT)
            .map(|rows| SqlBuilder::new(sql!(insert)).push_values(rows).build());
        std::iter::once(sql!(delete, self.repository, day))
            .chain(inserts)
            .collect()
    }
}

/// Returns the authors of each day, and whether all commits were read.
fn count(
    services: &dyn Services,
    tip: ObjectId,
    today: u64,
) -> Result<(BTreeMap<u64, Authors>, bool), ReadError> {
    let start_of = |day: u64| Some((day * DAY_SECONDS).cast_signed());
    let options = LogOptions {
        since: start_of(today.saturating_sub(MAX_DAYS)),
        // A committer's clock may be a little ahead.
        until: start_of(today + 2),
        limit: MAX_COMMITS,
        ..LogOptions::default()
    };
    let (log, mut days) = (
        services.log(&tip, &options)?,
        BTreeMap::<u64, Authors>::new(),
    );
    for id in &log.commits {
        let Some(commit) = services
            .objects()
            .commit(id)?
            .filter(|it| it.parents.len() <= 1)
        else {
            continue;
        };
        let authors = days
            .entry(commit.committer.time.unsigned_abs() / DAY_SECONDS)
            .or_default();
        let (mut email, mut name) = (
            text(&commit.author.email).to_lowercase(),
            text(&commit.author.name),
        );
        if authors.len() >= AUTHORS_PER_DAY && !authors.contains_key(&email) {
            (email, name) = (String::new(), String::new());
        }
        authors.entry(email).or_insert((name, 0)).1 += 1;
    }
    Ok((days, !log.more))
}

/// Decodes a name or an address as a short text that the databases accept.
fn text(bytes: &[u8]) -> String {
    let mut text = decode_lossy(bytes).replace(char::is_control, "");
    text.truncate(text.floor_char_boundary(AUTHOR_BYTES));
    text
}

fn digest(authors: &Authors) -> i64 {
    let mut hash = Sha256::new();
    for (email, (name, commits)) in authors {
        hash.update(format!("{email}\n{name}\n{commits}\n"));
    }
    let hash = hash.finalize();
    hash.iter()
        .take(7)
        .fold(0, |digest, byte| (digest << 8) | i64::from(*byte))
}
