//! Workflows and dispatches.

use crate::github_actions::site::{Site, workflow};

#[tokio::test]
async fn workflows_are_found_by_id_or_file_name_and_dispatched() {
    let site = Site::start().await;
    let file = workflow(
        "{workflow_dispatch: {inputs: {level: {}}}, repository_dispatch: {}}",
        "",
    );
    site.push("alice/app", "main", &[(".github/workflows/ci.yml", &file)])
        .await;
    let script = r#"GET ~/actions/workflows -> 200; total_count = 1; workflows/*/path = .github/workflows/ci.yml
        GET ~/actions/workflows/other.yml -> 404
        PUT ~/actions/workflows/ci.yml/disable -> 403
        POST ~/actions/workflows/ci.yml/dispatches {"ref":"main"} -> 403
        POST ~/dispatches {"event_type":"nightly"} -> 403
        GET ~/actions/workflows/ci.yml -> 200; state = active"#;
    let found = site.check(&site.reader, script).await;
    let client = site.below(format!(
        "actions/workflows/{}",
        found["id"].as_i64().unwrap()
    ));
    let script = r#"PUT ~/disable -> 204
        GET ~ -> 200; state = disabled_manually
        POST ~/dispatches {"ref":"main"} -> 422; message = cannot dispatch a disabled workflow
        PUT ~/enable -> 204
        POST ~/dispatches {"ref":"gone"} -> 422; message = No ref found for: gone
        POST ~/dispatches {"ref":"main","inputs":{"other":"1"}} -> 422
        POST ~/dispatches {"ref":"main","inputs":{"level":"1"}} -> 204
        POST /repos/alice/app/dispatches {"event_type":""} -> 422
        POST /repos/alice/app/dispatches {"event_type":"nightly","client_payload":{"a":1}} -> 204
        GET ~/runs -> 200; workflow_runs/*/event = repository_dispatch workflow_dispatch
        GET ~/runs?per_page=1 -> 200; total_count = 2; workflow_runs/*/head_commit/message = Change files"#;
    site.check(&client, script).await;
}
