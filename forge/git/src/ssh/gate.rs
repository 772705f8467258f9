//! Admission control for a fetch over SSH. Ref listings pass as small requests; a request for
//! objects waits for a fetch permit.
//!
//! A session has any number of round trips, most of them cheap, and often ends without fetching
//! anything.

use std::future::pending;
use std::io;

use domain::Repository;
use frontend_core::admission::{AdmissionError, Cost, FetchKind, Tenant};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, DuplexStream};

use crate::GitState;
use crate::smart_http::{PEEK_BYTES, admit_fetch, classify_fetch};

/// Forwards the client's requests once they are admitted.
///
/// Returns only if admission fails; drop the future when the session ends. While `is_client_slow`
/// is true (the client is slow to read or to send), other requests may use the permit's capacity.
pub(super) async fn forward(
    state: &GitState,
    tenant: Tenant,
    repository: &Repository,
    (mut from, mut to): (impl AsyncRead + Send + Unpin, DuplexStream),
    is_client_slow: impl Fn() -> bool + Send + Sync,
) -> AdmissionError {
    let request_permit = match state.requests.enter(tenant, Cost::ONE).await {
        Ok(permit) => permit,
        Err(error) => return error,
    };
    let listing_refs = async {
        loop {
            let request = read_request(&mut from).await.unwrap_or_default();
            if request.is_empty() || classify_fetch(&request) != FetchKind::Refs {
                return request;
            }
            // The session may have ended, in which case this future is about to be dropped.
            let _ = to.write_all(&request).await;
        }
    };
    let fetch_request = request_permit.during(listing_refs, &is_client_slow).await;
    if fetch_request.is_empty() {
        drop(to);
        return pending().await;
    }
    let permit = match admit_fetch(state, tenant, classify_fetch(&fetch_request), repository).await
    {
        Ok(permit) => permit,
        Err(error) => return error,
    };
    let forwarding = async {
        if to.write_all(&fetch_request).await.is_ok() {
            let _ = tokio::io::copy(&mut from, &mut to).await;
        }
        drop(to);
        pending::<AdmissionError>().await
    };
    permit.during(forwarding, is_client_slow).await
}

/// Reads one request, or enough of it to classify it. Returns no bytes at the end of the input.
async fn read_request(from: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut request = Vec::new();
    while request.len() < PEEK_BYTES {
        let start = request.len();
        from.take(4).read_to_end(&mut request).await?;
        let length = request.get(start..start + 4);
        let length = length.and_then(|length| std::str::from_utf8(length).ok());
        let length = length.and_then(|length| u64::from_str_radix(length, 16).ok());
        match length {
            // A flush packet, the end of the input, or a malformed length.
            Some(0) | None => break,
            Some(length) => {
                let line = length.saturating_sub(4);
                from.take(line).read_to_end(&mut request).await?;
            }
        }
    }
    Ok(request)
}

#[cfg(test)]
mod tests {
    use super::read_request;

    #[tokio::test]
    async fn requests_are_read_one_by_one() {
        let sent = b"0014command=ls-refs\n00010000000ecommand=x\n00000000garbage";
        let mut from = &sent[..];
        for expected in [
            "0014command=ls-refs\n00010000",
            "000ecommand=x\n0000",
            "0000",
            "garb",
            "age",
            "",
        ] {
            let request = read_request(&mut from).await.unwrap();
            assert_eq!(String::from_utf8(request).unwrap(), expected);
        }
    }
}
