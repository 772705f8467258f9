//! SQL conditions for text searches.

use std::collections::BTreeSet;

use platform_db::{Statement, Value};

use crate::limits::{SEARCH, SEARCH_FOLDED_LETTERS};

/// Returns the condition that `column` contains `text` in any letter case.
pub(crate) fn contains(column: &str, text: &str) -> Statement {
    let letters = text.chars().filter(|c| !c.is_control()).take(SEARCH);
    let text = letters.collect::<String>().to_lowercase();
    let escaped = text
        .replace('!', "!!")
        .replace('%', "!%")
        .replace('_', "!_");
    let mut params = vec![Value::from(format!("%{escaped}%"))];
    // Key columns are stored in lower case.
    let mut folded = match column.ends_with(".name_key") {
        true => column.to_owned(),
        false => format!("lower({column})"),
    };
    // SQLite's `lower` knows only ASCII, so the text's other letters are folded one by one.
    let others: BTreeSet<char> = text.chars().filter(|c| !c.is_ascii()).collect();
    let pairs = others.into_iter().filter_map(|lower| {
        let upper = lower.to_uppercase().to_string();
        (upper != lower.to_string()).then(|| [upper, lower.to_string()])
    });
    for pair in pairs.take(SEARCH_FOLDED_LETTERS) {
        params.extend(pair.map(Value::from));
        folded = format!(
            "replace({folded}, ${}, ${})",
            params.len() - 1,
            params.len()
        );
    }
    Statement::new(format!("{folded} LIKE $1 ESCAPE '!'"), params)
}
