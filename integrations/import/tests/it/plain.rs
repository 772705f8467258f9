//! Imports from a plain git address.

use git_client::SshKey;
use platform_testkit::git::{git, inventory, oversized_branch, sample};
use runtime::Runtime;
use serde_json::json;

use crate::integrations_import::fake::{Fake, TOKEN};
use crate::integrations_import::{World, counts, fields, with};

#[tokio::test]
async fn a_git_address_is_copied_with_its_default_branch() {
    let (world, fake) = (World::start().await, Fake::start().await);
    let source = fake.directory("project.git");
    sample(&source).await;
    git(&source, &["checkout", "-q", "feature/x"]).await;
    let address = fake.url("/project.git");
    let with_token = address.replace("://", &format!("://me:{TOKEN}@"));
    let body = json!({"clone_addr": format!(" {with_token}\n"), "wiki": true});
    let created = world.send("alice", "POST /repos/migrate", body, 201).await;
    assert_eq!(
        fields(
            &created,
            "/full_name /private /default_branch /original_url /empty /mirror"
        ),
        format!("alice/project true feature/x {address} false false")
    );
    assert_eq!(
        counts(&world.get("/imports").await[0]),
        "branches 2, tags 2"
    );
    let url = world.forge.url("alice", "alice/project.git");
    git(
        world.forge.scratch.path(),
        &["clone", "-q", "--mirror", &url, "copy"],
    )
    .await;
    assert_eq!(
        inventory(&world.forge.path("copy")).await,
        inventory(&source).await
    );
}

#[tokio::test]
async fn an_empty_repository_and_a_mirror_are_imported() {
    let (world, fake) = (World::start().await, Fake::start().await);
    git(&fake.directory(""), &["init", "-q", "empty"]).await;
    let body = json!({"clone_addr": fake.url("/empty"), "auth_token": TOKEN, "lfs": true, "convert_ci": true});
    assert_eq!(
        world.send("alice", "POST /repos/migrate", body, 201).await["empty"],
        true
    );

    fake.init("project.git", "a.txt", "a").await;
    let body = json!({"clone_addr": fake.url("/project.git"), "auth_token": TOKEN, "mirror": true,
        "mirror_interval": "1h", "private": false});
    let created = world.send("alice", "POST /repos/migrate", body, 201).await;
    assert_eq!(
        fields(&created, "/mirror /mirror_interval /private"),
        "true 1h0m0s false"
    );
}

#[tokio::test]
async fn a_tree_over_the_limit_on_paths_fails_an_import() {
    let (world, fake) = (World::start().await, Fake::start().await);
    oversized_branch(&fake.init("project.git", "a.txt", "a").await, "huge").await;
    let body = json!({"clone_addr": fake.url("/project.git"), "auth_token": TOKEN});
    let report = world.outcome_of(&world.import(body).await).await;
    assert_eq!(report["state"], "failed", "{report}");
    let text = report.to_string();
    assert!(text.contains("more than 5000000 paths"), "{text}");
}

#[tokio::test]
async fn an_address_that_the_guard_refuses_gets_no_request() {
    let (world, fake) = (World::with("", Vec::new()).await, Fake::start().await);
    for service in ["git", "gitea"] {
        let body = json!({"clone_addr": fake.url("/acme/project"), "service": service});
        let refusal = world.send("alice", "POST /repos/migrate", body, 422).await;
        assert!(
            fields(&refusal, "/message").contains("outbound.allow"),
            "{refusal}"
        );
    }
    assert_eq!(fake.requests("/"), 0);
}

#[tokio::test]
async fn an_ssh_address_needs_a_trusted_host_and_a_key() {
    let world = World::start().await;
    let repository = json!({"name": "source", "auto_init": true, "private": true});
    world.send("bob", "POST /user/repos", repository, 201).await;
    let key = SshKey::generate(&*Runtime::real().random);
    let public = json!({"title": "import", "key": key.public_text().unwrap()});
    world.send("bob", "POST /user/keys", public, 201).await;
    let request = json!({"clone_addr": format!("ssh://git@{}/bob/source.git", world.forge.ssh),
        "auth_ssh_key": key.private_text().unwrap().replace('\n', "\r\n"), "wiki": true, "lfs": true});
    let refusal = async |changes| {
        let body = with(request.clone(), changes);
        fields(
            &world.send("alice", "POST /repos/migrate", body, 422).await,
            "/message",
        )
    };
    let plain =
        refusal(json!({"clone_addr": format!("http://{}/bob/source", world.forge.address)}));
    assert!(plain.await.contains("needs an SSH address"));
    let untrusted = refusal(json!({})).await;
    let is_fingerprint = |word: &&str| word.starts_with("SHA256:");
    let fingerprint = untrusted
        .split([' ', ',', ';'])
        .find(is_fingerprint)
        .unwrap();
    let body = with(request.clone(), json!({"host_keys": fingerprint}));
    let created = world.send("alice", "POST /repos/migrate", body, 201).await;
    assert_eq!(
        fields(&created, "/full_name /private /empty"),
        "alice/source true false"
    );
}
