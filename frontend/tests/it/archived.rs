//! Archived repositories are read-only over every protocol.

use serde_json::json;

use crate::api_client::{call, send};
use crate::clone_and_push::filled;
use crate::forge::{PASSWORD, TestForge};
use crate::git::{commit, fails, git};
use crate::http::Request;
use crate::lfs::oid;
use crate::pages::{cookie, sign_in};
use crate::ssh::client::{KeyFile, stderr, url};

const PROJECT: &str = "/repos/alice/project";

async fn set_archived(forge: &TestForge, is_archived: bool) {
    let body = json!({"archived": is_archived});
    let edited = send(forge, "alice", &format!("PATCH {PROJECT}"), body, 200).await;
    assert_eq!(edited.json()["archived"], is_archived);
}

#[tokio::test(flavor = "multi_thread")]
async fn pushes_are_refused_until_it_is_unarchived() {
    let forge = filled().await;
    forge.account("boss", true).await;
    let project = forge.forge.repositories.find("alice", "project").await;
    let key = KeyFile::new(&forge, "key").await;
    let key = key
        .of_repository(&forge, &project.unwrap().unwrap(), false)
        .await;
    let (work, ssh) = (forge.path("work"), key.git(&forge));
    set_archived(&forge, true).await;
    commit(&work, "late.txt", "late").await;
    let path = "alice/project.git";
    for remote in [
        forge.url("alice", path),
        forge.url("boss", path),
        url(&forge, path),
    ] {
        let refusal = fails(&work, &["-c", &ssh, "push", &remote, "main"]).await;
        assert!(refusal.contains("archived"), "{refusal}");
        git(&work, &["-c", &ssh, "fetch", &remote, "main"]).await;
    }
    for command in ["git-lfs-authenticate", "git-lfs-transfer"] {
        let refusal = stderr(&key.ssh(&forge, &[], &[command, path, "upload"]).await);
        assert!(refusal.contains("archived"), "{refusal}");
    }
    set_archived(&forge, false).await;
    git(&work, &["push", "origin", "main"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rest_lfs_and_the_editor_refuse_changes() {
    let forge = filled().await;
    set_archived(&forge, true).await;
    for route in [
        "POST contents",
        "POST contents/new",
        "PUT contents/README.md",
        "DELETE contents/README.md",
        "POST branches",
        "DELETE branches/feature/x",
        "POST tags",
        "DELETE tags/v1",
        "POST merges",
        "POST diffpatch",
        "POST merge-upstream",
    ] {
        call(
            &forge,
            "alice",
            &route.replace(' ', &format!(" {PROJECT}/")),
            423,
        )
        .await;
    }
    call(
        &forge,
        "alice",
        &format!("GET {PROJECT}/push_certificates"),
        200,
    )
    .await;
    let objects = json!([{"oid": oid(b"x"), "size": 1}]);
    for (method, path, body) in [
        (
            "POST",
            "objects/batch",
            json!({"operation": "upload", "objects": objects}),
        ),
        ("POST", "locks", json!({"path": "README.md"})),
        ("POST", "locks/1/unlock", json!({})),
    ] {
        let request = Request::new(method, &format!("/alice/project.git/info/lfs/{path}"));
        let request = request.body("application/vnd.git-lfs+json", body.to_string());
        let refusal = forge.send(request.by("alice")).await;
        assert_eq!(refusal.status, 403, "{path}");
        assert!(refusal.message().contains("archived"), "{path}");
    }
    let session = cookie(&sign_in(&forge, "alice", PASSWORD).await);
    let page = async |method, path| {
        forge
            .send(Request::new(method, path).header("Cookie", &session))
            .await
    };
    for method in ["GET", "POST"] {
        let editor = page(method, "/alice/project/edit/branch/main/README.md").await;
        assert_eq!(editor.status, 423);
    }
    let overview = page("GET", "/alice/project").await.text();
    assert!(overview.contains("archived and read-only") && !overview.contains("New file"));
    assert!(page("GET", "/alice").await.text().contains(">archived<"));
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_survive_a_restore_and_do_not_pass_to_forks() {
    let forge = filled().await;
    forge.user("bob").await;
    let settings = json!({"archived": true, "website": "https://example.org/?a=\"b\""});
    let before = send(&forge, "alice", &format!("PATCH {PROJECT}"), settings, 200)
        .await
        .json();
    let page = forge.get("/alice/project").await.text();
    assert!(
        page.contains("href=\"https://example.org/?a=&quot;b&quot;\""),
        "{page}"
    );
    let fork = call(&forge, "bob", &format!("POST {PROJECT}/forks"), 202).await;
    assert_eq!(fork.json()["archived"], false);
    call(&forge, "alice", &format!("DELETE {PROJECT}"), 204).await;
    let restore = format!("POST /deleted/repos/{}/restore", before["id"]);
    call(&forge, "alice", &restore, 200).await;
    let after = call(&forge, "alice", &format!("GET {PROJECT}"), 200)
        .await
        .json();
    for field in ["archived", "archived_at", "website"] {
        assert_eq!(after[field], before[field], "{field}");
    }
}
