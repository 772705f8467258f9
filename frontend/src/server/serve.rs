use std::any::Any;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::Router;
use axum::response::{IntoResponse, Response};
use domain::Viewer;
use http::{HeaderValue, StatusCode, header};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::limits::REFUSALS;
use crate::server::certificate::ServerCertificate;
use crate::server::connection::{CloseSignals, Connection};
use crate::server::renew::renew;
use frontend_core::AppState;
use frontend_core::admission::Tenant;
use frontend_core::connections::{ConnectionLimiter, ConnectionLimits};
use frontend_core::limits::{RETRY_AFTER_SECONDS, SHUTDOWN_TIMEOUT};
use frontend_core::proxy_protocol::ProxyHeader;
use frontend_core::request::{Ingress, Peer};

/// The pause after `accept` fails, for example because no file descriptor is left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Accepts connections until `closing` is cancelled, then waits for open requests. With a
/// certificate, only HTTPS is served.
pub(crate) async fn serve(
    state: &Arc<AppState>,
    router: Router,
    (listener, certificate): (TcpListener, Option<ServerCertificate>),
    closing: &CancellationToken,
) {
    let renewing = certificate.clone().map(|certificate| {
        let shared = Arc::clone(state);
        let renewing = async move { renew(&shared, &certificate).await };
        state.runtime.tasks.spawn("certificate", Box::pin(renewing))
    });
    let connections = Arc::new(Connections::new(state, router, certificate, closing));
    loop {
        let accepted = tokio::select! {
            accepted = connections.accept(&listener) => accepted,
            () = closing.cancelled() => break,
        };
        match accepted {
            Ok((stream, peer, permit)) => connections.receive(stream, peer, permit),
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection");
                state.runtime.clock.sleep(ACCEPT_PAUSE).await;
            }
        }
    }
    drop(listener);
    connections.open.close();
    tokio::select! {
        () = connections.open.wait() => {}
        () = state.runtime.clock.sleep(SHUTDOWN_TIMEOUT) => {
            tracing::warn!("requests were cut at shutdown");
            connections.cut.cancel();
        }
    }
    if let Some(renewing) = renewing {
        renewing.abort();
    }
}

/// The open connections and their limits.
struct Connections {
    state: Arc<AppState>,
    router: Router,
    /// Responds with 429 to a connection over its address's limit.
    refusal: Router,
    certificate: Option<ServerCertificate>,
    /// The limit on all connections.
    all: Arc<Semaphore>,
    /// The limit for each address.
    by_address: ConnectionLimiter,
    /// The limit on connections that are accepted only to be refused.
    refused: Arc<Semaphore>,
    /// Asks the existing connections to free their slots.
    crowded: Mutex<CancellationToken>,
    closing: CancellationToken,
    cut: CancellationToken,
    open: TaskTracker,
}

impl Connections {
    fn new(
        state: &Arc<AppState>,
        router: Router,
        certificate: Option<ServerCertificate>,
        closing: &CancellationToken,
    ) -> Self {
        let config = &state.config;
        Self {
            state: Arc::clone(state),
            router,
            refusal: Router::new().fallback(too_many_connections),
            certificate,
            all: Arc::new(Semaphore::new(config.max_connections)),
            by_address: ConnectionLimiter::new(ConnectionLimits {
                all: usize::MAX,
                of_address: config.max_connections_of_address,
                unauthenticated: usize::MAX,
            }),
            refused: Arc::new(Semaphore::new(REFUSALS)),
            crowded: Mutex::default(),
            closing: closing.clone(),
            cut: CancellationToken::new(),
            open: TaskTracker::new(),
        }
    }

    /// Accepts the next connection once a slot is free. Until then, new connections wait in the
    /// kernel's backlog and idle ones are closed.
    async fn accept(
        &self,
        listener: &TcpListener,
    ) -> std::io::Result<(TcpStream, SocketAddr, OwnedSemaphorePermit)> {
        if self.all.available_permits() == 0 {
            self.state.metrics.cut("crowded");
            std::mem::take(&mut *self.crowded()).cancel();
        }
        let permit = Arc::clone(&self.all).acquire_owned().await;
        let permit = permit.map_err(std::io::Error::other)?;
        let (stream, peer) = listener.accept().await?;
        Ok((stream, peer, permit))
    }

    fn crowded(&self) -> MutexGuard<'_, CancellationToken> {
        self.crowded.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Serves a connection. That of a trusted proxy first waits for its PROXY header, in a task.
    fn receive(
        self: &Arc<Self>,
        mut stream: TcpStream,
        peer: SocketAddr,
        permit: OwnedSemaphorePermit,
    ) {
        let ingress = Ingress::new(&self.state.config);
        if !ingress.is_proxy(peer.ip()) {
            return self.spawn(stream, peer, ingress, permit);
        }
        let (this, open) = (Arc::clone(self), self.open.token());
        let task = async move {
            let _open = open;
            let header = tokio::select! {
                header = ProxyHeader::read(&mut stream, &*this.state.runtime.clock) => header,
                () = this.closing.cancelled() => return,
            };
            // After a header, the requests are the client's own. Their forwarding headers count
            // only if that client is a trusted proxy too.
            let (peer, ingress) = match header {
                Ok(ProxyHeader::Absent) => (peer, ingress),
                Ok(ProxyHeader::NoClient) => (peer, ingress.without_proxies()),
                Ok(ProxyHeader::Client(client)) => (SocketAddr::new(client, 0), ingress),
                Err(error) => return this.state.metrics.cut(error.report(peer.ip())),
            };
            this.spawn(stream, peer, ingress, permit);
        };
        let tasks = &self.state.runtime.tasks;
        tasks.spawn("PROXY header", Box::pin(task));
    }

    fn spawn(
        &self,
        stream: TcpStream,
        peer: SocketAddr,
        ingress: Ingress,
        permit: OwnedSemaphorePermit,
    ) {
        let metrics = self.state.metrics.clone();
        let tenant = Tenant::of(&Viewer::Anonymous, Peer(peer.ip()));
        // A proxy carries the connections of many clients.
        let is_proxy = self.state.config.proxies.includes(peer.ip());
        let slot = (!is_proxy)
            .then(|| self.by_address.take(Some(tenant)))
            .transpose();
        let (router, counted): (_, Box<dyn Any + Send>) = match slot {
            Ok(slot) => (&self.router, Box::new(slot)),
            Err(reason) => {
                metrics.cut(reason);
                tracing::debug!(peer = %peer.ip(), reason, "a connection is turned away");
                match Arc::clone(&self.refused).try_acquire_owned() {
                    Ok(refused) => (&self.refusal, Box::new(refused)),
                    // Too many refusals are in progress: close without a response.
                    Err(_) => return,
                }
            }
        };
        let certificate = self.certificate.as_ref();
        let connection = Connection {
            stream,
            peer,
            tls: certificate.map(|certificate| certificate.acceptor().clone()),
            router: router.clone(),
            ingress,
            runtime: self.state.runtime.clone(),
            metrics: metrics.clone(),
            close: CloseSignals {
                closing: self.closing.clone(),
                crowded: self.crowded().clone(),
            },
        };
        let (cut, open) = (self.cut.clone(), self.open.token());
        let task = async move {
            let _held = (permit, counted, open);
            metrics.connections.inc();
            let ended = tokio::select! {
                ended = connection.serve() => ended,
                () = cut.cancelled() => Ok(()),
            };
            metrics.connections.dec();
            if let Err(error) = ended {
                metrics.cut(error.reason());
                tracing::debug!(peer = %peer.ip(), %error, "a connection broke");
            }
        };
        let tasks = &self.state.runtime.tasks;
        tasks.spawn("connection", Box::pin(task));
    }
}

/// The response to an address that has too many connections.
async fn too_many_connections() -> Response {
    let message =
        "there are too many connections from your address: close some, or try again soon\n";
    let mut response = (StatusCode::TOO_MANY_REQUESTS, message).into_response();
    let headers = response.headers_mut();
    headers.insert(header::RETRY_AFTER, HeaderValue::from(RETRY_AFTER_SECONDS));
    headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
    response
}
