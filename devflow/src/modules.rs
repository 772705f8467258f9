//! The features that a frontend mounts besides git, repositories and accounts.

use std::sync::Arc;

use frontend::{AppState, Module};

use crate::config::Config;

/// Returns the feature modules, in the order of their navigation entries.
pub(crate) fn features(
    _state: &Arc<AppState>,
    _config: &Config,
) -> anyhow::Result<Vec<Box<dyn Module>>> {
    Ok(Vec::new())
}
