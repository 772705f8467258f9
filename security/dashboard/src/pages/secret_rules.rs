//! The fields of the settings page for custom secret patterns and allowed paths.

use frontend_core::api::ApiError;
use frontend_ui::form::Field;
use maud::html;
use review_findings::Settings;
use scan_core::SecretPattern;
use serde_json::{Map, Value, json};

use super::settings::{EMPTY_LIST, Input};
use crate::context::Result;

const PATTERNS: &str = "secret_patterns";
const PATHS: &str = "secret_allowed_paths";

/// Returns the changes that the submitted fields make.
pub(super) fn changes(input: &Input) -> Result<Map<String, Value>> {
    let mut changes = Map::new();
    for name in [PATTERNS, PATHS] {
        let Some(text) = input.get(name).map(|it| it.trim_start_matches('\u{feff}')) else {
            continue;
        };
        let lines = text.lines().map(str::trim).zip(1..);
        let items = lines
            .filter(|it| !["", EMPTY_LIST].contains(&it.0))
            .map(|(line, number)| match name {
                PATHS => Ok(json!(line)),
                _ => SecretPattern::parse(line)
                    .map(|it| json!(it))
                    .map_err(|cause| {
                        ApiError::invalid(format!("invalid field `{name}`: line {number}: {cause}"))
                    }),
            });
        let items = items.collect::<Result<Vec<_>>>()?;
        changes.insert(
            name.to_owned(),
            json!((!text.trim().is_empty()).then_some(items)),
        );
    }
    Ok(changes)
}

/// Returns the fields, with the submitted text or else the holder's own settings.
pub(super) fn fields((own, inherited): &(Settings, Settings), input: &Input) -> [Field; 2] {
    let area = |name: &str, label: &str, stored: String| {
        Field::textarea(name, label)
            .monospace()
            .rows(4)
            .value(input.get(name).unwrap_or(&stored))
    };
    let patterns = Vec::from_iter(
        own.secret_patterns
            .iter()
            .flatten()
            .map(ToString::to_string),
    );
    let paths = match own.secret_allowed_paths.as_deref() {
        Some([]) => EMPTY_LIST.to_owned(),
        paths => paths.unwrap_or_default().join("\n"),
    };
    let names = Vec::from_iter(
        inherited
            .secret_patterns
            .iter()
            .flatten()
            .map(|it| &*it.name),
    );
    let default = inherited
        .secret_allowed_paths
        .as_deref()
        .unwrap_or_default();
    [
        area(PATTERNS, "Custom secret patterns", patterns.join("\n")).hint(html! {
            "A name, an optional severity and a regular expression on each line, such as "
            code { "Shop token [critical] = shop_[0-9a-f]{32}" } ". A change searches the history again."
            @if !names.is_empty() { " The owner's patterns apply too: " (names.join(", ")) "." }
        }),
        area(PATHS, "Paths that may contain secrets", paths).hint(html! {
            "These files are not searched for secrets. Enter one glob on each line, such as "
            code { "tests/keys/" } " or " code { "*.sample" } ", or " code { (EMPTY_LIST) } " for no list. "
            "An empty field inherits: " @if default.is_empty() { "no list" } @else { (default.join(", ")) } "."
        }),
    ]
}
