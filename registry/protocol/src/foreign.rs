//! Reads another server's indexes with the parsers that remotes use, for an import.

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use registry_upstream::Remote;

use crate::{PackageServer, Result, Upstream};

/// A source of documents that replaces a remote's cache.
#[async_trait]
pub trait Documents: Debug + Send + Sync {
    /// Reads the document at a URL. `None` means that the server does not have it.
    async fn get(&self, url: &str, accept: &'static str) -> Result<Option<Bytes>>;
}

impl PackageServer {
    /// Returns the registry at `url` as an upstream of which nothing is stored. Large catalogs cannot be read from it.
    pub fn foreign_upstream(
        self: &Arc<Self>,
        url: String,
        documents: Arc<dyn Documents>,
    ) -> Upstream {
        let remote = Remote::detached(url, self.registry.state.dedup_domain(""));
        Upstream {
            documents: Some(documents),
            ..Upstream::new(self, &remote, None)
        }
    }
}

impl Upstream {
    /// Whether its indexes are only compared for an import, and never served.
    pub fn is_foreign(&self) -> bool {
        self.documents.is_some()
    }
}
