use std::convert::Infallible;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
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
use hyper_util::server::graceful::GracefulConnection;
use runtime::{Clock, Runtime};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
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

/// With these bytes a client begins that speaks HTTP/2 without being asked (RFC
/// 9113, section 3.4). No method of HTTP/1.1 begins so.
const PREFACE: &[u8] = b"PRI";

/// The first byte of a handshake of TLS (RFC 8446, section 5.1).
const HANDSHAKE: u8 = 22;

/// How long it is waited for the rest of a [`PREFACE`] that came in parts.
const PREFACE_PAUSE: Duration = Duration::from_millis(5);

/// A connection that was accepted, and all that it is served with.
pub(super) struct Connection {
    pub(super) stream: TcpStream,
    pub(super) peer: SocketAddr,
    pub(super) tls: Option<TlsAcceptor>,
    pub(super) router: Router,
    pub(super) ingress: Ingress,
    pub(super) runtime: Runtime,
    pub(super) metrics: Metrics,
    pub(super) leave: Leave,
}

/// When a connection ends with the requests under way.
#[derive(Clone, Debug)]
pub(super) struct Leave {
    /// The server is shutting down.
    pub(super) closing: CancellationToken,
    /// There is no room for others, who would do more than this one if it was
    /// served before and is idle now.
    pub(super) crowded: CancellationToken,
}

/// Why a connection ended otherwise than by its client's will.
#[derive(Debug, thiserror::Error)]
pub(super) enum Broken {
    #[error("no handshake")]
    Handshake(#[source] io::Error),
    #[error("the handshake took too long")]
    SlowHandshake,
    #[error("nothing came")]
    Silent,
    #[error(transparent)]
    Http(#[from] hyper::Error),
    #[error("requests were taken back in large numbers")]
    Flooded,
    #[error("the client did not leave when it was told to")]
    Stayed,
}

impl Broken {
    /// As metrics name it.
    pub(super) fn reason(&self) -> &'static str {
        match self {
            Self::Handshake(_) => "handshake",
            Self::Http(error) if !error.is_timeout() => "broken",
            Self::SlowHandshake | Self::Silent | Self::Http(_) | Self::Stayed => "timeout",
            Self::Flooded => "flooded",
        }
    }
}

impl Connection {
    /// Serves it to its end.
    pub(super) async fn serve(mut self) -> Result<(), Broken> {
        // Answers are written in large pieces; waiting to fill packets only delays
        // the last. A socket that refuses this still serves.
        let _refused = self.stream.set_nodelay(true);
        let clock = Arc::clone(&self.runtime.clock);
        let first = tokio::select! {
            first = first_bytes(&self.stream, &*clock) => first,
            () = clock.sleep(HEADER_TIMEOUT) => return Err(Broken::Silent),
            () = self.leave.closing.cancelled() => return Ok(()),
        };
        if first.is_empty() {
            return Ok(());
        }
        let tls = self.tls.take();
        let (stream, mut served) = self.guarded();
        let Some(tls) = tls else {
            let is_http2 = first == PREFACE;
            return served.speak(stream, is_http2, Scheme::Http).await;
        };
        if first.first().is_some_and(|first| *first != HANDSHAKE) {
            served.router = Router::new().fallback(speak_https);
            return served.speak(stream, false, Scheme::Http).await;
        }
        let stream = tokio::select! {
            shaken = tls.accept(stream) => shaken.map_err(Broken::Handshake)?,
            () = clock.sleep(HANDSHAKE_TIMEOUT) => return Err(Broken::SlowHandshake),
        };
        let is_http2 = stream.get_ref().1.alpn_protocol() == Some(b"h2");
        served.speak(stream, is_http2, Scheme::Https).await
    }

    /// Its stream, which fails if the client takes nothing of what is sent, and the rest.
    fn guarded(self) -> (Guard<TcpStream>, Served) {
        let stream = Guard::new(self.stream, &self.runtime).writing(STALL_WINDOW);
        let served = Served {
            peer: Peer(self.peer.ip()),
            router: self.router,
            ingress: self.ingress,
            runtime: self.runtime,
            metrics: self.metrics,
            leave: self.leave,
        };
        (stream, served)
    }
}

/// What a connection is served with once its stream is ready.
struct Served {
    peer: Peer,
    router: Router,
    ingress: Ingress,
    runtime: Runtime,
    metrics: Metrics,
    leave: Leave,
}

impl Served {
    async fn speak<T>(self, stream: T, is_http2: bool, scheme: Scheme) -> Result<(), Broken>
    where
        T: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let stream = TokioIo::new(stream);
        let Leave { closing, crowded } = self.leave;
        let (leave, answered) = (closing.child_token(), CancellationToken::new());
        let truncate_lossy = async {
            let is_of_no_use = async {
                answered.cancelled().await;
                crowded.cancelled().await;
            };
            tokio::select! {
                () = leave.cancelled() => {}
                () = is_of_no_use => {}
            }
        };
        let service = service(
            self.router,
            (self.peer, scheme),
            self.ingress,
            answered.clone(),
        );
        if !is_http2 {
            let connection = http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(HEADER_TIMEOUT)
                .max_buf_size(HTTP_BUFFER_BYTES)
                .max_headers(HTTP_HEADERS)
                .serve_connection(stream, service);
            return until_told(connection, truncate_lossy).await;
        }
        let streams = Streams::new(self.runtime, self.metrics);
        let connection = http2::Builder::new(streams.clone())
            .timer(TokioTimer::new())
            // As large as what the client sends in a round trip, as long as it is read.
            .adaptive_window(true)
            .max_concurrent_streams(HTTP2_REQUESTS)
            .max_header_list_size(HTTP2_HEADER_BYTES)
            .max_send_buf_size(HTTP2_UNSENT_BYTES)
            // Git answers nothing while it works on what it was sent.
            .keep_alive_interval(HTTP2_IDLE_TIMEOUT)
            .keep_alive_timeout(STALL_WINDOW)
            .serve_connection(stream, service);
        let idle = async {
            streams.idle(HEADER_TIMEOUT).await;
            leave.cancel();
            // What was answered may still be on its way to a slow client.
            streams.idle(STALL_WINDOW).await;
        };
        tokio::select! {
            ended = until_told(connection, truncate_lossy) => ended,
            () = streams.flooded() => Err(Broken::Flooded),
            () = idle => Err(Broken::Stayed),
        }
    }
}

/// Serves a connection until it ends, or is told to leave and has left.
async fn until_told<C>(
    connection: C,
    truncate_lossy: impl Future<Output = ()>,
) -> Result<(), Broken>
where
    C: GracefulConnection<Error = hyper::Error>,
{
    let mut connection = pin!(connection);
    tokio::select! {
        ended = &mut connection => return ended.map_err(Broken::Http),
        () = truncate_lossy => connection.as_mut().graceful_shutdown(),
    }
    connection.await.map_err(Broken::Http)
}

/// The routes for the requests of one connection. Tells when the first of them is
/// answered.
fn service(
    router: Router,
    connection: (Peer, Scheme),
    ingress: Ingress,
    answered: CancellationToken,
) -> impl HttpService<Incoming, ResBody = ProgressBody, Error = h2::Error, Future: Send + 'static> {
    // What a proxy is told does not reach its client.
    let is_client = connection.1 == Scheme::Https && !ingress.is_proxy(connection.0.0);
    service_fn(move |mut request: Request<Incoming>| {
        let base = ingress.receive(connection, &mut request);
        let is_spoiled = is_client && needs_http1(&request);
        let answering = router.clone().oneshot(request.map(Body::new));
        let answered = answered.clone();
        async move {
            if is_spoiled {
                return Err(Reason::HTTP_1_1_REQUIRED.into());
            }
            let Ok(mut answer): Result<Response<Body>, Infallible> = answering.await;
            answered.cancel();
            Ingress::respond(&base, answer.headers_mut());
            Ok(answer.map(ProgressBody::new))
        }
    })
}

/// What is said to who speaks HTTP where TLS is spoken.
async fn speak_https() -> impl IntoResponse {
    let headers = [(header::CONNECTION, "close")];
    let message = "this port speaks HTTPS: use https://\n";
    (StatusCode::BAD_REQUEST, headers, message)
}

/// What a client begins with, as far as it tells what it speaks; nothing if it is
/// gone. Takes nothing of it.
async fn first_bytes(stream: &TcpStream, clock: &dyn Clock) -> Vec<u8> {
    let mut first = [0; PREFACE.len()];
    loop {
        // A connection that is broken breaks again where that is told.
        let seen = stream.peek(&mut first).await.unwrap_or(0);
        let seen = &first[..seen];
        if seen.is_empty() || seen == PREFACE || !PREFACE.starts_with(seen) {
            return seen.to_vec();
        }
        // Nobody is woken by the bytes that follow the first.
        clock.sleep(PREFACE_PAUSE).await;
    }
}
