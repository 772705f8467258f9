//! A wiki as a git repository, and how it follows its repository.

use domain::permissions::AccessLevel;
use domain::repositories::ContentError;
use platform_testkit::api::{call, listed, send};
use platform_testkit::git::{commit, fails, git, run};
use platform_testkit::{Request, TestForge};
use serde_json::{Value, json};

use crate::frontend_wiki::{WIKI, create, start};

async fn can_fetch(forge: &TestForge, user: &str, path: &str) -> bool {
    let listing = run(forge.scratch.path(), &["ls-remote", &forge.url(user, path)]).await;
    String::from_utf8_lossy(&listing.stdout).contains("HEAD")
}

async fn edit(forge: &TestForge, settings: Value) {
    send(forge, "alice", "PATCH /repos/alice/project", settings, 200).await;
}

#[tokio::test]
async fn a_push_creates_the_wiki_and_each_request_checks_its_unit() {
    let forge = start().await;
    let (work, path) = (forge.path("work"), "alice/project.wiki.git");
    let [alice, bob] = ["alice", "bob"].map(|user| forge.url(user, path));
    let missing = fails(forge.scratch.path(), &["clone", &bob, "none"]).await;
    assert!(missing.contains("not found"), "{missing}");
    git(
        forge.scratch.path(),
        &["init", "-q", "-b", "master", "work"],
    )
    .await;
    commit(&work, "Home.md", "Welcome").await;
    assert!(
        fails(&work, &["push", &bob, "master"])
            .await
            .contains("403")
    );
    git(&work, &["push", "-q", &alice, "master"]).await;
    create(&forge, "From the API", "text").await;
    git(&work, &["pull", "-q", &forge.anonymous_url(path), "master"]).await;
    assert_eq!(
        std::fs::read_to_string(work.join("From-the-API.md")).unwrap(),
        "text"
    );

    assert_eq!(
        listed(&forge, "alice", "/repos/search", "name").await,
        "project"
    );
    assert_eq!(
        call(&forge, "", "GET /repos/alice/project", 200)
            .await
            .json()["empty"],
        true
    );
    call(&forge, "alice", "GET /repos/alice/project.wiki", 404).await;
    send(
        &forge,
        "alice",
        "POST /user/repos",
        json!({"name": "other.WIKI"}),
        422,
    )
    .await;
    fails(
        &work,
        &[
            "push",
            &forge.url("alice", "alice/other.wiki.git"),
            "master",
        ],
    )
    .await;
    let batch = Request::new("POST", &format!("/{path}/info/lfs/objects/batch")).by("alice");
    let body = json!({"operation": "download", "objects": []}).to_string();
    assert_eq!(
        forge
            .send(batch.body("application/vnd.git-lfs+json", body))
            .await
            .status,
        404
    );
    check_access_changes(&forge, path, &bob).await;
}

async fn check_access_changes(forge: &TestForge, path: &str, bob: &str) {
    let work = forge.path("work");
    edit(forge, json!({"private": true})).await;
    assert!(!can_fetch(forge, "bob", path).await);
    call(forge, "bob", &format!("GET {WIKI}/pages"), 404).await;
    let repositories = &forge.forge.repositories;
    let repository = repositories
        .find("alice", "project")
        .await
        .unwrap()
        .unwrap();
    let user = forge.forge.accounts.by_name("bob").await.unwrap().unwrap();
    repositories
        .put_collaborator(&repository, &user, AccessLevel::Write)
        .await
        .unwrap();
    commit(&work, "Bob.md", "Hello").await;
    git(&work, &["push", "-q", bob, "master"]).await;
    commit(&work, "Bob.md", "Again").await;
    edit(forge, json!({"archived": true})).await;
    assert!(
        fails(&work, &["push", bob, "master"])
            .await
            .contains("archived")
    );
    edit(forge, json!({"has_wiki": false})).await;
    assert!(!can_fetch(forge, "alice", path).await);
    edit(forge, json!({"has_wiki": true})).await;
    assert!(can_fetch(forge, "bob", path).await);
}

#[tokio::test]
async fn the_wiki_follows_its_repository_until_that_is_purged() {
    let forge = start().await;
    create(&forge, "Home", "text").await;
    let repositories = &forge.forge.repositories;
    let repository = repositories
        .find("alice", "project")
        .await
        .unwrap()
        .unwrap();
    let (id, wiki) = (repository.key, repository.wiki());
    send(
        &forge,
        "bob",
        "POST /repos/alice/project/forks",
        json!({"name": "fork"}),
        202,
    )
    .await;
    assert_eq!(
        listed(&forge, "", "/repos/bob/fork/wiki/pages", "title").await,
        ""
    );

    edit(&forge, json!({"name": "renamed"})).await;
    let bob = forge.forge.accounts.by_name("bob").await.unwrap().unwrap();
    let renamed = repositories.by_key(id).await.unwrap().unwrap();
    repositories
        .transfer(&renamed, &(&bob).into(), &[])
        .await
        .unwrap();
    for path in [
        "alice/project.wiki.git",
        "alice/renamed.wiki",
        "bob/Renamed.WIKI.git",
    ] {
        assert!(can_fetch(&forge, "bob", path).await, "{path}");
    }
    call(&forge, "bob", "DELETE /repos/bob/renamed", 204).await;
    assert!(!can_fetch(&forge, "bob", "bob/renamed.wiki.git").await);
    // A restore from a backup removes the records that no row names.
    assert_eq!(repositories.remove_unnamed(&[wiki.storage]).await, Ok(0));
    assert_eq!(repositories.by_storage(wiki.storage).await, Ok(None));
    assert!(
        repositories
            .wiki_by_storage(wiki.storage)
            .await
            .unwrap()
            .is_some()
    );
    send(
        &forge,
        "bob",
        &format!("POST /deleted/repos/{id}/restore"),
        json!({}),
        200,
    )
    .await;
    assert_eq!(
        listed(&forge, "", "/repos/bob/renamed/wiki/pages", "title").await,
        "Home"
    );

    call(&forge, "bob", "DELETE /repos/bob/renamed", 204).await;
    call(&forge, "bob", &format!("DELETE /deleted/repos/{id}"), 204).await;
    assert_eq!(repositories.record(&wiki).await, Err(ContentError::Gone));
    assert!(repositories.ensure_wiki(&repository).await.is_err());
    assert_eq!(repositories.record(&wiki).await, Err(ContentError::Gone));
}
