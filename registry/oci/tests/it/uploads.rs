//! Blob uploads, mounts and downloads.

use std::time::Duration;

use platform_testkit::Request;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::registry_oci::harness::{BOBS_DOMAIN, Client, Expect, Harness, OCTETS};
use crate::registry_oci::image::{Image, sha256, sha512};

#[tokio::test]
async fn monolithic_uploads_accept_both_algorithms_and_empty_blobs() {
    let Harness {
        alice,
        forge: _forge,
        ..
    } = Harness::start().await;
    for content in ["", "layer"] {
        for digest in [sha256(content), sha512(content)] {
            let location = alice.start_upload("alice/put").await;
            let responses = [
                alice.finish(&location, &digest, content).await,
                alice.upload_as("alice/post", &digest, content).await,
            ];
            for created in responses {
                let created = created.ok(201);
                let pulled = alice.get(created.header("location").unwrap()).await.ok(200);
                assert_eq!(pulled.text(), content);
                assert_eq!(pulled.header("docker-content-digest"), Some(&*digest));
            }
        }
    }
}

#[tokio::test]
async fn a_chunked_upload_resumes_on_another_frontend() {
    let mut h = Harness::start().await;
    let second = h.forge.add_frontend("second").await;
    let first = h.alice.login("scope=repository:alice/app:pull,push").await;
    let location = first.start_upload("alice/app").await;
    let accepted = first.patch(&location, "0-3", "abcd").await.ok(202);
    assert_eq!(accepted.header("range"), Some("0-3"));
    h.forge.stop().await;

    let second = first.at(second.http);
    assert_eq!(
        second.get(&location).await.ok(204).header("range"),
        Some("0-3")
    );
    second.patch(&location, "4-5", "ef").await.ok(202);
    second
        .finish(&location, &sha512("abcdefg"), "g")
        .await
        .ok(201);
    assert_eq!(
        second
            .blob("GET", "alice/app", "abcdefg")
            .await
            .ok(200)
            .text(),
        "abcdefg"
    );
    second
        .get(&location)
        .await
        .fails(404, "BLOB_UPLOAD_UNKNOWN");
}

/// Sends a request without the last two bytes of its body, and returns the range that the upload has then.
async fn cut(client: &Client, location: &str, request: Request, body: &str) -> String {
    let bearer = format!("Bearer {}", client.bearer.as_ref().unwrap());
    let request = request.header("Authorization", &bearer).body(OCTETS, body);
    let start = format!("{}\r\n{}", request.head(), &body[..body.len() - 2]);
    let mut connection = TcpStream::connect(client.address).await.unwrap();
    connection.write_all(start.as_bytes()).await.unwrap();
    connection.shutdown().await.unwrap();
    let mut response = String::new();
    let closed = connection.read_to_string(&mut response);
    tokio::time::timeout(Duration::from_secs(60), closed)
        .await
        .unwrap()
        .unwrap();
    assert!(response.starts_with("HTTP/1.1 400"), "{response}");
    let status = client.get(location).await.ok(204);
    status.header("range").unwrap().to_owned()
}

#[tokio::test]
async fn a_cut_chunk_keeps_the_bytes_that_arrived() {
    let h = Harness::start().await;
    let (alice, content) = (&h.alice, "abcdefgh");
    let location = alice.start_upload("alice/app").await;
    let put = || Request::new("PUT", &format!("{location}?digest={}", sha256(content)));
    let patch = Request::new("PATCH", &location);
    assert_eq!(cut(alice, &location, patch, "abcde").await, "0-2");
    // A client that names no range repeats its whole request.
    assert_eq!(cut(alice, &location, put(), "defgh").await, "0-2");
    let ranged = put().header("Content-Range", "3-7");
    assert_eq!(cut(alice, &location, ranged, "defgh").await, "0-5");
    let rest = put().header("Content-Range", "6-7").body(OCTETS, "gh");
    alice.send(rest).await.ok(201);
    let pulled = alice.blob("GET", "alice/app", content).await.ok(200);
    assert_eq!(pulled.text(), content);
}

#[tokio::test]
async fn a_cancelled_upload_is_gone() {
    let h = Harness::start().await;
    let location = h.alice.start_upload("alice/app").await;
    h.alice.patch(&location, "0-3", "abcd").await.ok(202);
    h.alice.call("DELETE", &location).await.ok(204);
    h.alice
        .finish(&location, &sha256("abcd"), "")
        .await
        .fails(404, "BLOB_UPLOAD_UNKNOWN");
    h.pass(Duration::ZERO).await;
    h.assert_nothing_stored().await;
}

#[tokio::test]
async fn blobs_support_head_ranges_and_revalidation() {
    let h = Harness::start().await;
    let content: Vec<u8> = (0..2_000_000_u32).map(|n| (n % 251) as u8).collect();
    let digest = sha256(&content);
    h.alice
        .upload_as("alice/app", &digest, &content)
        .await
        .ok(201);
    let head = h.alice.blob("HEAD", "alice/app", &content).await.ok(200);
    assert_eq!(
        (head.header("content-length"), head.body.len()),
        (Some("2000000"), 0)
    );

    let get =
        |name, value| Request::get(&format!("/v2/alice/app/blobs/{digest}")).header(name, value);
    let part = h.alice.send(get("Range", "bytes=1000-1999")).await.ok(206);
    assert_eq!(part.body, content[1000..2000]);
    assert_eq!(
        part.header("content-range"),
        Some("bytes 1000-1999/2000000")
    );
    h.alice
        .send(get("Range", "bytes=2000000-"))
        .await
        .fails(416, "SIZE_INVALID");
    h.alice
        .send(get("If-None-Match", head.header("etag").unwrap()))
        .await
        .ok(304);
}

async fn mount(client: &Client, name: &str, from: &str) -> platform_testkit::Response {
    let path = format!(
        "/v2/{name}/blobs/uploads/?mount={}&from={from}",
        sha256("base")
    );
    client.call("POST", &path).await
}

#[tokio::test]
async fn only_readable_blobs_are_mounted() {
    let h = Harness::start().await;
    h.alice.push("alice/base", "v1", &Image::new("base")).await;
    h.alice
        .blob("GET", "alice/app", "base")
        .await
        .fails(404, "BLOB_UNKNOWN");
    mount(&h.alice, "alice/app", "alice/base").await.ok(201);
    mount(&h.alice, "alice/without-from", "").await.ok(201);
    assert_eq!(
        h.alice
            .blob("GET", "alice/app", "base")
            .await
            .ok(200)
            .text(),
        "base"
    );

    for from in ["alice/base", "alice/missing", "ubuntu", ""] {
        mount(&h.bob, "bob/app", from).await.ok(202);
    }
    h.bob
        .blob("GET", "bob/app", "base")
        .await
        .fails(404, "BLOB_UNKNOWN");

    h.alice.set_visibility("alice/base", "internal").await;
    mount(&h.bob, "bob/app", "alice/base").await.ok(201);
    assert_eq!(
        h.bob.blob("GET", "bob/app", "base").await.ok(200).text(),
        "base"
    );
    assert_eq!(
        h.count(&format!("blobs WHERE domain = {}", BOBS_DOMAIN.0))
            .await,
        1
    );
}

#[tokio::test]
async fn a_mount_needs_a_token_for_its_source() {
    let h = Harness::start().await;
    h.alice.push("alice/base", "v1", &Image::new("base")).await;
    let narrow = h.alice.login("scope=repository:alice/app:push").await;
    let refused = mount(&narrow, "alice/app", "alice/base")
        .await
        .fails(401, "UNAUTHORIZED");
    let scope = "repository:alice/app:pull,push repository:alice/base:pull";
    assert!(refused.header("www-authenticate").unwrap().contains(scope));
    let wide = h
        .alice
        .login(&format!("scope={}", scope.replace(' ', "+")))
        .await;
    mount(&wide, "alice/app", "alice/base").await.ok(201);
}

#[tokio::test]
async fn slow_uploads_do_not_block_the_accounts_other_pushes() {
    let h = Harness::start().await;
    let pushes = async {
        let mut stalled = Vec::new();
        // With the limits of a test forge, each takes the whole share of the account.
        for _ in 0..2 {
            let head = format!(
                "PATCH {} HTTP/1.1\r\nHost: forge\r\nAuthorization: Bearer {}\r\n\
                 Transfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n",
                h.alice.start_upload("alice/app").await,
                h.alice.bearer.as_ref().unwrap(),
            );
            let mut stream = TcpStream::connect(h.alice.address).await.unwrap();
            stream.write_all(head.as_bytes()).await.unwrap();
            // The server sends this when it begins to wait for the body.
            let mut status = [0; 12];
            stream.read_exact(&mut status).await.unwrap();
            assert_eq!(&status, b"HTTP/1.1 100");
            stalled.push(stream);
            h.clock.advance(frontend_core::limits::SLOW_AFTER);
        }
        h.alice.push("alice/app", "v1", &Image::new("layer")).await;
    };
    let pushed = tokio::time::timeout(Duration::from_secs(60), pushes).await;
    assert!(pushed.is_ok(), "a push waits for the slow uploads");
}
