use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::{HeaderValue, Method, Request, StatusCode, Uri, header};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use rustls_platform_verifier::BuilderVerifierExt;
use tokio::net::TcpStream;
use tokio_util::either::Either;

use crate::config::Address;

/// How long a connection may take to come about.
const CONNECT_DEADLINE: Duration = Duration::from_secs(5);
/// The most bytes of an answer that is read whole.
const MAX_ANSWER_BYTES: usize = 4 << 20;

/// A server that speaks HTTP, and who asks it.
#[derive(Clone, Debug)]
pub(super) struct Site {
    /// Host and port, as in the URL.
    pub(super) authority: String,
    authorization: Option<HeaderValue>,
    /// The settings and the server's name for HTTPS.
    tls: Option<(Arc<ClientConfig>, ServerName<'static>)>,
}

/// One connection, made when it is needed and again after it broke.
#[derive(Debug)]
pub(super) struct Connection {
    site: Site,
    sender: Option<SendRequest<Full<Bytes>>>,
}

/// What is asked beside the path.
#[derive(Debug, Default)]
pub(super) struct Body {
    pub(super) bytes: Bytes,
    pub(super) content_type: &'static str,
    /// `version=2` where git's protocol is spoken in it.
    pub(super) git_protocol: Option<&'static str>,
}

impl Site {
    /// The server of a URL such as `http://127.0.0.1:3000`.
    pub(super) fn of(url: &str) -> anyhow::Result<Self> {
        if let Ok(address) = url.parse::<Address>() {
            return Self::of(&format!("http://{address}"));
        }
        let uri: Uri = url
            .parse()
            .with_context(|| format!("{url:?} is not a URL"))?;
        let is_secure = match uri.scheme_str() {
            Some("http") => false,
            Some("https") => true,
            _ => bail!("{url}: a URL such as http://127.0.0.1:3000 is needed"),
        };
        let host = uri.host().with_context(|| format!("{url} names no host"))?;
        ensure!(
            uri.path() == "/" && uri.query().is_none(),
            "{url}: give the address of the server alone, without a path"
        );
        let port = uri.port_u16().unwrap_or(if is_secure { 443 } else { 80 });
        let tls = is_secure.then(|| {
            let builder = ClientConfig::builder_with_provider(tls_provider::get());
            let config = builder
                .with_safe_default_protocol_versions()?
                .with_platform_verifier()?
                .with_no_client_auth();
            anyhow::Ok((
                Arc::new(config),
                host.trim_matches(['[', ']']).to_owned().try_into()?,
            ))
        });
        Ok(Self {
            authority: format!("{host}:{port}"),
            authorization: None,
            tls: tls.transpose()?,
        })
    }

    /// Returns another frontend with the same credentials.
    pub(super) fn at(&self, url: &str) -> anyhow::Result<Self> {
        Ok(Self {
            authorization: self.authorization.clone(),
            ..Self::of(url)?
        })
    }

    /// The same, asked by somebody with a token.
    pub(super) fn with_token(&self, token: &str) -> anyhow::Result<Self> {
        self.authorized(format!("token {token}"))
    }

    /// The same, asked by somebody with a password.
    pub(super) fn with_password(&self, user: &str, password: &str) -> anyhow::Result<Self> {
        let both = STANDARD.encode(format!("{user}:{password}"));
        self.authorized(format!("Basic {both}"))
    }

    fn authorized(&self, text: String) -> anyhow::Result<Self> {
        let mut value = HeaderValue::try_from(text)
            .ok()
            .context("the token or password holds characters that no header may")?;
        value.set_sensitive(true);
        Ok(Self {
            authorization: Some(value),
            ..self.clone()
        })
    }

    /// A connection that is not made yet.
    pub(super) fn connection(&self) -> Connection {
        Connection {
            site: self.clone(),
            sender: None,
        }
    }
}

impl Connection {
    /// Sends a request; its answer's body is still to be read. A connection that
    /// the server has closed meanwhile is made again, before anything is sent.
    pub(super) async fn send(
        &mut self,
        method: Method,
        path: &str,
        body: Body,
    ) -> anyhow::Result<http::Response<Incoming>> {
        let mut kept = self.sender.take();
        if let Some(sender) = &mut kept
            && sender.ready().await.is_err()
        {
            kept = None;
        }
        let mut sender = match kept {
            Some(sender) => sender,
            None => self.connect().await?,
        };
        let mut request = Request::builder()
            .method(method)
            .uri(path)
            .header(header::HOST, &self.site.authority)
            .header(header::USER_AGENT, "devflow-bench/1");
        if !body.content_type.is_empty() {
            request = request.header(header::CONTENT_TYPE, body.content_type);
        }
        if let Some(version) = body.git_protocol {
            request = request.header("git-protocol", version);
        }
        if let Some(authorization) = &self.site.authorization {
            request = request.header(header::AUTHORIZATION, authorization);
        }
        let request = request.body(Full::new(body.bytes))?;
        let answer = sender.send_request(request).await;
        let answer = answer.context("the connection closed before a response")?;
        self.sender = Some(sender);
        Ok(answer)
    }

    /// Sends a request and reads its whole answer.
    pub(super) async fn call(
        &mut self,
        method: Method,
        path: &str,
        body: Body,
    ) -> anyhow::Result<(StatusCode, Bytes)> {
        let answer = self.send(method, path, body).await?;
        let status = answer.status();
        let limited = http_body_util::Limited::new(answer.into_body(), MAX_ANSWER_BYTES);
        match limited.collect().await {
            Ok(whole) => Ok((status, whole.to_bytes())),
            Err(error) => {
                self.sender = None;
                bail!("the response to {path} was truncated: {error}")
            }
        }
    }

    /// Closes it, so that the next request begins with a new one.
    pub(super) fn close(&mut self) {
        self.sender = None;
    }

    async fn connect(&self) -> anyhow::Result<SendRequest<Full<Bytes>>> {
        let authority = &self.site.authority;
        let connect = TcpStream::connect(authority);
        let stream = tokio::time::timeout(CONNECT_DEADLINE, connect)
            .await
            .with_context(|| format!("{authority} did not accept the connection in time"))?
            .with_context(|| format!("connect to {authority}"))?;
        stream.set_nodelay(true)?;
        let stream = match self.site.tls.clone() {
            Some((config, name)) => Either::Left(
                Box::pin(tokio_rustls::TlsConnector::from(config).connect(name, stream))
                    .await
                    .with_context(|| format!("TLS handshake with {authority}"))?,
            ),
            None => Either::Right(stream),
        };
        let (sender, connection) = handshake(TokioIo::new(stream))
            .await
            .with_context(|| format!("HTTP handshake with {authority}"))?;
        // Its errors reach whoever waits for an answer.
        tokio::spawn(async move { drop(connection.await) });
        Ok(sender)
    }
}

#[cfg(test)]
mod tests {
    use super::Site;

    #[test]
    fn only_addresses_of_servers_are_taken() {
        assert_eq!(
            Site::of("http://localhost").unwrap().authority,
            "localhost:80"
        );
        assert_eq!(
            Site::of("http://[::1]:3000/").unwrap().authority,
            "[::1]:3000"
        );
        let bare = Site::of("localhost:3000").unwrap();
        assert_eq!(bare.authority, "localhost:3000");
        for (url, part) in [
            ("http://forge.example/somebody", "without a path"),
            ("ftp://forge.example", "http://127.0.0.1:3000"),
            ("localhost", "http://127.0.0.1:3000"),
            ("", "is not a URL"),
        ] {
            let error = format!("{:#}", Site::of(url).unwrap_err());
            assert!(error.contains(part), "{url}: {error}");
        }
    }

    #[test]
    fn secrets_are_not_shown() {
        let site = Site::of("http://localhost").unwrap();
        let site = site.with_token("swordfish").unwrap();
        assert!(!format!("{site:?}").contains("swordfish"));
        assert!(site.with_token("a\nb").is_err());
    }
}
