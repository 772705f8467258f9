//! Uploads of large files that go on where they broke off, with the real git-lfs.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::clone_and_push::create;
use crate::forge::TestForge;
use crate::git::git;
use crate::http::{Request, Response};
use crate::lfs::{bytes, cloned, oid, with_large_file};
use crate::site;

const OCTETS: &str = "application/offset+octet-stream";

/// A line to the forge that breaks once, after so many bytes of one connection, and counts what
/// clients send.
pub(crate) struct Line {
    pub(crate) address: SocketAddr,
    pub(crate) sent: Arc<AtomicU64>,
}

impl Line {
    pub(crate) async fn that_breaks_after(most: u64, forge: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let sent = Arc::new(AtomicU64::new(0));
        let counted = Arc::clone(&sent);
        let left = Arc::new(AtomicU64::new(most));
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let (sent, left) = (Arc::clone(&counted), Arc::clone(&left));
                tokio::spawn(async move {
                    let server = TcpStream::connect(forge).await.unwrap();
                    carry(client, server, &sent, &left).await;
                });
            }
        });
        Self { address, sent }
    }
}

async fn carry(client: TcpStream, server: TcpStream, sent: &AtomicU64, left: &AtomicU64) {
    let (mut from, mut back) = client.into_split();
    let (mut answers, mut to) = server.into_split();
    let returning = async { drop(tokio::io::copy(&mut answers, &mut back).await) };
    let sending = async {
        let mut buffer = vec![0; 64 << 10];
        let mut of_connection = 0;
        while let Ok(read @ 1..) = from.read(&mut buffer).await {
            sent.fetch_add(read as u64, Ordering::SeqCst);
            of_connection += read as u64;
            if to.write_all(&buffer[..read]).await.is_err() {
                return;
            }
            // The first that gets there breaks, and no other.
            let most = left.load(Ordering::SeqCst);
            if of_connection > most {
                left.store(u64::MAX, Ordering::SeqCst);
                return;
            }
        }
    };
    tokio::select! {
        () = returning => {}
        () = sending => {}
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upload_goes_on_where_its_connection_broke() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", false).await;
    let content = bytes(7, 24 << 20);
    let size = content.len() as u64;
    let work = forge.path("work");
    with_large_file(&work, &content).await;
    git(&work, &["config", "lfs.tustransfers", "true"]).await;
    git(&work, &["config", "lfs.locksverify", "false"]).await;
    let line = Line::that_breaks_after(size * 2 / 3, forge.address).await;
    let direct = forge.url("alice", "alice/project.git");
    let url = direct.replace(&forge.address.to_string(), &line.address.to_string());
    git(&work, &["push", "-q", &url, "HEAD:refs/heads/main"]).await;
    assert_eq!(cloned(&forge, &direct, "copy").await, content);
    let sent = line.sent.load(Ordering::SeqCst);
    // From the beginning again, it would be five thirds.
    assert!((size..size * 5 / 4).contains(&sent), "{sent} for {size}");
}

async fn ask(forge: &TestForge, request: Request) -> Response {
    let request = request.header("Tus-Resumable", "1.0.0");
    forge.send(request.by("alice")).await
}

pub(crate) async fn offset(forge: &TestForge, path: &str) -> Option<String> {
    let answer = ask(forge, Request::new("HEAD", path)).await;
    assert_eq!(answer.status, 200);
    answer.header("upload-offset").map(str::to_owned)
}

pub(crate) async fn patch(
    forge: &TestForge,
    path: &str,
    offset: usize,
    content: &[u8],
) -> Response {
    let request = Request::new("PATCH", path).header("Upload-Offset", &offset.to_string());
    ask(forge, request.body(OCTETS, content)).await
}

#[tokio::test(flavor = "multi_thread")]
async fn who_comes_back_takes_over_from_a_connection_that_is_dead() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", false).await;
    let content = bytes(10, 200_000);
    let (id, size) = (oid(&content), content.len());
    let path = format!("/alice/project.git/info/lfs/objects/{id}/{size}");
    let request = Request::new("PATCH", &path).by("alice");
    let request = request.header("Upload-Offset", "0");
    let request = request.header("Tus-Resumable", "1.0.0");
    let request = request.body(OCTETS, &content[..]);
    let head = format!("{}\r\n", request.head());
    let (mut at, mut dead) = (0, Vec::new());
    while at == 0 {
        // It says no more, and nobody is told that it is gone.
        let mut line = TcpStream::connect(forge.address).await.unwrap();
        line.write_all(head.as_bytes()).await.unwrap();
        line.write_all(&content[..150_000]).await.unwrap();
        dead.push(line);
        at = offset(&forge, &path).await.unwrap().parse().unwrap();
    }
    assert!(at <= 150_000, "{at}");
    let rest = patch(&forge, &path, at, &content[at..]).await;
    assert_eq!(rest.status, 204);
    let object = format!("/alice/project.git/info/lfs/objects/{id}");
    assert_eq!(forge.send(Request::get(&object)).await.body, content);
    drop(dead);
}

#[tokio::test(flavor = "multi_thread")]
async fn pieces_must_follow_each_other_and_make_the_object() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", false).await;
    let content = bytes(8, 300_000);
    let (id, size) = (oid(&content), content.len());
    let path = format!("/alice/project.git/info/lfs/objects/{id}/{size}");
    let wants = json!({
        "operation": "upload", "transfers": ["basic", "tus"],
        "objects": [{ "oid": id, "size": size }],
    });
    let batch = Request::new("POST", "/alice/project.git/info/lfs/objects/batch").by("alice");
    let batch = batch.body("application/vnd.git-lfs+json", wants.to_string());
    assert_eq!(
        forge.send(batch).await.json()["transfer"],
        Value::from("tus")
    );

    assert_eq!(offset(&forge, &path).await.as_deref(), Some("0"));
    let first = patch(&forge, &path, 0, &content[..100_000]).await;
    assert_eq!(
        (first.status, first.header("upload-offset")),
        (204, Some("100000"))
    );
    assert_eq!(offset(&forge, &path).await.as_deref(), Some("100000"));
    for (at, piece, status) in [
        (0, &content[..], 409),
        (99_999, &content[99_999..], 409),
        (100_000, &content[99_999..], 422),
    ] {
        assert_eq!(patch(&forge, &path, at, piece).await.status, status);
    }
    // The rest of something else spoils it all.
    let other = patch(&forge, &path, 100_000, &content[..200_000]).await;
    assert_eq!(other.status, 422);
    assert_eq!(offset(&forge, &path).await.as_deref(), Some("0"));
    assert_eq!(
        patch(&forge, &path, 0, &content[..200_000]).await.status,
        204
    );
    assert_eq!(
        patch(&forge, &path, 200_000, &content[200_000..])
            .await
            .status,
        204
    );
    assert_eq!(offset(&forge, &path).await, Some(size.to_string()));
    let object = format!("/alice/project.git/info/lfs/objects/{id}");
    assert_eq!(forge.send(Request::get(&object)).await.body, content);

    let unversioned = Request::new("HEAD", &path).by("alice");
    assert_eq!(forge.send(unversioned).await.status, 412);
    forge.user("bob").await;
    let by_bob = Request::new("HEAD", &path).by("bob");
    let by_bob = by_bob.header("Tus-Resumable", "1.0.0");
    assert_eq!(forge.send(by_bob).await.status, 403);
}
