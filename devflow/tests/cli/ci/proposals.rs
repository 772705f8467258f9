//! Patches that jobs propose. `./dev clients proposals` covers Renovate and the refusals.

use serde_json::json;

use super::Forge;
use crate::support::wait_for;

/// Waits for a number of runs that the server started, and returns the route of the newest.
fn started_run(forge: &Forge, count: u64) -> String {
    let runs = || forge.call("GET", "actions/runs?event=dynamic", None);
    let runs = wait_for("the run", || {
        Some(runs()).filter(|it| it["total_count"] == count)
    });
    format!("actions/runs/{}", runs["workflow_runs"][0]["id"])
}

const WORKFLOW: (&str, &str) = (
    ".github/workflows/ci.yml",
    "on: {push: {branches: [main]}}\njobs: {a: {runs-on: ubuntu-latest, steps: [run: 'true']}}",
);

#[test]
fn a_patch_needs_the_usual_approvals_from_people_who_did_not_ask_for_it() {
    let forge = Forge::start(" --runner=host");
    forge.push(&[WORKFLOW, (".devflow/agent.yml", "run: echo fuel >>tank")]);
    let post = |route: &str, body| forge.call("POST", route, Some(&body));
    post(
        "branch_protections",
        json!({"rule_name": "main", "required_approvals": 1}),
    );
    post("issues", json!({"title": "No fuel"}));
    post("issues/1/comments", json!({"body": "/fix"}));
    forge.expect(&started_run(&forge, 1), "success");
    assert_eq!(
        forge.call("GET", "pulls/2", None)["user"]["login"],
        "devflow[bot]"
    );

    let comment = json!({"path": "tank", "new_position": 1, "body": "/fix Add more."});
    post(
        "pulls/2/reviews",
        json!({"event": "COMMENT", "comments": [comment]}),
    );
    let log = forge.expect(&started_run(&forge, 2), "success");
    assert!(log.contains("/app/pulls/2"), "{log}");

    post("pulls/2/reviews", json!({"event": "APPROVED"}));
    let requirements = forge
        .call("GET", "pulls/2/merge/requirements", None)
        .to_string();
    assert!(
        requirements.contains("0 of 1 required approval"),
        "{requirements}"
    );
}

#[test]
fn turning_on_version_updates_queues_a_run() {
    let forge = Forge::start("");
    let file = "version: 2\nupdates: [{package-ecosystem: npm, directory: /, schedule: {interval: yearly}}]";
    forge.push(&[WORKFLOW, (".github/dependabot.yml", file)]);
    forge.call(
        "PATCH",
        "security/settings",
        Some(&json!({"version_updates": true})),
    );
    let run = started_run(&forge, 1);
    assert_eq!(forge.call("GET", &run, None)["head_branch"], "main");
}
