use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use rcgen::{CertificateParams, KeyPair, date_time_ymd};
use runtime::Timestamp;
use tempfile::TempDir;

use super::{CertificateError, Resolver, ServerCertificate};

/// 2025-01-01.
const NOW: Timestamp = Timestamp(1_735_689_600_000);
const DAY: Duration = Duration::from_secs(24 * 3600);

struct Files {
    directory: TempDir,
    certificate: PathBuf,
    key: PathBuf,
}

impl Files {
    fn new() -> Self {
        let directory = TempDir::new().unwrap();
        let (certificate, key) = (
            directory.path().join("c.pem"),
            directory.path().join("k.pem"),
        );
        Self {
            directory,
            certificate,
            key,
        }
    }

    /// Writes a pair that is valid for these years.
    fn write(&self, from: i32, until: i32) {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::new(vec!["git.example.org".to_owned()]).unwrap();
        params.not_before = date_time_ymd(from, 1, 1);
        params.not_after = date_time_ymd(until, 1, 1);
        let certificate = params.self_signed(&key).unwrap();
        std::fs::write(&self.certificate, certificate.pem()).unwrap();
        std::fs::write(&self.key, key.serialize_pem()).unwrap();
    }

    fn open(&self) -> Result<ServerCertificate, CertificateError> {
        ServerCertificate::open(self.certificate.clone(), self.key.clone(), NOW)
    }

    fn complaint(&self) -> String {
        let text = frontend_core::error::error_chain(&self.open().unwrap_err());
        text.replace(self.directory.path().to_str().unwrap(), "")
    }
}

#[test]
fn what_cannot_be_shown_is_refused_with_the_reason() {
    let files = Files::new();
    assert!(files.complaint().starts_with("read /c.pem: "));
    files.write(2020, 2024);
    assert_eq!(
        files.complaint(),
        "the certificate in /c.pem expired at 2024-01-01T00:00:00Z: renew it"
    );
    files.write(2026, 2030);
    assert_eq!(
        files.complaint(),
        "the certificate in /c.pem is not valid before 2026-01-01T00:00:00Z: is this machine's clock right?"
    );
    files.write(2024, 2026);
    assert_eq!(files.open().unwrap().until(), NOW.plus(365 * DAY));
    let other = KeyPair::generate().unwrap();
    std::fs::write(&files.key, other.serialize_pem()).unwrap();
    assert_eq!(
        files.complaint(),
        "the key in /k.pem is not that of the certificate in /c.pem"
    );
    std::fs::write(&files.key, "no key").unwrap();
    assert_eq!(
        files.complaint(),
        "/k.pem holds no private key in PEM without a passphrase"
    );
    std::fs::write(&files.certificate, other.serialize_pem()).unwrap();
    assert_eq!(files.complaint(), "/c.pem holds no certificate in PEM");
}

#[test]
fn a_new_pair_is_taken_and_a_half_written_one_is_not() {
    let files = Files::new();
    files.write(2024, 2026);
    let current = files.open().unwrap();
    let certified = |current: &Resolver| current.pair().certified;
    let first = certified(&current.current);
    assert!(!current.renew(NOW).unwrap());
    let old_key = std::fs::read(&files.key).unwrap();
    files.write(2024, 2027);
    let new_key = std::fs::read(&files.key).unwrap();
    // The certificate is new already, and the key is not yet.
    std::fs::write(&files.key, [&old_key[..], b"\n"].concat()).unwrap();
    let fault = current.renew(NOW).unwrap_err();
    assert!(matches!(fault, CertificateError::Mismatch { .. }));
    assert!(Arc::ptr_eq(&first, &certified(&current.current)));
    std::fs::write(&files.key, new_key).unwrap();
    assert!(current.renew(NOW).unwrap());
    assert_eq!(current.until(), NOW.plus(730 * DAY));
}
