//! Migrations that are numbered per module.

use futures_util::future::join_all;
use storage_node_api::metadata::{ExecuteError, MigrateError, Migration, ModuleMigration};

use super::migrations::{missing, step};
use super::{Facts, must, refused};

pub(super) async fn run(facts: &Facts) {
    let metadata = &facts.metadata;
    let issues = [
        step(1, "CREATE TABLE issues (id BIGINT NOT NULL PRIMARY KEY)"),
        step(
            2,
            "ALTER TABLE issues ADD COLUMN title TEXT; INSERT INTO issues VALUES (1, 'a')",
        ),
    ];
    let builds = [step(
        1,
        "CREATE TABLE builds (id BIGINT NOT NULL PRIMARY KEY)",
    )];
    must(
        metadata.migrate_module("issues", &issues[..1]).await,
        "the first module",
    );
    must(
        metadata.migrate_module("ci/builds", &builds).await,
        "the same number in another module",
    );
    for result in join_all((0..3).map(|_| metadata.migrate_module("issues", &issues))).await {
        must(result, "several programs at once");
    }
    must(
        metadata.migrate_module("issues", &issues[..1]).await,
        "an older program",
    );
    assert_eq!(
        facts.integer("SELECT count(title) FROM issues", []).await,
        1
    );
    assert_eq!(facts.integer("SELECT count(*) FROM builds", []).await, 0);

    let mut edited = issues.clone();
    edited[1].sql.push(' ');
    let error = refused(
        metadata.migrate_module("issues", &edited).await,
        "an edited step",
    );
    assert_eq!(error, MigrateError::Changed { number: 2 });

    bad_steps_leave_nothing(facts).await;

    let dump = must(metadata.dump().await, "dump");
    let ([first, second], [third]) = (issues, builds);
    let in_order = [
        of("issues", first),
        of("ci/builds", third),
        of("issues", second),
    ];
    assert_eq!(dump.module_migrations(), in_order);
}

async fn bad_steps_leave_nothing(facts: &Facts) {
    let table = "CREATE TABLE labels (id BIGINT NOT NULL PRIMARY KEY)";
    for (bad, why) in [
        (of("issues", step(2, table)), "another text"),
        (of("issues", step(4, table)), "a hole"),
        (
            of("labels", step(1, &format!("{table}; garbage"))),
            "a failing step",
        ),
        (
            of("labels", step(1, "DROP TABLE _devflow_module_migrations")),
            "an internal table",
        ),
        (of("Two words", step(1, table)), "a bad name"),
    ] {
        let error = refused(facts.execute(bad.into_batch()).await, why);
        assert!(
            matches!(error, ExecuteError::BadStatement { .. }),
            "{why}: {error:?}"
        );
        missing(facts, "labels").await;
    }
}

fn of(module: &str, migration: Migration) -> ModuleMigration {
    ModuleMigration {
        module: module.to_owned(),
        migration,
    }
}
