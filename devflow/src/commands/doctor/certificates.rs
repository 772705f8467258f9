//! Checks the HTTPS certificate and the cluster certificate.

use anyhow::ensure;
use runtime::Timestamp;
use storage_node_client::identity::{Identity, Protocol};

use super::report::{Check, Report};
use super::{Role, Subject};
use crate::commands::identity;

/// The remaining days below which there is a warning. ACME clients renew with about 30 left.
const HTTPS_NOTICE_DAYS: u64 = 14;
const IDENTITY_NOTICE_DAYS: u64 = 90;

const HTTPS_FIX: &str =
    "put a valid certificate and its key into the files of http.tls; a running server reloads them";
const IDENTITY_FIX: &str = "check the clock, then create an invitation with `devflow cluster invite`, pass it to `devflow cluster join --renew` and restart";

pub(super) fn check_https(subject: &Subject, report: &mut Report) {
    if subject.role == Role::Node {
        return;
    }
    let now = subject.runtime.clock.now();
    match subject.config.http.tls.open(now) {
        Ok(None) => report.skip(Check::Https, "http.tls is not set"),
        Ok(Some(certificate)) => match describe(certificate.until(), now) {
            (..HTTPS_NOTICE_DAYS, message) => report.warn(Check::Https, message, HTTPS_FIX),
            (_, message) => report.pass(Check::Https, message),
        },
        Err(error) => report.fail(Check::Https, error, HTTPS_FIX),
    }
}

/// Returns the identity if other members would accept it.
pub(super) fn check_identity(subject: &Subject, report: &mut Report) -> Option<Identity> {
    let (clock, data) = (&subject.runtime.clock, &subject.config.data);
    let loaded = identity::load(data).and_then(|(identity, _)| {
        // This fails unless the key is the certificate's.
        identity.connector(Protocol::Control, clock.clone())?;
        Ok(identity)
    });
    let identity = match loaded {
        Ok(identity) => identity,
        Err(error) => {
            let directory = identity::directory(data);
            let fix = format!("repair or restore the files in {}", directory.display());
            report.fail(Check::Identity, error, &fix);
            return None;
        }
    };
    match remaining(&identity, clock.now()) {
        Ok((..IDENTITY_NOTICE_DAYS, message)) => {
            report.warn(Check::Identity, message, IDENTITY_FIX)
        }
        Ok((_, message)) => report.pass(Check::Identity, message),
        Err(error) => {
            report.fail(Check::Identity, error, IDENTITY_FIX);
            return None;
        }
    }
    Some(identity)
}

fn remaining(identity: &Identity, now: Timestamp) -> anyhow::Result<(u64, String)> {
    ensure!(
        identity.is_good_at(now)?,
        "the certificate has expired, or is not valid yet"
    );
    Ok(describe(identity::expiry(identity, now)?, now))
}

/// Returns the whole days until an expiry, and a message about them.
fn describe(expiry: Timestamp, now: Timestamp) -> (u64, String) {
    let days = expiry.since(now).as_secs() / (24 * 3600);
    (days, format!("the certificate expires in {days} days"))
}
