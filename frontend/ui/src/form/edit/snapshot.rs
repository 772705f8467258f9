//! The record of what a form showed. It has digests, so that a long text is not sent twice.

use super::controls::{Control, Kind};

const DIGEST_CHARS: usize = 16;

/// The content of a form's `_rendered` field.
#[derive(Debug)]
pub(super) struct Snapshot {
    /// The page that shows the form with the stored values.
    pub(super) page: String,
    pub(super) subject: String,
    /// The digests of each field's values, joined by dots.
    fields: Vec<(String, String)>,
}

/// Returns a digest that ignores what browsers change in a value that nobody edited.
pub(super) fn digest(kind: Kind, value: &str) -> String {
    let normal = match kind {
        Kind::Line => value.trim().replace(['\r', '\n'], ""),
        Kind::Color => value.to_ascii_lowercase(),
        _ => value.replace("\r\n", "\n").replace('\r', "\n"),
    };
    blake3::hash(normal.as_bytes()).to_hex()[..DIGEST_CHARS].to_owned()
}

/// Returns the digests of values. An empty secret counts as no value.
pub(super) fn digests(kind: Kind, values: &[String]) -> Vec<String> {
    let values = values
        .iter()
        .filter(|it| kind != Kind::Secret || !it.is_empty());
    values.map(|value| digest(kind, value)).collect()
}

impl Snapshot {
    pub(super) fn encode(page: &str, subject: &str, controls: &[Control]) -> String {
        let fields = controls
            .iter()
            .map(|it| (&it.name, digests(it.kind, &it.values).join(".")));
        form_urlencoded::Serializer::new(String::new())
            .append_pair("_page", page)
            .append_pair("_subject", subject)
            .extend_pairs(fields)
            .finish()
    }

    pub(super) fn decode(text: &str) -> Option<Self> {
        let mut pairs = form_urlencoded::parse(text.as_bytes()).into_owned();
        Some(Self {
            page: pairs.next().filter(|pair| pair.0 == "_page")?.1,
            subject: pairs.next().filter(|pair| pair.0 == "_subject")?.1,
            fields: pairs.collect(),
        })
    }

    /// Returns whether a field was rendered with this value.
    pub(super) fn contains(&self, name: &str, value: &str) -> bool {
        self.get(name)
            .is_some_and(|all| all.contains(&digest(Kind::Text, value).as_str()))
    }

    /// Returns the digests of a field's values, if the form had that field.
    pub(super) fn get(&self, name: &str) -> Option<Vec<&str>> {
        let (_, digests) = self.fields.iter().find(|field| field.0 == name)?;
        Some(digests.split_terminator('.').collect())
    }

    /// Returns whether a field has digests, and none is that of this value.
    pub(super) fn is_edited(&self, name: &str, value: &str) -> bool {
        self.get(name).is_some_and(|it| !it.is_empty()) && !self.contains(name, value)
    }
}
