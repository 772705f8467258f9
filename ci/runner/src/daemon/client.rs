//! Unary Connect calls to the server.

use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use ci_protocol::extension::{REPORT_PATH, Report};
use ci_protocol::{SERVICE_PATH, TOKEN_HEADER, UUID_HEADER};
use prost::Message;
use reqwest::header::CONTENT_TYPE;
use reqwest::{Certificate, RequestBuilder};
use serde::{Deserialize, Serialize};

use super::Error;

/// The time limit of a call, which also bounds how long the server holds `FetchTask`.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// A runner's identity on one server.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Credentials {
    pub(super) url: String,
    pub(super) uuid: String,
    pub(super) token: String,
}

#[derive(Clone)]
pub(super) struct Client {
    pub(super) http: reqwest::Client,
    pub(super) credentials: Credentials,
}

/// Connect's form of an error.
#[derive(Deserialize)]
struct ConnectError {
    code: String,
    #[serde(default)]
    message: String,
}

pub(super) fn http_client(ca_file: Option<&Path>) -> Result<reqwest::Client, Error> {
    let invalid = |error: &dyn std::fmt::Display| Error::Config(format!("runner.ca_file: {error}"));
    let pem = ca_file
        .map(std::fs::read)
        .transpose()
        .map_err(|error| invalid(&error))?;
    let roots =
        Certificate::from_pem_bundle(&pem.unwrap_or_default()).map_err(|error| invalid(&error))?;
    tls_provider::install();
    let builder = || {
        let builder = reqwest::Client::builder()
            .no_proxy()
            .connect_timeout(Duration::from_secs(10));
        builder.read_timeout(Duration::from_secs(600))
    };
    // A system without certificate authorities can still call plain HTTP.
    let client = builder().tls_certs_merge(roots.clone()).build();
    client
        .or_else(|_| builder().tls_certs_only(roots).build())
        .map_err(|error| invalid(&error))
}

impl Client {
    fn post(&self, path: &str) -> RequestBuilder {
        let Credentials { url, uuid, token } = &self.credentials;
        (self.http.post(format!("{url}{path}")))
            .timeout(CALL_TIMEOUT)
            .header("connect-protocol-version", "1")
            .header("connect-timeout-ms", CALL_TIMEOUT.as_millis().to_string())
            .header(UUID_HEADER, uuid)
            .header(TOKEN_HEADER, token)
    }

    /// Calls a method of `runner.v1`.
    pub(super) async fn call<R: Message + Default>(
        &self,
        method: &str,
        request: &impl Message,
    ) -> Result<R, Error> {
        let post = self
            .post(&format!("{SERVICE_PATH}/{method}"))
            .header(CONTENT_TYPE, "application/proto");
        let body = send(post.body(request.encode_to_vec())).await?;
        R::decode(body)
            .map_err(|error| Error::Unavailable(format!("invalid response to {method}: {error}")))
    }

    pub(super) async fn report(&self, report: &Report) -> Result<(), Error> {
        let body = serde_json::to_vec(report).map_err(std::io::Error::from)?;
        send(
            self.post(REPORT_PATH)
                .header(CONTENT_TYPE, "application/json")
                .body(body),
        )
        .await
        .map(drop)
    }
}

async fn send(request: RequestBuilder) -> Result<Bytes, Error> {
    let unavailable = |error: reqwest::Error| {
        let causes =
            std::iter::successors(Some(&error as &dyn std::error::Error), |it| it.source());
        Error::Unavailable(Vec::from_iter(causes.map(ToString::to_string)).join(": "))
    };
    let response = request.send().await.map_err(unavailable)?;
    let (status, body) = (
        response.status(),
        response.bytes().await.map_err(unavailable)?,
    );
    let is_temporary = status.is_server_error() || [408, 429].contains(&status.as_u16());
    match serde_json::from_slice::<ConnectError>(&body) {
        _ if status.is_success() => Ok(body),
        Ok(error) if error.code == "unauthenticated" => Err(Error::Unauthenticated(error.message)),
        Ok(error) if !is_temporary => Err(Error::Refused(error.message)),
        Ok(error) => Err(Error::Unavailable(error.message)),
        // A proxy answers in its own form while the server restarts.
        Err(_) => Err(Error::Unavailable(format!(
            "the server responded with {status}"
        ))),
    }
}
