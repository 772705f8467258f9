//! The features that a frontend mounts besides git, repositories and accounts.

use std::sync::Arc;

use frontend::{AppState, Module};
use frontend_admin::{AdminModule, ClusterSource};
use frontend_code::LicenseModule;
use frontend_home::ActivityModule;
use frontend_orgs::OrgsModule;
use frontend_releases::ReleasesModule;
use frontend_wiki::WikiModule;
use registry_core::{Registry, RegistryModule};
use registry_oci::OciModule;

use crate::config::Config;

/// Returns the feature modules, in the order of their navigation entries.
pub(crate) fn features(
    state: &Arc<AppState>,
    config: &Config,
    cluster: Arc<dyn ClusterSource>,
) -> anyhow::Result<Vec<Box<dyn Module>>> {
    config.registry.validate()?;
    let registry = Registry::new(state, config.registry.clone());
    Ok(vec![
        Box::new(ActivityModule::new(state)),
        Box::new(OrgsModule::new(state)),
        Box::new(LicenseModule::new(state)),
        Box::new(ReleasesModule::new(state)),
        Box::new(WikiModule::new(state)),
        Box::new(AdminModule::new(state).with_cluster(cluster)),
        Box::new(RegistryModule::new(&registry)),
        Box::new(OciModule::new(state, &registry)),
    ])
}
