//! Pulls from a container registry, with Docker's token authentication.

use http::{HeaderValue, StatusCode, header};
use platform_outbound::{HttpRequest, HttpResponse};
use registry_upstream::{bearer_parameters, parse_realm};

use super::{Package, segment};
use crate::Source;
use crate::client::Client;
use crate::error::{Result, SourceError};
use crate::json::Fields;

const MANIFESTS: &str = "application/vnd.oci.image.index.v1+json, \
    application/vnd.oci.image.manifest.v1+json, \
    application/vnd.docker.distribution.manifest.list.v2+json, \
    application/vnd.docker.distribution.manifest.v2+json";

/// Reads the manifests and blobs of one image.
#[derive(Debug)]
pub struct ImageReader<'a> {
    client: &'a Client,
    /// The address of the image below `/v2`.
    url: String,
    token: Option<HeaderValue>,
}

impl Source {
    /// Returns the reader for a package of the type `container`.
    pub fn image<'a>(&'a self, package: &'a Package) -> ImageReader<'a> {
        ImageReader::new(&self.client, package.registry.clone(), None)
    }
}

impl<'a> ImageReader<'a> {
    pub(crate) fn new(client: &'a Client, url: String, token: Option<HeaderValue>) -> Self {
        Self { client, url, token }
    }

    /// Starts the download of a manifest by its tag or digest.
    #[boxed::future]
    pub async fn manifest(&mut self, reference: &str) -> Result<HttpResponse> {
        self.get("manifests", reference, MANIFESTS).await
    }

    /// Starts the download of a blob.
    #[boxed::future]
    pub async fn blob(&mut self, digest: &str) -> Result<HttpResponse> {
        self.get("blobs", digest, "*/*").await
    }

    async fn get(&mut self, kind: &str, name: &str, accept: &'static str) -> Result<HttpResponse> {
        let name = segment(name).replace("%3A", ":");
        let url = format!("{}/{kind}/{name}", self.url);
        let request = self.client.file_request(&url, accept)?;
        let path = request.url.path().to_owned();
        let response = Box::pin(self.send(request)).await?;
        self.client.check(response, &path).await
    }

    /// Reads a manifest or a configuration. One that is missing or malformed is null.
    pub(crate) async fn json(&mut self, kind: &str, digest: &str) -> Result<serde_json::Value> {
        let mut response = match self
            .get(
                kind,
                digest,
                if kind == "blobs" { "*/*" } else { MANIFESTS },
            )
            .await
        {
            Err(SourceError::NotFound(_)) => return Ok(serde_json::Value::Null),
            response => response?,
        };
        let mut bytes = Vec::new();
        while (bytes.len() as u64) < crate::client::RESPONSE_BYTES
            && let Some(chunk) = response.chunk().await?
        {
            bytes.extend_from_slice(&chunk);
        }
        Ok(serde_json::from_slice(&bytes).unwrap_or_default())
    }

    /// Requests a list below the reader's address, and returns a response of any status.
    pub(crate) async fn document(&mut self, endpoint: &str) -> Result<HttpResponse> {
        let mut request = self
            .client
            .json_request(&format!("{}/{endpoint}", self.url))?;
        request.headers.remove(header::ACCEPT);
        Box::pin(self.send(request)).await
    }

    async fn send(&mut self, mut request: HttpRequest) -> Result<HttpResponse> {
        request.headers.remove(header::AUTHORIZATION);
        let authorized = |token: &Option<HeaderValue>| {
            let (mut request, token) = (request.clone(), token.clone());
            (request.headers).extend(token.map(|it| (header::AUTHORIZATION, it)));
            request
        };
        let response = self.client.send_unchecked(authorized(&self.token)).await?;
        // The host of a redirect may not name a token service.
        let is_own = response.url().origin() == request.url.origin();
        if response.status() != StatusCode::UNAUTHORIZED || !is_own {
            return Ok(response);
        }
        self.token = Box::pin(self.answer(response)).await?;
        self.client.send_unchecked(authorized(&self.token)).await
    }

    /// Returns the `Authorization` header that answers a challenge.
    async fn answer(&self, response: HttpResponse) -> Result<Option<HeaderValue>> {
        let challenges = response.headers().get_all(header::WWW_AUTHENTICATE);
        let bearer = (challenges.iter()).find_map(|it| bearer_parameters(it.to_str().ok()?));
        let Some(challenge) = bearer else {
            return Ok(self.client.basic.clone());
        };
        let refused = |cause| SourceError::Refused(format!("the container registry: {cause}"));
        let realm = challenge.get("realm").map_or("", String::as_str);
        let mut url = parse_realm(realm, response.url()).map_err(refused)?;
        let pull = self
            .url
            .split_once("/v2/")
            .map(|(_, image)| format!("repository:{image}:pull"));
        let scope = challenge
            .get("scope")
            .or(pull.as_ref())
            .map(|it| ("scope", it));
        let service = challenge.get("service").map(|name| ("service", name));
        url.query_pairs_mut()
            .extend_pairs(service)
            .extend_pairs(scope);
        let mut request = self.client.json_request(url.as_str())?;
        self.client.use_basic(&mut request);
        let (json, _) = self.client.read_json(request).await?;
        let token = json.first_text(&["/token", "/access_token"]);
        let header = HeaderValue::try_from(format!("Bearer {token}"));
        Ok(Some(header.map_err(|_| refused("its token is invalid"))?))
    }
}
