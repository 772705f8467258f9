//! Listing and searching issues.

use axum::extract::Path;
use domain::Repository;
use domain::permissions::authorize_browsing;
use domain::tokens::Category;
use frontend_core::api::lookup::browsing;
use frontend_core::permission::Read;
use github_core::{Direction, Error, Paging, Query, Result, Routes, Time, Unsupported, comma_list};
use github_models::issues::{Issue, IssueSearch, find_login, parse_sort};
use serde::{Deserialize, Serialize};
use tracker_api::Context;
use tracker_core::{Condition, IssueFilter, Kind, Match, Sort};

use crate::api::Api;
use crate::input::{StateFilter, since};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/issues", of_user)
        .get("/user/issues", of_user)
        .get("/orgs/{org}/issues", of_organization)
        .get("/repos/{owner}/{repo}/issues", of_repository)
        .get("/search/issues", search)
}

/// The parameters of all lists.
#[derive(Default, Deserialize)]
#[serde(default)]
struct ListQuery {
    state: StateFilter,
    labels: String,
    sort: Option<String>,
    direction: Option<Direction>,
    since: Option<Time>,
    #[serde(rename = "type")]
    _type: Unsupported,
    #[serde(rename = "issue_field_values")]
    _field_values: Unsupported,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct RepositoryQuery {
    milestone: String,
    assignee: String,
    creator: String,
    mentioned: String,
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Participation {
    Assigned,
    Created,
    Mentioned,
    Subscribed,
    Repos,
    All,
}

#[derive(Deserialize)]
struct UserQuery {
    filter: Option<Participation>,
    pulls: Option<bool>,
    collab: Option<bool>,
    orgs: Option<bool>,
    owned: Option<bool>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct SearchQuery {
    q: String,
    sort: Option<String>,
    order: Option<Direction>,
    /// Both syntaxes are accepted either way.
    #[serde(rename = "advanced_search")]
    _is_advanced: bool,
    #[serde(rename = "search_type")]
    _search_type: Unsupported,
}

#[derive(Serialize)]
struct SearchResults {
    total_count: u64,
    incomplete_results: bool,
    search_type: &'static str,
    items: Vec<Issue>,
}

fn sort(name: Option<&str>, direction: Option<Direction>) -> Result<Sort> {
    let sort = parse_sort(name.unwrap_or("created"), direction != Some(Direction::Asc));
    sort.ok_or_else(|| Error::unsupported("sort"))
}

impl ListQuery {
    async fn filter(&self, api: &Api, repo: Option<&Repository>) -> Result<IssueFilter> {
        let mut filter = IssueFilter {
            state: self.state.state(),
            sort: sort(self.sort.as_deref(), self.direction)?,
            updated: since(self.since),
            ..IssueFilter::default()
        };
        let labels = comma_list(&self.labels);
        if !labels.is_empty() {
            filter.labels = api.tracker().label_ids(api.viewer(), repo, &labels).await?;
        }
        Ok(filter)
    }
}

impl RepositoryQuery {
    async fn narrow(&self, api: &Api, repo: &Repository, filter: &mut IssueFilter) -> Result<()> {
        let (cx, tracker) = (&api.cx, api.tracker());
        match self.milestone.as_str() {
            "" => {}
            "*" => filter.conditions.push(Condition::has_milestone()),
            "none" => filter.milestone = Match::Missing,
            number => {
                filter.milestone =
                    Match::AnyOf(Vec::from_iter(api.milestone_id(repo, number).await?))
            }
        }
        match self.assignee.as_str() {
            "" => {}
            "*" => filter.conditions.push(Condition::has_assignee()),
            "none" => filter.assignee = Match::Missing,
            login => {
                let account = find_login(cx, tracker, Some(repo), login).await?;
                filter.assignee = Match::AnyOf(Vec::from_iter(account));
            }
        }
        for (login, field) in [
            (&self.creator, &mut filter.author),
            (&self.mentioned, &mut filter.mentioned),
        ] {
            if !login.is_empty() {
                *field = find_login(cx, tracker, Some(repo), login).await?;
                filter
                    .conditions
                    .extend(field.is_none().then(Condition::never));
            }
        }
        Ok(())
    }
}

async fn of_repository(
    api: Api,
    Context { repo, .. }: Context<Read>,
    Query(query): Query<ListQuery>,
    Query(more): Query<RepositoryQuery>,
    paging: Paging,
) -> Result {
    let mut filter = query.filter(&api, Some(&repo)).await?;
    more.narrow(&api, &repo, &mut filter).await?;
    let page = api
        .tracker()
        .list(api.viewer(), Some(&repo), &filter, paging.slice())
        .await?;
    let issues = Issue::load_all(&api.cx, api.tracker(), &page.items).await?;
    Ok(paging.respond(&api.present(&repo, &issues).await?, page.total))
}

/// Lists the caller's issues in all repositories, or in those of one organisation.
async fn list_own(
    api: &Api,
    organization: Option<&str>,
    query: &ListQuery,
    more: &UserQuery,
    paging: &Paging,
) -> Result {
    let account = browsing(api.viewer(), Category::Issue)?.id;
    for (name, value) in [
        ("collab", more.collab),
        ("orgs", more.orgs),
        ("owned", more.owned),
    ] {
        if value == Some(false) {
            return Err(Error::unsupported(name));
        }
    }
    let mut filter = query.filter(api, None).await?;
    if let Some(name) = organization {
        let found = api
            .cx
            .find_account(name)
            .await?
            .filter(|it| it.is_organization);
        filter.owner = Some(found.ok_or_else(Error::not_found)?.id);
    }
    filter.kind = more.pulls.map(Kind::of);
    match more.filter.unwrap_or(Participation::Assigned) {
        Participation::Assigned => filter.assignee = Match::AnyOf(vec![account]),
        Participation::Created => filter.author = Some(account),
        Participation::Mentioned => filter.mentioned = Some(account),
        Participation::Subscribed => filter.involves = Some(account),
        Participation::Repos | Participation::All if organization.is_some() => {}
        Participation::Repos | Participation::All => {
            filter.conditions.push(Condition::affiliated(account))
        }
    }
    let page = api
        .tracker()
        .list(api.viewer(), None, &filter, paging.slice())
        .await?;
    let issues = Issue::load_with_repositories(&api.cx, api.tracker(), &page.items).await?;
    Ok(paging.respond(&issues, page.total))
}

async fn of_user(
    api: Api,
    Query(query): Query<ListQuery>,
    Query(more): Query<UserQuery>,
    paging: Paging,
) -> Result {
    list_own(&api, None, &query, &more, &paging).await
}

async fn of_organization(
    api: Api,
    Path(name): Path<String>,
    Query(query): Query<ListQuery>,
    Query(more): Query<UserQuery>,
    paging: Paging,
) -> Result {
    list_own(&api, Some(&name), &query, &more, &paging).await
}

async fn search(api: Api, Query(query): Query<SearchQuery>, paging: Paging) -> Result {
    Error::require(authorize_browsing(api.viewer(), Category::Issue))?;
    if query.q.trim().is_empty() {
        return Err(Error::missing_field("Search", "q"));
    }
    let IssueSearch {
        repository,
        mut filter,
    } = IssueSearch::parse(&api.cx, &api.merger, &query.q).await?;
    if query.sort.is_some() {
        filter.sort = sort(query.sort.as_deref(), query.order)?;
    }
    let page = api
        .tracker()
        .list(api.viewer(), repository.as_ref(), &filter, paging.slice())
        .await?;
    let issues = Issue::load_all(&api.cx, api.tracker(), &page.items).await?;
    let results = SearchResults {
        total_count: page.total,
        incomplete_results: false,
        search_type: "lexical",
        items: issues.into_iter().map(Issue::into_search_result).collect(),
    };
    Ok(paging.respond(&results, page.total))
}
