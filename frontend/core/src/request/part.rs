use std::ops::Range;

use http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use platform_blobs::ByteRange;

/// Evaluates the conditional and range headers of a request for immutable content (RFC 9110,
/// sections 13 and 14). Sets the response headers, and returns the status and the bytes to send:
/// none for 304 and 416.
///
/// `name` is the entity tag, without quotes.
pub fn part(
    request_headers: &HeaderMap,
    name: &str,
    bytes: u64,
    headers: &mut HeaderMap,
) -> (StatusCode, Option<Range<u64>>) {
    let tag = format!("\"{name}\"");
    let mut put = |name: HeaderName, value: &str| {
        if let Ok(value) = HeaderValue::from_str(value) {
            headers.insert(name, value);
        }
    };
    put(header::ETAG, &tag);
    put(header::ACCEPT_RANGES, "bytes");
    let field = |name: HeaderName| request_headers.get(name)?.to_str().ok();
    let lines = request_headers.get_all(header::IF_NONE_MATCH).iter();
    let lines = lines.filter_map(|line| line.to_str().ok());
    let mut known = lines.flat_map(|line| line.split(',')).map(str::trim);
    // This comparison is weak: a proxy that compresses responses puts `W/` before their tags.
    if known.any(|known| known.trim_start_matches("W/") == tag || known == "*") {
        return (StatusCode::NOT_MODIFIED, None);
    }
    let is_same = field(header::IF_RANGE).is_none_or(|known| known == tag);
    let range = match is_same {
        true => ByteRange::of(request_headers, bytes),
        false => ByteRange::Whole,
    };
    match range {
        ByteRange::Whole => (StatusCode::OK, Some(0..bytes)),
        ByteRange::Unsatisfiable => {
            put(header::CONTENT_RANGE, &format!("bytes */{bytes}"));
            (StatusCode::RANGE_NOT_SATISFIABLE, None)
        }
        ByteRange::Partial(range) => {
            let (first, last) = (range.start, range.end - 1);
            let content_range = format!("bytes {first}-{last}/{bytes}");
            put(header::CONTENT_RANGE, &content_range);
            (StatusCode::PARTIAL_CONTENT, Some(range))
        }
    }
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, HeaderValue, header};

    use super::part;

    #[test]
    fn conditions_and_ranges_select_the_response() {
        for (request_headers, status, range, content_range) in [
            (vec![], 200, Some(0..10), None),
            (
                vec![(header::IF_NONE_MATCH, "\"b\", \"a\"")],
                304,
                None,
                None,
            ),
            (
                vec![(header::IF_NONE_MATCH, "\"b\"")],
                200,
                Some(0..10),
                None,
            ),
            (
                vec![(header::RANGE, "bytes=4-")],
                206,
                Some(4..10),
                Some("bytes 4-9/10"),
            ),
            (
                vec![(header::RANGE, "bytes=10-")],
                416,
                None,
                Some("bytes */10"),
            ),
            (
                vec![(header::RANGE, "bytes=4-"), (header::IF_RANGE, "\"b\"")],
                200,
                Some(0..10),
                None,
            ),
            (
                vec![(header::RANGE, "bytes=0-0"), (header::IF_RANGE, "\"a\"")],
                206,
                Some(0..1),
                Some("bytes 0-0/10"),
            ),
        ] {
            let mut request = HeaderMap::new();
            for (name, value) in &request_headers {
                request.insert(name, HeaderValue::from_static(value));
            }
            let mut headers = HeaderMap::new();
            let (found, sent) = part(&request, "a", 10, &mut headers);
            assert_eq!(
                (found.as_u16(), sent),
                (status, range),
                "{request_headers:?}"
            );
            let actual = headers.get(header::CONTENT_RANGE);
            assert_eq!(actual.map(|value| value.to_str().unwrap()), content_range);
            assert_eq!(headers[header::ETAG], "\"a\"");
        }
    }
}
