//! Finds the database columns that may store a user or a team and are not classified.
//!
//! A column needs a classification unless its name is known to hold something else, so an unusual
//! name fails too. The stored values are also searched for real ids, which finds them in JSON, in
//! lists and under harmless names.

use std::collections::{BTreeMap, BTreeSet};

use platform_db::sql;
use platform_testkit::TestForge;
use serde::Deserialize;
use storage_node_api::metadata::Value;

use super::table::{Table, read};

/// Real ids are random. Smaller ones belong to built-in accounts, and could be any number.
const SMALLEST_RANDOM_ID: i64 = 1 << 32;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ColumnFile {
    plain_names: String,
    /// Columns, by the reason for which they grant nothing.
    grants_nothing: BTreeMap<String, String>,
}

pub(super) struct Classification {
    /// Names of columns that hold no user or team, in any table.
    plain_names: BTreeSet<String>,
    /// Each `table.column` that belongs to a grant, or grants nothing.
    classified: BTreeSet<String>,
}

/// Returns each `table.column` that some SQL creates.
pub(super) fn declared_in(migration: &str) -> Vec<String> {
    let columns = with_types(migration).into_iter();
    columns.map(|(column, _)| column).collect()
}

/// Like [`declared_in`], with each column's type in lower case.
pub(super) fn with_types(migration: &str) -> Vec<(String, String)> {
    const TYPES: [&str; 4] = ["bigint", "integer", "text", "bytea"];
    let code: Vec<_> = migration
        .lines()
        .filter_map(|line| line.split("--").next())
        .collect();
    let code = code.join(" ").to_lowercase();
    let words = code.split(|it: char| !it.is_alphanumeric() && it != '_');
    let words: Vec<_> = words.filter(|word| !word.is_empty()).collect();
    let (mut table, mut columns) = ("", Vec::new());
    for pair in words.windows(2) {
        if pair[0] == "table" {
            table = pair[1];
        } else if TYPES.contains(&pair[1]) && pair[0] != "as" {
            columns.push((format!("{table}.{}", pair[0]), pair[1].to_owned()));
        }
    }
    columns
}

/// Returns the columns of all migrations that a forge has applied.
pub(super) fn of_forge(forge: &TestForge) -> BTreeSet<String> {
    types_of_forge(forge).into_keys().collect()
}

/// Like [`of_forge`], with each column's type.
pub(super) fn types_of_forge(forge: &TestForge) -> BTreeMap<String, String> {
    let mut migrations = domain::migrations();
    for schema in forge.frontend().schemas() {
        migrations.extend(schema.numbered());
    }
    migrations
        .iter()
        .flat_map(|it| with_types(&it.sql))
        .collect()
}

fn contains_id(value: &Value, ids: &BTreeSet<i64>) -> bool {
    match value {
        Value::Integer(number) => ids.contains(number),
        Value::Text(text) => text
            .split(|it: char| !it.is_ascii_digit())
            .any(|digits| digits.parse().is_ok_and(|it: i64| ids.contains(&it))),
        _ => false,
    }
}

impl Classification {
    pub(super) fn load(table: &Table) -> Self {
        let file: ColumnFile = read("columns.toml");
        let of_grants = table.grants.iter().flat_map(|it| &it.columns);
        let lists = of_grants.chain(file.grants_nothing.values());
        Self {
            plain_names: file
                .plain_names
                .split_whitespace()
                .map(String::from)
                .collect(),
            classified: lists
                .flat_map(|it| it.split_whitespace())
                .map(String::from)
                .collect(),
        }
    }

    fn is_plain(&self, column: &str) -> bool {
        let (_, name) = column.split_once('.').unwrap();
        self.plain_names
            .iter()
            .any(|plain| match plain.split_once('*') {
                Some((start, end)) => name.starts_with(start) && name.ends_with(end),
                None => name == plain,
            })
    }

    /// Describes the columns that lack a classification, and the classifications that lack a column.
    pub(super) fn check_schema(&self, schema: &BTreeSet<String>) -> Vec<String> {
        let missing = schema
            .difference(&self.classified)
            .filter(|it| !self.is_plain(it));
        let stale = self.classified.difference(schema);
        missing
            .map(|it| {
                format!("{it} may store a user or team: add it to a grant or to columns.toml")
            })
            .chain(stale.map(|it| format!("{it} is classified but does not exist")))
            .collect()
    }

    /// Describes the unclassified columns in which the id of an account or a team is stored.
    pub(super) async fn check_values(&self, forge: &TestForge) -> BTreeSet<String> {
        let query = sql!("SELECT id FROM users UNION ALL SELECT id FROM teams");
        let ids: Vec<i64> = forge.forge.db.fetch_all(query).await.unwrap();
        let ids = ids
            .into_iter()
            .filter(|id| *id >= SMALLEST_RANDOM_ID)
            .collect();
        let (schema, mut faults) = (of_forge(forge), BTreeSet::new());
        let mut dump = forge.storage.dump().await.unwrap();
        while let Some(page) = dump.next().await.unwrap() {
            for (index, name) in page.columns.iter().enumerate() {
                let column = format!("{}.{name}", page.table);
                if !schema.contains(&column) {
                    faults.insert(format!("{column} was not found in the migrations"));
                } else if !self.classified.contains(&column)
                    && page.rows.iter().any(|row| contains_id(&row[index], &ids))
                {
                    faults.insert(format!(
                        "{column} stores a user or team and is not classified"
                    ));
                }
            }
        }
        faults
    }
}
