//! The features that a frontend mounts besides git, repositories and accounts.

use std::sync::Arc;

use frontend::{AppState, Module};
use registry_core::{Registry, RegistryModule};
use registry_oci::OciModule;

use crate::config::Config;

/// Returns the feature modules, in the order of their navigation entries.
pub(crate) fn features(
    state: &Arc<AppState>,
    config: &Config,
) -> anyhow::Result<Vec<Box<dyn Module>>> {
    config.registry.validate()?;
    let registry = Registry::new(state, config.registry.clone());
    Ok(vec![
        Box::new(RegistryModule::new(&registry)),
        Box::new(OciModule::new(state, &registry)),
    ])
}
