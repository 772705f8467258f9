//! The pages for creating, forking, configuring and restoring repositories.

use platform_testkit::Browser;
use serde_json::json;

use crate::api_client::{call, listed, send};
use crate::forge::TestForge;
use crate::site;
use crate::ssh::client::KeyFile;

const CREATE: &str = "/repo/create";
const SETTINGS: &str = "/alice/project/settings";

#[tokio::test]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn repositories_are_created_generated_and_forked() {
    let forge = site::start().await;
    forge.user("alice").await;
    forge.user("bob").await;
    let (alice, bob) = (
        Browser::sign_in(&forge, "alice").await,
        Browser::sign_in(&forge, "bob").await,
    );
    assert_eq!(forge.get(CREATE).await.status, 303);
    assert_eq!(
        alice
            .post_without_token(CREATE, &[("name", "x")])
            .await
            .status,
        403
    );
    assert_eq!(
        alice
            .submit(CREATE, CREATE, &[("name", "x"), ("owner", "bob")])
            .await
            .status,
        403
    );
    let refused = alice
        .submit(
            CREATE,
            CREATE,
            &[("name", "a b"), ("description", "<kept>")],
        )
        .await;
    assert!(refused.status == 422 && refused.text().contains("&lt;kept&gt;"));
    let fields = [
        ("name", " project "),
        ("visibility", "public"),
        ("readme", "true"),
        ("license", "ISC"),
        ("gitignores", "Go"),
    ];
    let page = alice
        .follow(&alice.submit(CREATE, CREATE, &fields).await)
        .await;
    assert!(
        ["README.md", "LICENSE", ".gitignore"]
            .iter()
            .all(|file| page.contains(file))
    );
    alice
        .follow(
            &alice
                .submit(SETTINGS, SETTINGS, &[("template", "true")])
                .await,
        )
        .await;

    let from_template = "/repo/create?template=alice/project";
    assert!(bob.page("/alice/project").await.contains(from_template));
    assert_eq!(
        bob.submit(
            from_template,
            CREATE,
            &[("name", "app"), ("readme", "true")]
        )
        .await
        .status,
        422
    );
    assert!(
        bob.follow(&bob.submit(from_template, CREATE, &[("name", "app")]).await)
            .await
            .contains("LICENSE")
    );
    call(&forge, "alice", "GET /repos/bob/app", 404).await;
    let fork = "/alice/project/fork";
    assert_eq!(bob.submit(fork, fork, &[("name", "app")]).await.status, 409);
    assert_eq!(
        bob.submit(fork, fork, &[]).await.header("location"),
        Some("/bob/project")
    );
    assert!(
        alice
            .page("/alice/project/forks")
            .await
            .contains("bob/project")
    );
    assert_eq!(bob.get(SETTINGS).await.status, 403);
    assert_eq!(
        bob.post(
            &format!("{SETTINGS}/delete"),
            &[("confirm", "alice/project")]
        )
        .await
        .status,
        403
    );
}

#[tokio::test]
async fn settings_are_changed_and_a_deleted_repository_is_restored() {
    let forge = site::start().await;
    forge.user("alice").await;
    forge.user("bob").await;
    let new = json!({"name": "project", "auto_init": true});
    let id = send(&forge, "alice", "POST /user/repos", new, 201)
        .await
        .json()["id"]
        .to_string();
    let alice = Browser::sign_in(&forge, "alice").await;
    let save = async |form: &str, fields: &[(&str, &str)]| {
        alice
            .submit(SETTINGS, &format!("{SETTINGS}{form}"), fields)
            .await
    };
    let refused = save("", &[("description", "New"), ("topics", "ok not_ok")]).await;
    assert!(refused.status == 422 && refused.text().contains("ok not_ok"));
    assert!(
        save("/default-branch", &[("default_branch", "none")])
            .await
            .text()
            .contains("does not exist")
    );
    assert_eq!(save("/delete", &[("confirm", "project")]).await.status, 422);
    for (form, fields) in [
        (
            "",
            &[("website", "https://example.org"), ("topics", "Rust, web")][..],
        ),
        ("/features", &[("units", "wiki")]),
        ("/visibility", &[("visibility", "internal")]),
        ("/archive", &[]),
    ] {
        assert!(
            alice
                .follow(&save(form, fields).await)
                .await
                .contains("were saved"),
            "{form}"
        );
    }
    let saved = call(&forge, "alice", "GET /repos/alice/project", 200)
        .await
        .json();
    let expected = json!({"description": "", "website": "https://example.org", "topics": ["rust", "web"],
        "has_wiki": true, "has_releases": false, "visibility": "internal", "archived": true});
    for (field, value) in expected.as_object().unwrap() {
        assert_eq!(&saved[field], value, "{field}");
    }
    check_deploy_keys(&forge, &alice).await;
    check_restoring(&forge, &alice, &id).await;
}

async fn check_deploy_keys(forge: &TestForge, alice: &Browser) {
    let (keys, key) = (
        format!("{SETTINGS}/keys"),
        KeyFile::new(forge, "server").await.public(),
    );
    assert_eq!(
        alice
            .submit(&keys, &keys, &[("key", "nonsense")])
            .await
            .status,
        422
    );
    assert!(
        alice
            .follow(&alice.submit(&keys, &keys, &[("key", &key)]).await)
            .await
            .contains("SHA256:")
    );
    let removed = alice.submit(&keys, &format!("{keys}/delete"), &[]).await;
    assert!(alice.follow(&removed).await.contains("No deploy keys"));
}

async fn check_restoring(forge: &TestForge, alice: &Browser, id: &str) {
    let save = async |form: &str, fields: &[(&str, &str)]| {
        alice
            .submit(SETTINGS, &format!("{SETTINGS}{form}"), fields)
            .await
    };
    let new = json!({"name": "project"});
    let deleted = "/user/settings/deleted";
    assert!(
        alice
            .follow(&save("/delete", &[("confirm", "alice/project")]).await)
            .await
            .contains("Restore")
    );
    let (restore, bob) = (
        format!("{deleted}/restore"),
        Browser::sign_in(forge, "bob").await,
    );
    assert_eq!(bob.post(&restore, &[("id", id)]).await.status, 404);
    send(forge, "alice", "POST /user/repos", new, 201).await;
    assert_eq!(alice.submit(deleted, &restore, &[]).await.status, 409);
    alice
        .follow(&alice.submit(deleted, &restore, &[("name", "old")]).await)
        .await;
    assert_eq!(save("/rename", &[("name", "old")]).await.status, 422);
    assert_eq!(
        save("/rename", &[("name", "new")]).await.header("location"),
        Some("/alice/new/settings")
    );
    assert_eq!(
        listed(forge, "alice", "/user/repos", "name").await,
        "new old"
    );
    call(forge, "alice", "DELETE /repos/alice/old", 204).await;
    let purged = alice
        .submit(
            deleted,
            &format!("{deleted}/purge"),
            &[("confirm", "alice/old")],
        )
        .await;
    assert!(alice.follow(&purged).await.contains("Nothing to restore"));
}
