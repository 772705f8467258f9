//! The pages of a repository.

use platform_testkit::Browser;
use review_findings::State;
use serde_json::json;

use crate::review_dashboard::{populate, record, start};

const ROOT: &str = "/alice/project/security";

#[track_caller]
fn assert_has(page: &str, parts: &[&str]) {
    for part in parts {
        assert!(page.contains(part), "no {part} in {page}");
    }
}

#[tokio::test]
async fn writers_see_all_findings_and_readers_see_those_of_pull_requests() {
    let harness = start().await;
    let ids = populate(&harness).await;
    let [sql, token, hash, naming] = ids.each_ref().map(|id| format!("{ROOT}/findings/{id}"));
    let bob = Browser::sign_in(&harness.forge, "bob").await;
    let carol = Browser::sign_in(&harness.forge, "carol").await;
    let (list, tab) = (format!("{ROOT}/findings"), format!("href=\"{ROOT}\""));
    assert_has(
        &bob.page(ROOT).await,
        &[&tab, "3 open findings", "logo.png: binary", "<strong>warn"],
    );
    assert_has(
        &bob.page(&sql).await,
        &[
            "=SQL &lt;i&gt;",
            "&lt;b&gt;",
            "definitions/89.html",
            "Use parameters.",
        ],
    );
    for path in [&token, &hash] {
        assert!(!bob.page(path).await.contains("hidden_value"));
    }
    let page = carol.page(&naming).await;
    assert!(page.contains("&lt;b&gt;") && !page.contains("/dismiss") && !page.contains(&tab));
    for (path, status) in [
        (ROOT, 403),
        (&list, 403),
        (&sql, 404),
        (&format!("{ROOT}?pull=1"), 404),
    ] {
        assert_eq!(carol.get(path).await.status, status, "{path}");
    }
    let fields = [("reason", "revoked"), ("redirect_to", "/alice/project")];
    let dismiss = format!("{naming}/dismiss");
    assert_eq!(carol.post(&dismiss, &fields).await.status, 403);
    assert_eq!(
        bob.post(&dismiss, &fields).await.header("location"),
        Some("/alice/project")
    );
}

#[tokio::test]
async fn writers_dismiss_reopen_and_scan() {
    let harness = start().await;
    let (ids, list) = (populate(&harness).await, format!("{ROOT}/findings"));
    let bob = Browser::sign_in(&harness.forge, "bob").await;
    let sql = format!("{list}/{}", ids[0]);
    let dismiss = format!("{sql}/dismiss");
    let refused = bob.post(&dismiss, &[("comment", "kept")]).await;
    assert_has(
        &refused.text(),
        &["choose one of the reasons", "value=\"kept\""],
    );
    let done = bob
        .submit(&sql, &dismiss, &[("comment", "A constant")])
        .await;
    assert_has(
        &bob.follow(&done).await,
        &["by bob", "false positive", "A constant"],
    );
    bob.follow(&bob.submit(&sql, &format!("{sql}/reopen"), &[]).await)
        .await;

    let action = format!("{list}?page=1");
    assert_eq!(bob.submit(&list, &action, &[]).await.status, 422);
    let done = bob
        .submit(&list, &action, &[("id", &ids[1]), ("id", &ids[2])])
        .await;
    assert_has(
        &bob.follow(&done).await,
        &["Dismissed 2 findings.", "1 open"],
    );
    record(&harness, "alice/project", 0, &[]).await;
    assert_has(&bob.page(&sql).await, &["<dt>Fixed</dt>"]);
    assert_eq!(
        bob.post(&dismiss, &[("reason", "revoked")]).await.status,
        422
    );
    let states = Vec::from_iter(harness.stored(0.into()).await.iter().map(|it| it.state));
    assert_eq!(states, [State::Fixed, State::Dismissed, State::Dismissed]);
    let queued = bob.submit(ROOT, &format!("{ROOT}/scan"), &[]).await;
    assert_has(&bob.follow(&queued).await, &["The scan was queued."]);

    let new = json!({"name": "empty"});
    platform_testkit::api::send(&harness.forge, "bob", "POST /user/repos", new, 201).await;
    assert_has(&bob.page("/bob/empty/security").await, &["No scans yet"]);
}
