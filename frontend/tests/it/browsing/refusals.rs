//! The checks of a push that need no rule: LFS objects, locks and the names of refs.

use git_id::RefName;
use git_store::{PushOrigin, RefUpdate};
use serde_json::json;

use super::{Project, assert_contains};
use crate::changes::send;
use crate::git::fails;
use crate::http::Request;
use crate::lfs::{cloned, pointer};

impl Project {
    /// Starts a project whose `large.bin` is in LFS.
    async fn with_lfs() -> Self {
        let project = Self::new().await;
        project.git("lfs install --local").await;
        project.git("lfs track *.bin").await;
        project.write("large.bin", "first");
        project.publish("first").await;
        project
    }

    /// Commits a file, and returns the start of the commit's id.
    async fn commit(&self, path: &str, content: &str) -> String {
        self.write(path, content);
        self.git("add -A").await;
        self.git("commit -q -m change").await;
        self.git("rev-parse --short=10 HEAD").await
    }

    /// Pushes without git-lfs's hook, which must fail, and returns the messages.
    async fn refused(&self, arguments: &str) -> String {
        let line = format!("push --no-verify {arguments}");
        fails(&self.work, &Vec::from_iter(line.split(' '))).await
    }

    /// Creates a ref as an import does.
    async fn import_ref(&self, name: &str) {
        let found = self.forge.forge.repositories.find("alice", "project").await;
        let state = self.forge.frontend().state();
        let writer = state.writer_for(
            domain::Viewer::Anonymous,
            found.unwrap().unwrap(),
            PushOrigin::Server,
        );
        let update = RefUpdate {
            name: RefName::new(name).unwrap(),
            old: None,
            new: Some(self.git("rev-parse HEAD").await.parse().unwrap()),
        };
        writer.write(move |_| Ok(update.clone())).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_is_refused_until_its_lfs_objects_are_uploaded() {
    let project = Project::with_lfs().await;
    project.commit("plain.txt", "plain").await;
    let commit = project.commit("large.bin", "second").await;
    project.commit("large.bin", "third").await;
    // The second attempt finds the commits stored, but on no branch.
    for refs in ["main main:refs/tags/v1 main~2:refs/heads/plain", "main"] {
        let messages = project.refused(&format!("origin {refs}")).await;
        assert_contains(&messages, &[&commit, "large.bin", "git lfs push --all"]);
    }
    let refs = project.git("ls-remote origin").await;
    assert!(refs.contains("plain") && !refs.contains("v1"), "{refs}");
    // Neither does the ref of a pull request make them count as checked.
    project.import_ref("refs/pull/9/head").await;
    assert_contains(&project.refused("origin main").await, &[&commit]);
    let branch = json!({"new_branch_name": "copy", "old_ref_name": commit});
    let response = send(&project.forge, "POST", "branches", &branch).await;
    assert_contains(&response.message(), &["large.bin", "was not uploaded"]);
    let new = project.forge.url("alice", "alice/fresh.git");
    assert_contains(
        &project.refused(&format!("{new} main")).await,
        &["was not uploaded"],
    );
    let created = project
        .forge
        .forge
        .repositories
        .find("alice", "fresh")
        .await;
    assert!(created.unwrap().is_none());

    project.git("lfs push --all origin").await;
    project.git("push -q --no-verify origin main").await;

    // A pointer that LFS does not track passes and can then be moved, and another server's objects are not expected.
    project.commit("absent.txt", &pointer(b"absent")).await;
    project.git("push -q --no-verify origin main").await;
    project.git("mv absent.txt absent.bin").await;
    project.commit("a.txt", &pointer(b"other")).await;
    project.git("push -q --no-verify origin main").await;
    project.commit("large.bin", "elsewhere").await;
    let config = "[lfs]\n\turl = https://example.org/lfs\n";
    project.commit(".lfsconfig", config).await;
    project.git("push -q --no-verify origin main").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_to_a_fork_takes_lfs_objects_from_its_parent() {
    let project = Project::with_lfs().await;
    project.forge.user("bob").await;
    let fork = Request::new("POST", "/api/v1/repos/alice/project/forks").by("bob");
    assert_eq!(project.forge.send(fork.json(&json!({}))).await.status, 202);
    project.write("large.bin", "second");
    project.publish("second").await;
    let url = project.forge.url("bob", "bob/project.git");
    project
        .git(&format!("push -q --no-verify {url} main"))
        .await;
    assert_eq!(cloned(&project.forge, &url, "fork").await, b"second");
    let commit = project.commit("large.bin", "third").await;
    assert_contains(&project.refused(&format!("{url} main")).await, &[&commit]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lock_stops_other_users_changes_but_not_their_merges_and_rebases() {
    let project = Project::new().await;
    project.write("docs/art.psd", "first");
    project.publish("first").await;
    project.git("switch -q -c earlier").await;
    project.commit("docs/art.psd", "before the lock").await;
    project.git("push -q origin earlier").await;
    project.git("switch -q main").await;
    project.forge.account("root", true).await;
    let root = project.forge.url("root", "alice/project.git");
    project.git(&format!("remote add root {root}")).await;
    let lock = Request::new("POST", "/alice/project.git/info/lfs/locks").by("root");
    let body = json!({"path": "docs/art.psd"}).to_string();
    let lock = lock.body("application/vnd.git-lfs+json", body);
    assert_eq!(project.forge.send(lock).await.status, 201);

    project.commit("docs/note.txt", "main").await;
    project.git("push -q origin main").await;
    project.git("rebase -q main earlier").await;
    project.git("push -q --force origin earlier").await;

    project.git("switch -q main").await;
    let commit = project.commit("docs/art.psd", "second").await;
    project.commit("docs/note.txt", "later").await;
    for target in ["main", "main:refs/heads/new", "main:refs/tags/v1"] {
        let messages = project.refused(&format!("origin {target}")).await;
        assert_contains(&messages, &["docs/art.psd is locked by root", &commit]);
    }
    project.git("push -q root main").await;

    // The merge differs from its first parent in the locked file, and from both in the directory.
    project.git("switch -q -c topic main~3").await;
    project.commit("docs/own.txt", "topic").await;
    project.git("push -q origin topic").await;
    project.git("merge -q --no-edit main").await;
    project.write("docs/art.psd", "hidden in a merge");
    project.git("branch clean").await;
    project.git("commit -q -a --amend --no-edit").await;
    assert_contains(&project.refused("origin topic").await, &["is locked"]);
    project.git("push -q origin clean:topic").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ambiguous_refs_cannot_be_created_but_existing_ones_stay_usable() {
    let project = Project::new().await;
    let id = project.publish("first").await;
    let mut refspecs = String::from("origin main:refs/for/main main:refs/remotes/origin/main");
    let names = ["HEAD", "refs/heads/main", id.as_str()];
    for name in names {
        refspecs += &format!(" main:refs/heads/{name} main:refs/tags/{name}");
        for (path, body) in [
            ("branches", json!({"new_branch_name": name})),
            ("tags", json!({"tag_name": name, "target": "main"})),
        ] {
            let response = send(&project.forge, "POST", path, &body).await;
            assert_contains(&response.message(), &["is ambiguous"]);
        }
    }
    let messages = project.refused(&refspecs).await;
    let rejected = messages
        .lines()
        .filter(|it| it.contains("[remote rejected]"));
    let ambiguous = rejected.filter(|it| it.contains("is ambiguous"));
    assert_eq!(ambiguous.count(), 6, "{messages}");
    assert_contains(&messages, &["open a pull request", "git clone --mirror"]);
    assert_eq!(
        project.git("ls-remote --refs origin").await.lines().count(),
        1
    );

    project.import_ref("refs/tags/HEAD").await;
    project.commit("a.txt", "a").await;
    project.git("push -q origin +main:refs/tags/HEAD").await;
    project.git("push -q origin :refs/tags/HEAD").await;
    project
        .git("push -q origin main:refs/tags/main main:refs/notes/x")
        .await;
}
