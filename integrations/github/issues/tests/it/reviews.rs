//! Reviews and inline comments.

use github_testkit::pluck;
use platform_testkit::pulls::Project;
use serde_json::{Value, json};

use crate::github_issues::{assert_lists, fields, start};

/// Opens a pull request that changes the lines 2 and 18 of the file `f`, which makes two hunks.
async fn open(project: &Project) -> String {
    let old = String::from_iter((1..=20).map(|line| format!("<{line}>\n")));
    let new = old.replace("<2>", "two").replace("<18>", "eighteen");
    project.commit("main", &[("f", &old)]).await;
    project.commit("topic", &[("f", &new)]).await;
    project.open("carol", "topic").await;
    new
}

#[tokio::test]
async fn reviews_are_requested_and_withdrawn() {
    let (project, [alice, ..]) = start().await;
    open(&project).await;
    let path = "~/pulls/1/requested_reviewers";
    alice
        .send(
            &format!("POST {path}"),
            json!({"reviewers": ["carol"]}),
            422,
        )
        .await;
    alice
        .send(
            &format!("POST {path}"),
            json!({"reviewers": ["alice", "bob"]}),
            201,
        )
        .await;
    let pull = alice
        .send(
            &format!("DELETE {path}"),
            json!({"reviewers": ["alice"]}),
            200,
        )
        .await
        .json();
    assert_eq!(pluck(&pull["requested_reviewers"], "login"), "bob");
    assert_eq!(alice.get(path).await["users"], pull["requested_reviewers"]);
    let events = alice.get("~/issues/1/events").await;
    assert_eq!(
        pluck(&events, "requested_reviewer/login"),
        "alice bob alice"
    );
}

#[tokio::test]
async fn a_pending_review_is_private_until_it_is_submitted() {
    let (project, [alice, bob, _]) = start().await;
    open(&project).await;
    let comments =
        json!([{"path": "f", "line": 2, "body": "a"}, {"path": "f", "position": 12, "body": "b"}]);
    let review = bob
        .send("POST ~/pulls/1/reviews", json!({"comments": comments}), 200)
        .await
        .json();
    assert_eq!(fields(&review, "state"), "PENDING");
    let url = format!("~/pulls/1/reviews/{}", review["id"]);
    let comments = bob.get(&format!("{url}/comments")).await;
    assert_eq!(pluck(&comments, "line"), "2 18");
    alice.call(&format!("GET {url}/comments"), 404).await;
    for path in [
        "~/pulls/1/reviews",
        "~/pulls/1/comments",
        "~/pulls/comments",
    ] {
        assert_eq!(alice.get(path).await, json!([]));
    }
    bob.send("POST ~/pulls/1/reviews", json!({"event": "APPROVE"}), 422)
        .await;
    bob.send(
        &format!("POST {url}/events"),
        json!({"event": "REQUEST_CHANGES"}),
        200,
    )
    .await;
    bob.call(&format!("DELETE {url}"), 422).await;
    alice
        .send(&format!("PUT {url}"), json!({"body": "Yes"}), 403)
        .await;
    bob.send(&format!("PUT {url}"), json!({"body": "No"}), 200)
        .await;
    let review = alice.get(&url).await;
    assert_eq!(fields(&review, "state body"), "CHANGES_REQUESTED No");
    alice
        .send(
            &format!("PUT {url}/dismissals"),
            json!({"message": "Done"}),
            200,
        )
        .await;
    let pending = alice.call("POST ~/pulls/1/reviews", 200).await.json();
    let id = &pending["id"];
    alice
        .call(&format!("DELETE ~/pulls/1/reviews/{id}"), 200)
        .await;
    alice
        .send("POST ~/pulls/1/reviews", json!({"event": "APPROVE"}), 200)
        .await;
    let reviews = alice.get("~/pulls/1/reviews").await;
    assert_eq!(pluck(&reviews, "state"), "DISMISSED APPROVED");
    let timeline = alice.get("~/issues/1/timeline").await;
    assert_eq!(
        pluck(&timeline, "event"),
        "reviewed review_dismissed reviewed"
    );
    assert_eq!(
        fields(&timeline, "1/dismissed_review/state 2/state"),
        "changes_requested approved"
    );
}

#[tokio::test]
async fn comments_convert_between_lines_and_positions() {
    let (project, [_, bob, carol]) = start().await;
    let text = open(&project).await;
    let post = async |mut place: Value, status| {
        (place["path"], place["body"]) = (json!("f"), json!("x"));
        bob.send("POST ~/pulls/1/comments", place, status)
            .await
            .json()
    };
    for place in [
        json!({}),
        json!({"position": 7}),
        json!({"line": 21}),
        json!({"subject_type": "line"}),
        json!({"line": 3, "start_line": 2, "start_side": "LEFT"}),
    ] {
        post(place, 422).await;
    }
    let left = post(json!({"position": 2}), 201).await;
    assert_eq!(
        fields(&left, "side line position start_line"),
        "LEFT 2 2 null"
    );
    let range = post(json!({"start_line": 17, "line": 18}), 201).await;
    let (id, url) = (&range["id"], range["url"].as_str().unwrap());
    carol
        .send(
            &format!("POST ~/pulls/1/comments/{id}/replies"),
            json!({"body": "y"}),
            201,
        )
        .await;
    project
        .commit("topic", &[("f", &format!("zero\n{text}"))])
        .await;
    bob.send(&format!("PATCH {url}"), json!({"body": "z"}), 200)
        .await;
    let moved = carol.get(url).await;
    assert_eq!(
        fields(
            &moved,
            "start_line line position original_line original_position"
        ),
        "18 19 13 18 12"
    );
    let cases = [
        ("", "x z y"),
        ("direction=desc&per_page=2", "y z"),
        ("sort=updated&since=2999-01-01", ""),
    ];
    for path in ["~/pulls/comments", "~/pulls/1/comments"] {
        assert_lists(&carol, path, "body", &cases).await;
    }
    let comments = carol.get("~/pulls/1/comments").await;
    assert_eq!(
        pluck(&comments, "in_reply_to_id"),
        format!("null null {id}")
    );
    carol.call(&format!("DELETE {url}"), 403).await;
    bob.call(&format!("DELETE {url}"), 204).await;
    bob.call(&format!("GET {url}"), 404).await;
}

#[tokio::test]
async fn a_comment_on_a_whole_file_outlasts_changes_of_its_lines() {
    let (project, [_, bob, _]) = start().await;
    open(&project).await;
    let on = |path: &str| json!({"path": path, "body": "x", "subject_type": "file"});
    bob.send("POST ~/pulls/1/comments", on("other"), 422).await;
    let made: Value = bob
        .send("POST ~/pulls/1/comments", on("f"), 201)
        .await
        .json();
    project.commit("topic", &[("f", "rewritten\n")]).await;
    let read = bob.get(made["url"].as_str().unwrap()).await;
    assert_eq!(fields(&read, "subject_type path line"), "file f 1");
}
