//! The advisories that affect a version.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use scan_core::Severity;
use serde::{Deserialize, Serialize};

use crate::ecosystem::{self, Order};
use crate::rating::{Rating, Ratings};
use crate::{Package, Vulnerability};

/// The part of an OSV record that concerns one package. Its JSON form is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Advisory {
    /// The record's id, followed by its aliases.
    pub(crate) ids: Vec<String>,
    /// The CVEs that an erratum fixes. They are not aliases, and do not name its findings.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) cves: Vec<String>,
    /// Whether that list was cut.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_more_cves: bool,
    pub(crate) summary: String,
    pub(crate) severity: Option<Severity>,
    pub(crate) ranges: Vec<Range>,
    /// The affected versions outside the ranges.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) versions: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Range {
    #[serde(rename = "type")]
    pub(crate) kind: String,
    pub(crate) events: Vec<Event>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Event {
    Introduced(String),
    Fixed(String),
    LastAffected(String),
    Limit(String),
}

impl Range {
    /// Returns whether the nearest event at or below a version introduces the vulnerability.
    pub(crate) fn contains(&self, order: Order, version: &str) -> bool {
        let order = if self.kind == "SEMVER" {
            ecosystem::semantic
        } else {
            order
        };
        let (mut is_from_start, mut is_below_limit, mut passed) = (false, None, Vec::new());
        for event in &self.events {
            match event {
                Event::Introduced(at) if at == "0" => is_from_start = true,
                Event::Introduced(at) if order(version, at).is_ge() => passed.push((at, event)),
                Event::Fixed(at) if is_other_stream(version, at) => return false,
                Event::Fixed(at) if order(version, at).is_ge() => passed.push((at, event)),
                Event::LastAffected(at) if order(version, at).is_gt() => passed.push((at, event)),
                Event::Limit(at) => {
                    *is_below_limit.get_or_insert(false) |= at == "*" || order(version, at).is_lt();
                }
                _ => {}
            }
        }
        let is_last = |event: &Event| matches!(event, Event::LastAffected(_));
        let passed = passed.into_iter();
        let nearest = passed.max_by(|a, b| order(a.0, b.0).then(is_last(a.1).cmp(&is_last(b.1))));
        is_below_limit != Some(false)
            && nearest.map_or(is_from_start, |(_, event)| {
                matches!(event, Event::Introduced(_))
            })
    }
}

/// Returns whether a fix is for another stream of an RPM module, such as Node.js 22 beside 20.
fn is_other_stream(version: &str, fixed: &str) -> bool {
    let [own, other] = [version, fixed].map(|text| {
        let version = platform_versions::rpm::Evr::parse(text).version;
        text.contains(".module").then(|| version.split('.').next())
    });
    other.is_some() && own != other
}

impl Advisory {
    fn affects(&self, order: Order, version: &str) -> bool {
        self.versions
            .iter()
            .any(|listed| order(listed, version).is_eq())
            || self
                .ranges
                .iter()
                .any(|range| range.contains(order, version))
    }
}

/// Returns the vulnerabilities of a version among its package's advisories, ordered by id.
/// `elsewhere` has the ratings of their [`Advisory::unrated_ids`].
pub fn vulnerabilities<'a>(
    package: &Package,
    advisories: impl IntoIterator<Item = &'a Advisory>,
    elsewhere: &Ratings,
) -> Vec<Vulnerability> {
    let version = package.version.as_str();
    let Some(order) = ecosystem::order(&package.ecosystem).filter(|_| !version.is_empty()) else {
        return Vec::new();
    };
    let matches = Vec::from_iter(
        advisories
            .into_iter()
            .filter(|it| it.affects(order, version)),
    );
    // Aliases are symmetric and transitive: this is a union-find over the matches.
    let (mut parents, mut first_with_id) = (Vec::from_iter(0..matches.len()), HashMap::new());
    let root = |parents: &mut [usize], mut index: usize| {
        while parents[index] != index {
            parents[index] = parents[parents[index]];
            index = parents[index];
        }
        index
    };
    for (index, advisory) in matches.iter().enumerate() {
        for id in &advisory.ids {
            let other = root(&mut parents, *first_with_id.entry(id).or_insert(index));
            parents[other] = index;
        }
    }
    let mut groups = BTreeMap::<usize, Vec<&Advisory>>::new();
    for (index, advisory) in matches.iter().enumerate() {
        groups
            .entry(root(&mut parents, index))
            .or_default()
            .push(advisory);
    }
    let mut siblings = Ratings::default();
    for rating in matches
        .iter()
        .flat_map(|it| it.ratings_of(it.own_severity()))
    {
        siblings.add(rating);
    }
    let mut all = Vec::from_iter(groups.into_values().filter_map(|group| {
        let rating = Rating::of(&group, &siblings, elsewhere);
        merge(group, rating, order, version)
    }));
    all.sort_by(|a, b| a.id.cmp(&b.id));
    all
}

fn merge(
    mut group: Vec<&Advisory>,
    rating: Rating,
    order: Order,
    version: &str,
) -> Option<Vulnerability> {
    group.sort_by_key(|advisory| &advisory.ids);
    let ids = BTreeSet::from_iter(group.iter().flat_map(|advisory| &advisory.ids));
    let id = ids.iter().copied().find(|id| id.starts_with("CVE-"));
    // Like osv-scanner, prefer an ecosystem's own id to GitHub's.
    let own = group.iter().filter_map(|advisory| advisory.ids.first());
    let id = id.or(own.min_by_key(|id| id.starts_with("GHSA-")))?;
    let ranges = group.iter().flat_map(|advisory| &advisory.ranges);
    let fixes = ranges
        .flat_map(|range| &range.events)
        .filter_map(|event| match event {
            Event::Fixed(fixed) if order(fixed, version).is_gt() => Some(fixed),
            _ => None,
        });
    let fixes = fixes.filter(|fixed| !group.iter().any(|it| it.affects(order, fixed)));
    let mut summaries = group.iter().map(|advisory| &advisory.summary);
    let cves = BTreeSet::from_iter(group.iter().flat_map(|advisory| &advisory.cves));
    Some(Vulnerability {
        id: id.clone(),
        aliases: ids.into_iter().filter(|it| *it != id).cloned().collect(),
        summary: summaries
            .find(|it| !it.is_empty())
            .cloned()
            .unwrap_or_default(),
        cves: cves.into_iter().cloned().collect(),
        has_more_cves: group.iter().any(|it| it.has_more_cves),
        severity: rating.severity(None),
        unrated: rating.is_unrated,
        partial_severity: rating.highest.filter(|_| rating.is_unrated),
        fixed_version: fixes.min_by(|a, b| order(a, b)).cloned(),
    })
}
