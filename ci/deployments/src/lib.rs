//! The history of deployments, with their statuses.
//!
//! A deployment is only a record: an outside tool creates it and reports its progress, or it follows a
//! job that has an environment. The rules of environments apply to jobs, and are the engine's.
//!
//! The caller checks the permission with [`authorize`].

mod cleanup;
mod create;
mod jobs;
mod limits;
mod model;
mod query;
mod statuses;

use std::sync::Arc;

use ci_engine::Engine;
use domain::permissions::{JobPermission, authorize_with_job_permission};
use domain::repositories::PurgeStep;
use domain::{Access, Action, Repository, Unit, Viewer};
use frontend_core::Module;
use platform_db::{Db, Schema};
use platform_jobs::Registry;

pub use crate::create::NewDeployment;
pub use crate::model::{Deployment, DeploymentChanged, DeploymentStatus, State};
pub use crate::query::Filter;
pub use crate::statuses::NewStatus;

/// The store of deployments, and its module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Deployments {
    engine: Engine,
    db: Db,
}

/// Decides whether a viewer may read or write deployments. People need that right on the code, and jobs
/// the permission `deployments`.
pub fn authorize(viewer: &Viewer, action: Action, repository: &Repository) -> Access {
    authorize_with_job_permission(
        viewer,
        action,
        Unit::Code,
        JobPermission::Deployments,
        repository,
    )
}

impl Deployments {
    /// Creates the store.
    pub fn new(engine: &Engine) -> Self {
        Self {
            engine: engine.clone(),
            db: engine.db.clone(),
        }
    }
}

impl Module for Deployments {
    fn schema(&self) -> Option<Schema> {
        Some(Schema {
            module: "ci_deployments",
            migrations: &[("deployments and statuses", include_str!("schema.sql"))],
        })
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.subscribe("ci.deployments", self.clone(), jobs::follow);
        registry.subscribe("ci.deployments", self.db.clone(), cleanup::remove_of_run);
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(cleanup::Purge(self.db.clone()))]
    }
}
