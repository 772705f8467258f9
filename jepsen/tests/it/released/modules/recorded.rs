//! What the release served is still served: its JSON is a subset of today's, and files have the same bytes.

use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::forge::Forge;

/// The ends of the paths of fields that do not come from stored data, and may differ.
const CHANGING_FIELDS: &[&str] = &[".ssh_url", ".owner.email"];

/// Routes that were removed on purpose.
const REMOVED_PATHS: &[&str] = &["/api/v1/admin/api-policy"];

pub(super) fn check(forge: &Forge) {
    check_records(forge, |_| true);
}

/// Checks only files and searches, which the caches on disk serve.
pub(super) fn check_cached(forge: &Forge) {
    check_records(forge, |record| {
        record["kind"] == "sha256" || record["path"].as_str().unwrap().contains("?q=")
    });
}

fn check_records(forge: &Forge, filter: fn(&&Value) -> bool) {
    let (records, browser) = (forge.read_json("expected.json"), forge.sign_in("owner"));
    let records: Vec<_> = records.as_array().unwrap().iter().filter(filter).collect();
    assert!(!records.is_empty());
    let mut differences = Vec::new();
    for record in records {
        let [user, path, kind] = ["user", "path", "kind"].map(|key| record[key].as_str().unwrap());
        if REMOVED_PATHS.contains(&path) {
            continue;
        }
        let response = match kind {
            "page" => browser.get(path),
            _ => forge.user(user).get(path),
        };
        let expected = &record["value"];
        let actual = match kind {
            "json" => response.json(),
            "sha256" => json!(hex::encode(Sha256::digest(&response.body))),
            _ => json!(response.text().matches(expected.as_str().unwrap()).next()),
        };
        compare(&actual, expected, path, &mut differences);
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

/// Adds a line to `differences` for each part of `expected` that `actual` lacks.
pub(super) fn compare(actual: &Value, expected: &Value, path: &str, differences: &mut Vec<String>) {
    match (actual, expected) {
        (Value::Object(actual), Value::Object(expected)) => {
            for (name, expected) in expected {
                let path = format!("{path}.{name}");
                match actual.get(name) {
                    None => differences.push(format!("{path} is missing")),
                    Some(_) if CHANGING_FIELDS.iter().any(|it| path.ends_with(it)) => {}
                    // Reading files raises their download counts.
                    Some(actual)
                        if name.contains("download") && actual.as_u64() > expected.as_u64() => {}
                    Some(actual) => compare(actual, expected, &path, differences),
                }
            }
        }
        (Value::Array(actual), Value::Array(expected)) if actual.len() == expected.len() => {
            for (index, (actual, expected)) in actual.iter().zip(expected).enumerate() {
                compare(actual, expected, &format!("{path}[{index}]"), differences);
            }
        }
        // jq records 3.0 as 3.
        (Value::Number(actual), _) if actual.is_f64() && actual.as_f64() == expected.as_f64() => {}
        _ if actual == expected => {}
        _ => differences.push(format!("{path} was {expected} and is {actual}")),
    }
}
