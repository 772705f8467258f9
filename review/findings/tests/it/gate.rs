//! The rule `block_on_critical_findings`.

use std::sync::atomic::Ordering;

use platform_db::sql;
use review_findings::{DismissReason, Scope};
use serde_json::json;

use crate::review_findings::{MAIN, listed, start, until};

#[tokio::test]
async fn auto_merge_waits_for_a_dismissal_a_fix_or_a_scan_that_succeeds() {
    let (harness, script) = start().await;
    let (findings, repository) = (&harness.findings, harness.repository().await);
    let rule = json!({"rule_name": "main", "block_on_critical_findings": true});
    let line = "POST /branch_protections";
    harness.send("alice", line, rule, 201).await;
    let propose = async |branch: &str, text: &str, refusal: &str| {
        harness.commit(branch, &[(branch, text)]).await;
        let path = format!("/pulls/{}/merge", harness.open("bob", branch).await);
        let requirements = async || harness.get(&format!("{path}/requirements")).await;
        let is_blocked = async || requirements().await.to_string().contains(refusal);
        until(&harness, is_blocked).await;
        let (line, mut body) = (format!("POST {path}"), json!({"do": "merge"}));
        harness.send("bob", &line, body.clone(), 405).await;
        body["merge_when_checks_succeed"] = json!(true);
        harness.send("bob", &line, body, 201).await;
        harness.forge.run_jobs().await;
        harness.call("bob", &format!("GET {path}"), 404).await;
    };
    let is_merged = async |path| harness.get(path).await["merged"] == true;

    propose("a", "BAD\n", "It has 1 critical security finding").await;
    let stored = harness.stored(Scope::Pull(1)).await.remove(0);
    let (alice, dismissal) = (repository.owner.id, (DismissReason::FalsePositive, ""));
    let dismissed = findings.set_dismissal(&repository, &stored, alice, Some(dismissal));
    dismissed.await.unwrap();
    until(&harness, async || is_merged("/pulls/1").await).await;
    let is_carried_over = async || listed(&harness, MAIN).await == ["a:1 dismissed script"];
    until(&harness, is_carried_over).await;
    let reopened = findings.set_dismissal(&repository, &stored, alice, None);
    reopened.await.unwrap();
    assert_eq!(listed(&harness, MAIN).await, ["a:1 open script"]);

    propose("b", "BAD\nBAD\n", "It has 2 critical security findings").await;
    harness.commit("b", &[("b", "good\n")]).await;
    until(&harness, async || is_merged("/pulls/2").await).await;

    script.fails.store(true, Ordering::SeqCst);
    propose("c", "good\n", "Security scans failed or ended early").await;
    script.fails.store(false, Ordering::SeqCst);
    let is_retried = async || {
        // Skips the wait for the next attempt.
        let hurry = "UPDATE jobs SET run_at = 0 WHERE name = 'security.scan' AND state = 'queued'";
        findings.db.execute(sql!(hurry)).await.unwrap();
        is_merged("/pulls/3").await
    };
    until(&harness, is_retried).await;
}

#[tokio::test]
async fn the_merge_queue_waits_for_the_scan_of_a_moved_merge_base() {
    let (harness, _) = start().await;
    let mut rule = json!({
        "rule_name": "main", "block_on_critical_findings": true, "enable_merge_queue": true,
        "enable_status_check": true, "status_check_contexts": ["ci"],
    });
    harness
        .send("alice", "POST /branch_protections", rule, 201)
        .await;
    // The second pull request contains the first.
    for branch in ["a", "b"] {
        let head = harness.commit_here(&[(branch, "good\n")]).await;
        harness.push(branch).await;
        let number = harness.open("bob", branch).await;
        harness.wait_for_scan(Scope::Pull(number), &head).await;
        let status = json!({"context": "ci", "state": "success"});
        harness
            .send("alice", &format!("POST /statuses/{head}"), status, 201)
            .await;
        let line = format!("POST /pulls/{number}/merge");
        harness
            .send("bob", &line, json!({"do": "merge"}), 201)
            .await;
    }
    rule = json!({"enable_status_check": false});
    harness
        .send("alice", "PATCH /branch_protections/main", rule, 200)
        .await;
    let is_merged = async || {
        let hurry =
            "UPDATE jobs SET run_at = 0 WHERE name = 'merge.advance_queue' AND state = 'queued'";
        harness.findings.db.execute(sql!(hurry)).await.unwrap();
        harness.get("/pulls/2").await["merged"] == true
    };
    until(&harness, is_merged).await;
}
