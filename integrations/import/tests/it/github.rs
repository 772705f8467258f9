//! Imports from a server with GitHub's API.

use std::sync::Arc;

use platform_testkit::{Browser, Request, api};
use serde_json::{Value, json};

use crate::integrations_import::fake::{Commits, Fake};
use crate::integrations_import::{COPY, World, counts, everything, fields, left_out, with};

pub(crate) const API: &str = "/api/v3/repos/acme/project";

/// The counts of a complete import.
pub(crate) const COUNTS: &str = "branches 2, tags 1, lfs_objects 0, wiki_branches 1, labels 2, milestones 1, \
    issues 12, pull_requests 3, comments 15, reviews 3, review_comments 3, releases 2, release_assets 1";

pub(crate) fn user(id: u64) -> Value {
    json!({"id": id, "login": format!("user{id}")})
}

pub(crate) fn time(day: u64) -> String {
    format!("2020-01-{day:02}T10:00:00Z")
}

pub(crate) fn issue(number: u64) -> Value {
    json!({
        "id": 900 + number, "number": number, "title": format!("Issue {number}"), "body": null, "state": "open",
        "user": user(1), "labels": [], "milestone": null, "created_at": time(1), "updated_at": time(28),
    })
}

pub(crate) fn comment(id: u64, number: u64, day: u64) -> Value {
    let kind = if number > 20 { "pull" } else { "issues" };
    json!({
        "id": id, "body": format!("comment {id}"), "user": user(2), "created_at": time(day), "updated_at": time(day),
        "issue_url": format!("{API}/issues/{number}"),
        "html_url": format!("/acme/project/{kind}/{number}#issuecomment-{id}"),
    })
}

/// Adds the pull requests 21, which is open, 22, which is merged, and 23, whose fork is gone.
fn add_pulls(fake: &Fake, commits: &Commits) {
    let pull = |number, branch, head, repository: Value| {
        let base = json!({"ref": "main", "sha": commits.root, "repo": {"id": 7}});
        let head = json!({"ref": branch, "sha": head, "repo": repository});
        with(issue(number), json!({"base": base, "head": head}))
    };
    let merged =
        json!({"state": "closed", "merged_at": time(9), "merge_commit_sha": commits.merge});
    let pulls = [
        pull(21, "feature", &commits.feature, json!({"id": 7})),
        with(pull(22, "gone", &commits.merged, json!({"id": 7})), merged),
        pull(23, "main", &commits.fork, Value::Null),
    ];
    fake.put(format!("{API}/pulls"), json!(pulls));
    for (number, comments, merger) in [(21, 4, Value::Null), (22, 0, user(2)), (23, 0, Value::Null)]
    {
        let details = json!({"review_comments": comments, "merged_by": merger});
        fake.put(format!("{API}/pulls/{number}"), details);
        fake.put(format!("{API}/pulls/{number}/reviews"), json!([]));
    }
    let review = |id: u64, author, state| {
        json!({"id": id, "user": user(author), "state": state, "body": "", "commit_id": commits.feature,
            "submitted_at": time(id)})
    };
    let reviews = [
        review(3, 2, "CHANGES_REQUESTED"),
        review(4, 1, "COMMENTED"),
        review(5, 2, "APPROVED"),
        review(6, 3, "PENDING"),
    ];
    fake.put(format!("{API}/pulls/21/reviews"), json!(reviews));
    let inline = |id, review: u64, changes| {
        let place = json!({"pull_request_review_id": review, "path": "a.txt", "side": "RIGHT",
            "original_line": 2, "original_commit_id": commits.feature, "diff_hunk": "@@ -1,1 +1,1 @@\n+old"});
        with(with(comment(id, 21, review), place), changes)
    };
    let comments = [
        inline(70, 3, json!({})),
        inline(
            71,
            3,
            json!({"original_commit_id": "ab".repeat(20), "original_line": 1}),
        ),
        inline(72, 4, json!({"in_reply_to_id": 70, "user": user(1)})),
        inline(73, 6, json!({"body": "not submitted"})),
    ];
    fake.put(format!("{API}/pulls/21/comments"), json!(comments));
}

/// Starts a source whose issues and comments have more pages than its cap.
pub(crate) async fn source() -> (Arc<Fake>, Commits) {
    let fake = Fake::start().await;
    let commits = fake
        .project([
            "refs/pull/21/head",
            "refs/pull/22/head",
            "refs/pull/23/head",
        ])
        .await;
    fake.init("acme/project.wiki.git", "Home.md", "Welcome\n")
        .await;
    let project = json!({"name": "project", "full_name": "acme/project", "private": true, "has_wiki": true,
        "description": "A sample"});
    fake.put(API.to_owned(), project.clone());
    fake.put("/api/v3/orgs/acme/repos".to_owned(), json!([project]));
    let bug = json!({"name": "bug", "color": "D73A4A", "description": null});
    fake.put(
        format!("{API}/labels"),
        json!([bug, {"name": "<b>", "color": "fff"}]),
    );
    let milestone =
        json!({"title": "1.0", "state": "closed", "closed_at": time(20), "created_at": time(1)});
    fake.put(format!("{API}/milestones"), json!([milestone]));
    let mut issues = Vec::from_iter((3..=12).map(issue));
    let first = json!({"labels": [bug], "milestone": milestone, "assignees": [user(2)],
        "body": "a zebra\u{0} ![](https://github.com/user-attachments/assets/1)"});
    let second = json!({"user": null, "state": "closed", "state_reason": "not_planned", "closed_at": time(7),
        "closed_by": user(2), "locked": true, "title": "x".repeat(256), "body": "é".repeat(70_000)});
    issues.splice(..0, [with(issue(1), first), with(issue(2), second)]);
    issues.extend((21..=23).map(|it| with(issue(it), json!({"pull_request": {}}))));
    fake.put(format!("{API}/issues"), json!(issues));
    // More comments share one second than a page holds.
    let mut comments = Vec::from_iter((1..=14).map(|id| comment(id, 1, id.max(6) - 4)));
    comments.push(comment(15, 21, 20));
    fake.put(format!("{API}/issues/comments"), json!(comments));
    fake.put(format!("{API}/comments"), json!([]));
    add_pulls(&fake, &commits);
    let asset = json!({"name": "tool.zip", "size": 5, "download_count": 9, "url": format!("{API}/releases/assets/1")});
    let releases = json!([
        {"tag_name": "v2", "draft": true, "target_commitish": "main", "created_at": time(12), "published_at": null},
        {"tag_name": "v1", "name": "First", "author": user(2), "created_at": time(9), "published_at": time(10),
            "assets": [asset]},
    ]);
    fake.put(format!("{API}/releases"), releases);
    fake.put(format!("{API}/releases/assets/1"), json!("bytes"));
    (fake, commits)
}

#[tokio::test]
async fn issues_and_releases_keep_their_numbers_dates_and_authors() {
    let (world, (fake, _)) = (World::start().await, source().await);
    let hook = json!({"type": "gitea", "active": true, "config": {"url": fake.url("/hook"), "content_type": "json"},
        "events": ["push", "create", "issues", "issue_comment", "pull_request", "release", "repository", "wiki"]});
    world.send("alice", "POST /user/hooks", hook, 201).await;
    let report = world.import(everything(&fake, "github")).await;
    assert_eq!(
        (counts(&report).as_str(), &report["counts_match"]),
        (COUNTS, &json!(true))
    );
    assert!(left_out(&report, "shortened").contains("#2"), "{report:#}");
    assert_eq!(left_out(&report, "remain at the source"), "#1");

    let repository = world.copied("").await;
    let shown = "/private /description /open_issues_count /open_pr_counter /release_counter /default_branch";
    assert_eq!(fields(&repository, shown), "true A sample 11 2 1 main");
    let shown = "/state /user/login /original_author /created_at /updated_at /comments /labels/0/color \
                 /milestone/state /assignee/login";
    assert_eq!(
        fields(&world.copied("/issues/1").await, shown),
        "open user1@127.0.0.1 user1 2020-01-01T10:00:00Z 2020-01-28T10:00:00Z 14 d73a4a closed user2@127.0.0.1"
    );
    let shown = "/user/login /state_reason /closed_at /is_locked";
    assert_eq!(
        fields(&world.copied("/issues/2").await, shown),
        "Ghost not_planned 2020-01-07T10:00:00Z true"
    );
    let expected = Vec::from_iter((1..=14).map(|id| format!("comment {id}"))).join(", ");
    assert_eq!(
        fields(&world.copied("/issues/1/comments").await, "/body"),
        expected
    );
    assert_eq!(
        fields(&world.copied("/issues?q=zebra").await, "/number"),
        "1"
    );
    let shown = "/tag_name /draft /author/login /published_at /assets/0/download_count";
    assert_eq!(
        fields(&world.copied("/releases/tags/v1").await, shown),
        "v1 false user2@127.0.0.1 2020-01-10T10:00:00Z 9"
    );
    let download = Request::get("/alice/project/releases/download/v1/tool.zip").by("alice");
    assert_eq!(world.forge.send(download).await.text(), "bytes");
    assert_eq!(fields(&world.copied("/wiki/pages").await, "/title"), "Home");

    assert_eq!(fake.requests("/hook"), 0);
    let next = world
        .send(
            "alice",
            &format!("POST {COPY}/issues"),
            json!({"title": "New"}),
            201,
        )
        .await;
    assert_eq!(next["number"], 24);
    world.forge.run_jobs().await;
    let hooks = world.get("/user/hooks").await;
    let deliveries = world
        .get(&format!("/user/hooks/{}/deliveries", hooks[0]["id"]))
        .await;
    assert_eq!(fields(&deliveries, "/event"), "issues");
}

#[tokio::test]
async fn pull_requests_keep_their_diffs_and_reviews_and_can_be_merged() {
    let (world, (fake, commits)) = (World::start().await, source().await);
    let report = world
        .import(with(everything(&fake, "github"), json!({"issues": false})))
        .await;
    assert!(
        counts(&report).contains("pull_requests 3, comments 1, reviews 3"),
        "{report:#}"
    );
    assert_eq!(left_out(&report, "Forks"), "#23");
    for (number, expected) in [
        (21, format!("open false null {} 1", commits.feature)),
        (
            22,
            format!("closed true user2@127.0.0.1 {} 1", commits.merged),
        ),
        (23, format!("open false null {} 1", commits.fork)),
    ] {
        let pull = world.copied(&format!("/pulls/{number}")).await;
        assert_eq!(
            fields(
                &pull,
                "/state /merged /merged_by/login /head/sha /changed_files"
            ),
            expected
        );
    }
    assert_eq!(
        fields(&world.copied("/pulls/22/files").await, "/filename"),
        "merged.txt"
    );
    assert_eq!(
        fields(
            &world.copied("/pulls/21/reviews").await,
            "/state /comments_count"
        ),
        "REQUEST_CHANGES 2, COMMENT 1, APPROVED 0"
    );
    assert_eq!(
        fields(&world.copied("/issues/21/timeline").await, "/type"),
        "review, review, review, comment"
    );
    let browser = Browser::sign_in(&world.forge, "alice").await;
    let files = browser.page("/alice/project/pulls/21/files").await;
    assert!(files.contains("comment 70") && files.contains("comment 72"));
    let conversation = browser.page("/alice/project/pulls/21").await;
    assert!(conversation.contains("comment 71") && conversation.contains("Outdated"));
    assert!(!conversation.contains("not submitted"));
    browser.page("/alice/project/pulls/22").await;

    for number in [21, 23] {
        let line = format!("POST {COPY}/pulls/{number}/merge");
        world
            .send("alice", &line, json!({"Do": "merge"}), 200)
            .await;
    }
    world.copied("/contents/fork.txt").await;
}

#[tokio::test]
async fn a_mapped_author_owns_their_texts_in_earlier_and_later_imports() {
    let (world, (fake, _)) = (World::start().await, source().await);
    world.import(everything(&fake, "github")).await;
    let authors = world.get("/imports/authors/alice").await;
    assert_eq!(
        fields(&authors, "/name /username"),
        "user1@127.0.0.1 null, user2@127.0.0.1 null"
    );
    assert!(
        !world
            .send("root", "GET /admin/users", json!({}), 200)
            .await
            .to_string()
            .contains("user1")
    );
    api::call(&world.forge, "bob", "GET /imports/authors/alice", 403).await;
    let map = |index: usize| format!("PUT /imports/authors/alice/{}", authors[index]["id"]);
    world
        .send("alice", &map(1), json!({"username": "bob"}), 403)
        .await;
    world
        .send("root", &map(1), json!({"username": "nobody"}), 422)
        .await;
    world
        .send("root", &map(1), json!({"username": "bob"}), 200)
        .await;
    world
        .send("alice", &map(1), json!({"username": "alice"}), 409)
        .await;
    world
        .send("alice", &map(0), json!({"username": "Alice"}), 200)
        .await;
    world
        .import(with(
            everything(&fake, "github"),
            json!({"repo_name": "later"}),
        ))
        .await;

    for name in ["project", "later"] {
        for (path, pointers, expected) in [
            (
                "issues/1",
                "/user/login /assignee/login /original_author",
                "alice bob ",
            ),
            ("issues/21/comments", "/user/login", "bob"),
            ("issues/2/timeline", "/user/login", "bob"),
            ("pulls/21/reviews", "/user/login", "bob, alice, bob"),
            ("pulls/22", "/merged_by/login", "bob"),
            ("releases/tags/v1", "/author/login", "bob"),
        ] {
            let found = world.get(&format!("/repos/alice/{name}/{path}")).await;
            assert_eq!(fields(&found, pointers), expected, "{name}/{path}");
        }
    }
}

#[tokio::test]
async fn a_users_private_repositories_are_found_too() {
    let (world, fake) = (World::start().await, Fake::start().await);
    let project = |owner: &str, name: &str| json!({"name": name, "full_name": format!("{owner}/{name}"), "owner": {"login": owner}});
    fake.put(
        "/api/v3/users/me/repos".to_owned(),
        json!([project("me", "open")]),
    );
    let own = json!([project("Me", "closed"), project("acme", "shared")]);
    fake.put("/api/v3/user/repos".to_owned(), own);
    let body = with(
        everything(&fake, "github"),
        json!({"clone_addr": fake.url("/me")}),
    );
    let found = world
        .send("alice", "POST /imports/discover", body, 200)
        .await;
    assert_eq!(fields(&found, "/name"), "closed, open");
}
