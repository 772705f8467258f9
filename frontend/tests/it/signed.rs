//! Signed pushes, with real git, ssh-keygen and gpg.

use std::path::Path;
use std::process::Command;

use serde_json::Value;
use storage_node_api::ReadPoint;
use storage_node_api::event::Kind;
use storage_node_api::order::{Answer, Query};

use crate::clone_and_push::{create, filled};
use crate::forge::TestForge;
use crate::git::{commit, fails, git};
use crate::http::Request;
use crate::site;
use crate::ssh::client::{KeyFile, url};

/// What the forge has kept of the pushes to `alice/project`, the newest first.
async fn kept(forge: &TestForge) -> Vec<Value> {
    let path = "/api/v1/repos/alice/project/push_certificates";
    let answer = forge.send(Request::get(path).by("alice")).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    answer.json().as_array().unwrap().clone()
}

/// Pushes `main` with a signature by that key.
async fn push(work: &Path, key: &KeyFile, with: &[&str], to: &str, what: &str) {
    let key = format!("user.signingKey={}", key.0.display());
    let signing = ["-c", "gpg.format=ssh", "-c", &key];
    let push = ["push", "-q", "--signed", to, what];
    git(work, &[&signing[..], with, &push].concat()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signed_push_is_kept_with_whose_signature_it_has() {
    let forge = filled().await;
    let work = forge.path("work");
    let alice = forge.forge.accounts.by_name("alice").await.unwrap();
    let key = KeyFile::new(&forge, "key").await;
    let key = key.of_account(&forge, &alice.unwrap()).await;
    let ssh = url(&forge, "alice/project.git");
    for (at, to) in ["origin", &ssh].into_iter().enumerate() {
        commit(&work, "signed.txt", to).await;
        let with = ["-c", &key.git(&forge)];
        push(&work, &key, &with, to, "main").await;
        let kept = kept(&forge).await;
        assert_eq!(kept.len(), at + 1);
        assert_eq!(
            (&kept[0]["pusher"], &kept[0]["signer"]),
            (&"alice".into(), &"alice".into())
        );
        assert_eq!(kept[0]["confirmed"], true);
        let fingerprint = kept[0]["key_fingerprint"].as_str().unwrap();
        assert!(fingerprint.starts_with("SHA256:"), "{fingerprint}");
        let text = kept[0]["certificate"].as_str().unwrap();
        let head = git(&work, &["rev-parse", "HEAD"]).await;
        assert!(
            text.contains(&format!(" {head} refs/heads/main\n")),
            "{text}"
        );
        assert_eq!(
            git(&work, &["ls-remote", "origin", "main"]).await[..40],
            head
        );
        assert!(
            last_push(&forge)
                .await
                .contains(kept[0]["id"].as_str().unwrap())
        );
    }

    // A key that nobody has here is told by its fingerprint alone.
    let stranger = KeyFile::new(&forge, "stranger").await;
    push(&work, &stranger, &[], "origin", "main:refs/heads/strange").await;
    assert_eq!(kept(&forge).await[0]["signer"], Value::Null);
    // An unsigned push leaves none, and who may not push sees none.
    git(&work, &["push", "-q", "origin", ":strange"]).await;
    assert_eq!(kept(&forge).await.len(), 3);
    forge.user("bob").await;
    let path = "/api/v1/repos/alice/project/push_certificates";
    assert_eq!(forge.send(Request::get(path).by("bob")).await.status, 403);
}

/// The write that the last event of `alice/project` names.
async fn last_push(forge: &TestForge) -> String {
    let found = forge.forge.repositories.find("alice", "project").await;
    let slot = found.unwrap().unwrap().slot();
    let query = Query::Events {
        slot,
        after: 0,
        limit: 100,
    };
    let read = forge.storage.read(slot, ReadPoint::Linearizable, query);
    let Ok(Answer::Events(events)) = read.await else {
        panic!("no events");
    };
    let last = events.events.last().unwrap();
    assert!(matches!(last.kind, Kind::Pushed { .. }));
    last.request.to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signature_by_gpg_is_kept_unchecked() {
    let forge = filled().await;
    let work = forge.path("work");
    let home = tempfile::TempDir::new_in("/tmp").unwrap();
    let home = home.path().to_str().unwrap();
    let gpg = |program: &str, arguments: &[&str]| {
        let mut command = Command::new(program);
        let output = command.args(["--homedir", home]).args(arguments).output();
        let output = output.unwrap();
        assert!(output.status.success(), "{output:?}");
    };
    let make = ["--batch", "-q", "--passphrase", "", "--quick-gen-key"];
    gpg(
        "gpg",
        &[&make[..], &["alice@example.org", "ed25519", "sign"]].concat(),
    );
    // What git starts as gpg takes its home from a script.
    let script = forge.path("gpg");
    std::fs::write(
        &script,
        format!("#!/bin/sh\nexec gpg --homedir {home} \"$@\"\n"),
    )
    .unwrap();
    let mode = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    std::fs::set_permissions(&script, mode).unwrap();
    let program = format!("gpg.program={}", script.display());
    let signing = ["-c", &program, "-c", "user.signingKey=alice@example.org"];
    let push = [
        "push",
        "-q",
        "--signed",
        "-o",
        "a=b",
        "origin",
        "main:refs/heads/gpg",
    ];
    git(&work, &[&signing[..], &push].concat()).await;
    gpg("gpgconf", &["--kill", "all"]);
    let kept = kept(&forge).await;
    assert_eq!(
        (&kept[0]["signer"], &kept[0]["key_fingerprint"]),
        (&Value::Null, &Value::Null)
    );
    let text = kept[0]["certificate"].as_str().unwrap();
    assert!(
        text.contains("\npush-option a=b\n") && text.contains("BEGIN PGP"),
        "{text}"
    );
}

/// A push by hand that deletes a branch, with that certificate.
fn deletion(head: &str, signature: &str, tip: &str) -> Vec<u8> {
    let mut body = Vec::new();
    let null = "0".repeat(40);
    let text = format!(
        "certificate version 0.1\n{head}\n{tip} {null} refs/heads/feature/x\n{signature}push-cert-end\n"
    );
    let first = "push-cert\0report-status";
    for line in std::iter::once(first).chain(text.split_inclusive('\n')) {
        body.extend(format!("{:04x}{line}", line.len() + 4).into_bytes());
    }
    body.extend(b"0000");
    body
}

#[tokio::test(flavor = "multi_thread")]
async fn certificates_that_prove_nothing_are_refused() {
    let forge = filled().await;
    let work = forge.path("work");
    let tip = git(&work, &["rev-parse", "feature/x"]).await;
    let offered = async |name: &str, user: &str| {
        let path = format!("/alice/{name}/info/refs?service=git-receive-pack");
        let said = forge.send(Request::get(&path).by(user)).await.text();
        let nonce = said.split("push-cert=").nth(1).unwrap();
        nonce.split(' ').next().unwrap().to_owned()
    };
    let nonce = offered("project", "alice").await;
    let alice = forge.forge.accounts.by_name("alice").await.unwrap();
    create(&forge, &alice.unwrap(), "other", false).await;
    let other = offered("other", "alice").await;
    let wrong = "-----BEGIN SSH SIGNATURE-----\nAAAA\n-----END SSH SIGNATURE-----\n";
    let long = format!("pusher {}\nnonce {nonce}\n", "x".repeat(40_000));
    for (head, signature, expected) in [
        ("nonce 1-2\n".to_owned(), wrong, "not for this push"),
        (String::new(), wrong, "not for this push"),
        (format!("nonce {other}\n"), wrong, "not for this push"),
        (format!("nonce {nonce}\n"), "", "has no signature"),
        (
            format!("nonce {nonce}\n"),
            wrong,
            "the signature is damaged",
        ),
        (long, wrong, "at most 32768 bytes"),
    ] {
        let body = deletion(&head, signature, &tip);
        let request = Request::new("POST", "/alice/project/git-receive-pack").by("alice");
        let request = request.body("application/x-git-receive-pack-request", body);
        let answer = forge.send(request).await;
        assert!(
            answer.text().contains(expected),
            "{expected}: {}",
            answer.text()
        );
    }
    assert!(kept(&forge).await.is_empty());
    let refs = git(&work, &["ls-remote", "origin", "feature/x"]).await;
    assert!(refs.starts_with(&tip));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_makes_a_repository_of_its_own_hash_function() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    let key = KeyFile::new(&forge, "key").await;
    let with = key.of_account(&forge, &alice).await.git(&forge);
    for format in ["sha1", "sha256"] {
        let work = forge.path(format);
        std::fs::create_dir(&work).unwrap();
        git(&work, &["init", "-q", &format!("--object-format={format}")]).await;
        commit(&work, "a.txt", format).await;
        let head = git(&work, &["rev-parse", "HEAD"]).await;
        for (way, address) in [
            (
                "http",
                forge.url("alice", &format!("alice/http-{format}.git")),
            ),
            ("ssh", url(&forge, &format!("alice/ssh-{format}.git"))),
        ] {
            git(&work, &["-c", &with, "push", "-q", &address, "main"]).await;
            let copy = forge.path(&format!("{way}-{format}"));
            let clone = ["-c", &with, "clone", "-q", &address, copy.to_str().unwrap()];
            git(&work, &clone).await;
            assert_eq!(git(&copy, &["rev-parse", "HEAD"]).await, head);
        }
    }
    // One that exists has its own already.
    let sha1 = forge.url("alice", "alice/http-sha1.git");
    let said = fails(&forge.path("sha256"), &["push", &sha1, "main"]).await;
    assert!(
        said.contains("does not support this repository's hash algorithm"),
        "{said}"
    );
}
