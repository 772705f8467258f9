//! Webhooks.

use frontend_core::Module;
use review_reviews::Reviews;

/// Webhooks.
#[derive(Clone, Debug)]
pub struct WebhooksModule;

impl WebhooksModule {
    /// Creates the module.
    pub fn new(_reviews: &Reviews, _client: platform_outbound::HttpClient) -> Self {
        Self
    }
}

impl Module for WebhooksModule {}
