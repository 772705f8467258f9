//! The values in manifests of Kubernetes Secrets.
//!
//! It reads lines and not YAML, because manifests are often templates or parts of scripts.

use std::ops::Range;

use crate::verify::{contains_any, decode, is_password};

/// Parts of the keys whose values are credentials.
const KEYS: &str = "pass pwd secret token key credential auth";

/// Returns the credentials under `data` and `stringData` in the documents of the kind `Secret`.
pub(crate) fn credentials(text: &str) -> Vec<Range<usize>> {
    let (mut found, mut offset) = (Vec::new(), 0);
    for document in text.split_inclusive("\n---") {
        let kind = document
            .lines()
            .map(entry)
            .find(|it| (it.1, it.2) == ("kind", "Secret"));
        let mut section = "";
        for line in document.split_inclusive('\n') {
            let (indent, key, value) = entry(line);
            let is_entry = !key.is_empty() && !key.starts_with('#');
            match kind.filter(|_| is_entry) {
                Some((level, ..)) if indent == level => section = key,
                Some((level, ..)) if indent < level => section = "",
                Some(_) if is_credential(section, key, value) => {
                    let after = indent + key.len();
                    let start = offset + after + line[after..].find(value).unwrap_or(0);
                    found.push(start..start + value.len());
                }
                _ => {}
            }
            offset += line.len();
        }
    }
    found
}

/// Returns a line's indentation, key and value.
fn entry(line: &str) -> (usize, &str, &str) {
    let content = line.trim_start_matches([' ', '-']);
    let (key, value) = content.split_once(':').unwrap_or_default();
    let value = value.split(" #").next().unwrap_or_default();
    (
        line.len() - content.len(),
        key,
        value.trim().trim_matches(['"', '\'']),
    )
}

fn is_credential(section: &str, key: &str, value: &str) -> bool {
    let plain = match section {
        "data" => decode(value).unwrap_or_default(),
        "stringData" => value.to_owned(),
        _ => return false,
    };
    let key = key.to_ascii_lowercase();
    let is_named =
        contains_any(&key, KEYS) && !contains_any(&key, "pub user name url _id -id .crt");
    let is_address = plain.contains("://") && plain.contains('@');
    contains_any(&plain, "PRIVATE \"auths\"") && section == "data"
        || (is_named || is_address) && plain.len() >= 8 && is_password(&plain)
}
