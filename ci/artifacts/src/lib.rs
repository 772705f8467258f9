//! Artifacts and caches: the services that jobs use, and their REST routes and pages.
//!
//! Both are archives, which share one table and one way to upload: a job reserves a name, sends blocks
//! to any frontend, has them joined, and finishes with the size that it expects.

mod api;
mod archive;
mod caches;
mod cleanup;
mod limits;
mod listing;
mod pages;
mod quota;
mod service;
mod space;
mod upload;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use axum::Router;
use ci_engine::{Engine, Run};
use domain::repositories::PurgeStep;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module};
use platform_blobs::Blobs;
use platform_db::{Db, DbError, Schema, sql};
use platform_jobs::{Registry, Schedule};
use runtime::Timestamp;

pub use crate::archive::{Archive, Kind};
pub use crate::caches::UNTRUSTED_EVENTS;
pub use crate::listing::{ArtifactFilter, CacheFilter};

/// The module of artifacts and caches. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Artifacts {
    engine: Engine,
    db: Db,
    blobs: Blobs,
}

/// A finished artifact of a run.
#[derive(Clone, Debug)]
pub struct Artifact {
    /// Its id.
    pub id: i64,
    /// Its name.
    pub name: String,
    /// Its size in bytes.
    pub size: u64,
    /// When it expires.
    pub expires: Timestamp,
    /// Whether its content was removed.
    pub is_expired: bool,
}

impl Artifact {
    /// Returns the path below the repository's at which a browser downloads it. A form that is posted
    /// to that path followed by `/delete` deletes it.
    pub fn page_path(&self) -> String {
        format!("actions/artifacts/{}", self.id)
    }
}

impl Artifacts {
    /// Creates the module.
    pub fn new(engine: &Engine) -> Self {
        engine.set_storage_meter(quota::Meter(engine.db.clone()));
        Self {
            engine: engine.clone(),
            db: engine.db.clone(),
            blobs: engine.state.forge.blobs.clone(),
        }
    }

    /// Returns all artifacts of a run by name.
    #[boxed::future]
    pub async fn of_run(&self, run: &Run) -> Result<Vec<Artifact>, DbError> {
        let rest = "WHERE run_id = $1 AND kind = 'artifact' AND state <> 'uploading' ORDER BY name";
        let archives: Vec<Archive> = self
            .db
            .fetch_all(archive::select(sql!(rest, run.id)))
            .await?;
        let artifacts = archives.into_iter().map(|it| Artifact {
            is_expired: !it.is_available(self.db.now()),
            id: it.id,
            name: it.name,
            size: it.size,
            expires: it.expires,
        });
        Ok(artifacts.collect())
    }
}

#[async_trait]
impl Module for Artifacts {
    fn schema(&self) -> Option<Schema> {
        Some(Schema {
            module: "ci_artifacts",
            migrations: &[("artifacts and caches", include_str!("schema.sql"))],
        })
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        service::routes().with_state(self.clone())
    }

    fn register_jobs(&self, registry: &mut Registry) {
        let sweeps = Schedule::every(Duration::from_secs(60 * 60));
        registry.schedule(sweeps, self.clone(), cleanup::sweep);
        registry.register(self.clone(), cleanup::evict);
        registry.register(self.clone(), quota::make_room);
        registry.subscribe("artifacts", self.clone(), cleanup::remove_of_run);
    }

    async fn run_background(&self) {
        // They stay registered while they are held here.
        let sources =
            [Kind::Cache, Kind::Artifact].map(|it| Arc::new(space::Stored(self.clone(), it)));
        for source in &sources {
            self.engine.state.space.add(source.clone());
        }
        std::future::pending().await
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.clone())]
    }
}
