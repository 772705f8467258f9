//! Learns a listed node's state from TLS handshakes on its control port. No other data is exchanged.

use std::io;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::Context;
use futures_util::future::join_all;
use runtime::Runtime;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, SignatureScheme};
use storage_node_api::ClusterId;
use storage_node_client::identity::{Protocol, Role, claimed_cluster};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsConnector;

use super::secret::JoinSecret;
use crate::config::Address;

/// The cluster in the certificate of a node that belongs to none yet.
const NO_CLUSTER: ClusterId = ClusterId([0; 16]);

/// The time limit of one probe.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The most probes that a waiting node responds to at a time.
const MAX_HANDSHAKES: usize = 16;

/// The state of a listed node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum NodeState {
    /// It has the secret, and runs in this cluster.
    Member(ClusterId),
    /// It has the secret and the same list of nodes, and holds no data.
    Waiting,
    /// It has the secret and holds no data, but has another list or takes itself for another entry.
    OtherList,
    /// Its certificate does not derive from the secret.
    OtherSecret { is_member: bool },
    /// It may hold a cluster; the text is the reason why that is unknown.
    Unreachable(String),
}

/// Returns the state of `node`, which is an entry of `nodes`.
pub(super) async fn probe(
    node: &Address,
    nodes: &[Address],
    secret: &JoinSecret,
    runtime: &Runtime,
) -> NodeState {
    tokio::select! {
        state = Box::pin(authenticate(node, nodes, secret, runtime)) => {
            state.unwrap_or_else(|error| NodeState::Unreachable(format!("{error:#}")))
        }
        () = runtime.clock.sleep(TIMEOUT) => NodeState::Unreachable("no response".to_owned()),
    }
}

/// Makes the probes of others see [`NodeState::Waiting`], until the future is dropped.
pub(super) async fn respond(
    listener: TcpListener,
    own: &Address,
    nodes: &[Address],
    secret: &JoinSecret,
    runtime: &Runtime,
) -> anyhow::Result<()> {
    let now = runtime.clock.now();
    let authority = secret.authority(NO_CLUSTER, now)?;
    let identity = authority.issue(Role::Node, &waiting_name(own, nodes), now)?;
    let acceptor = identity.acceptor(Protocol::Control, runtime.clock.clone())?;
    let (listener, acceptor) = (&listener, &acceptor);
    let worker = |_| async move {
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                runtime.clock.sleep(TIMEOUT).await;
                continue;
            };
            tokio::select! {
                _ = Box::pin(acceptor.accept(stream)) => {}
                () = runtime.clock.sleep(TIMEOUT) => {}
            }
        }
    };
    let _: Vec<()> = join_all((0..MAX_HANDSHAKES).map(worker)).await;
    Ok(())
}

/// Returns the name in a waiting node's certificate, which commits it to a list and its place there.
fn waiting_name(own: &Address, nodes: &[Address]) -> String {
    let words = Vec::from_iter(std::iter::once(own).chain(nodes).map(ToString::to_string));
    blake3::hash(words.join(" ").as_bytes()).to_hex()[..32].to_owned()
}

async fn authenticate(
    node: &Address,
    nodes: &[Address],
    secret: &JoinSecret,
    runtime: &Runtime,
) -> anyhow::Result<NodeState> {
    let (address, now) = (node.to_string(), runtime.clock.now());
    let cluster = read_cluster(&address).await?;
    let authority = secret.authority(cluster, now)?;
    let identity = authority.issue(Role::Frontend, "probe", now)?;
    let connector = identity.connector(Protocol::Control, runtime.clock.clone())?;
    let is_member = cluster != NO_CLUSTER;
    match connector.connect(&address).await {
        Ok(_) if is_member => Ok(NodeState::Member(cluster)),
        Ok((_, peer)) if peer.name == waiting_name(node, nodes) => Ok(NodeState::Waiting),
        Ok(_) => Ok(NodeState::OtherList),
        Err(error) if has_other_key(&error) => Ok(NodeState::OtherSecret { is_member }),
        Err(error) => Err(error.into()),
    }
}

/// Reports whether a handshake failed because another key signed the node's certificate.
fn has_other_key(error: &io::Error) -> bool {
    matches!(
        error.get_ref().and_then(|error| error.downcast_ref()),
        Some(Error::InvalidCertificate(
            CertificateError::BadSignature
                | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. }
        ))
    )
}

/// Returns the cluster that a node's certificate names, without verifying it.
async fn read_cluster(address: &str) -> anyhow::Result<ClusterId> {
    let reader = Arc::new(CertificateReader::default());
    let config = ClientConfig::builder_with_provider(tls_provider::get())
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(reader.clone())
        .with_no_client_auth();
    let stream = TcpStream::connect(address).await?;
    let connector = TlsConnector::from(Arc::new(config));
    let handshake = connector.connect(ServerName::try_from("devflow")?, stream);
    drop(handshake.await);
    let cluster = reader.0.get().copied();
    cluster.context("the port does not present a storage node's certificate")
}

/// A verifier that records the cluster of a certificate, and accepts none.
#[derive(Debug, Default)]
struct CertificateReader(OnceLock<ClusterId>);

impl ServerCertVerifier for CertificateReader {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Ok(cluster) = claimed_cluster(certificate) {
            self.0.get_or_init(|| cluster);
        }
        Err(CertificateError::UnknownIssuer.into())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(CertificateError::UnknownIssuer.into())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(CertificateError::UnknownIssuer.into())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let algorithms = tls_provider::get().signature_verification_algorithms;
        algorithms.supported_schemes()
    }
}
