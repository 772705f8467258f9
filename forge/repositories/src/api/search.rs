//! Searching repositories.

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::response::Response;
use domain::permissions::Audience;
use domain::repositories::{Filter, Sort};
use domain::{AccountId, Page, Slice, TeamId, Viewer};
use frontend_core::AppState;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::repository::with_records;
use frontend_core::api::{ApiError, Ignored, Query};
use frontend_core::request::BaseUrl;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::model::{Repository, describe_all};
use crate::api::repositories::require_list_scope;
use crate::limits::MAX_SORTED_REPOSITORIES;

#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct SearchQuery {
    /// Text in the name, a whole topic, or `owner/name`. Commas separate alternatives.
    q: Option<String>,
    /// Whether to search descriptions too.
    #[serde(rename = "includeDesc")]
    include_desc: bool,
    /// Only repositories that the account with this id owns. For that account itself and for
    /// administrators, also those that it was granted.
    uid: Option<i64>,
    /// Whether to leave out the repositories that `uid` does not own.
    exclusive: bool,
    /// Whether to include private repositories; true by default.
    private: Option<bool>,
    /// Only private repositories if true, only public ones if false.
    is_private: Option<bool>,
    /// Only archived repositories if true, only others if false.
    archived: Option<bool>,
    /// Whether to find only templates.
    template: bool,
    /// Whether `q` is matched against topics only.
    topic: bool,
    /// `source`, `fork`, `collaborative` (granted but not owned) or `mirror`.
    #[param(value_type = Option<String>)]
    mode: Option<Mode>,
    /// `alpha` (the default), `created`, `updated`, `size`, `git_size`, `stars` or `id`.
    #[param(value_type = String)]
    sort: SortKey,
    /// `asc` (the default) or `desc`.
    #[param(value_type = String)]
    order: Order,
    /// Ignored.
    #[param(value_type = Option<i64>)]
    priority_owner_id: Ignored,
    /// Only repositories of the team with this id, for members of its organization.
    team_id: Option<i64>,
    /// Only repositories that the user with this id has starred.
    #[serde(rename = "starredBy")]
    starred_by: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Mode {
    Source,
    Fork,
    Mirror,
    Collaborative,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum SortKey {
    #[default]
    Alpha,
    Created,
    Updated,
    #[serde(alias = "git_size")]
    Size,
    Stars,
    Id,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Order {
    #[default]
    Asc,
    Desc,
}

impl SearchQuery {
    /// Returns the filter, or `None` if no repository can match.
    fn to_filter(&self, viewer: &Viewer) -> Option<Filter<'_>> {
        let (user, account) = (viewer.user(), self.uid.filter(|id| *id > 0).map(AccountId));
        // An account's grants would reveal its private memberships to others.
        let sees_grants = |id: &AccountId| user.is_some_and(|user| user.is_admin || user.id == *id);
        let mut granted_to = account.filter(|id| !self.exclusive && sees_grants(id));
        let (mut is_fork, mut is_mirror, mut excluded_owner) = (None, None, None);
        match self.mode {
            None => {}
            Some(Mode::Mirror) => is_mirror = Some(true),
            Some(Mode::Collaborative) => {
                granted_to = Some(account.or(viewer.account()).filter(sees_grants)?);
                excluded_owner = granted_to;
            }
            Some(Mode::Fork) => is_fork = Some(true),
            Some(Mode::Source) => (is_fork, is_mirror) = (Some(false), Some(false)),
        }
        let is_private = match (self.private, self.is_private) {
            (Some(false), Some(true)) => return None,
            (Some(false), _) => Some(false),
            (_, is_private) => is_private,
        };
        let text = self.q.as_deref().map(str::trim);
        Some(Filter {
            owner: account.filter(|_| granted_to.is_none()),
            granted_to,
            excluded_owner,
            starred_by: self.starred_by.filter(|id| *id > 0).map(AccountId),
            team: self.team_id.filter(|id| *id > 0).map(TeamId),
            text: text.filter(|_| !self.topic),
            topic: text.filter(|_| self.topic),
            is_template: self.template.then_some(true),
            in_description: self.include_desc,
            is_private,
            is_fork,
            is_mirror,
            is_archived: self.archived,
            sort: match self.sort {
                SortKey::Alpha | SortKey::Size => Sort::Name,
                SortKey::Stars => Sort::Stars,
                SortKey::Created => Sort::Created,
                SortKey::Updated => Sort::Pushed,
                SortKey::Id => Sort::Id,
            },
            descending: self.order == Order::Desc,
            ..Filter::default()
        })
    }
}

/// A page of the repositories that match a search.
#[derive(Debug, Serialize, ToSchema)]
struct SearchResults {
    ok: bool,
    data: Vec<Repository>,
}

/// Searches repositories.
#[utoipa::path(
    get,
    path = "/repos/search",
    tag = "repository",
    operation_id = "repoSearch",
    params(SearchQuery, PageQuery),
    responses((status = 200, body = SearchResults)),
)]
pub(super) async fn repositories(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<SearchQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = search(&state, &viewer, &query, &paging).await?;
    let data = describe_all(&state, &page.items, &viewer, &base).await?;
    Ok(paging.respond(&SearchResults { ok: true, data }, page.total))
}

/// Lists all repositories that the viewer may see, with the filters of the search.
#[utoipa::path(
    get,
    path = "/repos",
    tag = "repository",
    operation_id = "repoList",
    params(SearchQuery, PageQuery),
    responses((status = 200, body = [Repository])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<SearchQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = search(&state, &viewer, &query, &paging).await?;
    let items = describe_all(&state, &page.items, &viewer, &base).await?;
    Ok(paging.respond(&items, page.total))
}

async fn search(
    state: &AppState,
    viewer: &Viewer,
    query: &SearchQuery,
    paging: &Paging,
) -> Result<Page<domain::Repository>, ApiError> {
    require_list_scope(viewer)?;
    match query.to_filter(viewer) {
        Some(filter) if may_see_team(state, viewer, filter.team).await? => {
            find(state, viewer, &filter, query.sort, paging).await
        }
        _ => Ok(Page {
            items: Vec::new(),
            total: 0,
        }),
    }
}

/// Returns whether the viewer is a member of the team's organization, or no team is given.
async fn may_see_team(
    state: &AppState,
    viewer: &Viewer,
    team: Option<TeamId>,
) -> Result<bool, ApiError> {
    let (Some(team), organizations) = (team, &state.forge.organizations) else {
        return Ok(true);
    };
    let Some(team) = organizations.team_as(viewer, team).await? else {
        return Ok(false);
    };
    let namespace = organizations
        .namespace_by_id(viewer, team.organization)
        .await?;
    Ok(namespace.is_some_and(|it| it.includes(viewer, Audience::Members)))
}

/// Finds a page of matches. Sizes and push times are in the storage tier rather than in SQL, so
/// sorting by them reads the record of every match.
async fn find(
    state: &AppState,
    viewer: &Viewer,
    filter: &Filter<'_>,
    sort: SortKey,
    paging: &Paging,
) -> Result<Page<domain::Repository>, ApiError> {
    let repositories = &state.forge.repositories;
    let page = repositories.list(viewer, filter, paging.slice()).await?;
    let is_sortable = page.total <= MAX_SORTED_REPOSITORIES.into();
    match sort {
        SortKey::Size | SortKey::Updated if is_sortable => {}
        SortKey::Size => {
            return Err(ApiError::invalid(format!(
                "invalid query parameter `sort`: at most {MAX_SORTED_REPOSITORIES} repositories \
                 can be sorted by size; narrow the search"
            )));
        }
        _ => return Ok(page),
    }
    let slice = Slice {
        limit: MAX_SORTED_REPOSITORIES,
        offset: 0,
    };
    let all = repositories.list(viewer, filter, slice).await?;
    let mut all = with_records(state, all.items).await?;
    all.sort_by_key(|(row, record)| match sort {
        SortKey::Size => (record.bytes, row.key),
        _ => (row.updated.max(record.changed).millis(), row.key),
    });
    if filter.descending {
        all.reverse();
    }
    let (items, total) = paging.cut(all.into_iter().map(|(row, _)| row).collect());
    Ok(Page { items, total })
}
