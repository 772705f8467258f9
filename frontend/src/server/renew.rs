use std::time::Duration;

use runtime::run_blocking;

use crate::limits::CERTIFICATE_EVERY;
use crate::server::certificate::ServerCertificate;
use frontend_core::AppState;
use frontend_core::error::error_chain;

/// How long before a certificate expires a warning is logged.
const WARNED_BEFORE: Duration = Duration::from_secs(7 * 24 * 3600);

/// Reloads the certificate whenever its files change, and warns before it expires. Never returns.
pub(super) async fn renew(state: &AppState, certificate: &ServerCertificate) {
    let clock = &state.runtime.clock;
    let metrics = &state.metrics;
    // A persistent error is logged once.
    let mut fault = None;
    let mut warned = None;
    loop {
        let until = certificate.until();
        let seconds = i64::try_from(until.seconds()).unwrap_or(i64::MAX);
        metrics.certificate_expires.set(seconds);
        if until.since(clock.now()) < WARNED_BEFORE && warned != Some(until) {
            tracing::warn!(
                ?certificate,
                "the certificate of HTTPS expires soon: renew it"
            );
            warned = Some(until);
        }
        clock.sleep(CERTIFICATE_EVERY).await;
        let (reading, now) = (certificate.clone(), clock.now());
        let tasks = &*state.runtime.tasks;
        let read = run_blocking(tasks, "certificate", move || reading.renew(now)).await;
        let found = match read {
            Ok(Ok(is_new)) => {
                if is_new {
                    tracing::info!(?certificate, "HTTPS shows a new certificate");
                }
                None
            }
            Ok(Err(error)) => Some(error_chain(&error)),
            // The process is ending.
            Err(_) => return,
        };
        if found != fault {
            if let Some(error) = &found {
                tracing::warn!(%error, "HTTPS goes on showing the certificate that it has");
            }
            fault = found;
        }
    }
}
