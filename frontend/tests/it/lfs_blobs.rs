//! LFS on the blob service: the cache and upload sessions.

use domain::lfs::{LfsObject, ResumableTransfer, UploadKey};
use platform_blobs::Expected;

use crate::clone_and_push::create;
use crate::forge::TestForge;
use crate::http::Request;
use crate::lfs::{bytes, oid};
use crate::resumable::{offset, patch};
use crate::site;

/// Returns the download path and the upload path of an object of alice/project.
fn paths(content: &[u8]) -> (String, String) {
    let download = format!("/alice/project.git/info/lfs/objects/{}", oid(content));
    let upload = format!("{download}/{}", content.len());
    (download, upload)
}

async fn fetched_bytes(forge: &TestForge) -> usize {
    let metrics = forge.metrics().await;
    let mut lines = metrics.lines();
    let value = lines.find_map(|line| line.strip_prefix("devflow_blob_fetched_bytes_total "));
    value.unwrap().parse().unwrap()
}

#[tokio::test]
async fn tus_parts_are_read_once_and_downloads_are_cached() {
    let mut forge = site::start().await;
    create(&forge, &forge.user("alice").await, "project", false).await;
    let content = bytes(1, 1_000_000);
    let (download, upload) = paths(&content);
    for (index, part) in content.chunks(100_000).enumerate() {
        if index == 3 {
            assert_eq!(fetched_bytes(&forge).await, 0);
            forge.restart("second").await;
        }
        let response = patch(&forge, &upload, index * 100_000, part).await;
        assert_eq!(response.status, 204, "{}", response.text());
    }
    assert_eq!(fetched_bytes(&forge).await, content.len());
    for _ in 0..2 {
        assert!(forge.get(&download).await.body == content);
        assert_eq!(fetched_bytes(&forge).await, 2 * content.len());
    }
    let etag = format!("\"{}\"", oid(&content));
    let conditional = Request::get(&download).header("If-None-Match", &etag);
    assert_eq!(forge.send(conditional).await.status, 304);
}

#[tokio::test]
async fn a_tus_upload_interrupted_after_its_last_part_is_completed_on_resume() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", false).await;
    let content = bytes(2, 1000);
    let (lfs, blobs) = (&forge.forge.lfs, &forge.forge.blobs);
    let repository = forge.forge.repositories.find("alice", "project").await;
    let repository = repository.unwrap().unwrap();
    let key = UploadKey {
        repository: repository.key,
        account: alice.id,
        object: LfsObject {
            id: oid(&content).parse().unwrap(),
            size: 1000,
        },
        transfer: ResumableTransfer::Tus,
    };
    let options = lfs.write_options(&repository).await.unwrap();
    let session = lfs.session(&key, &options).await.unwrap();
    let mut writer = blobs.writer(&options, &Expected::default()).await.unwrap();
    writer.write(content.clone().into()).await.unwrap();
    let part = writer.finish().await.unwrap();
    blobs.put_part(&session, 0, &part).await.unwrap();

    let (download, upload) = paths(&content);
    assert_eq!(forge.get(&download).await.status, 404);
    assert_eq!(offset(&forge, &upload).await.as_deref(), Some("1000"));
    assert_eq!(forge.get(&download).await.body, content);
}
