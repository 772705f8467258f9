use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use runtime::Clock;
use rustls::client::Resumption;
use rustls::pki_types::ServerName;
use rustls::version::TLS13;
use rustls::{ClientConfig, ServerConfig};
use storage_node_api::ClusterId;
use tokio::io::BufReader;
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use super::error::IdentityError;
use super::names::{Peer, Role};
use super::party::Identity;
use super::revocable::Revocable;
use super::trust::Trust;
use super::verify::Time;

/// An encrypted connection between two parties of a cluster.
pub type TlsStream = Revocable<tokio_rustls::TlsStream<BufReader<TcpStream>>>;

/// What is taken from a socket at a time: rustls asks for 4 KiB, a quarter of a record.
const READ_BYTES: usize = 64 << 10;

/// For how long a connection lasts on which nothing is acknowledged. A node that takes nothing in for
/// so long, since its disk is slow, counts as gone too.
const SILENCE: Duration = Duration::from_secs(20);

/// What is spoken on a connection: agreed on in the handshake, so that neither
/// is taken for the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// gRPC: control and Raft.
    Control,
    /// Chunks.
    Bulk,
}

impl Protocol {
    fn alpn(self) -> &'static [u8] {
        match self {
            // As gRPC over HTTP/2 has it.
            Self::Control => b"h2",
            Self::Bulk => b"devflow-bulk/1",
        }
    }
}

/// Accepts connections of parties of its cluster.
#[derive(Clone)]
pub struct Acceptor {
    tls: TlsAcceptor,
    cluster: ClusterId,
    trust: Arc<Trust>,
    clock: Arc<dyn Clock>,
    protocol: Protocol,
}

/// Connects to nodes of its cluster.
#[derive(Clone)]
pub struct Connector {
    tls: TlsConnector,
    cluster: ClusterId,
    trust: Arc<Trust>,
    clock: Arc<dyn Clock>,
    protocol: Protocol,
    server: ServerName<'static>,
    relays: Arc<BTreeMap<String, String>>,
}

impl Acceptor {
    pub(super) fn new(
        identity: &Identity,
        protocol: Protocol,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, IdentityError> {
        let config = server_config(identity, protocol, Arc::clone(&clock))?;
        Ok(Self {
            tls: TlsAcceptor::from(Arc::new(config)),
            cluster: identity.cluster(),
            trust: identity.trust(),
            clock,
            protocol,
        })
    }

    /// Shakes hands with whoever has connected. Without a certificate of this
    /// cluster it fails. Takes as long as the other end lets it: set a limit.
    pub async fn accept(&self, stream: TcpStream) -> io::Result<(TlsStream, Peer)> {
        stream.set_nodelay(true)?;
        notice_silence(&stream)?;
        let stream = BufReader::with_capacity(READ_BYTES, stream);
        let stream = self.tls.accept(stream).await?;
        admit(stream.into(), self.protocol, &self.trust, &*self.clock)
    }
}

impl Connector {
    pub(super) fn new(
        identity: &Identity,
        protocol: Protocol,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, IdentityError> {
        let config = client_config(identity, protocol, Arc::clone(&clock))?;
        let server =
            ServerName::try_from(node_name(identity)).map_err(|_| IdentityError::Certificate)?;
        Ok(Self {
            tls: TlsConnector::from(Arc::new(config)),
            cluster: identity.cluster(),
            trust: identity.trust(),
            clock,
            protocol,
            server,
            relays: Arc::clone(&identity.relays),
        })
    }

    /// Connects to a host and port and shakes hands. With anyone but a node of
    /// this cluster it fails. Takes as long as the other end lets it: set a limit.
    pub async fn connect(&self, address: &str) -> io::Result<(TlsStream, Peer)> {
        let address = self.relays.get(address).map_or(address, String::as_str);
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        notice_silence(&stream)?;
        let stream = BufReader::with_capacity(READ_BYTES, stream);
        let stream = self.tls.connect(self.server.clone(), stream).await?;
        admit(stream.into(), self.protocol, &self.trust, &*self.clock)
    }
}

/// Ends a connection whose other end has gone without a word. It would otherwise be written to for
/// minutes, and ever more seldom, so that a node that is back stays out of reach.
fn notice_silence(stream: &TcpStream) -> io::Result<()> {
    use rustix::net::sockopt;
    sockopt::set_socket_keepalive(stream, true)?;
    sockopt::set_tcp_keepidle(stream, SILENCE / 4)?;
    sockopt::set_tcp_keepintvl(stream, SILENCE / 4)?;
    sockopt::set_tcp_keepcnt(stream, 3)?;
    #[cfg(target_os = "linux")]
    sockopt::set_tcp_user_timeout(stream, SILENCE.as_millis() as u32)?;
    Ok(())
}

/// Who accepts: TLS 1.3 only, no resumption and so no early data, and nobody
/// without a certificate of the cluster.
pub(super) fn server_config(
    identity: &Identity,
    protocol: Protocol,
    clock: Arc<dyn Clock>,
) -> Result<ServerConfig, IdentityError> {
    let mut config = ServerConfig::builder_with_details(tls_provider::get(), Arc::new(Time(clock)))
        .with_protocol_versions(&[&TLS13])
        .map_err(IdentityError::Tls)?
        .with_client_cert_verifier(identity.trust())
        .with_single_cert(vec![identity.certificate()?], identity.key()?)
        .map_err(IdentityError::Tls)?;
    config.alpn_protocols = vec![protocol.alpn().to_vec()];
    config.send_tls13_tickets = 0;
    Ok(config)
}

/// Who connects, likewise.
pub(super) fn client_config(
    identity: &Identity,
    protocol: Protocol,
    clock: Arc<dyn Clock>,
) -> Result<ClientConfig, IdentityError> {
    let mut config = ClientConfig::builder_with_details(tls_provider::get(), Arc::new(Time(clock)))
        .with_protocol_versions(&[&TLS13])
        .map_err(IdentityError::Tls)?
        .dangerous()
        .with_custom_certificate_verifier(identity.trust())
        .with_client_auth_cert(vec![identity.certificate()?], identity.key()?)
        .map_err(IdentityError::Tls)?;
    config.alpn_protocols = vec![protocol.alpn().to_vec()];
    config.resumption = Resumption::disabled();
    Ok(config)
}

/// The name that every node of the cluster has in its certificate.
pub(super) fn node_name(identity: &Identity) -> String {
    Role::Node.dns_name(identity.cluster())
}

fn admit(
    stream: tokio_rustls::TlsStream<BufReader<TcpStream>>,
    protocol: Protocol,
    trust: &Arc<Trust>,
    clock: &dyn Clock,
) -> io::Result<(TlsStream, Peer)> {
    let (socket, connection) = stream.get_ref();
    if connection.alpn_protocol() != Some(protocol.alpn()) {
        return Err(io::Error::other("the other end speaks another protocol"));
    }
    let address = socket
        .get_ref()
        .peer_addr()
        .map(|it| it.ip().to_string())
        .unwrap_or_default();
    let admission = trust.admit(connection.peer_certificates(), address, clock.now())?;
    let peer = admission.peer.clone();
    Ok((Revocable::new(stream, admission), peer))
}

impl fmt::Debug for Acceptor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Acceptor")
            .field("cluster", &self.cluster)
            .field("protocol", &self.protocol)
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for Connector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connector")
            .field("cluster", &self.cluster)
            .field("protocol", &self.protocol)
            .finish_non_exhaustive()
    }
}
