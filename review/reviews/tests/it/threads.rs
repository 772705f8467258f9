//! Threads, their lines across pushes, and viewed files.

use platform_db::sql;
use serde_json::json;

use crate::review_reviews::{Harness, lines};

const PLACE: [&str; 5] = ["path", "side", "start_line", "line", "outdated"];

#[tokio::test]
async fn threads_follow_their_lines_until_those_change() {
    let h = Harness::start().await;
    let places = async || h.listed("", "/pulls/1/comments", &PLACE).await;
    h.comment("a.txt", [10, 10], "one line").await;
    h.comment("a.txt", [20, 22], "three lines").await;
    let old = json!({"path": "a.txt", "old_position": 10, "body": "old side"});
    let old = h
        .send("carol", "POST /pulls/1/comments", old, 201)
        .await
        .json();
    assert_eq!(
        old["diff_hunk"],
        "@@ -7,4 +7,3 @@\n line 7\n line 8\n line 9\n-line 10"
    );
    assert_eq!(
        (&old["position"], &old["original_position"]),
        (&json!(0), &json!(10))
    );

    h.commit(
        "topic",
        &[("a.txt", &lines(&[(10, "ten"), (15, "a\nb\nc")]))],
    )
    .await;
    assert_eq!(
        places().await,
        "a.txt:RIGHT:10:10:false a.txt:RIGHT:22:24:false a.txt:LEFT:10:10:false"
    );
    h.commit("main", &[("a.txt", &lines(&[(1, "one\nmore")]))])
        .await;
    h.rebase().await;
    assert_eq!(
        places().await,
        "a.txt:RIGHT:11:11:false a.txt:RIGHT:23:25:false a.txt:LEFT:11:11:false"
    );

    h.git(&["mv", "a.txt", "b.txt"]).await;
    let text = lines(&[(1, "one\nmore"), (10, "ten"), (21, "line 21\nbetween")]);
    h.commit_here(&[("b.txt", &text)]).await;
    h.push("topic").await;
    assert_eq!(
        places().await,
        "b.txt:RIGHT:11:11:false a.txt:RIGHT:20:22:true a.txt:LEFT:11:11:false"
    );
    let outdated = &h.get("/pulls/1/comments").await[1];
    assert_eq!(outdated["commit_id"], outdated["original_commit_id"]);
    assert_eq!(h.summary().await.unresolved_threads, 3);
}

#[tokio::test]
async fn threads_outlive_the_commit_on_which_they_started() {
    let h = Harness::start().await;
    let first = h.tip("alice", "refs/heads/topic").await.unwrap();
    h.comment("a.txt", [10, 10], "moves with a renamed file")
        .await;
    h.comment("a.txt", [20, 20], "becomes outdated").await;
    h.git(&["mv", "a.txt", "b.txt"]).await;
    std::fs::write(
        h.work.join("b.txt"),
        lines(&[(1, "a\nb"), (10, "ten"), (20, "other")]),
    )
    .unwrap();
    h.git(&["commit", "-qa", "--amend", "--no-edit"]).await;
    h.push("topic").await;
    h.wait_for_head(1, &h.git(&["rev-parse", "HEAD"]).await)
        .await;
    // Rows that still name the first head name a missing commit, as they do after pruning.
    let prune = sql!(
        "UPDATE review_threads SET anchor_commit = $2 WHERE anchor_commit = $1",
        first,
        "1".repeat(40)
    );
    assert_eq!(h.forge.forge.db.execute(prune).await.unwrap().changed(0), 1);
    assert_eq!(
        h.listed("", "/pulls/1/comments", &PLACE).await,
        "b.txt:RIGHT:11:11:false a.txt:RIGHT:20:20:true"
    );
    assert!(
        h.get("/pulls/1/comments").await[1]["diff_hunk"]
            .as_str()
            .unwrap()
            .ends_with("\n line 20")
    );

    h.git(&["mv", "b.txt", "a.txt"]).await;
    h.commit_here(&[("a.txt", &lines(&[(1, "a\nb"), (10, "ten")]))])
        .await;
    h.push("topic").await;
    assert_eq!(
        h.listed("", "/pulls/1/comments", &PLACE).await,
        "a.txt:RIGHT:11:11:false a.txt:RIGHT:21:21:false"
    );
}

#[tokio::test]
async fn replies_edits_and_resolving_need_their_permissions() {
    let h = Harness::start().await;
    let first = h.comment("a.txt", [10, 10], "Why?").await;
    let reply = h
        .send(
            "carol",
            &format!("POST /pulls/1/comments/{first}/replies"),
            json!({"body": "Because."}),
            201,
        )
        .await
        .json();
    assert_eq!(reply["in_reply_to_id"], first);
    let (first, reply) = (
        format!("/pulls/comments/{first}"),
        format!("/pulls/comments/{}", reply["id"]),
    );

    h.send(
        "carol",
        &format!("PATCH {first}"),
        json!({"body": "x"}),
        403,
    )
    .await;
    h.call("carol", &format!("DELETE {first}"), 403).await;
    h.send("carol", &format!("PATCH {reply}"), json!({"body": ""}), 422)
        .await;
    h.send(
        "carol",
        &format!("PATCH {reply}"),
        json!({"body": "Edited."}),
        200,
    )
    .await;
    h.call("carol", &format!("POST {reply}/resolve"), 403).await;
    h.call("bob", &format!("POST {reply}/resolve"), 204).await;
    assert_eq!(h.get(&first).await["resolver"]["login"], "bob");
    assert_eq!(h.summary().await.unresolved_threads, 0);
    h.call("alice", &format!("POST {first}/unresolve"), 204)
        .await;
    assert_eq!(h.summary().await.unresolved_threads, 1);

    h.call("alice", &format!("DELETE {first}"), 204).await;
    assert_eq!(
        h.listed("", "/pulls/1/comments", &["body", "in_reply_to_id"])
            .await,
        "Edited.:null"
    );
    h.call("carol", &format!("DELETE {reply}"), 204).await;
    assert_eq!(h.summary().await.unresolved_threads, 0);
    assert_eq!(h.listed("", "/pulls/1/reviews", &["id"]).await, "");
    assert_eq!(h.get("/pulls/1").await["review_comments"], 0);
}

#[tokio::test]
async fn a_file_stays_viewed_until_it_changes() {
    let h = Harness::start().await;
    let marks = async |user| {
        h.listed(user, "/pulls/1/viewed_files", &["path", "viewed"])
            .await
    };
    let mark = async |options, status| {
        drop(
            h.send("carol", "PUT /pulls/1/viewed_files", options, status)
                .await,
        )
    };
    mark(json!({"path": "README.md", "viewed": true}), 422).await;
    mark(json!({"path": "a.txt", "viewed": true}), 204).await;
    let seen = h.commit("topic", &[("b.txt", "b\n")]).await;
    assert_eq!(marks("carol").await, "a.txt:true b.txt:false");
    assert_eq!(marks("alice").await, "a.txt:false b.txt:false");
    h.commit("topic", &[("a.txt", "other\n")]).await;
    mark(
        json!({"path": "a.txt", "viewed": true, "commit_id": seen}),
        204,
    )
    .await;
    mark(
        json!({"path": "b.txt", "viewed": true, "commit_id": seen}),
        204,
    )
    .await;
    assert_eq!(marks("carol").await, "a.txt:false b.txt:true");
    mark(json!({"path": "b.txt", "viewed": false}), 204).await;
    assert_eq!(marks("carol").await, "a.txt:false b.txt:false");
}
