//! The keys of an entry that choose, group and describe updates. Of Renovate's rules, a later one overrides an earlier one.

use serde_json::{Value, json};

use super::{take, text, texts};

const DEVELOPMENT: [&str; 9] = [
    "devDependencies",
    "dev-dependencies",
    "require-dev",
    "dev",
    "development",
    "dev-packages",
    "test",
    "dependency-groups",
    "tool.uv.dev-dependencies",
];

/// Returns a pattern as a regular expression, since `*` also matches a slash.
fn regex(pattern: &str) -> String {
    String::from_iter(pattern.chars().map(|it| match it {
        '*' => ".*".to_owned(),
        _ if ".+?()[]{}|^$\\/".contains(it) => format!("\\{it}"),
        _ => it.to_string(),
    }))
}

/// Returns the conditions that `allow`, `ignore` and `groups` share.
fn conditions(item: &mut Value) -> Value {
    let mut wanted = [texts(item, "dependency-name"), texts(item, "patterns")].concat();
    wanted.extend(wanted.is_empty().then(|| "*".to_owned()));
    let mut names = Vec::from_iter(wanted.iter().map(|it| format!("/^{}$/i", regex(it))));
    names.extend(
        texts(item, "exclude-patterns")
            .iter()
            .map(|it| format!("!/^{}$/i", regex(it))),
    );
    let mut rule = json!({ "matchDepNames": names });
    match item["dependency-type"].as_str() {
        Some("development") => rule["matchDepTypes"] = json!(DEVELOPMENT),
        Some("production") => {
            rule["matchJsonata"] = json!([format!("$not(depType in {})", json!(DEVELOPMENT))])
        }
        Some("direct") => {}
        _ => return rule,
    }
    take(item, "dependency-type");
    rule
}

fn with(mut rule: Value, key: &str, value: impl Into<Value>) -> Value {
    rule[key] = value.into();
    rule
}

/// Limits a rule to an item's `update-types`, if it has any.
fn of_types(rule: Value, item: &mut Value) -> Value {
    let types = Vec::from_iter(
        texts(item, "update-types")
            .iter()
            .map(|it| it.replace("version-update:semver-", "")),
    );
    if types.is_empty() {
        rule
    } else {
        with(rule, "matchUpdateTypes", types)
    }
}

/// Returns the opposite of some ignored versions: of one lower bound, or of versions and wildcards.
fn allowed_versions(ignored: &[String]) -> Option<String> {
    let is_version = |it: &str| {
        it.starts_with(|it: char| it.is_ascii_digit())
            && it
                .chars()
                .all(|it| it.is_ascii_alphanumeric() || ".-*".contains(it))
    };
    for (bound, opposite) in [(">=", "<"), (">", "<=")] {
        if let [only] = ignored
            && let Some(version) = only
                .strip_prefix(bound)
                .map(str::trim)
                .filter(|it| is_version(it))
        {
            return Some(format!("{opposite}{version}"));
        }
    }
    let patterns: Option<Vec<_>> = ignored
        .iter()
        .map(|it| is_version(it).then(|| regex(&it.replace(".x", ".*"))))
        .collect();
    Some(format!("!/^v?({})$/", patterns?.join("|")))
}

fn items<'a>(entry: &'a mut Value, key: &str) -> impl Iterator<Item = &'a mut Value> {
    entry
        .get_mut(key)
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
}

/// Translates `allow`, `ignore` and `groups`.
pub(super) fn translate(entry: &mut Value, warnings: &mut Vec<String>) -> Vec<Value> {
    let mut rules =
        Vec::from_iter(items(entry, "allow").map(|it| with(conditions(it), "enabled", true)));
    if !rules.is_empty() {
        rules.insert(0, json!({ "matchPackageNames": ["*"], "enabled": false }));
    }
    // Dependabot leaves runtimes and indirect dependencies alone, and a major version of a Go module is another module.
    let others = [
        "engines",
        "packageManager",
        "volta",
        "golang",
        "toolchain",
        "requires-python",
        "indirect",
        "peerDependencies",
    ];
    rules.push(json!({ "matchDepTypes": others, "enabled": false }));
    rules.push(
        json!({ "matchManagers": ["gomod"], "matchUpdateTypes": ["major"], "enabled": false }),
    );
    for item in items(entry, "ignore") {
        let (rule, versions) = (conditions(item), texts(item, "versions"));
        if versions.is_empty() || !item["update-types"].is_null() {
            if !item["update-types"].is_null() {
                rules.push(with(
                    rule.clone(),
                    "separateMinorPatch",
                    item["update-types"].to_string().contains("minor"),
                ));
            }
            rules.push(with(of_types(rule.clone(), item), "enabled", false));
        }
        let is_repeated = rules.iter().any(|it| {
            it["matchDepNames"] == rule["matchDepNames"] && it["allowedVersions"].is_string()
        });
        match allowed_versions(&versions).filter(|_| !is_repeated) {
            _ if versions.is_empty() => {}
            Some(allowed) => rules.push(with(rule, "allowedVersions", allowed)),
            None => {
                warnings.push(format!("the ignored `versions` {versions:?} are not supported, so that dependency is not updated"));
                rules.push(with(rule, "enabled", false));
            }
        }
    }
    let mut groups = Vec::new();
    for (name, group) in entry
        .get_mut("groups")
        .and_then(Value::as_object_mut)
        .into_iter()
        .flatten()
    {
        if group["applies-to"] != "security-updates" {
            take(group, "applies-to");
            groups.push(with(
                of_types(conditions(group), group),
                "groupName",
                name.as_str(),
            ));
        }
    }
    // A group of all dependencies gets those that no other group names.
    groups.sort_by_key(|it| it["matchDepNames"][0] != "/^.*$/i");
    [rules, groups].concat()
}

pub(super) fn add_options(ecosystem: &str, entry: &mut Value, config: &mut Value) {
    if ["pip", "uv"].contains(&ecosystem) {
        // Their ranges are mostly open, so that only the lockfile changes.
        config["rangeStrategy"] = json!("update-lockfile");
        // Renovate reaches a dependency without any range only by renewing the whole lockfile.
        let is_free = ["allow", "ignore", "cooldown"]
            .iter()
            .all(|it| entry[it].is_null());
        config["lockFileMaintenance"] = json!({ "enabled": is_free, "schedule": ["at any time"] });
    }
    if let Some(prefix) = text(entry, "commit-message/prefix") {
        let scope = text(entry, "commit-message/include").map_or("", |_| "(deps)");
        config["commitMessagePrefix"] = format!("{}{scope}:", prefix.trim_end_matches(':')).into();
    }
    if let Some(days) = text(entry, "cooldown/default-days") {
        config["minimumReleaseAge"] = format!("{days} days").into();
    }
    let strategies = [
        ("auto", "auto"),
        ("increase", "bump"),
        ("increase-if-necessary", "update-lockfile"),
        ("lockfile-only", "in-range-only"),
        ("widen", "widen"),
    ];
    if let Some((_, strategy)) = strategies
        .iter()
        .find(|it| entry["versioning-strategy"] == it.0)
    {
        take(entry, "versioning-strategy");
        config["rangeStrategy"] = json!(strategy);
    }
}
