//! The `[review]` settings.

use std::path::PathBuf;
use std::time::Duration;

use platform_outbound::Password;
use serde::Deserialize;

/// Settings of the review by a model.
#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// The endpoint's base address, to which `/chat/completions` is appended; empty for no model.
    pub url: String,
    /// The endpoint's bearer token.
    pub api_key: Option<Password>,
    /// A file with that token. The program that loads the settings reads it into `api_key`.
    pub api_key_file: Option<PathBuf>,
    /// The header that carries the bare token, such as `api-key`; empty for `Authorization: Bearer`.
    pub api_key_header: String,
    /// The default model.
    pub model: String,
    /// Further models that a repository may choose, separated by commas.
    pub other_models: String,
    /// The model that takes over when a request fails; empty for none.
    pub fallback_model: String,
    /// The `reasoning_effort` of requests; empty for the endpoint's default.
    pub reasoning_effort: String,
    /// The size of the model's context. Without it, each review learns it from the endpoint's responses.
    pub context_tokens: Option<usize>,
    /// The tokens after which a review or an answer sends no more requests.
    pub token_budget: usize,
    /// The most lookups of one review or answer.
    pub max_tool_calls: usize,
    /// The most reviews, and the most answers, that a frontend runs at a time for one owner.
    pub concurrency: usize,
    /// The most requests that a review sends at a time.
    pub parallel_requests: usize,
    /// Whether a second pass checks each finding.
    pub verify: bool,
    /// The time limit of one request.
    #[serde(with = "humantime_serde")]
    pub timeout: Duration,
    /// The most tokens of one response.
    pub max_tokens: u32,
    /// The most bytes of code in one request.
    pub request_bytes: usize,
    /// The most parts that the change of one review is split into.
    pub max_requests: usize,
    /// The most findings of one review.
    pub max_findings: usize,
    /// The base address of DevFlow Hub; empty for none.
    pub hub_url: String,
    /// Hub's bearer token.
    pub hub_token: Option<Password>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            url: String::new(),
            api_key: None,
            api_key_file: None,
            model: String::new(),
            other_models: String::new(),
            api_key_header: String::new(),
            fallback_model: String::new(),
            reasoning_effort: String::new(),
            context_tokens: None,
            token_budget: 500_000,
            max_tool_calls: 24,
            concurrency: 4,
            parallel_requests: 4,
            verify: true,
            timeout: Duration::from_secs(120),
            max_tokens: 4000,
            request_bytes: 64_000,
            max_requests: 8,
            max_findings: 10,
            hub_url: String::new(),
            hub_token: None,
        }
    }
}

impl Config {
    pub(crate) fn validate(&self) -> Result<(), String> {
        if self.model.trim().is_empty() {
            return Err("review.url needs review.model, the name of the default model".to_owned());
        }
        if !self.api_key_header.is_empty()
            && self.api_key_header.parse::<http::HeaderName>().is_err()
        {
            return Err(
                "review.api_key_header must be the name of a header, such as api-key".to_owned(),
            );
        }
        for (name, value, least, most) in [
            (
                "timeout, in seconds,",
                self.timeout.as_secs() as usize,
                1,
                480,
            ),
            ("max_tokens", self.max_tokens as usize, 16, 200_000),
            ("request_bytes", self.request_bytes, 1000, 1 << 20),
            ("max_requests", self.max_requests, 1, 100),
            (
                "context_tokens",
                self.context_tokens.unwrap_or(2048),
                2048,
                100_000_000,
            ),
            ("token_budget", self.token_budget, 1000, 100_000_000),
            ("max_tool_calls", self.max_tool_calls, 0, 200),
            ("concurrency", self.concurrency, 1, 256),
            ("parallel_requests", self.parallel_requests, 1, 16),
            ("max_findings", self.max_findings, 1, 100),
        ] {
            if !(least..=most).contains(&value) {
                return Err(format!("review.{name} must be from {least} to {most}"));
            }
        }
        Ok(())
    }

    pub(crate) fn allows(&self, model: &str) -> bool {
        model == self.model
            || self
                .other_models
                .split(',')
                .any(|other| other.trim() == model)
    }
}
