//! Each life-cycle event against each kind of stored grant and outbound flow, with all modules.
//!
//! The table is in `tests/lifecycle/`, whose README describes it. These are unit tests of the binary
//! because they need its list of modules on a manual clock: only then is it certain that a delivery
//! that has not arrived never will.

mod columns;
mod content;
mod defaults;
mod failed_queries;
mod forms;
mod fuzz;
mod interfaces;
mod lists;
mod outside;
mod published_files;
mod script;
mod site;
mod statements;
mod table;

use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use platform_postgres::testing::TestServer;
use platform_postgres::{Connections, Postgres};
use platform_testkit::TestForge;
use platform_testkit::forge::Builder;
use runtime::Runtime;
use storage_node_memory::MemoryStorage;

use self::columns::Classification;
use self::script::Interpreter;
use self::site::Site;
use self::table::{Event, Grant, Table};

/// The time that passes in a round: enough for a workflow's schedule and for retries.
const ROUND: Duration = Duration::from_secs(5 * 60);

/// The real time after which a scenario counts as hung.
const TIME_LIMIT: Duration = Duration::from_secs(600);

/// One site that goes through some events, and the faults that were found on it.
struct Scenario<'a> {
    table: &'a Table,
    interpreter: Interpreter,
    faults: Vec<String>,
}

impl Scenario<'_> {
    /// Runs a script that must succeed.
    async fn require(&mut self, label: &str, script: &str) {
        if let Err(mismatch) = self.interpreter.run(script).await {
            self.faults.push(format!("{label}: {mismatch}"));
        }
    }

    /// Runs one script of every grant, and then the background work.
    async fn require_all(&mut self, label: &str, script: fn(&Grant) -> &str) {
        for grant in &self.table.grants {
            self.require(&format!("{label} {}", grant.name), script(grant))
                .await;
        }
        self.interpreter.site.settle().await;
    }

    /// Lets an event happen, tries every grant, and compares the results with the table.
    async fn round(&mut self, name: &str, event: &Event) {
        self.interpreter.set("round", name);
        self.require_all(&format!("{name}: preparing"), |grant| &grant.prepare)
            .await;
        self.require(name, &event.script).await;
        self.interpreter.site.settle().await;
        for grant in &self.table.grants {
            if let Err(mismatch) = self.interpreter.run(&grant.trigger).await
                && !event.is_read_only
            {
                self.faults
                    .push(format!("{name}: triggering {}: {mismatch}", grant.name));
            }
        }
        self.interpreter.site.advance(ROUND).await;
        for grant in &self.table.grants {
            let must_end = grant.ends_with.iter().any(|it| it == name);
            let fault = match (self.interpreter.run(&grant.check).await, must_end) {
                (Ok(()), true) => "still works".to_owned(),
                (Err(mismatch), false) => format!("does not work: {mismatch}"),
                _ => continue,
            };
            self.faults.push(format!("{name}: {} {fault}", grant.name));
        }
    }
}

/// Sets up every grant on a new site, and goes through the events.
async fn run_scenario(table: &Table, builder: Builder, events: &[String]) -> Vec<String> {
    let mut scenario = Scenario {
        table,
        interpreter: Interpreter::new(Box::pin(Site::start(builder)).await),
        faults: Vec::new(),
    };
    scenario.require("setup", &table.setup).await;
    scenario
        .require_all("setting up", |grant| &grant.setup)
        .await;
    for name in events {
        scenario.round(name, &table.events[name]).await;
    }
    let Scenario {
        interpreter,
        mut faults,
        ..
    } = scenario;
    let Interpreter {
        mut site, errors, ..
    } = interpreter;
    faults.extend(errors);
    faults.extend(site.job_errors().await);
    faults.extend(Classification::load(table).check_values(&site.forge).await);
    site.forge.stop().await;
    faults
}

async fn check_table(builder: impl AsyncFn() -> Builder) {
    let (table, builder) = (&Table::load(), &builder);
    let scenarios = table.scenarios.iter().map(|events| async move {
        let run = Box::pin(run_scenario(table, builder().await, events));
        let faults = tokio::time::timeout(TIME_LIMIT, run).await;
        faults.unwrap_or_else(|_| vec![format!("{events:?} did not finish")])
    });
    assert_none(stream::iter(scenarios).buffer_unordered(2).concat().await);
}

fn assert_none(mut faults: Vec<String>) {
    faults.sort();
    faults.dedup();
    let (count, list) = (faults.len(), faults.join("\n"));
    assert!(
        faults.is_empty(),
        "{count} faults; see devflow/tests/lifecycle/README.md\n{list}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn each_event_ends_exactly_the_grants_that_the_table_names() {
    check_table(async || TestForge::builder()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: the whole table again, at twice the cost"]
async fn the_table_holds_on_postgres() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    check_table(async || on_postgres(&server.url(&server.create_database(""))).await).await;
}

async fn on_postgres(url: &str) -> Builder {
    let url = url.parse().unwrap();
    let database = Postgres::connect(&url, Connections::default(), Runtime::real())
        .await
        .unwrap();
    TestForge::builder().storage(Arc::new(MemoryStorage::with_metadata(Arc::new(database))))
}

#[tokio::test]
async fn every_column_that_may_hold_a_user_or_team_is_classified() {
    let site = Box::pin(Site::start(TestForge::builder())).await;
    let classification = Classification::load(&Table::load());
    let mut schema = columns::of_forge(&site.forge);
    assert_none(classification.check_schema(&schema));

    schema.extend(columns::declared_in(
        "CREATE TABLE gates (id BIGINT NOT NULL PRIMARY KEY, keeper BIGINT, settings TEXT); \
         ALTER TABLE labels ADD COLUMN account_id BIGINT",
    ));
    let faults = classification.check_schema(&schema);
    let reported: Vec<_> = faults
        .iter()
        .filter_map(|it| it.split(' ').next())
        .collect();
    assert_eq!(
        reported,
        ["gates.keeper", "gates.settings", "labels.account_id"]
    );
}
