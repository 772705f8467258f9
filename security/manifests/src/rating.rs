//! The severity of an advisory: its feed's own rating, else that of the same CVE elsewhere, else none.

use std::collections::{BTreeSet, HashMap};

use scan_core::Severity;
use serde_json::Value;

use crate::Advisory;
use crate::osv::text;

/// The severity that an unrated advisory counts as, unless a policy names another.
pub const DEFAULT_UNRATED_SEVERITY: Severity = Severity::Medium;

/// The beginnings of the ids of errata whose summary starts with their rating, as in `Important: …`.
const ERRATA: [&str; 8] = [
    "ALSA-", "ALBA-", "ALEA-", "RLSA-", "RLBA-", "RLEA-", "RXSA-", "RHSA-",
];

/// The most scores of one list that are read.
const SCORES: usize = 8;

/// One record's severity rating of a CVE or a GitHub advisory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedRating {
    /// The id in upper case.
    pub id: String,
    /// The severity.
    pub severity: Severity,
    /// Whether the record is about this id alone. An erratum for several CVEs gives an upper bound.
    pub is_exact: bool,
}

/// The ratings of other records, by id. The order in which they are added does not matter.
#[derive(Debug, Default)]
pub struct Ratings {
    highest_exact: HashMap<String, Severity>,
    lowest_bound: HashMap<String, Severity>,
}

impl Ratings {
    /// Adds one record's rating.
    pub fn add(&mut self, rating: SharedRating) {
        let severity = rating.severity;
        if rating.is_exact {
            let known = self.highest_exact.entry(rating.id).or_insert(severity);
            *known = severity.max(*known);
        } else {
            let known = self.lowest_bound.entry(rating.id).or_insert(severity);
            *known = severity.min(*known);
        }
    }

    fn get(&self, id: &str) -> Option<Severity> {
        let exact = self.highest_exact.get(id);
        exact.or(self.lowest_bound.get(id)).copied()
    }
}

/// The resolved severity of a vulnerability.
#[derive(Clone, Copy)]
pub(crate) struct Rating {
    pub(crate) highest: Option<Severity>,
    /// Whether nothing rates the vulnerability, or one of the CVEs that an erratum fixes.
    pub(crate) is_unrated: bool,
}

impl Rating {
    /// Resolves advisories that are aliases of each other. The `siblings` are about the same package,
    /// so their ratings take precedence over those from `elsewhere`.
    pub(crate) fn of(group: &[&Advisory], siblings: &Ratings, elsewhere: &Ratings) -> Self {
        let find = |id: &str| {
            let near = siblings.highest_exact.get(id).copied();
            near.or_else(|| elsewhere.get(id))
        };
        let own = group.iter().filter_map(|it| it.own_severity()).max();
        let aliases = group.iter().flat_map(|it| shared_ids(&it.ids));
        if let Some(severity) = own.or_else(|| aliases.filter_map(|id| find(&id)).max()) {
            return Self {
                highest: Some(severity),
                is_unrated: false,
            };
        }
        let parts = Vec::from_iter(group.iter().flat_map(|it| &it.cves).map(|id| find(id)));
        Self {
            highest: parts.iter().flatten().max().copied(),
            is_unrated: parts.is_empty()
                || parts.contains(&None)
                || group.iter().any(|it| it.has_more_cves),
        }
    }

    /// Returns the severity under a policy's setting for unrated advisories.
    pub(crate) fn severity(self, unrated: Option<Severity>) -> Severity {
        let assumed = unrated.unwrap_or(DEFAULT_UNRATED_SEVERITY);
        match self.highest {
            Some(highest) if self.is_unrated => highest.max(assumed),
            highest => highest.unwrap_or(assumed),
        }
    }
}

/// Returns the ids that several feeds use, in upper case. `DEBIAN-CVE-2024-1` gives `CVE-2024-1`.
fn shared_ids(ids: &[String]) -> impl Iterator<Item = String> {
    ids.iter().filter_map(|id| {
        let mut id = id.to_ascii_uppercase();
        let start = id.find("GHSA-").or_else(|| id.find("CVE-"))?;
        Some(id.split_off(start))
    })
}

impl Advisory {
    /// Returns its feed's rating. Earlier releases stored errata without reading their summary.
    pub(crate) fn own_severity(&self) -> Option<Severity> {
        let id = self.ids.first()?;
        let is_erratum = ERRATA.iter().any(|it| id.starts_with(it));
        let heading = self.summary.split_once(':').filter(|_| is_erratum);
        heading.and_then(|it| label(it.0)).or(self.severity)
    }

    /// Returns its severity. It is [`DEFAULT_UNRATED_SEVERITY`] if nothing rates it.
    pub fn severity(&self, elsewhere: &Ratings) -> Severity {
        Rating::of(&[self], &Ratings::default(), elsewhere).severity(None)
    }

    /// Returns the ids whose [`Ratings`] it needs; none if it has its own.
    pub fn unrated_ids(&self) -> Vec<String> {
        match self.own_severity() {
            Some(_) => Vec::new(),
            None => shared_ids(&self.ids)
                .chain(self.cves.iter().cloned())
                .collect(),
        }
    }

    /// Returns the ratings that it offers to other packages. `info` is not among them, since a
    /// distribution uses that for what does not affect its own build.
    pub fn shared_ratings(&self) -> Vec<SharedRating> {
        self.ratings_of(self.own_severity().filter(|it| *it > Severity::Info))
    }

    /// Assigns a severity to each of its shared ids and CVEs.
    pub(crate) fn ratings_of(&self, severity: Option<Severity>) -> Vec<SharedRating> {
        let Some(severity) = severity else {
            return Vec::new();
        };
        let is_exact = self.cves.len() <= 1 && !self.has_more_cves;
        let ids = BTreeSet::from_iter(shared_ids(&self.ids).chain(self.cves.iter().cloned()));
        ids.into_iter()
            .map(|id| SharedRating {
                id,
                severity,
                is_exact,
            })
            .collect()
    }
}

/// Reads a rating in the words of any feed.
fn label(word: &str) -> Option<Severity> {
    match word.trim().to_ascii_lowercase().trim_end_matches('*') {
        "unimportant" | "negligible" | "unmaintained" | "notice" => Some(Severity::Info),
        "unsound" => Some(Severity::Low),
        "moderate" => Some(Severity::Medium),
        "important" => Some(Severity::High),
        other => Severity::parse(other),
    }
}

/// Reads a CVSS vector or a plain score.
fn score(value: &Value) -> Option<Severity> {
    let written = text(value).trim();
    let number = value.as_f64().or_else(|| written.parse().ok());
    let number = number.or_else(|| Some(written.parse::<cvss::Cvss>().ok()?.score()))?;
    (0.0..=10.0)
        .contains(&number)
        .then(|| Severity::of_score(number))
}

/// Returns the values in an object's `severity` list: vectors, and Ubuntu's priority.
fn scores(object: &Value) -> impl Iterator<Item = &Value> {
    let list = object["severity"].as_array().into_iter().flatten();
    list.take(SCORES).map(|it| &it["score"])
}

fn highest_score(object: &Value) -> Option<Severity> {
    let cvss = &object["database_specific"]["cvss"];
    // Older exports of GitHub give a score of 0 for "none".
    let own = [cvss, &cvss["score"]].into_iter().filter_map(score);
    let own = own.filter(|it| *it > Severity::Info).max();
    // CVSS 2, which has no prefix, counts only where nothing newer exists.
    let newer = scores(object).filter(|it| text(it).starts_with("CVSS:"));
    newer
        .filter_map(score)
        .max()
        .or_else(|| scores(object).filter_map(score).max())
        .or(own)
}

/// Returns the highest priority of the CVEs that one of Ubuntu's notices fixes, if all have one.
fn notice_severity(entry: &Value) -> Option<Severity> {
    let cves = entry["database_specific"]["cves_map"]["cves"].as_array()?;
    let all = cves.iter().map(|cve| entry_severity(cve, &Value::Null));
    all.collect::<Option<Vec<_>>>()?.into_iter().max()
}

/// Returns the feed's rating for one package, or else that of the highest CVSS score.
pub(crate) fn entry_severity(record: &Value, entry: &Value) -> Option<Severity> {
    if text(&record["id"]).starts_with("MAL-") {
        return Some(Severity::Critical);
    }
    let labels = [
        &entry["ecosystem_specific"]["urgency"],
        &entry["ecosystem_specific"]["severity"],
        &entry["ecosystem_specific"]["ubuntu_priority"],
        &entry["database_specific"]["informational"],
        &entry["database_specific"]["severity"],
        &record["database_specific"]["severity"],
    ];
    let mut labels = labels
        .into_iter()
        .chain(scores(entry))
        .chain(scores(record));
    labels
        .find_map(|it| label(text(it)))
        .or_else(|| notice_severity(entry))
        .or_else(|| highest_score(entry).max(highest_score(record)))
}

/// Returns a record's rating of the vulnerability itself. A distribution's urgency describes its own
/// build, so a CVSS score takes precedence here.
pub(crate) fn general_severity(record: &Value, entries: &[Value]) -> Option<Severity> {
    let of_packages = entries.iter().chain([&Value::Null]);
    label(text(&record["database_specific"]["severity"]))
        .or_else(|| {
            entries
                .iter()
                .chain([record])
                .filter_map(highest_score)
                .max()
        })
        .or_else(|| {
            of_packages
                .filter_map(|it| entry_severity(record, it))
                .max()
        })
}
