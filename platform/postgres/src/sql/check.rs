//! Refuses SQL that PostgreSQL would run but the replicated SQLite would not.

use storage_node_api::metadata::Value;

use super::Mode;
use super::lexer::{Kind, Token, is_at, is_before, skip};

/// The functions that both databases have.
const FUNCTIONS: &str = "abs coalesce concat concat_ws count dense_rank first_value lag last_value \
    lead length lower ltrim max min ntile nullif octet_length rank replace row_number rtrim sign \
    string_agg substr substring sum trim upper";

/// The keywords that a parenthesis may follow.
const KEYWORDS: &str = "all and as between by case cast check conflict distinct else escape except \
    exists filter from having in intersect is join key like limit materialized not offset on or over \
    returning select set then union unique using values when where";

/// Words that PostgreSQL evaluates like functions, and features that SQLite's rules exclude.
const FORBIDDEN: &[&str] = &[
    "current_date",
    "current_time",
    "current_timestamp",
    "current_user",
    "deferrable",
    "localtime",
    "localtimestamp",
    "user",
];

const INTERNAL_PREFIX: &str = "_devflow_";

/// The internal tables that queries may read.
const MIGRATION_TABLES: &[&str] = &["_devflow_migrations", "_devflow_module_migrations"];

/// Returns whether the statement changes rows.
pub(super) fn writes(tokens: &[Token<'_>]) -> bool {
    let mut tokens = tokens.iter();
    tokens.any(|token| token.is(&["insert", "update", "delete"]))
}

/// Checks one statement.
pub(super) fn statement(tokens: &[Token<'_>], mode: Mode) -> Result<(), String> {
    let verb = tokens.first().ok_or("there is no statement")?;
    let is_allowed = match mode {
        Mode::Query => verb.is(&["select", "with"]) && !writes(tokens),
        _ if verb.is(&["with", "insert", "update", "delete"]) => true,
        Mode::Batch => verb.is(&["select"]),
        Mode::Migration => {
            verb.is(&["create", "alter", "drop"])
                && is_at(tokens, 1, &["table", "index", "unique", "view"])
        }
    };
    if !is_allowed || tokens.len() == 1 {
        return Err(format!("this {} statement is not allowed here", verb.text));
    }
    for (index, token) in tokens.iter().enumerate() {
        let Some(name) = token.name() else { continue };
        let prefix = name.get(..INTERNAL_PREFIX.len());
        let is_internal = prefix.is_some_and(|start| start.eq_ignore_ascii_case(INTERNAL_PREFIX));
        if is_internal && !(mode == Mode::Query && token.is(MIGRATION_TABLES)) {
            return Err(format!("{name} is internal"));
        }
        let creates_table = token.is(&["into"]) && !is_before(tokens, index, 1, &["insert"]);
        if token.is(FORBIDDEN) || creates_table || calls_unknown_function(tokens, index) {
            return Err(format!("{name} is not portable or not deterministic SQL"));
        }
    }
    Ok(())
}

fn calls_unknown_function(tokens: &[Token<'_>], index: usize) -> bool {
    if !is_at(tokens, index + 1, &["("]) {
        return false;
    }
    let is_listed = |list: &str| list.split(' ').any(|word| tokens[index].is(&[word]));
    let before_table = ["into", "table", "references", "view", "exists"];
    let names_table = is_before(tokens, index, 1, &before_table)
        || is_before(tokens, index, 1, &["as"]) && is_before(tokens, index, 3, &["into"])
        || is_before(tokens, index, 1, &["on"]) && is_at(tokens, 1, &["index", "unique"]);
    let after = skip(tokens, index + 1);
    let names_common_table =
        is_at(tokens, after, &["as"]) && is_at(tokens, after + 1, &["(", "materialized", "not"]);
    !(is_listed(FUNCTIONS) || is_listed(KEYWORDS) || names_table || names_common_table)
}

/// Checks that the statement uses exactly the given parameters, and that they can be stored.
pub(super) fn parameters(tokens: &[Token<'_>], params: &[Value]) -> Result<(), String> {
    let number = |token: &Token<'_>| match token.kind {
        Kind::Parameter(number) => Some(number),
        _ => None,
    };
    let mut used: Vec<usize> = tokens.iter().filter_map(number).collect();
    used.sort_unstable();
    used.dedup();
    if !used.iter().copied().eq(1..=params.len()) {
        let (named, given) = (used.len(), params.len());
        return Err(format!(
            "the statement names {named} parameters and is given {given}"
        ));
    }
    values(params)
}

/// Checks that parameters can be stored.
pub(super) fn values(params: &[Value]) -> Result<(), String> {
    let has_nul = |param: &Value| param.as_text().is_some_and(|text| text.contains('\0'));
    match params.iter().position(has_nul) {
        Some(index) => Err(format!("text parameter {} contains a zero byte", index + 1)),
        None => Ok(()),
    }
}
