//! Multiplies the real rows of a site with `INSERT … SELECT` batches.
//!
//! Copy number `i` has the id `i`. Real ids are random numbers of 53 bits, so they lie above all copies.

use anyhow::Result;
use platform_db::{Db, Statement, sql};

const BATCH_ROWS: u64 = 5000;
const USERS: u64 = 1000;
const VERSIONS_PER_PACKAGE: u64 = 100;
const ISSUES_PER_RUN: u64 = 10;
/// The time over which the copies are spread: 80 days.
const SPAN_MILLIS: u64 = 80 * 86_400_000;
/// The start of a digest, which is unique and evenly spread over its first three digits.
const KEY: &str = "(substr('0123456789abcdef', i % 16 + 1, 1) \
     || substr('0123456789abcdef', i / 16 % 16 + 1, 1) \
     || substr('0123456789abcdef', i / 256 % 16 + 1, 1) || (10000000000 + i))";

/// Adds `size` issues with an activity each, `size` package versions, and a tenth as many runs.
pub(super) async fn fill(db: &Db, size: u64) -> Result<()> {
    let ids: Vec<i64> = db
        .fetch_all(sql!("SELECT id FROM repositories ORDER BY name"))
        .await?;
    // The first repository gets every second issue, and the others share the rest.
    let others = (1..ids.len()).map(|at| format!("WHEN {} THEN {} ", 2 * at - 1, ids[at]));
    let (modulus, others) = (2 * (ids.len() - 1), String::from_iter(others));
    let repository = format!("CASE i % {modulus} {others}ELSE {} END", ids[0]);
    let (packages, start) = (size / VERSIONS_PER_PACKAGE, db.now().millis() - SPAN_MILLIS);
    for (template, count) in [
        (include_str!("users.sql"), USERS),
        (include_str!("issues.sql"), size),
        (include_str!("packages.sql"), packages),
        (include_str!("versions.sql"), size),
        (include_str!("runs.sql"), size / ISSUES_PER_RUN),
    ] {
        let template = template
            .replace("{last_copy}", &u32::MAX.to_string())
            .replace("{key}", KEY)
            .replace("{repository}", &repository)
            .replace("{user}", &format!("(1 + i % {USERS})"))
            .replace("{package}", &format!("(1 + i % {packages})"))
            .replace(
                "{time}",
                &format!("({start} + i * {})", SPAN_MILLIS / count),
            );
        for first in (1..=count).step_by(BATCH_ROWS as usize) {
            let last = count.min(first + BATCH_ROWS - 1);
            db.execute(statements(&template, first, last)).await?;
        }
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
