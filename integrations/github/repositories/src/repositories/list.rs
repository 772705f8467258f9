//! Lists of repositories.

use std::collections::BTreeSet;

use domain::permissions::authorize_browsing;
use domain::repositories::{Criterion, Filter, Sort};
use domain::tokens::Category;
use domain::{Page, Slice, User};
use frontend_core::api::lookup::{browsing, namespace};
use frontend_core::permission::{Anyone, Org, Read, Repo};
use github_core::models::Repository;
use github_core::{Context, Direction, Error, Paging, Query, Result, Routes, Time, comma_list};
use serde::Deserialize;

use crate::request::Param;

pub(super) fn routes() -> Routes {
    Routes::new()
        .get("/repositories", all)
        .get("/user/repos", own)
        .get("/users/{username}/repos", of_user)
        .get("/orgs/{org}/repos", of_organization)
        .get("/repos/{owner}/{repo}/forks", forks)
}

/// Loads a page of the matching repositories that the viewer may see.
#[boxed::future]
pub(crate) async fn load_page(
    cx: &Context,
    filter: &Filter<'_>,
    slice: Slice,
) -> Result<Page<Repository>> {
    Error::require(authorize_browsing(&cx.viewer, Category::Repository))?;
    let page = cx
        .state
        .forge
        .repositories
        .list(&cx.viewer, filter, slice)
        .await?;
    Ok(Page {
        items: Repository::load_all(cx, &page.items).await?,
        total: page.total,
    })
}

async fn respond(cx: &Context, filter: &Filter<'_>, paging: &Paging) -> Result {
    let page = load_page(cx, filter, paging.slice()).await?;
    Ok(paging.respond(&page.items, page.total))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ListQuery {
    r#type: String,
    visibility: String,
    affiliation: String,
    sort: Option<String>,
    direction: Option<Direction>,
    since: Option<Time>,
    before: Option<Time>,
}

impl ListQuery {
    /// Returns a filter that has only the requested order.
    fn ordered<'a>(&self, default: &str) -> Result<Filter<'a>> {
        let sort = match self.sort.as_deref().unwrap_or(default) {
            "created" => Sort::Created,
            "updated" | "pushed" => Sort::Pushed,
            "full_name" => Sort::FullName,
            _ => return Err(Error::unsupported("sort")),
        };
        let descending = self
            .direction
            .map_or(sort != Sort::FullName, |it| matches!(it, Direction::Desc));
        Ok(Filter {
            sort,
            descending,
            ..Filter::default()
        })
    }
}

fn visibility(field: &str, name: &str) -> Result<Option<Criterion>> {
    Ok(match name {
        "" | "all" => None,
        "public" => Some(Criterion::Public),
        "private" => Some(Criterion::Public.negate()),
        "internal" => Some(Criterion::Internal),
        _ => return Err(Error::unsupported(field)),
    })
}

fn affiliation(user: &User, name: &str) -> Result<Criterion> {
    Ok(match name {
        "owner" => Criterion::Owner(user.name.clone()),
        "collaborator" => Criterion::Collaborator(user.id),
        "organization_member" => Criterion::Member(user.id),
        _ => return Err(Error::unsupported("affiliation")),
    })
}

async fn own(cx: Context, Query(query): Query<ListQuery>, paging: Paging) -> Result {
    let user = browsing(&cx.viewer, Category::Repository)?;
    let mut criteria = Vec::from_iter(visibility("visibility", &query.visibility)?);
    criteria.extend(match query.r#type.as_str() {
        "owner" => Some(Criterion::Owner(user.name.clone())),
        "member" => Some(Criterion::Owner(user.name.clone()).negate()),
        name => visibility("type", name)?,
    });
    let names = BTreeSet::from_iter(comma_list(&query.affiliation));
    if !names.is_empty() {
        criteria.push(Criterion::Any(
            names
                .iter()
                .map(|name| affiliation(user, name))
                .collect::<Result<_>>()?,
        ));
    }
    criteria.extend(
        query
            .since
            .map(|time| Criterion::Pushed(time.0 * 1000..=i64::MAX)),
    );
    criteria.extend(
        query
            .before
            .map(|time| Criterion::Pushed(time.0 * 1000..=i64::MAX).negate()),
    );
    let filter = Filter {
        granted_to: Some(user.id),
        criteria: &criteria,
        ..query.ordered("full_name")?
    };
    respond(&cx, &filter, &paging).await
}

async fn of_user(
    cx: Context,
    Param(name): Param,
    Query(query): Query<ListQuery>,
    paging: Paging,
) -> Result {
    let account = namespace(&cx.state, &cx.viewer, &name).await?.owner.id;
    // An account's grants would reveal its private memberships to others.
    let sees_grants = cx
        .viewer
        .user()
        .is_some_and(|user| user.is_admin || user.id == account);
    let mut filter = query.ordered("full_name")?;
    match query.r#type.as_str() {
        "all" | "member" if sees_grants => filter.granted_to = Some(account),
        "" | "owner" | "all" | "member" => filter.owner = Some(account),
        _ => return Err(Error::unsupported("type")),
    }
    filter.excluded_owner = (query.r#type == "member").then_some(account);
    respond(&cx, &filter, &paging).await
}

async fn of_organization(
    cx: Context,
    org: Org<Anyone>,
    Query(query): Query<ListQuery>,
    paging: Paging,
) -> Result {
    let (criterion, granted_to) = match query.r#type.as_str() {
        "forks" => (Some(Criterion::Fork), None),
        "sources" => (Some(Criterion::Fork.negate()), None),
        "member" => (None, Some(cx.user()?.id)),
        name => (visibility("type", name)?, None),
    };
    let filter = Filter {
        owner: Some(org.owner.id),
        granted_to,
        criteria: criterion.as_slice(),
        ..query.ordered("created")?
    };
    respond(&cx, &filter, &paging).await
}

async fn forks(
    cx: Context,
    repo: Repo<Read>,
    Query(query): Query<ListQuery>,
    paging: Paging,
) -> Result {
    let (sort, descending) = match query.sort.as_deref() {
        None | Some("newest") => (Sort::Created, true),
        Some("oldest") => (Sort::Created, false),
        Some("stargazers") => (Sort::Stars, true),
        Some("watchers") => (Sort::Watchers, true),
        Some(_) => return Err(Error::unsupported("sort")),
    };
    let filter = Filter {
        fork_of: Some(repo.key),
        sort,
        descending,
        ..Filter::default()
    };
    respond(&cx, &filter, &paging).await
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct AllQuery {
    since: i64,
    visibility: Option<String>,
}

async fn all(cx: Context, Query(query): Query<AllQuery>, paging: Paging) -> Result {
    let mut criteria = vec![Criterion::Id(query.since.saturating_add(1)..=i64::MAX)];
    criteria.extend(visibility(
        "visibility",
        query.visibility.as_deref().unwrap_or("public"),
    )?);
    let filter = Filter {
        criteria: &criteria,
        sort: Sort::Id,
        ..Filter::default()
    };
    let page = load_page(
        &cx,
        &filter,
        Slice {
            offset: 0,
            ..paging.slice()
        },
    )
    .await?;
    let last = page
        .items
        .last()
        .filter(|_| page.total > u64::from(paging.per_page()));
    Ok(paging.respond_since(&page.items, last.map(|repo| repo.id)))
}
