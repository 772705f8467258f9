//! SARIF uploads, analyses and alerts.

use std::io::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::write::GzEncoder;
use serde_json::json;

use crate::github_actions::site::Site;

const PATH: &str = "/repos/alice/app/code-scanning";

/// Returns the body of an upload with one result for each level, whose rule has the level's name.
fn upload(git_ref: &str, commit: &str, path: &str, levels: &[&str]) -> String {
    let results = Vec::from_iter(levels.iter().zip(1..).map(|(level, line)| {
let place = json!({ "artifactLocation": { "uri": path }, "region": { "startLine": line } });
json!({ "ruleId": level, "level": level, "message": { "text": "Wrong" }, "locations": [{ "physicalLocation": place }] })
}));
    let tool = json!({ "driver": { "name": "Lint", "rules": [{ "id": "error" }] } });
    let run = json!({ "tool": tool, "automationDetails": { "id": "web/" }, "results": results });
    let mut gzip = GzEncoder::new(Vec::new(), flate2::Compression::fast());
    write!(gzip, "{}", json!({ "version": "2.1.0", "runs": [run] })).unwrap();
    let sarif = STANDARD.encode(gzip.finish().unwrap());
    json!({ "commit_sha": commit, "ref": git_ref, "sarif": sarif }).to_string()
}

#[tokio::test]
async fn an_upload_becomes_an_analysis_with_alerts() {
    let site = Site::start().await;
    let sha = site
        .push("alice/app", "main", &[("app.js", "a()\nb()\n")])
        .await;
    let job = site.job_client("security-events: write").await.under(PATH);
    let both = upload("refs/heads/main", &sha, "app.js", &["error", "note"]);
    let script = "GET ~/codeql-action/features -> 200
        PUT ~/analysis/status {} -> 204
        PUT ~/analysis UPLOAD -> 202";
    let receipt = site.check(&job, &script.replace("UPLOAD", &both)).await;
    let status = job.get(receipt["url"].as_str().unwrap()).await;
    let analyses = job.get(status["analyses_url"].as_str().unwrap()).await;
    let script = "GET ~/analyses/ID -> 200; results_count = 2; rules_count = 1; tool/name = Lint; category = web
        GET ~/analyses?tool_name=lint&ref=main -> 200; */id = ID
        GET ~/analyses?tool_name=other -> 200; */id =
        GET ~/alerts?tool_name=Lin -> 200; */number =
        GET ~/alerts?tool_guid=1 -> 422
        GET ~/alerts?ref=other -> 422
        GET ~/alerts?severity=grave -> 422
        GET ~/alerts?severity=note -> 200; */most_recent_instance/location/start_line = 2
        GET ~/alerts?severity=high&tool_name=lint&ref=main -> 200; */rule/id = error";
    let alerts = site
        .check(&job, &script.replace("ID", &analyses[0]["id"].to_string()))
        .await;
    let id = alerts[0]["number"].to_string();
    job.call(&format!("PATCH ~/alerts/{id}"), 403).await;
    for client in [&site.reader, &site.job_client("contents: read").await] {
        for line in [
            "GET ~/alerts",
            "GET ~/analyses",
            "POST ~/sarifs",
            &format!("GET ~/alerts/{id}"),
        ] {
            client.under(PATH).call(line, 403).await;
        }
    }
    let one = upload("refs/heads/main", &sha, "app.js", &["error"]);
    let script = r#"PATCH ~/alerts/ID {"state":"dismissed"} -> 422
        PATCH ~/alerts/ID {"state":"dismissed","dismissed_reason":"won't fix"} -> 200; dismissed_by/login = alice
        GET ~/alerts?state=open -> 200; */rule/id = note
        POST ~/sarifs UPLOAD -> 202
        GET ~/alerts?state=closed&sort=updated&direction=asc -> 200; */state = dismissed fixed
        GET ~/analyses -> 200; */results_count = 1 2
        PATCH ~/alerts/ID {"state":"open"} -> 200
        GET ~/alerts/ID -> 200; state = open
        GET ~/alerts/ID/instances -> 200; */ref = refs/heads/main
        GET ~/alerts/ID/instances?pr=1 -> 200; */ref ="#;
    site.check(
        &site.owner.under(PATH),
        &script.replace("ID", &id).replace("UPLOAD", &one),
    )
    .await;
}

#[tokio::test]
async fn the_alerts_of_a_pull_request_are_listed_apart() {
    let site = Site::start().await;
    site.push("alice/app", "main", &[("app.js", "a()\n")]).await;
    let head = site.open_pull("alice").await;
    let body = upload("refs/pull/1/head", &head, "alice.txt", &["warning"]);
    let script = "POST ~/sarifs UPLOAD -> 202
        GET ~/alerts -> 200; */number =
        GET ~/alerts?pr=1 -> 200; */most_recent_instance/ref = refs/pull/1/head
        GET ~/alerts?ref=refs/pull/1/merge -> 200; */rule/severity = warning
        GET ~/alerts?ref=main&pr=1 -> 422
        GET ~/analyses?pr=1 -> 200; */results_count = 1";
    site.check(&site.owner.under(PATH), &script.replace("UPLOAD", &body))
        .await;
}
