//! Tests of SARIF uploads, outside tools and the report.

mod access;
mod real;
mod tools;
mod uploads;

use review_findings::Scope;
use review_sarif::{Config, SarifModule, scanners};
use review_testkit::Harness;
use serde_json::{Value, json};

const MAIN: Scope = Scope::DefaultBranch;

async fn start(config: Config) -> Harness {
    let start = Harness::start(move |findings, pulls| {
        (
            scanners(&config, &[]),
            vec![Box::new(SarifModule::new(findings, pulls))],
        )
    });
    Box::pin(start).await
}

/// Returns a result.
fn hit(rule: &str, uri: &str, line: u32, text: &str) -> Value {
    let place = json!({ "artifactLocation": { "uri": uri }, "region": { "startLine": line } });
    json!({ "ruleId": rule, "message": { "text": text }, "locations": [{ "physicalLocation": place }] })
}

/// Returns a log of one run.
fn log(tool: &str, results: &[Value]) -> Value {
    json!({ "version": "2.1.0", "runs": [{ "tool": { "driver": { "name": tool } }, "results": results }] })
}

/// Describes the findings of a scope as `STATE RULE PATH:LINE`, sorted.
async fn summary(harness: &Harness, scope: Scope) -> Vec<String> {
    let stored = harness.stored(scope).await.into_iter();
    let mut lines = Vec::from_iter(
        stored.map(|it| format!("{} {} {}:{}", it.state.as_str(), it.rule, it.path, it.line)),
    );
    lines.sort();
    lines
}
