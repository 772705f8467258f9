//! The findings of a default branch as SARIF.

use std::collections::BTreeMap;

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::permissions::{Reason, privileged_user};
use domain::{Slice, Viewer};
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Repo, SecurityEvents};
use frontend_core::request::encode_path;
use http::header;
use review_findings::{Filter, Scope, StoredFinding};
use scan_core::Severity;
use serde_json::{Value, json};

use crate::SarifModule;
use crate::limits::RESULTS;
use crate::receive::require_writer;

/// The number of findings that one query reads.
const PAGE: u32 = 500;

/// Returns the level, and a score within the severity's range.
fn rating(severity: Severity) -> (&'static str, &'static str) {
    match severity {
        Severity::Critical => ("error", "9.5"),
        Severity::High => ("error", "8.0"),
        Severity::Medium => ("warning", "5.5"),
        Severity::Low => ("note", "2.0"),
        Severity::Info => ("note", "0.0"),
    }
}

fn rule(id: &str, finding: &StoredFinding) -> Value {
    let (level, score) = rating(finding.severity);
    let mut tags = vec!["security".to_owned(), finding.category.to_string()];
    tags.extend(finding.cwe.map(|cwe| format!("external/cwe/cwe-{cwe:03}")));
    let mut rule = json!({
        "id": id,
        "shortDescription": { "text": finding.title },
        "defaultConfiguration": { "level": level },
        "properties": { "tags": tags, "security-severity": score },
    });
    if !finding.remediation.is_empty() {
        rule["help"] = json!({ "text": finding.remediation });
    }
    if let Some(url) = finding
        .url
        .as_ref()
        .filter(|url| url.bytes().all(|it| it.is_ascii_graphic()))
    {
        rule["helpUri"] = json!(url);
    }
    rule
}

fn result(id: &str, finding: &StoredFinding) -> Value {
    let (level, score) = rating(finding.severity);
    let suppression = finding.dismissed_reason.map(|reason| {
        let comment = finding.dismissed_comment.as_deref().unwrap_or_default();
        let justification = format!("{}\n{comment}", reason.as_str());
        json!({ "kind": "external", "status": "accepted", "justification": justification.trim_end() })
    });
    let mut place = json!({ "artifactLocation": { "uri": encode_path(&finding.path) } });
    if finding.line > 0 {
        place["region"] =
            json!({ "startLine": finding.line, "endLine": finding.end_line.max(finding.line) });
    }
    let location = (!finding.path.is_empty()).then(|| json!({ "physicalLocation": place }));
    json!({
        "ruleId": id,
        "level": level,
        "message": { "text": format!("{}\n{}", finding.title, finding.description).trim_end() },
        "locations": Vec::from_iter(location),
        "partialFingerprints": { "devflow/v1": finding.fingerprint },
        "suppressions": Vec::from_iter(suppression),
        "properties": { "security-severity": score, "sources": finding.sources, "commit": finding.commit_sha },
    })
}

/// Returns the open and dismissed findings of the default branch as SARIF 2.1.0.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/security/report.sarif",
    tag = "repository",
    operation_id = "repoGetSarifReport",
    responses((status = 200, content_type = "application/sarif+json", body = Object)),
)]
pub(crate) async fn report(
    repo: Repo<Read, SecurityEvents>,
    Extension(viewer): Extension<Viewer>,
    Extension(module): Extension<SarifModule>,
) -> Result<Response, ApiError> {
    require_writer(&viewer, &repo)?;
    privileged_user(&viewer).ok_or_else(|| ApiError::forbidden(Reason::PublicOnly))?;
    let filter = Filter {
        is_present: Some(true),
        is_security: Some(true),
        ..Filter::default()
    };
    // Rules and results are kept as text, which takes a fraction of the memory.
    let (mut rules, mut results, mut omitted) = (BTreeMap::new(), Vec::new(), 1);
    while omitted > 0 && results.len() < RESULTS {
        let slice = Slice {
            limit: PAGE,
            offset: results.len() as u64,
        };
        let page = module
            .findings
            .list(repo.key, Scope::DefaultBranch, &filter, slice)
            .await?;
        for finding in &page.items {
            let id = finding.advisory.as_ref().unwrap_or(&finding.rule);
            rules
                .entry(id.clone())
                .or_insert_with(|| rule(id, finding).to_string());
            results.push(result(id, finding).to_string());
        }
        omitted = page.total.saturating_sub(results.len() as u64);
    }
    let notice = (omitted > 0).then(|| json!({ "message": { "text": format!("{omitted} less severe findings are left out.") } }));
    let invocation = json!({ "executionSuccessful": omitted == 0, "toolExecutionNotifications": Vec::from_iter(notice) });
    let (rules, results) = (
        Vec::from_iter(rules.into_values()).join(","),
        results.join(","),
    );
    let tool = format!(r#"{{"driver":{{"name":"DevFlow Code","rules":[{rules}]}}}}"#);
    let run = format!(r#"{{"tool":{tool},"invocations":[{invocation}],"results":[{results}]}}"#);
    let log = format!(
        r#"{{"$schema":"https://json.schemastore.org/sarif-2.1.0.json","version":"2.1.0","runs":[{run}]}}"#
    );
    let headers = [
        (header::CONTENT_TYPE, "application/sarif+json"),
        (
            header::CONTENT_DISPOSITION,
            "attachment; filename=\"report.sarif\"",
        ),
        (header::CACHE_CONTROL, "private, no-store"),
    ];
    Ok((headers, log).into_response())
}
