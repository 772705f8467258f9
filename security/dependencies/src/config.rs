//! The `[advisories]` settings.

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::time::Duration;

use platform_db::text_enum;
use platform_jobs::Schedule;
use platform_outbound::Url;
use serde::{Deserialize, Serialize};

/// The `[advisories]` settings. By default, no other host is called.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Whether OSV's database is synced, until an administrator uses the switch.
    pub osv: bool,
    /// A mirror of OSV's bucket.
    pub osv_url: Option<Address>,
    /// The ecosystems that are synced from OSV.
    pub osv_ecosystems: Vec<String>,
    /// The days after its last sync, or the newest record of an upload, at which an ecosystem is stale; 0 for never.
    pub max_age_days: u32,
    /// Further files of OSV records that are kept in sync.
    pub urls: Vec<Address>,
    /// The times of syncs.
    pub schedule: Schedule,
    /// The number of changed records after which a sync yields to other jobs.
    pub records_per_round: NonZeroU64,
    /// The registries that supply latest versions and licences.
    pub registries: BTreeMap<RegistryKind, Address>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            osv: false,
            osv_url: None,
            osv_ecosystems: crate::osv::ECOSYSTEMS.map(str::to_owned).into(),
            max_age_days: 7,
            urls: Vec::new(),
            schedule: Schedule::every(Duration::from_secs(6 * 3600)),
            records_per_round: const { NonZeroU64::new(100_000).unwrap() },
            registries: BTreeMap::new(),
        }
    }
}

text_enum! {
    /// The protocol of a registry.
    #[derive(PartialOrd, Ord)]
    pub enum RegistryKind {
        /// That of registry.npmjs.org.
        Npm = "npm",
        /// The JSON API of pypi.org.
        Pypi = "pypi",
        /// The web API of crates.io.
        Cargo = "cargo",
        /// A module proxy.
        Go = "go",
        /// A Maven repository.
        Maven = "maven",
        /// The API of rubygems.org.
        Rubygems = "rubygems",
        /// The package content resource of NuGet.
        Nuget = "nuget",
        /// That of repo.packagist.org.
        Composer = "composer",
    }
}

/// An `http` or `https` URL without a password. It is displayed without its query.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Address(pub(crate) Url);

impl TryFrom<String> for Address {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let url = Url::parse(&text)
            .ok()
            .filter(|url| matches!(url.scheme(), "http" | "https"));
        let url = url.filter(|url| url.username().is_empty() && url.password().is_none());
        url.map(Self)
            .ok_or("expected an http or https URL without a user name or password")
    }
}

impl From<Address> for String {
    fn from(address: Address) -> Self {
        address.0.into()
    }
}

impl std::fmt::Display for Address {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let path = self.0.path().trim_end_matches('/');
        write!(out, "{}{path}", self.0.origin().ascii_serialization())
    }
}
