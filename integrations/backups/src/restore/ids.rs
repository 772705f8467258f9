use std::collections::HashMap;

use platform_db::Value;

use super::snapshot::Row;
use super::tables::TEXTS_WITH_IDS;

const ATTACHMENT_PATH: &str = "/attachments/";

/// The new ids of copied rows. The original may still exist, so none is kept.
///
/// Ids are random across all tables, so a value identifies its row without its column.
#[derive(Default)]
pub(super) struct NewIds {
    pub(super) ids: HashMap<i64, i64>,
    /// Replacements for the attachments' UUIDs that are in use. The others stay, so that old links work again.
    pub(super) uuids: HashMap<String, String>,
}

impl NewIds {
    pub(super) fn apply(&self, row: &mut Row) {
        for (column, value) in row {
            match value {
                Value::Integer(id)
                    if column == "id" || column == "scope" || column.ends_with("_id") =>
                {
                    *id = *self.ids.get(id).unwrap_or(id)
                }
                Value::Text(text) if TEXTS_WITH_IDS.contains(&column.as_str()) => {
                    *text = self.replace_ids(text)
                }
                Value::Text(text) if column == "uuid" => *text = self.replace_leading_uuid(text),
                Value::Text(text) if text.contains(ATTACHMENT_PATH) => {
                    *text = Vec::from_iter(
                        text.split(ATTACHMENT_PATH)
                            .map(|it| self.replace_leading_uuid(it)),
                    )
                    .join(ATTACHMENT_PATH);
                }
                _ => {}
            }
        }
    }

    fn replace_ids(&self, text: &str) -> String {
        let is_separator = |it: char| !it.is_ascii_alphanumeric();
        let words = text.split_inclusive(is_separator).map(|part| {
            let (word, separator) = part.split_at(part.trim_end_matches(is_separator).len());
            word.parse()
                .ok()
                .and_then(|id| self.ids.get(&id))
                .map_or_else(|| part.to_owned(), |id| format!("{id}{separator}"))
        });
        words.collect()
    }

    fn replace_leading_uuid(&self, text: &str) -> String {
        let replaced = text
            .split_at_checked(36)
            .and_then(|(uuid, rest)| Some(format!("{}{rest}", self.uuids.get(uuid)?)));
        replaced.unwrap_or_else(|| text.to_owned())
    }
}
