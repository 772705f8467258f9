use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::{Duration, SystemTime};
use std::{fmt, fs, io};

use runtime::Timestamp;
use rustls::crypto::ring;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{InconsistentKeys, ServerConfig};
use tokio_rustls::TlsAcceptor;
use webpki::{EndEntityCert, KeyUsage};

use frontend_core::time::rfc3339;

/// The certificate that a frontend shows to browsers and to git, and its key.
///
/// Both come from files. When those change, new connections are shown what is
/// in them then; open ones go on. Cheap to clone.
#[derive(Clone)]
pub struct ServerCertificate {
    shown: Arc<Shown>,
    acceptor: TlsAcceptor,
}

/// Why a certificate cannot be shown.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// A file cannot be read.
    #[error("read {}", path.display())]
    Read {
        /// Which.
        path: PathBuf,
        /// Why.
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
    /// Its time is over.
    #[error("the certificate in {} expired at {}: renew it", path.display(), rfc3339(*until))]
    Expired {
        /// Its file.
        path: PathBuf,
        /// When.
        until: Timestamp,
    },
    /// Its time has not begun.
    #[error("the certificate in {} is not valid before {}: is this machine's clock right?", path.display(), rfc3339(*from))]
    NotYetValid {
        /// Its file.
        path: PathBuf,
        /// From when it is.
        from: Timestamp,
    },
    /// It or its key is of a kind that TLS has no use for, or damaged.
    #[error("the certificate in {} cannot be used for TLS: {reason}", path.display())]
    Unusable {
        /// Its file.
        path: PathBuf,
        /// What is wrong with it.
        reason: String,
    },
}

/// What is shown now.
#[derive(Debug)]
struct Shown {
    certificate: PathBuf,
    key: PathBuf,
    pair: RwLock<Pair>,
}

#[derive(Clone, Debug)]
struct Pair {
    certified: Arc<CertifiedKey>,
    /// When the certificate expires.
    until: Timestamp,
    /// What the files were like when they were read.
    files: [FileVersion; 2],
}

/// By what a file that was written anew is known.
type FileVersion = (Option<SystemTime>, u64);

impl ServerCertificate {
    /// Reads a certificate, with those of its authorities after it, and its
    /// private key, both in PEM. Fails unless they are a pair that is valid now.
    pub fn open(
        certificate: PathBuf,
        key: PathBuf,
        now: Timestamp,
    ) -> Result<Self, CertificateError> {
        let pair = RwLock::new(read(&certificate, &key, now)?);
        let shown = Arc::new(Shown {
            certificate,
            key,
            pair,
        });
        let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()
            .map_err(|error| unusable(&shown.certificate, &error))?;
        let resolver = Arc::clone(&shown) as Arc<dyn ResolvesServerCert>;
        let mut config = config.with_no_client_auth().with_cert_resolver(resolver);
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        Ok(Self {
            shown,
            acceptor: TlsAcceptor::from(Arc::new(config)),
        })
    }

    /// When it expires.
    pub fn until(&self) -> Timestamp {
        self.shown.pair().until
    }

    /// Reads the files again if they changed; says whether they had. With an
    /// error, what was shown before goes on being shown.
    pub(super) fn renew(&self, now: Timestamp) -> Result<bool, CertificateError> {
        let Shown {
            certificate, key, ..
        } = &*self.shown;
        if versions(certificate, key)? == self.shown.pair().files {
            return Ok(false);
        }
        let pair = read(certificate, key, now)?;
        *self
            .shown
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
            .field("certificate", &self.shown.certificate)
            .field("until", &self.until())
            .finish_non_exhaustive()
    }
}

impl Shown {
    fn pair(&self) -> Pair {
        let pair = self.pair.read().unwrap_or_else(PoisonError::into_inner);
        pair.clone()
    }
}

impl ResolvesServerCert for Shown {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.pair().certified)
    }
}

fn read(certificate: &Path, key: &Path, now: Timestamp) -> Result<Pair, CertificateError> {
    // What is written while it is read is read again.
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
    let certified = CertifiedKey::from_der(chain, private, &ring::default_provider());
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
    fs::read(path).map_err(|source| unread(path, source))
}

fn versions(certificate: &Path, key: &Path) -> Result<[FileVersion; 2], CertificateError> {
    let version = |path: &Path| {
        let file = fs::metadata(path).map_err(|source| unread(path, source))?;
        Ok((file.modified().ok(), file.len()))
    };
    Ok([version(certificate)?, version(key)?])
}

/// When a certificate expires, unless it is not valid now.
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
    // Who signed it is not looked at, since its users may know authorities that
    // this machine does not; the times are checked before that.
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

fn unread(path: &Path, source: io::Error) -> CertificateError {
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
