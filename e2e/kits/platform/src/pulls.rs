//! A repository with branches, forks and pull requests, used through REST and real git.

use std::path::PathBuf;
use std::time::Duration;

use domain::Repository;
use domain::permissions::AccessLevel;
use serde_json::{Value, json};

use crate::git::git;
use crate::{Response, TestForge, api};

/// The public repository `alice/project`, whose `main` has a `README.md`. alice owns it, bob may
/// write to it, and carol may only read it.
///
/// A branch is named `branch`, or `owner:branch` in the fork of that owner.
pub struct Project {
    /// The forge.
    pub forge: TestForge,
    /// One working copy for the repository and its forks.
    pub work: PathBuf,
}

impl Project {
    /// Creates the accounts and the repository.
    #[boxed::future]
    pub async fn create(forge: TestForge) -> Self {
        forge.user("alice").await;
        let bob = forge.user("bob").await;
        forge.user("carol").await;
        let work = forge.path("work");
        std::fs::create_dir_all(&work).unwrap();
        let project = Self { forge, work };
        let new = json!({ "name": "project", "private": false });
        api::send(&project.forge, "alice", "POST /user/repos", new, 201).await;
        let (repositories, repository) = (
            &project.forge.forge.repositories,
            project.repository().await,
        );
        repositories
            .put_collaborator(&repository, &bob, AccessLevel::Write)
            .await
            .unwrap();
        project.git(&["init", "-q"]).await;
        project.commit_here(&[("README.md", "# Project\n")]).await;
        project.push("main").await;
        project
    }

    /// Returns the repository's row.
    #[boxed::future]
    pub async fn repository(&self) -> Repository {
        let found = self.forge.forge.repositories.find("alice", "project");
        found.await.unwrap().unwrap()
    }

    /// Sends a request such as `PATCH /pulls/1` below the repository's path, and asserts the status.
    #[boxed::future]
    pub async fn send(&self, user: &str, line: &str, body: Value, status: u16) -> Response {
        api::send(&self.forge, user, &in_project(line), body, status).await
    }

    /// Like [`Self::send`], without a body.
    #[boxed::future]
    pub async fn call(&self, user: &str, line: &str, status: u16) -> Response {
        api::call(&self.forge, user, &in_project(line), status).await
    }

    /// Returns the JSON that alice gets at a path below the repository's.
    #[boxed::future]
    pub async fn get(&self, path: &str) -> Value {
        self.call("alice", &format!("GET {path}"), 200).await.json()
    }

    /// Runs git in the working copy and returns its output.
    #[boxed::future]
    pub async fn git(&self, args: &[&str]) -> String {
        git(&self.work, args).await
    }

    /// Returns the git URL of an owner's copy of the repository, with the owner's password.
    pub fn url(&self, owner: &str) -> String {
        self.forge.url(owner, &format!("{owner}/project.git"))
    }

    /// Forks the repository for a user.
    #[boxed::future]
    pub async fn fork(&self, user: &str) {
        self.send(user, "POST /forks", json!({}), 202).await;
    }

    /// Returns the commit of a ref, such as `refs/pull/1/head`, in an owner's repository.
    #[boxed::future]
    pub async fn tip(&self, owner: &str, name: &str) -> Option<String> {
        let listed = self.git(&["ls-remote", &self.url(owner), name]).await;
        listed.split_whitespace().next().map(str::to_owned)
    }

    /// Checks out the server's state of a branch, or alice's `main` if it does not exist.
    #[boxed::future]
    pub async fn checkout(&self, branch: &str) {
        let (owner, name) = split(branch);
        let name = format!("refs/heads/{name}");
        let (owner, name) = match self.tip(owner, &name).await {
            Some(_) => (owner, name.as_str()),
            None => ("alice", "refs/heads/main"),
        };
        self.git(&["fetch", "-q", &self.url(owner), name]).await;
        self.git(&["checkout", "-qf", "--detach", "FETCH_HEAD"])
            .await;
    }

    /// Writes files in the working copy and commits everything. Returns the commit.
    #[boxed::future]
    pub async fn commit_here(&self, files: &[(&str, &str)]) -> String {
        for (path, content) in files {
            let path = self.work.join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, content).unwrap();
        }
        let message = format!("change {}", files.first().map_or("files", |file| file.0));
        self.git(&["add", "-A"]).await;
        self.git(&["commit", "-q", "--allow-empty", "-m", &message])
            .await;
        self.git(&["rev-parse", "HEAD"]).await
    }

    /// Force-pushes the working copy's commit to a branch, as the owner of its repository.
    #[boxed::future]
    pub async fn push(&self, branch: &str) {
        let (owner, name) = split(branch);
        let refspec = format!("+HEAD:refs/heads/{name}");
        self.git(&["push", "-q", &self.url(owner), &refspec]).await;
    }

    /// Commits files on a branch, which starts at `main` if it is new, and pushes. Returns the commit.
    #[boxed::future]
    pub async fn commit(&self, branch: &str, files: &[(&str, &str)]) -> String {
        self.checkout(branch).await;
        let commit = self.commit_here(files).await;
        self.push(branch).await;
        commit
    }

    /// Opens a pull request from a branch into `main`, and returns its number.
    #[boxed::future]
    pub async fn open(&self, user: &str, head: &str) -> u64 {
        let new = json!({ "title": format!("Change {head}"), "head": head, "base": "main" });
        let created = self.send(user, "POST /pulls", new, 201).await;
        created.json()["number"].as_u64().unwrap()
    }

    /// Waits until a pull request has this head and the jobs that follow have run. Returns it.
    #[boxed::future]
    pub async fn wait_for_head(&self, number: u64, commit: &str) -> Value {
        for _ in 0..3000 {
            self.forge.run_jobs().await;
            let path = format!("/pulls/{number}");
            if self.get(&path).await["head"]["sha"] == commit {
                self.forge.run_jobs().await;
                return self.get(&path).await;
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        panic!("the head of #{number} did not become {commit}");
    }
}

fn in_project(line: &str) -> String {
    line.replacen(' ', " /repos/alice/project", 1)
}

fn split(branch: &str) -> (&str, &str) {
    branch.split_once(':').unwrap_or(("alice", branch))
}
