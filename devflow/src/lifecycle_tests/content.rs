//! Finds the tables that may hold a copy of git content and are not classified in `content.toml`, and runs the
//! modules' steps of a purge on its samples.

use std::collections::{BTreeMap, BTreeSet};

use frontend_core::content_purge::PurgedContent;
use platform_db::{Value, sql};
use platform_jobs::Progress;
use platform_testkit::TestForge;
use platform_testkit::forge::Builder;
use serde::Deserialize;

use super::script::Interpreter;
use super::site::Site;
use super::table::read;
use super::{assert_none, columns, on_postgres};

/// Tables, by what happens to them or by the reason why nothing needs to.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ContentFile {
    /// Each has the name of a `table`, and the values of some columns.
    samples: Vec<BTreeMap<String, String>>,
    purged: BTreeMap<String, String>,
    harmless: BTreeMap<String, String>,
    out_of_reach: BTreeMap<String, String>,
}

/// Returns whether a column ties its rows to a repository's content.
fn leads_to_content(name: &str) -> bool {
    const NAMES: [&str; 7] = [
        "repository_id",
        "issue_id",
        "run_id",
        "check_run_id",
        "job_id",
        "payload",
        "oid",
    ];
    NAMES.contains(&name)
        || name
            .split('_')
            .any(|word| ["commit", "sha", "head"].contains(&word))
}

fn check(schema: &BTreeSet<String>) -> Vec<String> {
    let file: ContentFile = read("content.toml");
    let groups = [&file.purged, &file.harmless, &file.out_of_reach];
    let lists = groups.into_iter().flat_map(BTreeMap::values);
    let classified = lists.flat_map(|it| it.split_whitespace());
    let sampled = file.samples.iter().map(|it| it["table"].as_str());
    let classified = BTreeSet::from_iter(classified.chain(sampled));
    let columns = schema.iter().filter_map(|it| it.split_once('.'));
    let tables = BTreeSet::from_iter(columns.filter(|it| leads_to_content(it.1)).map(|it| it.0));
    let missing = tables.difference(&classified);
    let missing = missing.map(|it| format!("{it} may hold git content: add it to content.toml"));
    let stale = classified.difference(&tables);
    missing
        .chain(stale.map(|it| format!("{it} needs no entry in content.toml")))
        .collect()
}

#[tokio::test]
async fn every_table_that_may_hold_git_content_is_classified() {
    let site = Box::pin(Site::start(TestForge::builder())).await;
    let mut schema = columns::of_forge(&site.forge);
    assert_none(check(&schema));

    schema.extend(columns::declared_in(
        "CREATE TABLE excerpts (base_sha TEXT, body TEXT); CREATE TABLE themes (name TEXT)",
    ));
    assert_eq!(
        check(&schema),
        ["excerpts may hold git content: add it to content.toml"]
    );
}

/// Returns the `INSERT` of a sample, whose placeholders are still to be replaced.
fn insert(sample: &BTreeMap<String, String>, types: &BTreeMap<String, String>) -> String {
    let (table, mut names, mut values) = (&sample["table"], Vec::new(), Vec::new());
    for (column, kind) in types {
        let Some(name) = column.strip_prefix(&format!("{table}.")) else {
            continue;
        };
        names.push(name);
        values.push(match sample.get(name) {
            Some(value) => value.as_str(),
            None if name == "repository_id" => "$repository",
            None if kind == "text" => "'$number'",
            None => "$number",
        });
    }
    assert!(
        sample
            .keys()
            .all(|it| it == "table" || names.contains(&it.as_str())),
        "{sample:?}"
    );
    format!(
        "INSERT INTO {table} ({}) VALUES ({})",
        names.join(", "),
        values.join(", ")
    )
}

/// Counts the values of each column that have a text.
async fn columns_with(forge: &TestForge, text: &str) -> BTreeMap<String, usize> {
    let (mut dump, mut found) = (forge.storage.dump().await.unwrap(), BTreeMap::new());
    while let Some(page) = dump.next().await.unwrap() {
        for (name, value) in page
            .rows
            .iter()
            .flat_map(|row| page.columns.iter().zip(row))
        {
            if matches!(value, Value::Text(value) if value.contains(text)) {
                *found.entry(format!("{}.{name}", page.table)).or_default() += 1;
            }
        }
    }
    found
}

async fn check_samples(builder: Builder) {
    let mut interpreter = Interpreter::new(Box::pin(Site::start(builder)).await);
    let script = "root POST user/repos {\"name\":\"app\"} => 201 as id=/id";
    interpreter.run(script).await.unwrap();
    let (key, site) = (interpreter.expand("$id"), &interpreter.site);
    site.settle().await;
    let (forge, types) = (&site.forge.forge, columns::types_of_forge(&site.forge));
    let (purged, other) = ("a".repeat(40), "b".repeat(40));
    for sample in read::<ContentFile>("content.toml").samples {
        let mut rows = vec![
            ("101", key.as_str(), &purged, "purged-copy"),
            ("102", key.as_str(), &other, "kept-copy"),
        ];
        // All repositories share the queue, and an unrelated one may have the same commit.
        if sample["table"] == "jobs" {
            rows.push(("103", "7777777", &purged, "foreign-copy"));
        }
        for (number, key, commit, copy) in rows {
            let text = insert(&sample, &types)
                .replace("$number", number)
                .replace("$repository", key);
            let bytes = vec![u8::from_str_radix(&commit[..2], 16).unwrap(); 20];
            let text = text.replace("$bytes", &format!("{bytes:?}"));
            let text = text.replace("$commit", commit).replace("$copy", copy);
            forge.db.execute(sql!(&text)).await.expect(&text);
        }
    }
    let kept = columns_with(&site.forge, "kept-copy").await;
    assert_eq!(columns_with(&site.forge, "purged-copy").await, kept);
    let foreign = columns_with(&site.forge, "foreign-copy").await;
    assert!(!foreign.is_empty());

    let repository = forge
        .repositories
        .by_key(domain::RepositoryKey(key.parse().unwrap()));
    let content = PurgedContent {
        repository: repository.await.unwrap().unwrap(),
        commits: [purged.parse().unwrap()].into(),
        blobs: [].into(),
    };
    // The second round repeats each step, as a job may.
    for is_first in [true, false] {
        let mut holders = Vec::new();
        for step in site.content_steps.get().unwrap() {
            holders.extend(step.holders(&content).await.unwrap());
            assert_eq!(step.release(&content).await.unwrap(), Progress::Done);
            assert_eq!(step.remove(&content).await.unwrap(), Progress::Done);
            step.evict(&content.repository).await.unwrap();
        }
        assert_eq!(holders.is_empty(), !is_first, "{holders:?}");
        assert_eq!(
            columns_with(&site.forge, "purged-copy").await,
            BTreeMap::new()
        );
        assert_eq!(columns_with(&site.forge, "kept-copy").await, kept);
        assert_eq!(columns_with(&site.forge, "foreign-copy").await, foreign);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purge_removes_the_copies_of_its_commits_and_no_others() {
    Box::pin(check_samples(TestForge::builder())).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: needs PostgreSQL"]
async fn a_purge_removes_the_same_copies_on_postgres() {
    if let Some(server) = platform_postgres::testing::TestServer::shared() {
        Box::pin(check_samples(
            on_postgres(&server.url(&server.create_database(""))).await,
        ))
        .await;
    }
}
