use std::convert::Infallible;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::response::IntoResponse;
use frontend_ssh::Guard;
use h2::Reason;
use http::{Request, Response, StatusCode, header};
use hyper::body::Incoming;
use hyper::server::conn::{http1, http2};
use hyper::service::{HttpService, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use runtime::{Clock, Runtime};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower::ServiceExt;

use crate::limits::{
    HANDSHAKE_TIMEOUT, HEADER_TIMEOUT, HTTP_BUFFER_BYTES, HTTP_HEADERS, HTTP2_HEADER_BYTES,
    HTTP2_IDLE_TIMEOUT, HTTP2_REQUESTS, HTTP2_UNSENT_BYTES, STALL_WINDOW,
};
use crate::server::h2_downgrade::needs_http1;
use crate::server::stall::ProgressBody;
use crate::server::streams::Streams;
use frontend_core::metrics::Metrics;
use frontend_core::request::{Ingress, Peer, Scheme};

/// The first bytes of HTTP/2 with prior knowledge (RFC 9113, section 3.4). No HTTP/1.1 method
/// begins with them.
const PREFACE: &[u8] = b"PRI";

/// The first byte of a TLS handshake (RFC 8446, section 5.1).
const HANDSHAKE: u8 = 22;

/// The polling interval for the rest of a partly received [`PREFACE`].
const PREFACE_PAUSE: Duration = Duration::from_millis(5);

/// An accepted connection, with everything needed to serve it.
pub(super) struct Connection {
    pub(super) stream: TcpStream,
    pub(super) peer: SocketAddr,
    pub(super) tls: Option<TlsAcceptor>,
    pub(super) router: Router,
    pub(super) ingress: Ingress,
    pub(super) runtime: Runtime,
    pub(super) metrics: Metrics,
    pub(super) close: CloseSignals,
}

/// The signals that close a connection once its current requests are done.
#[derive(Clone, Debug)]
pub(super) struct CloseSignals {
    /// The server is shutting down.
    pub(super) closing: CancellationToken,
    /// The connection limit is reached, so a connection that has had a response should free its
    /// slot.
    pub(super) crowded: CancellationToken,
}

/// The reason why a connection ended, other than the client closing it.
#[derive(Debug, thiserror::Error)]
pub(super) enum ConnectionError {
    #[error("no handshake")]
    Handshake(#[source] io::Error),
    #[error("the handshake took too long")]
    SlowHandshake,
    #[error("no request arrived")]
    Silent,
    #[error(transparent)]
    Http(#[from] hyper::Error),
    #[error("too many requests were reset")]
    Flooded,
    #[error("the client did not close the connection in time")]
    CloseTimeout,
}

impl ConnectionError {
    /// Returns the metric label.
    pub(super) fn reason(&self) -> &'static str {
        match self {
            Self::Handshake(_) => "handshake",
            Self::Http(error) if !error.is_timeout() => "broken",
            Self::SlowHandshake | Self::Silent | Self::Http(_) | Self::CloseTimeout => "timeout",
            Self::Flooded => "flooded",
        }
    }
}

impl Connection {
    /// Serves the connection until it ends.
    pub(super) async fn serve(mut self) -> Result<(), ConnectionError> {
        // Responses are written in large pieces, so Nagle's algorithm only delays the last one. A
        // socket that refuses the option still works.
        let _refused = self.stream.set_nodelay(true);
        let clock = Arc::clone(&self.runtime.clock);
        let first = tokio::select! {
            first = first_bytes(&self.stream, &*clock) => first,
            () = clock.sleep(HEADER_TIMEOUT) => return Err(ConnectionError::Silent),
            () = self.close.closing.cancelled() => return Ok(()),
        };
        if first.is_empty() {
            return Ok(());
        }
        let tls = self.tls.take();
        let (stream, mut protocol) = self.split();
        let Some(tls) = tls else {
            let is_http2 = first == PREFACE;
            return protocol.serve(stream, is_http2, Scheme::Http).await;
        };
        if first.first().is_some_and(|first| *first != HANDSHAKE) {
            protocol.router = Router::new().fallback(https_required);
            return protocol.serve(stream, false, Scheme::Http).await;
        }
        let stream = tokio::select! {
            handshake = tls.accept(stream) => handshake.map_err(ConnectionError::Handshake)?,
            () = clock.sleep(HANDSHAKE_TIMEOUT) => return Err(ConnectionError::SlowHandshake),
        };
        let is_http2 = stream.get_ref().1.alpn_protocol() == Some(b"h2");
        protocol.serve(stream, is_http2, Scheme::Https).await
    }

    /// Splits off the stream, wrapped so that it fails when the client stops reading.
    fn split(self) -> (Guard<TcpStream>, Protocol) {
        let stream = Guard::new(self.stream, &self.runtime)
            .counting(&self.metrics.http)
            .writing(STALL_WINDOW);
        let protocol = Protocol {
            peer: Peer(self.peer.ip()),
            router: self.router,
            ingress: self.ingress,
            runtime: self.runtime,
            metrics: self.metrics,
            close: self.close,
        };
        (stream, protocol)
    }
}

/// The state of a connection without its stream.
struct Protocol {
    peer: Peer,
    router: Router,
    ingress: Ingress,
    runtime: Runtime,
    metrics: Metrics,
    close: CloseSignals,
}

impl Protocol {
    async fn serve<T>(
        self,
        stream: T,
        is_http2: bool,
        scheme: Scheme,
    ) -> Result<(), ConnectionError>
    where
        T: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let stream = TokioIo::new(stream);
        let CloseSignals { closing, crowded } = self.close;
        let (close, responded) = (closing.child_token(), CancellationToken::new());
        let should_close = async {
            let is_evicted = async {
                responded.cancelled().await;
                crowded.cancelled().await;
            };
            tokio::select! {
                () = close.cancelled() => {}
                () = is_evicted => close.cancel(),
            }
        };
        let upgrades = TaskTracker::new();
        let service = service(
            self.router,
            (self.peer, scheme),
            self.ingress,
            responded.clone(),
            close.clone(),
            upgrades.clone(),
        );
        if !is_http2 {
            let connection = http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(HEADER_TIMEOUT)
                .max_buf_size(HTTP_BUFFER_BYTES)
                .max_headers(HTTP_HEADERS)
                .serve_connection(stream, service);
            let ended = serve_until(connection.with_upgrades(), should_close, |it| {
                it.graceful_shutdown()
            })
            .await;
            upgrades.close();
            upgrades.wait().await;
            return ended;
        }
        let streams = Streams::new(self.runtime, self.metrics);
        let connection = http2::Builder::new(streams.clone())
            .timer(TokioTimer::new())
            // The window grows to what the client sends in a round trip, as long as the body is
            // being read.
            .adaptive_window(true)
            .max_concurrent_streams(HTTP2_REQUESTS)
            .max_header_list_size(HTTP2_HEADER_BYTES)
            .max_send_buf_size(HTTP2_UNSENT_BYTES)
            // Git does not respond to pings while it processes what it has received.
            .keep_alive_interval(HTTP2_IDLE_TIMEOUT)
            .keep_alive_timeout(STALL_WINDOW)
            .serve_connection(stream, service);
        let idle = async {
            streams.idle(HEADER_TIMEOUT).await;
            close.cancel();
            // A finished response may still be on its way to a slow client.
            streams.idle(STALL_WINDOW).await;
        };
        tokio::select! {
            ended = serve_until(connection, should_close, |it| it.graceful_shutdown()) => ended,
            () = streams.flooded() => Err(ConnectionError::Flooded),
            () = idle => Err(ConnectionError::CloseTimeout),
        }
    }
}

/// Serves a connection until it ends, and shuts it down gracefully when `should_close` completes.
async fn serve_until<C>(
    connection: C,
    should_close: impl Future<Output = ()>,
    shut_down: fn(Pin<&mut C>),
) -> Result<(), ConnectionError>
where
    C: Future<Output = hyper::Result<()>>,
{
    let mut connection = pin!(connection);
    tokio::select! {
        ended = &mut connection => return ended.map_err(ConnectionError::Http),
        () = should_close => shut_down(connection.as_mut()),
    }
    connection.await.map_err(ConnectionError::Http)
}

/// Returns the service for one connection. It cancels `responded` at the first response.
///
/// Requests get `close` as an extension, so that endless responses end when the connection should.
/// A handler that takes the connection over holds a token of `upgrades`, so that limits and shutdown still count it.
fn service(
    router: Router,
    connection: (Peer, Scheme),
    ingress: Ingress,
    responded: CancellationToken,
    close: CancellationToken,
    upgrades: TaskTracker,
) -> impl HttpService<Incoming, ResBody = ProgressBody, Error = h2::Error, Future: Send + 'static> {
    // A demand for HTTP/1.1 would stop at a proxy and not reach the client.
    let is_client = connection.1 == Scheme::Https && !ingress.is_proxy(connection.0.0);
    service_fn(move |mut request: Request<Incoming>| {
        let base = ingress.receive(connection, &mut request);
        request.extensions_mut().insert(close.clone());
        if request.headers().contains_key(header::UPGRADE) {
            request.extensions_mut().insert(upgrades.token());
        }
        let must_downgrade = is_client && needs_http1(&request);
        let responding = router.clone().oneshot(request.map(Body::new));
        let responded = responded.clone();
        async move {
            if must_downgrade {
                return Err(Reason::HTTP_1_1_REQUIRED.into());
            }
            let Ok(mut response): Result<Response<Body>, Infallible> = responding.await;
            responded.cancel();
            Ingress::respond(&base, response.headers_mut());
            Ok(response.map(ProgressBody::new))
        }
    })
}

/// The response to plain HTTP on a TLS port.
async fn https_required() -> impl IntoResponse {
    let headers = [(header::CONNECTION, "close")];
    let message = "this port speaks HTTPS: use https://\n";
    (StatusCode::BAD_REQUEST, headers, message)
}

/// Peeks at enough bytes to identify the protocol. Returns nothing if the client is gone.
async fn first_bytes(stream: &TcpStream, clock: &dyn Clock) -> Vec<u8> {
    let mut first = [0; PREFACE.len()];
    loop {
        // A broken connection fails again at the next read, which reports it.
        let seen = stream.peek(&mut first).await.unwrap_or(0);
        let seen = &first[..seen];
        if seen.is_empty() || seen == PREFACE || !PREFACE.starts_with(seen) {
            return seen.to_vec();
        }
        // `peek` does not wait for more bytes once it has some.
        clock.sleep(PREFACE_PAUSE).await;
    }
}
