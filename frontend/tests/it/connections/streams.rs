//! What a client may do to the requests of one connection of HTTP/2.

use std::time::Duration;

use frontend::limits::{HEADER_TIMEOUT, STALL_WINDOW};

use super::frames::{DATA, Frames, GOAWAY, HEADERS, RST_STREAM};
use crate::clone_and_push::create;
use crate::forge::TestForge;
use crate::git::git;
use crate::lfs::bytes;
use crate::site;

const FILE: &str = "/api/v1/repos/alice/project/raw/large.bin";
const FILE_BYTES: usize = 4 << 20;

/// Pushes a file that no window takes whole.
async fn push_large_file(forge: &TestForge) {
    let alice = forge.user("alice").await;
    create(forge, &alice, "project", false).await;
    let work = forge.path("work");
    std::fs::create_dir_all(&work).unwrap();
    git(&work, &["init", "-q"]).await;
    std::fs::write(work.join("large.bin"), bytes(1, FILE_BYTES)).unwrap();
    git(&work, &["add", "-A"]).await;
    git(&work, &["commit", "-q", "-m", "a large file"]).await;
    let url = forge.url("alice", "alice/project.git");
    git(&work, &["push", "-q", &url, "HEAD:refs/heads/main"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_that_nobody_takes_is_given_up_and_the_others_go_on() {
    let (forge, clock) = site::start_with_manual_clock().await;
    push_large_file(&forge).await;
    let mut frames = Frames::open(forge.address).await;
    frames.get(1, FILE).await.unwrap();
    let mut taken = 0;
    while taken < 65_535 {
        let frame = frames.next().await.unwrap();
        assert!(matches!(frame.kind, HEADERS | DATA), "{frame:?}");
        taken += if frame.kind == DATA {
            frame.payload.len()
        } else {
            0
        };
    }
    // Its window is shut; another request does not mind.
    assert_eq!(frames.whole(3, "/healthz").await, "ok\n");
    let given_up = tokio::spawn(async move {
        let frame = frames.next().await.unwrap();
        (frame.kind, frame.stream, frames)
    });
    let mut passed = Duration::ZERO;
    while !given_up.is_finished() {
        assert!(passed < 4 * STALL_WINDOW, "it is still there");
        clock.advance(STALL_WINDOW / 4);
        passed += STALL_WINDOW / 4;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let (kind, stream, mut frames) = given_up.await.unwrap();
    assert_eq!((kind, stream), (RST_STREAM, 1));
    assert!(passed >= STALL_WINDOW, "{passed:?}");
    assert_eq!(frames.whole(5, "/healthz").await, "ok\n");
    let metrics = forge.metrics().await;
    assert!(metrics.contains("devflow_frontend_connections_cut_total{reason=\"stalled\"} 1"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_without_requests_is_told_to_leave() {
    let (forge, clock) = site::start_with_manual_clock().await;
    let mut frames = Frames::open(forge.address).await;
    assert_eq!(frames.whole(1, "/healthz").await, "ok\n");
    let left = tokio::spawn(async move { frames.next().await.map(|frame| frame.kind) });
    let mut tries = 0;
    while !left.is_finished() {
        clock.advance(HEADER_TIMEOUT / 2);
        tokio::time::sleep(Duration::from_millis(20)).await;
        tries += 1;
        assert!(tries < 500, "it is still there");
    }
    assert!(matches!(left.await.unwrap(), Some(GOAWAY) | None));
}

const CANCEL: [u8; 4] = 8_u32.to_be_bytes();

#[tokio::test(flavor = "multi_thread")]
async fn who_takes_back_each_request_once_it_is_worked_on_is_cut() {
    let forge = site::start().await;
    let mut frames = Frames::open(forge.address).await;
    let mut sent = 0;
    for request in 0..3_000 {
        let stream = request * 2 + 1;
        // The answer waits for a body that never comes.
        let begun = frames
            .begin(stream, "/alice/none.git/git-upload-pack")
            .await;
        tokio::time::sleep(Duration::from_millis(2)).await;
        let taken_back = frames.send(RST_STREAM, 0, stream, &CANCEL).await;
        if begun.is_err() || taken_back.is_err() {
            break;
        }
        sent = request;
    }
    assert!(sent < 2_999, "nobody minded");
    let metrics = forge.metrics().await;
    let cut = "devflow_frontend_connections_cut_total{reason=\"flooded\"} 1";
    assert!(metrics.contains(cut), "{metrics}");
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_taken_back_in_large_numbers_end_the_connection() {
    let forge = site::start().await;
    let mut frames = Frames::open(forge.address).await;
    let mut sent = 0;
    for request in 0..50_000 {
        let stream = request * 2 + 1;
        let begun = frames.get(stream, "/").await;
        let taken_back = frames.send(RST_STREAM, 0, stream, &CANCEL).await;
        if begun.is_err() || taken_back.is_err() {
            break;
        }
        sent = request;
    }
    assert!(sent < 49_999, "nobody minded");
    assert_eq!(forge.get("/healthz").await.status, 200);
}
