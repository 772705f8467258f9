//! Scans of the registry's container images, the gate on their pulls, and the firewall of remotes.
//!
//! A job reads an image's layers once and stores its inventory. New advisories are matched against that.

mod api;
mod checks;
mod distribution;
mod fields;
mod firewall;
mod gate;
mod inventory;
mod jobs;
mod layers;
mod limits;
mod packages;
mod pages;
mod poms;
mod repository;
mod rpm;
mod signatures;
mod store;

use std::sync::Arc;
use std::time::Duration;

use axum::{Extension, Router};
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module};
use platform_db::{Db, Schema};
use quick_cache::sync::Cache;
use registry_core::Registry;
use review_dependencies::Advisories;
use review_findings::Findings;

pub use crate::firewall::Firewall;
pub use crate::poms::RegistryPoms;

/// The package type of images.
const CONTAINER: &str = "container";

/// The scanner of images. Cheap to clone. Mount it after `RegistryModule`, whose tables it references, and
/// hand a clone to `OciModule::with_security`.
#[derive(Clone, Debug)]
pub struct ImageScanner {
    registry: Arc<Registry>,
    findings: Findings,
    advisories: Advisories,
    db: Db,
    /// Owners without a gate, and the monotonic time until which that is assumed.
    ungated: Arc<Cache<String, Duration>>,
}

type Service = Extension<ImageScanner>;

impl ImageScanner {
    /// Creates the module.
    pub fn new(registry: &Arc<Registry>, findings: &Findings, advisories: &Advisories) -> Self {
        Self {
            registry: Arc::clone(registry),
            findings: findings.clone(),
            advisories: advisories.clone(),
            db: registry.db.clone(),
            ungated: Arc::new(Cache::new(limits::CACHED_OWNERS)),
        }
    }
}

impl Module for ImageScanner {
    fn schema(&self) -> Option<Schema> {
        Some(store::SCHEMA)
    }

    fn register_jobs(&self, registry: &mut platform_jobs::Registry) {
        jobs::register(self, registry);
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes()
            .layer(extension(Arc::clone(&self.registry)))
            .layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.clone())]
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![OwnedData {
            name: "image policies",
            exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
            delete_foreign: None,
            delete: &[
                "DELETE FROM image_policies WHERE owner_id = $1",
                "DELETE FROM image_signature_policies WHERE owner_id = $1",
            ],
        }]
    }
}
