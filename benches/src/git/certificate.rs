use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::{ClientConfig, RootCertStore};

/// A certificate for this machine, which both sides of a figure show.
pub(crate) struct Certificate {
    /// In PEM.
    pub(crate) certificate: PathBuf,
    /// In PEM.
    pub(crate) key: PathBuf,
    client: Arc<ClientConfig>,
}

impl Certificate {
    /// Makes one in this directory.
    pub(crate) fn make(place: &Path) -> anyhow::Result<Self> {
        let made = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()])?;
        let (certificate, key) = (place.join("tls.crt"), place.join("tls.key"));
        fs::write(&certificate, made.cert.pem())?;
        fs::write(&key, made.signing_key.serialize_pem())?;
        let mut roots = RootCertStore::empty();
        roots.add(made.cert.der().clone())?;
        let provider = tls_provider::get();
        let client = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        Ok(Self {
            certificate,
            key,
            client: Arc::new(client),
        })
    }

    /// For clients that trust it and nothing else.
    pub(crate) fn client(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.client)
    }

    /// The forge's configuration with it.
    pub(crate) fn configuration(&self) -> String {
        format!(
            "[http.tls]\ncertificate = {:?}\nkey = {:?}\n",
            self.certificate, self.key
        )
    }
}
