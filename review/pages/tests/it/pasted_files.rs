//! Files that are pasted into milestones, release notes and wiki pages.

use platform_testkit::{Browser, Request};
use serde_json::json;

use super::assert_has;
use super::links::{ROOT, start};

/// Uploads an image as the editor's script does, and returns its address.
async fn paste(browser: &Browser) -> String {
    let part = "--b\r\nContent-Disposition: form-data; name=";
    let token = browser.token().await;
    let body = format!(
        "{part}\"token\"\r\n\r\n{token}\r\n{part}\"files\"; filename=\"a.png\"\r\n\r\nimage\r\n--b--\r\n"
    );
    let request = Request::new("POST", &format!("{ROOT}/issues/attachments"));
    let response = browser
        .send(request.body("multipart/form-data; boundary=b", body))
        .await;
    response.json()["path"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn uploads_in_milestones_releases_and_wikis_are_for_the_readers_of_that_text() {
    let project = start().await;
    let (alice, carol) = (
        Browser::sign_in(&project.forge, "alice").await,
        Browser::sign_in(&project.forge, "carol").await,
    );
    let foreign = paste(&carol).await;
    for (form, name, field, hide) in [
        (
            "milestones/new",
            "title",
            "description",
            json!({ "has_issues": false, "has_pull_requests": false }),
        ),
        (
            "releases/new",
            "tag_name",
            "body",
            json!({ "has_releases": false }),
        ),
        (
            "wiki?action=_new",
            "title",
            "content",
            json!({ "has_wiki": false }),
        ),
    ] {
        let (file, form) = (paste(&alice).await, format!("{ROOT}/{form}"));
        assert_eq!(
            (alice.get(&file).await.status, carol.get(&file).await.status),
            (200, 404)
        );
        let text = format!("![a]({file}) ![b]({foreign})");
        let saved = match name {
            "tag_name" => {
                alice
                    .upload(
                        &form,
                        &form,
                        &[(name, "v1"), (field, &text), ("intent", "publish")],
                        &[],
                    )
                    .await
            }
            _ => {
                alice
                    .submit(&form, &form, &[(name, "v1"), (field, &text)])
                    .await
            }
        };
        assert_has(&alice.follow(&saved).await, &[&format!("src=\"{file}\"")]);
        project.forge.run_jobs().await;
        assert_eq!(carol.get(&file).await.text(), "image", "{form}");
        assert_eq!(alice.get(&foreign).await.status, 404);
        // A restored copy has other UUIDs.
        let restore =
            "UPDATE issue_attachments SET uuid = CAST(id AS TEXT) WHERE issue_id IS NOT NULL";
        project
            .forge
            .forge
            .db
            .execute(platform_db::sql!(restore))
            .await
            .unwrap();
        assert_eq!(carol.get(&file).await.status, 200, "{form}");
        project.send("alice", "PATCH ", hide, 200).await;
        assert_eq!(carol.get(&file).await.status, 404, "{form}");
        for (user, status) in [("bob", 403), ("alice", 204), ("alice", 404)] {
            project.call(user, &format!("DELETE {file}"), status).await;
        }
    }
}

#[tokio::test]
async fn uploads_in_texts_from_rest_are_kept_and_shared_only_once_published() {
    let project = start().await;
    let (alice, carol) = (
        Browser::sign_in(&project.forge, "alice").await,
        Browser::sign_in(&project.forge, "carol").await,
    );
    let bob = Browser::sign_in(&project.forge, "bob").await;
    let files = [
        paste(&alice).await,
        paste(&alice).await,
        paste(&alice).await,
    ];
    let [milestone, page, notes] = files.each_ref().map(|file| format!("![a]({file})"));
    for (description, status) in [("", 201), (&milestone, 422)] {
        project
            .send(
                "alice",
                "POST /milestones",
                json!({ "title": "taken", "description": description }),
                status,
            )
            .await;
    }
    let draft = project
        .send(
            "alice",
            "POST /releases",
            json!({ "tag_name": "v1", "body": notes, "draft": true }),
            201,
        )
        .await;
    for file in &files {
        assert_eq!(carol.get(file).await.status, 404);
    }
    assert_eq!(bob.get(&files[2]).await.status, 200);

    project
        .send(
            "alice",
            "POST /milestones",
            json!({ "title": "free", "description": milestone }),
            201,
        )
        .await;
    let content = base64::Engine::encode(&base64::prelude::BASE64_STANDARD, page);
    project
        .send(
            "alice",
            "POST /wiki/new",
            json!({ "title": "Home", "content_base64": content }),
            201,
        )
        .await;
    project
        .send(
            "bob",
            &format!("PATCH /releases/{}", draft.json()["id"]),
            json!({ "draft": false }),
            200,
        )
        .await;
    project.forge.run_jobs().await;
    for file in &files {
        assert_eq!(carol.get(file).await.text(), "image");
    }
    let expiring = platform_db::sql!("SELECT id FROM issue_attachments WHERE issue_id IS NULL");
    let db = &project.forge.forge.db;
    assert!(db.fetch_all::<i64>(expiring).await.unwrap().is_empty());
}

#[tokio::test]
async fn uploads_in_releases_are_hidden_once_no_published_release_links_to_them() {
    let project = start().await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    let bob = Browser::sign_in(&project.forge, "bob").await;
    let carol = Browser::sign_in(&project.forge, "carol").await;
    let create = async |tag: &str, body: &str, draft: bool| {
        let release = json!({ "tag_name": tag, "body": body, "draft": draft });
        let id = &project
            .send("alice", "POST /releases", release, 201)
            .await
            .json()["id"];
        format!("/releases/{id}")
    };
    // These fill the first page of the search for other links.
    for number in 0..20 {
        create(&format!("v{number}"), "attachments/", false).await;
    }
    for way in ["draft", "edit", "delete", "untag"] {
        let (file, mut releases) = (paste(&alice).await, Vec::new());
        for number in 0..3 {
            let tag = format!("{way}{number}");
            releases.push((create(&tag, &file, number == 2).await, tag));
        }
        for (path, tag) in &releases[..2] {
            assert_eq!(carol.get(&file).await.status, 200, "before {tag}");
            let patch = format!("PATCH {path}");
            match way {
                "draft" => drop(
                    project
                        .send("bob", &patch, json!({ "draft": true }), 200)
                        .await,
                ),
                "edit" => drop(
                    project
                        .send("bob", &patch, json!({ "body": "No link" }), 200)
                        .await,
                ),
                "delete" => drop(project.call("bob", &format!("DELETE {path}"), 204).await),
                _ => drop(
                    project
                        .git(&["push", &project.url("alice"), &format!(":refs/tags/{tag}")])
                        .await,
                ),
            }
            project.forge.run_jobs().await;
        }
        assert_eq!(carol.get(&file).await.status, 404, "{way}");
        assert_eq!(bob.get(&file).await.status, 200, "{way}");
        let publish = format!("PATCH {}", releases[2].0);
        project
            .send("bob", &publish, json!({ "draft": false }), 200)
            .await;
        assert_eq!(carol.get(&file).await.status, 200, "{way}");
    }
}

#[tokio::test]
async fn uploads_in_the_oldest_commit_of_a_long_wiki_push_are_kept() {
    let project = start().await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    let carol = Browser::sign_in(&project.forge, "carol").await;
    let file = paste(&alice).await;
    let commit = |text: &str| {
        format!(
            "commit refs/heads/wiki\ncommitter A <a@example.org> 1700000000 +0000\ndata 0\n\
             M 100644 inline Home.md\ndata {}\n{text}\n",
            text.len()
        )
    };
    let stream = project.forge.path("stream");
    std::fs::write(&stream, commit(&file) + &commit("No link").repeat(1100)).unwrap();
    let load = format!(
        "alias.load=!git fast-import --quiet <'{}'",
        stream.display()
    );
    project.git(&["-c", &load, "load"]).await;
    let url = project.forge.url("alice", "alice/project.wiki.git");
    project.git(&["push", &url, "wiki:main"]).await;
    project.forge.run_jobs().await;
    assert_eq!(carol.get(&file).await.text(), "image");
}
