//! The files and registry documents from which an update is planned.

use std::collections::{BTreeMap, HashMap};

use serde_json::Value;

use super::{Edits, File, Obstacle, Result, refuse};

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// A file's text, and what restores its bytes.
#[derive(Debug)]
struct Decoded {
    text: String,
    has_mark: bool,
    is_crlf: bool,
    /// If not, each byte is one character.
    is_utf8: bool,
}

/// The files and registry documents from which an update is planned.
#[derive(Debug, Default)]
pub struct Inputs {
    files: BTreeMap<String, Decoded>,
    /// Whether the package's ecosystem has a registry.
    pub has_registry: bool,
    /// The registry's responses by path; `None` for what it does not have.
    pub documents: HashMap<String, Option<Vec<u8>>>,
}

impl Inputs {
    /// Adds a file of the repository.
    pub fn add_file(&mut self, path: &str, bytes: &[u8]) {
        let has_mark = bytes.starts_with(BYTE_ORDER_MARK);
        let bytes = bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes);
        let (text, is_utf8) = match str::from_utf8(bytes) {
            Ok(text) => (text.to_owned(), true),
            Err(_) => (bytes.iter().copied().map(char::from).collect(), false),
        };
        let is_crlf =
            text.contains('\n') && text.matches('\n').count() == text.matches("\r\n").count();
        let text = if is_crlf {
            text.replace("\r\n", "\n")
        } else {
            text
        };
        self.files.insert(
            path.to_owned(),
            Decoded {
                text,
                has_mark,
                is_crlf,
                is_utf8,
            },
        );
    }

    /// Returns the new content of the edited files, with their encodings and line endings.
    pub fn apply(&self, edits: &Edits) -> Result<BTreeMap<String, Vec<u8>>> {
        let mut contents = BTreeMap::new();
        for (path, replacements) in &edits.0 {
            let (file, mut text, mut copied) = (&self.files[path], String::new(), 0);
            for (start, end, new) in replacements {
                let Some(kept) = file.text.get(copied..*start) else {
                    return refuse(format!("two edits of {path} contradict each other"));
                };
                text.extend([kept, new.as_str()]);
                copied = *end;
            }
            text += &file.text[copied..];
            if file.is_crlf {
                text = text.replace('\n', "\r\n");
            }
            let mut bytes = if file.has_mark {
                BYTE_ORDER_MARK.to_vec()
            } else {
                Vec::new()
            };
            match file.is_utf8 {
                true => bytes.extend(text.as_bytes()),
                false => bytes.extend(text.chars().map(|it| u8::try_from(it).unwrap_or(b'?'))),
            }
            contents.insert(path.clone(), bytes);
        }
        Ok(contents)
    }

    pub(super) fn file(&self, path: &str) -> Option<File<'_>> {
        self.files.get_key_value(path).map(|(path, it)| File {
            path,
            text: &it.text,
        })
    }

    pub(super) fn files(&self) -> impl Iterator<Item = File<'_>> {
        self.files.iter().map(|(path, it)| File {
            path,
            text: &it.text,
        })
    }

    /// Returns documents of the registry. All that were not fetched yet are requested together.
    pub(super) fn fetch(
        &self,
        paths: impl IntoIterator<Item = String>,
    ) -> Result<Vec<Option<&[u8]>>> {
        let (known, missing): (Vec<_>, Vec<_>) = paths
            .into_iter()
            .partition(|it| self.documents.contains_key(it));
        if missing.is_empty() {
            Ok(known
                .iter()
                .map(|it| self.documents[it].as_deref())
                .collect())
        } else if self.has_registry {
            Err(Obstacle::Needs(missing))
        } else {
            refuse(
                "it needs metadata from a registry, which a site administrator can add to [advisories.registries]",
            )
        }
    }

    pub(super) fn document(&self, path: &str) -> Result<&[u8]> {
        match self.fetch([path.to_owned()])?[0] {
            Some(bytes) => Ok(bytes),
            None => refuse(format!("the registry does not have {path}")),
        }
    }

    pub(super) fn json(&self, path: &str) -> Result<Value> {
        serde_json::from_slice(self.document(path)?)
            .or_else(|_| refuse(format!("the registry's {path} is not JSON")))
    }
}

/// Returns a JSON string, or an empty one.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns the items of a JSON array, or none.
pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Returns the members of a JSON object, or none.
pub(super) fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

/// Returns a SHA-256 digest that the registry states.
pub(super) fn digest(value: &Value) -> Result<&str> {
    match text(value) {
        hex if hex.len() == 64 && hex.bytes().all(|it| it.is_ascii_hexdigit()) => Ok(hex),
        _ => refuse("the registry states no valid checksum"),
    }
}
