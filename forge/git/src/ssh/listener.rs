use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use domain::{DbError, Viewer};
use frontend_core::admission::Tenant;
use frontend_core::auth::Throttle;
use frontend_core::connections::{ConnectionLimiter, ConnectionLimits, ConnectionSlot};
use frontend_core::limits::SHUTDOWN_TIMEOUT;
use frontend_core::request::Peer;
use frontend_ssh::{HOST_KEY_KINDS, HostKey, HostKeyError, Server, ServerError};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::GitState;
use crate::ssh::shell::ForgeShell;

/// The delay after a failed `accept`.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// The SSH listening socket and server.
#[derive(Debug)]
pub struct SshListener {
    listener: TcpListener,
    server: Server<ForgeShell>,
    fingerprints: Vec<String>,
}

/// An error while starting the SSH server.
#[derive(Debug, thiserror::Error)]
pub enum OpenSshError {
    /// The host keys could not be read or stored.
    #[error("read the host keys")]
    Db(#[from] DbError),
    /// A stored host key is damaged, or a new one could not be generated.
    #[error(transparent)]
    HostKey(#[from] HostKeyError),
    /// There is no host key.
    #[error(transparent)]
    Server(#[from] ServerError),
}

impl SshListener {
    /// Loads the host keys. The first frontend to start generates them.
    pub(crate) async fn open(
        state: &Arc<GitState>,
        listener: TcpListener,
    ) -> Result<Self, OpenSshError> {
        let mut keys = Vec::new();
        for kind in HOST_KEY_KINDS {
            keys.push(host_key(state, kind).await?);
        }
        let fingerprints = keys.iter().map(HostKey::fingerprint).collect();
        let shell = Arc::new(ForgeShell {
            state: Arc::clone(state),
        });
        let server = Server::new(
            shell,
            keys,
            state.config.authorities.clone(),
            state.runtime.clone(),
            state.metrics.ssh.clone(),
        )?;
        Ok(Self {
            listener,
            server,
            fingerprints,
        })
    }

    /// Returns the `SHA256:…` fingerprint of each host key.
    pub fn fingerprints(&self) -> &[String] {
        &self.fingerprints
    }

    /// Returns the address that it listens on.
    pub fn local_addr(&self) -> std::io::Result<SocketAddr> {
        self.listener.local_addr()
    }

    /// Accepts connections until `closing` is cancelled, then waits for running commands.
    pub(crate) async fn serve(self, state: &Arc<GitState>, closing: &CancellationToken) {
        let abort = CancellationToken::new();
        let config = &state.config.ssh;
        let connections = Connections {
            server: self.server,
            state: Arc::clone(state),
            limiter: ConnectionLimiter::new(ConnectionLimits {
                all: config.max_connections,
                of_address: config.max_connections_of_address,
                unauthenticated: config.max_strangers,
            }),
            failures: Arc::default(),
            closing: closing.clone(),
            abort: abort.clone(),
            tracker: TaskTracker::new(),
        };
        loop {
            let accepted = tokio::select! {
                accepted = self.listener.accept() => accepted,
                () = closing.cancelled() => break,
            };
            match accepted {
                Ok((stream, peer)) => connections.admit(stream, peer),
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a connection");
                    state.runtime.clock.sleep(ACCEPT_RETRY_DELAY).await;
                }
            }
        }
        drop(self.listener);
        connections.tracker.close();
        tokio::select! {
            () = connections.tracker.wait() => {}
            () = state.runtime.clock.sleep(SHUTDOWN_TIMEOUT) => {
                tracing::warn!("shutdown timed out, aborting SSH connections");
                abort.cancel();
            }
        }
    }
}

async fn host_key(state: &GitState, kind: &str) -> Result<HostKey, OpenSshError> {
    let generate = || {
        let key = HostKey::generate(kind, &*state.runtime.random);
        let key = key.ok_or(OpenSshError::Server(ServerError::NoHostKey))??;
        Ok::<_, OpenSshError>(key.to_text()?)
    };
    let text = state.forge.secrets.host_key(kind, generate).await?;
    Ok(HostKey::parse(&text)?)
}

/// Admits and runs accepted connections.
struct Connections {
    server: Server<ForgeShell>,
    state: Arc<GitState>,
    limiter: ConnectionLimiter,
    /// Counts connections that failed to authenticate, per address.
    failures: Arc<Throttle>,
    closing: CancellationToken,
    abort: CancellationToken,
    tracker: TaskTracker,
}

impl Connections {
    fn admit(&self, stream: TcpStream, peer: SocketAddr) {
        let peer = Peer(peer.ip().to_canonical());
        let reject = |reason| {
            self.state.metrics.ssh.refused(reason);
            tracing::debug!(peer = %peer.0, reason, "connection rejected");
        };
        let now = self.state.runtime.clock.monotonic();
        if !self.failures.allows_address(peer, now) {
            return reject("throttled");
        }
        match self.limiter.take(Tenant::of(&Viewer::Anonymous, peer)) {
            Ok(slot) => self.spawn(stream, peer, slot),
            Err(reason) => reject(reason),
        }
    }

    fn spawn(&self, stream: TcpStream, peer: Peer, mut slot: ConnectionSlot) {
        // Packets are written whole, so Nagle's algorithm would only delay them.
        let _ = stream.set_nodelay(true);
        let Ok(local) = stream.local_addr() else {
            return;
        };
        let local = local.ip().to_canonical();
        let (server, runtime) = (self.server.clone(), self.state.runtime.clone());
        let (failures, closing) = (Arc::clone(&self.failures), self.closing.clone());
        let (abort, token) = (self.abort.clone(), self.tracker.token());
        let task = async move {
            let _token = token;
            let on_authenticated = || slot.is_known();
            let connection = server.connection(stream, peer.0, local, &closing, on_authenticated);
            let ended = tokio::select! {
                ended = connection => ended,
                () = abort.cancelled() => return,
            };
            if !ended.is_authenticated && ended.refused_keys > 0 {
                failures.record_address_failure(peer, runtime.clock.monotonic());
            }
        };
        let tasks = &self.state.runtime.tasks;
        tasks.spawn("ssh connection", Box::pin(task));
    }
}
