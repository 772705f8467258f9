use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use domain::{DbError, Viewer};
use frontend_core::admission::Tenant;
use frontend_core::auth::Throttle;
use frontend_core::connections::{ConnectionLimiter, ConnectionLimits, ConnectionSlot};
use frontend_core::limits::SHUTDOWN_TIMEOUT;
use frontend_core::proxy_protocol::ProxyHeader;
use frontend_core::request::Peer;
use frontend_ssh::{Greeted, HOST_KEY_KINDS, HostKey, HostKeyError, Server, ServerError};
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
        let connections = Arc::new(Connections {
            server: self.server,
            state: Arc::clone(state),
            limiter: ConnectionLimiter::new(ConnectionLimits {
                all: config.max_connections,
                of_address: config.max_connections_of_address,
                unauthenticated: config.max_strangers,
            }),
            failures: Throttle::new(state.config.proxies.clone()),
            closing: closing.clone(),
            abort: abort.clone(),
            tracker: TaskTracker::new(),
        });
        loop {
            let accepted = tokio::select! {
                accepted = self.listener.accept() => accepted,
                () = closing.cancelled() => break,
            };
            match accepted {
                Ok((stream, peer)) => connections.spawn(stream, peer),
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
    failures: Throttle,
    closing: CancellationToken,
    abort: CancellationToken,
    tracker: TaskTracker,
}

impl Connections {
    /// Takes a slot unless the address is throttled or over a limit. A trusted proxy carries the
    /// connections of many clients, so only the totals apply to it.
    fn admit(&self, peer: Peer) -> Option<ConnectionSlot> {
        let now = self.state.runtime.clock.monotonic();
        let is_proxy = self.state.config.proxies.includes(peer.0);
        let address = (!is_proxy).then(|| Tenant::of(&Viewer::Anonymous, peer));
        let slot = match self.failures.allows_address(peer, now) {
            true => self.limiter.take(address),
            false => Err("throttled"),
        };
        slot.inspect_err(|&reason| {
            self.state.metrics.ssh.refused(reason);
            tracing::debug!(peer = %peer.0, reason, "connection rejected");
        })
        .ok()
    }

    fn spawn(self: &Arc<Self>, stream: TcpStream, peer: SocketAddr) {
        let peer = Peer(peer.ip().to_canonical());
        let Some(slot) = self.admit(peer) else {
            return;
        };
        let (this, token) = (Arc::clone(self), self.tracker.token());
        let task = async move {
            let _token = token;
            tokio::select! {
                _ = Box::pin(this.serve(stream, peer, slot)) => {}
                () = this.abort.cancelled() => {}
            }
        };
        let tasks = &self.state.runtime.tasks;
        tasks.spawn("ssh connection", Box::pin(task));
    }

    /// Serves a connection to its end. Returns `None` if it ends before its session begins.
    async fn serve(
        &self,
        stream: TcpStream,
        mut peer: Peer,
        mut slot: ConnectionSlot,
    ) -> Option<()> {
        // Packets are written whole, so Nagle's algorithm would only delay them.
        let _ = stream.set_nodelay(true);
        let local = stream.local_addr().ok()?.ip().to_canonical();
        let (config, clock) = (&self.state.config, &*self.state.runtime.clock);
        let mut stream = Greeted::new(stream).await.ok()?;
        if config.ssh.proxy_protocol && config.proxies.includes(peer.0) {
            let header = tokio::select! {
                header = ProxyHeader::read(stream.get_mut(), clock) => header,
                () = self.closing.cancelled() => return None,
            };
            let header =
                header.inspect_err(|error| self.state.metrics.ssh.refused(error.report(peer.0)));
            if let Some(client) = header.ok()?.client() {
                drop(slot);
                peer = Peer(client);
                slot = self.admit(peer)?;
            }
        }
        let on_authenticated = || slot.is_known();
        let ended = self
            .server
            .connection(stream, peer.0, local, &self.closing, on_authenticated)
            .await;
        if !ended.is_authenticated && ended.refused_keys > 0 {
            self.failures
                .record_address_failure(peer, clock.monotonic());
        }
        Some(())
    }
}
