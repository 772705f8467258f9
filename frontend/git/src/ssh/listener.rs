use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use domain::{DbError, Viewer};
use frontend_ssh::{HOST_KEY_KINDS, HostKey, HostKeyError, Server, ServerError};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::GitState;
use crate::ssh::shell::ForgeShell;
use frontend_core::admission::Tenant;
use frontend_core::auth::Throttle;
use frontend_core::connections::{ConnectionLimiter, ConnectionLimits, ConnectionSlot};
use frontend_core::limits::SHUTDOWN_TIMEOUT;
use frontend_core::request::Peer;

/// How long accepting pauses when the system refuses.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Where SSH comes in.
#[derive(Debug)]
pub struct SshListener {
    listener: TcpListener,
    server: Server<ForgeShell>,
    fingerprints: Vec<String>,
}

/// Why SSH cannot be served.
#[derive(Debug, thiserror::Error)]
pub enum OpenSshError {
    /// The host keys could not be read or kept.
    #[error("read the host keys")]
    Facts(#[from] DbError),
    /// A kept host key is damaged, or none could be made.
    #[error(transparent)]
    HostKey(#[from] HostKeyError),
    /// There is none.
    #[error(transparent)]
    Server(#[from] ServerError),
}

impl SshListener {
    /// Reads the host keys, which the first frontend of all makes.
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

    /// By what clients know this forge: `SHA256:…` of each host key.
    pub fn fingerprints(&self) -> &[String] {
        &self.fingerprints
    }

    /// Accepts connections until `closing` is cancelled, then lets commands end.
    pub(crate) async fn serve(self, state: &Arc<GitState>, closing: &CancellationToken) {
        let cut = CancellationToken::new();
        let config = &state.config.ssh;
        let room = Room {
            server: self.server,
            state: Arc::clone(state),
            places: ConnectionLimiter::new(ConnectionLimits {
                all: config.max_connections,
                of_address: config.max_connections_of_address,
                strangers: config.max_strangers,
            }),
            failures: Arc::default(),
            closing: closing.clone(),
            cut: cut.clone(),
            open: TaskTracker::new(),
        };
        loop {
            let accepted = tokio::select! {
                accepted = self.listener.accept() => accepted,
                () = closing.cancelled() => break,
            };
            match accepted {
                Ok((stream, peer)) => room.enter(stream, peer),
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a connection");
                    state.runtime.clock.sleep(ACCEPT_PAUSE).await;
                }
            }
        }
        drop(self.listener);
        room.open.close();
        tokio::select! {
            () = room.open.wait() => {}
            () = state.runtime.clock.sleep(SHUTDOWN_TIMEOUT) => {
                tracing::warn!("connections of SSH were cut at shutdown");
                cut.cancel();
            }
        }
    }
}

async fn host_key(state: &GitState, kind: &str) -> Result<HostKey, OpenSshError> {
    let generate = || {
        let made = HostKey::generate(kind, &*state.runtime.random);
        let made = made.ok_or(OpenSshError::Server(ServerError::NoHostKey))??;
        Ok::<_, OpenSshError>(made.to_text()?)
    };
    let text = state.forge.keys.host_key(kind, generate).await?;
    Ok(HostKey::parse(&text)?)
}

/// Where connections are, once they are through the door.
struct Room {
    server: Server<ForgeShell>,
    state: Arc<GitState>,
    places: ConnectionLimiter,
    /// Connections that tried keys in vain, per address.
    failures: Arc<Throttle>,
    closing: CancellationToken,
    cut: CancellationToken,
    open: TaskTracker,
}

impl Room {
    fn enter(&self, stream: TcpStream, peer: SocketAddr) {
        let peer = Peer(peer.ip().to_canonical());
        let refused = |reason| {
            self.state.metrics.ssh.refused(reason);
            tracing::debug!(peer = %peer.0, reason, "a connection is turned away");
        };
        let now = self.state.runtime.clock.monotonic();
        if !self.failures.allows_address(peer, now) {
            return refused("throttled");
        }
        match self.places.take(Tenant::of(&Viewer::Anonymous, peer)) {
            Ok(place) => self.spawn(stream, peer, place),
            Err(reason) => refused(reason),
        }
    }

    fn spawn(&self, stream: TcpStream, peer: Peer, mut place: ConnectionSlot) {
        // Packets are written whole; waiting to fill more only delays them.
        let _refused = stream.set_nodelay(true);
        let (server, runtime) = (self.server.clone(), self.state.runtime.clone());
        let (failures, closing) = (Arc::clone(&self.failures), self.closing.clone());
        let (cut, open) = (self.cut.clone(), self.open.token());
        let task = async move {
            let _open = open;
            let known = || place.is_known();
            let connection = server.connection(stream, peer.0, &closing, known);
            let ended = tokio::select! {
                ended = connection => ended,
                () = cut.cancelled() => return,
            };
            if !ended.is_authenticated && ended.refused_keys > 0 {
                failures.record_address_failure(peer, runtime.clock.monotonic());
            }
        };
        let tasks = &self.state.runtime.tasks;
        tasks.spawn("ssh connection", Box::pin(task));
    }
}
