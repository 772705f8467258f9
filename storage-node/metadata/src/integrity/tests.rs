use rusqlite::{Connection, MAIN_DB};

use super::compare::indexes_match;
use super::{SOUND, check, check_by_lookups, indexes};
use crate::store::open_image;

/// Each kind of index that a migration can create.
const TABLES: &str = "
PRAGMA page_size = 512;
CREATE TABLE t (id BIGINT NOT NULL PRIMARY KEY, name TEXT UNIQUE, n BIGINT, data BLOB);
CREATE INDEX t_descending ON t (n DESC, name);
CREATE INDEX t_partial ON t (n, id) WHERE n IS NOT NULL;
CREATE INDEX t_expression ON t (replace(name, ',', ')'), coalesce(n, id) DESC);
CREATE UNIQUE INDEX t_data ON t (data, n);
CREATE TABLE plain (id INTEGER PRIMARY KEY, n BIGINT);
WITH RECURSIVE numbers (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM numbers WHERE i < 40)
INSERT INTO t SELECT i * 7919 % 101 - 50, CASE WHEN i % 9 > 0 THEN 'name, ' || i END,
    nullif(i % 5 - 2, 0), CASE WHEN i % 4 > 0 THEN zeroblob(i % 23) END FROM numbers;
ALTER TABLE t ADD COLUMN added TEXT NOT NULL DEFAULT 'default';
CREATE INDEX t_added ON t (added);
";

fn filled() -> Connection {
    let connection = open_image(None).unwrap();
    connection.execute_batch(TABLES).unwrap();
    connection
}

fn image(connection: &Connection) -> Vec<u8> {
    connection.serialize(MAIN_DB).unwrap().to_vec()
}

#[test]
fn a_sound_database_is_cleared_without_lookups() {
    let connection = filled();
    assert_eq!(check(&connection).unwrap(), SOUND);
    for table in ["t", "plain"] {
        assert!(indexes_match(&connection, table).unwrap(), "{table}");
    }
    let indexes = indexes::of_table(&connection, "t").unwrap().unwrap();
    assert_eq!(indexes.len(), 7);
    for index in indexes {
        let explain = format!("EXPLAIN QUERY PLAN {}", index.scan("t"));
        let plan: String = (connection.query_row(&explain, [], |row| row.get(3))).unwrap();
        assert!(
            plan.contains(&format!("COVERING INDEX {}", index.name)),
            "{plan}"
        );
    }
}

#[test]
fn an_index_with_another_collation_is_left_to_sqlite() {
    let connection = filled();
    let create = "CREATE INDEX t_folded ON t (name COLLATE NOCASE)";
    connection.execute_batch(create).unwrap();
    assert!(!indexes_match(&connection, "t").unwrap());
    assert_eq!(check(&connection).unwrap(), SOUND);
}

#[test]
fn an_index_that_breaks_its_declaration_is_found() {
    for (old, new) in [
        ("(n DESC, name)", "(n, name)"),
        ("INDEX t_added", "UNIQUE INDEX t_added"),
        ("n IS NOT NULL", "id IS NOT NULL"),
        ("coalesce(n, id)", "coalesce(n, 0)"),
    ] {
        let connection = filled();
        let redeclare = format!(
            "PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = replace(sql, '{old}', '{new}')"
        );
        connection.execute_batch(&redeclare).unwrap();
        let damaged = open_image(Some(&image(&connection))).unwrap();
        assert_ne!(check(&damaged).unwrap(), SOUND, "{new}");
    }
}

#[test]
fn every_flipped_bit_that_lookups_find_is_found() {
    let good = image(&filled());
    let is_sound = |verdict: Result<String, rusqlite::Error>| verdict.is_ok_and(|it| it == SOUND);
    let mut missed_by_quick_check = 0;
    for at in (512..good.len()).step_by(13) {
        let mut bad = good.clone();
        bad[at] ^= 1 << (at % 8);
        let damaged = open_image(Some(&bad)).unwrap();
        let expected = is_sound(check_by_lookups(&damaged));
        assert_eq!(is_sound(check(&damaged)), expected, "byte {at}");
        let quick = super::first_line(&damaged, "PRAGMA quick_check(1)");
        missed_by_quick_check += usize::from(is_sound(quick) && !expected);
    }
    assert!(missed_by_quick_check > 50, "{missed_by_quick_check}");
}
