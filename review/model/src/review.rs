//! One review, from the plan of its requests to its outcome.

use std::cmp::Reverse;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use platform_outbound::HttpClient;
use runtime::Runtime;
use scan_core::{SkipReason, Skipped};
use serde_json::{Value, json};

use crate::client::{Endpoint, RequestError};
use crate::context::{Guidelines, one_line};
use crate::excerpts::Plan;
use crate::response::Response;
use crate::{Config, Outcome, Request, prompt};

/// The time limit of a whole review.
const TIME_LIMIT: Duration = Duration::from_secs(8 * 60);
/// The time limit of a search in Hub.
const HUB_TIMEOUT: Duration = Duration::from_secs(10);
/// The most results taken from Hub, and the most paths in a query.
const HUB_ITEMS: usize = 5;
const DEFAULT_TEMPERATURE: f64 = 0.2;

/// The client of the model. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Model {
    config: Arc<Config>,
    chat: Endpoint,
    hub: Option<Endpoint>,
    runtime: Runtime,
}

/// Changes the parameter that an endpoint's error names into one that more endpoints accept. Returns whether
/// there was one.
fn adapt(body: &mut Value, error: &str) -> bool {
    let Some(body) = body.as_object_mut() else {
        return false;
    };
    if error.contains("max_completion_tokens")
        && let Some(limit) = body.remove("max_tokens")
    {
        body.insert("max_completion_tokens".to_owned(), limit);
    } else if (error.contains("response_format") || error.contains("json_schema"))
        && let Some(format) = body.remove("response_format")
    {
        if format["type"] == "json_schema" {
            body.insert(
                "response_format".to_owned(),
                json!({ "type": "json_object" }),
            );
        }
    } else {
        return error.contains("temperature") && body.remove("temperature").is_some();
    }
    true
}

impl Outcome {
    /// Records the files that need or get no request. Returns those that cannot be reviewed whole.
    fn start(&mut self, request: &Request, skipped: Vec<Skipped>) -> HashSet<String> {
        self.skipped = skipped;
        let cut = self
            .skipped
            .iter()
            .filter(|file| file.reason == SkipReason::TooLarge)
            .count();
        if cut > 0 {
            self.problems.push(format!(
                "The change is too large; files that were not reviewed whole: {cut}."
            ));
        }
        // A file without added lines needs no request.
        let removals = request.files.iter().filter(|file| file.added.is_empty());
        self.reviewed
            .extend(removals.map(|file| file.path().to_owned()));
        self.skipped.iter().map(|file| file.path.clone()).collect()
    }
}

impl Model {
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
            config.api_key.as_ref(),
            config.timeout,
        );
        let hub = (!config.hub_url.is_empty()).then(|| {
            Endpoint::new(
                &http,
                (&config.hub_url, "/api/v1/knowledge/search"),
                config.hub_token.as_ref(),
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

    /// Reviews a change within about eight minutes. Secrets are removed from all that is sent.
    #[boxed::future]
    pub async fn review(&self, request: Request) -> Outcome {
        let mut outcome = Outcome {
            model: self.config.model.clone(),
            ..Outcome::default()
        };
        if !prompt::TYPES
            .iter()
            .any(|(category, _)| request.types.contains(category))
        {
            return outcome;
        }
        let problem = tokio::select! {
            result = Box::pin(self.run(request, &mut outcome)) => result.err(),
            () = self.runtime.clock.sleep(TIME_LIMIT) => Some("The review stopped at its time limit.".to_owned()),
        };
        outcome.problems.extend(problem);
        outcome.problems.dedup();
        let mut seen = HashSet::new();
        outcome
            .findings
            .sort_by_key(|finding| Reverse(finding.severity));
        outcome
            .findings
            .retain(|finding| seen.insert(finding.fingerprint()));
        outcome.findings.truncate(self.config.max_findings);
        outcome
    }

    /// Sends the requests. The outcome is valid whenever this is cancelled.
    async fn run(&self, request: Request, outcome: &mut Outcome) -> Result<(), String> {
        let mut body = self.parameters(&request, outcome);
        let knowledge = self.search_hub(&request).await.unwrap_or_else(|error| {
            outcome.problems.push(format!(
                "DevFlow Hub {error}, so its knowledge was not used."
            ));
            Vec::new()
        });
        let config = Arc::clone(&self.config);
        let prepare = tokio::task::spawn_blocking(move || {
            let plan = Plan::new(&request.files, config.request_bytes, config.max_requests);
            let guidelines = Guidelines::new(&request.guidelines);
            let messages = plan
                .parts
                .iter()
                .map(|part| prompt::messages(&request, part, &guidelines, &knowledge));
            (Vec::from_iter(messages), plan, request)
        });
        let (messages, plan, request) = prepare
            .await
            .map_err(|_| "The review could not be prepared.")?;
        let mut incomplete = outcome.start(&request, plan.skipped);
        for (index, (part, messages)) in plan.parts.iter().zip(messages).enumerate() {
            body["messages"] = messages;
            if index == 0 || body["response_format"]["type"] == "json_schema" {
                body["response_format"] = prompt::response_format(&request, part);
            }
            let (output, is_cut) = self
                .complete(&mut body)
                .await
                .map_err(|error| format!("The model's endpoint {error}."))?;
            let response = Response::parse(&output, &request, part);
            let paths = part
                .files
                .iter()
                .map(|file| request.files[*file].path().to_owned());
            if !response.is_whole {
                let cause = if is_cut {
                    "was cut off at max_tokens"
                } else {
                    "was malformed"
                };
                outcome
                    .problems
                    .push(format!("The model's output {cause}."));
                incomplete.extend(paths.clone());
            }
            let continued = plan
                .parts
                .get(index + 1)
                .map(|next| request.files[next.files[0]].path());
            outcome.reviewed.extend(
                paths.filter(|path| !incomplete.contains(path) && Some(path.as_str()) != continued),
            );
            outcome.findings.extend(response.findings);
            outcome.summary = format!("{} {}", outcome.summary, response.summary)
                .trim()
                .to_owned();
        }
        Ok(())
    }

    /// Returns the parameters that all requests share.
    fn parameters(&self, request: &Request, outcome: &mut Outcome) -> Value {
        let (options, limit) = (&request.options, self.config.max_tokens);
        match &options.model {
            Some(model) if self.config.allows(model) => outcome.model.clone_from(model),
            Some(model) => outcome.problems.push(format!(
                "This server does not offer the model {}, so it used {}.",
                one_line(model),
                outcome.model
            )),
            None => {}
        }
        if options.max_tokens.is_some_and(|wanted| wanted > limit) {
            outcome
                .problems
                .push(format!("This server limits max_tokens to {limit}."));
        }
        json!({
            "model": outcome.model,
            "temperature": options.temperature.unwrap_or(DEFAULT_TEMPERATURE),
            "max_tokens": options.max_tokens.unwrap_or(limit).min(limit),
        })
    }

    /// Returns the model's output, and whether it ended at the limit of tokens.
    async fn complete(&self, body: &mut Value) -> Result<(String, bool), RequestError> {
        loop {
            let response = match self.chat.post(&self.runtime, body).await {
                Err(RequestError::Status {
                    status,
                    body: error,
                }) if matches!(status.as_u16(), 400 | 422) && adapt(body, &error) => continue,
                response => response?,
            };
            let choice = response["choices"].get(0).ok_or(RequestError::Malformed)?;
            let output = choice["message"]["content"].as_str().unwrap_or_default();
            return Ok((output.to_owned(), choice["finish_reason"] == "length"));
        }
    }

    async fn search_hub(&self, request: &Request) -> Result<Vec<String>, RequestError> {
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
        let response = hub.post(&self.runtime, &query).await?;
        let results = response["results"]
            .as_array()
            .ok_or(RequestError::Malformed)?;
        Ok(results
            .iter()
            .take(HUB_ITEMS)
            .filter_map(|result| result["content"].as_str())
            .map(one_line)
            .collect())
    }
}
