//! Finding a remote's LFS server, and its batch API (git-lfs, `docs/api`).

use std::collections::{BTreeMap, HashMap};

use domain::lfs::LfsObject;
use git_wire::lfs::Operation;
use http::{HeaderName, HeaderValue, Method, header};
use platform_outbound::{HttpClient, HttpRequest};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use url::Url;

use crate::error::shown;
use crate::limits::{IDLE_TIMEOUT, LFS_RESPONSE_BYTES};
use crate::remote::{Location, SshTarget, without_git_suffix};
use crate::transport::http::{append, request, require_success};
use crate::transport::ssh::{SshCommand, quote};
use crate::transport::unless_stalled;
use crate::{ClientError, Remote};

const MEDIA_TYPE: &str = "application/vnd.git-lfs+json";

/// A remote's LFS server.
pub(super) struct Server<'a> {
    client: &'a HttpClient,
    operation: &'static str,
    endpoint: Url,
    /// The credentials for the endpoint's origin.
    authorization: Option<HeaderValue>,
    /// The headers that `git-lfs-authenticate` returned.
    headers: Option<BTreeMap<String, String>>,
}

/// A request that the server asks the client to make.
#[derive(Debug, Deserialize)]
pub(super) struct Action {
    href: String,
    header: Option<BTreeMap<String, String>>,
}

#[derive(Debug, Default, Deserialize)]
pub(super) struct Actions {
    pub(super) download: Option<Action>,
    pub(super) upload: Option<Action>,
    pub(super) verify: Option<Action>,
}

#[derive(Deserialize)]
struct BatchResponse {
    objects: Vec<BatchObject>,
}

#[derive(Deserialize)]
struct BatchObject {
    oid: String,
    actions: Option<Actions>,
    error: Option<ObjectError>,
}

#[derive(Deserialize)]
struct ObjectError {
    code: u16,
    #[serde(default)]
    message: String,
}

impl<'a> Server<'a> {
    /// Finds the server as git-lfs does. Credentials that come by SSH expire, so call it per batch.
    pub(super) async fn find(
        client: &'a HttpClient,
        remote: &Remote,
        endpoint: Option<&Url>,
        operation: Operation,
    ) -> Result<Self, ClientError> {
        let operation = match operation {
            Operation::Download => "download",
            Operation::Upload => "upload",
        };
        let (endpoint, authorization, headers) = match (endpoint, &remote.location) {
            (Some(endpoint), _) => {
                let own = Remote::parse(endpoint.as_str());
                let own = own.map_err(|error| ClientError::Protocol(error.to_string()))?;
                let shared = remote
                    .authorization()
                    .filter(|_| remote.has_server_of(&own));
                (
                    parse_url(own.address())?,
                    own.authorization().or(shared),
                    None,
                )
            }
            (None, Location::Http(url)) => {
                let mut endpoint = url.clone();
                endpoint.set_path(&format!("{}.git/info/lfs", without_git_suffix(url.path())));
                (endpoint, remote.authorization(), None)
            }
            (None, Location::Ssh(target)) => {
                let action = Box::pin(authenticate(client, remote, target, operation)).await?;
                (parse_url(&action.href)?, None, action.header)
            }
        };
        Ok(Self {
            client,
            operation,
            endpoint,
            authorization,
            headers,
        })
    }

    /// Returns the actions for each object, in order, or why it has none.
    pub(super) async fn batch(
        &self,
        objects: &[LfsObject],
    ) -> Result<Vec<Result<Actions, ClientError>>, ClientError> {
        let named = Vec::from_iter(objects.iter().copied().map(to_json));
        let body = json!({ "operation": self.operation, "transfers": ["basic"], "objects": named });
        let action = Action {
            href: append(&self.endpoint, "/objects/batch").into(),
            header: self.headers.clone(),
        };
        let response = match self.post(&action, &body).await {
            Err(ClientError::NotFound) => {
                let endpoint = shown(self.endpoint.as_str().as_bytes());
                return Err(ClientError::NoLfsServer(endpoint));
            }
            response => parse_json::<BatchResponse>(&response?)?,
        };
        let entries = response.objects.into_iter();
        let mut by_id: HashMap<_, _> = entries.map(|it| (it.oid.clone(), it)).collect();
        let actions = |object: &LfsObject| {
            let entry = by_id.remove(&object.id.to_string());
            let entry = entry.ok_or_else(|| ClientError::protocol("it left out an object"))?;
            match entry.error {
                None => Ok(entry.actions.unwrap_or_default()),
                Some(error) if matches!(error.code, 404 | 410) => Err(ClientError::NotFound),
                Some(error) => Err(ClientError::Status {
                    status: error.code,
                    message: format!("{}: {}", object.id, shown(error.message.as_bytes())),
                }),
            }
        };
        Ok(objects.iter().map(actions).collect())
    }

    /// Posts JSON and returns the response's body.
    pub(super) async fn post(&self, action: &Action, body: &Value) -> Result<Vec<u8>, ClientError> {
        let mut request = self.request(Method::POST, action)?;
        for name in [header::ACCEPT, header::CONTENT_TYPE] {
            let value = HeaderValue::from_static(MEDIA_TYPE);
            request.headers.insert(name, value);
        }
        request.body = body.to_string().into();
        request.timeout = Some(IDLE_TIMEOUT);
        request.max_response_bytes = LFS_RESPONSE_BYTES as u64;
        let response = require_success(self.client.send(request).await?).await?;
        Ok(response.bytes().await?)
    }

    /// Builds the request of an action. The remote's credentials go only to the endpoint's origin.
    pub(super) fn request(
        &self,
        method: Method,
        action: &Action,
    ) -> Result<HttpRequest, ClientError> {
        let url = parse_url(&action.href)?;
        let is_own = url.origin() == self.endpoint.origin();
        let mut request = request(method, url, self.authorization.as_ref().filter(|_| is_own));
        for (name, value) in action.header.iter().flatten() {
            let pair = HeaderName::try_from(name).ok().zip(value.parse().ok());
            let (name, value) = pair.ok_or_else(|| ClientError::protocol("an invalid header"))?;
            // These describe the connection, and are the HTTP client's to set.
            if ![
                header::HOST,
                header::CONTENT_LENGTH,
                header::TRANSFER_ENCODING,
            ]
            .contains(&name)
            {
                request.headers.insert(name, value);
            }
        }
        Ok(request)
    }
}

pub(super) fn to_json(object: LfsObject) -> Value {
    json!({ "oid": object.id.to_string(), "size": object.size })
}

/// Asks an SSH server for the address of its LFS server, and for credentials.
async fn authenticate(
    client: &HttpClient,
    remote: &Remote,
    target: &SshTarget,
    operation: &str,
) -> Result<Action, ClientError> {
    let command = format!("git-lfs-authenticate {} {operation}", quote(&target.path));
    let mut command = SshCommand::start(client, remote, target, command).await?;
    let mut output = Vec::new();
    while output.len() <= LFS_RESPONSE_BYTES
        && let Some(data) = unless_stalled(command.read()).await?
    {
        output.extend_from_slice(&data);
    }
    parse_json(&output)
}

fn parse_url(text: &str) -> Result<Url, ClientError> {
    Url::parse(text).map_err(|_| ClientError::protocol("an invalid URL"))
}

fn parse_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, ClientError> {
    let parsed = serde_json::from_slice(bytes);
    parsed.map_err(|error| ClientError::Protocol(shown(error.to_string().as_bytes())))
}
