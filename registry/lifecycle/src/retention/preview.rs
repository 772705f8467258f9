//! Listing what a rule would remove.

use std::collections::BTreeMap;

use chunking::BlobId;
use frontend_core::time::rfc3339;
use platform_db::Slice;
use registry_core::{Package, RemovalSet};
use runtime::Timestamp;
use serde::{Deserialize, Serialize, Serializer};

use super::Retention;
use super::plan::{Extent, Plan, Removal};
use crate::error::Result;
use crate::limits::MAX_PREVIEW_PACKAGES;
use crate::module::Lifecycle;
use crate::rules::Access;

/// A version, tag or build that a rule removes.
#[derive(Debug, Serialize, utoipa::ToSchema)]
#[schema(as = PackageRetentionItem)]
pub(crate) struct PreviewItem {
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
    /// The bytes of its files and parts, including those that other versions share.
    pub(crate) size: u64,
    /// The time of its last upload.
    #[serde(serialize_with = "write_time")]
    #[schema(value_type = String, format = DateTime)]
    pub(crate) published_at: Timestamp,
    /// The time of its last use. Builds have none.
    #[serde(serialize_with = "write_optional_time")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub(crate) last_used_at: Option<Timestamp>,
}

fn write_time<S: Serializer>(time: &Timestamp, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&rfc3339(*time))
}

fn write_optional_time<S: Serializer>(
    time: &Option<Timestamp>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    time.map(rfc3339).serialize(serializer)
}

/// The plan of a preview, from which a run may not deviate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ShownPlan {
    /// The time for which it was made.
    pub(super) time: Timestamp,
    /// The fingerprint of what remains to be removed, by the id of each package.
    pub(super) packages: BTreeMap<i64, u64>,
}

/// The versions that a rule would remove now.
#[derive(Debug, Default, Serialize, utoipa::ToSchema)]
#[schema(as = PackageRetentionPreview)]
pub(crate) struct Preview {
    /// One page of them. An image is listed once for each of its tags.
    pub(crate) versions: Vec<PreviewItem>,
    /// The entries on all pages.
    pub(crate) total: u64,
    /// The versions, images or builds that go. An image counts once.
    pub(crate) total_versions: u64,
    /// The tags that go.
    pub(crate) total_tags: u64,
    /// The bytes that the owner's storage shrinks by once they are purged.
    pub(crate) total_size: u64,
    /// The versions or images that stay only because they are in use.
    pub(crate) kept_in_use: u64,
    /// False if the rule covers more packages than a preview examines.
    pub(crate) complete: bool,
    /// A text that names all of this. A run that is given it removes nothing else.
    pub(crate) plan: String,
    /// The part of `total_size` that others store too. Only site administrators may see it.
    #[serde(skip)]
    pub(crate) held_elsewhere: u64,
    #[serde(skip)]
    pub(super) shown: ShownPlan,
}

impl Preview {
    fn add(&mut self, package: &Package, removal: &Removal, slice: Slice) {
        self.total_versions += u64::from(removal.has_content);
        self.total_tags += removal.count_tags();
        for name in &removal.names {
            self.total += 1;
            if self.total > slice.offset && self.versions.len() < slice.limit as usize {
                self.versions.push(PreviewItem {
                    package_type: package.package_type.clone(),
                    name: package.name.clone(),
                    version: name.version.clone(),
                    build: match &removal.extent {
                        Extent::Build(build, _) => Some(build.clone()),
                        Extent::Versions(..) => None,
                    },
                    size: removal.size,
                    published_at: removal.published,
                    last_used_at: removal.used,
                });
            }
        }
    }
}

impl Lifecycle {
    /// Lists what a rule, saved or not, would remove now, by package.
    pub(crate) async fn preview(
        &self,
        access: &Access,
        rule: &Retention,
        slice: Slice,
    ) -> Result<Preview> {
        let owner = access.owner().id;
        let plan = Plan::new(self, owner, rule)?;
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
        preview.shown.time = plan.now;
        let mut set = RemovalSet::default();
        for package in &packages {
            let removals = Box::pin(self.removals(&plan, package)).await?;
            preview.kept_in_use += removals.in_use;
            if !removals.list.is_empty() {
                (preview.shown.packages).insert(package.id.0, removals.fingerprint());
            }
            for removal in &removals.list {
                removal.add_to(&mut set);
                preview.add(package, removal, slice);
            }
        }
        let freed = self.registry.freed_bytes(owner, &set).await?;
        (preview.total_size, preview.held_elsewhere) = (freed.bytes, freed.held_elsewhere);
        let packages = serde_json::json!(preview.shown.packages).to_string();
        preview.plan = BlobId::of(packages.as_bytes()).to_string();
        Ok(preview)
    }
}
