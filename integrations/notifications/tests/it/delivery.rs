//! The recipients and the removal of notifications.

use std::time::Duration;

use domain::social::Mark;
use domain::{TeamId, Viewer};
use platform_db::Batch;
use tracker_core::{Change, NewIssue, Reviewer, Tracker};

use crate::tracker_notifications::{start, start_with, stored};

#[tokio::test]
async fn watchers_participants_assignees_and_the_mentioned_are_notified_but_not_the_actor() {
    start().await.run(r#"
        bob POST ~/issues {"title":"Crash"} => 201
        jobs
        alice GET /notifications => 200 [{"reason":"watching","unread":true,"subject":{"title":"Crash","type":"Issue","state":"open"},"repository":{"full_name":"alice/project"}}]
        bob GET /notifications => 200 []
        carol GET /notifications => 200 []
        alice POST ~/issues/1/comments {"body":"Since when?"} => 201 as comment
        jobs
        bob GET /notifications => 200 [{"reason":"author","subject":{"latest_comment_html_url":"http://forge.example/alice/project/issues/1#issuecomment-$comment"}}]
        bob PUT /notifications => 205
        alice PATCH ~/issues/comments/$comment {"body":"Since when, @carol?"} => 200
        alice PATCH ~/issues/1 {"title":"Crash at start"} => 201
        jobs
        carol GET /notifications => 200 /reason=mention
        bob GET /notifications => 200 []
        carol PUT /notifications => 205
        alice PUT ~/collaborators/carol {"permission":"write"} => 204
        alice PATCH ~/issues/1 {"assignees":["carol"]} => 201
        jobs
        carol GET /notifications => 200 /reason=assign
        bob GET /notifications => 200 []
        alice PUT /notifications => 205
        carol PATCH ~/issues/1 {"state":"closed"} => 201
        jobs
        alice GET /notifications => 200 [{"reason":"subscribed","subject":{"state":"closed"}}]
        bob GET /notifications/new => 200 {"new":1}
    "#).await;
}

#[tokio::test]
async fn unsubscribing_blocking_and_losing_access_end_notifications() {
    start()
        .await
        .run(
            r#"
        carol POST ~/issues {"title":"Crash"} => 201
        jobs
        alice PUT /notifications => 205
        alice DELETE ~/issues/1/subscriptions/alice => 201
        bob POST ~/issues/1/comments {"body":"@alice"} => 201
        jobs
        alice GET /notifications => 200 []
        carol GET /notifications => 200 /reason=author as thread
        carol PUT /user/blocks/bob => 204
        bob POST ~/issues {"title":"Hello @carol","body":"@carol"} => 201
        jobs
        carol GET /notifications => 200 /subject/title=Crash
        alice PATCH ~ {"private":true} => 200
        alice POST ~/issues {"title":"Secret","body":"@carol"} => 201
        jobs
        carol GET /notifications?all=true => 200 []
        carol GET /notifications/new => 200 {"new":0}
        carol GET /notifications/threads/$thread => 404
        carol GET ~/notifications => 404
        alice PATCH ~ {"private":false} => 200
        carol GET /notifications => 200 /subject/title=Crash
    "#,
        )
        .await;
}

#[tokio::test]
async fn teams_and_their_child_teams_hear_of_mentions_and_review_requests() {
    let mut script = start().await;
    script
        .run(
            r#"
        alice POST /orgs {"username":"acme"} => 201
        alice POST /orgs/acme/repos {"name":"app","private":true} => 201
        alice POST /orgs/acme/teams {"name":"all","includes_all_repositories":true} => 201 as team
        alice POST /orgs/acme/teams {"name":"web","parent":$team} => 201 as child
        alice PUT /teams/$child/members/bob => 204
        alice POST /repos/acme/app/issues {"title":"Plan","body":"@acme/all"} => 201
        jobs
        bob GET /notifications?subject-type=issue => 200 /reason=mention
    "#,
        )
        .await;
    let forge = &script.forge.forge;
    let tracker = Tracker::new(script.forge.frontend().state());
    let alice = forge.accounts.by_name("alice").await.unwrap().unwrap();
    let (actor, viewer) = (alice.id, Viewer::with_password(alice));
    let app = forge
        .repositories
        .find_as(&viewer, "acme", "app")
        .await
        .unwrap()
        .unwrap();
    let (mut batch, title) = (Batch::new(), "Change".to_owned());
    let new = NewIssue {
        title,
        ..NewIssue::default()
    };
    let pull = tracker
        .prepare_pull(&mut batch, &viewer, &app, new, false, 0)
        .await
        .unwrap()
        .issue;
    let reviewer = Reviewer::Team(TeamId(script.expand("$team").parse().unwrap()));
    tracker
        .record(
            &mut batch,
            &pull,
            actor,
            Change::ReviewRequested { reviewer },
        )
        .unwrap();
    forge.db.execute(batch).await.unwrap();
    script.run(r#"
        jobs
        bob GET /notifications?subject-type=Pull => 200 [{"reason":"review_requested","subject":{"type":"Pull","html_url":"http://forge.example/acme/app/pulls/2"}}]
        carol GET /notifications => 200 []
    "#).await;
}

#[tokio::test]
async fn a_large_audience_is_notified_in_batches_and_its_rows_go_with_their_subjects() {
    let (mut script, clock) = start_with(|_| {}).await;
    let forge = script.forge.forge.clone();
    let project = forge
        .repositories
        .find("alice", "project")
        .await
        .unwrap()
        .unwrap();
    for number in 0..110 {
        let user = script.forge.user(&format!("watcher{number}")).await;
        forge
            .social()
            .set_mark(Mark::Watch, user.id, &project, true)
            .await
            .unwrap();
    }
    script
        .run(
            r#"
        bob POST ~/issues {"title":"One","body":"@carol"} => 201
        bob POST ~/issues {"title":"Two"} => 201
    "#,
        )
        .await;
    assert_eq!(stored(&script).await, 112 + 111);
    let carol = forge.accounts.by_name("carol").await.unwrap().unwrap();
    forge.accounts.delete(&carol, false).await.unwrap();
    for (change, days, remaining) in [
        ("jobs", 2, 111 + 111),
        ("alice DELETE ~/issues/1 => 204", 0, 111),
        ("alice PUT /notifications?to-status=pinned => 205", 180, 1),
        ("alice DELETE ~ => 204", 100, 0),
    ] {
        script.run(change).await;
        clock.advance(Duration::from_secs(days * 24 * 3600));
        assert_eq!(stored(&script).await, remaining, "{change}");
    }
}
