//! Links between code, releases, wikis and pull requests, and the ways to a new pull request.

use frontend_code::CodeModule;
use frontend_releases::ReleasesModule;
use frontend_wiki::WikiModule;
use platform_testkit::pulls::Project;
use platform_testkit::{Browser, api};
use review_pages::cross_links;
use serde_json::json;

use crate::review_pages::{PULL, assert_has, start_with, with_topic};

pub(super) const ROOT: &str = "/alice/project";
const LINK: &str = "href=\"/alice/project/pulls/1\"";

pub(super) async fn start() -> Project {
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
