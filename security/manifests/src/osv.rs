//! OSV records, reduced to what matching needs.

use std::collections::BTreeSet;

use scan_core::excerpt;
use serde::Deserialize;
use serde_json::Value;

use crate::matching::{Advisory, Event, Range};
use crate::rating::{SharedRating, entry_severity, general_severity};
use crate::{ecosystem, ubuntu};

/// The most bytes of an id, an ecosystem or a package's name.
const NAME_BYTES: usize = 500;
/// The most characters of a summary.
const SUMMARY_CHARS: usize = 200;
/// The most aliases that are kept.
const ALIASES: usize = 50;
/// The most CVEs of an erratum that are kept.
const CVES: usize = 200;
/// The same for all its packages together, each of which stores the list.
const STORED_CVES: usize = 4000;
/// The most bytes of a CVE id.
const CVE_BYTES: usize = 20;
/// The most events in the ranges of one package.
const EVENTS: usize = 1000;

/// An OSV record.
#[derive(Clone, Debug)]
pub struct Record {
    /// Its id.
    pub id: String,
    /// Its last change as `YYYY-MM-DDTHH:MM:SS`, or nothing.
    pub modified: String,
    /// Its packages in supported ecosystems. A withdrawn record has none.
    pub affected: Vec<Affected>,
    /// The ratings that it offers to other records, even if none of its ecosystems is supported.
    pub ratings: Vec<SharedRating>,
}

/// A package that a record names.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Affected {
    /// The normalised ecosystem. Without a release, it stands for all releases of a distribution.
    pub ecosystem: String,
    /// The normalised name.
    pub name: String,
    /// The advisory.
    pub advisory: Advisory,
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Reads a field that may be absent or null.
fn field<'a, T: Deserialize<'a> + Default>(object: &'a Value, name: &str) -> Result<T, String> {
    let value = Option::<T>::deserialize(&object[name]);
    value
        .map(Option::unwrap_or_default)
        .map_err(|error| format!("invalid `{name}`: {error}"))
}

fn is_name(name: &str) -> bool {
    (1..=NAME_BYTES).contains(&name.len()) && !name.contains(char::is_control)
}

fn is_id(id: &str) -> bool {
    is_name(id)
        && id
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-_.:".contains(c))
}

impl Record {
    /// Reads a record, or says what is wrong with it.
    pub fn parse(record: &Value) -> Result<Self, String> {
        let id = text(&record["id"]);
        if !is_id(id) {
            return Err("the `id` is missing or invalid".to_owned());
        }
        let mut ids = vec![id];
        ids.extend(field::<Vec<&str>>(record, "aliases")?);
        // A distribution's record about one CVE names it as upstream.
        let mut upstream: Vec<&str> = field(record, "upstream")?;
        upstream.retain(|id| id.starts_with("CVE-"));
        ids.extend(upstream.first().filter(|_| upstream.len() == 1));
        let ids = ids.into_iter().filter(|id| is_id(id)).take(ALIASES);
        let mut lines = ["summary", "details"]
            .into_iter()
            .flat_map(|name| text(&record[name]).lines());
        let summary =
            lines.find(|line| line.contains(char::is_alphabetic) && !line.starts_with('#'));
        let mut shared = Advisory {
            ids: ids.map(str::to_owned).collect(),
            summary: excerpt(summary.unwrap_or_default().trim(), SUMMARY_CHARS),
            ..Advisory::default()
        };
        let entries = match &record["affected"] {
            _ if !record["withdrawn"].is_null() => &[],
            Value::Array(entries) => entries.as_slice(),
            Value::Null => &[],
            _ => return Err("`affected` is not a list".to_owned()),
        };
        shared.cves = fixed_cves(record, entries, &shared.ids);
        let limit = CVES.min(STORED_CVES / entries.len().max(1)).max(1);
        shared.has_more_cves = shared.cves.len() > limit;
        shared.cves.truncate(limit);
        shared.severity = general_severity(record, entries);
        let mut affected = Vec::new();
        for entry in ubuntu::relevant_entries(entries) {
            affected.extend(read_affected(record, entry, &shared)?);
        }
        affected.sort_by(|a, b| (&a.ecosystem, &a.name).cmp(&(&b.ecosystem, &b.name)));
        affected.dedup();
        let modified = text(&record["modified"]).get(..19).filter(|it| is_id(it));
        Ok(Self {
            id: id.to_owned(),
            modified: modified.unwrap_or_default().to_owned(),
            affected,
            ratings: match record["withdrawn"].is_null() {
                true => shared.shared_ratings(),
                false => Vec::new(),
            },
        })
    }
}

/// Returns the CVEs that an erratum fixes, unless the record is itself about one. Some distributions list
/// them as `related`, which elsewhere names other vulnerabilities.
fn fixed_cves(record: &Value, entries: &[Value], ids: &[String]) -> Vec<String> {
    if ids.iter().any(|id| id.contains("CVE-")) {
        return Vec::new();
    }
    let listed = |name: &str| {
        let all = record[name].as_array().into_iter().flatten();
        let all = all.map(|it| text(it).to_ascii_uppercase());
        BTreeSet::from_iter(
            all.filter(|id| id.starts_with("CVE-") && id.len() <= CVE_BYTES && is_id(id)),
        )
    };
    let mut ecosystems = entries.iter().map(|it| text(&it["package"]["ecosystem"]));
    let mut cves = listed("upstream");
    if cves.is_empty() && ecosystems.any(ecosystem::is_distribution) {
        cves = listed("related");
    }
    Vec::from_iter(cves)
}

fn read_affected(
    record: &Value,
    entry: &Value,
    shared: &Advisory,
) -> Result<Option<Affected>, String> {
    let [ecosystem, name] = ["ecosystem", "name"].map(|key| text(&entry["package"][key]));
    let Some(order) = ecosystem::order(ecosystem) else {
        return Ok(None);
    };
    let mut ranges: Vec<Range> = field(entry, "ranges")?;
    ranges.retain(|range| matches!(range.kind.as_str(), "SEMVER" | "ECOSYSTEM"));
    let has_start = |range: &Range| {
        range
            .events
            .iter()
            .any(|it| matches!(it, Event::Introduced(_)))
    };
    if !is_name(name) || !is_name(ecosystem) {
        return Err("a package's name or ecosystem is missing or invalid".to_owned());
    } else if !ranges.iter().all(has_start) {
        return Err(format!("a range of {name} has no `introduced` event"));
    } else if ranges.iter().map(|range| range.events.len()).sum::<usize>() > EVENTS {
        return Err(format!(
            "the ranges of {name} have more than {EVENTS} events"
        ));
    }
    let mut versions: Vec<String> = field(entry, "versions")?;
    versions.retain(|version| !ranges.iter().any(|range| range.contains(order, version)));
    let advisory = Advisory {
        severity: entry_severity(record, entry),
        ranges,
        versions,
        ..shared.clone()
    };
    Ok(Some(Affected {
        ecosystem: ecosystem::normalize(ecosystem),
        name: ecosystem::normalize_name(ecosystem, name),
        advisory,
    }))
}
