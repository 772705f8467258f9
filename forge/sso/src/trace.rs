//! What a provider sent about a user, in a bounded form that administrators may read.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::identity::printable;
use crate::limits::{MESSAGE_BYTES, TRACE_BYTES, TRACE_CLAIMS, TRACE_TEXT_BYTES, TRACE_VALUES};

pub(crate) const HIDDEN: &str = "(hidden)";

/// The claims that belong to a session or a token rather than to the user.
const SESSION_CLAIMS: &str =
    "aio at_hash c_hash jti login_hint nonce rh s_hash session_state sid uti _claim_sources";

/// The parts of a name that mark its value as a credential.
const SECRET_WORDS: &str = "token secret password passwd credential apikey api_key api-key";

/// A part of an identity that is read from a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Field {
    Subject,
    Login,
    FullName,
    Email,
    PrincipalName,
    Groups,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Trace {
    pub(crate) claims: Vec<Claim>,
    /// The number of claims beyond the limit.
    pub(crate) omitted: usize,
    /// The claim that each field was read from.
    pub(crate) sources: BTreeMap<Field, String>,
    /// Remarks that help to correct the settings.
    pub(crate) notes: Vec<String>,
}

/// A claim or an attribute.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Claim {
    /// Where it was found, such as `ID token`.
    pub(crate) document: String,
    pub(crate) name: String,
    pub(crate) values: Vec<String>,
    /// The number of values beyond the limits.
    pub(crate) omitted: usize,
}

impl Trace {
    /// Adds a claim, without its values if they may be credentials.
    pub(crate) fn add_claim(&mut self, document: &str, name: &str, values: &[impl AsRef<str>]) {
        if self.claims.len() == TRACE_CLAIMS {
            self.omitted += 1;
            return;
        }
        let stored = self.claims.iter().flat_map(|claim| &claim.values);
        let mut used: usize = stored.map(String::len).sum();
        let is_secret = is_secret_name(name);
        let shown = values.iter().take(TRACE_VALUES).map(|value| {
            // Every JWT begins like this.
            match is_secret || value.as_ref().contains("eyJ") {
                true => HIDDEN.to_owned(),
                false => printable(value.as_ref(), TRACE_TEXT_BYTES),
            }
        });
        let shown = Vec::from_iter(shown.take_while(|value| {
            used += value.len();
            used <= TRACE_BYTES
        }));
        self.claims.push(Claim {
            document: document.to_owned(),
            name: printable(name, TRACE_TEXT_BYTES),
            omitted: values.len() - shown.len(),
            values: shown,
        });
    }

    /// Adds the members of a JSON object, and the nested ones by their path. Hides `secrets`.
    pub(crate) fn add_json(&mut self, document: &str, object: &Value, secrets: &[&str]) {
        for (name, value) in object.as_object().into_iter().flatten() {
            self.add_member(document, name, value, secrets);
        }
    }

    fn add_member(&mut self, document: &str, path: &str, value: &Value, secrets: &[&str]) {
        let show = |value: &Value| match value {
            Value::String(text) => hide(text, secrets),
            Value::Array(_) | Value::Object(_) => "(nested data)".to_owned(),
            other => other.to_string(),
        };
        match value {
            Value::Object(members) if !is_secret_name(path) && path.len() < TRACE_TEXT_BYTES => {
                for (name, value) in members {
                    self.add_member(document, &format!("{path}.{name}"), value, secrets);
                }
            }
            Value::Array(items) => {
                self.add_claim(document, path, &Vec::from_iter(items.iter().map(show)));
            }
            other => self.add_claim(document, path, &[show(other)]),
        }
    }

    pub(crate) fn set_source(&mut self, field: Field, claim: &str) {
        self.sources.insert(field, claim.to_owned());
    }

    pub(crate) fn note(&mut self, text: &str) {
        let text = printable(text, MESSAGE_BYTES);
        if !self.notes.contains(&text) && self.notes.len() < TRACE_CLAIMS {
            self.notes.push(text);
        }
    }
}

fn is_secret_name(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    SESSION_CLAIMS.split(' ').any(|claim| claim == name)
        || SECRET_WORDS.split(' ').any(|word| name.contains(word))
}

/// Returns text without the given secrets.
pub(crate) fn hide(text: &str, secrets: &[&str]) -> String {
    let secrets = secrets.iter().filter(|secret| !secret.is_empty());
    secrets.fold(text.to_owned(), |text, secret| text.replace(secret, HIDDEN))
}
