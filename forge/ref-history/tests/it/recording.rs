//! The entries that changes leave, and their filters.

use domain::{Repositories, Repository, Viewer};
use frontend_core::time::day;
use git_id::RefName;
use git_store::{PushOrigin, RefUpdate};
use platform_testkit::{TestForge, api, manual_clock};
use serde_json::json;

use crate::frontend_ref_history::harness::Harness;

/// Moves a ref as a feature of the server does.
async fn move_ref(h: &Harness, repository: Repository, origin: PushOrigin, name: &str, to: &str) {
    let alice = h.forge.forge.accounts.by_name("alice").await.unwrap();
    let viewer = match origin {
        PushOrigin::Server => Viewer::Anonymous,
        _ => Viewer::with_password(alice.unwrap()),
    };
    let (name, new) = (RefName::new(name).unwrap(), to.parse().ok());
    let writer = h.state.writer_for(viewer, repository, origin);
    let written = writer.write(move |context| {
        let (name, old) = (name.clone(), context.refs.get(&name).map(|it| it.id));
        Ok(RefUpdate { name, old, new })
    });
    written.await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn each_kind_of_change_is_listed_and_can_be_filtered() {
    let h = Harness::start().await;
    let (lost, replacement) = h.overwrite_main().await;
    let forged = "--push-option=devflow.summary=merge,false";
    h.push_as("bob", &["HEAD:refs/heads/topic", "HEAD:refs/tags/v1"])
        .await;
    h.push_as("bob", &[forged, "HEAD~1:refs/heads/topic"]).await;
    // One push rewinds a branch and advances another.
    h.push_as(
        "alice",
        &["HEAD~1:refs/heads/main", "HEAD:refs/heads/topic"],
    )
    .await;
    let (repository, pull) = (h.repository().await, "refs/pull/1/head");
    move_ref(&h, repository.clone(), PushOrigin::Server, pull, &lost).await;
    move_ref(&h, repository, PushOrigin::Merge, "refs/heads/main", &lost).await;
    let file = json!({ "content": "YQo=" });
    h.send("bob", "POST /contents/new", file, 201).await;
    h.call("bob", "DELETE /branches/topic", 204).await;
    h.wait_for(11).await;

    let main = [
        "main push edit bob",
        "main merge alice",
        "main force_push alice",
        "main force_push bob",
        "main push alice",
        "main creation alice",
    ];
    assert_eq!(h.lines("ref=main").await, main);
    let topic = [
        "topic deletion bob",
        "topic push alice",
        "topic force_push bob",
        "topic creation bob",
    ];
    assert_eq!(h.lines("ref=refs/heads/topic").await, topic);
    let today = day(h.forge.forge.db.now().seconds().cast_signed());
    for (query, expected) in [
        ("ref=refs/tags/v1", &["refs/tags/v1 creation bob"][..]),
        ("via=edit", &main[..1]),
        ("kind=merge", &main[1..2]),
        ("kind=force_push&actor=Alice", &main[2..3]),
        (
            "ref=main&actor=bob&kind=force_push&since=2001-01-01",
            &main[3..4],
        ),
        (&format!("ref=topic&until={today}"), &topic[..]),
        ("until=2001-01-01", &[]),
        ("since=2999-01-01T00:00:00Z", &[]),
        ("actor=nobody", &[]),
    ] {
        assert_eq!(h.lines(query).await, expected, "{query}");
    }
    let forced = &h.entries("ref=main&actor=bob&kind=force_push").await[0];
    assert_eq!(
        [&forced["old_sha"], &forced["new_sha"]],
        [&json!(lost), &json!(replacement)]
    );
    let push = &h.entries("ref=refs/tags/v1").await[0]["push_id"];
    assert_eq!(h.entries(&format!("push={push}")).await.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_list_pages_by_id_and_refuses_invalid_filters() {
    let h = Harness::start().await;
    h.overwrite_main().await;
    for query in [
        "kind=other",
        "since=yesterday",
        "ref=a%00",
        "before=1&after=2",
    ] {
        let response = h
            .forge
            .get(&format!("/api/v1/repos/alice/project/ref-history?{query}"))
            .await;
        assert!(matches!(response.status, 400 | 422), "{query}");
    }

    let (mut ids, mut query) = (Vec::new(), "limit=2".to_owned());
    loop {
        let page = h.get(&format!("/ref-history?{query}")).await;
        ids.extend(
            page["entries"]
                .as_array()
                .unwrap()
                .iter()
                .map(|it| it["id"].as_i64()),
        );
        match page["next"].as_i64() {
            Some(next) => query = format!("limit=2&after={next}"),
            None => break,
        }
    }
    assert!(ids.len() == 3 && ids.is_sorted_by(|a, b| a > b), "{ids:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_updates_of_a_mirror_are_listed_and_cannot_be_undone() {
    let h = Harness::start().await;
    let (lost, _) = h.overwrite_main().await;
    let (key, url) = (h.repository().await.key, "https://example.org/source.git");
    let mirror = Repositories::set_mirror(key, url, "8h".parse().unwrap(), true);
    h.forge.forge.db.execute(mirror).await.unwrap();
    for name in ["refs/replaced/heads/main/1", "refs/heads/main"] {
        move_ref(&h, h.repository().await, PushOrigin::Server, name, &lost).await;
    }
    h.wait_for(4).await;
    assert_eq!(h.lines("via=mirror").await, ["main force_push mirror"]);
    let entry = &h.entries("").await[0];
    h.restore("alice", entry, json!({}), 403).await;
    h.undo("alice", entry, 403).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_is_recorded_in_the_batch_that_routes_its_event() {
    let (builder, log) = TestForge::builder().runtime(manual_clock().0).query_log();
    let h = Harness::start_with(builder).await;
    log.take_batches();
    h.commit_here(&[]).await;
    for (entries, refspec) in [(2, "HEAD:main"), (3, "HEAD~1:main")] {
        h.push_as("bob", &[refspec]).await;
        h.wait_for(entries).await;
    }
    let has = |batch: &Vec<String>, table: &str| batch.iter().any(|it| it.contains(table));
    let mut batches = log.take_batches();
    batches.retain(|it| has(it, "ref_changes"));
    assert_eq!(batches.len(), 2);
    assert!(
        batches
            .iter()
            .all(|it| has(it, "feed_cursors") && !has(it, "jobs")),
        "{batches:?}"
    );
    assert_eq!(
        h.lines("actor=bob").await,
        ["main force_push bob", "main push bob"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_changes_of_a_deleted_account_stay_without_its_name() {
    let h = Harness::start().await;
    h.overwrite_main().await;
    h.forge.account("root", true).await;
    api::call(&h.forge, "root", "DELETE /admin/users/bob", 204).await;
    assert_eq!(h.lines("kind=force_push").await, ["main force_push"]);
    assert!(h.lines("actor=bob").await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_imported_ref_with_an_ambiguous_name_can_be_restored() {
    let h = Harness::start().await;
    let (name, commit) = ("refs/tags/HEAD", h.branch("main").await.unwrap());
    move_ref(&h, h.repository().await, PushOrigin::Server, name, &commit).await;
    h.push_as("bob", &[":refs/tags/HEAD"]).await;
    h.wait_for(3).await;
    h.restore("bob", &h.entries("").await[0], json!({}), 200)
        .await;
    assert_eq!(h.tip("alice", name).await.unwrap(), commit);
}
