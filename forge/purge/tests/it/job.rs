//! The stages of a purge, with failures, restarts, forks and races.

use std::time::Duration;

use platform_db::{Batch, sql};
use platform_jobs::Job;
use platform_testkit::Browser;
use platform_testkit::api::{call, send};
use serde_json::{Value, json};

use super::harness::{CopyCommit, PULL_REF, Site, secret, words};

#[tokio::test(flavor = "multi_thread")]
async fn a_purge_removes_the_content_with_its_descendants_and_keeps_other_lost_history() {
    let site = Site::start().await;
    let lost = site.commit("lost.txt", "undo restores this").await;
    let lost_file = site.git("rev-parse HEAD:lost.txt").await;
    site.git("push -q origin main").await;
    site.rewind(&lost).await;
    let leak = site.leak().await;
    let later = site.commit("later.txt", "harmless").await;
    site.git(&format!("push -q origin main:{PULL_REF}")).await;
    site.rewind(&leak.commit).await;
    // The first release misses the ref, as if the pull request had been opened just after it.
    site.record().on_release = vec![
        words(&format!("push -q origin :{PULL_REF}")),
        words("status"),
    ];

    let purge = site.purge(secret()).await;
    let status = site.reach(&purge, "gone").await;
    assert!(!site.has("alice", &leak.blob).await);
    assert!(site.has("alice", &lost_file).await);
    for id in [&leak.commit, &leak.blob, &later] {
        assert!(site.has_removed("alice/app", id), "{id}");
    }
    assert!(!site.has_removed("alice/app", &lost));
    assert!(site.has_evicted(&site.forge.cache(), "alice/app"));
    assert_eq!(site.record().erasures.len(), 1);
    assert!(status["out_of_reach"].to_string().contains("Backups"));
    assert!(status["finished_at"].is_string());
    assert_eq!(
        site.audit().await,
        [
            "repository.purge_finish alice",
            "repository.purge_start alice"
        ]
    );
    assert_eq!(
        site.count("content_purge_objects").await,
        1,
        "only the leak is kept"
    );

    call(&site.forge, "alice", "DELETE /repos/alice/app", 204).await;
    site.forge
        .frontend()
        .forge()
        .repositories
        .purge_all_removed()
        .await
        .unwrap();
    site.forge.run_jobs().await;
    for table in [
        "content_purges",
        "content_purge_targets",
        "content_purge_objects",
    ] {
        assert_eq!(site.count(table).await, 0, "{table}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purge_survives_a_failure_and_a_restart_in_each_stage_and_waits_for_an_absent_node() {
    let mut site = Site::start().await;
    let leak = site.leak().await;
    let later = site.commit("later.txt", "harmless").await;
    site.git("push -q origin main").await;
    site.rewind(&leak.commit).await;
    site.record().failing = "release";
    site.record().absent_nodes = vec![3];
    let purge = site.purge(secret()).await;
    for (method, stage, is_served) in [
        ("release", "removing", true),
        ("remove", "removing", false),
        ("evict", "evicting", false),
        ("erase", "erasing", false),
    ] {
        site.forge.run_jobs().await;
        // A frontend that cannot evict does not start.
        site.record().failing = "";
        site.forge.restart("first").await;
        site.record().failing = method;
        site.clock.advance(Duration::from_secs(50));
        let status = site.status(&purge).await;
        assert_eq!(
            (&status["status"], &status["is_failing"]),
            (&json!(stage), &json!(true)),
            "{method}"
        );
        assert_eq!(site.has("alice", &leak.blob).await, is_served, "{method}");
    }
    assert!(
        site.has_removed("alice/app", &later),
        "its id was recorded before it was dropped"
    );

    site.record().failing = "";
    site.clock.advance(Duration::from_secs(3600));
    let status = site.status(&purge).await;
    assert_eq!(
        (&status["status"], &status["is_failing"]),
        (&json!("erasing"), &json!(false))
    );
    assert_eq!(status["waiting_for"]["nodes"], json!([3]));
    site.record().absent_nodes.clear();
    assert_eq!(
        site.reach(&purge, "gone").await["waiting_for"]["nodes"],
        json!([])
    );
    assert_eq!(
        site.record().erasures.len(),
        1,
        "every poll names the same time"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_frontend_evicts_before_the_end_and_a_stopped_one_before_it_serves() {
    let site = Site::start().await;
    let running = site.forge.add_frontend("running").await;
    site.forge.add_frontend("stopped").await.stop().await;
    let cache = |name| site.forge.cache().with_file_name(name);
    site.rewind(&site.leak().await.commit).await;

    let purge = site.purge(secret()).await;
    let status = site.reach(&purge, "evicting").await;
    assert_ne!(status["waiting_for"]["frontend_count"], 0);
    site.reach(&purge, "gone").await;
    assert!(site.has_evicted(&cache("running"), "alice/app"));
    assert!(!site.has_evicted(&cache("stopped"), "alice/app"));
    assert_eq!(site.count("content_purge_frontends").await, 2);
    running.stop().await;

    site.record().evicted.clear();
    let _servers = (
        site.forge.add_frontend("stopped").await,
        site.forge.add_frontend("running").await,
    );
    assert_eq!(
        site.record().evicted,
        [(cache("stopped"), "alice/app".to_owned())]
    );
}

/// Force-pushes a leak away, and returns a later commit that only the purge's recorded ids have.
async fn lose_descendant(site: &Site) -> String {
    let leak = site.leak().await;
    let later = site.commit("later.txt", "harmless").await;
    site.git("push -q origin main").await;
    site.rewind(&leak.commit).await;
    later
}

/// Lets a purge wait for a held reader, and returns what it waits for. The steps are short, so that a job keeps its lease.
async fn wait_while_held(site: &Site, purge: &str, seconds: u64) -> Value {
    let (frontend, mut status) = (site.forge.frontend(), Value::Null);
    for _ in 0..seconds / 10 {
        let now = frontend.state().forge.db.now().0;
        let due =
            format!("jobs WHERE name = 'purge.advance' AND (state = 'running' OR run_at <= {now})");
        while site.count(&due).await > 0 {
            frontend.worker().run_until_idle().await.unwrap();
            tokio::task::yield_now().await;
        }
        let line = format!("GET {purge}");
        status = call(&site.forge, "alice", &line, 200).await.json();
        assert_eq!(status["status"], "evicting");
        assert_eq!(status["waiting_for"]["frontend_count"], 1);
        site.clock.advance(Duration::from_secs(10));
    }
    status["waiting_for"].clone()
}

/// Purges while `reader` holds a commit, and checks that the copy that it stores after `while_held` is removed.
async fn purge_beside(
    site: &Site,
    commit: &str,
    reader: impl Future<Output = ()>,
    while_held: impl AsyncFnOnce(&str),
) {
    let purging = async {
        site.meeting.wait().await;
        let purge = site.purge(secret()).await;
        Box::pin(while_held(&purge)).await;
        assert!(site.has_removed("alice/app", commit));
        site.meeting.wait().await;
        purge
    };
    let both = Box::pin(async { tokio::join!(reader, purging) });
    let limit = Duration::from_secs(120);
    let ((), purge) = tokio::time::timeout(limit, both).await.unwrap();
    let status = site.reach(&purge, "gone").await;
    assert_eq!(status["waiting_for"]["readers"], json!([]));
    assert!(site.has_removed("alice/app", commit));
}

async fn copy_in_job(site: &Site, commit: &str) {
    let (db, mut batch) = (&site.forge.frontend().state().forge.db, Batch::new());
    let job = CopyCommit(commit.to_owned());
    job.enqueue(db, &mut batch).unwrap();
    db.execute(batch).await.unwrap();
    site.forge.run_jobs().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_that_a_running_job_stores_late_is_removed_before_the_erasure() {
    let site = Site::start().await;
    let commit = lose_descendant(&site).await;
    let job = copy_in_job(&site, &commit);
    purge_beside(&site, &commit, job, async |purge: &str| {
        wait_while_held(&site, purge, 30).await;
        assert!(site.record().erasures.is_empty());
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_that_outlasts_the_wait_delays_the_end_but_not_the_erasure() {
    let site = Site::start().await;
    let commit = lose_descendant(&site).await;
    let job = copy_in_job(&site, &commit);
    purge_beside(&site, &commit, job, async |purge: &str| {
        wait_while_held(&site, purge, 10).await;
        // As if another reader had stored copies and ended.
        site.record().removed.clear();
        let waiting = wait_while_held(&site, purge, 80).await;
        assert_eq!(waiting["readers"][0]["kind"], "job");
        assert!(waiting["advice"].to_string().contains("restarting"));
        assert_eq!(site.record().erasures.len(), 1);
    })
    .await;
    assert_eq!(site.record().erasures.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_in_progress_is_named_and_holds_up_only_purges_of_its_repository() {
    let site = Site::start().await;
    site.forge.account("root", true).await;
    let other = json!({"name": "other", "auto_init": true});
    send(&site.forge, "bob", "POST /user/repos", other, 201).await;
    let commit = lose_descendant(&site).await;
    let path = format!("/copy-commit/{commit}");
    let request = async { assert_eq!(site.forge.get(&path).await.text(), "copied") };
    purge_beside(&site, &commit, request, async |purge: &str| {
        let waiting = wait_while_held(&site, purge, 90).await;
        let reader = &waiting["readers"][0];
        assert_eq!(reader["kind"], "request");
        assert!(reader["since"].is_string() && reader["host"].is_null());
        assert_eq!(site.record().erasures.len(), 1);

        let browser = Browser::sign_in(&site.forge, "root").await;
        let page = purge.replace("/repos/alice/app", "/alice/app/settings");
        let page = browser.page(&page).await;
        for text in [
            format!("A request on frontend {}", reader["frontend_id"]),
            format!("process {}", std::process::id()),
            "restarting its frontend".to_owned(),
        ] {
            assert!(page.contains(&text), "{text}");
        }

        let line = "POST /repos/bob/other/maintenance";
        let started = send(&site.forge, "bob", line, json!({"extent": "drop"}), 202).await;
        let location = started.header("location").unwrap();
        site.reach(location.split_once("/api/v1").unwrap().1, "gone")
            .await;
        assert_eq!(site.status(purge).await["status"], "evicting");
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_readers_of_a_killed_frontend_do_not_block_a_purge() {
    let site = Site::start().await;
    lose_descendant(&site).await;
    // The last report of a frontend that had done the first eviction, whose position is the time.
    let db = &site.forge.frontend().state().forge.db;
    let frontend = "INSERT INTO content_purge_frontends (id, position, last_seen, host) VALUES (1, $1, $1, 'killed')";
    let reader = "INSERT INTO content_purge_readers (frontend_id, storage, position, kind, since) VALUES (1, '', 0, 'job', $1)";
    let batch = vec![sql!(frontend, db.now()), sql!(reader, db.now())];
    db.execute(batch).await.unwrap();
    let purge = site.purge(secret()).await;
    let status = site.reach(&purge, "evicting").await;
    assert_eq!(status["waiting_for"]["readers"][0]["frontend_id"], 1);
    site.reach(&purge, "gone").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flood_of_purges_shares_one_erasure_in_an_hour() {
    let site = Site::start().await;
    for _ in 0..10 {
        site.reach(&site.drop_unreachable().await, "gone").await;
        site.clock.advance(Duration::from_secs(1));
    }
    let mut delayed = Vec::new();
    for _ in 0..2 {
        let purge = site.drop_unreachable().await;
        site.reach(&purge, "erasing").await;
        delayed.push(purge);
    }
    assert_eq!(site.record().erasures.len(), 10);
    site.clock.advance(Duration::from_secs(3600));
    for purge in &delayed {
        site.reach(purge, "gone").await;
    }
    let mut times = Vec::from_iter(site.record().erasures.iter().map(|it| it.0));
    times.sort_unstable();
    assert_eq!(
        [times[10] - times[9], times[11] - times[10]],
        [3_600_000, 1]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fork_in_which_a_step_fails_holds_up_nothing_else_and_is_retried() {
    let site = Site::start().await;
    let leak = site.leak().await;
    site.rewind(&leak.commit).await;
    site.fork("bob", "alice/app").await;
    site.record().failing_repository = "bob/app";
    let purge = site.purge(secret()).await;
    let status = site.reach(&purge, "waiting").await;
    assert_eq!(status["waiting_for"]["repositories"], json!(["bob/app"]));
    assert_eq!(site.record().erasures.len(), 1);
    site.record().failing_repository = "";
    site.reach(&purge, "gone").await;
    assert!(site.has_removed("bob/app", &leak.blob));
}

#[tokio::test(flavor = "multi_thread")]
async fn forks_are_purged_and_those_whose_branches_reach_the_content_are_waited_for() {
    let site = Site::start().await;
    let leak = site.leak().await;
    for user in ["carol", "dave", "erin"] {
        site.forge.user(user).await;
    }
    for (user, from) in [
        ("bob", "alice/app"),
        ("carol", "bob/app"),
        ("dave", "bob/app"),
    ] {
        site.fork(user, from).await;
    }
    send(
        &site.forge,
        "dave",
        "PATCH /repos/dave/app",
        json!({"private": true}),
        200,
    )
    .await;
    site.rewind(&leak.commit).await;
    site.git("push -q --force carol main").await;
    call(&site.forge, "carol", "DELETE /repos/carol/app", 204).await;

    let purge = site.purge(secret()).await;
    let waiting = site.reach(&purge, "waiting").await["waiting_for"].clone();
    assert_eq!(
        (
            &waiting["repositories"],
            &waiting["hidden_repository_count"]
        ),
        (&json!(["bob/app"]), &json!(1))
    );
    assert!(!site.has("alice", &leak.blob).await && site.has("bob", &leak.blob).await);
    assert!(
        site.has_removed("carol/app", &leak.commit),
        "a deleted fork could be restored"
    );
    assert_eq!(site.record().erasures.len(), 1, "the rest does not wait");

    // A fork that is made meanwhile has the content too.
    site.fork("erin", "bob/app").await;
    for remote in ["bob", "erin"] {
        site.git(&format!("push -q --force {remote} main")).await;
    }
    site.clock.advance(Duration::from_secs(60));
    assert_eq!(
        site.reach(&purge, "waiting").await["waiting_for"]["repositories"],
        json!([])
    );
    assert!(!site.has("bob", &leak.blob).await && !site.has("erin", &leak.blob).await);

    call(&site.forge, "dave", "DELETE /repos/dave/app", 204).await;
    site.clock.advance(Duration::from_secs(60));
    assert_eq!(site.status(&purge).await["status"], "waiting");
    site.forge
        .frontend()
        .forge()
        .repositories
        .purge_all_removed()
        .await
        .unwrap();
    site.reach(&purge, "gone").await;
    assert_eq!(site.record().erasures.len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn lifting_the_block_stops_the_wait_for_forks() {
    let site = Site::start().await;
    let leak = site.leak().await;
    site.fork("bob", "alice/app").await;
    site.rewind(&leak.commit).await;
    let purge = site.purge(secret()).await;
    site.reach(&purge, "waiting").await;
    call(&site.forge, "alice", &format!("DELETE {purge}/block"), 204).await;
    assert_eq!(site.status(&purge).await["status"], "stopped");
    assert!(site.has("bob", &leak.blob).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn drop_purges_only_its_repository_blocks_nothing_and_spares_what_a_push_takes_up() {
    let site = Site::start().await;
    let taken = site.commit("taken.txt", "restored meanwhile").await;
    let taken_file = site.git("rev-parse HEAD:taken.txt").await;
    let leak = site.leak().await;
    site.rewind(&taken).await;
    site.fork("bob", "alice/app").await;
    site.record().on_release = vec![words(&format!("push -q origin {taken}:refs/heads/again"))];

    let status = site.reach(&site.drop_unreachable().await, "gone").await;
    assert_eq!(
        (&status["kind"], &status["is_blocking"]),
        (&json!("unreachable"), &json!(false))
    );
    assert!(!site.has("alice", &leak.blob).await && site.has_removed("alice/app", &leak.commit));
    assert!(site.has("alice", &taken_file).await && !site.has_removed("alice/app", &taken));
    assert!(site.has("bob", &leak.blob).await);
    assert_eq!(
        site.audit().await,
        [
            "repository.purge_finish alice",
            "repository.purge_start alice"
        ]
    );
    site.git(&format!("push -q origin {}:refs/heads/main", leak.commit))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn more_objects_than_one_page_are_recorded() {
    let site = Site::start().await;
    std::fs::create_dir(site.work.join("many")).unwrap();
    for number in 0..2100 {
        std::fs::write(site.work.join(format!("many/{number}")), number.to_string()).unwrap();
    }
    site.git("add many").await;
    site.rewind(&site.leak().await.commit).await;
    site.reach(&site.purge(json!({"paths": ["many"]})).await, "gone")
        .await;
    // With the commit and `secret.txt`.
    assert_eq!(site.record().removed.len(), 2102);
    assert_eq!(site.count("content_purge_objects").await, 2100);
}
