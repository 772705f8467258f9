//! Settings that modules add to a new repository.

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use domain::{DbError, Repository};

use crate::api::ApiError;

/// A kind of settings that a module keeps for each repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingsKind {
    /// Labels of issues and pull requests.
    Labels,
    /// Rules for branches and tags.
    Protection,
    /// Webhooks.
    Webhooks,
}

/// Fills a new repository with one kind of settings. The caller has checked all permissions.
#[async_trait]
pub trait RepositorySetup: Debug + Send + Sync {
    /// Returns the kind.
    fn kind(&self) -> SettingsKind;

    /// Copies the settings of a template.
    async fn copy(&self, template: &Repository, repository: &Repository) -> Result<(), DbError>;

    /// Returns the names of the built-in sets.
    fn presets(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// Adds one of the [`presets`](Self::presets).
    async fn add_preset(&self, _name: &str, _repository: &Repository) -> Result<(), ApiError> {
        Ok(())
    }
}

/// The setups of all modules. It is in the extensions of every page and REST request.
#[derive(Clone, Debug)]
pub struct RepositorySetups(pub Arc<[Arc<dyn RepositorySetup>]>);

impl RepositorySetups {
    /// Returns the setup of a kind, if its module is mounted.
    pub fn get(&self, kind: SettingsKind) -> Option<Arc<dyn RepositorySetup>> {
        self.0.iter().find(|setup| setup.kind() == kind).cloned()
    }
}
