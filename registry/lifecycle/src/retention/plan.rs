//! Choosing the versions that a rule removes. The preview and the job share this code.

use std::collections::HashSet;

use domain::AccountId;
use frontend_core::time::rfc3339;
use platform_db::Slice;
use registry_core::{Package, VersionId, VersionState};
use registry_protocol::Format;
use runtime::Timestamp;
use serde::{Serialize, Serializer};

use super::Retention;
use crate::error::{Result, invalid};
use crate::limits::{DAY, MAX_PREVIEW_PACKAGES, PUSH_DURATION};
use crate::module::Lifecycle;
use crate::outline::{Item, Outline};
use crate::rules::Access;
use crate::selection::{CONTAINER, Patterns, Selection};

/// The tag that clients pull by default. It is protected like an alias.
const DEFAULT_TAG: &str = "latest";

/// A checked rule.
pub(super) struct Plan<'a> {
    pub(super) selection: Selection,
    rule: &'a Retention,
    remove: Patterns,
    keep: Patterns,
    now: Timestamp,
}

/// A version, tag or build that a rule removes.
#[derive(Debug, Serialize, utoipa::ToSchema)]
#[schema(as = PackageRetentionItem)]
pub(crate) struct Removal {
    /// The package's type.
    #[serde(rename = "type")]
    pub(crate) package_type: String,
    /// The package's name.
    pub(crate) name: String,
    /// The version or tag.
    pub(crate) version: String,
    /// The build, if only that part of the version is removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) build: Option<String>,
    /// The files of that build.
    #[serde(skip)]
    pub(super) files: Vec<String>,
    /// The bytes of its files and parts, including those that other versions share.
    pub(crate) size: u64,
    /// The time of its last upload.
    #[serde(serialize_with = "write_time")]
    #[schema(value_type = String, format = DateTime)]
    pub(crate) published_at: Timestamp,
    /// The id of its row, and the time of its last change.
    #[serde(skip)]
    pub(super) row: (VersionId, Timestamp),
    /// Whether `keep_pattern` matches its target or a part, which must then stay.
    #[serde(skip)]
    pub(super) has_kept_part: bool,
}

fn write_time<S: Serializer>(time: &Timestamp, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&rfc3339(*time))
}

/// The versions that a rule would remove now.
#[derive(Debug, Default, Serialize, utoipa::ToSchema)]
#[schema(as = PackageRetentionPreview)]
pub(crate) struct Preview {
    /// One page of them.
    pub(crate) versions: Vec<Removal>,
    /// Their number on all pages.
    pub(crate) total: u64,
    /// The sum of their sizes on all pages.
    pub(crate) total_size: u64,
    /// False if the rule covers more packages than a preview examines.
    pub(crate) complete: bool,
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
    fn covers(&self, version: &str) -> bool {
        (self.remove.is_empty() || self.remove.matches(version)) && !self.keep.matches(version)
    }

    /// Returns the listed items that meet all conditions, oldest first.
    fn expired<'b>(&self, outline: &'b Outline, format: Option<&dyn Format>) -> Vec<&'b Item> {
        let is_prerelease = |version: &str| format.is_some_and(|it| it.is_prerelease(version));
        let mut items = outline.live();
        let needed: HashSet<_> = items.iter().flat_map(|item| item.children()).collect();
        let names: HashSet<_> = items.iter().map(|item| item.version.clone()).collect();
        // Parts and signatures stay for as long as the version that they belong to.
        items.retain(|item| {
            !needed.contains(&item.id)
                && !item.subject.as_ref().is_some_and(|it| names.contains(it))
                && self.covers(&item.version)
                && (!self.rule.prereleases_only || is_prerelease(&item.version))
        });
        items.sort_by_key(|item| item.published());
        let is_older =
            |time, days: Option<u32>| days.is_none_or(|days| self.now.since(time) > DAY * days);
        // Tags count on their own, so that untagged images cannot take their places.
        let mut to_keep = [self.rule.keep_last.unwrap_or(0); 2];
        let (mut expired, mut kept) = (Vec::new(), HashSet::new());
        for item in items.into_iter().rev() {
            let version = item.version.as_str();
            let release = format.map_or(version, |it| it.release_of(version));
            if kept.contains(release) {
                continue;
            }
            let to_keep = &mut to_keep[usize::from(item.is_tag())];
            if *to_keep > 0 {
                if item.state != VersionState::Yanked {
                    *to_keep -= 1;
                    kept.insert(release);
                }
                continue;
            }
            let content = outline.with_parts(&[item]);
            let downloads = content.iter().filter_map(|part| part.downloaded);
            if is_older(item.published(), self.rule.older_than_days)
                && is_older(
                    downloads.fold(item.published(), Ord::max),
                    self.rule.not_downloaded_days,
                )
            {
                expired.push(item);
            }
        }
        expired.reverse();
        expired
    }
}

impl Lifecycle {
    /// Returns the versions of a package that a rule removes, oldest first.
    pub(super) async fn removals(
        &self,
        plan: &Plan<'_>,
        package: &Package,
    ) -> Result<Vec<Removal>> {
        let outline = self.outline(package.id).await?;
        if let Some(keep) = plan.rule.keep_builds {
            return self.build_removals(plan, package, &outline, keep).await;
        }
        let aliases = self.aliases(package.id).await?;
        let format = self.server.format(&package.package_type);
        let is_protected = |item: &Item| match (item.is_tag(), package.package_type == CONTAINER) {
            (true, _) => {
                item.version == DEFAULT_TAG || package.immutable_tags.matches(&item.version)
            }
            (false, true) => plan.now.since(item.created) < PUSH_DURATION,
            (false, false) => {
                package.is_immutable(&item.version)
                    || aliases.iter().any(|alias| alias.version == item.version)
            }
        };
        let rollouts = self.registry.rollouts(package.id).await?.list();
        let is_rolled_out = |item: &Item| {
            let parts = outline.with_parts(&[item]);
            (rollouts.iter()).any(|it| parts.iter().any(|part| part.version == it.version))
        };
        let expired = plan.expired(&outline, format).into_iter();
        let removals = expired
            .filter(|item| !is_protected(item) && !is_rolled_out(item))
            .map(|item| Removal {
                package_type: package.package_type.clone(),
                name: package.name.clone(),
                version: item.version.clone(),
                build: None,
                files: Vec::new(),
                size: item.size,
                published_at: item.published(),
                row: (item.id, item.changed),
                has_kept_part: (outline.with_parts(&[item]).iter())
                    .any(|part| plan.keep.matches(&part.version)),
            });
        Ok(removals.collect())
    }

    /// Returns the builds that a rule removes, oldest first within each version.
    async fn build_removals(
        &self,
        plan: &Plan<'_>,
        package: &Package,
        outline: &Outline,
        keep: u32,
    ) -> Result<Vec<Removal>> {
        let (mut removals, mut items) = (Vec::new(), outline.live());
        items.retain(|item| plan.covers(&item.version) && !package.is_immutable(&item.version));
        for item in items {
            let builds = self.builds(package, item.id, &item.version).await?;
            let expired = builds.into_iter().skip(keep as usize).filter(|build| {
                let age = plan.now.since(build.published);
                !build.is_current
                    && plan
                        .rule
                        .older_than_days
                        .is_none_or(|days| age > DAY * days)
            });
            removals.extend(expired.rev().map(|build| Removal {
                package_type: package.package_type.clone(),
                name: package.name.clone(),
                version: item.version.clone(),
                build: Some(build.name),
                files: build.files,
                size: build.size,
                published_at: build.published,
                row: (item.id, item.changed),
                has_kept_part: false,
            }));
        }
        Ok(removals)
    }

    /// Lists what a rule, saved or not, would remove now, by package.
    pub(crate) async fn preview(
        &self,
        access: &Access,
        rule: &Retention,
        slice: Slice,
    ) -> Result<Preview> {
        let plan = Plan::new(self, access.owner().id, rule)?;
        let (mut preview, mut packages) = (Preview::default(), Vec::<Package>::new());
        while !preview.complete && packages.len() <= MAX_PREVIEW_PACKAGES {
            let last = packages.last().map_or(0, |package| package.id.0);
            let batch = self.packages_after(&plan.selection, last).await?;
            preview.complete = batch.is_empty();
            packages.extend(batch);
        }
        packages.truncate(MAX_PREVIEW_PACKAGES);
        packages.sort_by(|a, b| (&a.name, &a.package_type).cmp(&(&b.name, &b.package_type)));
        self.registry.flush_downloads().await;
        for package in &packages {
            for removal in self.removals(&plan, package).await? {
                preview.total += 1;
                preview.total_size = preview.total_size.saturating_add(removal.size);
                if preview.total > slice.offset && preview.versions.len() < slice.limit as usize {
                    preview.versions.push(removal);
                }
            }
        }
        Ok(preview)
    }
}
