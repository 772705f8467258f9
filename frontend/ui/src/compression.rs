//! Compresses pages without letting their size reveal a secret (the BREACH attack).
//!
//! The CSRF token bypasses the compressor. Pages that may show other secrets are sent as they are,
//! and so are those that another site, or an image in a user's text, made the browser request.

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use flate2::{Compress, Compression, Crc, FlushCompress};
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use runtime::run_blocking;

use crate::in_place::Rendered;
use crate::limits::INLINE_COMPRESSION_BYTES;
use crate::policy::may_show_secrets;
use crate::visitor::Visitor;

const GZIP_HEADER: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff];
const LEVEL: u32 = 2;

pub(crate) fn accepts_gzip(headers: &HeaderMap) -> bool {
    let lines = headers.get_all(header::ACCEPT_ENCODING).iter();
    let lines = lines.filter_map(|line| line.to_str().ok());
    lines.flat_map(|line| line.split(',')).any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, "q=1"));
        let weight = weight.trim().trim_start_matches("q=").parse::<f32>();
        name.trim().eq_ignore_ascii_case("gzip") && weight.is_ok_and(|weight| weight > 0.0)
    })
}

/// Returns whether the page for a request may be compressed.
pub(crate) fn is_allowed(request: &Request) -> bool {
    let is_absent_or = |name: &str, allowed: [&str; 2]| {
        let value = request.headers().get(name);
        value.is_none_or(|value| allowed.contains(&value.to_str().unwrap_or_default()))
    };
    request.method() == Method::GET
        && accepts_gzip(request.headers())
        && !may_show_secrets(request.uri().path())
        && is_absent_or("sec-fetch-site", ["same-origin", "none"])
        && is_absent_or("sec-fetch-dest", ["document", "empty"])
}

/// Compresses a page or a fragment, and returns any other response unchanged.
pub(crate) async fn compress(visitor: &Visitor, response: Response) -> Response {
    if Rendered::of(&response).is_none() {
        return response;
    }
    let (mut parts, body) = response.into_parts();
    // The body is already in memory.
    let Ok(plain) = to_bytes(body, usize::MAX).await else {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };
    let (text, token) = (plain.clone(), visitor.shown_csrf_token());
    let encode = move || gzip(str::from_utf8(&text).ok()?, token.as_deref());
    let tasks = &*visitor.state().runtime.tasks;
    let encoded = match plain.len() <= INLINE_COMPRESSION_BYTES {
        true => encode(),
        false => run_blocking(tasks, "gzip", encode).await.ok().flatten(),
    };
    let Some(encoded) = encoded else {
        return Response::from_parts(parts, Body::from(plain));
    };
    let headers = &mut parts.headers;
    headers.remove(header::CONTENT_LENGTH);
    headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    headers.append(header::VARY, HeaderValue::from_static("accept-encoding"));
    Response::from_parts(parts, Body::from(encoded))
}

/// Compresses text to a size that does not depend on the characters of `secret`.
///
/// In place of the secret, the compressor gets bytes that UTF-8 never contains, so nothing refers
/// back to them. Its output for those is replaced by a stored block with the secret.
pub(crate) fn gzip(text: &str, secret: Option<&str>) -> Option<Vec<u8>> {
    let mut compressor = Compress::new(Compression::new(LEVEL), false);
    let mut buffer = vec![0; 32 << 10];
    let mut deflate = |mut input: &[u8], flush: FlushCompress, output: &mut Vec<u8>| loop {
        let (read, written) = (compressor.total_in(), compressor.total_out());
        compressor.compress(input, &mut buffer, flush).ok()?;
        input = &input[(compressor.total_in() - read) as usize..];
        let length = (compressor.total_out() - written) as usize;
        output.extend_from_slice(&buffer[..length]);
        if input.is_empty() && length < buffer.len() {
            return Some(());
        }
    };
    let (mut output, mut rest) = (GZIP_HEADER.to_vec(), text);
    if let Some(secret) = secret.filter(|secret| !secret.is_empty()) {
        let (length, filler) = (u16::try_from(secret.len()).ok()?, vec![0xff; secret.len()]);
        while let Some((before, after)) = rest.split_once(secret) {
            deflate(before.as_bytes(), FlushCompress::Sync, &mut output)?;
            deflate(&filler, FlushCompress::Sync, &mut Vec::new())?;
            output.push(0);
            output.extend(length.to_le_bytes());
            output.extend((!length).to_le_bytes());
            output.extend_from_slice(secret.as_bytes());
            rest = after;
        }
    }
    deflate(rest.as_bytes(), FlushCompress::Finish, &mut output)?;
    let mut checksum = Crc::new();
    checksum.update(text.as_bytes());
    output.extend(checksum.sum().to_le_bytes());
    output.extend(checksum.amount().to_le_bytes());
    Some(output)
}

#[cfg(test)]
mod tests {
    use std::io::read_to_string;

    use flate2::read::GzDecoder;

    use super::gzip;

    fn noise(seed: u32) -> String {
        blake3::hash(&seed.to_le_bytes()).to_string()
    }

    #[test]
    fn text_survives_wherever_the_secret_is() {
        let (secret, long) = (noise(0), (1..4000).map(noise).collect::<String>());
        let forms = "<form>größer ~</form>".repeat(900);
        for pattern in ["", "~", "~~a~", &forms, &format!("{long}~{long}~{long}")] {
            let text = pattern.replace('~', &secret);
            let encoded = gzip(&text, Some(&secret)).unwrap();
            assert_eq!(read_to_string(GzDecoder::new(&encoded[..])).unwrap(), text);
        }
    }

    #[test]
    fn the_size_does_not_tell_whether_other_text_resembles_the_secret() {
        let guess = &noise(1)[..40];
        let size = |secret: String, is_protected: bool| {
            let text = format!("value={guess} value={secret} value={guess}");
            gzip(&text, is_protected.then_some(&*secret)).unwrap().len()
        };
        assert!(size(noise(1), false) < size(noise(2), false));
        assert_eq!(size(noise(1), true), size(noise(2), true));
    }
}
