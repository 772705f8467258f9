//! Checks that modules register for pushes and server-side commits.

use std::sync::Arc;

use async_trait::async_trait;
use frontend::Module;
use frontend_code::CodeModule;
use frontend_home::HomeModule;
use git_store::{CheckError, IncomingPush, PushCheck, Verdict};
use serde_json::json;

use crate::forge::TestForge;
use crate::git::{commit, fails, git, sample};
use crate::http::Request;

/// Rejects a new tip that has a file `secret`, and fails on the push option `fail`.
#[derive(Debug)]
struct NoSecrets;

#[async_trait]
impl PushCheck for NoSecrets {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        if push.options == ["fail"] {
            return Err("the scanner is down".into());
        }
        let objects = push.objects().await?;
        let (actor, repository) = (&push.actor.user().unwrap().name, &push.repository.name);
        let mut verdicts = Vec::new();
        for update in push.updates {
            let tree = objects.commit(&update.new)?.unwrap().tree;
            verdicts.push(match objects.entry_at_path(&tree, b"secret")? {
                Some(_) => Verdict::Deny(format!("{actor} may not push\na secret to {repository}")),
                None => Verdict::Allow,
            });
        }
        Ok(verdicts)
    }
}

impl Module for NoSecrets {
    fn push_checks(&self) -> Vec<Arc<dyn PushCheck>> {
        vec![Arc::new(Self)]
    }
}

/// Starts a forge and a working copy whose branch `bad` has a secret and whose `main` has none.
async fn start() -> (TestForge, std::path::PathBuf, String) {
    let builder = TestForge::builder().modules(|_| {
        vec![
            Box::new(CodeModule),
            Box::new(HomeModule),
            Box::new(NoSecrets),
        ]
    });
    let forge = builder.start().await;
    forge.user("alice").await;
    let work = forge.path("work");
    sample(&work).await;
    git(&work, &["checkout", "-q", "-b", "bad"]).await;
    commit(&work, "secret", "hunter2").await;
    let url = forge.url("alice", "alice/project.git");
    (forge, work, url)
}

/// Like [`start`], with the repository already created.
async fn start_with_project() -> (TestForge, std::path::PathBuf, String) {
    let (forge, work, url) = start().await;
    let alice = forge.forge.accounts.by_name("alice").await.unwrap();
    crate::clone_and_push::create(&forge, &alice.unwrap(), "project", true).await;
    (forge, work, url)
}

#[tokio::test]
async fn a_first_push_that_the_checks_refuse_creates_no_repository() {
    let (forge, work, url) = start().await;
    for (arguments, reason) in [
        (&["bad"][..], "may not push a secret to project"),
        (&["--atomic", "bad", "main"], "may not push a secret"),
        (&["-o", "fail", "main"], "not stored"),
    ] {
        let stderr = fails(&work, &[&["push", &url], arguments].concat()).await;
        assert!(stderr.contains(reason), "{stderr}");
        let found = forge.forge.repositories.find("alice", "project").await;
        assert_eq!(found.unwrap(), None, "{arguments:?}");
    }
}

#[tokio::test]
async fn a_check_reads_quarantined_objects_and_rejects_single_refs() {
    let (_forge, work, url) = start().await;
    let stderr = fails(&work, &["push", &url, "bad", "main"]).await;
    let reason = "bad -> bad (alice may not push a secret to project)";
    assert!(stderr.contains(reason), "{stderr}");
    let main = git(&work, &["rev-parse", "main"]).await;
    let refs = git(&work, &["ls-remote", "--heads", &url]).await;
    assert_eq!(refs, format!("{main}\trefs/heads/main"));
}

#[tokio::test]
async fn one_rejection_fails_an_atomic_push() {
    let (_forge, work, url) = start_with_project().await;
    let stderr = fails(&work, &["push", "--atomic", &url, "bad", "main"]).await;
    assert!(stderr.contains("may not push a secret"), "{stderr}");
    assert_eq!(git(&work, &["ls-remote", "--heads", &url]).await, "");
}

#[tokio::test]
async fn a_check_that_fails_lets_nothing_in() {
    let (_forge, work, url) = start_with_project().await;
    fails(&work, &["push", "-o", "fail", &url, "main"]).await;
    assert_eq!(git(&work, &["ls-remote", "--heads", &url]).await, "");
}

#[tokio::test]
async fn server_side_commits_pass_the_same_checks() {
    let (forge, work, url) = start().await;
    git(&work, &["push", &url, "main"]).await;
    let create = |name: &str| {
        let path = format!("/api/v1/repos/alice/project/contents/{name}");
        let request = Request::new("POST", &path).by("alice");
        forge.send(request.json(&json!({ "content": "eA==" })))
    };
    let rejected = create("secret").await;
    assert_eq!(rejected.status, 403);
    assert_eq!(rejected.message(), "alice may not push a secret to project");
    assert_eq!(create("harmless").await.status, 201);
}
