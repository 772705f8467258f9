use std::ops::Range;

use http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};

use super::parse_range;

/// Says how much is sent of something that never changes under its name, and notes it in the headers
/// of the answer (RFC 9110, sections 13 and 14): all of it, one range, or nothing because the client has it or
/// there is nothing at that range.
///
/// `name` stands for the content, without quotes.
pub fn part(
    asked: &HeaderMap,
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
    let asks_for = |name: HeaderName| asked.get(name)?.to_str().ok();
    let known = asks_for(header::IF_NONE_MATCH).unwrap_or_default();
    let mut known = known.split(',').map(str::trim);
    if known.any(|known| known == tag || known == "*") {
        return (StatusCode::NOT_MODIFIED, None);
    }
    let is_same = asks_for(header::IF_RANGE).is_none_or(|known| known == tag);
    let range = asks_for(header::RANGE).filter(|_| is_same);
    match range.and_then(|range| parse_range(range, bytes)) {
        None => (StatusCode::OK, Some(0..bytes)),
        Some(None) => {
            put(header::CONTENT_RANGE, &format!("bytes */{bytes}"));
            (StatusCode::RANGE_NOT_SATISFIABLE, None)
        }
        Some(Some(range)) => {
            let (first, last) = (range.start, range.end - 1);
            let said = format!("bytes {first}-{last}/{bytes}");
            put(header::CONTENT_RANGE, &said);
            (StatusCode::PARTIAL_CONTENT, Some(range))
        }
    }
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, HeaderValue, header};

    use super::part;

    #[test]
    fn what_is_sent_is_what_was_asked_for() {
        for (asked, status, range, said) in [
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
            for (name, value) in &asked {
                request.insert(name, HeaderValue::from_static(value));
            }
            let mut headers = HeaderMap::new();
            let (found, sent) = part(&request, "a", 10, &mut headers);
            assert_eq!((found.as_u16(), sent), (status, range), "{asked:?}");
            let noted = headers.get(header::CONTENT_RANGE);
            assert_eq!(noted.map(|value| value.to_str().unwrap()), said);
            assert_eq!(headers[header::ETAG], "\"a\"");
        }
    }
}
