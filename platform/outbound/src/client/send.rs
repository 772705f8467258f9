//! Sending requests through the guard.

use std::error::Error;
use std::io;
use std::net::IpAddr;
use std::time::Duration;

use bytes::Bytes;
use http::{HeaderMap, Method, StatusCode, header};
use reqwest::{Body, Certificate, Client, ClientBuilder, Proxy, redirect};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};
use url::{Host, Url};

use super::guard::GuardedResolver;
use super::proxy::parse_proxy;
use super::upload::ChannelBody;
use super::{OutboundConfig, OutboundConfigError, RefusedAddress};

/// The largest `outbound.timeout`. It is less than the time limit of a job.
const MAX_TIMEOUT: Duration = Duration::from_secs(5 * 60);
const DEFAULT_MAX_REDIRECTS: u32 = 5;
const DEFAULT_MAX_RESPONSE_BYTES: u64 = 16 << 20;

/// A request and its limits.
#[derive(Clone)]
pub struct HttpRequest {
    /// The method.
    pub method: Method,
    /// An `http` or `https` URL.
    pub url: Url,
    /// The headers. Credentials are not sent on to another origin.
    pub headers: HeaderMap,
    /// The body; may be empty.
    pub body: Bytes,
    /// The time until the response must have been read; `outbound.timeout` if `None`.
    pub timeout: Option<Duration>,
    /// The number of redirects to follow. With 0, a redirect is returned like any other response.
    pub max_redirects: u32,
    /// The largest body of the response.
    pub max_response_bytes: u64,
}

impl HttpRequest {
    /// Creates a request that follows 5 redirects and accepts 16 MiB.
    pub fn new(method: Method, url: Url) -> Self {
        Self {
            method,
            url,
            headers: HeaderMap::new(),
            body: Bytes::new(),
            timeout: None,
            max_redirects: DEFAULT_MAX_REDIRECTS,
            max_response_bytes: DEFAULT_MAX_RESPONSE_BYTES,
        }
    }

    /// Turns this into the request that a response redirects to. Returns false if there is none.
    fn follow(&mut self, status: StatusCode, headers: &HeaderMap) -> Result<bool, HttpError> {
        let location = headers.get(header::LOCATION);
        let target = location.and_then(|it| self.url.join(it.to_str().ok()?).ok());
        let (Some(target), status @ (301..=303 | 307 | 308)) = (target, status.as_u16()) else {
            return Ok(false);
        };
        if self.url.scheme() == "https" && target.scheme() == "http" {
            return Err(HttpError::Downgrade);
        }
        if status <= 303 && self.method != Method::HEAD {
            (self.method, self.body) = (Method::GET, Bytes::new());
            self.headers.remove(header::CONTENT_TYPE);
        }
        if target.origin() != self.url.origin() {
            self.headers.remove(header::AUTHORIZATION);
            self.headers.remove(header::COOKIE);
        }
        self.url = target;
        Ok(true)
    }
}

/// The reason why a request failed. The messages contain no URL, which may hold a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HttpError {
    /// The guard refused the address. Nothing was sent to it.
    #[error(transparent)]
    Refused(#[from] RefusedAddress),
    /// The URL or a redirect has another scheme.
    #[error("only http and https URLs can be called")]
    Scheme,
    /// A redirect would leave TLS.
    #[error("a redirect from https to http was refused")]
    Downgrade,
    /// The proxy's variable is malformed.
    #[error("HTTP_PROXY or HTTPS_PROXY is invalid: use the form http://proxy.example.org:3128")]
    Proxy,
    /// The time limit passed.
    #[error("no complete response within {0:?}")]
    Timeout(Duration),
    /// The limit of redirects was passed.
    #[error("more than {0} redirects")]
    Redirects(u32),
    /// The response's body is over the limit.
    #[error("the response is larger than {0} bytes")]
    TooLarge(u64),
    /// DNS, the connection, TLS or the protocol failed.
    #[error("{0}")]
    Transport(String),
}

impl From<reqwest::Error> for HttpError {
    fn from(error: reqwest::Error) -> Self {
        let error = error.without_url();
        let first: &(dyn Error + 'static) = &error;
        let causes = Vec::from_iter(std::iter::successors(Some(first), |&it| it.source()));
        if let Some(refused) = causes.iter().find_map(|cause| cause.downcast_ref()) {
            return Self::Refused(*refused);
        }
        // The outer causes only say that a request failed.
        let inner = &causes[causes.len().saturating_sub(2)..];
        Self::Transport(Vec::from_iter(inner.iter().map(ToString::to_string)).join(": "))
    }
}

/// An HTTP client that calls only public addresses and those in `outbound.allow`. Cheap to clone.
#[derive(Clone, Debug, boxed::ThreadSafe)]
pub struct HttpClient {
    config: OutboundConfig,
    direct: Client,
    /// The client that connects only to the proxies, which the operator chose and need no check.
    proxied: Option<Client>,
}

impl HttpClient {
    /// Creates a client.
    pub fn new(config: &OutboundConfig) -> Result<Self, OutboundConfigError> {
        Self::build(config, |builder| builder)
    }

    /// Returns a client with the same settings that speaks only HTTP/1.1, whose connections can be upgraded.
    pub fn for_upgrades(&self) -> Result<Self, OutboundConfigError> {
        Self::build(&self.config, ClientBuilder::http1_only)
    }

    fn build(
        config: &OutboundConfig,
        protocols: fn(ClientBuilder) -> ClientBuilder,
    ) -> Result<Self, OutboundConfigError> {
        if config.timeout.is_zero() || config.timeout > MAX_TIMEOUT {
            return Err(OutboundConfigError::Timeout);
        }
        tls_provider::install();
        let roots = read_authorities(config).map_err(OutboundConfigError::Authorities)?;
        let build = |route: &dyn Fn(ClientBuilder) -> ClientBuilder| {
            let builder = || {
                route(protocols(Client::builder()).no_proxy()).redirect(redirect::Policy::none())
            };
            // A system without certificate authorities can still call plain HTTP.
            let client = builder().tls_certs_merge(roots.clone()).build();
            let client = client.or_else(|_| builder().tls_certs_only(roots.clone()).build());
            client.map_err(|it| OutboundConfigError::Authorities(HttpError::from(it).to_string()))
        };
        let proxies = config.proxies.clone();
        let proxy = Proxy::custom(move |url| proxies.select(url).and_then(parse_proxy));
        let proxied = (!config.proxies.is_empty()).then(|| build(&|it| it.proxy(proxy.clone())));
        Ok(Self {
            config: config.clone(),
            direct: build(&|it| it.dns_resolver(GuardedResolver(config.allow.clone())))?,
            proxied: proxied.transpose()?,
        })
    }

    /// Returns `outbound.timeout`.
    pub fn timeout(&self) -> Duration {
        self.config.timeout
    }

    /// Checks what can be known about a URL without DNS: its scheme, and its address if it has one.
    pub fn check_url(&self, url: &Url) -> Result<(), HttpError> {
        if !matches!(url.scheme(), "http" | "https") {
            return Err(HttpError::Scheme);
        }
        let address = literal_address(url);
        Ok(address.map_or(Ok(()), |address| self.config.allow.check(address))?)
    }

    /// Sends a request and returns once the response's head has arrived, whatever its status.
    #[boxed::future]
    pub async fn send(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let timeout = request.timeout.unwrap_or(self.config.timeout);
        let deadline = Instant::now() + timeout;
        for _ in 0..=request.max_redirects {
            let body = Body::from(request.body.clone());
            let response = timeout_at(deadline, self.send_once(&request, body)).await;
            let response = response.map_err(|_| HttpError::Timeout(timeout))??;
            if request.max_redirects == 0
                || !request.follow(response.status(), response.headers())?
            {
                return Ok(HttpResponse {
                    response,
                    deadline,
                    timeout,
                    max_bytes: request.max_response_bytes,
                    received_bytes: 0,
                });
            }
        }
        Err(HttpError::Redirects(request.max_redirects))
    }

    /// Like [`Self::send`], with the pieces of a channel in place of the request's body. They cannot
    /// be sent twice, so a redirect is returned like any other response.
    #[boxed::future]
    pub async fn upload(
        &self,
        request: HttpRequest,
        body: mpsc::Receiver<io::Result<Bytes>>,
    ) -> Result<HttpResponse, HttpError> {
        let timeout = request.timeout.unwrap_or(self.config.timeout);
        let deadline = Instant::now() + timeout;
        let response = self.send_once(&request, Body::wrap(ChannelBody(body)));
        let response = timeout_at(deadline, response).await;
        Ok(HttpResponse {
            response: response.map_err(|_| HttpError::Timeout(timeout))??,
            deadline,
            timeout,
            max_bytes: request.max_response_bytes,
            received_bytes: 0,
        })
    }

    /// Checks an address against `outbound.allow`.
    pub fn check_address(&self, address: IpAddr) -> Result<(), RefusedAddress> {
        self.config.allow.check(address)
    }

    /// Opens a TCP connection for another protocol, to one of the host's addresses that pass the
    /// guard. It uses no proxy.
    #[boxed::future]
    pub async fn connect(&self, host: &str, port: u16) -> Result<TcpStream, HttpError> {
        let transport = |error: io::Error| HttpError::Transport(error.to_string());
        let addresses = tokio::net::lookup_host((host, port)).await;
        let (mut failure, mut refusal) = (None, None);
        for address in addresses.map_err(transport)? {
            if let Err(refused) = self.check_address(address.ip()) {
                refusal = Some(HttpError::Refused(refused));
                continue;
            }
            let timeout = self.config.timeout;
            match tokio::time::timeout(timeout, TcpStream::connect(address)).await {
                Ok(Ok(stream)) => return Ok(stream),
                Ok(Err(error)) => failure = Some(transport(error)),
                Err(_) => failure = Some(HttpError::Timeout(timeout)),
            }
        }
        let no_address = || HttpError::Transport("the host has no address".to_owned());
        Err(failure.or(refusal).unwrap_or_else(no_address))
    }

    async fn send_once(
        &self,
        request: &HttpRequest,
        body: Body,
    ) -> Result<reqwest::Response, HttpError> {
        let url = &request.url;
        self.check_url(url)?;
        let client = match self.config.proxies.select(url).zip(self.proxied.as_ref()) {
            None => &self.direct,
            Some((proxy, client)) => {
                parse_proxy(proxy).ok_or(HttpError::Proxy)?;
                self.check_name(url).await?;
                client
            }
        };
        let builder = client.request(request.method.clone(), url.clone());
        let builder = builder.headers(request.headers.clone());
        Ok(builder.body(body).send().await?)
    }

    /// Checks every address of a name that a proxy will resolve. A name that does not resolve here
    /// passes, because networks with a proxy often have no public DNS.
    async fn check_name(&self, url: &Url) -> Result<(), RefusedAddress> {
        let Some(name) = url.domain() else {
            return Ok(());
        };
        let addresses = tokio::net::lookup_host((name, 0)).await;
        let mut addresses = addresses.into_iter().flatten();
        addresses.try_for_each(|address| self.config.allow.check(address.ip()))
    }
}

fn read_authorities(config: &OutboundConfig) -> Result<Vec<Certificate>, String> {
    let Some(path) = &config.ca_file else {
        return Ok(Vec::new());
    };
    let pem = std::fs::read(path).map_err(|error| format!("{}: {error}", path.display()))?;
    let pem = pem.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&pem);
    let roots = Certificate::from_pem_bundle(pem).ok();
    let roots = roots.filter(|roots| !roots.is_empty());
    roots.ok_or_else(|| format!("{} has no certificate in PEM form", path.display()))
}

/// Returns a URL's host if it is an address. The parser has normalised forms such as `0x7f.1`.
pub(super) fn literal_address(url: &Url) -> Option<IpAddr> {
    match url.host()? {
        Host::Ipv4(address) => Some(address.into()),
        Host::Ipv6(address) => Some(address.into()),
        Host::Domain(_) => None,
    }
}

/// A response whose body is still to be read, within the request's limits.
#[derive(Debug)]
pub struct HttpResponse {
    response: reqwest::Response,
    deadline: Instant,
    timeout: Duration,
    max_bytes: u64,
    received_bytes: u64,
}

impl HttpResponse {
    /// Returns the status.
    pub fn status(&self) -> StatusCode {
        self.response.status()
    }

    /// Returns the URL that responded, after all redirects.
    pub fn url(&self) -> &Url {
        self.response.url()
    }

    /// Returns the headers.
    pub fn headers(&self) -> &HeaderMap {
        self.response.headers()
    }

    /// Returns the next piece of the body, or `None` at its end.
    // Not boxed: called for every chunk.
    pub async fn chunk(&mut self) -> Result<Option<Bytes>, HttpError> {
        let chunk = timeout_at(self.deadline, self.response.chunk()).await;
        let chunk = chunk.map_err(|_| HttpError::Timeout(self.timeout))??;
        self.received_bytes += chunk.as_ref().map_or(0, |chunk| chunk.len() as u64);
        match self.received_bytes > self.max_bytes {
            true => Err(HttpError::TooLarge(self.max_bytes)),
            false => Ok(chunk),
        }
    }

    /// Takes over the connection after the status 101. The request's limits no longer apply.
    #[boxed::future]
    pub async fn upgrade(self) -> Result<reqwest::Upgraded, HttpError> {
        Ok(self.response.upgrade().await?)
    }

    /// Reads the whole body.
    #[boxed::future]
    pub async fn bytes(mut self) -> Result<Vec<u8>, HttpError> {
        let mut body = Vec::new();
        while let Some(chunk) = self.chunk().await? {
            body.extend_from_slice(&chunk);
        }
        Ok(body)
    }
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, Method, StatusCode, header};

    use super::{HttpError, HttpRequest};

    #[test]
    fn a_redirect_cannot_leave_tls() {
        for (from, to, outcome) in [
            ("http", "https", Ok(true)),
            ("https", "https", Ok(true)),
            ("https", "http", Err(HttpError::Downgrade)),
        ] {
            let url = |scheme| format!("{scheme}://example.org/");
            let mut request = HttpRequest::new(Method::GET, url(from).parse().unwrap());
            let headers = HeaderMap::from_iter([(header::LOCATION, url(to).parse().unwrap())]);
            assert_eq!(request.follow(StatusCode::FOUND, &headers), outcome);
        }
    }
}
