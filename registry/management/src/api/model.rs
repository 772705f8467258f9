//! Path parameters and JSON bodies of the registry API.

use std::collections::BTreeMap;

use domain::accounts::Owner;
use frontend_core::time::rfc3339;
use registry_core::pages::version_path;
use registry_core::{Dependency, Details, Package, Version, VersionState, Visibility};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::packages::Packages;
use crate::versions::File;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct NamePath {
    /// The package type or an alias of it, such as `npm` or `docker`.
    #[serde(rename = "type")]
    pub(super) package_type: String,
    /// The owner's account name.
    pub(super) namespace: String,
    /// The package's name. Its slashes may be encoded.
    pub(super) name: String,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct IdPath {
    /// The package's id.
    #[param(value_type = i64)]
    pub(super) id: String,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct VersionPath {
    /// The package's id.
    #[param(value_type = i64)]
    pub(super) id: String,
    /// A version, or an image's tag or digest.
    pub(super) version: String,
}

/// A package.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct RegistryPackage {
    id: i64,
    #[serde(rename = "type")]
    package_type: String,
    /// The owner's account name.
    namespace: String,
    name: String,
    /// The summary of the version that was published last.
    description: String,
    visibility: Visibility,
    downloads_total: u64,
    /// The time of the last publish.
    #[schema(format = DateTime)]
    updated_at: String,
    html_url: String,
}

/// A package with its latest version.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct RegistryPackageDetail {
    #[serde(flatten)]
    pub(super) package: RegistryPackage,
    /// The version that a client gets if it names none.
    pub(super) latest_version: Option<String>,
    /// Names for versions, such as npm's dist-tags.
    pub(super) aliases: BTreeMap<String, String>,
    /// The full name of the linked repository, if the caller may see it.
    pub(super) repository: Option<String>,
}

/// A version of a package.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct RegistryVersion {
    version: String,
    state: VersionState,
    /// Why it is deprecated or yanked.
    reason: String,
    /// In bytes.
    size: u64,
    downloads_total: u64,
    #[schema(format = DateTime)]
    published_at: String,
    html_url: String,
}

/// A version with its contents.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct RegistryVersionDetail {
    #[serde(flatten)]
    pub(super) version: RegistryVersion,
    pub(super) details: Details,
    /// The first 1,024 files by name.
    pub(super) files: Vec<File>,
    /// The number of all its files.
    pub(super) file_count: u64,
    pub(super) dependencies: Vec<Dependency>,
}

/// The use of a package.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct RegistryPackageStats {
    pub(super) downloads_total: u64,
    pub(super) downloads_last_30d: u64,
    /// The number of its dependents that the caller may see.
    pub(super) dependents: u64,
    /// The version that a client gets if it names none.
    pub(super) latest_version: Option<String>,
    /// When that version was published.
    #[schema(format = DateTime)]
    pub(super) published_at: Option<String>,
    /// The last 30 days in UTC, oldest first.
    pub(super) downloads_per_day: Vec<DailyDownloads>,
}

/// The downloads of one day.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct DailyDownloads {
    #[schema(format = Date)]
    pub(super) date: String,
    pub(super) downloads: u64,
}

impl RegistryPackage {
    pub(super) fn of(packages: &Packages, package: &Package) -> Self {
        Self {
            id: package.id.0,
            package_type: package.package_type.clone(),
            namespace: package.owner.clone(),
            name: package.name.clone(),
            description: package.description.clone(),
            visibility: package.visibility,
            downloads_total: package.downloads,
            updated_at: rfc3339(package.updated),
            html_url: packages.url(&package.path()),
        }
    }
}

impl RegistryVersion {
    pub(super) fn of(
        packages: &Packages,
        owner: &Owner,
        package: &Package,
        version: Version,
    ) -> Self {
        Self {
            html_url: packages.url(&version_path(owner, package, &version.name)),
            version: version.name,
            state: version.state,
            reason: version.reason,
            size: version.size,
            downloads_total: version.downloads,
            published_at: rfc3339(version.created),
        }
    }
}
