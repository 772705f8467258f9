//! The entries that an upgraded site takes from its audit log.

use frontend_core::Module;
use frontend_ref_history::RefHistoryModule;
use platform_db::sql;
use serde_json::json;

use crate::frontend_ref_history::harness::Harness;

#[tokio::test(flavor = "multi_thread")]
async fn the_audited_changes_of_branches_precede_the_recorded_ones() {
    let h = Harness::start().await;
    let (db, repository) = (&h.state.forge.db, h.repository().await);
    h.state.forge.audit.flush().await;
    db.execute(sql!("DELETE FROM audit_events")).await.unwrap();
    let (main, other) = (h.branch("main").await.unwrap(), "b".repeat(40));
    let (zero, long, longer) = ("0".repeat(40), "c".repeat(64), "d".repeat(64));
    let merge = r#","via":"merge""#;
    let events = [
        ("push", "", &zero, &main, r#"heads/a\"}"#, ""),
        ("push", "", &long, &longer, "heads/a", ""),
        ("push", "", &main, &other, "heads/a", merge),
        ("force_push", "", &other, &main, "heads/a", ""),
        ("delete_ref", "", &main, &zero, "heads/a", ""),
        ("push", "", &zero, &main, "tags/v1", ""),
        ("push", ".wiki", &zero, &main, "heads/main", ""),
    ];
    for ((action, suffix, before, after, name, via), id) in events.into_iter().zip(1_u64..) {
        let insert = sql!(
            "INSERT INTO audit_events (id, created, action, actor_id, actor_name, sudo_by, address, repository_id, \
             target, details) VALUES ($1, $2, $3, $4, 'alice', '', '', $5, $6, $7)",
            id,
            db.now().millis() - 3_600_000 + id * 60_000,
            format!("git.{action}"),
            repository.owner.id,
            repository.key,
            format!("alice/project{suffix}"),
            format!(
                r#"{{"after":"{after}","before":"{before}","credential":"ssh_key 7","ref":"refs/{name}"{via}}}"#
            ),
        );
        db.execute(insert).await.unwrap();
    }
    let (_, migration) = RefHistoryModule::new(&h.state).schema().unwrap().migrations[1];
    db.execute(sql!(migration)).await.unwrap();

    let expected = [
        "main creation alice",
        "a deletion alice",
        "a force_push alice",
        "a merge alice",
        "a push alice",
        "a\"} creation alice",
    ];
    assert_eq!(h.lines("").await, expected);
    let entries = h.entries("").await;
    assert!(entries[4]["old_sha"] == long && entries[4]["new_sha"] == longer);
    assert!(entries[1]["new_sha"].is_null() && entries[5]["old_sha"].is_null());
    h.restore("bob", &entries[1], json!({}), 200).await;
    assert_eq!(h.branch("a").await, Some(main));
}
