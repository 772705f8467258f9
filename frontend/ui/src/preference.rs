//! Choices of a view that a query parameter makes and a cookie remembers.

use std::sync::OnceLock;

use http::HeaderMap;

use crate::cookies;
use crate::visitor::Visitor;

const COOKIE_SECONDS: u32 = 365 * 24 * 3600;

/// A choice that is off until the visitor makes it.
#[derive(Clone, Copy, Debug)]
pub enum Preference {
    /// `style=split`
    SplitDiff,
    /// `whitespace=ignore-all`
    IgnoreWhitespace,
}

/// The cookie, the parameter and the enabling value of each preference, in their order.
const NAMES: [(&str, &str, &str); 2] = [
    ("devflow_diff_split", "style", "split"),
    ("devflow_diff_whitespace", "whitespace", "ignore-all"),
];

/// The preferences of one request.
#[derive(Debug)]
pub(crate) struct Preferences {
    stored: [bool; NAMES.len()],
    changed: [OnceLock<bool>; NAMES.len()],
}

impl Preferences {
    pub(crate) fn of(headers: &HeaderMap) -> Self {
        Self {
            stored: NAMES.map(|(cookie, ..)| cookies::get(headers, cookie) == Some("true")),
            changed: Default::default(),
        }
    }

    pub(crate) fn store(&self, headers: &mut HeaderMap, is_secure: bool) {
        for ((cookie, ..), changed) in NAMES.iter().zip(&self.changed) {
            if let Some(is_on) = changed.get() {
                cookies::set(
                    headers,
                    cookie,
                    &is_on.to_string(),
                    COOKIE_SECONDS,
                    is_secure,
                );
            }
        }
    }
}

impl Visitor {
    /// Returns the choice in the query, which the response then stores, or else the stored one.
    pub fn prefers(&self, preference: Preference) -> bool {
        let (index, preferences) = (preference as usize, &self.context.preferences);
        let ((_, parameter, enabling), stored) = (NAMES[index], preferences.stored[index]);
        let is_on = self
            .query(parameter)
            .map_or(stored, |value| value == enabling);
        if is_on != stored && !self.context.in_place.is_background {
            preferences.changed[index].get_or_init(|| is_on);
        }
        is_on
    }
}
