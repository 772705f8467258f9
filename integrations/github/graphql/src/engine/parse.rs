//! Parsing a query within limits.

use async_graphql_parser::types::ExecutableDocument;

use super::{Error, Result};
use crate::limits::{DEPTH, QUERY_BYTES};

pub(super) fn parse(query: &str) -> Result<ExecutableDocument> {
    if query.len() > QUERY_BYTES {
        let limit = QUERY_BYTES >> 10;
        return Err(Error::invalid(format!(
            "The query is longer than {limit} KiB. Pass long values as variables."
        )));
    }
    check_nesting(query.as_bytes())?;
    async_graphql_parser::parse_query(query).map_err(|error| {
        // The parser quotes the faulty line before it states the reason.
        let text = error.to_string();
        let reason = text
            .lines()
            .last()
            .unwrap_or_default()
            .trim_start_matches([' ', '=']);
        Error {
            position: error.positions().next(),
            ..Error::invalid(format!("Parse error: {reason}"))
        }
    })
}

pub(super) fn too_deep() -> Error {
    Error::invalid(format!("The query is nested deeper than {DEPTH} levels."))
}

/// Limits the nesting of brackets, because the parser recurses on them.
fn check_nesting(mut text: &[u8]) -> Result<()> {
    let mut depth = 0_usize;
    while let [byte, rest @ ..] = text {
        text = match byte {
            b'"' => skip_string(rest)
                .ok_or_else(|| Error::invalid("Parse error: a string is not closed"))?,
            b'#' => &rest[rest.iter().take_while(|it| !b"\r\n".contains(it)).count()..],
            _ => rest,
        };
        match byte {
            b'{' | b'[' | b'(' if depth == DEPTH => return Err(too_deep()),
            b'{' | b'[' | b'(' => depth += 1,
            b'}' | b']' | b')' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    Ok(())
}

/// Returns what follows a string, given what follows its first quote.
fn skip_string(text: &[u8]) -> Option<&[u8]> {
    let block = text.strip_prefix(b"\"\"");
    let mut text = block.unwrap_or(text);
    loop {
        text = match (block.is_some(), text) {
            (true, [b'"', b'"', b'"', rest @ ..]) | (false, [b'"', rest @ ..]) => {
                return Some(rest);
            }
            (true, [b'\\', b'"', b'"', b'"', rest @ ..]) | (false, [b'\\', _, rest @ ..]) => rest,
            (_, [_, rest @ ..]) => rest,
            (_, []) => return None,
        };
    }
}
