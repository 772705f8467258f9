//! The form fields that the firewall and the signature policy share.

use frontend_ui::form::{Errors, Field};
use registry_upstream::UpstreamError;
use scan_core::Severity;

/// The largest form, which can hold keys and several lists.
pub(crate) const FORM_BYTES: usize = 256 << 10;

pub(crate) fn list_field(name: &str, label: &str, entries: &[String]) -> Field {
    let field = Field::textarea(name, label).value(entries.join("\n"));
    field.rows(3).monospace()
}

pub(crate) fn unrated_field(value: Option<Severity>) -> Field {
    let levels = Severity::ALL
        .iter()
        .rev()
        .map(|it| (it.as_str(), it.as_str()));
    let levels = [("", "Default (medium)")].into_iter().chain(levels);
    Field::select("unrated_severity", "Unrated advisories count as", levels)
        .value(value.map_or("", Severity::as_str))
        .hint("Choose critical to refuse every vulnerability that no database has rated.")
}

/// Returns the error for a form whose `severity` or `unrated_severity` is not one of the choices.
pub(crate) fn severity_errors(severity: &str, unrated: &str) -> Option<Errors> {
    let mut fields = [("severity", severity), ("unrated_severity", unrated)].into_iter();
    let (name, _) = fields.find(|it| !it.1.is_empty() && Severity::parse(it.1).is_none())?;
    Some(Errors::of(name, "Choose one of the severities."))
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
