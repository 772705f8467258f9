//! The registered runner runs the stored workflow again, and its job gets the stored secrets.

use std::fs;

use jepsen::harness::Process;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::forge::Forge;

const ACTIONS: &str = "/repos/acme/app/actions";
const CREDENTIALS: &str = "runner/runner/credentials.json";

/// What `generator/workflow.yml` hashes.
const VALUES: &str = "owner-secret repository-secret staging-secret runtime-secret green";

pub(super) fn check(forge: &Forge) {
    let owner = forge.user("owner");
    // The upgrade steps for stale advisories behind a gate, and for an action that the upstream has too.
    let settings = "PATCH /repos/acme/app/security/settings";
    owner.write(settings, json!({"unchecked_files": "allow"}));
    let pin = "PUT /admin/actions/sources/owner/action";
    forge.user("admin").write(pin, json!({"source": "local"}));
    let url = format!("http://{}", forge.address());
    // A runner uses its credentials only at the address that is stored with them.
    let mut credentials = forge.read_json(CREDENTIALS);
    credentials["url"] = json!(url);
    fs::write(forge.directory.join(CREDENTIALS), credentials.to_string()).unwrap();
    let data = format!("--data={}", forge.directory.join("runner").display());
    let arguments = ["runner", "--url", &url, &data, "--labels=host:host"];
    let _runner = Process::start("runner", &arguments, 0, &forge.directory).unwrap();
    let dispatch = format!("POST {ACTIONS}/workflows/build.yml/dispatches");
    owner.write(&dispatch, json!({"ref": "main"}));
    let run = forge.wait_for("the second run", || {
        let run = owner.read(&format!("{ACTIONS}/runs"))["workflow_runs"][0].take();
        (run["run_number"] == 2 && run["status"] == "completed").then_some(run)
    });
    let read =
        |list: &str| owner.read(&format!("{ACTIONS}/runs/{}/{list}", run["id"]))[list][0].take();
    let log = format!("/api/v1{ACTIONS}/jobs/{}/logs", read("jobs")["id"]);
    let log = owner.get(&log).text();
    assert_eq!(run["conclusion"], "success", "{log}");
    assert!(log.contains(&hex::encode(Sha256::digest(VALUES))), "{log}");
    assert_eq!(read("artifacts")["name"], "values");
}
