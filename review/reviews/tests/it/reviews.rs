//! Verdicts, their staleness, and who may do what.

use platform_db::sql;
use serde_json::json;
use tracker_core::Verdict;

use crate::review_reviews::{Harness, lines};

#[tokio::test]
async fn a_pending_review_exists_only_for_its_author() {
    let h = Harness::start().await;
    h.send(
        "bob",
        "POST /pulls/1/requested_reviewers",
        json!({"reviewers": ["alice"]}),
        201,
    )
    .await;
    let comment = |body| json!({"comments": [{"path": "a.txt", "new_position": 10, "old_position": 0, "body": body}]});
    let pending = h.review("alice", comment("first")).await;
    let again = h.review("alice", comment("second")).await;
    assert_eq!(
        (&again["id"], &again["state"], &again["comments_count"]),
        (&pending["id"], &json!("PENDING"), &json!(2))
    );
    let review = format!("/pulls/1/reviews/{}", pending["id"]);
    let id = &h.get(&format!("{review}/comments")).await[0]["id"];
    for user in ["bob", ""] {
        let states = h.listed(user, "/pulls/1/reviews", &["state"]).await;
        assert_eq!(states, "REQUEST_REVIEW");
        assert_eq!(h.listed(user, "/pulls/1/comments", &["id"]).await, "");
        for path in [
            review.clone(),
            format!("{review}/comments"),
            format!("/pulls/comments/{id}"),
        ] {
            h.call(user, &format!("GET {path}"), 404).await;
        }
    }
    h.send(
        "bob",
        &format!("POST /pulls/1/comments/{id}/replies"),
        json!({"body": "x"}),
        404,
    )
    .await;
    h.call("bob", &format!("DELETE {review}"), 404).await;
    assert_eq!(h.summary().await.unresolved_threads, 0);

    h.comment("a.txt", [9, 9], "single").await;
    assert_eq!(
        h.listed("alice", "/pulls/1/reviews", &["state"]).await,
        "COMMENT PENDING"
    );
    let submit = json!({"event": "REQUEST_CHANGES"});
    h.send("alice", &format!("POST {review}"), submit.clone(), 200)
        .await;
    h.send("alice", &format!("POST {review}"), submit, 422)
        .await;
    assert_eq!(
        h.listed("", "/pulls/1/comments", &["body"]).await,
        "single first second"
    );
    assert_eq!(
        h.listed("", "/pulls/1/reviews", &["state", "official"])
            .await,
        "COMMENT:true REQUEST_CHANGES:true"
    );
    let pull = h.get("/pulls/1").await;
    assert_eq!(
        (&pull["review_comments"], &pull["requested_reviewers"]),
        (&json!(3), &json!([]))
    );
    assert_eq!(h.summary().await.unresolved_threads, 3);
}

#[tokio::test]
async fn bad_input_is_refused_by_name_and_stores_nothing() {
    let h = Harness::start().await;
    let main = h.tip("alice", "refs/heads/main").await;
    let on = |path, start, end| json!({"path": path, "start_line": start, "new_position": end, "body": "x"});
    for (user, options, expected) in [
        ("bob", json!({"event": "APPROVED"}), "your own pull request"),
        (
            "bob",
            json!({"event": "REQUEST_CHANGES", "body": "x"}),
            "your own pull request",
        ),
        ("alice", json!({"event": "COMMENT", "body": " "}), "`body`"),
        ("alice", json!({"event": "MAYBE"}), "`event`"),
        ("alice", json!({"body": "é".repeat(65_537)}), "body"),
        ("alice", json!({"body": "a\0b"}), "NUL"),
        ("alice", json!({"commit_id": "abc"}), "`commit_id`"),
        (
            "alice",
            json!({"commit_id": main}),
            "not a commit of this pull request",
        ),
        (
            "alice",
            json!({"comments": [on("a.txt", 1, 1), on("README.md", 1, 1)]}),
            "does not change \"README.md\"",
        ),
        (
            "alice",
            json!({"comments": [on("a.txt", 1, 31)]}),
            "no line 31",
        ),
        (
            "alice",
            json!({"comments": [on("a.txt", 5, 4)]}),
            "first line",
        ),
        (
            "alice",
            json!({"comments": [on("a.txt", 0, 0)]}),
            "`new_position`",
        ),
        (
            "alice",
            json!({"comments": vec![on("a.txt", 1, 1); 101]}),
            "at most 100",
        ),
    ] {
        let message = h
            .send(user, "POST /pulls/1/reviews", options, 422)
            .await
            .message();
        assert!(message.contains(expected), "{message}");
    }
    assert_eq!(h.listed("alice", "/pulls/1/reviews", &["id"]).await, "");
    let most = json!({"event": "COMMENT", "body": "é".repeat(65_536), "comments": vec![on("a.txt", 1, 30); 100]});
    assert_eq!(h.review("alice", most).await["comments_count"], 100);

    let db = &h.forge.forge.db;
    db.execute(sql!("UPDATE review_comments SET body_size = 65000"))
        .await
        .unwrap();
    let full = h
        .send("carol", "POST /pulls/1/comments", on("a.txt", 1, 1), 422)
        .await;
    assert!(full.message().contains("6 MiB"), "{}", full.message());
}

#[tokio::test]
async fn an_approval_survives_only_pushes_that_keep_the_changes() {
    let h = Harness::start().await;
    let is_stale = async || h.summary().await.verdicts[0].is_stale;
    let seen = h.review("alice", json!({"event": "APPROVED"})).await["commit_id"].clone();
    h.review(
        "alice",
        json!({"event": "COMMENT", "body": "A comment keeps the verdict."}),
    )
    .await;
    assert!(!is_stale().await);

    let main = h
        .commit("main", &[("a.txt", &lines(&[(1, "one\nmore")]))])
        .await;
    h.checkout("topic").await;
    h.git(&["merge", "-q", "--no-edit", &main]).await;
    h.push("topic").await;
    assert!(!is_stale().await, "a clean merge of the base");
    h.commit("main", &[("b.txt", "b\n")]).await;
    let head = h.rebase().await;
    assert!(!is_stale().await, "a clean rebase");
    h.wait_for_head(1, &head).await;
    let carried = sql!("SELECT carried_head FROM reviews WHERE is_latest = 1");
    assert_eq!(
        h.forge.forge.db.fetch_one::<String>(carried).await.unwrap(),
        head
    );

    let main = h.commit("main", &[("c.txt", "c\n")]).await;
    h.checkout("topic").await;
    h.git(&["merge", "-q", "--no-commit", &main]).await;
    h.commit_here(&[("c.txt", "hidden in the merge\n")]).await;
    h.push("topic").await;
    assert!(is_stale().await, "a merge with changes of its own");
    assert_eq!(h.summary().await.verdicts[0].commit.to_string(), seen);

    let late = h
        .review("alice", json!({"event": "APPROVED", "commit_id": head}))
        .await;
    assert_eq!(
        late["stale"], true,
        "an approval of the head that the reviewer saw"
    );
    assert_eq!(
        h.review("alice", json!({"event": "APPROVED"})).await["stale"],
        false
    );
    assert!(!is_stale().await);
}

#[tokio::test]
async fn another_base_that_adds_to_the_diff_makes_reviews_stale() {
    let h = Harness::start().await;
    h.checkout("main").await;
    h.git(&["checkout", "-q", "HEAD~"]).await;
    h.push("older").await;
    let pending = h.review("carol", json!({"body": "Good."})).await;
    h.review("alice", json!({"event": "APPROVED"})).await;
    h.send("bob", "PATCH /pulls/1", json!({"base": "older"}), 201)
        .await;
    assert!(h.summary().await.verdicts[0].is_stale);
    let submit = format!("POST /pulls/1/reviews/{}", pending["id"]);
    h.send("carol", &submit, json!({"event": "APPROVED"}), 409)
        .await;
}

#[tokio::test]
async fn dismissing_or_deleting_a_verdict_brings_no_earlier_one_back() {
    let h = Harness::start().await;
    let verdicts = async || {
        h.summary()
            .await
            .verdicts
            .iter()
            .map(|it| it.verdict)
            .collect::<Vec<_>>()
    };
    h.review("carol", json!({"event": "APPROVED"})).await;
    let objection = h
        .review("carol", json!({"event": "REQUEST_CHANGES", "body": "No."}))
        .await;
    let review = format!("/pulls/1/reviews/{}", objection["id"]);
    assert_eq!(objection["official"], false);
    assert_eq!(verdicts().await, [Verdict::ChangesRequested]);

    let (dismiss, options) = (
        format!("POST {review}/dismissals"),
        json!({"message": "Done.", "priors": true}),
    );
    for (user, status) in [
        ("", 401),
        ("carol", 403),
        ("bob", 403),
        ("alice", 200),
        ("alice", 200),
    ] {
        h.send(user, &dismiss, options.clone(), status).await;
    }
    assert_eq!(
        h.listed("", "/pulls/1/reviews", &["dismissed"]).await,
        "true true"
    );
    assert_eq!(
        (verdicts().await, h.summary().await.commenters.len()),
        (vec![], 1)
    );
    h.call("bob", &format!("POST {review}/undismissals"), 403)
        .await;
    h.send(
        "alice",
        &format!("POST {review}/undismissals"),
        json!({"priors": true}),
        200,
    )
    .await;
    assert_eq!(verdicts().await, [Verdict::ChangesRequested]);

    h.call("bob", &format!("DELETE {review}"), 403).await;
    h.call("alice", &format!("DELETE {review}"), 204).await;
    assert_eq!(
        h.listed("", "/pulls/1/reviews", &["state", "dismissed"])
            .await,
        "APPROVED:false"
    );
    assert_eq!(verdicts().await, []);
}

#[tokio::test]
async fn closed_blocked_and_archived_limit_reviews() {
    let h = Harness::start().await;
    let attempt = async |user, event, status| {
        h.send(
            user,
            "POST /pulls/1/reviews",
            json!({"event": event, "body": "x"}),
            status,
        )
        .await;
    };
    h.send("bob", "PATCH /pulls/1", json!({"state": "closed"}), 201)
        .await;
    attempt("carol", "APPROVED", 422).await;
    attempt("carol", "COMMENT", 200).await;
    let (forge, owner) = (&h.forge.forge, h.repository().await.owner);
    let carol = forge.accounts.by_name("carol").await.unwrap().unwrap();
    forge.social().block(&owner, &carol, "").await.unwrap();
    attempt("carol", "COMMENT", 403).await;
    h.send("alice", "PATCH ", json!({"archived": true}), 200)
        .await;
    attempt("alice", "COMMENT", 423).await;
}

#[tokio::test]
async fn a_purge_removes_all_rows() {
    let h = Harness::start().await;
    h.comment("a.txt", [10, 10], "x").await;
    h.send(
        "alice",
        "PUT /pulls/1/viewed_files",
        json!({"path": "a.txt", "viewed": true}),
        204,
    )
    .await;
    let repository = h.repository().await;
    domain::repositories::PurgeStep::purge(&h.reviews, &repository)
        .await
        .unwrap();
    for table in [
        "reviews",
        "review_threads",
        "review_comments",
        "review_viewed_files",
    ] {
        let count = h
            .forge
            .forge
            .db
            .fetch_one::<u64>(sql!(format!("SELECT count(*) FROM {table}")));
        assert_eq!(count.await.unwrap(), 0, "{table}");
    }
}

#[tokio::test]
async fn an_awaited_review_is_listed_last() {
    let h = Harness::start().await;
    h.review("bob", json!({"event": "COMMENT", "body": "Ready"}))
        .await;
    let request = json!({"reviewers": ["alice"]});
    h.send("bob", "POST /pulls/1/requested_reviewers", request, 201)
        .await;
    let states = async |query: &str| {
        let path = format!("/pulls/1/reviews?{query}");
        h.listed("", &path, &["state"]).await
    };
    assert_eq!(states("").await, "COMMENT REQUEST_REVIEW");
    for (page, expected) in [(1, "COMMENT"), (2, "REQUEST_REVIEW"), (3, "")] {
        assert_eq!(states(&format!("limit=1&page={page}")).await, expected);
    }
    let entry = &h.get("/pulls/1/reviews").await[1];
    assert_eq!(entry["user"]["login"], "alice");
    let path = format!("/pulls/1/reviews/{}", entry["id"]);
    assert_eq!(&h.get(&path).await, entry);
    assert_eq!(h.get(&format!("{path}/comments")).await, json!([]));

    h.review("alice", json!({"event": "APPROVED"})).await;
    assert_eq!(states("").await, "COMMENT APPROVED");
}
