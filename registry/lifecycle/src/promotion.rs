//! Promotion: publishing a version under another owner, with the content that is already stored.
//!
//! Each version appears whole. Tags are set last, so a tagged image always has its platforms and
//! signatures, and an interrupted promotion can be repeated.

use std::collections::HashSet;

use domain::Viewer;
use frontend_core::permission::{Administer, Read, Write};
use platform_blobs::Blob;
use platform_db::sql;
use registry_core::{
    Authorized, ImportOptions, Imported, Package, PackageKey, RegistryError, Version,
    VersionRecord, VersionState, Visibility,
};
use serde::{Deserialize, Serialize};

use crate::bundle::names::check_record;
use crate::error::{Error, Result, invalid};
use crate::limits::{MAX_PROMOTED_TAGS, MAX_PROMOTED_VERSIONS};
use crate::module::Lifecycle;
use crate::outline::{Item, Outline};
use crate::selection::CONTAINER;

/// The target of a promotion.
#[derive(Debug, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = PackagePromotionOptions)]
pub(crate) struct Promotion {
    /// The owner that gets the version.
    pub(crate) target_owner: String,
    /// The tags or aliases to point at it there. By default, an image's named tag or the version's aliases.
    pub(crate) tags: Option<Vec<String>>,
    /// Promotes it even if the target package is more visible than this one.
    #[serde(default)]
    pub(crate) allow_wider_visibility: bool,
}

/// The result of a promotion.
#[derive(Debug, Serialize, utoipa::ToSchema)]
#[schema(as = PackagePromotion)]
pub(crate) struct Promoted {
    /// The owner that has the version now.
    pub(crate) owner: String,
    /// The version, or an image's digest.
    version: String,
    /// The tags or aliases that were pointed at it.
    tags: Vec<String>,
    /// The visibility of the target package.
    visibility: Visibility,
    /// False if the target already had all of it.
    pub(crate) changed: bool,
    /// The signature tags and referrers that were left out, because the target has other signatures under them or the
    /// source's policy refuses them.
    pub(crate) skipped_signatures: Vec<String>,
    /// The path of the target package's page.
    #[serde(skip)]
    pub(crate) path: String,
}

/// The records to write in order, each with the blobs of its files.
type Records = Vec<(VersionRecord, Vec<Blob>)>;

fn refused(version: &str, cause: impl Into<String>) -> Error {
    Error::NotPromoted {
        version: version.to_owned(),
        cause: cause.into(),
    }
}

/// Returns a version with its parts and the signatures of all of them, each after what it needs.
/// Signatures with a name in `skipped` are left out.
fn with_signatures<'a>(
    outline: &'a Outline,
    root: &Version,
    skipped: &[String],
) -> Result<Vec<&'a Item>> {
    let (live, mut items) = (outline.live(), Vec::<&Item>::new());
    while items.len() <= MAX_PROMOTED_VERSIONS {
        let names: HashSet<_> = items.iter().map(|item| &item.version).collect();
        let roots = live.iter().copied().filter(|item| {
            let is_attached = item.subject.as_ref().is_some_and(|it| names.contains(it));
            item.id == root.target_id || is_attached && !skipped.contains(&item.version)
        });
        let found = outline.with_parts(&Vec::from_iter(roots));
        match found.len() {
            0 => return Err(RegistryError::VersionNotFound.into()),
            count if count == items.len() => return Ok(found),
            _ => items = found,
        }
    }
    let (items, limit) = ("platforms and signatures", MAX_PROMOTED_VERSIONS);
    Err(RegistryError::TooMany { items, limit }.into())
}

impl Lifecycle {
    /// Promotes a version or tag to an owner under which the viewer may publish it.
    pub(crate) async fn promote(
        &self,
        viewer: &Viewer,
        source: &Authorized<Read>,
        version: &str,
        promotion: &Promotion,
    ) -> Result<Promoted> {
        let (registry, package) = (&self.registry, source.package()?);
        let (key, target) = self.open_target(viewer, source, promotion).await?;
        let root = registry.version(source, version).await?;
        let visibility = registry.prospective_visibility(&target).await?;
        if visibility < package.visibility && !promotion.allow_wider_visibility {
            return Err(Error::WiderVisibility(package.visibility, visibility));
        }
        let tags = self.promoted_tags(package, &root, promotion).await?;
        let moved = self.moved_tags(&target, &tags, &root.target).await?;
        let (mut records, skipped_signatures) =
            self.promoted_records(package, &root, &target).await?;
        if records.iter().any(|(record, _)| !record.is_checked) {
            self.check_may_import(viewer, &key.owner).await?;
        }
        let mut aliases = Vec::new();
        for name in moved {
            if package.package_type == CONTAINER {
                let tag = VersionRecord {
                    version: name,
                    target: Some(root.target.clone()),
                    ..VersionRecord::default()
                };
                check_record(CONTAINER, &tag)?;
                records.push((tag, Vec::new()));
            } else {
                aliases.push(name);
            }
        }
        let changed = self.write_records(package, &target, records).await?;
        let target = Box::pin(registry.open::<Write>(viewer, key)).await?;
        for alias in &aliases {
            registry.set_alias(&target, alias, Some(&root.name)).await?;
        }
        Ok(Promoted {
            owner: target.owner().name.clone(),
            version: root.target,
            tags,
            visibility: target.package()?.visibility,
            changed: changed || !aliases.is_empty(),
            skipped_signatures,
            path: target.package()?.path(),
        })
    }

    async fn open_target(
        &self,
        viewer: &Viewer,
        source: &Authorized<Read>,
        promotion: &Promotion,
    ) -> Result<(PackageKey, Authorized<Write>)> {
        viewer.user().ok_or(RegistryError::SignIn)?;
        let key = PackageKey {
            owner: promotion.target_owner.clone(),
            ..source.package()?.key()
        };
        let target = match Box::pin(self.registry.open::<Write>(viewer, key.clone())).await {
            Err(RegistryError::PackageNotFound) => return Err(Error::TargetForbidden),
            opened => opened?,
        };
        if target.owner().id == source.owner().id {
            return Err(invalid(
                "target_owner",
                "choose an owner other than the package's",
            ));
        }
        self.checked_key(&target.owner().name, &key.package_type, &key.name)?;
        Ok((key, target))
    }

    /// Anyone can import forged metadata into their own account, so passing it on needs the same right.
    async fn check_may_import(&self, viewer: &Viewer, owner: &str) -> Result<()> {
        match Box::pin(self.registry.open_owner::<Administer>(viewer, owner)).await {
            Ok(_) => Ok(()),
            Err(RegistryError::Forbidden(_) | RegistryError::PackageNotFound) => {
                Err(Error::UncheckedMetadata)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the name of a tag, or the aliases of a version.
    pub(crate) async fn own_tags(&self, version: &Version) -> Result<Vec<String>> {
        let aliases = self.aliases(version.package_id).await?.into_iter();
        let aliases = aliases.filter(|it| it.version == version.name);
        let tag = version.is_tag().then(|| version.name.clone());
        Ok(aliases.map(|it| it.name).chain(tag).collect())
    }

    /// Returns the tags or aliases that the version gets at the target.
    async fn promoted_tags(
        &self,
        package: &Package,
        root: &Version,
        promotion: &Promotion,
    ) -> Result<Vec<String>> {
        let own = self.own_tags(root).await?;
        let tags = promotion.tags.as_ref().unwrap_or(&own);
        if tags.len() > MAX_PROMOTED_TAGS {
            return Err(invalid("tags", format!("list up to {MAX_PROMOTED_TAGS}")));
        }
        if tags.iter().any(String::is_empty) {
            return Err(invalid("tags", "a tag cannot be empty"));
        }
        // Each type has its own rules for aliases, which those of the source have passed.
        if let Some(format) = self.server.format(&package.package_type) {
            let default = format.default_alias();
            if tags.iter().any(|tag| tag != default && !own.contains(tag)) {
                return Err(invalid(
                    "tags",
                    format!("use {default} or the version's own aliases"),
                ));
            }
        }
        Ok(tags.clone())
    }

    /// Returns the tags that do not point at `version` in the target yet, if all of them may.
    async fn moved_tags(
        &self,
        target: &Authorized<Write>,
        tags: &[String],
        version: &str,
    ) -> Result<Vec<String>> {
        let Ok(package) = target.package() else {
            return Ok(tags.to_vec());
        };
        let found = self.registry.find_versions(target, tags).await?;
        let aliases = self.aliases(package.id).await?;
        let found = found
            .iter()
            .filter(|it| it.is_tag())
            .map(|it| (&it.name, &it.target));
        let existing = found.chain(aliases.iter().map(|it| (&it.name, &it.version)));
        // The immutability patterns of other types name versions.
        let format = self.server.format(&package.package_type);
        let protects_tags = format.is_none_or(|it| it.has_commits());
        let mut moved = tags.to_vec();
        for (tag, pointee) in existing.filter(|it| tags.contains(it.0) && !it.1.is_empty()) {
            if pointee == version {
                moved.retain(|it| it != tag);
            } else if protects_tags && package.immutable_tags.matches(tag) {
                return Err(RegistryError::ImmutableTag(tag.clone()).into());
            }
        }
        Ok(moved)
    }

    /// Reads what is promoted. Also returns the attachments that are left out.
    async fn promoted_records(
        &self,
        package: &Package,
        root: &Version,
        target: &Authorized<Write>,
    ) -> Result<(Records, Vec<String>)> {
        let outline = self.outline(root.package_id).await?;
        let items = with_signatures(&outline, root, &[])?;
        let is_yanked = |it: &&Item| it.id == root.target_id && it.state == VersionState::Yanked;
        if root.state == VersionState::Yanked || items.iter().any(is_yanked) {
            return Err(refused(&root.name, "it is yanked"));
        }
        let reasons = self.refused(&package.key(), &items).await?;
        if let Some(reason) = reasons.get(&root.target_id) {
            return Err(refused(&root.name, reason));
        }
        let tags = items.iter().filter(|item| item.is_tag());
        let tags = Vec::from_iter(tags.map(|tag| tag.version.clone()));
        let mut existing = self.registry.find_versions(target, &tags).await?;
        existing.retain(|tag| items.iter().all(|item| item.version != tag.target));
        let mut skipped = Vec::from_iter(existing.into_iter().map(|tag| tag.name));
        for item in items.iter().filter(|it| reasons.contains_key(&it.id)) {
            if !skipped.contains(&item.version) {
                skipped.push(item.version.clone());
            }
        }
        let mut records = Vec::new();
        for item in with_signatures(&outline, root, &skipped)? {
            let found = self.record(item.id).await?;
            let (mut record, blobs) = found.ok_or(RegistryError::Contended)?;
            // The mark is read last, so that it covers an import that ran meanwhile.
            let checked =
                "SELECT count(*) FROM registry_versions WHERE id = $1 AND is_unchecked = 0";
            record.is_checked = self.db.fetch_one::<u64>(sql!(checked, item.id)).await? == 1;
            records.push((record, blobs));
        }
        Ok((records, skipped))
    }

    /// Charges the quota and writes the records. Returns whether the target changed.
    async fn write_records(
        &self,
        source: &Package,
        target: &Authorized<Write>,
        records: Records,
    ) -> Result<bool> {
        let registry = &self.registry;
        let blobs = Vec::from_iter(records.iter().flat_map(|(_, blobs)| blobs).copied());
        registry.charge_new_content(target, &blobs).await?;
        let format = self.server.format(&source.package_type);
        let options = ImportOptions {
            ignores_case: format.is_some_and(|it| it.ignores_case()),
            ..ImportOptions::default()
        };
        let (storage, mut changed) = (self.write_options(target, &source.key()), false);
        for (mut record, blobs) in records {
            record.promoted_from = Some(source.owner.clone());
            let (name, is_tag) = (record.version.clone(), record.target.is_some());
            let written = registry.promote_version(target, record, &blobs, options, &storage);
            match written.await? {
                Imported::Created | Imported::Updated => changed = true,
                Imported::Conflict(cause) => {
                    return Err(refused(&name, format!("the target reports that {cause}")));
                }
                Imported::Missing(_) => return Err(RegistryError::Contended.into()),
                Imported::Outdated if is_tag => return Err(RegistryError::Contended.into()),
                Imported::Unchanged | Imported::Outdated => {}
            }
        }
        Ok(changed)
    }
}
