//! The Activity page.

use platform_testkit::Browser;
use serde_json::json;

use crate::frontend_ref_history::harness::Harness;

const PAGE: &str = "/alice/project/activity";

/// Returns the address of the link with a relation.
fn link(page: &str, relation: &str) -> Option<String> {
    let (_, rest) = page.split_once(&format!("rel=\"{relation}\" href=\""))?;
    Some(format!(
        "{PAGE}{}",
        rest.split_once('"')?.0.replace("&amp;", "&")
    ))
}

fn rows(page: &str) -> Vec<&str> {
    let rows = page.split("id=\"change-").skip(1);
    rows.map(|it| it.split_once('"').unwrap().0).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_see_what_a_force_push_replaced_and_writers_restore_it() {
    let h = Harness::start().await;
    let (lost, replacement) = h.overwrite_main().await;
    let (reader, filtered) = (
        Browser::new(&h.forge),
        format!("{PAGE}?kind=force_push&ref=&since="),
    );
    let page = reader.page(&filtered).await;
    let comparison = format!("/alice/project/compare/{replacement}...{lost}");
    assert_eq!(rows(&page).len(), 1);
    assert!(
        page.contains(&comparison) && page.contains("Was: change &lt;b&gt;work"),
        "{page}"
    );
    assert!(!page.contains("/activity/restore"));
    assert!(reader.page(&comparison).await.contains("a day of it"));
    assert_eq!(reader.get(&format!("{PAGE}?since=soon")).await.status, 422);

    let (bob, action) = (
        Browser::sign_in(&h.forge, "bob").await,
        format!("{PAGE}/restore"),
    );
    let response = bob.submit(&filtered, &action, &[]).await;
    assert!(bob.follow(&response).await.contains("Restored main."));
    assert_eq!(h.branch("main").await.unwrap(), lost);

    let carol = Browser::sign_in(&h.forge, "carol").await;
    assert_eq!(carol.post(&action, &[("entry", "1")]).await.status, 403);
    h.send("alice", "PATCH ", json!({ "private": true }), 200)
        .await;
    assert_eq!(carol.get(PAGE).await.status, 404);
    h.call("carol", "GET /ref-history", 404).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_is_shown_in_pages_and_its_undo_lists_the_skipped_refs() {
    let h = Harness::start().await;
    let mut refspecs = Vec::from_iter((0..40).map(|it| format!("HEAD:refs/heads/b{it}")));
    refspecs.push("HEAD:refs/heads/guarded".to_owned());
    h.push_as(
        "alice",
        &Vec::from_iter(refspecs.iter().map(String::as_str)),
    )
    .await;
    h.wait_for(42).await;
    let push = format!("{PAGE}?push={}", h.entries("").await[0]["push_id"]);
    let bob = Browser::sign_in(&h.forge, "bob").await;
    let first = bob.page(&push).await;
    assert!(first.contains("This push changed 41 refs") && link(&first, "prev").is_none());
    let second = bob.page(&link(&first, "next").unwrap()).await;
    assert_eq!(
        (
            rows(&first).len(),
            rows(&second).len(),
            link(&second, "next")
        ),
        (30, 11, None)
    );
    let again = bob.page(&link(&second, "prev").unwrap()).await;
    assert_eq!((rows(&again), link(&again, "prev")), (rows(&first), None));

    let report = bob.submit(&push, &format!("{PAGE}/undo"), &[]).await.text();
    assert!(
        report.contains("Restored 40 refs. Skipped 1 ref."),
        "{report}"
    );
    assert!(report.contains("only alice may change it"));
    assert_eq!(h.branch("b7").await, None);
}
