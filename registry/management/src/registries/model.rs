//! The JSON bodies of registries, and what a viewer sees of them.

use std::collections::HashMap;
use std::sync::Arc;

use domain::Viewer;
use frontend_core::permission::{Administer, Read};
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use platform_db::Failure;
use registry_core::{OwnerAccess, RegistryError, Visibility};
use registry_protocol::PackageServer;
use registry_upstream::{NamedRegistry, RemovedVersions, Settings, UpstreamError};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::types::address;

/// The kind of a registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = RegistryKind)]
pub(super) enum Kind {
    Remote,
    Virtual,
}

impl Kind {
    pub(super) fn of(settings: &Settings) -> Self {
        match settings {
            Settings::Remote(_) => Self::Remote,
            Settings::Virtual(_) => Self::Virtual,
        }
    }

    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Remote => "remote",
            Self::Virtual => "virtual",
        }
    }
}

/// The definition of a registry. A new one needs `name`, `type` and `kind`, which never change. An
/// edit keeps the fields that it leaves out.
#[derive(Default, Serialize, Deserialize, ToSchema)]
pub(super) struct RegistryOptions {
    pub(super) name: Option<String>,
    /// A package type, such as `npm` or `container`.
    #[serde(rename = "type")]
    pub(super) package_type: Option<String>,
    pub(super) kind: Option<Kind>,
    pub(super) visibility: Option<Visibility>,
    /// Whether it is the instance's default of its type. Only the `default` routes change this.
    pub(super) is_default: Option<bool>,
    /// Remote: the upstream's address.
    pub(super) url: Option<String>,
    /// Remote: the user name. Without it, the password is sent as a bearer token.
    pub(super) username: Option<String>,
    /// Remote: never returned. Empty text removes it, and so does a change of the URL's host.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(write_only)]
    pub(super) password: Option<String>,
    /// Remote: how long an index or tag is served before it is revalidated.
    pub(super) max_age_seconds: Option<u32>,
    /// Remote: how long unused content stays in the cache.
    pub(super) keep_unused_days: Option<u32>,
    /// Remote: how long to wait for a response to begin. 0 means the default, 120.
    pub(super) response_timeout_seconds: Option<u32>,
    /// Remote: the silence after which a download is resumed. 0 means the default, 20.
    pub(super) idle_timeout_seconds: Option<u32>,
    /// Remote: whether 401 and 403 can mean "not found". With credentials, this needs `access_check_path`.
    pub(super) denied_means_missing: Option<bool>,
    /// Remote: a private file that the upstream must serve before anything counts as missing.
    pub(super) access_check_path: Option<String>,
    /// Remote: whether later remotes may serve new merged names while it fails. Set it only for a public upstream.
    pub(super) skip_when_down: Option<bool>,
    /// Remote: whether it sends no request, expires nothing and lists only what it has.
    pub(super) offline: Option<bool>,
    /// Remote: the public key that must have signed the indexes: OpenPGP, or RSA in PEM for Hex and Alpine.
    pub(super) signing_key: Option<String>,
    /// Remote: `keep`, `list` or `drop` the cached versions that the upstream removes.
    #[schema(value_type = Option<String>)]
    pub(super) removed_versions: Option<RemovedVersions>,
    /// Virtual: the accounts whose packages come first, in order.
    pub(super) owners: Option<Vec<String>>,
    /// Virtual: remotes of the same owner and type, in order.
    pub(super) remotes: Option<Vec<String>>,
    /// Virtual: patterns of the only names that may come from remotes. Empty allows all.
    pub(super) allow: Option<Vec<String>>,
    /// Virtual: patterns of the names that never come from remotes.
    pub(super) deny: Option<Vec<String>>,
    /// Virtual: patterns of the names whose versions may come from several owners and remotes.
    pub(super) merge: Option<Vec<String>>,
    /// Virtual: how long a new upstream version is withheld.
    pub(super) minimum_age_hours: Option<u32>,
    /// Virtual: patterns of the names that are not withheld.
    pub(super) minimum_age_exempt: Option<Vec<String>>,
}

/// A remote or virtual registry. The settings of its kind are `null` unless the viewer administers
/// the owner's packages.
#[derive(Serialize, ToSchema)]
#[schema(as = PackageRegistry)]
pub(super) struct RegistryModel {
    id: i64,
    owner: String,
    #[serde(flatten)]
    pub(super) options: RegistryOptions,
    has_password: Option<bool>,
    /// The visibility in effect, which is never wider than the owner's.
    effective_visibility: Visibility,
    /// The URL for clients; for `container`, the start of image names.
    pub(super) address: String,
    pub(super) cache_entries: u64,
    pub(super) cache_bytes: u64,
    updated_at: String,
}

/// The registries as one viewer sees and changes them.
#[derive(Debug)]
pub(super) struct Registries {
    pub(super) server: Arc<PackageServer>,
    pub(super) viewer: Viewer,
    pub(super) base: BaseUrl,
}

/// Turns the refusal of a permission check into `false`.
pub(super) fn is_granted<T>(checked: Result<T, RegistryError>) -> Result<bool, UpstreamError> {
    match checked.map_err(UpstreamError::from) {
        Err(UpstreamError::Other(
            Failure::NotFound | Failure::Forbidden | Failure::Unauthenticated,
            _,
        )) => Ok(false),
        checked => checked.map(|_| true),
    }
}

impl Registries {
    /// Lists the registries that the viewer may use.
    pub(super) async fn list(
        &self,
        access: &OwnerAccess<Read>,
    ) -> Result<Vec<NamedRegistry>, UpstreamError> {
        let (upstreams, mut decided) = (&self.server.upstreams, HashMap::new());
        let mut visible = Vec::new();
        for named in upstreams.list(access).await? {
            let key = (named.visibility, named.package_type.clone());
            let may_use = match decided.get(&key) {
                Some(may_use) => *may_use,
                None => is_granted(upstreams.check_read(&self.viewer, &named).await)?,
            };
            decided.insert(key, may_use);
            visible.extend(may_use.then_some(named));
        }
        Ok(visible)
    }

    /// Finds a registry that the viewer may use.
    pub(super) async fn find<P>(
        &self,
        access: &OwnerAccess<P>,
        name: &str,
    ) -> Result<NamedRegistry, UpstreamError> {
        let upstreams = &self.server.upstreams;
        let found = upstreams.find(&access.owner().name, name).await?;
        let named = found.ok_or(UpstreamError::NotFound)?;
        match is_granted(upstreams.check_read(&self.viewer, &named).await)? {
            true => Ok(named),
            false => Err(UpstreamError::NotFound),
        }
    }

    pub(super) async fn may_administer(&self, owner: &str) -> Result<bool, UpstreamError> {
        let registry = &self.server.registry;
        is_granted(registry.open_owner::<Administer>(&self.viewer, owner).await)
    }

    /// Describes registries, with their settings if `is_administrator`.
    pub(super) async fn describe(
        &self,
        registries: &[NamedRegistry],
        is_administrator: bool,
    ) -> Result<Vec<RegistryModel>, UpstreamError> {
        let ids = Vec::from_iter(registries.iter().map(|named| named.id.0));
        let sizes = self.server.upstreams.cache_sizes(&ids).await?;
        let mut models = Vec::new();
        for named in registries {
            let size = sizes.iter().find(|size| size.0 == named.id.0);
            let (_, cache_entries, cache_bytes) = size.copied().unwrap_or_default();
            let (settings, has_password) = match is_administrator {
                true => self.settings(named).await?,
                false => (RegistryOptions::default(), None),
            };
            models.push(RegistryModel {
                id: named.id.0,
                owner: named.owner.clone(),
                options: RegistryOptions {
                    name: Some(named.name.clone()),
                    package_type: Some(named.package_type.clone()),
                    kind: Some(Kind::of(&named.settings)),
                    visibility: Some(named.setting),
                    is_default: Some(named.is_default),
                    ..settings
                },
                has_password,
                effective_visibility: named.visibility,
                address: address(&self.base, named),
                cache_entries,
                cache_bytes,
                updated_at: rfc3339(named.updated),
            });
        }
        Ok(models)
    }

    pub(super) async fn describe_one(
        &self,
        named: &NamedRegistry,
        is_administrator: bool,
    ) -> Result<RegistryModel, UpstreamError> {
        let described = self.describe(std::slice::from_ref(named), is_administrator);
        described.await?.pop().ok_or(UpstreamError::NotFound)
    }

    /// Returns a registry's settings, without the owners that the viewer cannot see, and whether it
    /// has a password.
    async fn settings(
        &self,
        named: &NamedRegistry,
    ) -> Result<(RegistryOptions, Option<bool>), UpstreamError> {
        let settings = match named.settings.clone() {
            Settings::Virtual(settings) => settings,
            Settings::Remote(settings) => {
                let options = RegistryOptions {
                    url: Some(settings.url),
                    username: Some(settings.username),
                    max_age_seconds: Some(settings.max_age_seconds),
                    keep_unused_days: Some(settings.keep_unused_days),
                    response_timeout_seconds: Some(settings.response_timeout_seconds),
                    idle_timeout_seconds: Some(settings.idle_timeout_seconds),
                    denied_means_missing: Some(settings.denied_means_missing),
                    access_check_path: Some(settings.access_check_path),
                    skip_when_down: Some(settings.skip_when_down),
                    offline: Some(settings.offline),
                    signing_key: Some(settings.signing_key),
                    removed_versions: Some(settings.removed_versions),
                    ..RegistryOptions::default()
                };
                return Ok((options, Some(settings.has_password)));
            }
        };
        let organizations = &self.server.registry.state.forge.organizations;
        let mut owners = Vec::new();
        for id in settings.owners {
            let found = organizations.namespace_by_id(&self.viewer, id).await?;
            owners.extend(found.map(|namespace| namespace.owner.name));
        }
        let remotes = self.server.upstreams.remotes(named).await?;
        let options = RegistryOptions {
            owners: Some(owners),
            remotes: Some(remotes.into_iter().map(|remote| remote.name).collect()),
            allow: Some(settings.allow),
            deny: Some(settings.deny),
            merge: Some(settings.merge),
            minimum_age_hours: Some(settings.minimum_age_hours),
            minimum_age_exempt: Some(settings.minimum_age_exempt),
            ..RegistryOptions::default()
        };
        Ok((options, None))
    }
}
