//! What stands between a client and git's conversation about a fetch: who asks for refs is
//! answered, who asks for objects waits for a turn.
//!
//! A conversation lasts for as many round trips as git likes, most of which cost nothing, and ends
//! often before anything is fetched.

use std::future::pending;
use std::io;

use domain::Repository as Row;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, DuplexStream};

use crate::GitState;
use crate::smart_http::{LOOKED_BYTES, admit_fetch, asks};
use frontend_core::admission::{AdmissionError, Cost, FetchKind, Tenant};

/// Hands on what a client says, once it is its turn. Never ends unless the client is refused: it is
/// to be dropped when the conversation is over. While `is_behind` says that the client is slower
/// than the server, or is waited for, others are served as well.
pub(super) async fn pass(
    state: &GitState,
    tenant: Tenant,
    row: &Row,
    (mut from, mut to): (impl AsyncRead + Send + Unpin, DuplexStream),
    is_behind: impl Fn() -> bool + Send + Sync,
) -> AdmissionError {
    let small = match state.requests.enter(tenant, Cost::ONE).await {
        Ok(permit) => permit,
        Err(refused) => return refused,
    };
    let asking = async {
        loop {
            let request = request(&mut from).await.unwrap_or_default();
            if request.is_empty() || asks(&request) != FetchKind::Refs {
                return request;
            }
            // The conversation may be over, and this about to be dropped.
            let _over = to.write_all(&request).await;
        }
    };
    let asked = small.during(asking, &is_behind).await;
    if asked.is_empty() {
        drop(to);
        return pending().await;
    }
    let permit = match admit_fetch(state, tenant, asks(&asked), row).await {
        Ok(permit) => permit,
        Err(refused) => return refused,
    };
    let passing = async {
        if to.write_all(&asked).await.is_ok() {
            let _over = tokio::io::copy(&mut from, &mut to).await;
        }
        drop(to);
        pending::<AdmissionError>().await
    };
    permit.during(passing, is_behind).await
}

/// Reads one request, up to its end or as far as tells what it asks for. Nothing, if the client
/// says no more.
async fn request(from: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut request = Vec::new();
    while request.len() < LOOKED_BYTES {
        let start = request.len();
        from.take(4).read_to_end(&mut request).await?;
        let length = request.get(start..start + 4);
        let length = length.and_then(|length| std::str::from_utf8(length).ok());
        let length = length.and_then(|length| u64::from_str_radix(length, 16).ok());
        match length {
            // The end of the request, of the conversation, or of sense.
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
    use super::request;

    #[tokio::test]
    async fn requests_are_read_one_by_one() {
        let said = b"0014command=ls-refs\n00010000000ecommand=x\n00000000garbage";
        let mut from = &said[..];
        for expected in [
            "0014command=ls-refs\n00010000",
            "000ecommand=x\n0000",
            "0000",
            "garb",
            "age",
            "",
        ] {
            let request = request(&mut from).await.unwrap();
            assert_eq!(String::from_utf8(request).unwrap(), expected);
        }
    }
}
