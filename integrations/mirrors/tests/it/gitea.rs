//! Mirrors to and from a real Gitea, whose program the variable `GITEA` names.

use std::path::Path;

use platform_testkit::git::{commit, git};
use platform_testkit::gitea::GiteaServer;
use platform_testkit::{PASSWORD, Request};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::integrations_mirrors::{PULL, World, text};

/// A Gitea with the account alice.
struct Gitea(GiteaServer);

impl Gitea {
    async fn start(program: &Path) -> Self {
        let local = "[migrations]\nALLOW_LOCALNETWORKS = true";
        Self(GiteaServer::start(program, "alice", None, local).await)
    }

    async fn post(&self, path: &str, body: Value) -> Value {
        let request = Request::new("POST", &format!("/api/v1{path}")).by("alice");
        let response = request.json(&body).send(self.0.http).await;
        assert!(response.status < 300, "{path}: {}", response.text());
        response.json()
    }

    fn url(&self, name: &str) -> String {
        let password = PASSWORD.replace(' ', "%20");
        format!("http://alice:{password}@{}/alice/{name}.git", self.0.http)
    }

    /// Returns the settings of a mirror that reaches a repository over HTTP or SSH.
    async fn remote(&self, name: &str, over_ssh: bool) -> Value {
        if !over_ssh {
            return json!({ "remote_address": self.url(name), "wiki": true, "sync_on_commit": true });
        }
        let port = self.0.ssh.port().to_string();
        let mut scan = Command::new("ssh-keyscan");
        let keys = scan
            .args(["-T", "120", "-p", &port, "127.0.0.1"])
            .output()
            .await;
        json!({
            "remote_address": format!("ssh://git@{}/alice/{name}.git", self.0.ssh),
            "host_keys": String::from_utf8(keys.unwrap().stdout).unwrap(),
            "sync_on_commit": true,
        })
    }

    /// Adds the key of an SSH mirror to a repository.
    async fn accept(&self, name: &str, mirror: &Value) {
        let key = &mirror["public_key"];
        if key != "" {
            let body = json!({ "title": text(key)[40..60], "key": key, "read_only": false });
            self.post(&format!("/repos/alice/{name}/keys"), body).await;
        }
    }
}

/// Mirrors `source` to Gitea and from there to `copy`, with files that git-lfs uploads and downloads.
async fn round_trip(gitea: &Gitea, name: &str, over_ssh: bool) {
    let world = World::start().await;
    let (work, source) = (&world.work, world.url("source"));
    gitea
        .post("/user/repos", json!({ "name": name, "private": true }))
        .await;
    git(work, &["lfs", "install", "--local"]).await;
    git(work, &["lfs", "track", "*.bin"]).await;
    let remote = gitea.remote(name, over_ssh).await;
    let push = world.add_push_mirror(remote.clone()).await;
    gitea.accept(name, &world.get(&push).await).await;
    gitea
        .accept(name, &world.set_pull_mirror(remote).await)
        .await;
    world.settle().await;
    for round in 0..2 {
        let content = format!("{name} {round}\n").repeat(500_000);
        commit(work, "large.bin", &content).await;
        git(work, &["push", "-q", "--mirror", &source]).await;
        world.settle().await;
        world.synced(&push).await;
        assert_eq!(
            world.refs(&gitea.url(name)).await,
            world.refs(&source).await
        );
        world
            .api("POST /repos/alice/copy/mirror-sync", json!({}), 200)
            .await;
        // The second round follows a rewritten commit and a deleted tag.
        let warning = world.synced(PULL).await["last_warning"].take();
        assert_eq!(warning == "", round == 0, "{warning}");
        assert!(world.are_same("source", "copy").await);
        let clone = world.forge.path(&round.to_string());
        git(
            work,
            &["clone", "-q", &world.url("copy"), clone.to_str().unwrap()],
        )
        .await;
        git(&clone, &["lfs", "install", "--local"]).await;
        git(&clone, &["lfs", "pull"]).await;
        assert!(std::fs::read_to_string(clone.join("large.bin")).unwrap() == content);
        git(work, &["tag", "-d", ["light", "v1"][round]]).await;
        git(work, &["commit", "-q", "--amend", "-m", "rewritten"]).await;
    }
    if !over_ssh {
        let page = json!({ "title": "Home", "content_base64": "SGVsbG8=" });
        gitea
            .post(&format!("/repos/alice/{name}/wiki/new"), page)
            .await;
        world
            .api("POST /repos/alice/copy/mirror-sync", json!({}), 200)
            .await;
        world.synced(PULL).await;
        let page = world.get("/repos/alice/copy/wiki/page/Home").await;
        assert_eq!(page["content_base64"], "SGVsbG8=");
    }
    // Our model has every field of Gitea's. Its mirror never syncs: it has no interval.
    let body = json!({ "remote_address": gitea.url(name), "interval": "0" });
    let theirs = gitea
        .post(&format!("/repos/alice/{name}/push_mirrors"), body)
        .await;
    let ours = world.get(&push).await;
    for (field, value) in theirs.as_object().unwrap() {
        assert_eq!(
            ours.get(field).map(Value::is_boolean),
            Some(value.is_boolean()),
            "{field}"
        );
    }
}

#[tokio::test]
#[ignore = "needs Gitea: ./dev clients mirrors"]
async fn refs_and_lfs_files_make_a_round_trip_through_gitea() {
    let Some(program) = std::env::var_os("GITEA") else {
        return println!("SKIPPED: GITEA is not set; run ./dev clients mirrors");
    };
    let gitea = Gitea::start(Path::new(&program)).await;
    Box::pin(round_trip(&gitea, "by-http", false)).await;
    Box::pin(round_trip(&gitea, "by-ssh", true)).await;
}
