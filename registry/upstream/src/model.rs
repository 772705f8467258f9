//! Remote and virtual registries and their settings.

use std::time::Duration;

use domain::AccountId;
use platform_db::{id_type, text_enum};
use registry_core::Visibility;
use runtime::Timestamp;
use serde::{Deserialize, Deserializer, Serialize};
use storage_node_api::DedupDomain;
use url::Url;

use crate::absence::Replay;
use crate::{CacheScope, UpstreamError};

id_type! {
    /// The id of a remote or virtual registry.
    pub struct RegistryId;
}

/// A remote or virtual registry.
#[derive(Clone, Debug, Deserialize)]
pub struct NamedRegistry {
    /// Its id.
    pub id: RegistryId,
    /// Its owner's id.
    pub owner_id: AccountId,
    /// Its owner's name.
    pub owner: String,
    /// Its name, in lower case.
    pub name: String,
    /// The package type that it serves.
    #[serde(rename = "type")]
    pub package_type: String,
    /// The audience that its owner chose.
    pub setting: Visibility,
    /// Its audience, which is never wider than its owner's.
    pub visibility: Visibility,
    /// Whether it is the instance's default registry of its type.
    pub is_default: bool,
    /// Its kind and settings.
    #[serde(deserialize_with = "parse_settings")]
    pub settings: Settings,
    /// The time of the last change, which differs after every change.
    pub updated: Timestamp,
    pub(crate) origin: Option<i64>,
}

fn parse_settings<'de, D: Deserializer<'de>>(column: D) -> Result<Settings, D::Error> {
    serde_json::from_str(&String::deserialize(column)?).map_err(serde::de::Error::custom)
}

/// The kind of a registry, with its settings. This is a stored format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Settings {
    /// A pull-through cache.
    Remote(RemoteSettings),
    /// Local packages in front of remotes.
    Virtual(VirtualSettings),
}

/// The settings of a pull-through cache.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RemoteSettings {
    /// The upstream's address, as its clients are given it.
    pub url: String,
    /// The user name for Basic authentication. Without it, a password is sent as a bearer token.
    pub username: String,
    /// Whether a password is stored.
    pub has_password: bool,
    /// The seconds for which an index is served before it is revalidated.
    pub max_age_seconds: u32,
    /// The days after which unused content is removed.
    pub keep_unused_days: u32,
    /// The seconds to wait for a response to begin; 0 for the default.
    pub response_timeout_seconds: u32,
    /// The seconds of silence after which a download is resumed; 0 for the default.
    pub idle_timeout_seconds: u32,
    /// Whether 401 and 403 can mean "not found".
    pub denied_means_missing: bool,
    /// A path that the upstream must serve before anything counts as missing; may be empty.
    pub access_check_path: String,
    /// Whether a later remote may respond for a merged name that is new to this one while its upstream fails.
    pub skip_when_down: bool,
    /// The public key that must have signed the upstream's indexes; may be empty. The type checks it.
    pub signing_key: String,
    /// The treatment of cached versions that the upstream removes.
    pub removed_versions: RemovedVersions,
    /// Whether it sends no request, expires nothing and lists only what it has.
    pub offline: bool,
}

impl Default for RemoteSettings {
    fn default() -> Self {
        Self {
            url: String::new(),
            username: String::new(),
            has_password: false,
            max_age_seconds: 300,
            keep_unused_days: 90,
            response_timeout_seconds: 0,
            idle_timeout_seconds: 0,
            denied_means_missing: true,
            access_check_path: String::new(),
            skip_when_down: false,
            signing_key: String::new(),
            removed_versions: RemovedVersions::Keep,
            offline: false,
        }
    }
}

text_enum! {
    /// The treatment of a cached version that the upstream has removed.
    pub enum RemovedVersions {
        /// It is served to clients that name it, but is not offered as the newest.
        Keep = "keep",
        /// It also stays in every index.
        List = "list",
        /// It is no longer found through an index or a tag.
        Drop = "drop",
    }
}

/// The settings of a virtual registry. Patterns match whole package names, with `*` and `?`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct VirtualSettings {
    /// The accounts whose packages come first, in order. New packages go to the first.
    pub owners: Vec<AccountId>,
    /// Remotes of the same owner and type, in order.
    pub remotes: Vec<RegistryId>,
    /// The only names that may come from remotes. Empty allows all.
    pub allow: Vec<String>,
    /// Names that never come from remotes.
    pub deny: Vec<String>,
    /// Names whose versions may come from several owners and remotes.
    pub merge: Vec<String>,
    /// The hours for which a new upstream version is withheld.
    pub minimum_age_hours: u32,
    /// Names to which the minimum age does not apply.
    pub minimum_age_exempt: Vec<String>,
}

/// A remote that is ready for [`Upstreams::fetch`](crate::Upstreams::fetch).
#[derive(Clone, Debug)]
pub struct Remote {
    /// Its id.
    pub id: RegistryId,
    /// Its owner's name.
    pub owner: String,
    /// Its name.
    pub name: String,
    /// The time of the last change to its settings.
    pub updated: Timestamp,
    /// Its settings.
    pub settings: RemoteSettings,
    /// The place of its content in the cache.
    pub scope: CacheScope,
    /// Texts of which each index of its type has one, unless it is binary. One that begins with a line break
    /// also matches at the start. A reply without any does not replace an index.
    pub index_marks: &'static [&'static str],
    /// Whether the upstream is a container registry.
    pub(crate) is_container: bool,
    /// Whether its clients request every checksum of a file.
    pub(crate) needs_all_checksums: bool,
    /// Whether its indexes are gzip files without an extension.
    pub(crate) has_gzip_indexes: bool,
    /// Its position among the remotes of the request, which share `replay`.
    pub(crate) position: usize,
    pub(crate) replay: Replay,
}

impl Remote {
    /// Resolves an absolute URL, or a path below the upstream's address.
    pub fn url(&self, location: &str) -> Result<Url, UpstreamError> {
        let base = Url::parse(&format!("{}/", self.settings.url.trim_end_matches('/')));
        let url = base.and_then(|base| base.join(location));
        url.map_err(|error| self.failed(format!("it names an invalid URL: {error}")))
    }

    /// Whether a location is on the upstream's own server. Any other host may be a publisher's.
    pub fn is_own(&self, location: &str) -> bool {
        let origins = [location, ""].map(|it| self.url(it).map(|url| url.origin()));
        matches!(origins, [Ok(a), Ok(b)] if a == b)
    }

    /// Returns the error that this remote's upstream has failed.
    pub fn failed(&self, cause: impl ToString) -> UpstreamError {
        UpstreamError::Unavailable {
            remote: self.name.clone(),
            cause: cause.to_string(),
            backpressure: None,
        }
    }

    /// Fails if the remote is offline.
    pub(crate) fn require_online(&self) -> Result<(), UpstreamError> {
        match self.settings.offline {
            true => Err(self.failed("the remote is offline")),
            false => Ok(()),
        }
    }

    /// Returns the error for a status that the upstream kept sending.
    pub(crate) fn busy(
        &self,
        status: http::StatusCode,
        failure: platform_outbound::Transient,
    ) -> UpstreamError {
        let advice = failure
            .pause
            .map(|it| format!("; try again in {} seconds", it.as_secs().max(1)));
        UpstreamError::Unavailable {
            remote: self.name.clone(),
            cause: format!("it responded with {status}{}", advice.unwrap_or_default()),
            // A server error that asks for no pause is an outage, not a demand to slow down.
            backpressure: crate::Backpressure::of(failure)
                .filter(|_| failure.pause.is_some() || !status.is_server_error()),
        }
    }

    /// Describes a registry that is only read, without a cache or credentials.
    pub fn detached(url: String, domain: DedupDomain) -> Self {
        Self {
            id: RegistryId(0),
            owner: String::new(),
            name: String::new(),
            updated: Timestamp(0),
            settings: RemoteSettings {
                url,
                ..RemoteSettings::default()
            },
            scope: CacheScope {
                id: 0,
                charged_to: None,
                domain,
                keep: Duration::ZERO,
                origin: None,
            },
            index_marks: &[],
            is_container: false,
            needs_all_checksums: false,
            has_gzip_indexes: false,
            position: 0,
            replay: Replay::default(),
        }
    }

    /// Whether cached versions stay served when the upstream removes them.
    pub fn keeps_removed(&self) -> bool {
        self.settings.removed_versions != RemovedVersions::Drop
    }

    pub(crate) fn max_age(&self) -> Duration {
        Duration::from_secs(self.settings.max_age_seconds.into())
    }
}
