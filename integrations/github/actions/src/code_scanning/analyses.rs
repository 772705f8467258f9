//! The analyses of uploads.

use domain::Slice;
use github_core::{Direction, Error, Media, Paging, Query, Result, Time, Unsupported, ok};
use review_findings::{Scope, tool_of};
use review_sarif::{AnalysisFilter, RecordedAnalysis};
use serde::{Deserialize, Serialize};

use super::readable;
use crate::request::{ReadAlerts, Request};
use github_models::alerts::Tool;

#[derive(Serialize)]
struct Analysis<'a> {
    id: i64,
    r#ref: &'a str,
    commit_sha: &'a str,
    analysis_key: &'a str,
    environment: &'static str,
    category: &'a str,
    error: &'static str,
    warning: &'a str,
    created_at: Time,
    results_count: u64,
    rules_count: u64,
    sarif_id: String,
    tool: Tool<'a>,
    deletable: bool,
    url: String,
}

impl<'a> Analysis<'a> {
    fn new(request: &Request, row: &'a RecordedAnalysis) -> Self {
        Self {
            id: row.id,
            r#ref: &row.git_ref,
            commit_sha: &row.commit_sha,
            analysis_key: &row.source,
            environment: "{}",
            category: tool_of(&row.source).1,
            error: "",
            warning: &row.warnings,
            created_at: row.created_at.into(),
            results_count: row.result_count,
            rules_count: row.rule_count,
            sarif_id: row.upload_id.to_string(),
            tool: Tool::of(&row.source),
            deletable: false,
            url: request.url(format!("/code-scanning/analyses/{}", row.id)),
        }
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Sort {
    Created,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Filter {
    tool_name: Option<String>,
    pr: Option<u64>,
    r#ref: Option<String>,
    sarif_id: Option<i64>,
    direction: Option<Direction>,
    #[serde(rename = "sort")]
    _sort: Option<Sort>,
    #[serde(rename = "tool_guid")]
    _tool_guid: Unsupported,
}

pub(super) async fn list(
    ReadAlerts(request): ReadAlerts,
    Query(query): Query<Filter>,
    paging: Paging,
) -> Result {
    let filter = AnalysisFilter {
        id: None,
        upload: query.sarif_id,
        scope: readable(&request, query.pr.map(Scope::from))?,
        git_ref: query.r#ref.as_deref(),
        tool: query.tool_name.as_deref(),
        is_ascending: query.direction == Some(Direction::Asc),
    };
    let page = request
        .sarif
        .analyses(request.repo.key, &filter, paging.slice())
        .await?;
    let models = Vec::from_iter(page.items.iter().map(|it| Analysis::new(&request, it)));
    Ok(paging.respond(&models, page.total))
}

pub(super) async fn show(ReadAlerts(request): ReadAlerts, media: Media) -> Result {
    if media == Media::Sarif {
        return Err(Error::unprocessable(
            "uploaded logs are not kept; security/report.sarif in /api/v1 has the findings",
        ));
    }
    let filter = AnalysisFilter {
        id: Some(request.id("analysis_id")?),
        scope: readable(&request, None)?,
        ..AnalysisFilter::default()
    };
    let first = Slice {
        limit: 1,
        offset: 0,
    };
    let page = request
        .sarif
        .analyses(request.repo.key, &filter, first)
        .await?;
    let row = page.items.first().ok_or_else(Error::not_found)?;
    Ok(ok(&Analysis::new(&request, row)))
}
