//! Reads the state of the storage nodes for the pages.

use std::sync::Arc;

use frontend_core::cluster::{ClusterReport, ClusterSource};

/// The module's source, if it has one.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cluster(pub(crate) Option<Arc<dyn ClusterSource>>);

impl Cluster {
    /// Returns the report, or a sentence that says why there is none.
    pub(crate) async fn report(&self) -> Result<ClusterReport, String> {
        let report = match &self.0 {
            Some(source) => source.report().await,
            None => Err("it has no connection for status requests".into()),
        };
        report.map_err(|error| {
            format!("This frontend cannot read the state of the storage nodes: {error}.")
        })
    }
}
