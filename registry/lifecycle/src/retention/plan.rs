//! Choosing what a rule removes from a package. The preview and the job share this code.

use std::collections::HashSet;

use chunking::BlobId;
use domain::AccountId;
use registry_core::{Cascade, Package, RemovalSet, VersionId};
use runtime::Timestamp;

use super::Retention;
use super::expiry::Protected;
use crate::error::{Result, invalid};
use crate::limits::{DAY, IN_USE_DAYS};
use crate::module::Lifecycle;
use crate::outline::{Item, Outline};
use crate::selection::{CONTAINER, Patterns, Selection};

/// A checked rule.
pub(super) struct Plan<'a> {
    pub(super) selection: Selection,
    pub(super) rule: &'a Retention,
    remove: Patterns,
    pub(super) keep: Patterns,
    /// The time for which it decides. What is published later stays, and displaces nothing.
    pub(super) now: Timestamp,
}

/// A version or tag, as it was when it was chosen.
#[derive(Debug)]
pub(super) struct Name {
    pub(super) id: VersionId,
    pub(super) version: String,
    pub(super) changed: Timestamp,
    pub(super) is_tag: bool,
}

impl Name {
    pub(super) fn of(item: &Item) -> Self {
        Self {
            id: item.id,
            version: item.version.clone(),
            changed: item.changed,
            is_tag: item.is_tag(),
        }
    }
}

/// The rows that a removal deletes.
#[derive(Debug)]
pub(super) enum Extent {
    /// These versions and tags: the named ones, and those that the cascade reaches.
    Versions(Cascade, Vec<VersionId>),
    /// The files of this build.
    Build(String, Vec<String>),
}

/// A version, an image with its tags, or a build that a rule removes.
#[derive(Debug)]
pub(super) struct Removal {
    /// The version, or the tags of the image. It is not empty.
    pub(super) names: Vec<Name>,
    pub(super) extent: Extent,
    /// False if only tags go, because something else needs their image.
    pub(super) has_content: bool,
    pub(super) size: u64,
    pub(super) published: Timestamp,
    pub(super) used: Option<Timestamp>,
}

impl Removal {
    pub(super) fn count_tags(&self) -> u64 {
        self.names.iter().filter(|name| name.is_tag).count() as u64
    }

    pub(super) fn add_to(&self, set: &mut RemovalSet) {
        match &self.extent {
            Extent::Versions(_, rows) => set.add_versions(rows.iter().copied()),
            Extent::Build(_, files) => set.add_files(self.names[0].id, files),
        }
    }

    /// Returns a hash of what it deletes.
    pub(super) fn fingerprint(&self) -> u64 {
        let rows = match &self.extent {
            Extent::Versions(_, rows) => Vec::from_iter(rows.iter().map(ToString::to_string)),
            Extent::Build(_, files) => files.clone(),
        };
        let text = format!("{} {}", self.published.millis(), rows.join("\n"));
        let hash = BlobId::of(text.as_bytes());
        u64::from_be_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
    }
}

/// All that a rule removes from one package.
#[derive(Debug, Default)]
pub(super) struct Removals {
    /// The oldest comes first.
    pub(super) list: Vec<Removal>,
    /// The versions that clients get by default. The list is valid only while they are offered.
    pub(super) defaults: Vec<VersionId>,
    /// The versions and builds that were read to choose them.
    pub(super) examined: usize,
    /// The versions and images that stay only because they are in use.
    pub(super) in_use: u64,
}

impl Removals {
    /// Returns the sum of their fingerprints, so a run can subtract what it has removed.
    pub(super) fn fingerprint(&self) -> u64 {
        let fingerprints = self.list.iter().map(Removal::fingerprint);
        fingerprints.fold(0, u64::wrapping_add)
    }
}

impl<'a> Plan<'a> {
    pub(super) fn new(service: &Lifecycle, owner: AccountId, rule: &'a Retention) -> Result<Self> {
        let plan = Self {
            selection: service.select(owner, &rule.package_type, &rule.name)?,
            remove: Patterns::parse("remove_pattern", &rule.remove_pattern)?,
            keep: Patterns::parse("keep_pattern", &rule.keep_pattern)?,
            now: service.db.now(),
            rule,
        };
        // As patterns, `v.+` and `v.*` do not match `v1`, so they would not keep it.
        let keep = &rule.keep_pattern;
        let is_regex = |(at, _)| !keep[..at].ends_with(|c: char| c.is_ascii_digit());
        if keep.contains(".+") || keep.match_indices(".*").any(is_regex) {
            let rule =
                "it looks like a regular expression; the only wildcard is *, as in v* or 1.*";
            return Err(invalid("keep_pattern", rule));
        }
        let numbers = [
            ("keep_last", rule.keep_last),
            ("keep_builds", rule.keep_builds),
            ("older_than_days", rule.older_than_days),
            ("not_downloaded_days", rule.not_downloaded_days),
        ];
        if let Some((field, _)) = numbers.iter().find(|(_, number)| *number == Some(0)) {
            return Err(invalid(field, "use 1 or more, or leave it out"));
        }
        let has_number = numbers.iter().any(|(_, number)| number.is_some());
        if !has_number && plan.remove.is_empty() && plan.keep.is_empty() {
            let rule = "it has no condition; give a number of versions, a number of days or a version pattern";
            return Err(invalid("rule", rule));
        }
        if rule.prereleases_only && plan.selection.package_type == CONTAINER {
            return Err(invalid(
                "prereleases_only",
                "images have none; use a version pattern",
            ));
        }
        if rule.keep_builds.is_some() {
            let format = service.server.format(plan.selection.package_type);
            if !format.is_some_and(|it| it.has_builds()) {
                return Err(invalid(
                    "keep_builds",
                    "only Maven snapshots have builds; choose the type maven",
                ));
            }
            if rule.keep_last.or(rule.not_downloaded_days).is_some() {
                let rule = "keep_last and not_downloaded_days remove whole versions; put them in another rule";
                return Err(invalid("keep_builds", rule));
            }
        }
        Ok(plan)
    }

    /// Whether the patterns let the rule remove a version.
    pub(super) fn covers(&self, version: &str) -> bool {
        (self.remove.is_empty() || self.remove.matches(version)) && !self.keep.matches(version)
    }

    /// Whether a time is more than a number of days ago, or the rule has no such number.
    pub(super) fn is_older(&self, time: Timestamp, days: Option<u32>) -> bool {
        days.is_none_or(|days| self.now.since(time) > DAY * days)
    }

    /// Whether a last use is too recent for the rule to remove the version, whatever its other conditions say.
    pub(super) fn is_in_use(&self, used: Option<Timestamp>) -> bool {
        let days = self.rule.not_downloaded_days.unwrap_or(IN_USE_DAYS);
        used.is_some_and(|time| !self.is_older(time, Some(days)))
    }
}

impl Lifecycle {
    /// Returns what a rule removes from a package.
    pub(super) async fn removals(&self, plan: &Plan<'_>, package: &Package) -> Result<Removals> {
        let outline = self.outline(package.id).await?;
        if let Some(keep) = plan.rule.keep_builds {
            return self.build_removals(plan, package, &outline, keep).await;
        }
        let format = self.server.format(&package.package_type);
        let defaults = match format {
            Some(format) => self.default_versions(format, &outline).await?,
            None => Vec::new(),
        };
        let aliases = self.aliases(package.id).await?.into_iter();
        let mut versions = HashSet::<String>::from_iter(aliases.map(|alias| alias.version));
        versions.extend(defaults.iter().map(|item| item.version.clone()));
        for rollout in self.registry.rollouts(package.id).await?.list() {
            versions.extend([rollout.from, rollout.version]);
        }
        let (list, in_use) = plan.choose(&outline, format, &Protected { package, versions });
        Ok(Removals {
            list,
            in_use,
            defaults: defaults.iter().map(|item| item.id).collect(),
            examined: outline.items.len(),
        })
    }

    /// Returns the builds that a rule removes, oldest first within each version.
    async fn build_removals(
        &self,
        plan: &Plan<'_>,
        package: &Package,
        outline: &Outline,
        keep: u32,
    ) -> Result<Removals> {
        let (mut removals, mut items) = (Removals::default(), outline.live());
        items.retain(|item| plan.covers(&item.version) && !package.is_immutable(&item.version));
        for item in items {
            let builds = self.builds(package, item.id, &item.version).await?;
            removals.examined += 1 + builds.len();
            let expired = builds.into_iter().skip(keep as usize).filter(|build| {
                !build.is_current && plan.is_older(build.published, plan.rule.older_than_days)
            });
            removals.list.extend(expired.rev().map(|build| Removal {
                names: vec![Name::of(item)],
                extent: Extent::Build(build.name, build.files),
                has_content: true,
                size: build.size,
                published: build.published,
                used: None,
            }));
        }
        Ok(removals)
    }
}
