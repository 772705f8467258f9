//! Classifies a fetch by the start of its request.

use std::io::{self, Cursor};

use frontend_core::admission::FetchKind;
use frontend_core::limits::DRAINED_BYTES;
use tokio::io::{AsyncReadExt, sink};

use crate::smart_http::input::Input;

/// The number of request bytes inspected: enough for the lines before the first `want` and for many
/// `want` lines.
pub(crate) const PEEK_BYTES: usize = 16 << 10;

/// The greatest depth that still counts as a shallow fetch. A greater one, as from `git fetch
/// --unshallow`, counts as a full fetch.
const MAX_SHALLOW_DEPTH: u64 = 1000;

/// Classifies a request and returns the input with nothing consumed. It runs before admission, so a
/// slow sender holds no permit.
pub(super) async fn peek(mut input: Input) -> io::Result<(FetchKind, Input)> {
    let mut prefix = Vec::new();
    let mut limited = (&mut input).take(PEEK_BYTES as u64);
    limited.read_to_end(&mut prefix).await?;
    let kind = classify_fetch(&prefix);
    Ok((kind, Box::new(Cursor::new(prefix).chain(input))))
}

/// Discards part of a rejected request, so that the client finishes sending and reads the error.
pub(super) async fn drain(input: Input) {
    let mut rest = input.take(DRAINED_BYTES as u64);
    // The client may have disconnected.
    let _ = tokio::io::copy(&mut rest, &mut sink()).await;
}

/// Classifies a fetch by the start of its request.
pub(crate) fn classify_fetch(request: &[u8]) -> FetchKind {
    let mut kind = FetchKind::Refs;
    for line in lines(request) {
        if line.starts_with(b"have ") {
            return FetchKind::News;
        }
        let wants = line.starts_with(b"want ") || line.starts_with(b"want-ref ");
        if wants && kind == FetchKind::Refs {
            kind = FetchKind::Everything;
        }
        if line.starts_with(b"filter ") || is_shallow(line) {
            kind = FetchKind::Part;
        }
    }
    // The `want` lines may come after the inspected part.
    if kind == FetchKind::Refs && request.len() >= PEEK_BYTES {
        kind = FetchKind::Everything;
    }
    kind
}

/// Returns whether the line limits the history by depth or age.
fn is_shallow(line: &[u8]) -> bool {
    let Some(rest) = line.strip_prefix(b"deepen") else {
        return false;
    };
    let text = std::str::from_utf8(rest).unwrap_or_default();
    match text.strip_prefix(' ').map(str::parse::<u64>) {
        Some(depth) => depth.is_ok_and(|depth| depth <= MAX_SHALLOW_DEPTH),
        // deepen-since and deepen-not do; deepen-relative only changes how depth is counted.
        None => !text.starts_with("-relative"),
    }
}

/// Iterates over complete pkt-lines without their newlines, up to the first malformed one.
fn lines(mut request: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        loop {
            let (length, rest) = request.split_at_checked(4)?;
            let length = usize::from_str_radix(std::str::from_utf8(length).ok()?, 16).ok()?;
            // Skip flush, delimiter and response-end packets.
            let Some(length) = length.checked_sub(4) else {
                request = rest;
                continue;
            };
            let (line, rest) = rest.split_at_checked(length)?;
            request = rest;
            return Some(line.strip_suffix(b"\n").unwrap_or(line));
        }
    })
}

#[cfg(test)]
mod tests {
    use frontend_core::admission::FetchKind;
    use tokio::io::AsyncReadExt;

    use super::{classify_fetch, peek};

    fn request(lines: &[&str]) -> Vec<u8> {
        let packet = |line: &&str| match *line {
            "0000" | "0001" => (*line).to_owned(),
            line => format!("{:04x}{line}\n", line.len() + 5),
        };
        lines.iter().map(packet).collect::<String>().into_bytes()
    }

    #[test]
    fn classifies_fetches_of_every_protocol_version() {
        let fetch = ["command=fetch", "agent=git/2.54.0", "0001", "thin-pack"];
        let then = |rest: &[&str]| request(&[&fetch[..], rest, &["done", "0000"]].concat());
        for (request, expected) in [
            (
                request(&["command=ls-refs", "0001", "peel", "0000"]),
                FetchKind::Refs,
            ),
            (request(&["0000"]), FetchKind::Refs),
            (b"garbage".to_vec(), FetchKind::Refs),
            (then(&["want 1"]), FetchKind::Everything),
            (then(&["want-ref refs/heads/main"]), FetchKind::Everything),
            (then(&["shallow 1"; 2000]), FetchKind::Everything),
            (then(&["deepen 1", "want 1"]), FetchKind::Part),
            (
                then(&["deepen-since 1700000000", "want 1"]),
                FetchKind::Part,
            ),
            (
                then(&["deepen 2147483647", "want 1"]),
                FetchKind::Everything,
            ),
            (
                then(&["deepen-relative", "deepen 2147483647", "want 1"]),
                FetchKind::Everything,
            ),
            (then(&["filter blob:none", "want 1"]), FetchKind::Part),
            (then(&["want 1", "have 2"]), FetchKind::News),
            (then(&["deepen 1", "want 1", "have 2"]), FetchKind::News),
            (
                request(&["want 1 ofs-delta", "0000", "done"]),
                FetchKind::Everything,
            ),
            (
                request(&["want 1", "deepen 1", "0000", "done"]),
                FetchKind::Part,
            ),
            (
                request(&["want 1", "0000", "have 2", "0000"]),
                FetchKind::News,
            ),
        ] {
            let text = String::from_utf8_lossy(&request).into_owned();
            assert_eq!(classify_fetch(&request), expected, "{text}");
        }
    }

    #[tokio::test]
    async fn peeking_consumes_no_input() {
        let mut sent = request(&["want 1"]);
        sent.resize(100_000, b'x');
        let (kind, mut input) = peek(Box::new(std::io::Cursor::new(sent.clone())))
            .await
            .unwrap();
        let mut read = Vec::new();
        input.read_to_end(&mut read).await.unwrap();
        assert!(read == sent);
        assert_eq!(kind, FetchKind::Everything);
    }
}
