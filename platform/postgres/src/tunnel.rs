//! TLS for `sslmode=verify-ca` with an authority of the operator's.
//!
//! sqlx trusts the system's authorities besides `sslrootcert`. In this mode no host name is checked,
//! so it would accept a public certificate of any domain. It also takes no verifier and no open
//! stream. The handshake is therefore made here, and sqlx reaches the stream through a private
//! socket that serves one connection.

use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UnixListener};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::limits::CONNECT_TIMEOUT;
use crate::url::{is_socket, setting};

/// The message that asks a server to start TLS.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

/// Returns the options for one connection, which must be opened at once.
#[boxed::future]
pub(crate) async fn prepare(options: &PgConnectOptions) -> io::Result<PgConnectOptions> {
    let needs_tunnel = matches!(options.get_ssl_mode(), PgSslMode::VerifyCa) && !is_socket(options);
    if !needs_tunnel {
        return Ok(options.clone());
    }
    let remote = handshake(options).await?;
    let directory = tempfile::Builder::new()
        .permissions(Permissions::from_mode(0o700))
        .tempdir()?;
    let name = format!(".s.PGSQL.{}", options.get_port());
    let listener = UnixListener::bind(directory.path().join(name))?;
    let options = options.clone().socket(directory.path());
    tokio::spawn(async move {
        let accepted = tokio::time::timeout(CONNECT_TIMEOUT, listener.accept()).await;
        drop((listener, directory));
        let Ok(Ok((mut local, _))) = accepted else {
            return;
        };
        let (mut from_local, mut to_local) = local.split();
        let (mut from_remote, mut to_remote) = tokio::io::split(remote);
        // sqlx reports either end as a lost connection.
        tokio::select! {
            _ = tokio::io::copy(&mut from_local, &mut to_remote) => {}
            _ = tokio::io::copy(&mut from_remote, &mut to_local) => {}
        }
    });
    Ok(options.ssl_mode(PgSslMode::Disable))
}

async fn handshake(options: &PgConnectOptions) -> io::Result<TlsStream<TcpStream>> {
    let connector = TlsConnector::from(Arc::new(client_config(options)?));
    let host = options.get_host().trim_matches(['[', ']']).to_owned();
    let address = setting(options, "hostaddr").unwrap_or_else(|| host.clone());
    let mut stream = TcpStream::connect((address, options.get_port())).await?;
    stream.set_nodelay(true)?;
    stream.write_all(&SSL_REQUEST).await?;
    if stream.read_u8().await? != b'S' {
        return Err(invalid("the server does not support TLS"));
    }
    let name = ServerName::try_from(host).map_err(invalid)?;
    connector.connect(name, stream).await
}

fn client_config(options: &PgConnectOptions) -> io::Result<ClientConfig> {
    let provider = tls_provider::get();
    let certificates = read_certificates(options, "sslrootcert")?;
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates.iter().cloned());
    let verifier = AuthorityVerifier {
        certificates,
        roots,
        algorithms: provider.signature_verification_algorithms,
    };
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(invalid)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    if setting(options, "sslcert").is_none() {
        return Ok(builder.with_no_client_auth());
    }
    let key = PrivateKeyDer::from_pem_slice(&read_pem(options, "sslkey")?);
    let key = key.map_err(|_| invalid("sslkey holds no private key"))?;
    let chain = read_certificates(options, "sslcert")?;
    builder.with_client_auth_cert(chain, key).map_err(invalid)
}

fn read_certificates(
    options: &PgConnectOptions,
    name: &str,
) -> io::Result<Vec<CertificateDer<'static>>> {
    let pem = read_pem(options, name)?;
    match CertificateDer::pem_slice_iter(&pem).collect::<Result<Vec<_>, _>>() {
        Ok(certificates) if !certificates.is_empty() => Ok(certificates),
        _ => Err(invalid(format!("{name} holds no certificates in PEM"))),
    }
}

/// Reads the file that a setting names. A variable may also hold the text itself.
fn read_pem(options: &PgConnectOptions, name: &str) -> io::Result<Vec<u8>> {
    let value = setting(options, name).ok_or_else(|| invalid(format!("{name} is not set")))?;
    match value.strip_prefix("file: ") {
        Some(path) => std::fs::read(path).map_err(|error| invalid(format!("read {path}: {error}"))),
        None => Ok(value.into_bytes()),
    }
}

fn invalid(error: impl std::fmt::Display) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error.to_string())
}

/// Accepts a certificate for any host if one of the operator's authorities issued it.
#[derive(Debug)]
struct AuthorityVerifier {
    certificates: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for AuthorityVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        // A self-signed certificate is often marked as an authority, which webpki refuses in a server's.
        let mut listed = self.certificates.iter();
        if !listed.any(|it| it[..] == certificate[..]) {
            verify_server_cert_signed_by_trust_anchor(
                &ParsedCertificate::try_from(certificate)?,
                &self.roots,
                intermediates,
                now,
                self.algorithms.all,
            )?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
