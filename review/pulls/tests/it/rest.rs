//! Opening, finding, reading and editing pull requests.

use platform_db::Batch;
use platform_testkit::api::{call, send};
use review_pulls::Merged;
use serde_json::json;

use crate::review_pulls::{Harness, assert_has, column};

#[tokio::test(flavor = "multi_thread")]
async fn a_pull_request_shows_its_commits_files_and_patches() {
    let h = Harness::start().await;
    let base = h
        .commit(
            "main",
            &[("old.txt", "kept\nas\nit is\n"), ("gone.txt", "x\n")],
        )
        .await;
    let first = h.commit("topic/x", &[("a b.txt", "one\ntwo\n")]).await;
    h.git(&["mv", "old.txt", "new.txt"]).await;
    h.git(&["rm", "-q", "gone.txt"]).await;
    let head = h.commit_here(&[("README.md", "#  Project\n")]).await;
    h.push("topic/x").await;
    let new = json!({ "title": "T", "head": "topic/x", "base": "main", "assignees": ["alice"], "due_date": "2030-01-31T00:00:00Z" });
    let created = h.send("bob", "POST /pulls", new, 201).await.json();
    assert_has(
        &created,
        json!({
            "number": 1, "state": "open", "mergeable": true, "merged": false, "draft": false, "user": { "login": "bob" },
            "commits": 2, "changed_files": 4, "additions": 3, "deletions": 2, "merge_base": base, "assignee": { "login": "alice" },
            "due_date": "2030-01-31T00:00:00Z", "base": { "ref": "main", "sha": base },
            "head": { "ref": "topic/x", "sha": head, "repo": { "full_name": "alice/project" } },
        }),
    );
    assert_eq!(h.get("/pulls/main/topic/x").await["id"], created["id"]);
    assert_eq!(
        column(&h.get("/pulls/1/commits").await, "sha"),
        format!("{head} {first}")
    );
    let files = h.get("/pulls/1/files").await;
    assert_eq!(column(&files, "status"), "changed added deleted renamed");
    assert_eq!(column(&files, "changes"), "2 2 1 0");
    assert_eq!(files[3]["previous_filename"], "old.txt");
    assert_eq!(
        column(
            &h.get("/pulls/1/files?whitespace=ignore-all&limit=1").await,
            "changes"
        ),
        "0"
    );
    assert_eq!(
        column(&h.get("/pulls/1/files?skip-to=gone.txt").await, "filename"),
        "gone.txt new.txt"
    );
    for (suffix, apply) in [("diff", &["apply", "--index"][..]), ("patch", &["am"])] {
        let file = h.forge.path("patch");
        std::fs::write(
            &file,
            h.call("", &format!("GET /pulls/1.{suffix}"), 200)
                .await
                .body,
        )
        .unwrap();
        h.checkout("main").await;
        h.git(&[apply, &[file.to_str().unwrap()]].concat()).await;
        assert_eq!(h.git(&["diff", "--cached", &head]).await, "", "{suffix}");
    }
    for (path, status) in [
        ("2", 404),
        ("x", 404),
        ("main/other", 404),
        ("1/files?skip-to=x", 422),
    ] {
        h.call("", &format!("GET /pulls/{path}"), status).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn git_applies_the_binary_files_of_a_diff_or_patch() {
    let h = Harness::start().await;
    let numbers = String::from_iter((0..3000).map(|it| format!("{}\0", it * 7919 % 1013)));
    let files = [("gone", "\0x"), ("old", &*numbers), ("text", "a\n")];
    let base = h.commit("main", &files).await;
    let changed = format!("{numbers}more");
    let files = [("a é", "\0\u{1}"), ("text", "a\0"), ("new", &*changed)];
    h.commit("topic", &files).await;
    h.git(&["rm", "-q", "gone", "old"]).await;
    let head = h.commit_here(&[("z.txt", "z\n")]).await;
    h.push("topic").await;
    h.open("alice", "topic").await;
    let plain = h.call("", "GET /pulls/1.diff", 200).await.text();
    assert!(plain.contains("Binary files") && !plain.contains("GIT binary patch"));
    let file = h.forge.path("patch");
    let name = file.to_str().unwrap();
    h.checkout("main").await;
    for (suffix, apply, expected) in [
        ("diff?binary=true", &["apply", "--index"][..], &head),
        ("diff?binary=1", &["apply", "--index", "-R"], &base),
        ("patch", &["am"], &head),
    ] {
        let patch = h.call("", &format!("GET /pulls/1.{suffix}"), 200).await;
        std::fs::write(&file, patch.body).unwrap();
        h.git(&[apply, &[name]].concat()).await;
        assert_eq!(h.git(&["diff", "--cached", expected]).await, "", "{suffix}");
    }
    // Git takes content from objects that it has, so the patch must also apply without them.
    let empty = h.forge.path("empty");
    platform_testkit::git::git(&h.forge.path(""), &["init", "-q", "empty"]).await;
    std::fs::write(empty.join("old"), &numbers).unwrap();
    let diff = h.call("", "GET /pulls/1.diff?binary=true", 200).await;
    std::fs::write(&file, diff.body).unwrap();
    platform_testkit::git::git(&empty, &["apply", "--include=new", name]).await;
    assert_eq!(std::fs::read_to_string(empty.join("new")).unwrap(), changed);
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_proposals_are_refused_with_their_cause() {
    let (h, _) = Harness::with_pull().await;
    h.commit("other", &[("b.txt", "b\n")]).await;
    h.git(&["checkout", "-q", "--orphan", "orphan"]).await;
    h.commit_here(&[]).await;
    h.push("orphan").await;
    for (user, change, status, cause) in [
        ("", json!({}), 401, "sign in"),
        ("bob", json!({ "head": "topic" }), 409, "#1"),
        ("bob", json!({ "head": "main" }), 422, "no changes"),
        (
            "bob",
            json!({ "head": "main", "base": "topic" }),
            422,
            "no changes",
        ),
        (
            "bob",
            json!({ "head": "orphan" }),
            422,
            "no history in common",
        ),
        ("bob", json!({ "head": "" }), 422, "head branch is required"),
        ("bob", json!({ "head": "a\0:b\0" }), 404, "head branch"),
        ("bob", json!({ "head": "carol:other" }), 404, "head branch"),
        (
            "bob",
            json!({ "base": "missing" }),
            404,
            "base branch \"missing\"",
        ),
        ("bob", json!({ "title": " " }), 422, "title"),
        ("bob", json!({ "body": "x".repeat(65_537) }), 422, "body"),
        ("bob", json!({ "reviewers": ["bob"] }), 422, "author"),
        ("bob", json!({ "due_date": "soon" }), 422, "due_date"),
    ] {
        let mut new = json!({ "title": "T", "head": "other", "base": "main" });
        new.as_object_mut()
            .unwrap()
            .extend(change.as_object().unwrap().clone());
        let message = h.send(user, "POST /pulls", new, status).await.message();
        assert!(message.contains(cause), "{message}");
    }
    let new = json!({ "title": "T", "head": "other", "base": "main", "body": "é".repeat(65_536) });
    let open = || {
        h.forge.send(
            platform_testkit::api::request("bob", "POST /repos/alice/project/pulls").json(&new),
        )
    };
    let (one, two, three) = tokio::join!(open(), open(), open());
    let mut statuses = [one.status, two.status, three.status];
    statuses.sort_unstable();
    assert_eq!(statuses, [201, 409, 409]);
    assert_eq!(column(&h.get("/pulls").await, "number"), "2 1");
}

#[tokio::test(flavor = "multi_thread")]
async fn edits_change_drafts_bases_and_states() {
    let (h, _) = Harness::with_pull().await;
    let release = h.commit("release", &[("a.txt", "other\n")]).await;
    h.send("carol", "PATCH /pulls/1", json!({ "state": 7 }), 403)
        .await;
    for (edit, expected) in [
        (
            json!({ "title": "wip: T" }),
            json!({ "draft": true, "mergeable": false }),
        ),
        (
            json!({ "draft": false }),
            json!({ "draft": false, "title": "T", "mergeable": true }),
        ),
        (
            json!({ "draft": true, "base": "" }),
            json!({ "draft": true, "title": "T" }),
        ),
        (
            json!({ "draft": false, "base": "release" }),
            json!({ "base": { "ref": "release", "sha": release }, "mergeable": false, "conflicted_files": ["a.txt"] }),
        ),
        (json!({ "state": "closed" }), json!({ "state": "closed" })),
    ] {
        assert_has(
            &h.send("bob", "PATCH /pulls/1", edit, 201).await.json(),
            expected,
        );
    }
    assert_eq!(h.open("alice", "topic").await, 2);
    for (number, edit, status) in [
        (1, json!({ "base": "main" }), 409),
        (1, json!({ "base": "main", "state": "open" }), 409),
        (2, json!({ "base": "topic", "title": "lost" }), 422),
        (2, json!({ "base": "missing" }), 404),
        (2, json!({ "base": "release" }), 201),
        (1, json!({ "state": "open" }), 409),
        (2, json!({ "base": "main" }), 201),
    ] {
        h.send("alice", &format!("PATCH /pulls/{number}"), edit, status)
            .await;
    }
    let head = h
        .commit("topic", &[("a.txt", "other\n"), ("b.txt", "b\n")])
        .await;
    assert_ne!(h.get("/pulls/1").await["head"]["sha"], head);
    let reopened = h
        .send("bob", "PATCH /pulls/1", json!({ "state": "open" }), 201)
        .await
        .json();
    assert_eq!(h.stored(2).await.issue.title, "Change topic");
    assert_has(
        &reopened,
        json!({ "mergeable": true, "head": { "sha": head } }),
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_are_filtered_and_sorted() {
    let (h, _) = Harness::with_pull().await;
    h.commit("release", &[("b.txt", "b\n")]).await;
    h.send("bob", "PATCH /pulls/1", json!({ "base": "release" }), 201)
        .await;
    h.send("bob", "PATCH /pulls/1", json!({ "state": "closed" }), 201)
        .await;
    h.open("alice", "topic").await;
    for (query, numbers) in [
        ("", "2"),
        ("state=all&sort=oldest", "1 2"),
        ("state=all&base_branch=release", "1"),
        ("state=all&poster=BOB", "1"),
        ("poster=nobody", ""),
        ("labels=7", ""),
        ("labels=7&labels=8&milestone=9", ""),
    ] {
        assert_eq!(
            column(&h.get(&format!("/pulls?{query}")).await, "number"),
            numbers,
            "{query}"
        );
    }
    let (alice, repository) = (h.viewer("alice").await, h.repository().await);
    h.pulls
        .tracker
        .pin(&alice, &repository, &h.stored(2).await.issue, true)
        .await
        .unwrap();
    assert_eq!(column(&h.get("/pulls/pinned").await, "number"), "2");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merged_pull_request_keeps_its_diff_and_its_branch_can_come_back() {
    let (h, head) = Harness::with_pull().await;
    let (alice, repository, before) = (
        h.viewer("alice").await,
        h.repository().await,
        h.stored(1).await,
    );
    assert!(
        h.pulls
            .delete_branch(&alice, &repository, &before)
            .await
            .is_err()
    );
    h.push("main").await;
    assert_has(
        &h.get("/pulls/1").await,
        json!({ "mergeable": false, "changed_files": 1, "commits": 1 }),
    );
    h.until(async || h.stored(1).await.analysis.base == before.head())
        .await;
    let merged = Merged {
        commit: before.head(),
        head: before.head(),
        base: before.analysis.base,
        actor: alice.account().unwrap(),
    };
    for is_first in [true, false] {
        let mut batch = Batch::new();
        h.pulls
            .record_merge(&mut batch, &repository, &h.stored(1).await, merged)
            .await
            .unwrap();
        assert_eq!(h.forge.forge.db.execute(batch).await.is_ok(), is_first);
    }
    let expected = json!({ "merged": true, "state": "closed", "merged_by": { "login": "alice" }, "additions": 2 });
    assert_has(&h.get(&format!("/commits/{head}/pull")).await, expected);
    h.send("alice", "PATCH /pulls/1", json!({ "state": "open" }), 412)
        .await;
    let pull = h.stored(1).await;
    assert!(
        h.pulls
            .delete_branch(&h.viewer("carol").await, &repository, &pull)
            .await
            .is_err()
    );
    h.pulls
        .delete_branch(&alice, &repository, &pull)
        .await
        .unwrap();
    assert_eq!(h.get("/pulls/1").await["head"]["ref"], "refs/pull/1/head");
    assert_eq!(column(&h.get("/pulls/1/commits").await, "sha"), head);
    h.pulls
        .restore_branch(&alice, &repository, &pull)
        .await
        .unwrap();
    assert_eq!(h.tip("alice", "topic").await, Some(head));
    assert_eq!(
        h.timeline(1).await,
        "alice:merged alice:branch_deleted alice:branch_restored"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn huge_changes_load_in_pieces() {
    let h = Harness::start().await;
    let (names, line) = (
        Vec::from_iter((0..5000).map(|n| format!("d{}/{n:04}", n / 1000))),
        "x".repeat(10 << 20),
    );
    let mut files = Vec::from_iter(names.iter().map(|name| (name.as_str(), "text\n")));
    files.push(("long", &line));
    h.commit("topic", &files).await;
    h.open("bob", "topic").await;
    assert_has(
        &h.get("/pulls/1").await,
        json!({ "changed_files": 5001, "mergeable": true }),
    );
    let last = h
        .call("", "GET /pulls/1/files?limit=50&page=101", 200)
        .await;
    assert_eq!(
        (
            column(&last.json(), "filename"),
            last.header("x-total-count")
        ),
        ("long".to_owned(), Some("5001"))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_repository_decides_whether_its_pull_requests_exist_and_change() {
    let (h, _) = Harness::with_pull().await;
    for (setting, is_set, line, status) in [
        ("archived", true, "PATCH /pulls/1", 423),
        ("has_pull_requests", false, "GET /pulls/1", 404),
        ("private", true, "GET /pulls/1/files", 404),
    ] {
        send(
            &h.forge,
            "alice",
            "PATCH /repos/alice/project",
            json!({ setting: is_set }),
            200,
        )
        .await;
        h.call(
            if setting == "private" { "carol" } else { "bob" },
            line,
            status,
        )
        .await;
        send(
            &h.forge,
            "alice",
            "PATCH /repos/alice/project",
            json!({ setting: !is_set }),
            200,
        )
        .await;
    }
    let id = h.repository().await.key.0;
    call(&h.forge, "alice", "DELETE /repos/alice/project", 204).await;
    call(
        &h.forge,
        "alice",
        &format!("DELETE /deleted/repos/{id}"),
        204,
    )
    .await;
    let rows = "SELECT number FROM pulls UNION ALL SELECT number FROM pull_revisions";
    h.until(async || {
        h.forge
            .forge
            .db
            .fetch_all::<u64>(platform_db::sql!(rows))
            .await
            .unwrap()
            .is_empty()
    })
    .await;
}
