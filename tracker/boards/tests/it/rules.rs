//! Automation rules.

use platform_db::{Batch, sql};
use platform_jobs::Event;
use tracker_core::{Change, EntryId, Issue, IssueChanged, Reviewer};

use crate::tracker_boards::{World, start};

async fn kanban() -> World {
    let mut world = start().await;
    world
        .run(r#"alice POST ~/projects {"name":"Plan","template":"kanban"} => 201"#)
        .await;
    world
}

impl World {
    async fn expect_columns(&mut self, columns: &str) {
        self.run(&format!(
            "jobs\n- GET ~/projects/1/cards?sort=title => 200 /column/name={columns}"
        ))
        .await;
    }

    /// Delivers the event of a change once more.
    async fn redeliver(&self, issue: &Issue, change: Change) {
        let event = IssueChanged {
            repository: issue.repository_id,
            issue: issue.id,
            is_pull: issue.is_pull,
            actor: issue.author_id,
            entry: EntryId(1),
            time: issue.created,
            change,
            mentioned: Vec::new(),
        };
        let mut batch = Batch::new();
        event.publish(&self.tracker.db, &mut batch).unwrap();
        self.tracker.db.execute(batch).await.unwrap();
    }
}

#[tokio::test]
async fn cards_follow_their_issues_and_pull_requests() {
    let mut world = kanban().await;
    world
        .run(r#"alice POST ~/issues {"title":"a"} => 201"#)
        .await;
    let pull = world
        .open_pull(&world.repository("alice", "project").await, "b")
        .await;
    world.expect_columns("Todo,Todo").await;
    world
        .run(r#"alice PATCH ~/issues/1 {"assignees":["alice"]} => 201"#)
        .await;
    let reviewer = Reviewer::User(pull.author_id);
    world
        .record(&pull, Change::ReviewRequested { reviewer })
        .await;
    world.expect_columns("In progress,In review").await;
    // The rule for assignments applies only to cards in Todo.
    world
        .run(r#"alice PATCH ~/issues/2 {"assignees":["alice"]} => 201"#)
        .await;
    world.expect_columns("In progress,In review").await;
    world
        .run(r#"alice PATCH ~/issues/1 {"state":"closed"} => 201"#)
        .await;
    let (commit, base) = ("a".repeat(40), "main".to_owned());
    world.record(&pull, Change::Merged { commit, base }).await;
    world.expect_columns("Done,Done").await;
    world
        .run(r#"alice PATCH ~/issues/1 {"state":"open"} => 201"#)
        .await;
    world.expect_columns("Todo,Done").await;

    world
        .run(
            r#"
        alice PATCH ~/projects/1 {"state":"closed"} => 200
        alice PATCH ~/issues/1 {"state":"closed"} => 201
        alice POST ~/issues {"title":"c"} => 201
    "#,
        )
        .await;
    world.expect_columns("Todo,Done").await;
}

#[tokio::test]
async fn late_and_repeated_events_change_nothing_twice() {
    let mut world = kanban().await;
    world
        .run(
            r#"
        alice POST ~/issues {"title":"a","assignees":["alice"]} => 201
        jobs
        - GET ~/projects/1/cards => 200 /column/name=In progress as card
        alice PATCH ~/projects/1/cards/$card {"column":"Todo"} => 200
    "#,
        )
        .await;
    let repository = world.repository("alice", "project").await;
    let issue = world
        .tracker
        .issue(&world.alice, &repository, 1)
        .await
        .unwrap();
    world.redeliver(&issue, Change::Opened).await;
    world.expect_columns("Todo").await;

    // A later change does not bring a removed card back, but a late opening catches up with all.
    world
        .run(
            r#"
        alice DELETE ~/projects/1/cards/$card => 204
        alice PATCH ~/issues/1 {"state":"closed"} => 201
    "#,
        )
        .await;
    world.expect_columns("").await;
    world.redeliver(&issue, Change::Opened).await;
    world.expect_columns("Done").await;
}

#[tokio::test]
async fn a_rule_that_runs_late_does_not_undo_a_move_by_hand() {
    let mut world = kanban().await;
    let pull = world
        .open_pull(&world.repository("alice", "project").await, "a")
        .await;
    let reviewer = Reviewer::User(pull.author_id);
    world
        .record(&pull, Change::ReviewRequested { reviewer })
        .await;
    world.expect_columns("In review").await;
    world.pass_days(1);
    let script = r#"
        - GET ~/projects/1/cards => 200 as card
        alice PATCH ~/projects/1/cards/$card {"column":"Done"} => 200
    "#;
    world.run(script).await;
    // As if the request for a review had not been handled yet.
    let rewind = sql!("UPDATE board_cards SET last_event = 0");
    world.tracker.db.execute(rewind).await.unwrap();
    world
        .redeliver(&pull, Change::ReviewRequested { reviewer })
        .await;
    world.expect_columns("Done").await;
}

#[tokio::test]
async fn rules_that_contradict_each_other_run_once_in_their_order() {
    let mut world = kanban().await;
    world.run(r#"
        alice POST ~/projects/1/rules {"name":"There","event":"opened","filter":"status:todo","column":"Done"} => 201
        alice POST ~/projects/1/rules {"name":"Back","event":"opened","filter":"status:done","column":"Todo","field":"Priority","value":"low"} => 201 {"value":"Low"}
        alice POST ~/issues {"title":"a"} => 201
        jobs
        - GET ~/projects/1/cards => 200 [{"column":{"name":"Todo"},"values":{"Priority":"Low"}}]
        alice POST ~/projects/1/rules {"name":"Loop","event":"moved","column":"Todo"} => 422 rule \"Loop\": the event must be one of opened,
    "#).await;
}

#[tokio::test]
async fn a_rule_ignores_what_happened_before_it() {
    let mut world = start().await;
    world
        .run(r#"alice POST ~/projects {"name":"Plan"} => 201"#)
        .await;
    world.add_cards(&["a"]).await;
    world
        .run(r#"alice PATCH ~/issues/1 {"assignees":["alice"]} => 201"#)
        .await;
    world.pass_days(1);
    world.run(r#"
        alice POST ~/projects/1/rules {"name":"Start","event":"assigned","column":"In progress"} => 201
        alice PATCH ~/issues/1 {"state":"closed"} => 201
    "#).await;
    world.expect_columns("Todo").await;
}

#[tokio::test]
async fn faults_name_their_rule() {
    let mut world = kanban().await;
    world.run(r#"
        alice POST ~/projects/1/rules {"name":"R","event":"closed"} => 422 rule \"R\": it must add, move or set
        alice POST ~/projects/1/rules {"name":"R","event":"closed","column":"Gone"} => 422 rule \"R\": there is no column \"Gone\"
        alice POST ~/projects/1/rules {"name":"R","event":"closed","field":"Priority","value":"Top"} => 422 rule \"R\": there is no option
        alice POST ~/projects/1/rules {"name":"R","event":"closed","add":true,"value":"1"} => 422 rule \"R\": a value needs a field
        alice POST ~/projects/1/rules {"name":"R","event":"closed","add":true,"filter":"size:3"} => 422 rule \"R\": there is no field
        alice POST ~/projects/1/rules {"name":"R","event":"closed","add":true,"filter":"assignee:@me"} => 422 rule \"R\": @me
        alice POST ~/projects/1/columns {"name":"Extra"} => 201 as extra
        alice POST ~/projects/1/fields {"name":"Sprint","type":"iteration","options":[{"name":"Far","start":"2999-01-01","end":"2999-01-14"}]} => 201 as sprint
        alice POST ~/projects/1/rules {"name":"Plan it","event":"opened","column":"Extra","field":"Sprint","value":"Far"} => 201 as rule
        alice DELETE ~/projects/1/columns/$extra => 422 rule \"Plan it\": it needs the column
        alice DELETE ~/projects/1/fields/$sprint => 422 rule \"Plan it\": it needs the field
        alice PATCH ~/projects/1/fields/$sprint {"options":[]} => 422 rule \"Plan it\": it needs the option
        alice PATCH ~/projects/1/rules/$rule {"value":"@current"} => 200 "fault":"no iteration includes
        alice POST ~/issues {"title":"a"} => 201
        jobs
        - GET ~/projects/1/cards => 200 /column/name=Extra
        alice GET ~/projects/1 => 200 "fault":"no iteration includes
    "#).await;
    let alice = platform_testkit::Browser::sign_in(&world.script.forge, "alice").await;
    let page = alice.page("/alice/project/projects/1").await;
    assert!(page.contains("Plan it</a> cannot work: no iteration includes"));
    let today = world.day(0);
    world.run(&format!(r#"
        alice PATCH ~/projects/1/fields/$sprint {{"options":[{{"name":"Now","start":"{today}","end":"{today}"}}]}} => 200
        alice POST ~/issues {{"title":"b"}} => 201
        jobs
        - GET ~/projects/1/cards?q=sprint:now => 200 /title=b
        alice GET ~/projects/1 => 200 !no iteration
    "#)).await;
}
