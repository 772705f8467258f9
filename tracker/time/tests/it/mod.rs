//! Tests of time tracking through its REST routes and forms.

use std::time::Duration;

use frontend_admin::AdminModule;
use frontend_orgs::OrgsModule;
use platform_db::sql;
use platform_testkit::script::Script;
use platform_testkit::{Browser, TestForge, manual_clock};
use runtime::ManualClock;
use tracker_api::IssueApiModule;
use tracker_core::Tracker;
use tracker_pages::IssuePagesModule;
use tracker_time::TimeModule;

/// Starts a forge with alice's public `project`, to which carol may write. alice opened #1, and bob,
/// with read access, opened #2. root is a site administrator.
async fn start() -> (Script, ManualClock) {
    let (runtime, clock) = manual_clock();
    let builder = TestForge::builder().runtime(runtime).modules(|state| {
        let tracker = Tracker::new(state);
        vec![
            Box::new(OrgsModule::new(state)),
            Box::new(AdminModule::new(state)),
            Box::new(tracker.clone()),
            Box::new(IssueApiModule::new(&tracker)),
            Box::new(IssuePagesModule::new(&tracker)),
            Box::new(TimeModule::new(&tracker)),
        ]
    });
    let mut script = Script::new(builder.start().await);
    for name in ["alice", "bob", "carol", "root"] {
        let user = script.forge.account(name, name == "root").await;
        if name == "alice" {
            for (variable, scopes) in [
                ("reading", &["read:issue", "read:user"][..]),
                ("profile", &["read:user"]),
                ("public", &["all", "public-only"]),
            ] {
                let token = script.forge.token(&user, scopes).await;
                script.set(variable, token);
            }
        }
    }
    let setup = r#"
        alice POST /user/repos {"name":"project"} => 201
        alice PUT ~/collaborators/carol {"permission":"write"} => 204
        alice POST ~/issues {"title":"One"} => 201
        bob POST ~/issues {"title":"Two"} => 201"#;
    script.run(setup).await;
    (script, clock)
}

async fn rows(script: &Script) -> (u64, u64) {
    let query = "SELECT (SELECT count(*) FROM tracked_times) AS times, \
        (SELECT count(*) FROM stopwatches) AS running";
    script.forge.forge.db.fetch_one(sql!(query)).await.unwrap()
}

#[tokio::test]
async fn the_description_is_complete() {
    let ids = platform_testkit::openapi::check(&start().await.0.forge).await;
    assert!(ids.iter().any(|id| id == "issueAddTime"));
}

#[tokio::test]
async fn time_is_added_listed_and_deleted() {
    let script = r#"
        alice POST ~/issues/1/times {"time":3700,"created":"2020-01-02T04:04:05+01:00"} => 200 {"time":3700,"created":"2020-01-02T03:04:05Z","user_name":"alice","issue":{"title":"One"}} as first
        carol POST ~/issues/1/times {"time":60,"created":"2021-01-01T00:00:00Z"} => 200 as second
        bob POST ~/issues/2/times {"time":5,"created":"2022-01-01T00:00:00Z","user_name":"BOB"} => 200 {"user_name":"bob"}
        alice POST ~/issues/2/times {"time":7,"created":"0001-01-01T00:00:00Z","user_name":"carol"} => 200 {"user_name":"carol"}
        carol GET ~/issues/1/times => 200 /time=3700,60
        carol GET ~/issues/1/times?user=alice => 200 /time=3700
        carol GET ~/times?limit=2&page=1 => 200 /user_name=alice,carol
        carol GET ~/times?since=2021-01-01T00:00:00Z&before=2021-06-01T00:00:00Z => 200 /time=60
        carol GET /user/times => 200 /issue/number=1,2
        alice GET ~/times/carol => 200 /time=60,7
        - GET ~/issues/1/timeline => 200 /body=1 hour 1 minute,1 minute
        carol DELETE ~/issues/1/times/$first => 403
        alice DELETE ~/issues/1/times/$second => 403
        carol DELETE ~/issues/2/times/$second => 404
        carol DELETE ~/issues/1/times/$second => 204
        carol DELETE ~/issues/1/times/$second => 404
        root DELETE ~/issues/1/times/$first => 204
        carol POST ~/issues/2/times {"time":8} => 200
        carol DELETE ~/issues/2/times => 204
        carol DELETE ~/issues/2/times => 404
        alice GET ~/times => 200 /user_name=bob
        - GET ~/issues/2/timeline => 200 [{"type":"add_time_manual"},{"type":"add_time_manual"},{"type":"add_time_manual"},{"type":"delete_time_manual","body":"15 seconds"}]
        alice POST ~/issues/1/times {"time":0} => 422 at least one second
        alice POST ~/issues/1/times {"time":-5} => 422 at least one second
        alice POST ~/issues/1/times {"time":9223372036854775807} => 422 at most 10000 hours
        alice POST ~/issues/1/times {"time":5,"created":"yesterday"} => 422 `created`
        alice POST ~/issues/1/times {"time":5,"user_name":"nobody"} => 404 does not exist
        alice POST ~/issues/9/times {"time":5} => 404
        alice GET ~/times?since=x => 422 `since`"#;
    start().await.0.run(script).await;
}

#[tokio::test]
async fn readers_see_and_change_only_their_own_time() {
    let script = r#"
        carol POST ~/issues/2/times {"time":1} => 200
        bob POST ~/issues/2/times {"time":2} => 200
        bob POST ~/issues/1/times {"time":3} => 403
        bob POST ~/issues/2/stopwatch/start => 403
        carol POST ~/issues/2/times {"time":3,"user_name":"alice"} => 403
        bob GET ~/times => 200 /time=2
        bob GET ~/issues/2/times => 200 /time=2
        bob GET ~/times/bob => 200 /time=2
        bob GET ~/times?user=carol => 403
        carol GET ~/times/bob => 403
        - GET ~/times => 401
        - GET ~/issues/2/times => 401
        - GET /user/stopwatches => 401
        $reading GET ~/times/carol => 200 /time=1
        $reading GET /user/times => 200 []
        $reading POST ~/issues/1/times {"time":3} => 403 write:issue
        $profile GET /user/times => 403 read:issue
        $profile GET ~/times => 403
        $public GET /user/times => 403
        alice PUT ~/collaborators/bob {"permission":"read"} => 204
        alice PATCH ~/issues/1 {"assignees":["bob"]} => 201
        bob POST ~/issues/1/times {"time":3} => 200
        carol POST ~/issues/1/stopwatch/start => 201
        alice PATCH ~ {"archived":true} => 200
        carol POST ~/issues/2/times {"time":3} => 423
        carol GET ~/times?user=bob&limit=1 => 200 /user_name=bob
        alice PATCH ~ {"archived":false,"private":true} => 200
        alice DELETE ~/collaborators/carol => 204
        carol GET ~/times => 404
        carol GET /user/times => 200 []
        carol GET /user/stopwatches => 200 []"#;
    start().await.0.run(script).await;
}

#[tokio::test]
async fn a_stopwatch_runs_on_one_issue_at_a_time() {
    let (mut script, clock) = start().await;
    let begin = "
        carol POST ~/issues/1/stopwatch/stop => 409
        carol POST ~/issues/1/stopwatch/start => 201
        carol POST ~/issues/1/stopwatch/start => 409
        alice GET /user/stopwatches => 200 []";
    script.run(begin).await;
    clock.advance(Duration::from_secs(125));
    let switch = r#"
        carol GET /user/stopwatches => 200 [{"seconds":125,"duration":"2 minutes","issue_index":1,"issue_title":"One","repo_owner_name":"alice","repo_name":"project"}]
        carol POST ~/issues/2/stopwatch/start => 201
        carol DELETE ~/issues/1/stopwatch/delete => 409"#;
    script.run(switch).await;
    clock.advance(Duration::from_secs(10));
    let end = "
        carol POST ~/issues/2/stopwatch/stop => 201
        carol POST ~/issues/2/stopwatch/start => 201
        carol DELETE ~/issues/2/stopwatch/delete => 204
        carol GET /user/stopwatches => 200 []
        carol GET /user/times => 200 /time=125,10
        carol GET ~/issues/2/timeline => 200 /type=start_tracking,stop_tracking,start_tracking,cancel_tracking";
    script.run(end).await;
}

#[tokio::test]
async fn switching_a_stopwatch_adds_no_time_where_the_user_may_not_write() {
    let (mut script, _clock) = start().await;
    let steps = r#"
        carol POST /user/repos {"name":"own"} => 201
        carol POST /repos/carol/own/issues {"title":"Mine"} => 201
        carol POST ~/issues/1/stopwatch/start => 201
        alice DELETE ~/collaborators/carol => 204
        carol POST /repos/carol/own/issues/1/stopwatch/start => 201
        alice GET ~/issues/1/timeline => 200 /type=start_tracking"#;
    script.run(steps).await;
    assert_eq!(rows(&script).await, (0, 1));
}

#[tokio::test]
async fn rows_go_with_their_issue_user_and_repository() {
    let (mut script, _clock) = start().await;
    let setup = r#"
        carol POST ~/issues/1/times {"time":1} => 200
        alice POST ~/issues/2/times {"time":2} => 200
        carol POST ~/issues/1/stopwatch/start => 201
        root POST ~/issues/1/stopwatch/start => 201
        alice POST ~/issues/2/stopwatch/start => 201
        alice DELETE ~/issues/2 => 204
        jobs"#;
    script.run(setup).await;
    assert_eq!(rows(&script).await, (1, 2));
    let delete = "
        root DELETE /admin/users/carol => 204
        alice GET ~/times => 200 /user_name=Ghost";
    script.run(delete).await;
    assert_eq!(rows(&script).await, (1, 1));
    let purge = "
        alice GET ~ => 200 as project
        alice DELETE ~ => 204
        root DELETE /deleted/repos/$project => 204
        jobs";
    script.run(purge).await;
    assert_eq!(rows(&script).await, (0, 0));
}

#[tokio::test]
async fn the_side_bar_tracks_time() {
    let (script, clock) = start().await;
    let (page, action) = ("/alice/project/issues/1", "/alice/project/issues/1/time");
    let carol = Browser::sign_in(&script.forge, "carol").await;
    let bob = Browser::sign_in(&script.forge, "bob").await;
    let post = async |name: &str, time: &str| {
        let response = carol
            .post(action, &[("action", name), ("time", time)])
            .await;
        carol.follow(&response).await
    };
    assert!(carol.page(page).await.contains("Start stopwatch"));
    assert!(!bob.page(page).await.contains("Time spent"));
    assert!(post("add", " 1H 30M ").await.contains("1 hour 30 minutes"));
    assert!(post("add", "90").await.contains("with its units"));
    assert!(post("add", "0s").await.contains("at least one second"));
    assert!(post("start", "").await.contains("You started"));
    clock.advance(Duration::from_secs(60));
    assert!(post("stop", "").await.contains("1 hour 31 minutes"));
    assert!(post("stop", "").await.contains("is not running"));
    let seen = bob.page(page).await;
    assert!(seen.contains("1 hour 31 minutes") && !seen.contains(action));
    assert_eq!(bob.post(action, &[("action", "start")]).await.status, 403);
    post("reset", "").await;
    assert_eq!(rows(&script).await, (0, 0));
}
