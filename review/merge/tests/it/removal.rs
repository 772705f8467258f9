//! Pull requests that are deleted, or whose commits are purged.

use frontend_core::Module;
use frontend_core::content_purge::PurgedContent;
use git_id::RefName;
use git_store::Selection;
use platform_db::sql;
use platform_jobs::Progress;
use review_pulls::PURGED_NOTICE;
use serde_json::json;

use crate::review_merge::World;
use crate::review_merge::queue::start as start_queue;

impl World {
    /// Purges a commit from alice's repository only, with the steps of the review modules.
    async fn purge(&self, commit: &str) {
        self.forge.run_jobs().await;
        let (merger, repository) = (self.merger(), self.repository().await);
        let (git, selection) = (
            &self.forge.frontend().state().git,
            Selection::Objects(vec![commit.parse().unwrap()]),
        );
        let reach = git.find_holders(&repository, &selection).await.unwrap();
        let objects = Vec::from_iter(reach.commits.union(&reach.blobs).copied());
        let content = PurgedContent {
            repository,
            commits: reach.commits,
            blobs: reach.blobs,
        };
        let mut steps = merger.reviews.pulls.content_purge_steps();
        steps.extend(merger.reviews.content_purge_steps());
        steps.extend(merger.content_purge_steps());
        for step in &steps {
            assert_eq!(step.release(&content).await.unwrap(), Progress::Done);
        }
        git.drop_objects(&content.repository, &objects)
            .await
            .unwrap();
        for step in &steps {
            assert_eq!(step.remove(&content).await.unwrap(), Progress::Done);
        }
        self.forge.run_jobs().await;
    }

    async fn list_refs(&self, pattern: &str) -> String {
        self.git(&["ls-remote", &self.url("alice"), pattern]).await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_open_pull_request_loses_a_purged_head_until_its_fork_has_another() {
    let world = World::start().await;
    world.fork("carol").await;
    let leaked = world.commit("carol:topic", &[("leak", "secret\n")]).await;
    world.open("carol", "carol:topic").await;
    world.purge(&leaked).await;

    // Neither a moved base nor reopening brings the refs back.
    world.commit("main", &[("other", "text\n")]).await;
    for state in ["closed", "open"] {
        world
            .send("carol", "PATCH /pulls/1", json!({ "state": state }), 201)
            .await;
        world.forge.run_jobs().await;
        let pull = world.get("/pulls/1").await;
        let shown = json!([
            pull["state"],
            pull["head"]["sha"],
            pull["commits"],
            pull["head_error"]
        ]);
        assert_eq!(shown, json!([state, leaked, 0, PURGED_NOTICE]));
        assert_eq!(world.get("/pulls/1/files").await, json!([]));
        assert_eq!(world.list_refs("refs/pull/*").await, "");
    }
    world.refused(1, PURGED_NOTICE).await;

    world.checkout("main").await;
    let clean = world.commit_here(&[("feature", "text\n")]).await;
    world.push("carol:topic").await;
    assert!(world.wait_for_head(1, &clean).await["head_error"].is_null());
    assert_eq!(world.list_refs("refs/pull/1/replaced/*").await, "");
    world.merge("bob", 1, json!({"do": "merge"}), 200).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_pull_request_that_brought_a_leak_loses_a_title_from_its_commit() {
    let world = World::start().await;
    let (start, mut heads) = (world.main().await, Vec::new());
    for (number, file) in [(1, "leak"), (2, "later")] {
        heads.push(world.commit(file, &[(file, "text\n")]).await);
        let new = json!({"title": format!("change {file}"), "head": file, "base": "main"});
        world.send("bob", "POST /pulls", new, 201).await;
        let merge = json!({"do": "merge", "delete_branch_after_merge": true});
        world.merge("bob", number, merge, 200).await;
    }
    world.git(&["checkout", "-q", "--detach", &start]).await;
    world.push("main").await;
    world.purge(&heads[0]).await;
    for (number, title) in [(1, "[removed]"), (2, "change later")] {
        let pull = world.get(&format!("/pulls/{number}")).await;
        let shown = json!([pull["title"], pull["merged"], pull["head_error"]]);
        assert_eq!(shown, json!([title, true, PURGED_NOTICE]));
        assert_eq!(
            world.get(&format!("/pulls/{number}/commits")).await,
            json!([])
        );
    }
    assert_eq!(world.list_refs("refs/pull/*").await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purge_takes_its_commits_out_of_the_merge_queue() {
    let world = start_queue(&["first"]).await;
    world.fork("carol").await;
    let leaked = world.commit("carol:topic", &[("leak", "secret\n")]).await;
    let number = world.open("carol", "carol:topic").await;
    world.report(&leaked, "success").await;
    world
        .merge("bob", number, json!({"do": "merge"}), 201)
        .await;
    world.groups(&[1, number]).await;
    // A user may have named a branch like that of a queue which does not exist.
    let refs = ["main", "other"].map(|base| {
        RefName::new(&format!(
            "refs/heads/gh-readonly-queue/{base}/pr-1-{leaked}"
        ))
        .unwrap()
    });
    let (repository, mut own) = (world.repository().await, Vec::new());
    for step in world.merger().content_purge_steps() {
        own.extend(step.own_refs(&repository, &refs).await.unwrap());
    }
    assert_eq!(own, refs[..1]);
    world.purge(&leaked).await;
    world.groups(&[1]).await;
    let reasons = world.take_reasons().await;
    assert!(
        reasons.len() == 1 && reasons[0].contains("purged"),
        "{reasons:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merged_patch_cannot_be_deleted() {
    let world = start_queue(&["first"]).await;
    let update = "UPDATE issues SET author_id = $1, merged = 1";
    let update = sql!(update, review_pulls::PATCH_BOT);
    world.forge.forge.db.execute(update).await.unwrap();
    world.call("alice", "DELETE /issues/1", 422).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_administrator_deletes_a_pull_request_with_its_refs_reviews_and_place_in_the_queue() {
    let world = start_queue(&["first", "second"]).await;
    let comments = json!([{"path": "first", "new_position": 1, "body": "A remark."}]);
    let review = json!({"event": "COMMENT", "comments": comments});
    world
        .send("alice", "POST /pulls/1/reviews", review, 200)
        .await;
    world.groups(&[1, 2]).await;
    let id = world.get("/pulls/1").await["id"].as_i64().unwrap();

    world.call("bob", "DELETE /issues/1", 403).await;
    world.call("alice", "DELETE /issues/1", 204).await;
    world.call("alice", "GET /pulls/1", 404).await;
    world.groups(&[2]).await;
    assert_eq!(world.list_refs("refs/pull/1/*").await, "");
    assert_ne!(world.list_refs("refs/pull/2/*").await, "");
    assert_eq!(world.get("").await["open_pr_counter"], 1);
    let count = async |rows: String| {
        let select = sql!(format!("SELECT count(*) FROM {rows}"));
        world.forge.forge.db.fetch_one::<u64>(select).await.unwrap()
    };
    for table in [
        "pulls",
        "pull_revisions",
        "pending_merges",
        "reviews",
        "review_threads",
    ] {
        assert_eq!(
            count(format!("{table} WHERE issue_id = {id}")).await,
            0,
            "{table}"
        );
    }
    assert_eq!(count("review_comments".to_owned()).await, 0);
    assert_eq!(
        count("jobs WHERE last_error IS NOT NULL".to_owned()).await,
        0
    );
    assert_eq!(
        count("audit_events WHERE action = 'pull_request.delete'".to_owned()).await,
        1
    );
    assert_eq!(world.open("bob", "first").await, 3);
}
