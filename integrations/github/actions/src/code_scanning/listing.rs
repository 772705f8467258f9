//! Lists the alerts of a repository, an organisation or the site.

use std::sync::Arc;

use axum::Extension;
use domain::permissions::{Rights, granted_repositories, readable_repositories};
use domain::tokens::{Level, TokenPermission};
use domain::{AccountId, Page, Unit};
use frontend_core::api::SiteAdmin;
use frontend_core::api::lookup::permitted;
use frontend_core::permission::{Anyone, Org};
use github_ci_models::Users;
use github_core::models::Repository;
use github_core::{Context, Direction, Error, Paging, Query, Result, Unsupported, comma_list};
use github_models::alerts::{levels, model};
use platform_db::{SqlBuilder, Statement, sql};
use review_findings::{
    AlertFilter, AlertKind, AlertOrder, Scope, State, StoredFinding, require_person,
};
use scan_core::Severity;
use serde::Deserialize;
use serde_json::json;

use super::alerts::{RESOURCE, ScopeQuery, default_branch, parse_reason};
use crate::Services;
use crate::request::ReadAlerts;

/// The most values of one filter.
const FILTER_VALUES: usize = 100;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Filter {
    tool_name: Option<String>,
    state: String,
    severity: String,
    package: String,
    manifest: String,
    secret_type: String,
    resolution: String,
    sort: AlertOrder,
    direction: Option<Direction>,
    tool_guid: Unsupported,
    assignees: Unsupported,
    before: Unsupported,
    after: Unsupported,
    first: Unsupported,
    last: Unsupported,
    ecosystem: Unsupported,
    epss_percentage: Unsupported,
    has: Unsupported,
    scope: Unsupported,
    validity: Unsupported,
    is_publicly_leaked: Unsupported,
    is_multi_repo: Unsupported,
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

fn values(text: &str) -> Result<Vec<String>> {
    let values =
        Some(comma_list(text)).filter(|it| it.len() <= FILTER_VALUES && !text.contains('\0'));
    values.ok_or_else(|| {
        Error::unprocessable(format!(
            "a filter has at most {FILTER_VALUES} values, without NUL"
        ))
    })
}

impl Filter {
    fn conditions(&self, kind: AlertKind) -> Result<Statement> {
        let reasons = values(&self.resolution)?
            .into_iter()
            .map(|it| Ok(parse_reason(kind, &it)?.as_str().to_owned()));
        let mut conditions = SqlBuilder::new(sql!(""));
        for (column, wanted) in [
            ("AND f.file_path", values(&self.manifest)?),
            ("AND f.rule", values(&self.secret_type)?),
            ("AND d.reason", reasons.collect::<Result<_>>()?),
        ] {
            if !wanted.is_empty() {
                conditions.push_in(column, wanted);
            }
        }
        if !self.package.is_empty() {
            conditions.push(sql!("AND (1 = 0"));
            for name in values(&self.package)? {
                conditions.push(sql!(
                    format!("OR substr(f.title, 1, {}) = $1", name.chars().count() + 1),
                    format!("{name} ")
                ));
            }
            conditions.push(sql!(")"));
        }
        Ok(conditions.build())
    }

    async fn load(
        &self,
        services: &Services,
        (kind, scope): (AlertKind, Scope),
        repositories: Statement,
        paging: &Paging,
    ) -> Result<Page<StoredFinding>> {
        let (mut states, mut wanted) = (Vec::new(), Vec::new());
        for name in values(&self.state.to_ascii_lowercase())? {
            states.extend_from_slice(match name.as_str() {
                "open" => &[State::Open],
                "closed" | "resolved" => &[State::Dismissed, State::Fixed],
                "dismissed" => &[State::Dismissed],
                "fixed" => &[State::Fixed],
                _ => return Err(Error::invalid(RESOURCE, "state", "the state is unknown")),
            });
        }
        for name in values(&self.severity)? {
            wanted.extend(severities(&name)?);
        }
        let filter = AlertFilter {
            kind,
            conditions: self.conditions(kind)?,
            scope,
            states: &states,
            severities: &wanted,
            tool: self.tool_name.as_deref(),
            order: self.sort,
            is_ascending: self.direction == Some(Direction::Asc),
        };
        Ok(services
            .sarif
            .findings
            .alerts(repositories, &filter, paging.slice())
            .await?)
    }
}

pub(super) async fn of_repository(
    ReadAlerts(request): ReadAlerts,
    Extension(kind): Extension<AlertKind>,
    Query(scope): Query<ScopeQuery>,
    Query(filter): Query<Filter>,
    paging: Paging,
) -> Result {
    let branch = default_branch(&request).await?;
    let scope = scope
        .resolve(&request, &branch)?
        .unwrap_or(Scope::DefaultBranch);
    let page = filter
        .load(
            &request,
            (kind, scope),
            sql!("$1", request.repo.key),
            &paging,
        )
        .await?;
    let users = Users::load(
        &request.cx,
        page.items.iter().filter_map(|it| it.dismissed_by).collect(),
    )
    .await?;
    let models = page.items.iter().map(|it| {
        model(
            kind,
            &request.cx.urls,
            (&request.repo, &branch),
            it,
            it.dismissed_by.map(|id| users.get(Some(id))),
        )
    });
    Ok(paging.respond(&Vec::from_iter(models), page.total))
}

type Listing = (
    Context,
    Extension<Arc<Services>>,
    Extension<AlertKind>,
    Query<Filter>,
    Paging,
);

pub(super) async fn of_organization(org: Org<Anyone>, listing: Listing) -> Result {
    of_writable(Some(org.owner.id), listing).await
}

pub(super) async fn of_site(_: SiteAdmin, listing: Listing) -> Result {
    of_writable(None, listing).await
}

/// Lists the alerts of the repositories whose code the caller may write.
async fn of_writable(
    owner: Option<AccountId>,
    (cx, services, Extension(kind), Query(filter), paging): Listing,
) -> Result {
    permitted(&cx.viewer, Level::Read, TokenPermission::SecurityEvents)?;
    let user = require_person(&cx.viewer)?;
    let mut ids = SqlBuilder::new(sql!(
        "SELECT r.id FROM repositories r JOIN users u ON u.id = r.owner_id WHERE r.state || '' = 'active' AND"
    ));
    ids.push(readable_repositories(&cx.viewer, Unit::Code));
    let reached = domain::permissions::chosen_repositories(&cx.viewer).map(|it| sql!(it));
    let writable =
        (!user.is_admin).then(|| granted_repositories(user.id, Rights::to_write(Unit::Code)));
    for condition in [
        owner.map(|id| sql!("r.owner_id = $1", id)),
        reached,
        writable,
    ]
    .into_iter()
    .flatten()
    {
        ids.push(sql!("AND")).push(condition);
    }
    let page = filter
        .load(
            &services,
            (kind, Scope::DefaultBranch),
            ids.build(),
            &paging,
        )
        .await?;
    let users = Users::load(
        &cx,
        page.items.iter().filter_map(|it| it.dismissed_by).collect(),
    )
    .await?;
    let repositories =
        Repository::by_keys(&cx, page.items.iter().map(|it| it.repository_id).collect()).await?;
    let models = page.items.iter().filter_map(|it| {
        let (row, repository) = repositories
            .get(&it.repository_id)
            .filter(|it| review_findings::may_read(&cx.viewer, &it.0))?;
        let mut alert = model(
            kind,
            &cx.urls,
            (row, &repository.default_branch),
            it,
            it.dismissed_by.map(|id| users.get(Some(id))),
        );
        alert["repository"] = json!(repository);
        Some(alert)
    });
    Ok(paging.respond(&Vec::from_iter(models), page.total))
}
