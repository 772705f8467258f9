//! Links between code, releases, wikis and pull requests, and the ways to a new pull request.

use frontend_code::CodeModule;
use frontend_releases::ReleasesModule;
use frontend_wiki::WikiModule;
use platform_testkit::pulls::Project;
use platform_testkit::{Browser, Request, api};
use review_pages::cross_links;
use serde_json::json;

use crate::review_pages::{PULL, assert_has, start_with, with_topic};

const ROOT: &str = "/alice/project";
const LINK: &str = "href=\"/alice/project/pulls/1\"";

async fn start() -> Project {
    Box::pin(start_with(|reviews, pages| {
        let (links, state) = (cross_links(&reviews.pulls), &reviews.pulls.tracker.state);
        vec![
            Box::new(pages),
            Box::new(tracker_api::IssueApiModule::new(&reviews.pulls.tracker)),
            Box::new(CodeModule.with_links(&links)),
            Box::new(ReleasesModule::new(state).with_links(&links)),
            Box::new(WikiModule::new(state).with_links(&links)),
        ]
    }))
    .await
}

async fn page(browser: &Browser, path: &str) -> String {
    browser.page(&format!("{ROOT}{path}")).await
}

#[tokio::test]
async fn commits_and_branches_lead_to_pull_requests_that_the_reader_may_see() {
    let project = start().await;
    let (head, alice, _) = with_topic(&project).await;
    project.checkout("main").await;
    project.commit_here(&[("b.txt", "b\n")]).await;
    let message = format!("Add <b> (#1)\n\nFor @bob, not #9. See {head} and https://a.test/b.");
    project.git(&["commit", "--amend", "-m", &message]).await;
    project.push("main").await;
    let commit = format!("/commit/{head}");
    let parts = [
        "Add &lt;b&gt;",
        "href=\"/bob\"",
        "not #9.",
        &commit,
        "href=\"https://a.test/b\"",
    ];
    assert_has(&page(&alice, "/commit/main").await, &parts);
    assert_has(
        &page(&alice, "/branches").await,
        &["linked-pull", "!Create pull request"],
    );
    let paths = [
        "",
        "/commit/main",
        "/commits/branch/main",
        "/blame/branch/main/b.txt",
        "/branches?q=topic",
        "/src/branch/topic",
        &commit,
    ];
    for path in paths {
        assert_has(&page(&alice, path).await, &[LINK]);
    }
    project
        .send(
            "alice",
            "PATCH ",
            json!({ "has_pull_requests": false }),
            200,
        )
        .await;
    for path in paths {
        assert_has(&page(&alice, path).await, &["!/pulls/1", "!Change topic"]);
    }
}

#[tokio::test]
async fn titles_release_notes_and_wikis_link_their_references() {
    let project = start().await;
    let (_, alice, _) = with_topic(&project).await;
    project
        .send(
            "alice",
            "PATCH /pulls/1",
            json!({ "title": "Use `x` for @carol" }),
            201,
        )
        .await;
    assert_has(
        &alice.page(PULL).await,
        &[
            "Use <code>x</code> for <a class=\"mention\"",
            "data-copy=\"topic\"",
        ],
    );
    for (tag, draft) in [("v1", false), ("unpublished", true)] {
        let release = json!({ "tag_name": tag, "body": "See #1\u{8}", "draft": draft });
        project.send("alice", "POST /releases", release, 201).await;
    }
    assert_has(&page(&alice, "/releases/tag/v1").await, &[LINK]);
    let feed = page(&alice, "/releases.atom").await;
    assert_has(
        &feed,
        &["<title>v1</title>", "&lt;p&gt;See #1&lt;", "!unpublished"],
    );
    // "See #1"
    let home = json!({ "title": "Home", "content_base64": "U2VlICMx" });
    project.send("alice", "POST /wiki/new", home, 201).await;
    assert_has(&page(&alice, "/wiki/Home").await, &[LINK]);
}

#[tokio::test]
async fn a_permalink_shows_its_code_only_to_those_who_may_read_it() {
    let project = start().await;
    let (_, alice, bob) = with_topic(&project).await;
    let new = json!({ "name": "vault", "private": true });
    let created = api::send(&project.forge, "alice", "POST /user/repos", new, 201)
        .await
        .json();
    let id = project
        .commit_here(&[("a b.txt", "line-one\n<line-two>\nline-three\n")])
        .await;
    let remote = project.forge.url("alice", "alice/vault.git");
    project
        .git(&["push", &remote, "HEAD:refs/heads/main"])
        .await;
    let vault = created["html_url"].as_str().unwrap();
    let (file, own) = (
        format!("{vault}/src/commit/{id}/a%20b.txt"),
        vault.replace("vault", "project"),
    );
    let body = format!(
        "Look:\n{file}#L2\n{file}#L9\n{file}#L0\n\nInline {file}#L1 and {own}/pull/1/files"
    );
    project
        .send("bob", "PATCH /pulls/1", json!({ "body": body }), 201)
        .await;
    let parts = [
        "&lt;line-two&gt;",
        "alice/vault/a b.txt",
        "!line-one",
        "!line-three",
        ">#1 (files)</a>",
    ];
    assert_has(&alice.page(PULL).await, &parts);
    assert_has(
        &bob.page(PULL).await,
        &["!line-two", "!code-snippet", "#L2</a>"],
    );
}

#[tokio::test]
async fn a_push_offers_its_author_a_pull_request_with_reviewers() {
    let project = start().await;
    project.fork("carol").await;
    project.commit("carol:fix", &[("a.txt", "fix\n")]).await;
    project.commit("idea", &[("a.txt", "idea\n")]).await;
    project.forge.run_jobs().await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    let carol = Browser::sign_in(&project.forge, "carol").await;
    assert_has(
        &alice.page(ROOT).await,
        &[
            "Compare &amp; pull request",
            "head=idea",
            "!:fix",
            "!head=main",
        ],
    );
    assert_has(
        &carol.page(ROOT).await,
        &["carol/project:fix", "!head=idea"],
    );
    for path in [
        "pull/new/idea",
        "compare/idea?expand=1",
        "compare/main...carol:project:fix",
    ] {
        let form = alice
            .follow(&alice.get(&format!("{ROOT}/{path}")).await)
            .await;
        assert_has(
            &form,
            &[
                "name=\"reviewer\" value=\"bob\"",
                "!name=\"reviewer\" value=\"alice\"",
            ],
        );
    }
    assert_has(&page(&alice, "/compare/idea").await, &["1 commit ahead"]);
    let url = &format!("{ROOT}/pulls/new?base=main&head=idea");
    let created = alice
        .upload(url, url, &[("title", "Idea"), ("reviewer", "bob")], &[])
        .await;
    assert_has(
        &alice.follow(&created).await,
        &["Remove the request for bob"],
    );
    assert_has(&alice.page(ROOT).await, &["!recently pushed"]);
    project.open("carol", "carol:fix").await;
    assert_has(
        &carol.page("/carol/project/branches").await,
        &["alice/project#2"],
    );
}

#[tokio::test]
async fn uploads_and_edits_go_to_a_new_branch_if_theirs_is_protected() {
    let project = start().await;
    let bob = Browser::sign_in(&project.forge, "bob").await;
    let url = &format!("{ROOT}/upload/branch/main");
    let files: [(_, _, &[u8]); 2] = [("files", "a.txt", b"a\r\n"), ("files", "b.bin", b"\0")];
    let uploaded = bob.upload(url, url, &[("path", "docs/")], &files).await;
    assert_has(
        &bob.follow(&uploaded).await,
        &[
            "Upload 2 files",
            "main/docs/b.bin",
            "File tree",
            "main/README.md",
        ],
    );
    assert_eq!(page(&bob, "/raw/branch/main/docs/a.txt").await, "a\r\n");
    for (path, files) in [
        ("", &files[..0]),
        ("..", &files[..]),
        (".git", &files[..]),
        ("README.md", &files[..]),
    ] {
        let refused = bob.upload(url, url, &[("path", path)], files).await;
        assert_has(&refused.text(), &["field-error"]);
    }
    assert_eq!(
        bob.upload(url, url, &[], &[files[0]; 101]).await.status,
        413
    );
    let carol = Browser::sign_in(&project.forge, "carol").await;
    assert_eq!(carol.get(url).await.status, 403);

    project
        .send(
            "alice",
            "POST /branch_protections",
            json!({ "rule_name": "main" }),
            201,
        )
        .await;
    for path in ["edit/main/README.md", "new/main", "upload/main"] {
        let form = bob.follow(&bob.get(&format!("{ROOT}/{path}")).await).await;
        assert_has(
            &form,
            &["is protected", "value=\"bob-patch-1\"", "!empty to commit"],
        );
    }
    let direct = bob.upload(url, url, &[("new_branch", "")], &files).await;
    assert_eq!(direct.status, 403);
    let uploaded = bob
        .upload(url, url, &[("new_branch", "bob-patch-1")], &files)
        .await;
    assert_has(&bob.follow(&uploaded).await, &["Create pull request"]);
    assert_has(&bob.page(url).await, &["value=\"bob-patch-2\""]);
}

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
