//! Tests of the client against `git http-backend`, OpenSSH and a forge, all on the loopback interface.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod backend;
mod fetch;
mod lfs;
mod push;
mod ssh;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use domain::Repository;
use git_client::{ClientError, FetchOptions, Fetched, GitClient, Pushed, Remote};
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::git::{git, inventory, sample};
use platform_testkit::{PASSWORD, TestForge, api};
use serde_json::json;

use crate::backend::Backend;

/// A forge with the account alice, a client of it, and git serving the scratch directory.
struct World {
    forge: TestForge,
    client: GitClient,
    backend: Backend,
    /// A working copy with some history, which the backend serves as `work/.git`.
    work: PathBuf,
}

fn http_client(allow: &str) -> HttpClient {
    let config = OutboundConfig {
        allow: allow.parse().unwrap(),
        ..OutboundConfig::default()
    };
    HttpClient::new(&config).unwrap()
}

impl World {
    async fn start() -> Self {
        let shared = Arc::new(std::sync::OnceLock::new());
        let slot = Arc::clone(&shared);
        let builder = TestForge::builder().modules(move |state| {
            slot.get_or_init(|| Arc::clone(state));
            Vec::new()
        });
        let forge = builder.start().await;
        forge.user("alice").await;
        let state = shared.get().unwrap();
        let client = GitClient {
            store: Arc::clone(&state.git),
            forge: state.forge.clone(),
            http: http_client("127.0.0.1/32"),
            max_lfs_object_bytes: 4 << 20,
        };
        let work = forge.path("work");
        sample(&work).await;
        Self {
            backend: Backend::start(forge.scratch.path()).await,
            forge,
            client,
            work,
        }
    }

    /// Creates a private, empty repository of alice's.
    async fn repository(&self, name: &str) -> Repository {
        self.repository_with_hash(name, "sha1").await
    }

    async fn repository_with_hash(&self, name: &str, hash: &str) -> Repository {
        let body = json!({ "name": name, "private": true, "object_format_name": hash });
        api::send(&self.forge, "alice", "POST /user/repos", body, 201).await;
        let repositories = &self.forge.forge.repositories;
        repositories.find("alice", name).await.unwrap().unwrap()
    }

    /// Returns one of alice's repositories as a remote.
    fn own_remote(&self, name: &str) -> Remote {
        let remote = Remote::parse(&self.forge.anonymous_url(&format!("alice/{name}.git")));
        remote.unwrap().with_password("alice", PASSWORD)
    }

    /// Pushes all refs of the working copy to one of alice's repositories, with git.
    async fn upload(&self, name: &str) {
        let url = self.forge.url("alice", &format!("alice/{name}.git"));
        git(&self.work, &["push", "-q", "--mirror", &url]).await;
    }

    /// Fetches and prunes branches and tags.
    async fn fetch(&self, remote: &Remote, into: &Repository) -> Result<Fetched, ClientError> {
        let options = FetchOptions {
            prune: true,
            ..FetchOptions::default()
        };
        self.client.fetch(remote, into, &options).await
    }

    /// Pushes branches and tags, whatever that overwrites.
    async fn push(
        &self,
        remote: &Remote,
        from: &Repository,
        lfs: bool,
    ) -> Result<Pushed, ClientError> {
        let plan = self.client.plan_push(remote, from).await?;
        self.client.push(remote, from, plan, lfs).await
    }

    /// Clones a repository with git, checks it, and returns its directory.
    async fn download(&self, repository: &Repository) -> PathBuf {
        let copy = self.forge.path("copy.git");
        drop(std::fs::remove_dir_all(&copy));
        let url = self.forge.url("alice", &repository.full_name());
        let clone = ["clone", "-q", "--mirror", &url, "copy.git"];
        git(self.forge.scratch.path(), &clone).await;
        git(&copy, &["fsck", "--strict"]).await;
        copy
    }

    /// Asserts that a repository has the branches, tags and objects of a directory.
    async fn assert_same(&self, repository: &Repository, directory: &Path) {
        let copy = self.download(repository).await;
        assert_eq!(inventory(&copy).await, inventory(directory).await);
    }

    /// Creates an empty bare repository that the backend serves.
    async fn bare(&self, name: &str) -> PathBuf {
        git(self.forge.scratch.path(), &["init", "-q", "--bare", name]).await;
        self.forge.path(name)
    }
}

/// Returns text that does not compress well.
fn noise(seed: u64, bytes: usize) -> String {
    let random = runtime::SeededRandom::new(seed);
    let words = (0..bytes / 16).map(|_| format!("{:016x}", runtime::Random::u64(&random)));
    words.collect()
}
