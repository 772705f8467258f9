//! The client of the model and of Hub.

use std::sync::Arc;
use std::time::Duration;

use platform_outbound::HttpClient;
use platform_outbound::RetryPolicy;
use runtime::Runtime;
use serde_json::json;

use crate::client::{Endpoint, RequestError};
use crate::context::{Guidelines, one_line};
use crate::excerpts::Excerpts;
use crate::prompt::Material;
use crate::{Config, Request};

/// The time limit of a search in Hub.
const HUB_TIMEOUT: Duration = Duration::from_secs(10);
/// The most results taken from Hub, and the most paths in a query.
const HUB_ITEMS: usize = 5;

/// The client of the model. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Model {
    pub(crate) config: Arc<Config>,
    pub(crate) chat: Endpoint,
    hub: Option<Endpoint>,
    pub(crate) runtime: Runtime,
}

impl Model {
    /// Sends one short prompt, to check the endpoint, the key and the model's name.
    #[boxed::future]
    pub async fn test(&self) -> Result<(), String> {
        let body = json!({ "model": self.config.model, "messages": [{ "role": "user", "content": "Reply with OK." }] });
        let response = self
            .chat
            .post(&self.runtime, &body, RetryPolicy::BRIEF)
            .await
            .map_err(|error| error.to_string())?;
        response["choices"]
            .get(0)
            .map(drop)
            .ok_or_else(|| RequestError::Malformed.to_string())
    }

    /// Returns the setting `review.concurrency`.
    pub fn concurrency(&self) -> usize {
        self.config.concurrency
    }

    /// Creates the client, or `None` if no endpoint is configured.
    pub fn new(
        config: &Config,
        http: HttpClient,
        runtime: Runtime,
    ) -> Result<Option<Self>, String> {
        if config.url.is_empty() {
            return Ok(None);
        }
        config.validate()?;
        let chat = Endpoint::new(
            &http,
            (&config.url, "/chat/completions"),
            (&config.api_key_header, config.api_key.as_ref()),
            config.timeout,
        );
        let hub = (!config.hub_url.is_empty()).then(|| {
            Endpoint::new(
                &http,
                (&config.hub_url, "/api/v1/knowledge/search"),
                ("", config.hub_token.as_ref()),
                HUB_TIMEOUT,
            )
        });
        Ok(Some(Self {
            config: Arc::new(config.clone()),
            chat: chat.map_err(|error| format!("review.url: {error}"))?,
            hub: hub
                .transpose()
                .map_err(|error| format!("review.hub_url: {error}"))?,
            runtime,
        }))
    }

    /// Redacts a request, and selects the code to show.
    pub(crate) async fn prepare(
        &self,
        mut request: Request,
    ) -> Result<(Material, Excerpts), String> {
        let bytes = self.config.request_bytes * self.config.max_requests;
        let work = tokio::task::spawn_blocking(move || {
            request.redact_background();
            let excerpts = Excerpts::new(&request, bytes);
            let guidelines = Guidelines::new(&request.guidelines);
            (
                Material {
                    request,
                    guidelines,
                    knowledge: Vec::new(),
                },
                excerpts,
            )
        });
        work.await
            .map_err(|_| "The review could not be prepared.".to_owned())
    }

    pub(crate) async fn search_hub(&self, request: &Request) -> Result<Vec<String>, RequestError> {
        let Some(hub) = self
            .hub
            .as_ref()
            .filter(|_| !request.knowledge_sources.is_empty())
        else {
            return Ok(Vec::new());
        };
        let query = json!({
            "repository": request.repository,
            "repository_id": request.repository_id,
            "private": request.is_private,
            "sources": request.knowledge_sources,
            "query": one_line(&request.title),
            "paths": Vec::from_iter(request.files.iter().take(HUB_ITEMS).map(|file| file.path())),
            "limit": HUB_ITEMS,
        });
        let response = hub
            .post(&self.runtime, &query, RetryPolicy::INTERACTIVE)
            .await?;
        let results = response["results"]
            .as_array()
            .ok_or(RequestError::Malformed)?;
        Ok(results
            .iter()
            .take(HUB_ITEMS)
            .filter_map(|result| result["content"].as_str())
            .map(|text| one_line(&request.redact_text(text)))
            .collect())
    }
}
