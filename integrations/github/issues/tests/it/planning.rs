//! Labels and milestones.

use github_testkit::pluck;
use platform_db::sql;
use serde_json::json;

use crate::github_issues::{assert_lists, fields, start};

#[tokio::test]
async fn labels_are_addressed_by_name_and_created_when_added() {
    let (_project, [alice, ..]) = start().await;
    let label = alice
        .send("POST ~/labels", json!({"name": "size/x l"}), 201)
        .await
        .json();
    assert_eq!(alice.get(label["url"].as_str().unwrap()).await, label);
    let taken = alice
        .send("POST ~/labels", json!({"name": "Size/X L"}), 422)
        .await
        .json();
    assert_eq!(
        fields(&taken["errors"][0], "field code"),
        "name already_exists"
    );
    alice
        .send(
            "PATCH ~/labels/size/x%20l",
            json!({"new_name": "big", "color": "FF0000"}),
            200,
        )
        .await;
    alice
        .send("POST ~/issues", json!({"title": "x"}), 201)
        .await;
    let labels = alice
        .send("POST ~/issues/1/labels", json!(["BIG", "new", "New"]), 200)
        .await
        .json();
    assert_eq!(pluck(&labels, "color"), "ff0000 ededed");
    alice
        .send(
            "PUT ~/issues/1/labels",
            json!({"labels": [{"name": "a"}, "new"]}),
            200,
        )
        .await;
    alice.call("DELETE ~/issues/1/labels/new", 200).await;
    let absent = alice.call("DELETE ~/issues/1/labels/new", 404).await.json();
    assert_eq!(fields(&absent, "message"), "Label does not exist");
    let labels = alice.get("~/issues/1/labels").await;
    assert_eq!(pluck(&labels, "name"), "a");
    alice.call("DELETE ~/issues/1/labels", 204).await;
    assert_eq!(alice.get("~/issues/1/labels").await, json!([]));
    alice.call("DELETE ~/labels/big", 204).await;
    let labels = alice.get("~/labels").await;
    assert_eq!(pluck(&labels, "name"), "a new");
}

#[tokio::test]
async fn milestones_keep_their_numbers_also_if_stored_without_one() {
    let (project, [alice, ..]) = start().await;
    alice
        .send(
            "POST ~/milestones",
            json!({"title": "a", "due_on": "2040-01-02T03:00:00Z"}),
            201,
        )
        .await;
    // As an import or an earlier release stores them.
    let insert = "INSERT INTO milestones (id, repository_id, title, title_key, description, created, updated) \
         VALUES (7, $1, 'b', 'b', '', 1, 1), (5, $1, 'c', 'c', '', 2, 2)";
    let insert = sql!(insert, project.repository().await.key);
    project.forge.forge.db.execute(insert).await.unwrap();
    let third = alice.get("~/milestones/3").await;
    assert_eq!(fields(&third, "title number"), "c 3");
    alice.call("DELETE ~/milestones/2", 204).await;
    alice.call("GET ~/milestones/2", 404).await;
    alice
        .send(
            "POST ~/milestones",
            json!({"title": "d", "state": "closed"}),
            201,
        )
        .await;
    let taken = alice
        .send("POST ~/milestones", json!({"title": "d"}), 422)
        .await
        .json();
    assert_eq!(fields(&taken, "errors/0/code"), "already_exists");
    alice
        .send(
            "POST ~/issues",
            json!({"title": "x", "milestone": 1, "labels": ["bug"]}),
            201,
        )
        .await;
    alice
        .send("PATCH ~/issues/1", json!({"state": "closed"}), 200)
        .await;
    let cases = [
        ("", "1 3"),
        ("state=all&direction=desc", "4 3 1"),
        ("sort=completeness", "3 1"),
    ];
    assert_lists(&alice, "~/milestones", "number", &cases).await;
    let edited = alice
        .send("PATCH ~/milestones/1", json!({"due_on": null}), 200)
        .await
        .json();
    assert_eq!(fields(&edited, "due_on closed_issues"), "null 1");
    let labels = alice.get("~/milestones/1/labels").await;
    assert_eq!(pluck(&labels, "name"), "bug");
}
