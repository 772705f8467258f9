use std::fmt;
use std::io;
use std::sync::Arc;

use runtime::Clock;
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, ServerConfig};
use storage_node_api::ClusterId;

use super::error::IdentityError;
use super::party::Identity;
use super::tls::{Protocol, client_config, node_name, server_config};
use super::trust::{Admission, Trust};

/// The TLS inside of QUIC, as it is on TCP: mutual, and with no early data. That
/// both ends speak the same protocol is seen to by the handshake (RFC 9001, 8.1).
#[derive(Clone)]
pub struct QuicTls {
    /// Of connections that come in.
    pub server: Arc<ServerConfig>,
    /// Of connections that go out.
    pub client: Arc<ClientConfig>,
    /// The name that every node has.
    pub server_name: String,
    cluster: ClusterId,
    trust: Arc<Trust>,
    clock: Arc<dyn Clock>,
}

impl QuicTls {
    pub(super) fn new(
        identity: &Identity,
        protocol: Protocol,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, IdentityError> {
        let server = server_config(identity, protocol, Arc::clone(&clock))?;
        Ok(Self {
            server: Arc::new(server),
            client: Arc::new(client_config(identity, protocol, Arc::clone(&clock))?),
            server_name: node_name(identity),
            cluster: identity.cluster(),
            trust: identity.trust(),
            clock,
        })
    }

    /// Records the peer of a finished handshake.
    pub fn admit(
        &self,
        chain: Option<&[CertificateDer<'_>]>,
        address: std::net::IpAddr,
    ) -> io::Result<Admission> {
        self.trust
            .admit(chain, address.to_string(), self.clock.now())
    }
}

impl fmt::Debug for QuicTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("QuicTls")
            .field("cluster", &self.cluster)
            .finish_non_exhaustive()
    }
}
