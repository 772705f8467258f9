//! LFS objects, between two repositories of a forge.

use chunking::BlobId;
use domain::Repository;
use git_client::ClientError;
use git_id::ObjectId;
use platform_testkit::Request;
use platform_testkit::git::{commit, git};
use serde_json::json;

use crate::backend::Fault;
use crate::{World, noise};

impl World {
    /// Commits a pointer to some content.
    async fn commit_pointer(&self, content: &str) -> BlobId {
        let (id, size) = (BlobId::of(content.as_bytes()), content.len());
        let version = "version https://git-lfs.github.com/spec/v1";
        let pointer = format!("{version}\noid sha256:{id}\nsize {size}\n");
        commit(&self.work, "docs/large.bin", &pointer).await;
        id
    }

    /// Commits a pointer, and uploads its content to `alice/source`.
    pub(crate) async fn commit_large_file(&self, content: &str) {
        let id = self.commit_pointer(content).await;
        let objects = json!([{ "oid": id.to_string(), "size": content.len() }]);
        let body = json!({ "operation": "upload", "objects": objects }).to_string();
        let batch = Request::new("POST", "/alice/source.git/info/lfs/objects/batch");
        let batch = batch.by("alice").body("application/vnd.git-lfs+json", body);
        let response = self.forge.send(batch).await.json();
        let href = response["objects"][0]["actions"]["upload"]["href"].as_str();
        let path = href.unwrap().replace(&self.forge.anonymous_url(""), "/");
        let put = Request::new("PUT", &path).by("alice");
        let put = put.body("application/octet-stream", content);
        assert_eq!(self.forge.send(put).await.status, 200);
    }

    /// Returns the content behind the pointer on the default branch.
    pub(crate) async fn large_file(&self, repository: &Repository) -> String {
        let path = format!(
            "/api/v1/repos/{}/media/docs/large.bin",
            repository.full_name()
        );
        self.forge
            .send(Request::get(&path).by("alice"))
            .await
            .text()
    }
}

#[tokio::test]
async fn objects_of_all_history_are_fetched_and_pushed() {
    let world = World::start().await;
    let (client, content) = (&world.client, noise(1, 3 << 20));
    world.repository("source").await;
    let lost = world.commit_pointer("never uploaded").await;
    world.commit_large_file("an old version").await;
    let old: ObjectId = git(&world.work, &["rev-parse", "HEAD"])
        .await
        .parse()
        .unwrap();
    world.commit_large_file(&content).await;
    world.upload("source").await;

    let (remote, copy) = (world.own_remote("source"), world.repository("copy").await);
    world.fetch(&remote, &copy).await.unwrap();
    let newer = client.fetch_lfs_since(&remote, &copy, None, vec![old]);
    let report = newer.await.unwrap();
    assert_eq!((report.objects, report.transferred), (1, 1));
    let report = client.fetch_lfs(&remote, &copy, None).await.unwrap();
    assert_eq!((report.objects, report.transferred), (3, 1));
    assert_eq!(report.missing, [lost]);
    assert!(world.large_file(&copy).await == content);

    let target = world.repository("target").await;
    let pushed = world.push(&world.own_remote("target"), &copy, true).await;
    let report = pushed.unwrap().lfs;
    assert_eq!((report.transferred, report.missing), (2, vec![lost]));
    assert!(world.large_file(&target).await == content);
}

#[tokio::test]
async fn another_endpoint_gets_only_its_own_credentials() {
    let mut world = World::start().await;
    world.repository("source").await;
    world.commit_large_file("content").await;
    let remote = world.backend.remote("work");
    let remote = remote.with_password("alice", platform_testkit::PASSWORD);
    let copy = world.repository("copy").await;
    world.fetch(&remote, &copy).await.unwrap();
    let error = world.client.fetch_lfs(&remote, &copy, None).await;
    assert!(
        matches!(error, Err(ClientError::NoLfsServer(_))),
        "{error:?}"
    );

    let path = "alice/source.git/info/lfs";
    let urls = [
        world.forge.anonymous_url(path),
        world.forge.url("alice", path),
    ];
    let [anonymous, own] = urls.map(|url| url.parse().unwrap());
    let error = world
        .client
        .fetch_lfs(&remote, &copy, Some(&anonymous))
        .await;
    assert!(
        error
            .unwrap_err()
            .to_string()
            .contains("LFS: the remote refused access")
    );
    world.client.max_lfs_object_bytes = 6;
    let report = world
        .client
        .fetch_lfs(&remote, &copy, Some(&own))
        .await
        .unwrap();
    assert_eq!((report.transferred, report.oversized.len()), (0, 1));
    world.client.max_lfs_object_bytes = 7;
    world
        .client
        .fetch_lfs(&remote, &copy, Some(&own))
        .await
        .unwrap();
    assert_eq!(world.large_file(&copy).await, "content");
}

#[tokio::test]
async fn content_that_does_not_match_its_pointer_is_not_stored() {
    let world = World::start().await;
    let id = world.commit_pointer("content").await;
    let (remote, copy) = (world.backend.remote("work"), world.repository("copy").await);
    world.fetch(&remote, &copy).await.unwrap();
    // The download gets the same response as the batch request.
    let actions = json!({ "download": { "href": remote.address() } });
    let body = json!({ "objects": [{ "oid": id.to_string(), "actions": actions }] });
    let fault = Fault::Respond("200 OK".to_owned(), body.to_string().leak());
    world.backend.set(fault);
    let error = world.client.fetch_lfs(&remote, &copy, None).await;
    assert!(
        error
            .unwrap_err()
            .to_string()
            .contains("does not match its pointer")
    );
    assert_eq!(world.client.forge.lfs.size(copy.key).await.unwrap(), (0, 0));
}
