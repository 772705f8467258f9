//! The work that issues avoid: jobs that would do nothing, and rendering a text again.

use platform_db::{Batch, sql};
use platform_jobs::Event;
use tracker_core::{Change, EntryId, IssueChanged, IssueEdit};

use crate::tracker_core::{Client, World};

#[tokio::test]
async fn a_change_enqueues_no_job_for_subscribers_that_ignore_it() {
    let world = World::start().await;
    let issue = world.client("alice", "public").await.open("one", "").await;
    world.forge.run_jobs().await;
    let db = &world.tracker.db;
    for name in ["boards", "merge", "time"] {
        let insert = "INSERT INTO event_subscriptions (event, job, id) VALUES ($1, $2, $3)";
        let job = format!("issue.changed/{name}");
        let row = sql!(insert, IssueChanged::NAME, job, db.new_id());
        db.execute(row).await.unwrap();
    }
    let deleted = Change::Deleted {
        issue: Box::new(issue.clone()),
    };
    for (is_pull, change, expected) in [
        (false, Change::Opened, "activity boards"),
        (false, Change::Pinned, "boards"),
        (true, Change::Opened, "activity boards merge"),
        (false, deleted, "activity boards time"),
    ] {
        let event = IssueChanged {
            repository: issue.repository_id,
            issue: issue.id,
            is_pull,
            actor: issue.author_id,
            entry: EntryId(db.new_id()),
            time: db.now(),
            change,
            mentioned: Vec::new(),
        };
        let mut batch = Batch::new();
        event.publish(db, &mut batch).unwrap();
        let select = "SELECT name FROM jobs WHERE name LIKE 'issue.changed/%' ORDER BY name";
        let selected = batch.push(sql!(select));
        batch.push(sql!("DELETE FROM jobs WHERE name LIKE 'issue.changed/%'"));
        let results = db.execute(batch).await.unwrap();
        let jobs: Vec<String> = results.all(selected).unwrap();
        assert_eq!(jobs.join(" ").replace("issue.changed/", ""), expected);
    }
}

#[tokio::test]
async fn a_cached_text_links_what_each_reader_may_see_now() {
    let world = World::start().await;
    let private = world.client("alice", "private").await;
    let secret = private.open("old title", "").await;
    let alice = world.client("alice", "public").await;
    let bob = world.client("bob", "public").await;
    let render = async |client: &Client| {
        let texts = ["@carol, see alice/private#1"];
        let html = (client.tracker).render(&client.viewer, &client.repository, &texts);
        html.await.unwrap().remove(0).0
    };
    for _ in 0..2 {
        assert!(render(&alice).await.contains("old title"));
        assert!(render(&alice).await.contains("old title"));
        let hidden = render(&bob).await;
        assert!(hidden.contains("href=\"/carol\"") && !hidden.contains("title"));
    }
    assert!(render(&alice).await.contains("old title"));
    let edit = IssueEdit {
        title: Some("new title".to_owned()),
        ..IssueEdit::default()
    };
    private.edit(&secret, edit).await.unwrap();
    assert!(render(&alice).await.contains("new title"));
}
