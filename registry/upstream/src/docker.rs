//! Requests to container registries: Docker's token challenge, and revalidation by `HEAD`.

use std::collections::HashMap;
use std::fmt;
use std::time::Duration;

use http::{HeaderValue, Method, StatusCode, header};
use platform_outbound::{HttpRequest, HttpResponse};
use runtime::Timestamp;
use serde::Deserialize;
use url::Url;

use crate::denial::has_type;
use crate::fetch::Read;
use crate::limits::{MAX_TOKEN_LIFETIME, MAX_TOKEN_RESPONSE_BYTES, TOKEN_MARGIN};
use crate::{Cached, UpstreamError};

/// The lifetime of a token whose response states none, by Docker's specification.
const DEFAULT_TOKEN_SECONDS: u64 = 60;

/// An `Authorization` header for one image of one remote.
#[derive(Clone)]
pub(crate) struct Token {
    pub(crate) header: HeaderValue,
    pub(crate) expires: Timestamp,
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token")
    }
}

#[derive(Deserialize)]
struct TokenResponse {
    token: Option<String>,
    access_token: Option<String>,
    expires_in: Option<u64>,
}

/// A response, and whether the upstream itself sent it and not the host of a redirect.
struct Reply {
    response: HttpResponse,
    is_from_upstream: bool,
}

impl Read {
    /// Returns the image and the endpoint of a path such as `/v2/library/alpine/manifests/3`.
    fn image_and_endpoint(&self) -> (&str, &str) {
        let path = self.url.path().split_once("/v2/").unwrap_or_default().1;
        let parent = path.rsplit_once('/').unwrap_or_default().0;
        parent.rsplit_once('/').unwrap_or_default()
    }

    /// Whether this reads a tag, or the tags, of an image that a private remote has served before. A denial
    /// then means that access was lost, not that the image is missing.
    pub(crate) async fn is_of_served_image(&self) -> Result<bool, UpstreamError> {
        let ((image, endpoint), base) = (self.image_and_endpoint(), self.remote.url("")?);
        if !matches!(endpoint, "manifests" | "tags") || !self.upstreams.is_private(&self.remote) {
            return Ok(false);
        }
        let prefix = base
            .path()
            .split_once("/v2/")
            .map_or(base.path(), |it| it.1);
        let name = image
            .strip_prefix(prefix.trim_start_matches('/'))
            .unwrap_or(image);
        self.upstreams.has_served(&self.remote, name, None).await
    }

    /// Whether a `HEAD` shows that a tag still names the cached manifest. Docker Hub counts every
    /// `GET` of a manifest against its rate limit, and no `HEAD`.
    pub(crate) async fn is_same_manifest(&self, entry: &Cached) -> Result<bool, UpstreamError> {
        if self.image_and_endpoint().1 != "manifests" {
            return Ok(false);
        }
        let mut request = self.request(None).await?;
        request.method = Method::HEAD;
        let response = self.send_to_registry(request).await?;
        let response = response.filter(|response| response.status() == StatusCode::OK);
        let digest = (response.as_ref()).and_then(|it| it.headers().get("docker-content-digest"));
        Ok(digest.is_some_and(|digest| *digest == format!("sha256:{}", entry.checksums.sha256)))
    }

    /// Sends a request and answers the upstream's challenge. `None` means that the upstream denies
    /// access to the image, which is also how Docker Hub reports a missing one.
    pub(crate) async fn send_to_registry(
        &self,
        mut request: HttpRequest,
    ) -> Result<Option<HttpResponse>, UpstreamError> {
        let (tokens, remote) = (&self.upstreams.tokens, &self.remote);
        // A Helm remote reads from several registries.
        let image = format!("{} {}", remote.settings.url, self.image_and_endpoint().0);
        let key = (remote.id, remote.updated, image);
        let credentials = request.headers.remove(header::AUTHORIZATION);
        let cached = tokens.get(&key).filter(|token| self.now() < token.expires);
        // Without a user name, the password is itself a bearer token.
        let own_token = (credentials.clone()).filter(|_| remote.settings.username.is_empty());
        let first = cached.map(|token| token.header).or(own_token);
        let mut reply = self.send_with(request.clone(), first).await?;
        if reply.is_from_upstream && reply.response.status() == StatusCode::UNAUTHORIZED {
            let Some(token) = self.answer(&reply.response, credentials).await? else {
                return Ok(None);
            };
            reply = self.send_with(request, Some(token.header.clone())).await?;
            let is_basic = token.header.as_bytes().starts_with(b"Basic");
            if is_basic && reply.response.status() == StatusCode::UNAUTHORIZED {
                return Err(remote.failed("it refused the remote's credentials"));
            }
            tokens.insert(key, token);
        }
        let is_denied = matches!(reply.response.status().as_u16(), 401 | 403);
        // A registry explains a denial in JSON, so a web page comes from a firewall in front of it.
        if reply.response.status() == StatusCode::FORBIDDEN
            && has_type(&reply.response, "text/html")
        {
            self.upstreams.note_refusal(remote);
            return Err(self.blocked());
        }
        Ok((!(is_denied && reply.is_from_upstream)).then_some(reply.response))
    }

    /// Fails unless the remote's credentials, if any, pass the check of `docker login`. Registries deny
    /// expired credentials as they deny a missing image.
    pub(crate) async fn check_login(&self) -> Result<(), UpstreamError> {
        let settings = &self.remote.settings;
        if !settings.has_password || !settings.access_check_path.is_empty() {
            return Ok(());
        }
        let (mut root, prefix) = (
            self.clone(),
            self.url.path().split_once("/v2/").unwrap_or_default().0,
        );
        root.url.set_path(&format!("{prefix}/v2/"));
        root.url.set_query(None);
        let mut request = root.request(None).await?;
        let credentials = request.headers.remove(header::AUTHORIZATION);
        let accepts =
            |reply: Reply| reply.is_from_upstream && reply.response.status() == StatusCode::OK;
        let challenge = root.send_with(request.clone(), None).await?;
        if !challenge.is_from_upstream || challenge.response.status() != StatusCode::UNAUTHORIZED {
            let cause = "it denies access to the image; if the credentials are valid, set the remote's access_check_path";
            return Err(self.remote.failed(cause));
        }
        if settings.username.is_empty()
            && accepts(root.send_with(request.clone(), credentials.clone()).await?)
        {
            return Ok(());
        }
        if let Some(token) = root.answer(&challenge.response, credentials).await?
            && accepts(root.send_with(request, Some(token.header)).await?)
        {
            return Ok(());
        }
        Err(self.remote.failed("it refused the remote's credentials"))
    }

    /// Sends a request to the target of a redirect. If that is a registry behind a gateway, its challenge is answered
    /// without credentials.
    async fn send_elsewhere(
        &self,
        mut request: HttpRequest,
    ) -> Result<HttpResponse, UpstreamError> {
        let response = self.send(request.clone()).await?;
        if response.status() != StatusCode::UNAUTHORIZED {
            return Ok(response);
        }
        let target = Self {
            url: request.url.clone(),
            ..self.clone()
        };
        let Some(token) = target.answer(&response, None).await? else {
            return Ok(response);
        };
        request.headers.insert(header::AUTHORIZATION, token.header);
        self.send(request).await
    }

    /// Follows redirects here, so that another host gets neither the token nor the credentials.
    async fn send_with(
        &self,
        mut request: HttpRequest,
        authorization: Option<HeaderValue>,
    ) -> Result<Reply, UpstreamError> {
        let origin = self.remote.url("")?.origin();
        let limit = std::mem::take(&mut request.max_redirects);
        for _ in 0..=limit {
            let (mut hop, is_from_upstream) = (request.clone(), request.url.origin() == origin);
            if let Some(value) = authorization.clone().filter(|_| is_from_upstream) {
                hop.headers.insert(header::AUTHORIZATION, value);
            }
            let response = match is_from_upstream {
                true => self.send(hop).await?,
                false => Box::pin(self.send_elsewhere(hop)).await?,
            };
            let location = response.headers().get(header::LOCATION);
            let target = location.and_then(|it| request.url.join(it.to_str().ok()?).ok());
            match (target, response.status().as_u16()) {
                (Some(target), 301..=303 | 307 | 308)
                    if request.url.scheme() == "https" && target.scheme() == "http" =>
                {
                    return Err(self.remote.failed(platform_outbound::HttpError::Downgrade));
                }
                (Some(target), 301..=303 | 307 | 308) => request.url = target,
                _ => {
                    return Ok(Reply {
                        response,
                        is_from_upstream,
                    });
                }
            }
        }
        Err(self.remote.failed(format!("more than {limit} redirects")))
    }

    /// Returns the answer to a challenge, or `None` if the token service denies access.
    async fn answer(
        &self,
        response: &HttpResponse,
        credentials: Option<HeaderValue>,
    ) -> Result<Option<Token>, UpstreamError> {
        let challenges = response.headers().get_all(header::WWW_AUTHENTICATE);
        let bearer = (challenges.iter()).find_map(|it| bearer_parameters(it.to_str().ok()?));
        match (bearer, credentials) {
            (Some(parameters), credentials) => self.fetch_token(&parameters, credentials).await,
            (None, Some(header)) => Ok(Some(Token {
                header,
                expires: self.now().plus(MAX_TOKEN_LIFETIME),
            })),
            (None, None) => Err(self.remote.failed("it requires credentials")),
        }
    }

    async fn fetch_token(
        &self,
        challenge: &HashMap<String, String>,
        credentials: Option<HeaderValue>,
    ) -> Result<Option<Token>, UpstreamError> {
        let remote = &self.remote;
        let realm = challenge.get("realm").map_or("", String::as_str);
        let mut url = parse_realm(realm, &self.url).map_err(|cause| remote.failed(cause))?;
        let pull = format!("repository:{}:pull", self.image_and_endpoint().0);
        let service = challenge.get("service").map(|name| ("service", name));
        // Signing in needs no scope.
        let scope = ("scope", challenge.get("scope").unwrap_or(&pull));
        let scope = (!self.image_and_endpoint().0.is_empty()).then_some(scope);
        url.query_pairs_mut()
            .extend_pairs(service)
            .extend_pairs(scope);
        let mut request = HttpRequest::new(Method::GET, url);
        request.timeout = Some(self.response_timeout());
        request.max_response_bytes = MAX_TOKEN_RESPONSE_BYTES;
        (request.headers).extend(credentials.map(|value| (header::AUTHORIZATION, value)));
        let response = self.send(request).await?;
        let body = match response.status() {
            StatusCode::OK => response.bytes().await.map_err(|it| remote.failed(it))?,
            StatusCode::FORBIDDEN if has_type(&response, "text/html") => return Err(self.blocked()),
            StatusCode::FORBIDDEN | StatusCode::NOT_FOUND => return Ok(None),
            status => {
                return Err(remote.failed(format!("its token service responded with {status}")));
            }
        };
        let token = parse_token(&body, self.now());
        let invalid = || remote.failed("its token service sent no valid token");
        token.map(Some).ok_or_else(invalid)
    }
}

fn parse_token(body: &[u8], now: Timestamp) -> Option<Token> {
    let response: TokenResponse = serde_json::from_slice(body).ok()?;
    let tokens = [response.token, response.access_token];
    let token = tokens.into_iter().flatten().find(|it| !it.is_empty())?;
    let lifetime = Duration::from_secs(response.expires_in.unwrap_or(DEFAULT_TOKEN_SECONDS));
    Some(Token {
        header: format!("Bearer {token}").try_into().ok()?,
        expires: now.plus(
            lifetime
                .min(MAX_TOKEN_LIFETIME)
                .saturating_sub(TOKEN_MARGIN),
        ),
    })
}

/// Parses the address of a token service, which is never less secure than its registry.
pub fn parse_realm(realm: &str, registry: &Url) -> Result<Url, &'static str> {
    let url = Url::parse(realm).map_err(|_| "it names no valid token service")?;
    match url.scheme() == "https" || url.scheme() == registry.scheme() {
        true => Ok(url),
        false => Err("its token service does not use https"),
    }
}

/// Parses `Bearer name="value",name=value`. A quoted value can contain commas.
pub fn bearer_parameters(challenge: &str) -> Option<HashMap<String, String>> {
    let (scheme, mut rest) = challenge.trim_start().split_once(' ')?;
    let mut parameters = HashMap::new();
    while let Some((name, after)) = rest.split_once('=') {
        let value;
        (value, rest) = match after.trim_start().strip_prefix('"') {
            Some(quoted) => quoted.split_once('"')?,
            None => after.split_once(',').unwrap_or((after, "")),
        };
        let name = name.trim_matches([',', ' ']).to_ascii_lowercase();
        parameters.insert(name, value.trim().to_owned());
    }
    scheme.eq_ignore_ascii_case("bearer").then_some(parameters)
}

#[cfg(test)]
mod tests {
    use super::{bearer_parameters, parse_realm};

    #[test]
    fn a_realm_is_never_less_secure_than_its_registry() {
        for (realm, registry, is_accepted) in [
            ("https://auth.example.org", "https://example.org", true),
            ("http://example.org/token", "https://example.org", false),
            ("http://auth.example.org", "http://example.org", true),
            ("ftp://example.org", "http://example.org", false),
            ("/token", "https://example.org", false),
        ] {
            let parsed = parse_realm(realm, &registry.parse().unwrap());
            assert_eq!(parsed.is_ok(), is_accepted, "{realm}");
        }
    }

    #[test]
    fn challenges_are_parsed_with_and_without_quotes() {
        let parsed = bearer_parameters(r#"bearer Realm="r?a=b", service=s,scope="a:pull,push""#);
        let values = ["realm", "service", "scope"].map(|it| parsed.as_ref().unwrap()[it].as_str());
        assert_eq!(values, ["r?a=b", "s", "a:pull,push"]);
        assert_eq!(bearer_parameters(r#"Basic realm="r""#), None);
    }
}
