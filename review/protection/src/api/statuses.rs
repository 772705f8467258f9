//! Routes for commit statuses.

use std::collections::{BTreeSet, HashMap};
use std::marker::PhantomData;
use std::sync::Arc;

use axum::extract::{FromRequestParts, Path};
use axum::response::Response;
use axum::{Extension, Json};
use domain::accounts::{OWNER_COLUMNS, read_owner};
use domain::permissions::{JobPermission, Reason, authorize_with_job_permission};
use domain::statuses::{HistoryFilter, NewStatus, Status, StatusState};
use domain::{Access, Action, DbError, Repository, Unit, Viewer};
use frontend_content::resolve_commit;
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::repository::{self, describe};
use frontend_core::api::user::User;
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{AnyUnit, Permission, Read, Repo, Statuses, Write};
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use git_id::ObjectId;
use git_store::View;
use http::StatusCode;
use http::request::Parts;
use platform_db::{SqlBuilder, sql};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A commit status.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct CommitStatus {
    /// Its position among the commit's statuses.
    id: u64,
    status: &'static str,
    context: String,
    description: String,
    target_url: String,
    url: String,
    creator: Option<User>,
    created_at: String,
    updated_at: String,
}

impl CommitStatus {
    /// Builds the models of one page of statuses.
    #[boxed::future]
    pub async fn all(
        state: &AppState,
        repository: &Repository,
        base: &BaseUrl,
        statuses: Vec<Status>,
    ) -> Result<Vec<Self>, DbError> {
        let ids: BTreeSet<_> = statuses.iter().filter_map(|it| it.creator_id).collect();
        let select = sql!(format!("SELECT {OWNER_COLUMNS} FROM users u"));
        let query = SqlBuilder::new(select).push_in("WHERE u.id", ids).build();
        let mut creators = HashMap::new();
        for mut row in state.forge.db.query(&query.sql, query.params).await? {
            let owner = read_owner(&mut row)?;
            creators.insert(owner.id, User::owner(&owner, base));
        }
        let url = api_url(base, repository);
        let models = statuses.into_iter().map(|status| Self {
            id: status.number,
            status: status.state.as_str(),
            context: status.context,
            description: status.description,
            target_url: status.target_url,
            url: format!("{url}/statuses/{}", status.commit_id),
            creator: status.creator_id.and_then(|id| creators.get(&id).cloned()),
            created_at: rfc3339(status.created),
            updated_at: rfc3339(status.created),
        });
        Ok(models.collect())
    }
}

/// The latest status of each context of a commit.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct CombinedStatus {
    /// `failure` if any failed, `success` if there are some and all passed, and else `pending`.
    state: &'static str,
    sha: String,
    total_count: u64,
    statuses: Vec<CommitStatus>,
    repository: repository::Repository,
    commit_url: String,
    url: String,
}

/// A status to set.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(super) struct CreateStatusOption {
    /// `pending`, `success`, `error`, `failure`, `warning` or `skipped`.
    state: String,
    /// The name of the check; by default `default`.
    context: String,
    description: String,
    /// An `http` or `https` address with details.
    target_url: String,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct HistoryQuery {
    /// `recentupdate` (the default), `highestindex`, `oldest`, `leastupdate` or `leastindex`.
    sort: Option<String>,
    /// Only statuses in this state.
    state: Option<String>,
}

/// The commit that a path names, in a repository on whose code the viewer has the permission `P`.
/// A CI job needs `statuses: write` instead of the right to write the code.
pub(super) struct Target<P> {
    state: Arc<AppState>,
    repo: Repository,
    commit: ObjectId,
    base: BaseUrl,
    permission: PhantomData<P>,
}

impl<P: Permission> FromRequestParts<Arc<AppState>> for Target<P> {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let job = parts
            .extensions
            .get::<Viewer>()
            .and_then(|viewer| viewer.user()?.job);
        let repo = match job.filter(|_| P::ACTION == Action::Write) {
            None => Repo::<P, Statuses>::from_request_parts(parts, state)
                .await?
                .into_inner(),
            Some(_) => {
                let repo = Repo::<Read, AnyUnit>::from_request_parts(parts, state).await?;
                let viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
                let permission = JobPermission::Statuses;
                match authorize_with_job_permission(
                    viewer,
                    P::ACTION,
                    Unit::Code,
                    permission,
                    &repo,
                ) {
                    Access::Forbidden(Reason::Archived) => {
                        return Err(ApiError::forbidden(Reason::NotPermitted));
                    }
                    access => ApiError::require(access)?,
                }
                repo.into_inner()
            }
        };
        let path = Path::<(String, String, String)>::from_request_parts(parts, state).await;
        let Path((_, _, revision)) = path.map_err(|_| ApiError::not_found())?;
        let view = View::open(&state.git, &repo).await?;
        Ok(Self {
            state: Arc::clone(state),
            commit: resolve_commit(&view, &revision).await?,
            base: BaseUrl::from_parts(parts),
            repo,
            permission: PhantomData,
        })
    }
}

impl<P> Target<P> {
    async fn models(&self, statuses: Vec<Status>) -> Result<Vec<CommitStatus>, DbError> {
        CommitStatus::all(&self.state, &self.repo, &self.base, statuses).await
    }
}

fn api_url(base: &BaseUrl, repository: &Repository) -> String {
    format!("{}/api/v1/repos/{}", base.as_str(), repository.full_name())
}

fn parse_state(text: &str) -> Result<StatusState, ApiError> {
    let names = StatusState::ALL.map(StatusState::as_str).join(", ");
    let invalid = || ApiError::invalid(format!("state must be one of {names}"));
    StatusState::parse(text.trim()).ok_or_else(invalid)
}

/// Sets a status on a commit.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/statuses/{sha}",
    tag = "repository",
    operation_id = "repoCreateStatus",
    params(("sha" = String, Path, description = "A commit, branch or tag")),
    request_body = CreateStatusOption,
    responses((status = 201, body = CommitStatus)),
)]
pub(super) async fn create(
    target: Target<Write>,
    Extension(viewer): Extension<Viewer>,
    Body(body): Body<CreateStatusOption>,
) -> Result<(StatusCode, Json<CommitStatus>), ApiError> {
    let new = NewStatus {
        context: &body.context,
        state: parse_state(&body.state)?,
        description: &body.description,
        target_url: &body.target_url,
        creator: viewer.account(),
    };
    let statuses = &target.state.forge.statuses;
    let status = statuses.set(target.repo.key, &target.commit, new).await?;
    let model = target.models(vec![status]).await?.pop();
    Ok((
        StatusCode::CREATED,
        Json(model.ok_or_else(ApiError::not_found)?),
    ))
}

/// Lists all statuses that were set on a commit.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/statuses/{sha}",
    tag = "repository",
    operation_id = "repoListStatuses",
    params(HistoryQuery, PageQuery, ("sha" = String, Path, description = "A commit, branch or tag")),
    responses((status = 200, body = [CommitStatus])),
)]
pub(super) async fn list(
    target: Target<Read>,
    Query(query): Query<HistoryQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let sort = query.sort.unwrap_or_default().to_ascii_lowercase();
    let is_ascending = match sort.as_str() {
        "" | "recentupdate" | "highestindex" => false,
        "oldest" | "leastupdate" | "leastindex" => true,
        _ => return Err(ApiError::invalid(format!("sort: {sort:?} is not an order"))),
    };
    let state = query.state.as_deref().filter(|state| !state.is_empty());
    let filter = HistoryFilter {
        state: state.map(parse_state).transpose()?,
        is_ascending,
        excludes_checks: false,
    };
    let statuses = &target.state.forge.statuses;
    let page = statuses.history(target.repo.key, &target.commit, filter, paging.slice());
    let page = page.await?;
    Ok(paging.respond(&target.models(page.items).await?, page.total))
}

/// Lists all statuses that were set on the commit of a ref.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/commits/{ref}/statuses",
    tag = "repository",
    operation_id = "repoListStatusesByRef",
    params(HistoryQuery, PageQuery, ("ref" = String, Path, description = "A commit, branch or tag")),
    responses((status = 200, body = [CommitStatus])),
)]
pub(super) async fn list_by_ref(
    target: Target<Read>,
    query: Query<HistoryQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    list(target, query, paging).await
}

/// Gets the combined status of a commit. Its state covers all pages.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/commits/{ref}/status",
    tag = "repository",
    operation_id = "repoGetCombinedStatusByRef",
    params(PageQuery, ("ref" = String, Path, description = "A commit, branch or tag")),
    responses((status = 200, body = CombinedStatus)),
)]
pub(super) async fn combined(
    target: Target<Read>,
    Extension(viewer): Extension<Viewer>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let (repo, commit) = (&target.repo, target.commit);
    let latest = target
        .state
        .forge
        .statuses
        .latest(repo.key, &commit)
        .await?;
    let state = StatusState::combine(latest.iter().map(|status| status.state));
    let (shown, total_count) = paging.cut(latest);
    let url = api_url(&target.base, repo);
    let combined = CombinedStatus {
        state: state.unwrap_or(StatusState::Pending).as_str(),
        sha: commit.to_string(),
        total_count,
        statuses: target.models(shown).await?,
        repository: describe(&target.state, repo, &viewer, &target.base).await?,
        commit_url: format!("{url}/git/commits/{commit}"),
        url: format!("{url}/commits/{commit}/status"),
    };
    Ok(paging.respond(&combined, total_count))
}
