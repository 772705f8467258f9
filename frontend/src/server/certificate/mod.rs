use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::{Duration, SystemTime};
use std::{fmt, fs, io};

use runtime::Timestamp;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{InconsistentKeys, ServerConfig};
use tokio_rustls::TlsAcceptor;
use webpki::{EndEntityCert, KeyUsage};

use frontend_core::time::rfc3339;

/// The server's TLS certificate and its key, read from files.
///
/// When the files change, new connections get the new certificate and open ones are unaffected.
/// Cheap to clone.
#[derive(Clone)]
pub struct ServerCertificate {
    current: Arc<Resolver>,
    acceptor: TlsAcceptor,
}

/// An error in loading a certificate.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// A file cannot be read.
    #[error("read {}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// A file without a certificate.
    #[error("{} holds no certificate in PEM", .0.display())]
    NoCertificate(PathBuf),
    /// A file without a key, or with one that needs a passphrase.
    #[error("{} holds no private key in PEM without a passphrase", .0.display())]
    NoKey(PathBuf),
    /// Certificate and key are not a pair.
    #[error("the key in {} is not that of the certificate in {}", key.display(), certificate.display())]
    Mismatch {
        /// The certificate's file.
        certificate: PathBuf,
        /// The key's file.
        key: PathBuf,
    },
    /// The certificate has expired.
    #[error("the certificate in {} expired at {}: renew it", path.display(), rfc3339(*until))]
    Expired {
        /// The certificate's file.
        path: PathBuf,
        /// The end of its validity.
        until: Timestamp,
    },
    /// The certificate is not valid yet.
    #[error("the certificate in {} is not valid before {}: is this machine's clock right?", path.display(), rfc3339(*from))]
    NotYetValid {
        /// The certificate's file.
        path: PathBuf,
        /// The start of its validity.
        from: Timestamp,
    },
    /// The certificate or its key is damaged, or of a kind that TLS does not support.
    #[error("the certificate in {} cannot be used for TLS: {reason}", path.display())]
    Unusable {
        /// The certificate's file.
        path: PathBuf,
        /// The cause.
        reason: String,
    },
}

/// The files, and the certificate that was last read from them.
#[derive(Debug)]
struct Resolver {
    certificate: PathBuf,
    key: PathBuf,
    pair: RwLock<Pair>,
}

#[derive(Clone, Debug)]
struct Pair {
    certified: Arc<CertifiedKey>,
    /// When the certificate expires.
    until: Timestamp,
    /// The versions of the files when they were read.
    files: [FileVersion; 2],
}

/// A file's modification time and size, by which a change is detected.
type FileVersion = (Option<SystemTime>, u64);

impl ServerCertificate {
    /// Reads a certificate chain and its private key, both in PEM. Fails unless they match and are
    /// valid now.
    pub fn open(
        certificate: PathBuf,
        key: PathBuf,
        now: Timestamp,
    ) -> Result<Self, CertificateError> {
        let pair = RwLock::new(read(&certificate, &key, now)?);
        let current = Arc::new(Resolver {
            certificate,
            key,
            pair,
        });
        let config = ServerConfig::builder_with_provider(tls_provider::get())
            .with_safe_default_protocol_versions()
            .map_err(|error| unusable(&current.certificate, &error))?;
        let resolver = Arc::clone(&current) as Arc<dyn ResolvesServerCert>;
        let mut config = config.with_no_client_auth().with_cert_resolver(resolver);
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        Ok(Self {
            current,
            acceptor: TlsAcceptor::from(Arc::new(config)),
        })
    }

    /// Returns when the certificate expires.
    pub fn until(&self) -> Timestamp {
        self.current.pair().until
    }

    /// Reloads the files if they have changed, and returns whether they had. After an error, the
    /// previous certificate stays in use.
    pub(super) fn renew(&self, now: Timestamp) -> Result<bool, CertificateError> {
        let Resolver {
            certificate, key, ..
        } = &*self.current;
        if versions(certificate, key)? == self.current.pair().files {
            return Ok(false);
        }
        let pair = read(certificate, key, now)?;
        *self
            .current
            .pair
            .write()
            .unwrap_or_else(PoisonError::into_inner) = pair;
        Ok(true)
    }

    pub(super) fn acceptor(&self) -> &TlsAcceptor {
        &self.acceptor
    }
}

impl fmt::Debug for ServerCertificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ServerCertificate")
            .field("certificate", &self.current.certificate)
            .field("until", &self.until())
            .finish_non_exhaustive()
    }
}

impl Resolver {
    fn pair(&self) -> Pair {
        let pair = self.pair.read().unwrap_or_else(PoisonError::into_inner);
        pair.clone()
    }
}

impl ResolvesServerCert for Resolver {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.pair().certified)
    }
}

fn read(certificate: &Path, key: &Path, now: Timestamp) -> Result<Pair, CertificateError> {
    // Taken first, so that a write during the read causes another reload.
    let files = versions(certificate, key)?;
    let chain: Vec<CertificateDer<'static>> =
        CertificateDer::pem_slice_iter(&content(certificate)?)
            .collect::<Result<_, _>>()
            .map_err(|_| CertificateError::NoCertificate(certificate.to_owned()))?;
    let Some(first) = chain.first() else {
        return Err(CertificateError::NoCertificate(certificate.to_owned()));
    };
    let until = validity(certificate, first, now)?;
    let private = PrivateKeyDer::from_pem_slice(&content(key)?)
        .map_err(|_| CertificateError::NoKey(key.to_owned()))?;
    let certified = CertifiedKey::from_der(chain, private, &tls_provider::get());
    let certified = certified.map_err(|error| match error {
        rustls::Error::InconsistentKeys(InconsistentKeys::KeyMismatch) => {
            CertificateError::Mismatch {
                certificate: certificate.to_owned(),
                key: key.to_owned(),
            }
        }
        error => unusable(certificate, &error),
    })?;
    Ok(Pair {
        certified: Arc::new(certified),
        until,
        files,
    })
}

fn content(path: &Path) -> Result<Vec<u8>, CertificateError> {
    fs::read(path).map_err(|source| read_error(path, source))
}

fn versions(certificate: &Path, key: &Path) -> Result<[FileVersion; 2], CertificateError> {
    let version = |path: &Path| {
        let file = fs::metadata(path).map_err(|source| read_error(path, source))?;
        Ok((file.modified().ok(), file.len()))
    };
    Ok([version(certificate)?, version(key)?])
}

/// Returns when a certificate expires, or an error if it is not valid now.
fn validity(
    path: &Path,
    certificate: &CertificateDer<'_>,
    now: Timestamp,
) -> Result<Timestamp, CertificateError> {
    let parsed = EndEntityCert::try_from(certificate).map_err(|error| match error {
        webpki::Error::UnsupportedCertVersion => {
            let reason = "it is of version 1; make one of version 3, with a subjectAltName";
            unusable(path, &reason)
        }
        error => unusable(path, &error),
    })?;
    // The issuer is not verified, since clients may trust authorities that this machine does not.
    // webpki checks the validity period first.
    let check = |seconds| {
        let time = UnixTime::since_unix_epoch(Duration::from_secs(seconds));
        let usage = KeyUsage::server_auth();
        let checked = parsed.verify_for_usage(&[], &[], &[], time, usage, None, None);
        checked.err()
    };
    let timestamp = |time: UnixTime| Timestamp(time.as_secs().saturating_mul(1000));
    let path = path.to_owned();
    match check(now.seconds()) {
        Some(webpki::Error::CertExpired { not_after, .. }) => Err(CertificateError::Expired {
            path,
            until: timestamp(not_after),
        }),
        Some(webpki::Error::CertNotValidYet { not_before, .. }) => {
            Err(CertificateError::NotYetValid {
                path,
                from: timestamp(not_before),
            })
        }
        _ => match check(u64::MAX) {
            Some(webpki::Error::CertExpired { not_after, .. }) => Ok(timestamp(not_after)),
            _ => Ok(Timestamp(u64::MAX)),
        },
    }
}

fn read_error(path: &Path, source: io::Error) -> CertificateError {
    CertificateError::Read {
        path: path.to_owned(),
        source,
    }
}

fn unusable(path: &Path, error: &dyn fmt::Display) -> CertificateError {
    CertificateError::Unusable {
        path: path.to_owned(),
        reason: error.to_string(),
    }
}

#[cfg(test)]
mod tests;
