//! Shows and dismisses alerts.

use axum::Extension;
use github_ci_models::Users;
use github_core::models::Repository;
use github_core::{Body, Error, Paging, Query, Result, Unsupported, ok};
use github_models::alerts::{Instance, model, reason_name};
use review_findings::{AlertKind, DismissReason, FindingId, Scope, StoredFinding, require_person};
use serde::Deserialize;
use serde_json::json;

use super::readable;
use crate::request::{ReadAlerts, Request, WriteAlerts};

pub(super) const RESOURCE: &str = "Alert";

#[derive(Deserialize)]
pub(super) struct ScopeQuery {
    r#ref: Option<String>,
    pr: Option<u64>,
}

impl ScopeQuery {
    pub(super) fn resolve(&self, request: &Request, default_branch: &str) -> Result<Option<Scope>> {
        let of_number = self.pr.map(Scope::from);
        let Some(name) = &self.r#ref else {
            return readable(request, of_number);
        };
        let is_default = name.strip_prefix("refs/heads/").unwrap_or(name) == default_branch;
        let scope = match Vec::from_iter(name.split('/'))[..] {
            ["refs", "pull", number, "head" | "merge"] => number.parse().ok().map(Scope::Pull),
            _ => is_default.then_some(Scope::DefaultBranch),
        };
        if scope.is_none() || of_number.or(scope) != scope {
            let problem = "it must be the default branch or a pull request's ref, and fit `pr`";
            return Err(Error::invalid(RESOURCE, "ref", problem));
        }
        readable(request, scope)
    }
}

pub(super) async fn default_branch(request: &Request) -> Result<String> {
    Ok(Repository::load(&request.cx, &request.repo)
        .await?
        .default_branch)
}

async fn find(request: &Request, kind: AlertKind) -> Result<StoredFinding> {
    let id = FindingId(request.id("alert_number")?);
    let alert = request
        .sarif
        .findings
        .get(request.repo.key, id)
        .await?
        .filter(|it| kind.includes(it));
    let alert = alert.ok_or_else(Error::not_found)?;
    readable(request, Some(alert.scope))?;
    Ok(alert)
}

pub(super) async fn instances(
    ReadAlerts(request): ReadAlerts,
    Query(scope): Query<ScopeQuery>,
    paging: Paging,
) -> Result {
    let (alert, branch) = (
        find(&request, AlertKind::Code).await?,
        default_branch(&request).await?,
    );
    let (findings, scope) = (&request.sarif.findings, scope.resolve(&request, &branch)?);
    let page = findings.instances(&alert, scope, paging.slice()).await?;
    let models = Vec::from_iter(page.items.iter().map(|it| Instance::new(it, &branch)));
    Ok(paging.respond(&models, page.total))
}

#[derive(Deserialize)]
pub(super) struct Change {
    state: String,
    #[serde(alias = "resolution")]
    dismissed_reason: Option<String>,
    #[serde(alias = "resolution_comment")]
    dismissed_comment: Option<String>,
    #[serde(default, rename = "assignees")]
    _assignees: Unsupported,
}

pub(super) fn parse_reason(kind: AlertKind, name: &str) -> Result<DismissReason> {
    use DismissReason::{FalsePositive, Revoked, UsedInTests, WontFix};
    let found = [FalsePositive, WontFix, UsedInTests, Revoked]
        .into_iter()
        .find(|it| reason_name(kind, *it).eq_ignore_ascii_case(name));
    let names = [FalsePositive, WontFix, UsedInTests]
        .map(|it| reason_name(kind, it))
        .join(", ");
    found.ok_or_else(|| {
        Error::invalid(
            RESOURCE,
            "dismissed_reason",
            format!("use a reason such as {names}"),
        )
    })
}

pub(super) async fn show(
    ReadAlerts(request): ReadAlerts,
    Extension(kind): Extension<AlertKind>,
) -> Result {
    let (alert, branch) = (find(&request, kind).await?, default_branch(&request).await?);
    let users = Users::load(&request.cx, Vec::from_iter(alert.dismissed_by)).await?;
    Ok(ok(&model(
        kind,
        &request.cx.urls,
        (&request.repo, &branch),
        &alert,
        alert.dismissed_by.map(|id| users.get(Some(id))),
    )))
}

pub(super) async fn edit(
    WriteAlerts(request): WriteAlerts,
    kind: Extension<AlertKind>,
    Body(body): Body<Change>,
) -> Result {
    require_person(request.viewer())?;
    let (alert, comment) = (
        find(&request, *kind).await?,
        body.dismissed_comment.unwrap_or_default(),
    );
    let dismissal = match (
        body.state.to_ascii_lowercase().as_str(),
        body.dismissed_reason,
    ) {
        ("dismissed" | "resolved", Some(reason)) => {
            Some((parse_reason(*kind, &reason)?, comment.trim()))
        }
        ("open", None) if comment.is_empty() => None,
        _ => {
            return Err(Error::invalid(
                RESOURCE,
                "state",
                "send `dismissed` or `resolved` with a reason, or `open` alone",
            ));
        }
    };
    request
        .sarif
        .findings
        .triage(request.viewer(), &request.repo, &[alert], dismissal)
        .await?;
    show(ReadAlerts(request), kind).await
}

pub(super) async fn locations(ReadAlerts(request): ReadAlerts, paging: Paging) -> Result {
    let it = find(&request, AlertKind::Secret).await?;
    let details = json!({
        "path": it.path, "start_line": it.line, "end_line": it.end_line.max(it.line),
        "commit_sha": it.commit_sha, "commit_url": request.url(format!("/git/commits/{}", it.commit_sha)),
    });
    let (page, total) = paging.cut(vec![json!({ "type": "commit", "details": details })]);
    Ok(paging.respond(&page, total))
}
