//! Tests of definitions and identifiers.

#![expect(clippy::unwrap_used, reason = "a test may fail by panicking")]

mod bad_input;
mod fuzz;
mod identifiers;
mod languages;

/// Lists the definitions of a file as `kind Container.name`.
fn listed(path: &str, text: &str) -> String {
    let describe = |it: search_symbols::Definition| match it.container {
        Some(container) => format!("{} {container}.{}", it.kind.as_str(), it.name),
        None => format!("{} {}", it.kind.as_str(), it.name),
    };
    let found = search_symbols::definitions(path, text);
    found
        .into_iter()
        .map(describe)
        .collect::<Vec<_>>()
        .join(", ")
}
