//! Multiplies the real rows of a site with `INSERT … SELECT` batches.
//!
//! Copy number `i` has the id `i`. Real ids are random numbers of 53 bits, so they lie above all copies.

use anyhow::{Context, Result};
use platform_db::{Db, Statement, sql};

const BATCH_ROWS: u64 = 5000;
const USERS: u64 = 1000;
pub(super) const VERSIONS_PER_PACKAGE: u64 = 100;
const ISSUES_PER_RUN: u64 = 10;
/// The time over which the copies are spread: 80 days.
const SPAN_MILLIS: u64 = 80 * 86_400_000;
/// The start of a digest, which is unique and evenly spread over its first three digits.
pub(super) const KEY: &str = "(substr('0123456789abcdef', i % 16 + 1, 1) \
     || substr('0123456789abcdef', i / 16 % 16 + 1, 1) \
     || substr('0123456789abcdef', i / 256 % 16 + 1, 1) || (10000000000 + i))";

/// The copies of a site.
pub(super) struct Plan {
    /// The issues, each with an activity, and the package versions. There are a tenth as many runs.
    pub(super) size: u64,
    /// The versions of each copied package.
    pub(super) versions_per_package: u64,
    /// The copied users. They take turns as authors.
    pub(super) users: u64,
    /// Issue `i` is in the repository at `i` modulo the length, and has the number `i + 1`.
    pub(super) repositories: Vec<i64>,
    /// The package `copy{i}` belongs to the owner at `i` modulo the length.
    pub(super) owners: Vec<i64>,
    /// Whether the frontends index the issues for search.
    pub(super) is_searchable: bool,
}

impl Plan {
    /// Plans copies in the organisation `team`, with every second issue in its first repository.
    pub(super) async fn for_team(db: &Db, size: u64, is_searchable: bool) -> Result<Self> {
        let select = sql!("SELECT id, owner_id FROM repositories ORDER BY name");
        let rows: Vec<(i64, i64)> = db.fetch_all(select).await?;
        let (&(first, owner), others) = rows.split_first().context("there is no repository")?;
        Ok(Self {
            size,
            versions_per_package: VERSIONS_PER_PACKAGE,
            users: USERS,
            repositories: others.iter().flat_map(|(id, _)| [first, *id]).collect(),
            owners: vec![owner],
            is_searchable,
        })
    }
}

/// Adds the users `user1` to `user{count}`.
pub(super) async fn copy_users(db: &Db, count: u64) -> Result<()> {
    copy(db, include_str!("users.sql"), count).await
}

/// Adds the issues, packages and runs of a plan. The site must have one real one of each.
pub(super) async fn fill(db: &Db, plan: &Plan) -> Result<()> {
    let (size, start) = (plan.size, db.now().millis() - SPAN_MILLIS);
    let packages = size / plan.versions_per_package;
    let package = format!("(1 + i % {packages})");
    let revisions = if plan.is_searchable { "1 = 1" } else { "1 = 0" };
    for (template, count) in [
        (include_str!("issues.sql"), size),
        (include_str!("packages.sql"), packages),
        (include_str!("versions.sql"), size),
        (include_str!("runs.sql"), size / ISSUES_PER_RUN),
    ] {
        let time = format!("({start} + CAST(i AS BIGINT) * {})", SPAN_MILLIS / count);
        let template = template
            .replace("{last_copy}", &u32::MAX.to_string())
            .replace("{key}", KEY)
            .replace("{repository}", &choose("i", &plan.repositories))
            .replace("{user}", &format!("(1 + i % {})", plan.users))
            .replace("{package}", &package)
            .replace("{owner}", &choose("i", &plan.owners))
            .replace("{package_owner}", &choose(&package, &plan.owners))
            .replace("{is_searchable}", revisions)
            .replace("{time}", &time);
        copy(db, &template, count).await?;
    }
    Ok(())
}

/// Returns the expression for the id at `number` modulo the length.
fn choose(number: &str, ids: &[i64]) -> String {
    // A `CASE` over thousands of ids would be longer than a statement may be.
    let digits = String::from_iter(ids.iter().map(|id| format!("{id:016}")));
    let count = ids.len();
    format!("CAST(substr('{digits}', {number} % {count} * 16 + 1, 16) AS BIGINT)")
}

/// Runs a template for the numbers from 1 to `count`.
pub(super) async fn copy(db: &Db, template: &str, count: u64) -> Result<()> {
    for first in (1..=count).step_by(BATCH_ROWS as usize) {
        let last = count.min(first + BATCH_ROWS - 1);
        db.execute(statements(template, first, last)).await?;
    }
    Ok(())
}

/// Returns the statements that make the copies from `first` to `last`.
fn statements(template: &str, first: u64, last: u64) -> Vec<Statement> {
    let numbers = format!(
        "(WITH RECURSIVE n (i) AS (SELECT {first} UNION ALL SELECT i + 1 FROM n WHERE i < {last}) \
         SELECT i FROM n) AS numbers"
    );
    let text = template
        .replace("{numbers}", &numbers)
        .replace("{last}", &last.to_string());
    text.split(';').map(|it| sql!(it.trim())).collect()
}
