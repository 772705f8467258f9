//! Visits lists with few rows and with many, under every kind of rule, and compares their statements.

use std::collections::BTreeMap;

use platform_testkit::{QueryLog, TestForge};
use serde::Deserialize;

use super::script::Interpreter;
use super::site::Site;
use super::{assert_none, table};

/// The rounds after which the lists are short, and those that make them long.
const ROUNDS: [std::ops::Range<u32>; 2] = [0..2, 2..7];

/// A list that fills its page needs queries for its total. A query for each row would add five.
const ALLOWED_GROWTH: usize = 2;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Lists {
    ignored: Vec<String>,
    setup: String,
    grow: String,
    check: String,
    /// The paths that each caller gets.
    paths: BTreeMap<String, String>,
    graphql: Vec<String>,
}

impl Lists {
    fn requests(&self) -> Vec<String> {
        let mut all = Vec::new();
        for (caller, paths) in &self.paths {
            let paths = paths.split_whitespace();
            all.extend(paths.map(|path| format!("{caller} GET {path}")));
        }
        for query in &self.graphql {
            let body = serde_json::json!({ "query": query });
            all.push(format!(
                "token:$token POST /api/graphql {body} => 200 !\"errors\""
            ));
        }
        all
    }

    /// Returns the statements of a request. The cheaper of two runs has warm caches.
    async fn statements(
        &self,
        interpreter: &mut Interpreter,
        log: &QueryLog,
        request: &str,
    ) -> Result<Vec<String>, String> {
        let mut runs = Vec::new();
        for _ in 0..2 {
            drop((log.take(), log.take_writes()));
            interpreter.run(request).await?;
            let mut all = [log.take(), log.take_writes()].concat();
            all.retain(|sql| !self.ignored.iter().any(|it| sql.contains(it)));
            runs.push(all);
        }
        Ok(runs.into_iter().min_by_key(Vec::len).unwrap())
    }
}

/// Describes the statements that a long list runs more often than a short one.
fn repeated(short: &[String], long: &[String]) -> String {
    let mut counts = BTreeMap::<String, i64>::new();
    for (statements, change) in [(short, -1), (long, 1)] {
        for sql in statements {
            // Lists of parameters differ in their length.
            let start = sql.split(" IN ($").next().unwrap_or_default();
            *counts.entry(format!("{start:.200}")).or_default() += change;
        }
    }
    counts.retain(|_, count| *count > 0);
    let lines = counts
        .iter()
        .map(|(sql, count)| format!("\n  +{count} {sql}"));
    Vec::from_iter(lines).concat()
}

#[tokio::test(flavor = "multi_thread")]
async fn no_list_runs_statements_for_each_row_under_any_rule() {
    let lists: Lists = table::read("lists.toml");
    let (builder, log) = TestForge::builder().query_log();
    let mut interpreter = Interpreter::new(Box::pin(Site::start(builder)).await);
    let mut faults = Vec::from_iter(interpreter.run(&lists.setup).await.err());
    let mut short = BTreeMap::<String, Vec<String>>::new();
    for rounds in ROUNDS {
        for round in rounds {
            interpreter.set("round", &round.to_string());
            // `run` reports only the first line that fails.
            for line in lists.grow.replace("\n  ", " ").lines() {
                faults.extend(interpreter.run(line).await.err());
            }
        }
        interpreter.site.settle().await;
        faults.extend(interpreter.run(&lists.check).await.err());
        for request in lists.requests() {
            let statements = lists.statements(&mut interpreter, &log, &request).await;
            match (statements, short.get(&request)) {
                (Err(mismatch), _) => faults.push(mismatch),
                (Ok(statements), None) => drop(short.insert(request, statements)),
                (Ok(long), Some(short)) => {
                    let summary = format!("{request:.150}: {} -> {}", short.len(), long.len());
                    println!("{summary}");
                    if long.len() > short.len() + ALLOWED_GROWTH {
                        faults.push(summary + &repeated(short, &long));
                    }
                }
            }
        }
    }
    assert_none(faults);
}
