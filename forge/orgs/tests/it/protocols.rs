//! Teams' access through git over HTTP and SSH, and through LFS.

use std::process::Command;

use domain::keys::{KeyOwner, NewKey};
use platform_testkit::git::{commit, fails, git};
use platform_testkit::{Request, Response};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::frontend_orgs::harness::Harness;

/// The SHA-256 of `{}`.
const OID: &str = "44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a";

pub(crate) async fn upload(h: &Harness, user: &str, repository: &str) -> u16 {
    let request = Request::new(
        "PUT",
        &format!("/{repository}.git/info/lfs/objects/{OID}/2"),
    );
    let request = request.by(user).body("application/octet-stream", "{}");
    h.forge.send(request).await.status
}

pub(crate) async fn download(h: &Harness, user: &str, repository: &str) -> u16 {
    let request = Request::get(&format!("/{repository}.git/info/lfs/objects/{OID}"));
    h.forge.send(request.by(user)).await.status
}

/// Gives bob an SSH key, and returns the setting with which git uses it.
pub(crate) async fn ssh_setting(h: &Harness) -> String {
    let key = h.forge.path("key");
    let mut keygen = Command::new("ssh-keygen");
    keygen
        .args(["-q", "-N", "", "-t", "ed25519", "-f"])
        .arg(&key);
    assert!(keygen.status().unwrap().success());
    let text = std::fs::read_to_string(key.with_extension("pub")).unwrap();
    let new = NewKey {
        title: "laptop",
        text: &text,
        read_only: false,
    };
    h.forge
        .forge
        .keys
        .add(KeyOwner::Account(h.bob.id), new)
        .await
        .unwrap();
    format!(
        "core.sshCommand=ssh -F /dev/null -i {} -o UserKnownHostsFile={} -o BatchMode=yes \
         -o StrictHostKeyChecking=accept-new -o IdentitiesOnly=yes -o IdentityAgent=none",
        key.display(),
        h.forge.path("known_hosts").display()
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_team_gives_and_ends_access_on_every_protocol_and_frontend() {
    let h = Harness::with_acme().await;
    let team = h
        .team(json!({ "name": "devs", "includes_all_repositories": true }))
        .await;
    h.call("alice", &format!("PUT {team}/members/bob"), 204)
        .await;
    let (second, ssh) = (h.forge.add_frontend("second").await, ssh_setting(&h).await);
    let token = h.forge.token(&h.bob, &["write:repository"]).await;
    let urls = [
        h.forge.url("bob", "acme/app.git"),
        format!("http://bob:{token}@{}/acme/app.git", second.http),
        format!("ssh://git@{}/acme/app.git", h.forge.ssh),
    ];
    git(&h.forge.path(""), &["clone", "-q", &urls[0], "work"]).await;
    let work = h.forge.path("work");
    for url in &urls {
        git(&work, &["-c", &ssh, "ls-remote", url]).await;
        let refusal = fails(&work, &["-c", &ssh, "push", url, "main:other"]).await;
        assert!(refusal.contains("no right"), "{refusal}");
    }
    assert_eq!(upload(&h, "bob", "acme/app").await, 403);

    h.send(
        "alice",
        &format!("PATCH {team}"),
        json!({ "permission": "write" }),
        200,
    )
    .await;
    for (number, url) in urls.iter().enumerate() {
        commit(&work, "file", &number.to_string()).await;
        git(&work, &["-c", &ssh, "push", "-q", url, "main"]).await;
    }
    assert_eq!(upload(&h, "bob", "acme/app").await, 200);
    assert_eq!(download(&h, "bob", "acme/app").await, 200);
    assert_eq!(download(&h, "carol", "acme/app").await, 404);

    let new = |url: &str, number: usize| url.replace("app.git", &format!("new{number}.git"));
    let refusal = fails(&work, &["push", &new(&urls[0], 0), "main"]).await;
    assert!(refusal.contains("not found"), "{refusal}");
    h.send(
        "alice",
        &format!("PATCH {team}"),
        json!({ "can_create_org_repo": true }),
        200,
    )
    .await;
    for (number, url) in urls.iter().enumerate() {
        git(
            &work,
            &["-c", &ssh, "push", "-q", &new(url, number), "main"],
        )
        .await;
        assert_eq!(h.level(&format!("acme/new{number}"), "bob").await, "admin");
    }
    assert_eq!(
        h.actors("repository.create").await,
        ["alice", "bob", "bob", "bob"]
    );

    h.call("alice", "DELETE /orgs/acme/members/bob", 204).await;
    for url in urls.iter().cloned().chain([new(&urls[1], 1)]) {
        fails(&work, &["-c", &ssh, "ls-remote", &url]).await;
        fails(&work, &["-c", &ssh, "push", &url, "main:other"]).await;
    }
    assert_eq!(download(&h, "bob", "acme/app").await, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_that_outlasts_its_permission_changes_nothing() {
    let h = Harness::with_acme().await;
    let collaborator = "/repos/acme/app/collaborators/bob";
    h.call("alice", &format!("PUT {collaborator}"), 204).await;
    let branch = json!({ "new_branch_name": "kept" });
    let branch = h
        .send("bob", "POST /repos/acme/app/branches", branch, 201)
        .await
        .json();
    let tip = branch["commit"]["id"].as_str().unwrap();
    let command = format!("{tip} {} refs/heads/kept\0report-status", "0".repeat(40));
    let body = format!("{:04x}{command}0000", command.len() + 4);
    let push = Request::new("POST", "/acme/app.git/git-receive-pack")
        .by("bob")
        .header("Expect", "100-continue")
        .body("application/x-git-receive-pack-request", body.clone());
    let mut stream = TcpStream::connect(h.forge.address).await.unwrap();
    stream
        .write_all(format!("{}\r\n", push.head()).as_bytes())
        .await
        .unwrap();
    // The server asks for the body once it has authorised the push.
    let mut interim = [0; "HTTP/1.1 100 Continue\r\n\r\n".len()];
    stream.read_exact(&mut interim).await.unwrap();
    assert!(interim.starts_with(b"HTTP/1.1 100"));
    h.call("alice", &format!("DELETE {collaborator}"), 204)
        .await;
    stream.write_all(body.as_bytes()).await.unwrap();
    let mut response = Vec::new();
    stream.read_to_end(&mut response).await.unwrap();
    let report = Response::parse(&response).text();
    assert!(report.contains("ng refs/heads/kept"), "{report}");
    h.call("alice", "GET /repos/acme/app/branches/kept", 200)
        .await;
}
