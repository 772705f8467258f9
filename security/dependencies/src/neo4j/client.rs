//! A client of Neo4j's Query API, which runs each statement in a transaction of its own.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use platform_outbound::{HttpClient, HttpError, HttpRequest, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::Neo4jConfig;
use crate::Address;

/// The time limit of one statement.
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, thiserror::Error)]
pub(super) enum Neo4jError {
    #[error("call Neo4j: {0}")]
    Http(#[from] HttpError),
    #[error("Neo4j refused a statement: {}: {}", .0.code, .0.message)]
    Refused(Refusal),
    #[error(
        "Neo4j responded with status {0} and no result: check neo4j.url, and that its Query API is enabled"
    )]
    NoResult(StatusCode),
    #[error("Neo4j returned unexpected values: {0}")]
    Values(#[from] serde_json::Error),
}

#[derive(Debug, Deserialize)]
pub(super) struct Refusal {
    code: String,
    message: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Outcome {
    data: Option<Data>,
    errors: Vec<Refusal>,
}

#[derive(Deserialize)]
struct Data {
    #[serde(default)]
    values: Vec<Value>,
}

#[derive(Debug)]
pub(super) struct Client {
    http: HttpClient,
    endpoint: Url,
    headers: HeaderMap,
}

impl Client {
    pub(super) fn new(config: &Neo4jConfig, http: HttpClient) -> Result<Self, String> {
        let address = Address::try_from(config.url.clone());
        let Address(mut endpoint) = address.map_err(|error| format!("neo4j.url: {error}"))?;
        http.check_url(&endpoint)
            .map_err(|error| format!("neo4j.url: {error}"))?;
        let is_allowed = |it: char| it.is_ascii_alphanumeric() || matches!(it, '.' | '-');
        let database = &config.database;
        if !database.starts_with(|it: char| it.is_ascii_alphanumeric())
            || !database.chars().all(is_allowed)
        {
            return Err(
                "neo4j.database: expected a name of letters, digits, dots and dashes".to_owned(),
            );
        }
        let path = format!(
            "{}/db/{database}/query/v2",
            endpoint.path().trim_end_matches('/')
        );
        endpoint.set_path(&path);
        let json = HeaderValue::from_static("application/json");
        let mut headers =
            HeaderMap::from_iter([(header::CONTENT_TYPE, json.clone()), (header::ACCEPT, json)]);
        if let Some(password) = &config.password {
            let credentials = STANDARD.encode(format!("{}:{}", config.username, password.0));
            let mut value = HeaderValue::try_from(format!("Basic {credentials}"))
                .map_err(|it| it.to_string())?;
            value.set_sensitive(true);
            headers.insert(header::AUTHORIZATION, value);
        }
        Ok(Self {
            http,
            endpoint,
            headers,
        })
    }

    /// Runs a statement and returns its rows. The text is a constant, so values can only be parameters.
    pub(super) async fn query<Row: DeserializeOwned>(
        &self,
        statement: &'static str,
        parameters: Value,
    ) -> Result<Vec<Row>, Neo4jError> {
        let body = json!({ "statement": statement, "parameters": parameters });
        let request = HttpRequest {
            headers: self.headers.clone(),
            body: body.to_string().into(),
            timeout: Some(TIMEOUT),
            max_redirects: 0,
            ..HttpRequest::new(Method::POST, self.endpoint.clone())
        };
        let response = Box::pin(self.http.send(request)).await?;
        let status = response.status();
        let outcome: Outcome = serde_json::from_slice(&response.bytes().await?).unwrap_or_default();
        // A statement that fails after the response has begun reports its error under a status of success.
        if let Some(refusal) = outcome.errors.into_iter().next() {
            return Err(Neo4jError::Refused(refusal));
        }
        let data = outcome.data.filter(|_| status.is_success());
        let rows = data.ok_or(Neo4jError::NoResult(status))?.values;
        Ok(serde_json::from_value(Value::Array(rows))?)
    }

    /// Runs a statement that returns nothing.
    pub(super) async fn run(
        &self,
        statement: &'static str,
        parameters: Value,
    ) -> Result<(), Neo4jError> {
        self.query::<Value>(statement, parameters).await.map(drop)
    }
}
