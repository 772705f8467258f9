//! Committing suggested changes.

use serde_json::{Value, json};

use crate::review_reviews::{Harness, lines};

const APPLY: &str = "POST /pulls/1/suggestions";

impl Harness {
    async fn suggest(&self, path: &str, lines: [u32; 2], text: &str) -> Value {
        self.comment(
            path,
            lines,
            &format!("Better:\r\n```suggestion\r\n{text}```"),
        )
        .await
    }

    async fn file(&self, branch: &str, path: &str) -> String {
        self.checkout(branch).await;
        std::fs::read_to_string(self.work.join(path)).unwrap()
    }
}

#[tokio::test]
async fn a_batch_becomes_one_commit_on_the_lines_as_they_are_now() {
    let h = Harness::start().await;
    h.commit("topic", &[("dos.txt", "\u{feff}one\r\ntwo")])
        .await;
    let ids = [
        h.suggest("a.txt", [20, 21], "twenty\r\n").await,
        h.suggest("a.txt", [10, 10], "ten\r\nand more\r\n").await,
        h.suggest("dos.txt", [2, 2], "2\r\n3\r\n").await,
    ];
    let parent = h
        .commit("topic", &[("a.txt", &lines(&[(1, "a\nb"), (10, "ten")]))])
        .await;
    h.send("carol", APPLY, json!({"comments": ids}), 403).await;
    let commit = h
        .send("bob", APPLY, json!({"comments": ids}), 201)
        .await
        .json()["commit_id"]
        .clone();

    let expected =
        lines(&[(1, "a\nb"), (10, "ten\nand more"), (20, "twenty")]).replace("line 21\n", "");
    assert_eq!(h.file("topic", "a.txt").await, expected);
    assert_eq!(h.file("topic", "dos.txt").await, "\u{feff}one\r\n2\r\n3");
    let message =
        "Apply suggestions from code review\n\nCo-authored-by: alice <alice@noreply.localhost>";
    assert_eq!(
        h.git(&["log", "-1", "--format=%P %an %B"]).await,
        format!("{parent} bob {message}")
    );
    assert_eq!(h.get("/pulls/1").await["head"]["sha"], commit);
    assert_eq!(
        h.get("/branches/topic").await["commit"]["verification"]["verified"],
        true
    );
    assert_eq!(
        h.get("/pulls/1/comments").await[1]["applied_commit_id"],
        commit
    );
    assert_eq!(h.summary().await.unresolved_threads, 0);
    let again = h
        .send("bob", APPLY, json!({"comments": [ids[1]]}), 409)
        .await;
    assert!(again.message().contains("already applied"));
}

#[tokio::test]
async fn outdated_overlapping_and_empty_suggestions_are_refused() {
    let h = Harness::start().await;
    let outdated = h.suggest("a.txt", [10, 10], "x\n").await;
    let overlapping = [
        h.suggest("a.txt", [1, 2], "x\n").await,
        h.suggest("a.txt", [2, 3], "y\n").await,
    ];
    let same = h.suggest("a.txt", [5, 5], "line 5\n").await;
    let plain = h.comment("a.txt", [5, 5], "No suggestion.").await;
    let head = h
        .commit("topic", &[("a.txt", &lines(&[(10, "TEN")]))])
        .await;
    for (comments, status, expected) in [
        (json!([overlapping[0], outdated]), 409, "outdated"),
        (json!(overlapping), 409, "the same line"),
        (json!([same]), 422, "nothing would change"),
        (json!([plain]), 422, "not a submitted suggestion"),
        (json!([]), 422, "`comments`"),
        (json!([overlapping[0], 1]), 404, "not found"),
    ] {
        let message = h
            .send("bob", APPLY, json!({"comments": comments}), status)
            .await
            .message();
        assert!(message.contains(expected), "{message}");
    }
    assert_eq!(h.tip("alice", "refs/heads/topic").await, Some(head));
}

#[tokio::test]
async fn a_maintainer_commits_to_a_fork_only_if_that_is_allowed() {
    let h = Harness::start().await;
    h.fork("carol").await;
    h.commit("carol:fix", &[("b.txt", "b\n")]).await;
    h.open("carol", "carol:fix").await;
    let comment = json!({"path": "b.txt", "new_position": 1, "body": "```suggestion\nB\n```"});
    let id = h
        .send("alice", "POST /pulls/2/comments", comment, 201)
        .await
        .json()["id"]
        .clone();
    h.send("alice", APPLY, json!({"comments": [id]}), 404).await;
    for (is_allowed, status) in [(false, 403), (true, 201)] {
        h.send(
            "carol",
            "PATCH /pulls/2",
            json!({"allow_maintainer_edit": is_allowed}),
            201,
        )
        .await;
        h.send(
            "alice",
            "POST /pulls/2/suggestions",
            json!({"comments": [id], "message": "Fix b"}),
            status,
        )
        .await;
    }
    assert_eq!(h.file("carol:fix", "b.txt").await, "B\n");
    assert_eq!(
        h.git(&["log", "-1", "--format=%an %B"]).await,
        "alice Fix b"
    );
}

#[tokio::test]
async fn a_suggestion_that_was_edited_after_it_was_read_is_refused() {
    let h = Harness::start().await;
    let id = h.suggest("a.txt", [10, 10], "harmless\n").await;
    let comment = format!("/pulls/comments/{id}");
    let seen = h.get(&comment).await["version"].clone();
    let edit = json!({"body": "```suggestion\nother\n```"});
    let edited = h
        .send("alice", &format!("PATCH {comment}"), edit, 200)
        .await
        .json();
    for (versions, status) in [
        (json!([seen]), 409),
        (json!([]), 422),
        (json!([edited["version"]]), 201),
    ] {
        h.send(
            "bob",
            APPLY,
            json!({"comments": [id], "versions": versions}),
            status,
        )
        .await;
    }
    assert_eq!(h.file("topic", "a.txt").await, lines(&[(10, "other")]));
}
