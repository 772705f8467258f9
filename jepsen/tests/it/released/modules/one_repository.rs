//! One repository of a released backup comes back beside its original, and reads the same.

use jepsen::harness::run;
use serde_json::Value;

use super::forge::Forge;

const LISTS: &str = "branches tags topics labels milestones?state=all issues?state=all issues?q=backtrace issues/comments \
    issues/1/timeline issues/1/reactions issues/1/times issues/1/assets issues/2/dependencies pulls?state=all releases wiki/pages";

const COMPARED: &str = "name title number state login type sha size content created_at merged topics tag_name comments time";

/// Collects the fields that depend neither on ids nor on the repository's name.
fn collect(value: &Value, fields: &mut Vec<String>) {
    match value {
        Value::Array(items) => items.iter().for_each(|it| collect(it, fields)),
        Value::Object(object) => {
            for (name, value) in object.iter().filter(|it| !it.0.starts_with("repo")) {
                fields.extend(
                    COMPARED
                        .split(' ')
                        .find(|it| it == name)
                        .map(|_| format!("{name}={value}")),
                );
                collect(value, fields);
            }
        }
        _ => {}
    }
}

pub(super) fn check(forge: &Forge) {
    let [backup, data, passphrase] = ["backup", "restored", "client/passphrase"]
        .map(|it| forge.directory.join(it).display().to_string());
    run(
        None,
        &[
            "admin",
            "restore",
            &backup,
            "--data",
            &data,
            "--passphrase-file",
            &passphrase,
            "--repository",
            "acme/app",
            "--as",
            "copy",
        ],
    )
    .unwrap();
    let owner = forge.user("owner");
    let both = |path: &str| {
        ["app", "copy"].map(|name| owner.get(&format!("/api/v1/repos/acme/{name}/{path}")))
    };
    for path in LISTS.split(' ') {
        let [original, copy] = both(path).map(|response| {
            let mut fields = Vec::new();
            collect(&response.json(), &mut fields);
            fields.sort();
            fields
        });
        assert!(!original.is_empty(), "{path}");
        assert_eq!(copy, original, "{path}");
    }
    let [original, copy] = both("media/data.bin");
    assert_eq!(copy.body, original.body);
    for (path, pointer) in [
        ("issues/1/assets", "/0/browser_download_url"),
        ("releases/latest", "/assets/0/browser_download_url"),
    ] {
        let [original, copy] = both(path).map(|it| {
            it.json()
                .pointer(pointer)
                .unwrap()
                .as_str()
                .unwrap()
                .replace(super::forge::ORIGIN, "")
        });
        assert_ne!(copy, original);
        assert_eq!(owner.get(&copy).body, owner.get(&original).body);
    }
}
