//! What a fetch asks for, by the beginning of its request.

use std::io::{self, Cursor};

use tokio::io::{AsyncReadExt, sink};

use crate::smart_http::input::Input;
use frontend_core::admission::FetchKind;
use frontend_core::limits::DRAINED_BYTES;

/// So much of a request is looked at: the few lines before the first objects
/// that are wanted, and many of those.
pub(crate) const LOOKED_BYTES: usize = 16 << 10;

/// As many commits as are asked for by who wants the latest only. Who asks for
/// more, such as `git fetch --unshallow` with all that there can be, wants
/// everything.
const FEW_COMMITS: u64 = 1000;

/// Reads the beginning of a request, and gives it back in front of the rest.
/// Whoever sends it slowly keeps nobody waiting meanwhile.
pub(super) async fn look(mut input: Input) -> io::Result<(FetchKind, Input)> {
    let mut beginning = Vec::new();
    let mut looked = (&mut input).take(LOOKED_BYTES as u64);
    looked.read_to_end(&mut beginning).await?;
    let asks = asks(&beginning);
    Ok((asks, Box::new(Cursor::new(beginning).chain(input))))
}

/// Reads some of what is not served away, so that the client gets to reading why.
pub(super) async fn pass_over(input: Input) {
    let mut rest = input.take(DRAINED_BYTES as u64);
    // It may be gone already.
    let _read = tokio::io::copy(&mut rest, &mut sink()).await;
}

/// What the beginning of a request asks for.
pub(crate) fn asks(request: &[u8]) -> FetchKind {
    let mut asks = FetchKind::Refs;
    for line in lines(request) {
        if line.starts_with(b"have ") {
            return FetchKind::News;
        }
        let wants = line.starts_with(b"want ") || line.starts_with(b"want-ref ");
        if wants && asks == FetchKind::Refs {
            asks = FetchKind::Everything;
        }
        if line.starts_with(b"filter ") || is_shallow(line) {
            asks = FetchKind::Part;
        }
    }
    // What is wanted may come behind what was seen.
    if asks == FetchKind::Refs && request.len() >= LOOKED_BYTES {
        asks = FetchKind::Everything;
    }
    asks
}

/// Whether the line asks for commits up to some depth or age.
fn is_shallow(line: &[u8]) -> bool {
    let Some(rest) = line.strip_prefix(b"deepen") else {
        return false;
    };
    let text = std::str::from_utf8(rest).unwrap_or_default();
    match text.strip_prefix(' ').map(str::parse::<u64>) {
        Some(depth) => depth.is_ok_and(|depth| depth <= FEW_COMMITS),
        // deepen-since and deepen-not; deepen-relative says how the depth counts.
        None => !text.starts_with("-relative"),
    }
}

/// The packet lines that are whole, without their ends, as far as they are some.
fn lines(mut request: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        loop {
            let (length, rest) = request.split_at_checked(4)?;
            let length = usize::from_str_radix(std::str::from_utf8(length).ok()?, 16).ok()?;
            // Flush, delimiter and end of answer.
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
    use tokio::io::AsyncReadExt;

    use super::{asks, look};
    use frontend_core::admission::FetchKind;

    fn request(lines: &[&str]) -> Vec<u8> {
        let packet = |line: &&str| match *line {
            "0000" | "0001" => (*line).to_owned(),
            line => format!("{:04x}{line}\n", line.len() + 5),
        };
        lines.iter().map(packet).collect::<String>().into_bytes()
    }

    #[test]
    fn what_is_asked_for_is_seen_in_every_version() {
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
            assert_eq!(asks(&request), expected, "{text}");
        }
    }

    #[tokio::test]
    async fn nothing_is_lost_by_looking() {
        let mut sent = request(&["want 1"]);
        sent.resize(100_000, b'x');
        let (asks, mut input) = look(Box::new(std::io::Cursor::new(sent.clone())))
            .await
            .unwrap();
        let mut read = Vec::new();
        input.read_to_end(&mut read).await.unwrap();
        assert!(read == sent);
        assert_eq!(asks, FetchKind::Everything);
    }
}
