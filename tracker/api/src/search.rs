//! Listing and searching issues.

use domain::Repository;
use domain::permissions::{Audience, authorize_browsing};
use domain::tokens::Category;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query, lookup};
use frontend_core::permission::Read;
use frontend_core::routes;
use frontend_core::routing::ApiRoute;
use http::{StatusCode, Uri};
use serde::Deserialize;
use tracker_core::{IssueFilter, Kind, Match, Sort, models};

use crate::context::{ApiResult, Caller, Context, paged};
use crate::input::{PeriodQuery, StateFilter, check_length, find_user, invalid};

pub(crate) fn routes() -> Vec<ApiRoute> {
    vec![routes!(list), routes!(search)]
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct FilterQuery {
    /// The state; open by default.
    #[param(inline)]
    state: Option<StateFilter>,
    /// `issues` or `pulls`; both by default.
    #[serde(rename = "type")]
    kind: Option<String>,
    /// Words and quoted phrases that the title, body or comments must contain.
    q: Option<String>,
    /// Label names, separated by commas. In one repository an issue needs all; in a search, any.
    labels: Option<String>,
    /// Titles or ids of milestones, separated by commas.
    milestones: Option<String>,
    /// The name of the author.
    created_by: Option<String>,
    /// The name of an assignee.
    assigned_by: Option<String>,
    /// The name of a mentioned user.
    mentioned_by: Option<String>,
    /// `latest` (the default), `oldest`, `recentupdate`, `leastupdate`, `recentclose`, `mostcomment`,
    /// `leastcomment`, `votes`, `nearduedate`, `farduedate` or `priority`. Gitea has no such parameter.
    sort: Option<String>,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct SearchQuery {
    /// Only those assigned to you.
    assigned: Option<bool>,
    /// Only those that you opened.
    created: Option<bool>,
    /// Only those that mention you.
    mentioned: Option<bool>,
    /// Only those that request your review.
    review_requested: Option<bool>,
    /// Only those that you reviewed.
    reviewed: Option<bool>,
    /// The name of the repositories' owner.
    owner: Option<String>,
    /// The name of a team of `owner` that has the repositories.
    team: Option<String>,
}

fn split(name: &str, list: Option<&str>) -> ApiResult<Vec<String>> {
    let items = list.unwrap_or_default().split(',').map(str::trim);
    let items: Vec<_> = items
        .filter(|item| !item.is_empty())
        .map(str::to_owned)
        .collect();
    check_length(name, &items)?;
    Ok(items)
}

/// Converts the parameters of both routes.
async fn filter(cx: &Caller, repo: Option<&Repository>, uri: &Uri) -> ApiResult<IssueFilter> {
    let Query(query) = Query::<FilterQuery>::parse(uri)?;
    let Query(updated) = Query::<PeriodQuery>::parse(uri)?;
    let mut filter = IssueFilter {
        state: query.state.unwrap_or_default().state(),
        kind: match query
            .kind
            .as_deref()
            .map(str::to_ascii_lowercase)
            .as_deref()
        {
            None | Some("all") => None,
            Some("issues") => Some(Kind::Issue),
            Some("pulls") => Some(Kind::Pull),
            Some(_) => return Err(invalid("type", "expected issues or pulls")),
        },
        sort: match query.sort.as_deref() {
            None => Sort::default(),
            Some("votes") => Sort::MostVotes,
            Some(name) => Sort::parse(name).ok_or_else(|| {
                let known = Sort::ALL.map(|(_, name)| name).join(", ");
                invalid("sort", format!("expected votes, {known}"))
            })?,
        },
        text: query.q.clone().unwrap_or_default(),
        updated: updated.period()?,
        ..IssueFilter::default()
    };
    let labels = split("labels", query.labels.as_deref())?;
    if !labels.is_empty() {
        let groups = cx.tracker.label_ids(&cx.viewer, repo, &labels).await?;
        filter.labels = if repo.is_some() {
            groups
        } else {
            vec![groups.concat()]
        };
    }
    let titles = split("milestones", query.milestones.as_deref())?;
    if !titles.is_empty() {
        filter.milestone = Match::AnyOf(cx.tracker.milestone_ids(&cx.viewer, repo, &titles).await?);
    }
    filter_users(&mut filter, &query, cx, repo).await?;
    Ok(filter)
}

/// Adds the filters that name users. An unknown name is a 404, as in Gitea.
async fn filter_users(
    filter: &mut IssueFilter,
    query: &FilterQuery,
    cx: &Caller,
    repo: Option<&Repository>,
) -> ApiResult<()> {
    let mut ids = [None; 3];
    for (id, name) in
        ids.iter_mut()
            .zip([&query.created_by, &query.assigned_by, &query.mentioned_by])
    {
        if let Some(name) = name {
            let missing = || {
                ApiError::new(
                    StatusCode::NOT_FOUND,
                    format!("the user {name:?} does not exist"),
                )
            };
            *id = Some(
                find_user(&cx.tracker, &cx.viewer, repo, name)
                    .await?
                    .ok_or_else(missing)?,
            );
        }
    }
    let [author, assignee, mentioned] = ids;
    (filter.author, filter.mentioned) = (author, mentioned);
    filter.assignee = assignee.map_or(Match::All, |id| Match::AnyOf(vec![id]));
    Ok(())
}

async fn respond(
    cx: &Caller,
    repo: Option<&Repository>,
    filter: &IssueFilter,
    paging: &Paging,
) -> ApiResult {
    let page = Box::pin(cx.tracker.list(&cx.viewer, repo, filter, paging.slice())).await?;
    Ok(paged(paging, &page, |it| models::Issue::new(it, &cx.base)))
}

/// Lists a repository's issues and pull requests.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues", operation_id = "issueListIssues",
    params(FilterQuery, PeriodQuery, PageQuery), responses((status = 200, body = [models::Issue])),
)]
async fn list(
    Context { repo, .. }: Context<Read>,
    cx: Caller,
    uri: Uri,
    paging: Paging,
) -> ApiResult {
    let filter = filter(&cx, Some(&repo), &uri).await?;
    respond(&cx, Some(&repo), &filter, &paging).await
}

/// Searches the issues and pull requests of all repositories that you can read.
#[utoipa::path(
    get, path = "/repos/issues/search", operation_id = "issueSearchIssues",
    params(FilterQuery, SearchQuery, PeriodQuery, PageQuery),
    responses(
        (status = 200, body = [models::Issue]),
        (status = 400, description = "The owner or the team does not exist"),
    ),
)]
async fn search(cx: Caller, uri: Uri, paging: Paging) -> ApiResult {
    ApiError::require(authorize_browsing(&cx.viewer, Category::Issue))?;
    let Query(query) = Query::<SearchQuery>::parse(&uri)?;
    let mut filter = filter(&cx, None, &uri).await?;
    let own = |flag: Option<bool>| {
        let user = || lookup::browsing(&cx.viewer, Category::Issue).map(|user| user.id);
        flag.unwrap_or_default().then(user).transpose()
    };
    filter.author = own(query.created)?.or(filter.author);
    filter.mentioned = own(query.mentioned)?.or(filter.mentioned);
    filter.review_requested = own(query.review_requested)?;
    filter.reviewed_by = own(query.reviewed)?;
    if let Some(id) = own(query.assigned)? {
        filter.assignee = Match::AnyOf(vec![id]);
    }
    let refuse = |message: &str| ApiError::new(StatusCode::BAD_REQUEST, message);
    let organizations = &cx.tracker.state.forge.organizations;
    let mut owner = None;
    if let Some(name) = &query.owner {
        let found = organizations.namespace(&cx.viewer, name).await?;
        owner = Some(found.ok_or_else(|| refuse("the `owner` does not exist"))?);
    }
    filter.owner = owner.as_ref().map(|it| it.owner.id);
    if let Some(name) = &query.team {
        let owner = owner.ok_or_else(|| refuse("`team` needs an `owner`"))?;
        let team = organizations
            .team_by_name_as(&cx.viewer, owner.owner.id, name)
            .await?;
        let team = team.filter(|_| owner.includes(&cx.viewer, Audience::Members));
        filter.team = Some(team.ok_or_else(|| refuse("the `team` does not exist"))?.id);
    }
    respond(&cx, None, &filter, &paging).await
}
