//! The rule suites of merges.

use platform_db::sql;
use serde_json::{Value, json};

use crate::review_merge::World;

/// Stores a ruleset that would require two approvals, a check and a workflow for `main`.
async fn add_trial(world: &World) {
    let key = world.repository().await.key;
    let workflow = json!({ "repository_id": key, "path": ".github/workflows/scan.yml" });
    let document = json!({
        "name": "Trial", "target": "branch", "enforcement": "evaluate",
        "conditions": { "ref_name": { "include": ["refs/heads/main"] } },
        "rules": [
            { "type": "pull_request", "parameters": { "required_approving_review_count": 2 } },
            { "type": "required_status_checks", "parameters": { "required_status_checks": [{ "context": "ci" }] } },
            { "type": "workflows", "parameters": { "workflows": [workflow] } },
        ],
    });
    let insert = sql!(
        "INSERT INTO rulesets (id, repository_id, organization_id, kind, name, enforcement, priority, document, bypass, \
         created, updated, revision) VALUES (7, $1, 0, 'ruleset', 'Trial', 'evaluate', 1, $2, '{}', 0, 0, 1)",
        key,
        document.to_string()
    );
    world
        .merger()
        .protection
        .state
        .forge
        .db
        .execute(insert)
        .await
        .unwrap();
}

/// Describes each suite of a pull request by its two results and its violated rules, oldest first.
async fn suites(world: &World, number: u64) -> Vec<String> {
    let frontend = world.forge.frontend();
    frontend.flush().await;
    let select = "SELECT result, evaluation_result, outcomes FROM rule_suites WHERE pull_number = $1 ORDER BY id";
    let rows: Vec<(String, String, String)> = frontend
        .state()
        .forge
        .db
        .fetch_all(sql!(select, number))
        .await
        .unwrap();
    let describe = |(result, with_trials, outcomes): (String, String, String)| {
        let outcomes: Vec<Value> = serde_json::from_str(&outcomes).unwrap();
        assert!(outcomes.iter().all(|it| it["rule_type"] != "workflows"));
        let violated = outcomes.iter().filter(|it| it["result"] != "pass");
        let mut names =
            Vec::from_iter(violated.map(|it| format!("{}:{}", it["name"], it["rule_type"])));
        names.sort();
        format!(
            "{result} {with_trials} {}",
            names.join(" ").replace('"', "")
        )
    };
    rows.into_iter().map(describe).collect()
}

#[tokio::test]
async fn a_merge_has_one_suite_with_what_evaluated_rulesets_would_have_said() {
    let world = World::start().await;
    let rule = json!({ "required_approvals": 1, "block_admin_merge_override": false });
    world.protect(rule).await;
    add_trial(&world).await;
    let (number, head) = world.propose("first").await;
    world.refused(number, "approval").await;
    world.review("alice", number, "APPROVED").await;
    world.report(&head, "success").await;
    world
        .merge("bob", number, json!({ "do": "merge" }), 200)
        .await;
    let expected = [
        "fail fail Trial:pull_request Trial:required_status_checks main:pull_request",
        "pass fail Trial:pull_request",
    ];
    assert_eq!(suites(&world, number).await, expected);

    let (number, head) = world.propose("second").await;
    world.report(&head, "success").await;
    let forced = json!({ "do": "merge", "force_merge": true });
    world.merge("alice", number, forced, 200).await;
    let expected = ["bypass fail Trial:pull_request main:pull_request"];
    assert_eq!(suites(&world, number).await, expected);
}
