//! A frontend that has just started sends what it has while it fetches the rest.

use std::fs;
use std::process::Stdio;
use std::sync::Arc;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::held::HeldStorage;
use super::{PATIENCE, begun, clone, maintain, packs, wait_for_artefacts};
use crate::forge::TestForge;
use crate::git::{git, run};
use crate::http::{Request, Response};
use crate::site;

/// The bytes of the file that takes long to fetch.
const LONG: usize = 24 << 20;

/// A forge whose project is a pack with a long file that does not compress.
async fn with_long_pack() -> (TestForge, Arc<HeldStorage>, String) {
    let storage = HeldStorage::new();
    let forge = site::start_on(storage.clone(), |_| {}).await;
    begun(&forge).await;
    let work = forge.path("work");
    let mut state = 1_u64;
    let noise: Vec<u8> = std::iter::repeat_with(|| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state.to_le_bytes()
    })
    .take(LONG / 8)
    .flatten()
    .collect();
    // Several files, so that there is something to send before the last byte of one.
    for (number, part) in noise.chunks(LONG / 24).enumerate() {
        fs::write(work.join(format!("noise{number}")), part).unwrap();
    }
    git(&work, &["add", "-A"]).await;
    git(&work, &["commit", "-q", "-m", "noise"]).await;
    git(&work, &["push", "-q", "origin", "main"]).await;
    fs::write(work.join("small.txt"), "small\n").unwrap();
    git(&work, &["add", "-A"]).await;
    git(&work, &["commit", "-q", "-m", "small"]).await;
    git(&work, &["push", "-q", "origin", "main"]).await;
    let tip = git(&work, &["rev-parse", "HEAD"]).await;
    assert_eq!(maintain(&forge, "full").await.len(), 1);
    wait_for_artefacts(&forge).await;
    (forge, storage, tip)
}

/// Asks for all that a commit reaches; gives the connection.
async fn ask_for(forge: &TestForge, tip: &str) -> TcpStream {
    let mut body = Vec::new();
    let mut line = |text: &str| {
        body.extend_from_slice(format!("{:04x}{text}", text.len() + 4).as_bytes());
    };
    line("command=fetch");
    line("object-format=sha1");
    body.extend_from_slice(b"0001");
    let mut line = |text: &str| {
        body.extend_from_slice(format!("{:04x}{text}", text.len() + 4).as_bytes());
    };
    line("no-progress");
    line("ofs-delta");
    line(&format!("want {tip}"));
    line("done");
    body.extend_from_slice(b"0000");
    let request = Request::new("POST", "/alice/project.git/git-upload-pack")
        .header("Git-Protocol", "version=2")
        .body("application/x-git-upload-pack-request", body.clone());
    let mut stream = TcpStream::connect(forge.address).await.unwrap();
    let head = format!("{}\r\n", request.head());
    stream.write_all(head.as_bytes()).await.unwrap();
    stream.write_all(&body).await.unwrap();
    stream
}

/// Reads until there are so many bytes.
async fn read(stream: &mut TcpStream, least: usize) -> Vec<u8> {
    let mut got = Vec::new();
    let reading = async {
        while got.len() < least {
            assert_ne!(stream.read_buf(&mut got).await.unwrap(), 0, "it ends");
        }
    };
    let read = tokio::time::timeout(PATIENCE, reading).await;
    read.expect("nothing comes before all is there");
    got
}

/// What is on the data band of an answer.
fn pack_in(answer: &Response) -> Vec<u8> {
    let (mut pack, mut rest) = (Vec::new(), &answer.body[..]);
    while rest.len() >= 4 {
        let length = std::str::from_utf8(&rest[..4]).unwrap();
        let length = usize::from_str_radix(length, 16).unwrap().max(4);
        if length > 5 && rest[4] == 1 {
            pack.extend_from_slice(&rest[5..length]);
        }
        rest = &rest[length..];
    }
    pack
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clone_begins_before_the_last_bytes_of_its_pack_are_here() {
    let (forge, storage, tip) = with_long_pack().await;
    let cold = site::start_on(storage.clone(), |_| {}).await;
    let before = storage.read_bytes();
    let held = storage.hold_reads_after(2);
    let mut first = ask_for(&cold, &tip).await;
    let mut got = read(&mut first, 1 << 20).await;
    // Another one reads the same as it comes, and a third wants all of it at hand.
    let second = clone(&cold, "alice", "second");
    let page = cold.get("/alice/project/raw/branch/main/small.txt");
    let rest = async {
        held.end(true);
        first.read_to_end(&mut got).await.unwrap();
    };
    let (cloned, page, ()) = tokio::join!(second, page, rest);
    assert_eq!(page.text(), "small\n");
    assert_eq!(cloned, clone(&forge, "alice", "warm").await);
    // The stored pack itself, fetched once.
    let stored = packs(&forge).await;
    let pack = pack_in(&Response::parse(&got));
    assert_eq!(pack.len() as u64, stored[0].bytes);
    let fetched = storage.read_bytes() - before;
    assert!(fetched < stored[0].bytes * 5 / 4, "{fetched} bytes");
    let target = cold.path("received");
    fs::create_dir_all(&target).unwrap();
    git(&target, &["init", "-q"]).await;
    let mut index = tokio::process::Command::new("git")
        .args(["index-pack", "--strict", "--stdin"])
        .current_dir(&target)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let mut input = index.stdin.take().unwrap();
    input.write_all(&pack).await.unwrap();
    drop(input);
    assert!(index.wait().await.unwrap().success());
}

#[tokio::test(flavor = "multi_thread")]
async fn who_reads_a_pack_that_breaks_off_is_told_and_the_next_has_it_fetched_again() {
    let (_forge, storage, tip) = with_long_pack().await;
    let cold = site::start_on(storage.clone(), |_| {}).await;
    let held = storage.hold_reads_after(2);
    let mut first = ask_for(&cold, &tip).await;
    let mut got = read(&mut first, 1 << 20).await;
    held.end(false);
    first.read_to_end(&mut got).await.unwrap();
    let said = String::from_utf8_lossy(&got);
    assert!(said.contains("the server failed to make the pack"));
    let url = cold.anonymous_url("alice/project.git");
    let refused = run(cold.scratch.path(), &["clone", "-q", &url, "refused"]).await;
    assert!(!refused.status.success(), "the storage is still away");
    drop(storage.hold_reads_after(usize::MAX));
    clone(&cold, "alice", "again").await;
}
