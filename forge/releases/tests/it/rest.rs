//! Releases and their tags.

use frontend_core::Module;
use frontend_home::{ActivityModule, HomeModule};
use frontend_releases::ReleasesModule;
use platform_db::sql;
use platform_testkit::api::{call, listed, send};
use platform_testkit::git::{commit, git};
use platform_testkit::{TestForge, openapi};
use serde_json::{Value, json};

use crate::frontend_releases::{RELEASES, create, push, start, start_on};

async fn release_count(forge: &TestForge) -> Value {
    call(forge, "", "GET /repos/alice/project", 200)
        .await
        .json()["release_counter"]
        .take()
}

#[tokio::test]
async fn a_draft_is_hidden_and_has_no_tag_until_it_is_published() {
    let forge = start().await;
    assert!(
        openapi::check(&forge)
            .await
            .contains(&"repoCreateRelease".to_owned())
    );
    let draft = json!({"tag_name": "app/v2", "name": "Two", "draft": true,
        "target_commitish": "feature/x", "tag_message": "second"});
    let path = format!("{RELEASES}/{}", create(&forge, draft).await["id"]);
    call(&forge, "", "GET /repos/alice/project/tags/app/v2", 404).await;
    for reader in ["", "bob"] {
        assert_eq!(
            listed(&forge, reader, &format!("{RELEASES}?draft=true"), "name").await,
            ""
        );
        for hidden in [
            &path,
            &format!("{path}/assets"),
            &format!("{RELEASES}/tags/app/v2"),
        ] {
            call(&forge, reader, &format!("GET {hidden}"), 404).await;
        }
    }
    assert_eq!(listed(&forge, "alice", RELEASES, "name").await, "Two");
    call(&forge, "alice", &format!("GET {RELEASES}/latest"), 404).await;
    assert_eq!(release_count(&forge).await, 0);

    let publish = json!({"draft": false, "name": "", "body": "Notes"});
    send(
        &forge,
        "bob",
        &format!("PATCH {path}"),
        publish.clone(),
        403,
    )
    .await;
    let release = send(&forge, "alice", &format!("PATCH {path}"), publish, 200)
        .await
        .json();
    assert_eq!(
        (&release["name"], &release["author"]["login"]),
        (&json!("Two"), &json!("alice"))
    );
    let tag = call(&forge, "", "GET /repos/alice/project/tags/app/v2", 200)
        .await
        .json();
    assert_eq!(
        tag["commit"]["sha"],
        git(&forge.path("work"), &["rev-parse", "feature/x"]).await
    );
    assert_ne!(tag["id"], tag["commit"]["sha"], "the tag is annotated");
    let archive = release["zipball_url"]
        .as_str()
        .unwrap()
        .trim_start_matches("http://forge.example");
    assert!(forge.get(archive).await.body.starts_with(b"PK"));
    check_latest(&forge).await;
}

async fn check_latest(forge: &TestForge) {
    create(forge, json!({"tag_name": "v3-rc", "prerelease": true})).await;
    assert_eq!(
        listed(forge, "", RELEASES, "tag_name").await,
        "v3-rc app/v2"
    );
    assert_eq!(
        listed(forge, "", &format!("{RELEASES}?pre-release=false"), "name").await,
        "Two"
    );
    let latest = call(forge, "", &format!("GET {RELEASES}/latest"), 200)
        .await
        .json();
    assert_eq!(
        (&latest["tag_name"], release_count(forge).await),
        (&json!("app/v2"), json!(2))
    );
    check_deletion_and_settings(forge).await;
}

async fn check_deletion_and_settings(forge: &TestForge) {
    call(
        forge,
        "alice",
        &format!("DELETE {RELEASES}/tags/app%2Fv2"),
        204,
    )
    .await;
    call(forge, "", "GET /repos/alice/project/tags/app/v2", 200).await;
    assert_eq!(release_count(forge).await, 1);
    let query = "SELECT action FROM audit_events WHERE action LIKE 'release.%' ORDER BY action";
    let actions: Vec<String> = forge.forge.db.fetch_all(sql!(query)).await.unwrap();
    assert_eq!(
        actions,
        [
            "release.create",
            "release.delete",
            "release.publish",
            "release.publish"
        ]
    );

    send(
        forge,
        "alice",
        "PATCH /repos/alice/project",
        json!({"archived": true}),
        200,
    )
    .await;
    send(
        forge,
        "alice",
        &format!("POST {RELEASES}"),
        json!({"tag_name": "v9"}),
        423,
    )
    .await;
    send(
        forge,
        "alice",
        "PATCH /repos/alice/project",
        json!({"has_releases": false}),
        200,
    )
    .await;
    call(forge, "alice", &format!("GET {RELEASES}"), 404).await;
}

#[tokio::test]
async fn bad_input_is_refused_and_creates_no_tag() {
    let forge = start().await;
    create(&forge, json!({"tag_name": "v1"})).await;
    for (body, status, cause) in [
        (json!({"tag_name": "v1"}), 409, "already exists"),
        (json!({"tag_name": " "}), 422, "needs a tag"),
        (json!({"tag_name": "a..b"}), 422, "not a valid tag name"),
        (json!({"tag_name": "v".repeat(256)}), 422, "tag_name"),
        (json!({"tag_name": "v2", "name": "a\u{0}b"}), 422, "`name`"),
        (
            json!({"tag_name": "v2", "body": "x".repeat(200_000)}),
            422,
            "128 KiB",
        ),
        (
            json!({"tag_name": "v2", "target_commitish": "nowhere"}),
            404,
            "nowhere",
        ),
        (
            json!({"tag_name": "v2", "target_commitish": "f".repeat(40)}),
            404,
            "target",
        ),
    ] {
        let message = send(&forge, "alice", &format!("POST {RELEASES}"), body, status)
            .await
            .message();
        assert!(message.contains(cause), "{message}");
    }
    assert_eq!(
        listed(&forge, "", "/repos/alice/project/tags", "name").await,
        "v1"
    );
    call(&forge, "", &format!("GET {RELEASES}/tags/a%00b"), 404).await;
    let short = git(&forge.path("work"), &["rev-parse", "--short", "HEAD~1"]).await;
    create(&forge, json!({"tag_name": "v2", "target_commitish": short})).await;
}

#[tokio::test]
async fn notes_list_new_commits_and_a_release_follows_its_tag() {
    let forge = start().await;
    let work = forge.path("work");
    create(&forge, json!({"tag_name": "v1"})).await;
    commit(&work, "[new]_file.txt", "text").await;
    push(&forge, &["main"]).await;
    let options = json!({"tag_name": "v2", "body": "Intro", "generate_release_notes": true});
    let notes = create(&forge, options).await["body"]
        .as_str()
        .unwrap()
        .to_owned();
    assert!(
        notes.starts_with("Intro\n\n## Changes\n\n- change \\[new\\]\\_file.txt by A U Thor"),
        "{notes}"
    );
    assert!(
        notes.contains("/compare/v1...v2") && !notes.contains("README"),
        "{notes}"
    );
    // A later release is not the previous one of an earlier tag.
    let line = format!("POST {RELEASES}/generate-notes");
    let first = send(&forge, "alice", &line, json!({"tag_name": "v1"}), 200)
        .await
        .json();
    assert_eq!(first["body"].as_str().unwrap().matches("\n- ").count(), 6);

    push(&forge, &["+feature/x:refs/tags/v1", ":refs/tags/v2"]).await;
    // The relay publishes the push in the background.
    while release_count(&forge).await == 2 {
        tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        forge.run_jobs().await;
    }
    assert_eq!(listed(&forge, "", RELEASES, "tag_name").await, "v1");
    let draft = call(&forge, "alice", &format!("GET {RELEASES}/tags/v2"), 200)
        .await
        .json();
    assert_eq!(
        (&draft["draft"], &draft["body"]),
        (&json!(true), &json!(notes))
    );
    let moved = git(&work, &["rev-parse", "feature/x"]).await;
    assert!(
        forge
            .get("/alice/project/releases/tag/v1")
            .await
            .text()
            .contains(&moved)
    );
}

#[tokio::test]
async fn a_deleted_release_leaves_the_feeds() {
    let modules = |state: &_| -> Vec<Box<dyn Module>> {
        vec![
            Box::new(ReleasesModule::new(state)),
            Box::new(HomeModule),
            Box::new(ActivityModule::new(state)),
        ]
    };
    let forge = start_on(TestForge::builder().modules(modules).start().await).await;
    let release = create(&forge, json!({"tag_name": "v1", "name": "Premature"})).await;
    let is_in_feed = async || {
        forge.run_jobs().await;
        let feed = call(&forge, "", "GET /repos/alice/project/activities/feeds", 200).await;
        feed.text().contains("Premature")
    };
    assert!(is_in_feed().await);
    call(
        &forge,
        "alice",
        &format!("DELETE {RELEASES}/{}", release["id"]),
        204,
    )
    .await;
    assert!(!is_in_feed().await);
}

#[tokio::test]
async fn a_public_only_token_has_no_access_to_drafts() {
    let forge = start().await;
    let root = forge.account("maintainer", true).await;
    let token = forge.token(&root, &["all", "public-only"]).await;
    let mut script = platform_testkit::script::Script::new(forge);
    script.set("public", token);
    let lines = r#"
        maintainer POST ~/releases {"tag_name":"v8","draft":true} => 201 as draft
        maintainer GET ~/releases => 200 /tag_name=v8
        $public GET ~/releases => 200 []
        $public GET ~/releases/$draft/assets => 404
        $public PATCH ~/releases/$draft {"draft":false} => 404
        $public POST ~/releases {"tag_name":"v9","draft":true} => 422 public-only
        $public POST ~/releases {"tag_name":"v9"} => 201
    "#;
    script.run(lines).await;
}
