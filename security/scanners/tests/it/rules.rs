//! Custom patterns, allowed paths, and the folding of unpinned actions.

use domain::audit::Event;
use platform_testkit::git::git;
use review_findings::{Holder, Scope};
use review_security::local::scan_paths;
use serde_json::json;

use crate::review_security::push::push;
use crate::review_security::scans::wait_for;
use crate::review_security::{start, token};

#[tokio::test(flavor = "multi_thread")]
async fn settings_apply_to_history_and_pushes_and_unpinned_actions_are_one_finding() {
    let (harness, main) = (start().await, Scope::DefaultBranch);
    let workflow =
        "on: push\njobs: {a: {runs-on: x, steps: [{uses: alice/a@v1}, {uses: alice/b@v1}]}}\n";
    let [first, second] = [".github/workflows/a.yml", ".github/workflows/b.yml"];
    harness
        .commit("main", &[("old.txt", "shop_1"), (second, workflow)])
        .await;
    wait_for(&harness, main, &[".github/workflows/b.yml:2"]).await;
    harness
        .commit("main", &[("old.txt", ""), (first, workflow)])
        .await;
    wait_for(&harness, main, &[".github/workflows/a.yml:2"]).await;

    let repository = harness.repository().await;
    let of_owner = json!({"secret_patterns": [{"name": "Shop key", "pattern": r"shop_\d"}]});
    let own = json!({"push_protection": "block", "secret_patterns": [], "secret_allowed_paths": ["keys/"]});
    for (holder, settings) in [
        (Holder::Owner(repository.owner.id), of_owner),
        (Holder::Repository(repository.key), own),
    ] {
        let (settings, event) = (
            serde_json::from_value(settings).unwrap(),
            Event::new("test.edit", ""),
        );
        harness
            .findings
            .save_settings(holder, &settings, event)
            .await
            .unwrap();
    }
    harness.commit("main", &[("keys/a", &token(1))]).await;
    wait_for(&harness, main, &[".github/workflows/a.yml:2", "old.txt:1"]).await;

    // Moving a secret out of an allowed path adds it.
    harness
        .commit_here(&[("keys/a", ""), ("moved", &token(1)), ("new.rb", "shop_2")])
        .await;
    let text = push(&harness, "project HEAD:main", false).await;
    assert!(
        text.contains("moved:1") && text.contains("Shop key") && !text.contains("shop_2"),
        "{text}"
    );

    git(
        &harness.work,
        &["config", "devflow.secretPattern", r"Shop key = shop_\d"],
    )
    .await;
    git(
        &harness.work,
        &["config", "devflow.secretAllowedPath", "moved"],
    )
    .await;
    let lines = Vec::from_iter(scan_paths(&harness.work, &[]).unwrap().lines()).join("\n");
    assert!(
        lines.contains("new.rb:1: high: Shop key")
            && lines.contains("findings: 2")
            && lines.contains("new.rb: unsupported language"),
        "{lines}"
    );
}
