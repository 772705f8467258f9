//! The switch that syncs OSV's public database.

use domain::DbError;
use domain::audit::Event;
use platform_db::{Batch, sql};
use platform_jobs::{Job, Queue};
use platform_outbound::Url;

use crate::sync::Sync;
use crate::{Address, Advisories, Config};

const BUCKET: &str = "https://osv-vulnerabilities.storage.googleapis.com";

/// The supported ecosystems, by the names of their directories in the bucket.
pub(crate) const ECOSYSTEMS: [&str; 18] = [
    "crates.io",
    "Go",
    "Maven",
    "NuGet",
    "Packagist",
    "PyPI",
    "RubyGems",
    "npm",
    "AlmaLinux",
    "Alpine",
    "Chainguard",
    "Debian",
    "openSUSE",
    "Red Hat",
    "Rocky Linux",
    "SUSE",
    "Ubuntu",
    "Wolfi",
];

fn file_of(config: &Config, ecosystem: &str) -> Option<Address> {
    let mut url = match &config.osv_url {
        Some(mirror) => mirror.0.clone(),
        None => Url::parse(BUCKET).ok()?,
    };
    url.path_segments_mut()
        .ok()?
        .pop_if_empty()
        .extend([ecosystem, "all.zip"]);
    Some(Address(url))
}

impl Advisories {
    /// Returns the files that are kept in sync.
    pub(crate) async fn addresses(&self) -> Result<Vec<Address>, DbError> {
        let (config, mut all) = (&*self.config, self.config.urls.clone());
        if self.freshness().await?.is_osv_enabled {
            let files = config
                .osv_ecosystems
                .iter()
                .filter_map(|it| file_of(config, it));
            all.extend(files.filter(|it| !config.urls.contains(it)));
        }
        Ok(all)
    }

    /// Sets the switch. Turning it on starts a sync.
    pub(crate) async fn set_osv(&self, is_on: bool) -> Result<(), DbError> {
        let upsert = "INSERT INTO advisory_settings (id, is_osv_enabled) VALUES (1, $1) \
                      ON CONFLICT (id) DO UPDATE SET is_osv_enabled = excluded.is_osv_enabled";
        let audit = Event::new("advisories.update", "osv").detail("enabled", is_on);
        self.db
            .execute(vec![sql!(upsert, is_on), audit.statement(&self.db)])
            .await?;
        if is_on {
            Queue(&self.db).run_now(Sync::NAME, Batch::new()).await?;
        }
        Ok(())
    }
}
