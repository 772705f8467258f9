//! Searching repositories.

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::response::Response;
use domain::repositories::{Filter, Sort};
use domain::{AccountId, Page, Slice, Viewer};
use frontend_core::AppState;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::repository::with_records;
use frontend_core::api::{ApiError, Query, Unsupported};
use frontend_core::request::BaseUrl;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::model::{Repository, describe_all};
use crate::api::repositories::require_list_scope;
use crate::limits::MAX_SORTED_REPOSITORIES;

/// Gitea's `exclusive` leaves out collaborations, of which there are none here.
#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct SearchQuery {
    /// Text in the name, or `owner/name`. Commas separate alternatives.
    q: Option<String>,
    /// Whether to search descriptions too.
    #[serde(rename = "includeDesc")]
    include_desc: bool,
    /// Only repositories of the user with this id.
    uid: Option<i64>,
    /// Whether to include private repositories; true by default.
    private: Option<bool>,
    /// Only private repositories if true, only public ones if false.
    is_private: Option<bool>,
    /// Only archived repositories if true, only others if false.
    archived: Option<bool>,
    /// Only templates, of which there are none.
    template: bool,
    /// Whether `q` is a topic. No repository has topics.
    topic: bool,
    /// `source`, `fork`, `mirror` or `collaborative`. The last two match nothing.
    #[param(value_type = Option<String>)]
    mode: Option<Mode>,
    /// `alpha` (the default), `created`, `updated`, `size`, `git_size`, `stars` or `id`.
    #[param(value_type = String)]
    sort: SortKey,
    /// `asc` (the default) or `desc`.
    #[param(value_type = String)]
    order: Order,
    /// Not supported.
    #[param(value_type = Option<i64>)]
    priority_owner_id: Unsupported,
    /// Not supported.
    #[param(value_type = Option<i64>)]
    team_id: Unsupported,
    /// Not supported.
    #[serde(rename = "starredBy")]
    #[param(value_type = Option<i64>)]
    starred_by: Unsupported,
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
    /// No repository has stars, so all are equal.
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
    fn to_filter(&self) -> Option<Filter<'_>> {
        let is_fork = match self.mode {
            Some(Mode::Mirror | Mode::Collaborative) => return None,
            mode => mode.map(|mode| mode == Mode::Fork),
        };
        let is_private = match (self.private, self.is_private) {
            (Some(false), Some(true)) => return None,
            (Some(false), _) => Some(false),
            (_, is_private) => is_private,
        };
        if self.template || (self.topic && self.q.is_some()) {
            return None;
        }
        Some(Filter {
            owner: self.uid.filter(|id| *id > 0).map(AccountId),
            text: self.q.as_deref().map(str::trim),
            in_description: self.include_desc,
            is_private,
            is_fork,
            is_archived: self.archived,
            sort: match self.sort {
                SortKey::Alpha | SortKey::Size | SortKey::Stars => Sort::Name,
                SortKey::Created => Sort::Created,
                SortKey::Updated => Sort::Updated,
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
    require_list_scope(&viewer)?;
    let page = match query.to_filter() {
        Some(filter) => find(&state, &viewer, &filter, query.sort, &paging).await?,
        None => Page {
            items: Vec::new(),
            total: 0,
        },
    };
    let data = describe_all(&state, &page.items, &viewer, &base).await?;
    Ok(paging.respond(&SearchResults { ok: true, data }, page.total))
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
