//! Settings that take one of several words, in any letter case.

use anyhow::anyhow;
use figment::error::Kind;
use figment::providers::Serialized;
use figment::value::{Dict, Value};
use figment::{Figment, Profile};

use super::Config;

/// Extracts the configuration. Only a refusal reveals that a setting is a choice and what its words are, so
/// each refused word that differs from one of them only in case is replaced, and all other text stays as it is.
pub(super) fn extract(mut figment: Figment) -> anyhow::Result<Config> {
    loop {
        // The lossy extraction reads numbers and booleans (`yes`, `on`, `1`) from text.
        let error = match figment.extract_lossy() {
            Ok(config) => return Ok(config),
            Err(error) => error,
        };
        let settings: Value = figment.extract()?;
        let corrected = match &error.kind {
            Kind::UnknownVariant(given, words) => words
                .iter()
                .find(|word| **word != given.as_str() && word.eq_ignore_ascii_case(given))
                .and_then(|word| correct(&settings, &error.path, given, word)),
            _ => None,
        };
        figment = figment.merge(Serialized::defaults(
            corrected.ok_or_else(|| describe(&error))?,
        ));
    }
}

/// Describes an error on one line, with the key as its source spells it.
fn describe(error: &figment::Error) -> anyhow::Error {
    let kind = &error.kind;
    match error.origins() {
        _ if error.path.is_empty() => anyhow!("{kind}"),
        [origin] => {
            let key = origin.metadata.interpolate(&Profile::Default, &error.path);
            anyhow!("{kind} for key {key:?} in {}", origin.metadata.name)
        }
        _ => anyhow!("{kind} for key {:?}", error.path.join(".")),
    }
}

/// Returns the part of `value` that replaces the text `given` at a path with `word`.
fn correct(value: &Value, path: &[String], given: &str, word: &str) -> Option<Value> {
    if let (Value::Dict(_, table), [key, rest @ ..]) = (value, path) {
        let inner = correct(table.get(key)?, rest, given, word)?;
        return Some(Dict::from([(key.clone(), inner)]).into());
    }
    // A list is merged as a whole.
    let mut corrected = value.clone();
    let mut target = &mut corrected;
    for key in path {
        target = match target {
            Value::Dict(_, table) => table.get_mut(key)?,
            Value::Array(_, items) => items.get_mut(key.parse::<usize>().ok()?)?,
            _ => return None,
        };
    }
    let former = std::mem::replace(target, word.into());
    (former.as_str() == Some(given)).then_some(corrected)
}
