//! LFS objects in a purge.

use platform_testkit::api::{call, send};
use platform_testkit::{Request, Response};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::harness::Site;

const CONTENT: &str = "the list of customers";

fn oid(content: &str) -> String {
    String::from_iter(
        Sha256::digest(content)
            .iter()
            .map(|byte| format!("{byte:02x}")),
    )
}

impl Site {
    async fn upload(&self, repository: &str, content: &str) -> Response {
        let (owner, id, size) = (
            repository.split('/').next().unwrap(),
            oid(content),
            content.len(),
        );
        let request = Request::new(
            "PUT",
            &format!("/{repository}.git/info/lfs/objects/{id}/{size}"),
        );
        self.forge
            .send(request.by(owner).body("application/octet-stream", content))
            .await
    }

    async fn serves(&self, repository: &str, content: &str) -> bool {
        let path = format!("/{repository}.git/info/lfs/objects/{}", oid(content));
        self.forge.send(Request::get(&path).by("alice")).await.body == content.as_bytes()
    }

    /// Uploads an object and pushes its pointer. Returns the commit.
    async fn push_lfs(&self, path: &str, content: &str) -> String {
        assert!(self.upload("alice/app", content).await.status < 300);
        let (id, size) = (oid(content), content.len());
        let pointer =
            format!("version https://git-lfs.github.com/spec/v1\noid sha256:{id}\nsize {size}\n");
        let commit = self.commit(path, &pointer).await;
        self.git("push -q --no-verify origin main").await;
        commit
    }

    /// Returns the names of the files in the cache of downloads.
    fn cached_files(&self) -> String {
        let directories = std::fs::read_dir(self.forge.cache()).unwrap();
        let files = directories.filter_map(|it| std::fs::read_dir(it.unwrap().path()).ok());
        files
            .flatten()
            .map(|it| it.unwrap().file_name().into_string().unwrap())
            .collect()
    }
}

async fn announce(site: &Site) -> Value {
    let objects = json!([{"oid": oid(CONTENT), "size": CONTENT.len()}]);
    let body = json!({"operation": "upload", "objects": objects}).to_string();
    let request = Request::new("POST", "/alice/app.git/info/lfs/objects/batch").by("alice");
    let response = site
        .forge
        .send(request.body("application/vnd.git-lfs+json", body));
    response.await.json()["objects"][0].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_object_leaves_the_forks_the_storage_and_the_cache_however_it_is_named() {
    for field in ["lfs_objects", "paths", "commits"] {
        let site = Site::start().await;
        site.push_lfs("other.db", "harmless").await;
        let commit = site.push_lfs("leak.db", CONTENT).await;
        assert!(site.serves("alice/app", CONTENT).await);
        assert!(site.cached_files().contains(&oid(CONTENT)));
        let body = match field {
            "lfs_objects" => json!({field: [oid(CONTENT)]}),
            "paths" => json!({field: ["leak.db"]}),
            _ => json!({field: [commit]}),
        };
        let preview = site.preview(body.clone()).await;
        assert_eq!(
            preview["lfs_objects"],
            json!([{"oid": oid(CONTENT), "size": CONTENT.len()}])
        );
        assert_eq!(preview["refs"], json!(["refs/heads/main"]));
        site.rewind(&commit).await;
        site.fork("bob", "alice/app").await;

        let purge = site.purge(body).await;
        assert_eq!(
            site.reach(&purge, "gone").await["kept_lfs_objects"],
            json!([])
        );
        assert_eq!(
            site.count(&format!("blobs WHERE sha256 = '{}'", oid(CONTENT)))
                .await,
            0
        );
        assert_eq!(
            site.count("blob_tombstones").await + site.count("lfs_owners").await,
            0
        );
        assert!(!site.cached_files().contains(&oid(CONTENT)));
        for repository in ["alice/app", "bob/app"] {
            assert!(
                !site.serves(repository, CONTENT).await
                    && site.serves(repository, "harmless").await
            );
            let refusal = site.upload(repository, CONTENT).await;
            assert!(
                refusal.status == 422 && refusal.message().contains("was purged"),
                "{}",
                refusal.text()
            );
        }
        assert_eq!(announce(&site).await["error"]["code"], 422);
        let refusal = site
            .git_fails(&format!("push --no-verify origin {commit}:refs/heads/main"))
            .await;
        assert!(refusal.contains("(at leak.db)"), "{refusal}");
        call(&site.forge, "alice", &format!("DELETE {purge}/block"), 204).await;
        assert!(site.upload("alice/app", CONTENT).await.status < 300);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_bytes_stay_for_the_parent_and_the_fork_does_not_get_them_back() {
    let site = Site::start().await;
    site.rewind(&site.push_lfs("leak.db", CONTENT).await).await;
    site.fork("bob", "alice/app").await;
    let body = json!({"paths": ["leak.db"]});
    let started = send(&site.forge, "bob", "POST /repos/bob/app/purges", body, 202).await;
    let status = site
        .reach(
            &format!("/repos/bob/app/purges/{}", started.json()["id"]),
            "gone",
        )
        .await;
    assert_eq!(status["kept_lfs_objects"], json!([oid(CONTENT)]));

    let forge = site.forge.frontend().forge();
    let parent = forge
        .repositories
        .find("alice", "app")
        .await
        .unwrap()
        .unwrap();
    let fork = forge
        .repositories
        .find("bob", "app")
        .await
        .unwrap()
        .unwrap();
    let objects = forge
        .lfs
        .find(parent.key, &[oid(CONTENT).parse().unwrap()])
        .await
        .unwrap();
    forge.lfs.catch_up(fork.key).await.unwrap();
    forge.lfs.copy(&parent, &fork, &objects).await.unwrap();
    assert!(site.serves("alice/app", CONTENT).await && !site.serves("bob/app", CONTENT).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn drop_loses_no_object_of_a_push_that_is_under_way() {
    let site = Site::start().await;
    let commit = site.push_lfs("leak.db", CONTENT).await;
    site.rewind(&commit).await;
    // One client has uploaded an object, and another has learnt that it need not.
    site.upload("alice/app", "not pushed yet").await;
    assert!(announce(&site).await.get("actions").is_none());

    site.reach(&site.drop_unreachable().await, "gone").await;
    assert!(
        site.serves("alice/app", "not pushed yet").await
            && !site.serves("alice/app", CONTENT).await
    );
    let push = format!("push --no-verify origin {commit}:refs/heads/main");
    let refusal = site.git_fails(&push).await;
    assert!(
        refusal.contains("push again, so that git-lfs uploads it"),
        "{refusal}"
    );
    site.upload("alice/app", CONTENT).await;
    site.git(&push).await;
}
