//! SPDX licence expressions and policies.

use spdx::{Expression, ParseMode};

/// The longest expression that is read.
const EXPRESSION_BYTES: usize = 300;

/// Returns the SPDX expression for a licence as packages write it, such as `MIT/Apache-2.0` or `GPL-2.0+`.
pub fn normalize_license(text: &str) -> Option<String> {
    let text = text.trim();
    if !text.is_ascii() || text.len() > EXPRESSION_BYTES {
        return None;
    }
    let text = Expression::canonicalize(text)
        .ok()?
        .unwrap_or_else(|| text.to_owned());
    Expression::parse_mode(&text, ParseMode::LAX)
        .is_ok()
        .then_some(text)
}

/// Returns whether the expression offers a choice of licences that are all allowed and not denied. An empty
/// `allowed` allows all. The `-only` and `-or-later` forms of a licence count as the same.
pub fn is_license_permitted(expression: &str, allowed: &[String], denied: &[String]) -> bool {
    let stem = |id: &str| {
        id.to_ascii_lowercase()
            .replace("-only", "")
            .replace("-or-later", "")
            .replace('+', "")
    };
    let has = |list: &[String], id: &str| list.iter().any(|entry| stem(entry) == stem(id));
    Expression::parse_mode(expression, ParseMode::LAX).is_ok_and(|expression| {
        expression.evaluate(|term| {
            // An entry with an exception overrides one for the licence alone.
            let forms = [term.to_string(), term.license.to_string()];
            let listed = forms
                .iter()
                .find(|form| has(denied, form) || has(allowed, form));
            listed.map_or(allowed.is_empty(), |form| !has(denied, form))
        })
    })
}
