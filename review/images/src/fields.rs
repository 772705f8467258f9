//! The form fields that the firewall and the signature policy share.

use frontend_ui::form::{Errors, Field};
use registry_upstream::UpstreamError;

/// The largest form, which can hold keys and several lists.
pub(crate) const FORM_BYTES: usize = 256 << 10;

pub(crate) fn list_field(name: &str, label: &str, entries: &[String]) -> Field {
    let field = Field::textarea(name, label).value(entries.join("\n"));
    field.rows(3).monospace()
}

pub(crate) fn keys_field(keys: &[String]) -> Field {
    let hint = "The content of each cosign.pub. Without a key, no signature is required.";
    list_field("signing_keys", "Trusted cosign keys", keys)
        .rows(6)
        .hint(hint)
}

fn trimmed<'a>(parts: impl Iterator<Item = &'a str>) -> Vec<String> {
    let parts = parts.map(|it| it.replace(['\r', '\u{feff}'], "").trim().to_owned());
    parts.filter(|it| !it.is_empty()).collect()
}

pub(crate) fn split_list(text: &str) -> Vec<String> {
    trimmed(text.split(['\n', ',']))
}

pub(crate) fn split_keys(text: &str) -> Vec<String> {
    trimmed(text.split_inclusive("-----END PUBLIC KEY-----"))
}

pub(crate) fn errors_of(error: &UpstreamError) -> Errors {
    match error {
        UpstreamError::Invalid { field, .. } => Errors::from_failure(field, error),
        _ => Errors::from_failure("", error),
    }
}
