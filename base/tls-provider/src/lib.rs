//! The cryptography of every TLS connection.

use std::sync::{Arc, LazyLock};

use rustls::crypto::CryptoProvider;

#[expect(
    deprecated,
    reason = "ring has no post-quantum key exchange, but the alternative adds a second C library of cryptography"
)]
static PROVIDER: LazyLock<Arc<CryptoProvider>> =
    LazyLock::new(|| Arc::new(rustls::crypto::ring::default_provider()));

/// Returns the provider.
pub fn get() -> Arc<CryptoProvider> {
    Arc::clone(&PROVIDER)
}

/// Makes it the default of the process, which `reqwest` needs. A second call does nothing.
pub fn install() {
    drop(CryptoProvider::clone(&PROVIDER).install_default());
}
