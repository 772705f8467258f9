//! Deleting issues, repositories and accounts, and the lifetime of attachments.

use std::time::Duration;

use platform_db::sql;
use platform_testkit::Request;
use platform_testkit::api::{call, send};
use serde_json::json;
use tracker_core::limits::{DEAD_EVENT_LIFETIME, UPLOAD_LIFETIME};
use tracker_core::{Issue, LabelOwner, MilestoneEdit, NewIssue, Post, Relation};

use crate::tracker_core::{ALL, Client, World, new_issue};

const TABLES: [&str; 12] = [
    "issues",
    "issue_posts",
    "issue_post_versions",
    "issue_timeline",
    "issue_labels",
    "issue_assignees",
    "issue_mentions",
    "issue_subscriptions",
    "issue_reactions",
    "issue_relations",
    "issue_attachments",
    "blob_references",
];

/// Opens two issues with rows in every table, and with more reactions than one round deletes.
async fn fill(world: &World, alice: &Client) -> [Issue; 2] {
    let (tracker, viewer, repository) = (&alice.tracker, &alice.viewer, &alice.repository);
    tracker
        .apply_label_set(viewer, LabelOwner::Repository(repository), "Default")
        .await
        .unwrap();
    let labels = vec![tracker.usable_labels(repository).await.unwrap()[0].id];
    let assignees = Vec::from_iter(viewer.account());
    let issue = alice
        .create(NewIssue {
            labels,
            assignees,
            ..new_issue("issue", "@bob")
        })
        .await;
    let other = alice.open("other", "#1").await;
    tracker
        .relate(
            viewer,
            (repository, &issue),
            Relation::Related,
            (repository, &other),
            true,
        )
        .await
        .unwrap();
    let comment = alice.comment(&issue, "first").await;
    tracker
        .edit_comment(viewer, repository, &issue, &comment, "second", None)
        .await
        .unwrap();
    alice
        .upload(Some(Post::comment(&issue, &comment)), "log.txt")
        .await;
    let reactions = "WITH RECURSIVE n (v) AS (SELECT CAST(1 AS BIGINT) UNION ALL SELECT v + 1 FROM n WHERE v < 2500) \
         INSERT INTO issue_reactions (issue_id, post_id, content, account_id, created) SELECT $1, $1, 'eyes', v, 1 FROM n";
    tracker.db.execute(sql!(reactions, issue.id)).await.unwrap();
    assert_eq!(
        tracker
            .reaction_counts(viewer, &issue, &[comment.id])
            .await
            .unwrap()[0]
            .total,
        2500
    );
    for table in TABLES {
        assert!(world.count(table).await > 0, "{table}");
    }
    [issue, other]
}

async fn assert_empty(world: &World, tables: &[&str]) {
    world.forge.run_jobs().await;
    for table in tables {
        assert_eq!(world.count(table).await, 0, "{table}");
    }
}

#[tokio::test]
async fn deleting_an_issue_or_a_repository_leaves_no_rows() {
    let world = World::start().await;
    let alice = world.client("alice", "public").await;
    let (tracker, viewer, repository) = (&alice.tracker, &alice.viewer, &alice.repository);
    for issue in fill(&world, &alice).await {
        tracker
            .delete_issue(viewer, repository, &issue)
            .await
            .unwrap();
    }
    assert_empty(&world, &TABLES).await;
    assert_eq!(
        world
            .client("alice", "public")
            .await
            .repository
            .open_issue_count,
        0
    );

    assert_eq!(fill(&world, &alice).await[0].number, 3);
    alice.upload(None, "unattached.txt").await;
    let edit = MilestoneEdit {
        title: Some("v1".to_owned()),
        ..MilestoneEdit::default()
    };
    tracker
        .create_milestone(viewer, repository, edit)
        .await
        .unwrap();
    call(&world.forge, "alice", "DELETE /repos/alice/public", 204).await;
    call(
        &world.forge,
        "alice",
        &format!("DELETE /deleted/repos/{}", repository.key),
        204,
    )
    .await;
    assert_empty(&world, &TABLES).await;
    assert_empty(
        &world,
        &["labels", "milestones", "counters WHERE name = 'issue'"],
    )
    .await;
}

#[tokio::test]
async fn attachments_are_for_readers_and_unattached_uploads_expire() {
    let world = World::start().await;
    let alice = world.client("alice", "private").await;
    send(
        &world.forge,
        "alice",
        "PUT /repos/alice/private/collaborators/bob",
        json!({"permission": "read"}),
        204,
    )
    .await;
    let [image, page, unused] = [
        alice.upload(None, "a.svg").await,
        alice.upload(None, "ü.html").await,
        alice.upload(None, "b").await,
    ];
    let get = async |path: String, user: &str| world.forge.send(Request::get(&path).by(user)).await;
    assert_eq!(get(image.path(), "bob").await.status, 404);
    let body = format!("![a]({})", image.path());
    alice
        .create(NewIssue {
            uploads: vec![page.uuid.clone()],
            ..new_issue("issue", &body)
        })
        .await;
    for (file, media_type, disposition) in [
        (&image, "image/svg+xml", "inline;"),
        (&page, "application/octet-stream", "attachment;"),
    ] {
        let response = get(file.path(), "bob").await;
        assert_eq!(
            (response.text(), response.header("content-type")),
            (file.name.clone(), Some(media_type))
        );
        assert!(
            response
                .header("content-disposition")
                .unwrap()
                .starts_with(disposition)
        );
        assert!(
            response
                .header("content-security-policy")
                .unwrap()
                .contains("sandbox")
        );
        assert_eq!(get(file.path(), "carol").await.status, 404);
        assert_eq!(world.forge.get(&file.path()).await.status, 404);
    }
    world.forge.frontend().flush().await;
    assert_eq!(
        world.count("issue_attachments WHERE downloads = 1").await,
        2
    );
    assert_eq!(get(unused.path(), "alice").await.status, 200);
    world
        .clock
        .advance(UPLOAD_LIFETIME + Duration::from_secs(3600));
    world.forge.run_jobs().await;
    assert_eq!(get(unused.path(), "alice").await.status, 404);
    assert_eq!(world.count("blob_references").await, 2);
}

#[tokio::test]
async fn issues_outlive_their_authors_and_their_organization() {
    let world = World::start().await;
    let (forge, tracker) = (&world.forge, &world.tracker);
    world.rest("POST /orgs", json!({"username": "acme"})).await;
    world
        .rest("POST /orgs/acme/repos", json!({"name": "app"}))
        .await;
    world
        .rest("PUT /repos/acme/app/collaborators/bob", json!({}))
        .await;
    let alice = world.client("alice", "acme/app").await;
    let bob = world.client("bob", "acme/app").await;
    let organizations = &forge.forge.organizations;
    let acme = organizations.namespace(&alice.viewer, "acme").await;
    let acme = acme.unwrap().unwrap();
    let owner = LabelOwner::Organization(&acme);
    tracker
        .apply_label_set(&alice.viewer, owner, "Default")
        .await
        .unwrap();
    let label = tracker.labels(&bob.viewer, owner, ALL).await.unwrap().items[0].id;
    let mut new = new_issue("issue", "");
    (new.labels, new.assignees) = (vec![label], Vec::from_iter(bob.viewer.account()));
    let issue = bob.create(new).await;
    let details = tracker.detail(&bob.repository, issue.clone()).await;
    assert_eq!(details.unwrap().labels.len(), 1);

    let accounts = &forge.frontend().forge().accounts;
    accounts
        .delete(bob.viewer.user().unwrap(), false)
        .await
        .unwrap();
    let transfer = json!({"new_owner": "alice"});
    world.rest("POST /repos/acme/app/transfer", transfer).await;
    let details = tracker
        .detail(&world.client("alice", "app").await.repository, issue)
        .await
        .unwrap();
    assert_eq!(
        (
            details.author.name.as_str(),
            details.assignees.len(),
            details.labels.len()
        ),
        ("Ghost", 0, 1)
    );
    call(forge, "alice", "DELETE /orgs/acme", 204).await;
    assert_empty(
        &world,
        &[
            "labels WHERE is_organization = 1",
            "issue_subscriptions",
            "issues WHERE assignee_count <> 0",
        ],
    )
    .await;
}

#[tokio::test]
async fn dead_jobs_that_may_quote_a_deleted_comment_expire() {
    let world = World::start().await;
    let db = &world.tracker.db;
    let insert = "INSERT INTO jobs (id, name, state, created, failed, last_error, payload) \
         VALUES ($1, $2, 'dead', $3, $3, '', 'quoted')";
    for (id, name) in [(1_i64, "issue.changed/webhooks"), (2, "another.job")] {
        db.execute(sql!(insert, id, name, db.now())).await.unwrap();
    }
    let two_hours = Duration::from_secs(2 * 3600);
    for (wait, left) in [(two_hours, 2), (DEAD_EVENT_LIFETIME, 1)] {
        world.clock.advance(wait);
        world.forge.run_jobs().await;
        assert_eq!(world.count("jobs WHERE payload = 'quoted'").await, left);
    }
    assert_eq!(world.count("jobs WHERE name = 'another.job'").await, 1);
}
