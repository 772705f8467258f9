//! Who may upload, and the requests of GitHub's action.

use std::time::Duration;

use domain::permissions::{AccessLevel, Rights};
use domain::tokens::JobGrant;
use platform_testkit::api;
use review_sarif::Config;
use serde_json::json;

use crate::review_sarif::uploads::{BRANCH, POST, body};
use crate::review_sarif::{MAIN, hit, log, start, summary};

const UPLOAD: &str = "PUT /code-scanning/analysis";
const STATUS: &str = "PUT /code-scanning/analysis/status";

#[tokio::test]
async fn only_writers_and_reporting_jobs_have_access() {
    let harness = start(Config::default()).await;
    let body = body(
        &harness.commit("main", &[]).await,
        BRANCH,
        log("lint", &[]).to_string().as_bytes(),
    );
    for line in [
        POST,
        UPLOAD,
        STATUS,
        "GET /code-scanning/sarifs/1",
        "GET /security/report.sarif",
    ] {
        harness.call("", line, 401).await;
        harness.call("carol", line, 403).await;
    }
    let operator = harness.forge.account("operator", true).await;
    let public = harness
        .forge
        .token(&operator, &["all", "public-only"])
        .await;
    let export = api::request("", "GET /repos/alice/project/security/report.sarif");
    assert_eq!(harness.forge.send(export.token(&public)).await.status, 403);
    let (forge, repository) = (&harness.forge.forge, harness.repository().await);
    let rights = Rights::of_unit(domain::Unit::Code, AccessLevel::Read);
    let other = domain::RepositoryKey(1);
    for (job, key, may_upload_findings, status) in [
        (1, repository.key, true, 202),
        (2, repository.key, false, 403),
        (3, other, true, 403),
    ] {
        let grant = JobGrant {
            repository: key,
            owner: repository.owner.id,
            rights,
            may_set_statuses: true,
            may_upload_findings,
        };
        let (token, statements) =
            forge
                .tokens
                .create_for_job(job, grant, forge.db.now().plus(Duration::from_secs(3600)));
        forge.db.execute(statements.to_vec()).await.unwrap();
        let request = api::request("", "POST /repos/alice/project/code-scanning/sarifs");
        let response = harness
            .forge
            .send(request.token(token.reveal()).json(&body))
            .await;
        assert_eq!(response.status, status);
        assert_eq!(
            response.text().contains("security-events: write"),
            status == 403
        );
    }
}

#[tokio::test]
async fn the_requests_of_the_upload_action_are_served() {
    let harness = start(Config::default()).await;
    let commit = harness.commit("main", &[]).await;
    let log = log("lint", &[hit("r", "README.md", 1, "text")]).to_string();
    let sarif = &body(&commit, BRANCH, log.as_bytes())["sarif"];
    let upload =
        json!({ "commit_oid": commit, "ref": BRANCH, "sarif": sarif, "tool_names": ["lint"] });

    api::call(&harness.forge, "bob", "GET /meta", 200).await;
    harness
        .send("bob", STATUS, json!({ "status": "starting" }), 204)
        .await;
    assert_eq!(
        harness
            .get("/code-scanning/codeql-action/features?features=a,b")
            .await,
        json!({})
    );
    harness.send("bob", UPLOAD, upload, 202).await;
    harness.forge.run_jobs().await;
    assert_eq!(summary(&harness, MAIN).await, ["open r README.md:1"]);
}
