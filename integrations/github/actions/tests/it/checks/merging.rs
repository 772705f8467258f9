//! Check runs as required checks.

use ci_engine::Conclusion;
use platform_db::sql;
use serde_json::json;

use super::{Site, WORKFLOW};

impl Site {
    async fn require(&self, context: &str, has_queue: bool) {
        let rule = json!({
            "rule_name": "main", "enable_merge_queue": has_queue,
            "enable_status_check": true, "status_check_contexts": [context],
        });
        self.v1("POST /branch_protections", rule, 201).await;
    }

    async fn assert_refused(&self, reason: &str) {
        let refusal = self
            .v1("POST /pulls/1/merge", json!({"do": "merge"}), 405)
            .await;
        assert!(refusal.to_string().contains(reason), "{refusal}");
    }

    async fn is_merged(&self) -> bool {
        self.v1("GET /pulls/1", json!({}), 200).await["merged"] == true
    }
}

#[tokio::test]
async fn check_runs_decide_auto_merge_and_the_queue() {
    let site = Site::start().await;
    site.require("lint", true).await;
    let id = site.report(json!({"name": "lint"})).await;
    site.assert_refused("are running").await;
    for conclusion in ["failure", "cancelled", "timed_out", "action_required"] {
        site.update(id, json!({"conclusion": conclusion}), 200)
            .await;
        site.assert_refused("checks failed").await;
    }
    site.v1(
        "POST /pulls/1/merge",
        json!({"do": "merge", "merge_when_checks_succeed": true}),
        201,
    )
    .await;
    site.update(id, json!({"conclusion": "neutral"}), 200).await;
    let queue = site.v1("GET /merge_queue", json!({}), 200).await;
    assert!(!site.is_merged().await);
    let group = queue[0]["head_sha"].as_str().unwrap();
    site.report(json!({"name": "lint", "head_sha": group, "conclusion": "skipped"}))
        .await;
    assert!(site.is_merged().await);
}

#[tokio::test]
async fn a_job_counts_by_its_name_only_if_the_rule_says_so_and_hides_no_failure() {
    let site = Site::start().await;
    site.require("test", false).await;
    let run = site.start_run(WORKFLOW).await;
    site.ci.complete(&run, "test", Conclusion::Success).await;
    site.assert_refused("have not been reported").await;
    site.v1(
        "PATCH /branch_protections/main",
        json!({"status_check_job_names": true}),
        200,
    )
    .await;
    assert!(
        !site
            .page("pulls/1/checks")
            .await
            .contains("Waiting for a status")
    );

    // A status of an earlier release has no job name.
    let old = site.start_run(&WORKFLOW.replace("CI / Linux", "Old")).await;
    site.ci
        .engine
        .db
        .execute(sql!("UPDATE commit_statuses SET job_name = NULL"))
        .await
        .unwrap();
    site.assert_refused("are running").await;
    site.ci.complete(&old, "test", Conclusion::Success).await;

    let status = |state| {
        site.alice.send(
            "POST ~/statuses/fix/a",
            json!({"context": "test", "state": state}),
            201,
        )
    };
    status("failure").await;
    site.report(json!({"name": "test", "conclusion": "success"}))
        .await;
    site.assert_refused("checks failed").await;
    status("success").await;
    site.v1("POST /pulls/1/merge", json!({"do": "merge"}), 200)
        .await;
}
