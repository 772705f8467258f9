//! HTTP semantics.

use std::sync::atomic::Ordering::SeqCst;

use bytes::Bytes;
use http::{HeaderMap, Method, Response};
use http_body_util::BodyExt;
use platform_blobs::Blob;
use platform_db::Failure;

use crate::world::{MIB, World, content};

async fn request(
    world: &World,
    blob: &Blob,
    method: Method,
    headers: &[(&'static str, &str)],
) -> Response<Bytes> {
    let mut map = HeaderMap::new();
    for (name, value) in headers {
        map.insert(*name, value.parse().unwrap());
    }
    let response = world.blobs.serve(blob, &method, &map).await.unwrap();
    let (head, body) = response.into_parts();
    Response::from_parts(head, body.collect().await.unwrap().to_bytes())
}

#[tokio::test]
async fn ranges_follow_the_rfc() {
    let world = World::new().await;
    let blob = world.store(&"0123456789".into(), "a").await.unwrap();
    let whole = (200, None, "0123456789");
    let refused = (416, Some("bytes */10"), "");
    for (range, (status, content_range, body)) in [
        ("bytes=2-4", (206, Some("bytes 2-4/10"), "234")),
        ("bytes=7-", (206, Some("bytes 7-9/10"), "789")),
        ("bytes=-3", (206, Some("bytes 7-9/10"), "789")),
        ("bytes=-30", (206, Some("bytes 0-9/10"), "0123456789")),
        ("bytes=8-99", (206, Some("bytes 8-9/10"), "89")),
        ("bytes=10-", refused),
        ("bytes=10-12", refused),
        ("bytes=-0", refused),
        ("lines=1-2", whole),
        ("bytes=a-b", whole),
        ("bytes=1-2,4-5", whole),
        ("bytes=", whole),
        ("bytes=-", whole),
        ("bytes=5-4", whole),
    ] {
        let response = request(&world, &blob, Method::GET, &[("range", range)]).await;
        let headers = response.headers();
        assert_eq!(response.status(), status, "{range}");
        let found = headers.get("content-range").map(|v| v.to_str().unwrap());
        assert_eq!(found, content_range, "{range}");
        assert_eq!(headers["content-length"], body.len().to_string(), "{range}");
        assert_eq!(response.body(), body, "{range}");
    }
}

#[tokio::test]
async fn head_and_conditional_requests_read_nothing() {
    let world = World::new().await;
    let blob = world.store(&"0123456789".into(), "a").await.unwrap();
    let etag = format!("\"{}\"", blob.digest);
    world.take_counts();
    let head = request(&world, &blob, Method::HEAD, &[]).await;
    assert_eq!(head.headers()["etag"], etag);
    assert_eq!(head.headers()["content-length"], "10");
    assert_eq!(head.headers()["accept-ranges"], "bytes");
    assert!(head.body().is_empty());
    for tag in [etag.as_str(), "*", &format!("\"x\", W/{etag}")] {
        let cached = request(&world, &blob, Method::GET, &[("if-none-match", tag)]).await;
        assert_eq!((cached.status().as_u16(), cached.body().len()), (304, 0));
    }
    assert_eq!(world.take_counts(), [0, 0, 0]);

    let date = "Sun, 06 Nov 1994 08:49:37 GMT";
    for (condition, status) in [
        (("if-range", etag.as_str()), 206),
        (("if-range", "\"other\""), 200),
        (("if-range", date), 200),
        (("if-none-match", "\"other\""), 206),
    ] {
        let headers = [("range", "bytes=1-2"), condition];
        let response = request(&world, &blob, Method::GET, &headers).await;
        assert_eq!(response.status(), status, "{condition:?}");
    }
}

#[tokio::test]
async fn a_range_across_segments_streams() {
    let world = World::new().await;
    let content = content(1, 5 * MIB);
    let blob = world.store(&content, "a").await.unwrap();
    let range = format!("bytes={}-{}", 3 * MIB + 7, 4 * MIB + 9);
    let response = request(&world, &blob, Method::GET, &[("range", &range)]).await;
    assert!(response.body()[..] == content[3 * MIB + 7..=4 * MIB + 9]);
}

#[tokio::test]
async fn an_unreadable_blob_is_an_error_and_is_retried() {
    let world = World::new().await;
    let blob = world.store(&"abc".into(), "a").await.unwrap();
    world.storage.is_unreadable.store(true, SeqCst);
    let failed = world
        .blobs
        .serve(&blob, &Method::GET, &HeaderMap::new())
        .await;
    assert_eq!(failed.unwrap_err().failure(), Failure::Unavailable);
    world.storage.is_unreadable.store(false, SeqCst);
    assert_eq!(request(&world, &blob, Method::GET, &[]).await.body(), "abc");
}
