//! The firewall of remote registries, for packages and images, and the advisories behind audits.
//!
//! Each download is checked against the current advisories, so a version that is already cached is
//! refused as soon as one is published. What cannot be checked is refused unless the policy allows it.

mod api;
mod images;
mod licenses;
mod packages;
mod pages;
mod policy;
mod systems;
mod verdicts;
mod violations;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module};
use platform_db::{Db, Schema};
use quick_cache::sync::Cache;
use registry_protocol::{Format, PackageServer};
use registry_upstream::{RegistryId, Upstreams};

pub(crate) use self::policy::{check_patterns, is_exempt};
use crate::ImageScanner;

/// The most policies, and the most recorded violations, that a frontend remembers.
const REMEMBERED: usize = 4096;

/// `settings` is JSON. A violation is a version that broke the policy when it was last requested.
const TABLES: &str = "
CREATE TABLE firewall_policies (
    remote_id BIGINT NOT NULL PRIMARY KEY REFERENCES registry_registries (id) ON DELETE CASCADE,
    settings TEXT NOT NULL
);
CREATE TABLE firewall_violations (
    remote_id BIGINT NOT NULL REFERENCES registry_registries (id) ON DELETE CASCADE,
    name TEXT NOT NULL,
    version TEXT NOT NULL,
    reason TEXT NOT NULL,
    is_refused BIGINT NOT NULL,
    requested_at BIGINT NOT NULL,
    PRIMARY KEY (remote_id, name, version)
)
";

/// The firewall. Cheap to clone. Mount it after `UpstreamModule`, whose table it references, and hand a
/// clone to `OciModule::with_firewall`.
#[derive(Clone, Debug)]
pub struct Firewall {
    scanner: ImageScanner,
    upstreams: Arc<Upstreams>,
    formats: &'static [&'static dyn Format],
    db: Db,
    policies: Arc<Cache<RegistryId, policy::Remembered>>,
    /// The monotonic time until which a violation is not written again.
    recorded: Arc<Cache<(RegistryId, String), Duration>>,
    scans: Arc<images::Scans>,
}

impl Firewall {
    /// Creates the module, and makes `packages` use it for audits and downloads.
    pub fn new(scanner: &ImageScanner, packages: &PackageServer) -> Self {
        let firewall = Self {
            scanner: scanner.clone(),
            upstreams: Arc::clone(&packages.upstreams),
            formats: packages.formats,
            db: scanner.db.clone(),
            policies: Arc::new(Cache::new(REMEMBERED)),
            recorded: Arc::new(Cache::new(REMEMBERED)),
            scans: Arc::new(images::Scans::new(&packages.registry.state)),
        };
        packages.set_security(Arc::new(firewall.clone()));
        firewall
    }
}

impl Module for Firewall {
    fn schema(&self) -> Option<Schema> {
        Some(Schema {
            module: "registry_firewall",
            migrations: &[("policies and violations", TABLES)],
        })
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes()
            .layer(extension(Arc::clone(&self.upstreams.registry)))
            .layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }
}
