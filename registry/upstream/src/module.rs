//! Remote and virtual registries as a frontend module.

use std::sync::Arc;

use async_trait::async_trait;
use domain::accounts::{OwnedData, Published};
use domain::name_bindings::{Kind, delete_scopes};
use domain::secrets::Secrets;
use frontend_core::Module;
use platform_db::{DbError, Schema, sql};
use platform_jobs::Schedule;

use crate::Upstreams;
use crate::evict::Evict;
use crate::expiry::Expire;
use crate::limits::{EXPIRY_INTERVAL, RECORD_CHECK_INTERVAL};
use crate::store::SECRET_KIND;
use crate::versions::ExpireRecords;

const REGISTRIES: OwnedData = OwnedData {
    name: "remote or virtual registries",
    exists: "SELECT id FROM registry_registries WHERE owner_id = $1 LIMIT 1",
    delete_foreign: Some(|account| {
        let ids = "SELECT id FROM registry_registries WHERE owner_id = $1";
        vec![
            Secrets::delete_selected(SECRET_KIND, sql!(ids, account)),
            delete_scopes(Kind::Remote, sql!(ids, account)),
            Secrets::delete("registry_signing_key", account.0),
            Secrets::delete("registry_signing_key_next", account.0),
            Secrets::delete("registry_rsa_key", account.0),
            Secrets::delete("registry_rsa_key_next", account.0),
        ]
    }),
    delete: &[
        "DELETE FROM registry_denied_versions \
         WHERE scope IN (SELECT id FROM registry_registries WHERE owner_id = $1)",
        "DELETE FROM registry_address_aliases WHERE owner_id = $1",
        "DELETE FROM registry_registries WHERE owner_id = $1",
    ],
};

/// The tables, expiry job and metrics of remote and virtual registries.
#[derive(Debug)]
pub struct UpstreamModule(Arc<Upstreams>);

impl UpstreamModule {
    /// Creates the module.
    pub fn new(upstreams: &Arc<Upstreams>) -> Self {
        let has_registries = "EXISTS (SELECT 1 FROM registry_registries g WHERE g.owner_id = u.id)";
        let accounts = &upstreams.registry.state.forge.accounts;
        accounts.add_publisher_condition(Published::Packages, has_registries);
        upstreams.registry.state.space.add(upstreams.clone());
        Self(Arc::clone(upstreams))
    }
}

#[async_trait]
impl Module for UpstreamModule {
    fn schema(&self) -> Option<Schema> {
        Some(crate::schema::SCHEMA)
    }

    fn register_jobs(&self, jobs: &mut platform_jobs::Registry) {
        jobs.register(Arc::clone(&self.0), Evict::run);
        jobs.schedule(
            Schedule::every(EXPIRY_INTERVAL),
            Arc::clone(&self.0),
            Expire::run,
        );
        jobs.schedule(
            Schedule::every(RECORD_CHECK_INTERVAL),
            Arc::clone(&self.0),
            ExpireRecords::run,
        );
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![REGISTRIES]
    }

    async fn prepare(&self) -> Result<(), DbError> {
        self.0.import_scoped().await?;
        self.0.import_mirrored().await
    }

    fn register_metrics(&self, registry: &mut prometheus_client::registry::Registry) {
        self.0.metrics.register(registry);
    }
}
