//! Translates `dependabot.yml` into Renovate's configuration. Each key is removed as it is translated, so those that
//! remain are exactly the unsupported ones.

mod rules;
#[cfg(test)]
mod tests;

use ci_workflow::Cron;
use serde_json::{Value, json};

const ENTRIES: usize = 100;
const WARNINGS: usize = 50;

/// Each ecosystem with Renovate's managers, and whether a directory stands for the projects below it too.
#[rustfmt::skip]
const ECOSYSTEMS: [(&str, &str, bool); 20] = [
    ("bun", "bun", true), ("bundler", "bundler", false), ("cargo", "cargo", true), ("composer", "composer", false),
    ("devcontainers", "devcontainer", true), ("docker", "dockerfile", false), ("docker-compose", "docker-compose", false),
    ("gomod", "gomod", false), ("gradle", "gradle", true), ("helm", "helmv3", false), ("maven", "maven", true), ("mix", "mix", true),
    ("npm", "npm", true), ("nuget", "nuget", true), ("opentofu", "terraform", false),
    ("pip", "pip_requirements pip_setup setup-cfg pep621 poetry pipenv", true), ("pub", "pub", false), ("swift", "swift", false),
    ("terraform", "terraform", false), ("uv", "pep621", true),
];

#[derive(Debug, Default)]
pub(crate) struct Translation {
    pub(crate) entries: Vec<Entry>,
    pub(crate) warnings: Vec<String>,
}

/// One item of `updates`.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) ecosystem: &'static str,
    pub(crate) title: String,
    pub(crate) base: Option<String>,
    pub(crate) schedule: Cron,
    pub(crate) limit: usize,
    pub(crate) labels: Vec<String>,
    /// The secrets that its registries name, in upper case.
    pub(crate) secrets: Vec<String>,
    pub(crate) config: Value,
    /// Its directories, each empty or with a final slash.
    directories: Vec<String>,
}

/// Removes the value at a path such as `schedule/day`.
fn take(value: &mut Value, path: &str) -> Value {
    value
        .pointer_mut(&format!("/{path}"))
        .map(Value::take)
        .unwrap_or_default()
}

/// Removes a list of texts, or a single one.
fn texts(value: &mut Value, path: &str) -> Vec<String> {
    let items = match take(value, path) {
        Value::Null => Vec::new(),
        Value::Array(items) => items,
        one => vec![one],
    };
    items
        .iter()
        .map(|it| {
            it.as_str()
                .map_or_else(|| it.to_string(), |it| it.trim().to_owned())
        })
        .collect()
}

fn text(value: &mut Value, path: &str) -> Option<String> {
    texts(value, path).pop()
}

/// Adds a warning for each key that is left.
fn report_rest(value: &Value, path: &str, warnings: &mut Vec<String>) {
    match value {
        Value::Null => {}
        Value::Object(fields) => fields.iter().for_each(|(key, it)| {
            report_rest(
                it,
                format!("{path}.{key}").trim_start_matches('.'),
                warnings,
            )
        }),
        Value::Array(items) if items.iter().all(|it| it.is_object() || it.is_null()) => items
            .iter()
            .enumerate()
            .for_each(|(index, it)| report_rest(it, &format!("{path}[{index}]"), warnings)),
        _ => warnings.push(format!("`{path}` is not supported, and is ignored")),
    }
}

fn schedule(item: &mut Value) -> Result<Cron, String> {
    let [interval, day, time, timezone, cronjob] =
        ["interval", "day", "time", "timezone", "cronjob"]
            .map(|it| text(item, &format!("schedule/{it}")));
    let (hour, minute) = time
        .as_deref()
        .unwrap_or("5:0")
        .split_once(':')
        .unwrap_or_default();
    let at = |days: &str| format!("{minute} {hour} {days}");
    let expression = match interval.unwrap_or_default().to_lowercase().as_str() {
        "daily" => at("* * 1-5"),
        "weekly" => at(&format!(
            "* * {:.3}",
            day.as_deref().unwrap_or("monday").to_uppercase()
        )),
        "monthly" => at("1 * *"),
        "quarterly" => at("1 1,4,7,10 *"),
        "semiannually" => at("1 1,7 *"),
        "yearly" => at("1 1 *"),
        _ => cronjob.unwrap_or_default(),
    };
    Some(Cron {
        expression,
        timezone,
    })
    .filter(|it| it.next_after(jiff::Timestamp::UNIX_EPOCH).is_some())
    .ok_or_else(|| "its `schedule` is missing or not understood".to_owned())
}

/// Translates the registries into their names, their rules for hosts, and whether each replaces the public one.
fn registries(file: &mut Value) -> Vec<(String, Value, bool)> {
    let all = file
        .get_mut("registries")
        .and_then(Value::as_object_mut)
        .into_iter()
        .flatten();
    Vec::from_iter(all.filter_map(|(name, it)| {
        let mut rule = json!({ "matchHost": text(it, "url")? });
        for key in ["username", "password", "token"] {
            if let Some(value) = text(it, key) {
                rule[key] = value.into();
            }
        }
        take(it, "type");
        Some((name.clone(), rule, take(it, "replaces-base") == true))
    }))
}

fn entry(
    item: &mut Value,
    registries: &[(String, Value, bool)],
    warnings: &mut Vec<String>,
) -> Result<Entry, String> {
    let name = text(item, "package-ecosystem")
        .unwrap_or_default()
        .to_lowercase();
    let (ecosystem, managers, is_deep) = ECOSYSTEMS
        .into_iter()
        .find(|it| it.0 == name)
        .ok_or_else(|| match name.as_str() {
            "github-actions" => "a proposal may not change workflows".to_owned(),
            _ => format!("the ecosystem {name:?} is not supported"),
        })?;
    let written = [texts(item, "directory"), texts(item, "directories")].concat();
    if written.is_empty() {
        return Err("it has no `directory`".to_owned());
    }
    let directories = Vec::from_iter(written.iter().map(|it| {
        String::from_iter(
            it.split('/')
                .filter(|it| !["", "."].contains(it))
                .flat_map(|it| [it, "/"]),
        )
    }));
    let chosen = texts(item, "registries");
    let registries = Vec::from_iter(
        registries
            .iter()
            .filter(|it| chosen.contains(&it.0) || chosen == ["*"]),
    );
    let mut rules = rules::translate(item, warnings);
    rules.extend(
        registries
            .iter()
            .filter(|it| it.2)
            .map(|it| json!({ "matchPackageNames": ["*"], "registryUrls": [it.1["matchHost"]] })),
    );
    let (hosts, excluded) = (
        json!(Vec::from_iter(registries.iter().map(|it| &it.1))),
        texts(item, "exclude-paths"),
    );
    let below = excluded
        .iter()
        .map(String::as_str)
        .chain(["**/{node_modules,vendor,fixtures,testdata}/**"]);
    let mut config = json!({
        "enabledManagers": Vec::from_iter(managers.split(' ')),
        "includePaths": Vec::from_iter(directories.iter().map(|it| format!("{it}{}", if is_deep { "**" } else { "*" }))),
        "ignorePaths": Vec::from_iter(below.flat_map(|path| directories.iter().map(move |it| format!("{it}{path}")))),
        "postUpdateOptions": ["gomodTidy"], "packageRules": rules, "hostRules": hosts,
    });
    rules::add_options(ecosystem, item, &mut config);
    let secrets = Vec::from_iter(hosts.to_string().split("${{").skip(1).filter_map(|it| {
        Some(
            it.split_once("}}")?
                .0
                .trim()
                .strip_prefix("secrets.")?
                .to_uppercase(),
        )
    }));
    let limit = text(item, "open-pull-requests-limit")
        .map_or(Ok(5), |it| it.parse::<usize>())
        .map_err(|_| "its `open-pull-requests-limit` is no number")?
        .min(100);
    let labels = if item["labels"].is_null() {
        vec!["dependencies".to_owned()]
    } else {
        texts(item, "labels")
    };
    Ok(Entry {
        ecosystem,
        title: format!("{ecosystem} in {}", written.join(", ")),
        base: text(item, "target-branch"),
        schedule: schedule(item)?,
        limit,
        labels,
        secrets,
        config,
        directories,
    })
}

/// Keeps each entry out of the directories below it that have an entry of their own.
fn separate(entries: &mut [Entry]) {
    for index in 0..entries.len() {
        let own = &entries[index];
        let others = entries
            .iter()
            .filter(|it| (it.ecosystem, &it.base) == (own.ecosystem, &own.base))
            .flat_map(|it| &it.directories);
        let foreign = Vec::from_iter(
            others
                .filter(|it| own.directories.iter().all(|own| !own.starts_with(*it)))
                .map(|it| json!(format!("{it}**"))),
        );
        if let Some(paths) = entries[index].config["ignorePaths"].as_array_mut() {
            paths.extend(foreign);
        }
    }
}

pub(crate) fn translate(mut file: Value) -> Translation {
    let (registries, mut entries, mut warnings) = (registries(&mut file), Vec::new(), Vec::new());
    if text(&mut file, "version").as_deref() != Some("2") || !file["updates"].is_array() {
        warnings.push("it needs `version: 2` and a list of `updates`".to_owned());
        file.take();
    }
    for (index, item) in file
        .get_mut("updates")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
        .enumerate()
        .take(ENTRIES)
    {
        match entry(item, &registries, &mut warnings) {
            Ok(entry) => entries.push(entry),
            Err(cause) => {
                warnings.push(format!("`updates[{index}]` does not run, because {cause}"));
                item.take();
            }
        }
    }
    separate(&mut entries);
    entries.retain(|it| it.limit > 0);
    report_rest(&file, "", &mut warnings);
    Translation {
        entries,
        warnings: warnings
            .iter()
            .take(WARNINGS)
            .map(|it| format!("dependabot.yml: {it:.300}."))
            .collect(),
    }
}
