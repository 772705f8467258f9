//! Comparing a table with its indexes, reading each once.

use rusqlite::Connection;
use rusqlite::types::ValueRef;

use super::indexes::{self, Index, Term};
use crate::sql::schema::quote;

/// Returns whether each index of a table holds exactly the entries of its rows, in order. `false`
/// also stands for an index that cannot be compared.
pub(super) fn indexes_match(connection: &Connection, table: &str) -> Result<bool, rusqlite::Error> {
    let Some(indexes) = indexes::of_table(connection, table)? else {
        return Ok(false);
    };
    if indexes.is_empty() {
        return Ok(true);
    }
    for (index, expected) in indexes.iter().zip(sum_rows(connection, table, &indexes)?) {
        if sum_entries(connection, table, index)? != Some(expected) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns for each index the sum of the entries that the table's rows should have in it.
fn sum_rows(
    connection: &Connection,
    table: &str,
    indexes: &[Index],
) -> Result<Vec<u128>, rusqlite::Error> {
    // Indexes share most of their terms, and each is read once per row.
    let mut terms: Vec<Term> = Vec::new();
    let mut position = |term: Term| {
        let known = terms.iter().position(|it| *it == term);
        known.unwrap_or_else(|| {
            terms.push(term);
            terms.len() - 1
        })
    };
    let mut layouts = Vec::new();
    for index in indexes {
        let columns = Vec::from_iter(index.terms.iter().cloned().map(&mut position));
        let condition = index.condition.as_ref().map(|condition| Term {
            sql: format!("CASE WHEN {condition} THEN 1 END"),
            is_descending: false,
        });
        layouts.push((columns, condition.map(&mut position)));
    }
    let columns = Vec::from_iter(terms.iter().map(|term| term.sql.as_str())).join(", ");
    let select = format!("SELECT {columns} FROM {} NOT INDEXED", quote(table));
    let mut statement = connection.prepare(&select)?;
    let mut rows = statement.query([])?;
    let (mut values, mut entry) = (vec![Vec::new(); terms.len()], Vec::new());
    let mut sums = vec![0_u128; indexes.len()];
    while let Some(row) = rows.next()? {
        for (column, (value, term)) in values.iter_mut().zip(&terms).enumerate() {
            value.clear();
            encode(value, row.get_ref(column)?, term.is_descending);
        }
        for (sum, (columns, condition)) in sums.iter_mut().zip(&layouts) {
            if condition.is_some_and(|column| values[column][0] == NULL) {
                continue;
            }
            entry.clear();
            for column in columns {
                entry.extend_from_slice(&values[*column]);
            }
            *sum = sum.wrapping_add(hash(&entry));
        }
    }
    Ok(sums)
}

/// Returns the sum of an index's entries, or `None` if they are out of order or not unique.
fn sum_entries(
    connection: &Connection,
    table: &str,
    index: &Index,
) -> Result<Option<u128>, rusqlite::Error> {
    let mut statement = connection.prepare(&index.scan(table))?;
    let mut rows = statement.query([])?;
    let (mut sum, mut entry, mut previous) = (0_u128, Vec::new(), Vec::new());
    while let Some(row) = rows.next()? {
        entry.clear();
        let (mut key_bytes, mut has_null) = (0, false);
        for (column, term) in index.terms.iter().enumerate() {
            let value = row.get_ref(column)?;
            key_bytes = entry.len();
            has_null |= matches!(value, ValueRef::Null);
            encode(&mut entry, value, term.is_descending);
        }
        let is_duplicate =
            index.is_unique && !has_null && previous.starts_with(&entry[..key_bytes]);
        if is_duplicate || entry <= previous {
            return Ok(None);
        }
        sum = sum.wrapping_add(hash(&entry));
        std::mem::swap(&mut entry, &mut previous);
    }
    Ok(Some(sum))
}

const NULL: u8 = 0;

/// Appends a value so that entries compare as bytes as they do in SQLite, and none is the start of
/// another. Floating-point numbers, which no table holds, are told apart but not ordered.
fn encode(bytes: &mut Vec<u8>, value: ValueRef<'_>, is_descending: bool) {
    let start = bytes.len();
    match value {
        ValueRef::Null => bytes.push(NULL),
        ValueRef::Integer(integer) => {
            bytes.push(1);
            bytes.extend_from_slice(&(integer ^ i64::MIN).to_be_bytes());
        }
        ValueRef::Real(real) => {
            bytes.push(2);
            bytes.extend_from_slice(&real.to_be_bytes());
        }
        ValueRef::Text(text) => encode_string(bytes, 3, text),
        ValueRef::Blob(blob) => encode_string(bytes, 4, blob),
    }
    if is_descending {
        for byte in &mut bytes[start..] {
            *byte = !*byte;
        }
    }
}

/// Appends a string that ends with two zeros. A zero within it is followed by a one.
fn encode_string(bytes: &mut Vec<u8>, tag: u8, string: &[u8]) {
    bytes.push(tag);
    if string.contains(&0) {
        for &byte in string {
            bytes.push(byte);
            bytes.extend((byte == 0).then_some(1_u8));
        }
    } else {
        bytes.extend_from_slice(string);
    }
    bytes.extend_from_slice(&[0, 0]);
}

fn hash(entry: &[u8]) -> u128 {
    let mut start = [0; 16];
    start.copy_from_slice(&blake3::hash(entry).as_bytes()[..16]);
    u128::from_le_bytes(start)
}
