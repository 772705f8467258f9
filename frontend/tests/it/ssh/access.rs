use storage_node_api::ReadPoint;
use storage_node_api::event::Kind;
use storage_node_api::order::{Answer, Query};

use crate::clone_and_push::create;
use crate::git::{fails, git, sample};
use crate::site;
use crate::ssh::client::{KeyFile, here, stderr, url};

#[tokio::test(flavor = "multi_thread")]
async fn nobody_gets_in_without_a_key_and_no_name_is_told_from_another() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "public", false).await;
    let stranger = KeyFile::new(&forge, "stranger").await;
    let mut said = Vec::new();
    for login in ["git", "alice", "nobody", "root"] {
        let user = format!("{login}@127.0.0.1");
        let output = stranger
            .ssh(&forge, &[&user], &["git-upload-pack 'alice/public.git'"])
            .await;
        assert_eq!(output.status.code(), Some(255));
        said.push(stderr(&output).replace(login, "LOGIN"));
    }
    assert!(
        said[0].contains("Permission denied (publickey)"),
        "{said:?}"
    );
    assert!(said.iter().all(|text| *text == said[0]), "{said:?}");

    let key = KeyFile::new(&forge, "key")
        .await
        .of_account(&forge, &alice)
        .await;
    for (login, gets_in) in [
        ("git", true),
        ("alice", true),
        ("Alice", true),
        ("bob", false),
    ] {
        let user = format!("{login}@127.0.0.1");
        let output = key.ssh(&forge, &[&user], &[]).await;
        let text = stderr(&output);
        assert_eq!(text.contains("Hi alice"), gets_in, "{login}: {text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_private_repository_answers_a_stranger_as_if_it_did_not_exist() {
    let forge = site::start().await;
    let (alice, bob) = (forge.user("alice").await, forge.user("bob").await);
    create(&forge, &alice, "secret", true).await;
    create(&forge, &alice, "public", false).await;
    let key = KeyFile::new(&forge, "key")
        .await
        .of_account(&forge, &bob)
        .await;
    let ssh = key.git(&forge);
    let source = forge.path("source");
    sample(&source).await;
    for service in ["git-upload-pack", "git-receive-pack"] {
        let mut said = Vec::new();
        for name in ["secret", "absent"] {
            let command = format!("{service} '/alice/{name}.git'");
            let output = key.ssh(&forge, &[], &[&command]).await;
            assert_eq!(output.status.code(), Some(1));
            assert!(output.stdout.is_empty());
            said.push(stderr(&output));
        }
        assert_eq!(said, ["devflow: repository not found\n"; 2]);
    }
    let public = url(&forge, "alice/public.git");
    git(here(&forge), &["-c", &ssh, "ls-remote", &public]).await;
    let said = fails(&source, &["-c", &ssh, "push", &public, "main"]).await;
    assert!(
        said.contains("devflow: you have no right to do this"),
        "{said}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_key_ends_at_once_also_on_an_open_connection() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "r", true).await;
    let file = KeyFile::new(&forge, "key").await;
    let owner = domain::keys::KeyOwner::Account(alice.id);
    let key = file.add(&forge, owner, false).await;
    let socket = forge.path("s");
    let socket = socket.to_str().unwrap();
    let mut master = file.command(&forge, &["-M", "-S", socket, "-N"], &[]);
    let master = master.spawn().unwrap();
    while !std::path::Path::new(socket).exists() {
        tokio::time::sleep(std::time::Duration::from_millis(5)).await;
    }
    let command = "git-upload-pack 'alice/r.git'";
    let shared = file.ssh(&forge, &["-S", socket], &[command]).await;
    assert!(!shared.stdout.is_empty(), "{}", stderr(&shared));
    forge.forge.keys.remove(owner, key.id).await.unwrap();
    let shared = file.ssh(&forge, &["-S", socket], &[command]).await;
    assert_eq!(shared.status.code(), Some(1));
    assert!(
        stderr(&shared).contains("no longer valid"),
        "{}",
        stderr(&shared)
    );
    let fresh = file.ssh(&forge, &[], &[command]).await;
    assert!(
        stderr(&fresh).contains("Permission denied"),
        "{}",
        stderr(&fresh)
    );
    drop(master);
}

/// Whoever keeps talking is held to what is so now.
#[tokio::test(flavor = "multi_thread")]
async fn a_removed_key_learns_of_no_new_refs_in_a_conversation_that_goes_on() {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "r", true).await;
    let work = forge.path("work");
    sample(&work).await;
    git(
        &work,
        &["push", "-q", &forge.url("alice", "alice/r.git"), "main"],
    )
    .await;
    let file = KeyFile::new(&forge, "key").await;
    let owner = domain::keys::KeyOwner::Account(alice.id);
    let key = file.add(&forge, owner, false).await;
    let version = ["-o", "SetEnv=GIT_PROTOCOL=version=2"];
    let mut talk = file.command(&forge, &version, &["git-upload-pack 'alice/r.git'"]);
    talk.stdin(std::process::Stdio::piped());
    talk.stdout(std::process::Stdio::piped());
    let mut talk = talk.spawn().unwrap();
    let (mut say, mut hear) = (talk.stdin.take().unwrap(), talk.stdout.take().unwrap());
    // All lines up to the next flush, or to the end.
    let mut answer = async || {
        let mut heard = String::new();
        let mut length = [0; 4];
        while hear.read_exact(&mut length).await.is_ok() && length != *b"0000" {
            let length = std::str::from_utf8(&length).unwrap();
            let length = usize::from_str_radix(length, 16).unwrap();
            let mut line = vec![0; length.saturating_sub(4)];
            hear.read_exact(&mut line).await.unwrap();
            heard.push_str(&String::from_utf8_lossy(&line));
        }
        heard
    };
    assert!(answer().await.contains("version 2"));
    let list = b"0014command=ls-refs\n00010009peel\n0000";
    for _ in 0..2 {
        say.write_all(list).await.unwrap();
        let told = answer().await;
        assert!(told.contains("refs/heads/main"), "{told}");
    }
    forge.forge.keys.remove(owner, key.id).await.unwrap();
    tokio::time::sleep(std::time::Duration::from_millis(1100)).await;
    say.write_all(list).await.unwrap();
    let last = answer().await;
    assert!(!last.contains("refs/heads/main"), "{last}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deploy_key_is_let_into_its_repository_alone() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", true).await;
    let found = forge.forge.repositories.find("alice", "project").await;
    let repository = found.unwrap().unwrap();
    create(&forge, &alice, "public", false).await;
    let source = forge.path("source");
    sample(&source).await;
    let reads = KeyFile::new(&forge, "reads").await;
    let reads = reads
        .of_repository(&forge, &repository, true)
        .await
        .git(&forge);
    let writes = KeyFile::new(&forge, "writes").await;
    let writes = writes
        .of_repository(&forge, &repository, false)
        .await
        .git(&forge);
    let project = url(&forge, "alice/project.git");
    let said = fails(&source, &["-c", &reads, "push", &project, "main"]).await;
    assert!(
        said.contains("devflow: this deploy key may only fetch"),
        "{said}"
    );
    git(&source, &["-c", &writes, "push", "-q", &project, "main"]).await;
    git(
        here(&forge),
        &["-c", &reads, "clone", "-q", &project, "copy"],
    )
    .await;
    for other in ["alice/public.git", "alice/absent.git"] {
        for arguments in [&["ls-remote"][..], &["push", "--mirror"]] {
            let address = url(&forge, other);
            let with = ["-c", &writes];
            let said = fails(&source, &[&with[..], arguments, &[&address]].concat()).await;
            assert!(said.contains("devflow: repository not found"), "{said}");
        }
    }
    // What was pushed with it is said to be by who added it.
    let slot = repository.slot();
    let query = Query::Events {
        slot,
        after: 0,
        limit: 100,
    };
    let answer = forge
        .storage
        .read(slot, ReadPoint::Linearizable, query)
        .await;
    let Ok(Answer::Events(events)) = answer else {
        panic!("{answer:?}");
    };
    let actors = events.events.iter().filter_map(|event| match event.kind {
        Kind::Pushed { actor, .. } => Some(actor.0),
        _ => None,
    });
    assert_eq!(actors.collect::<Vec<_>>(), [alice.id.0.unsigned_abs()]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paused_deploy_key_is_told_why() {
    use domain::automations::Kind;
    use domain::permissions::AccessLevel;
    use platform_testkit::automations::{set_level, take_over};

    let forge = site::start().await;
    create(&forge, &forge.user("alice").await, "project", true).await;
    let found = forge.forge.repositories.find("alice", "project").await;
    let key = KeyFile::new(&forge, "server").await;
    let key = key
        .of_repository(&forge, &found.unwrap().unwrap(), true)
        .await
        .git(&forge);
    forge.user("bob").await;
    set_level(&forge, "alice/project", "bob", AccessLevel::Admin).await;
    take_over(&forge, Kind::DeployKey, "bob").await;
    let project = url(&forge, "alice/project.git");
    let list = ["-c", &key, "ls-remote", &project];
    git(here(&forge), &list).await;
    set_level(&forge, "alice/project", "bob", AccessLevel::None).await;
    let said = fails(here(&forge), &list).await;
    assert!(said.contains("the deploy key is paused because"), "{said}");
}
