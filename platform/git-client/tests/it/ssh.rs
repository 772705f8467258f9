//! Fetching and pushing over SSH.

use std::os::fd::OwnedFd;
use std::path::Path;

use git_client::{ClientError, Remote, SshKey};
use platform_testkit::api;
use platform_testkit::git::{commit, inventory};
use runtime::SeededRandom;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::process::Command;
use tokio::task::JoinSet;

use crate::{World, noise};

const SSHD: &str = "/usr/sbin/sshd";

fn key(seed: u64) -> SshKey {
    SshKey::generate(&SeededRandom::new(seed))
}

#[tokio::test]
async fn a_forge_is_trusted_by_any_of_its_host_keys_and_by_no_other() {
    let world = World::start().await;
    let (client, host_keys) = (&world.client, &world.forge.host_keys);
    let body = json!({ "title": "client", "key": key(1).public_text().unwrap() });
    api::send(&world.forge, "alice", "POST /user/keys", body, 201).await;
    let remote = |name: &str, trusted: &str| {
        let remote = Remote::parse(&format!("ssh://git@{}/alice/{name}.git", world.forge.ssh));
        let remote = remote.unwrap().with_key(key(1));
        remote.with_host_keys(trusted.parse().unwrap())
    };
    world.repository("source").await;
    world.commit_large_file("content").await;
    commit(&world.work, "large.txt", &noise(1, 6 << 20)).await;
    world.upload("source").await;

    for trusted in [String::new(), key(2).public_text().unwrap()] {
        let error = client.list_refs(&remote("source", &trusted)).await;
        assert!(matches!(&error, Err(ClientError::UntrustedHostKey(it)) if host_keys.contains(it)));
    }
    let unknown = remote("source", &host_keys[0]).with_key(key(2));
    let error = client.list_refs(&unknown).await.unwrap_err();
    assert!(matches!(error, ClientError::Unauthorized(_)), "{error}");
    let error = client.list_refs(&remote("absent", &host_keys[0])).await;
    assert!(matches!(error, Err(ClientError::Remote(_))), "{error:?}");

    let (source, copy) = (
        remote("source", &host_keys[0]),
        world.repository("copy").await,
    );
    world.fetch(&source, &copy).await.unwrap();
    client.fetch_lfs(&source, &copy, None).await.unwrap();
    let target = world.repository("target").await;
    let other_key = remote("target", &host_keys[1]);
    world.push(&other_key, &copy, true).await.unwrap();
    world.assert_same(&target, &world.work).await;
    assert_eq!(world.large_file(&target).await, "content");
}

/// Runs OpenSSH's server for each connection to a port, with an RSA host key. Returns the start of
/// its URLs and that key.
async fn start_sshd(directory: &Path, tasks: &mut JoinSet<()>) -> (String, String) {
    let (host_key, authorized) = (directory.join("host"), directory.join("authorized"));
    let mut generate = Command::new("ssh-keygen");
    generate
        .args(["-q", "-t", "rsa", "-N", "", "-f"])
        .arg(&host_key);
    assert!(generate.status().await.unwrap().success());
    std::fs::write(&authorized, key(1).public_text().unwrap()).unwrap();
    let config = directory.join("sshd_config");
    let (host, authorized) = (host_key.display(), authorized.display());
    let text = format!("HostKey {host}\nAuthorizedKeysFile {authorized}\nStrictModes no\n");
    std::fs::write(&config, text).unwrap();
    // As root, sshd needs this directory.
    drop(std::fs::create_dir("/run/sshd"));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tasks.spawn(async move {
        let mut children = Vec::new();
        while let Ok((stream, _)) = listener.accept().await {
            let stream = stream.into_std().unwrap();
            stream.set_nonblocking(false).unwrap();
            let mut sshd = Command::new(SSHD);
            sshd.arg("-if").arg(&config).kill_on_drop(true);
            sshd.stdin(OwnedFd::from(stream.try_clone().unwrap()));
            children.push(sshd.stdout(OwnedFd::from(stream)).spawn().unwrap());
        }
    });
    let user = Command::new("id").arg("-un").output().await.unwrap().stdout;
    let user = String::from_utf8(user).unwrap();
    let public = std::fs::read_to_string(host_key.with_extension("pub")).unwrap();
    (format!("ssh://{}@{address}", user.trim()), public)
}

#[tokio::test]
#[ignore = "needs OpenSSH's server: ./dev clients mirrors"]
async fn openssh_and_git_serve_a_path_that_needs_quoting() {
    if !Path::new(SSHD).exists() {
        return println!("SKIPPED: {SSHD} is not installed");
    }
    let (world, mut tasks) = (World::start().await, JoinSet::new());
    let scratch = world.forge.scratch.path();
    let (start, host_key) = start_sshd(scratch, &mut tasks).await;
    let remote = |name: &str| {
        let remote = Remote::parse(&format!("{start}{}/{name}", scratch.display()));
        let remote = remote.unwrap().with_key(key(1));
        remote.with_host_keys(host_key.parse().unwrap())
    };
    let copy = world.repository("copy").await;
    let (target, pushed_to) = (
        world.bare("it's $HOME!.git").await,
        remote("it's%20$HOME!.git"),
    );
    for round in 0..2 {
        commit(&world.work, "large.txt", &noise(round, 6 << 20)).await;
        world.fetch(&remote("work"), &copy).await.unwrap();
        world.push(&pushed_to, &copy, true).await.unwrap();
        assert_eq!(inventory(&target).await, inventory(&world.work).await);
    }
    let error = world.client.list_refs(&remote("absent")).await.unwrap_err();
    assert!(
        error
            .to_string()
            .contains("does not appear to be a git repository"),
        "{error}"
    );
}
