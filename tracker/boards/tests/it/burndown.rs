//! The burndown of milestones.

use crate::tracker_boards::{World, start};

impl World {
    /// Returns the values of one series, with `-` for none.
    async fn series(&self, name: &str) -> String {
        let response = self.script.send("- GET ~/milestones/v1/burndown").await;
        let days = response.json()["days"].take();
        let values = days
            .as_array()
            .unwrap()
            .iter()
            .map(|day| day[name].to_string());
        Vec::from_iter(values).join(" ").replace("null", "-")
    }
}

#[tokio::test]
async fn the_burndown_follows_closing_reopening_and_new_scope() {
    let mut world = start().await;
    let due = world.day(4);
    world.script.set("due", due);
    world
        .run(
            r#"
        alice POST ~/milestones {"title":"v1","due_on":"$dueT12:00:00Z"} => 201 as v1
        alice POST ~/issues {"title":"a","milestone":$v1} => 201
        alice POST ~/issues {"title":"b","milestone":$v1} => 201
        alice POST ~/issues {"title":"c","milestone":$v1} => 201
        alice POST ~/issues {"title":"d"} => 201
    "#,
        )
        .await;
    world.pass_days(1);
    world
        .run(
            r#"
        alice PATCH ~/issues/1 {"state":"closed"} => 201
        alice PATCH ~/issues/2 {"state":"closed"} => 201
        alice PATCH ~/issues/4 {"state":"closed"} => 201
    "#,
        )
        .await;
    world.pass_days(1);
    world
        .run(
            r#"
        alice PATCH ~/issues/2 {"state":"open"} => 201
        alice PATCH ~/issues/4 {"milestone":$v1} => 201
        - GET ~/milestones/$v1/burndown => 200 {"milestone":{"open_issues":2,"closed_issues":2}}
        - GET ~/milestones/v2/burndown => 404
    "#,
        )
        .await;
    assert_eq!(world.series("open").await, "3 1 2 - -");
    assert_eq!(world.series("total").await, "3 3 4 - -");
    assert_eq!(world.series("ideal").await, "4 3 2 1 0");

    let list = world
        .script
        .forge
        .get("/alice/project/milestones")
        .await
        .text();
    let path = world
        .script
        .expand("/alice/project/milestones/$v1/burndown");
    assert!(list.contains(&path));
    let page = world.script.forge.get(&path).await.text();
    assert!(page.contains("Open 3, Total 3, Ideal 4") && page.contains("Days left"));

    // An overdue milestone goes on until it is closed.
    world.pass_days(3);
    world
        .run(r#"alice PATCH ~/milestones/v1 {"state":"closed"} => 200"#)
        .await;
    world.pass_days(2);
    assert_eq!(world.series("open").await, "3 1 2 2 2 2");
}

#[tokio::test]
async fn the_burndown_counts_only_what_the_viewer_reads() {
    let mut world = start().await;
    world
        .open_pull(&world.repository("alice", "project").await, "change")
        .await;
    world
        .run(r#"alice POST ~/milestones {"title":"v1"} => 201 as v1"#)
        .await;
    assert_eq!(world.series("open").await, "0");
    world
        .run(
            r#"
        alice POST ~/issues {"title":"a","milestone":$v1} => 201
        alice PATCH ~/issues/1 {"milestone":$v1} => 201
        - GET ~/milestones/v1/burndown => 200 {"days":[{"open":2,"ideal":null}]}
        alice PATCH ~ {"has_pull_requests":false} => 200
        - GET ~/milestones/v1/burndown => 200 {"days":[{"open":1}]}
        alice PATCH ~/milestones/v1 {"due_on":"9000-01-01T00:00:00Z"} => 200
    "#,
        )
        .await;
    assert_eq!(world.series("open").await.split(' ').count(), 367);
    world
        .run(
            r#"
        alice PATCH ~ {"private":true} => 200
        bob GET ~/milestones/v1/burndown => 404
    "#,
        )
        .await;
}
