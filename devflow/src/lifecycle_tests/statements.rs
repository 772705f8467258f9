//! Holds the number of SQL statements of the commonest requests, on short lists and on long ones, and checks
//! that SQLite finds their rows through indexes.

use std::collections::BTreeSet;

use platform_testkit::{QueryLog, TestForge};
use serde::Deserialize;
use storage_node_api::Metadata;

use super::script::Interpreter;
use super::site::Site;
use super::{assert_none, table};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Budgets {
    ignored: Vec<String>,
    slow_steps: Vec<String>,
    accepted_steps: Vec<String>,
    setup: String,
    grow: String,
    requests: Vec<(usize, String)>,
    unheard: Vec<(usize, usize, String)>,
}

impl Budgets {
    /// Returns the steps of SQLite's plans that read a part of a table that grows with the site.
    async fn slow_plans(&self, log: &QueryLog, statements: BTreeSet<String>) -> Vec<String> {
        let (database, dump) = (
            rusqlite::Connection::open_in_memory().unwrap(),
            log.dump().await.unwrap(),
        );
        database
            .set_db_config(
                rusqlite::config::DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG,
                true,
            )
            .unwrap();
        for migration in domain::migrations()
            .iter()
            .chain(dump.module_migrations().iter().map(|it| &it.migration))
        {
            database.execute_batch(&migration.sql).unwrap();
        }
        let mut faults = Vec::new();
        for sql in statements.iter().filter(|it| !it.contains("_devflow_")) {
            let mut plan = database
                .prepare(&format!("EXPLAIN QUERY PLAN {sql}"))
                .unwrap();
            for step in plan.raw_query().mapped(|row| row.get::<_, String>(3)) {
                let step = step.unwrap();
                let described = format!("{step} in {sql}");
                if self.slow_steps.iter().any(|it| step.contains(it))
                    && !self
                        .accepted_steps
                        .iter()
                        .any(|it| described.starts_with(it))
                {
                    faults.push(described);
                }
            }
        }
        faults
    }

    /// Returns the statements of a request and its jobs. The cheapest of three runs has warm caches and no polling.
    async fn statements(
        &self,
        interpreter: &mut Interpreter,
        log: &QueryLog,
        request: &str,
    ) -> Vec<String> {
        let mut runs = Vec::new();
        for _ in 0..3 {
            drop((log.take(), log.take_writes()));
            interpreter.set(
                "round",
                &interpreter.site.forge.forge.db.new_id().to_string(),
            );
            interpreter.run(request).await.unwrap();
            interpreter.site.settle().await;
            let mut all = [log.take(), log.take_writes()].concat();
            all.retain(|sql| !self.ignored.iter().any(|it| sql.contains(it)));
            runs.push(all);
        }
        runs.into_iter().min_by_key(Vec::len).unwrap()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn common_requests_keep_their_number_of_statements_while_lists_grow() {
    let budgets: Budgets = table::read("statements.toml");
    let (builder, log) = TestForge::builder().query_log();
    let mut interpreter = Interpreter::new(Box::pin(Site::start(builder)).await);
    interpreter.run(&budgets.setup).await.unwrap();
    let (mut faults, mut counts, mut seen) = (Vec::new(), Vec::new(), BTreeSet::new());
    for rounds in [0..2, 2..10] {
        for round in rounds {
            interpreter.set("round", &round.to_string());
            interpreter.run(&budgets.grow).await.unwrap();
            interpreter.site.settle().await;
        }
        for (index, (budget, request)) in budgets.requests.iter().enumerate() {
            let statements = budgets.statements(&mut interpreter, &log, request).await;
            let count = statements.len();
            counts.push(count);
            seen.extend(statements.iter().cloned());
            // A list that fills its page needs a query for its total. A query for each item would add eight.
            if count == 0 || count > *budget || count > counts[index] + 4 {
                println!("{request}\n  {}", statements.join("\n  "));
                faults.push(format!(
                    "{request}: {count} statements, {} on short lists, and a budget of {budget}",
                    counts[index]
                ));
            }
        }
    }
    faults.extend(budgets.slow_plans(&log, seen).await);
    assert_none(faults);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_that_nobody_listens_to_costs_few_batches_and_jobs() {
    let budgets: Budgets = table::read("statements.toml");
    let (builder, log) = TestForge::builder().query_log();
    let mut interpreter = Interpreter::new(Box::pin(Site::start(builder)).await);
    interpreter.run(&budgets.setup).await.unwrap();
    let mut faults = Vec::new();
    for (most_batches, most_jobs, request) in &budgets.unheard {
        let mut runs = Vec::new();
        for _ in 0..3 {
            interpreter.site.settle().await;
            drop(log.take_batches());
            let round = interpreter.site.forge.forge.db.new_id();
            interpreter.set("round", &round.to_string());
            interpreter.run(request).await.unwrap();
            interpreter.site.settle().await;
            runs.push(log.take_batches());
        }
        let batches = runs.into_iter().min_by_key(Vec::len).unwrap();
        let statements = batches.concat();
        let jobs = statements
            .iter()
            .filter(|it| it.starts_with("INSERT INTO jobs"))
            .count();
        if jobs > *most_jobs || !(1..=*most_batches).contains(&batches.len()) {
            faults.push(format!("{request}: {jobs} jobs in {batches:#?}"));
        }
    }
    assert_none(faults);
}
