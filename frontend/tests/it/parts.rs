//! Large files that are sent in parts, by clients that speak the transfer `multipart`.

use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures_util::future::join_all;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::clone_and_push::create;
use crate::forge::TestForge;
use crate::git::git;
use crate::http::{Request, Response};
use crate::lfs::{batch, bytes, cloned, oid, with_large_file};
use crate::site;

const PART: usize = 16 << 20;

/// What the answer to a batch says of sending one object.
async fn asked(forge: &TestForge, who: &str, content: &[u8]) -> Value {
    let wants = json!({
        "operation": "upload",
        "transfers": ["multipart", "basic"],
        "objects": [{ "oid": oid(content), "size": content.len() }],
    });
    let answer = batch(forge, Some(who), "alice/project", &wants).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    let mut answer = answer.json();
    assert_eq!(answer["transfer"], "multipart");
    answer["objects"][0]["actions"].take()
}

/// The request of an action, with the headers that it wants.
fn request(method: &str, action: &Value) -> Request {
    let href = action["href"].as_str().unwrap();
    let path = href.strip_prefix("http://forge.example").unwrap();
    let shown = action["header"]["Authorization"].as_str().unwrap();
    Request::new(method, path).header("Authorization", shown)
}

fn range(part: &Value) -> Range<usize> {
    let number = |name: &str| usize::try_from(part[name].as_u64().unwrap()).unwrap();
    number("pos")..number("pos") + number("size")
}

fn ranges(actions: &Value) -> Vec<Range<usize>> {
    let parts = actions["parts"].as_array().unwrap();
    parts.iter().map(range).collect()
}

async fn put(forge: &TestForge, part: &Value, bytes: &[u8]) -> Response {
    let octets = "application/octet-stream";
    forge.send(request("PUT", part).body(octets, bytes)).await
}

/// Sends these parts side by side, the last first.
async fn put_all(forge: &TestForge, actions: &Value, content: &[u8]) {
    let parts = actions["parts"].as_array().unwrap().iter().rev();
    let sent = parts.map(async |part| put(forge, part, &content[range(part)]).await);
    for answer in join_all(sent).await {
        assert_eq!(answer.status, 200, "{}", answer.text());
    }
}

async fn verify(forge: &TestForge, actions: &Value, content: &[u8]) -> Response {
    let named = json!({ "oid": oid(content), "size": content.len() });
    let request = request("POST", &actions["verify"]).json(&named);
    forge.send(request).await
}

async fn stored(forge: &TestForge, content: &[u8]) -> Response {
    let path = format!("/alice/project.git/info/lfs/objects/{}", oid(content));
    forge.send(Request::get(&path).by("alice")).await
}

#[tokio::test(flavor = "multi_thread")]
async fn parts_may_come_side_by_side_in_any_order() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", true).await;
    let content = bytes(30, 2 * PART + 5);
    let actions = asked(&forge, "alice", &content).await;
    let all = [0..PART, PART..2 * PART, 2 * PART..2 * PART + 5];
    assert_eq!(ranges(&actions), all);
    put_all(&forge, &actions, &content).await;
    assert_eq!(stored(&forge, &content).await.status, 404);
    let (one, other) = tokio::join!(
        verify(&forge, &actions, &content),
        verify(&forge, &actions, &content),
    );
    assert_eq!((one.status, other.status), (200, 200), "{}", one.text());
    assert_eq!(stored(&forge, &content).await.body, content);
    assert!(asked(&forge, "alice", &content).await.is_null());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upload_in_parts_goes_on_with_those_that_are_missing() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", false).await;
    let content = bytes(31, PART + 1_000_000);
    let actions = asked(&forge, "alice", &content).await;
    let (first, last) = (&actions["parts"][0], &actions["parts"][1]);
    assert_eq!(put(&forge, last, &content[PART..]).await.status, 200);
    let broken = request("PUT", first).body("application/octet-stream", &content[..PART]);
    let mut line = TcpStream::connect(forge.address).await.unwrap();
    let head = format!("{}\r\n", broken.head());
    line.write_all(head.as_bytes()).await.unwrap();
    line.write_all(&content[..PART / 2]).await.unwrap();
    drop(line);

    let early = verify(&forge, &actions, &content).await;
    assert_eq!(early.status, 409);
    assert!(
        early.message().contains("repeat the batch request"),
        "{}",
        early.text()
    );
    let rest = asked(&forge, "alice", &content).await;
    assert_eq!(ranges(&rest), ranges(&actions)[..1]);
    put_all(&forge, &rest, &content).await;
    // All parts are there, and only the object is not.
    let rest = asked(&forge, "alice", &content).await;
    assert!(ranges(&rest).is_empty());
    assert_eq!(verify(&forge, &rest, &content).await.status, 200);
    assert_eq!(stored(&forge, &content).await.body, content);
}

#[tokio::test(flavor = "multi_thread")]
async fn parts_that_lie_are_refused_or_spoil_only_their_own_upload() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", false).await;
    let content = bytes(32, PART + 1000);
    let actions = asked(&forge, "alice", &content).await;
    let last = &actions["parts"][1];
    assert_eq!(last["want_digest"], "sha-256");
    for length in [999, 1001] {
        let refused = put(&forge, last, &content[..length]).await;
        assert_eq!(refused.status, 422);
        assert!(refused.message().contains("1000"), "{}", refused.text());
    }
    let mut overlapping = last.clone();
    let href = last["href"].as_str().unwrap();
    overlapping["href"] = json!(href.replace(&PART.to_string(), "5"));
    let refused = put(&forge, &overlapping, &content[PART..]).await;
    assert_eq!(refused.status, 422);
    assert!(refused.message().contains("begins at byte 5"));

    let said = |bytes| format!("SHA-256={}", STANDARD.encode(Sha256::digest(bytes)));
    let octets = "application/octet-stream";
    for (sent, status) in [(&content[..1000], 422), (&content[PART..], 200)] {
        let part = request("PUT", last).header("Digest", &said(&content[PART..]));
        assert_eq!(forge.send(part.body(octets, sent)).await.status, status);
    }

    // Nobody said what is in this one.
    let other = bytes(33, PART);
    let first = &actions["parts"][0];
    assert_eq!(put(&forge, first, &other).await.status, 200);
    let spoilt = verify(&forge, &actions, &content).await;
    assert_eq!(spoilt.status, 409);
    assert!(spoilt.message().contains("SHA-256"), "{}", spoilt.text());
    let again = asked(&forge, "alice", &content).await;
    assert_eq!(ranges(&again), ranges(&actions));

    put_all(&forge, &again, &content).await;
    let abort = &again["abort"];
    let aborted = request(abort["method"].as_str().unwrap(), abort);
    assert_eq!(forge.send(aborted).await.status, 204);
    let again = asked(&forge, "alice", &content).await;
    assert_eq!(ranges(&again), ranges(&actions));
    assert_eq!(stored(&forge, &content).await.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn parts_are_of_use_to_their_sender_alone() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    forge.user("bob").await;
    forge.account("root", true).await;
    create(&forge, &alice, "project", true).await;
    let content = bytes(34, PART + 1000);
    let actions = asked(&forge, "alice", &content).await;
    put_all(&forge, &actions, &content).await;

    // An administrator may write here too, and has sent nothing.
    let by_root = asked(&forge, "root", &content).await;
    assert_eq!(ranges(&by_root), ranges(&actions));
    let foreign = verify(&forge, &by_root, &content).await;
    assert_eq!(foreign.status, 409);
    assert!(foreign.message().contains("you have not uploaded"));
    for (method, action) in [
        ("PUT", &actions["parts"][0]),
        ("POST", &actions["verify"]),
        ("DELETE", &actions["abort"]),
    ] {
        let href = action["href"].as_str().unwrap();
        let path = href.strip_prefix("http://forge.example").unwrap();
        let by_nobody = forge.send(Request::new(method, path)).await;
        assert_eq!(by_nobody.status, 401, "{method}");
        let by_bob = forge.send(Request::new(method, path).by("bob")).await;
        assert_eq!(by_bob.status, 404, "{method}");
    }
    assert_eq!(verify(&forge, &actions, &content).await.status, 200);
    assert_eq!(stored(&forge, &content).await.body, content);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_that_fits_into_a_part_is_sent_as_without_parts() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", false).await;
    for content in [bytes(35, 1000), Vec::new()] {
        let actions = asked(&forge, "alice", &content).await;
        let whole = 0..content.len();
        assert_eq!(ranges(&actions), [whole]);
        put_all(&forge, &actions, &content).await;
        assert_eq!(stored(&forge, &content).await.body, content);
        assert_eq!(verify(&forge, &actions, &content).await.status, 200);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn git_lfs_with_a_program_for_the_parts_of_another_server_pushes_as_without() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", false).await;
    let content = bytes(36, 100_000);
    let work = forge.path("work");
    with_large_file(&work, &content).await;
    let program = "lfs.customtransfer.multipart.path";
    git(&work, &["config", program, "false"]).await;
    let url = forge.url("alice", "alice/project.git");
    git(&work, &["push", "-q", &url, "HEAD:refs/heads/main"]).await;
    assert_eq!(cloned(&forge, &url, "copy").await, content);
}
