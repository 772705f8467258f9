//! Restoring a ref, and undoing a push.

use platform_db::sql;
use serde_json::json;

use crate::frontend_ref_history::harness::Harness;

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_needs_write_access_and_overwrites_nothing_unseen() {
    let h = Harness::start().await;
    let (lost, _) = h.overwrite_main().await;
    let entries = h.entries("").await;
    let (forced, created) = (&entries[0], &entries[2]);
    h.restore("carol", forced, json!({}), 403).await;
    h.undo("carol", forced, 403).await;
    h.restore("bob", created, json!({}), 422).await;
    h.restore("bob", &json!({ "id": 7 }), json!({}), 404).await;
    h.undo("bob", &json!({ "push_id": 7 }), 404).await;
    h.restore("bob", forced, json!({ "current": "main" }), 422)
        .await;

    let later = h.commit("main", &[("later", "text")]).await;
    let refusal = h.restore("bob", forced, json!({}), 409).await;
    assert!(refusal["message"].as_str().unwrap().contains(&later));
    for _ in 0..2 {
        h.restore("bob", forced, json!({ "current": later }), 200)
            .await;
        assert_eq!(h.branch("main").await.unwrap(), lost);
    }
    h.wait_for(5).await;
    assert_eq!(
        h.lines("via=restore").await,
        ["main force_push restore bob"]
    );

    let restore = &h.entries("via=restore").await[0];
    h.undo("bob", restore, 200).await;
    assert_eq!(h.branch("main").await.unwrap(), later);
    h.send("alice", "PATCH ", json!({ "archived": true }), 200)
        .await;
    let line = format!(
        "/api/v1/repos/alice/project/ref-history/{}/restore",
        restore["id"]
    );
    let archived = platform_testkit::Request::new("POST", &line).by("alice");
    assert!(matches!(h.forge.send(archived).await.status, 403 | 423));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_tag_comes_back_with_its_annotation() {
    let h = Harness::start().await;
    h.git(&["tag", "-am", "First", "v1"]).await;
    h.push_as("alice", &["v1"]).await;
    h.push_as("bob", &[":refs/tags/v1"]).await;
    h.wait_for(3).await;
    h.restore("bob", &h.entries("").await[0], json!({}), 200)
        .await;
    let tag = h.git(&["rev-parse", "v1"]).await;
    assert_eq!(h.tip("alice", "refs/tags/v1").await.unwrap(), tag);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_undo_reports_the_refs_that_moved_or_that_a_rule_protects() {
    let h = Harness::start().await;
    let first = h.branch("main").await;
    let push = async |source: &str, names: &[&str]| {
        let refspecs = Vec::from_iter(names.iter().map(|it| format!("{source}:refs/heads/{it}")));
        h.push_as(
            "alice",
            &Vec::from_iter(refspecs.iter().map(String::as_str)),
        )
        .await;
    };
    push("HEAD", &["back", "deleted", "guarded", "moved", "plain"]).await;
    let second = h.commit_here(&[]).await;
    push(
        "HEAD",
        &["back", "deleted", "guarded", "moved", "new", "plain"],
    )
    .await;
    h.wait_for(12).await;
    let accident = h.entries("").await.remove(0);
    let third = h.commit_here(&[]).await;
    push("HEAD", &["moved"]).await;
    push("HEAD~2", &["back"]).await;
    push("", &["deleted"]).await;

    let expected = json!({
        "restored_count": 2, "unchanged_count": 1, "skipped_count": 3,
        "skipped": [
            { "ref": "refs/heads/deleted", "reason": "it has been deleted since" },
            { "ref": "refs/heads/moved", "reason": format!("it has moved to {third} since") },
            { "ref": "refs/heads/guarded", "reason": "only alice may change it" },
        ],
    });
    assert_eq!(h.undo("bob", &accident, 200).await, expected);
    for (name, tip) in [
        ("plain", first),
        ("new", None),
        ("guarded", Some(second)),
        ("moved", Some(third)),
    ] {
        assert_eq!(h.branch(name).await, tip, "{name}");
    }
    let guarded = &h.entries("ref=guarded").await[0];
    h.restore("bob", guarded, json!({}), 403).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_of_several_events_is_recorded_and_undone_as_one() {
    const BRANCHES: u64 = 300;
    let h = Harness::start().await;
    let push = async |source: &str| {
        let refspecs =
            Vec::from_iter((0..BRANCHES).map(|it| format!("{source}:refs/heads/team/{it}")));
        h.push_as("bob", &Vec::from_iter(refspecs.iter().map(String::as_str)))
            .await;
    };
    push("HEAD").await;
    let tip = h.commit_here(&[]).await;
    push("HEAD").await;
    push("").await;
    h.wait_for(1 + 3 * BRANCHES).await;
    assert_eq!(h.count("kind = 'push'").await, BRANCHES);

    let accident = h.entries("").await.remove(0);
    assert_eq!(
        h.undo("bob", &accident, 200).await["restored_count"],
        BRANCHES
    );
    let listed = h
        .git(&["ls-remote", &h.url("alice"), "refs/heads/team/*"])
        .await;
    assert_eq!(listed.matches(&tip).count() as u64, BRANCHES);
    h.wait_for(1 + 4 * BRANCHES).await;
    let undo = h.entries("").await.remove(0);
    let marked = format!("via = 'restore' AND push_id = {}", undo["push_id"]);
    assert_eq!(h.count(&marked).await, BRANCHES);

    // The state before the last event of that push was delivered.
    let start = undo["id"].as_i64().unwrap() / 128 * 128;
    let delete = sql!("DELETE FROM ref_changes WHERE id >= $1", start);
    h.forge.forge.db.execute(delete).await.unwrap();
    h.undo("bob", &undo, 409).await;
}
