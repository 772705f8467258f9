//! Lists, shows and dismisses alerts.

use github_ci_models::Users;
use github_core::models::Repository;
use github_core::{Body, Direction, Error, Paging, Query, Result, Unsupported, ok};
use review_findings::{
    AlertFilter, AlertOrder, DismissReason, FindingId, Scope, State, StoredFinding, require_person,
};
use scan_core::Severity;
use serde::Deserialize;

use super::model::{Alert, Instance, levels};
use super::readable;
use crate::request::{ReadAlerts, Request, WriteAlerts};

const RESOURCE: &str = "Alert";

#[derive(Deserialize)]
pub(super) struct ScopeQuery {
    r#ref: Option<String>,
    pr: Option<u64>,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum StateName {
    Open,
    Closed,
    Dismissed,
    Fixed,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Filter {
    tool_name: Option<String>,
    state: Option<StateName>,
    severity: Option<String>,
    sort: AlertOrder,
    direction: Option<Direction>,
    #[serde(rename = "tool_guid")]
    _tool_guid: Unsupported,
    #[serde(rename = "assignees")]
    _assignees: Unsupported,
    #[serde(rename = "before")]
    _before: Unsupported,
    #[serde(rename = "after")]
    _after: Unsupported,
}

#[derive(Deserialize)]
pub(super) struct Change {
    state: State,
    dismissed_reason: Option<DismissReason>,
    dismissed_comment: Option<String>,
    #[serde(default, rename = "assignees")]
    _assignees: Unsupported,
}

impl ScopeQuery {
    fn resolve(&self, request: &Request, default_branch: &str) -> Result<Option<Scope>> {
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

/// Returns the severities that have a level of either kind.
fn severities(name: &str) -> Result<Vec<Severity>> {
    use Severity::{Critical, High, Info, Low, Medium};
    let mut all = vec![Critical, High, Medium, Low, Info];
    all.retain(|it| levels(*it).0 == name || levels(*it).1 == Some(name));
    match all.is_empty() {
        true => Err(Error::invalid(RESOURCE, "severity", "the level is unknown")),
        false => Ok(all),
    }
}

async fn default_branch(request: &Request) -> Result<String> {
    Ok(Repository::load(&request.cx, &request.repo)
        .await?
        .default_branch)
}

async fn find(request: &Request) -> Result<StoredFinding> {
    let id = FindingId(request.id("alert_number")?);
    let alert = request.sarif.findings.alert(request.repo.key, id).await?;
    let alert = alert.ok_or_else(Error::not_found)?;
    readable(request, Some(alert.scope))?;
    Ok(alert)
}

pub(super) async fn list(
    ReadAlerts(request): ReadAlerts,
    Query(scope): Query<ScopeQuery>,
    Query(query): Query<Filter>,
    paging: Paging,
) -> Result {
    let branch = default_branch(&request).await?;
    let severities = query.severity.as_deref().map(severities).transpose()?;
    let filter = AlertFilter {
        scope: scope
            .resolve(&request, &branch)?
            .unwrap_or(Scope::DefaultBranch),
        states: match query.state {
            None => &[],
            Some(StateName::Open) => &[State::Open],
            Some(StateName::Closed) => &[State::Dismissed, State::Fixed],
            Some(StateName::Dismissed) => &[State::Dismissed],
            Some(StateName::Fixed) => &[State::Fixed],
        },
        severities: severities.as_deref().unwrap_or_default(),
        tool: query.tool_name.as_deref(),
        order: query.sort,
        is_ascending: query.direction == Some(Direction::Asc),
    };
    let (findings, key) = (&request.sarif.findings, request.repo.key);
    let page = findings.alerts(key, &filter, paging.slice()).await?;
    let ids = Vec::from_iter(page.items.iter().filter_map(|it| it.dismissed_by));
    let users = Users::load(&request.cx, ids).await?;
    let models = page
        .items
        .iter()
        .map(|it| Alert::new(&request, it, &users, &branch));
    Ok(paging.respond(&Vec::from_iter(models), page.total))
}

pub(super) async fn show(ReadAlerts(request): ReadAlerts) -> Result {
    let (alert, branch) = (find(&request).await?, default_branch(&request).await?);
    let users = Users::load(&request.cx, Vec::from_iter(alert.dismissed_by)).await?;
    Ok(ok(&Alert::new(&request, &alert, &users, &branch)))
}

pub(super) async fn edit(WriteAlerts(request): WriteAlerts, Body(body): Body<Change>) -> Result {
    require_person(request.viewer())?;
    let (alert, comment) = (
        find(&request).await?,
        body.dismissed_comment.unwrap_or_default(),
    );
    let dismissal = match (body.state, body.dismissed_reason) {
        (State::Dismissed, Some(reason)) => Some((reason, comment.trim())),
        (State::Open, None) if comment.is_empty() => None,
        _ => {
            let problem = "send `dismissed` with a `dismissed_reason`, or `open` alone";
            return Err(Error::invalid(RESOURCE, "state", problem));
        }
    };
    let findings = &request.sarif.findings;
    findings
        .triage(request.viewer(), &request.repo, &[alert], dismissal)
        .await?;
    show(ReadAlerts(request)).await
}

pub(super) async fn instances(
    ReadAlerts(request): ReadAlerts,
    Query(scope): Query<ScopeQuery>,
    paging: Paging,
) -> Result {
    let (alert, branch) = (find(&request).await?, default_branch(&request).await?);
    let (findings, scope) = (&request.sarif.findings, scope.resolve(&request, &branch)?);
    let page = findings.instances(&alert, scope, paging.slice()).await?;
    let models = Vec::from_iter(page.items.iter().map(|it| Instance::new(it, &branch)));
    Ok(paging.respond(&models, page.total))
}
