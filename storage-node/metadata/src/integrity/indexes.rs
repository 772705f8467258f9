//! The definitions of a table's indexes, as SQL that selects their entries.

use rusqlite::Connection;

use crate::sql::schema::quote;

/// The column number of an expression in `PRAGMA index_xinfo`.
const EXPRESSION: i64 = -2;

/// One value of an index entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Term {
    pub(super) sql: String,
    pub(super) is_descending: bool,
}

/// An index whose entries are ordered by their bytes.
#[derive(Debug)]
pub(super) struct Index {
    pub(super) name: String,
    pub(super) is_unique: bool,
    /// The declared terms, and then the row id.
    pub(super) terms: Vec<Term>,
    /// The condition of a partial index.
    pub(super) condition: Option<String>,
}

impl Index {
    /// Returns the query that reads the entries in their stored order.
    pub(super) fn scan(&self, table: &str) -> String {
        let terms = Vec::from_iter(self.terms.iter().map(|term| term.sql.as_str())).join(", ");
        let (table, name) = (quote(table), quote(&self.name));
        match &self.condition {
            Some(condition) => {
                format!("SELECT {terms} FROM {table} INDEXED BY {name} WHERE {condition}")
            }
            None => format!("SELECT {terms} FROM {table} INDEXED BY {name}"),
        }
    }
}

/// Returns the indexes of a table, or `None` if one has a collation or a text that is not understood.
pub(super) fn of_table(
    connection: &Connection,
    table: &str,
) -> Result<Option<Vec<Index>>, rusqlite::Error> {
    let select = "SELECT l.name, l.\"unique\", s.sql FROM pragma_index_list(?1) l \
         LEFT JOIN sqlite_schema s ON s.name = l.name AND s.type = 'index'";
    let listed: Vec<(String, bool, Option<String>)> = connection
        .prepare_cached(select)?
        .query_map([table], |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?)))?
        .collect::<Result<_, _>>()?;
    let mut indexes = Vec::new();
    for (name, is_unique, sql) in listed {
        // The index of a constraint has no text, and only columns.
        let (texts, condition) = sql.as_deref().map(split).unwrap_or_default();
        let Some(terms) = terms(connection, &name, &texts)? else {
            return Ok(None);
        };
        indexes.push(Index {
            name,
            is_unique,
            terms,
            condition: condition.map(str::to_owned),
        });
    }
    Ok(Some(indexes))
}

fn terms(
    connection: &Connection,
    index: &str,
    texts: &[&str],
) -> Result<Option<Vec<Term>>, rusqlite::Error> {
    let select = "SELECT cid, name, \"desc\", coll FROM pragma_index_xinfo(?1) ORDER BY seqno";
    let columns: Vec<(i64, Option<String>, bool, String)> = connection
        .prepare_cached(select)?
        .query_map([index], |row| {
            Ok((row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?))
        })?
        .collect::<Result<_, _>>()?;
    let mut terms = Vec::new();
    for (position, (number, name, is_descending, collation)) in columns.into_iter().enumerate() {
        let sql = match (number, name, texts.get(position)) {
            _ if collation != "BINARY" => return Ok(None),
            (EXPRESSION, _, None) => return Ok(None),
            (EXPRESSION, _, Some(text)) => without_direction(text).to_owned(),
            (_, Some(name), _) => quote(&name),
            (_, None, _) => "rowid".to_owned(),
        };
        terms.push(Term { sql, is_descending });
    }
    Ok(Some(terms))
}

/// Splits a `CREATE INDEX` statement into the texts of its terms and its condition.
fn split(sql: &str) -> (Vec<&str>, Option<&str>) {
    let (mut terms, mut start, mut depth, mut open_quote) = (Vec::new(), 0, 0, None);
    for (at, character) in sql.char_indices() {
        match (open_quote, character, depth) {
            (Some(open), _, _) if open == character => open_quote = None,
            (Some(_), _, _) => {}
            (None, '\'' | '"', _) => open_quote = Some(character),
            (None, '(', 0) => (start, depth) = (at + 1, 1),
            (None, '(', _) => depth += 1,
            (None, ',', 1) => {
                terms.push(sql[start..at].trim());
                start = at + 1;
            }
            (None, ')', 1) => {
                terms.push(sql[start..at].trim());
                return (terms, sql[at + 1..].trim_start().get("WHERE".len()..));
            }
            (None, ')', _) => depth -= 1,
            _ => {}
        }
    }
    (terms, None)
}

fn without_direction(term: &str) -> &str {
    let is_direction = |word: &str| {
        ["ASC", "DESC"]
            .iter()
            .any(|it| it.eq_ignore_ascii_case(word))
    };
    match term.rsplit_once(char::is_whitespace) {
        Some((expression, word)) if is_direction(word) => expression,
        _ => term,
    }
}
