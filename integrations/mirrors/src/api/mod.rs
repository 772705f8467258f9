//! REST routes: Gitea's for syncing and for push mirrors, and our own for a pull mirror's settings.

mod model;

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use domain::tokens::Level;
use domain::{Repository, Viewer};
use frontend_core::api::json::Body;
use frontend_core::api::lookup::require_git_permissions;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Administer, Repo, Write};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use http::StatusCode;

use self::model::{
    ConfirmPushMirrorOption, CreatePushMirrorOption, PullMirror, PushMirror, ReplacedTip,
    ReplacedTipQuery, SetPullMirrorOption,
};
use crate::mirror::{Direction, Mirror, PULL_NAME, select_of};
use crate::settings::Input;
use crate::{MirrorError, MirrorsModule, queue};

type NamePath = Path<(String, String, String)>;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(sync_pull))
        .routes(routes!(get_pull, set_pull, delete_pull))
        .routes(routes!(sync_push))
        .routes(routes!(list_push, add_push))
        .routes(routes!(get_push, delete_push))
        .routes(routes!(confirm_push))
        .routes(routes!(list_replaced, delete_replaced))
}

/// Queues a sync of a pull mirror.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/mirror-sync",
    tag = "repository",
    operation_id = "repoMirrorSync",
    responses((status = 200), (status = 409, description = "The mirror is paused")),
)]
async fn sync_pull(
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Write>,
) -> Result<StatusCode, ApiError> {
    let Some(mirror) = module.pull_mirror(&repo).await? else {
        let message = "the repository is not a pull mirror";
        return Err(ApiError::new(StatusCode::BAD_REQUEST, message));
    };
    mirror.require_unpaused()?;
    queue::request(&module.db, &[mirror.id]).await?;
    Ok(StatusCode::OK)
}

/// Gets the settings and the status of a pull mirror.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/pull_mirror",
    tag = "repository",
    operation_id = "repoGetPullMirror",
    responses((status = 200, body = PullMirror)),
)]
async fn get_pull(
    Extension(module): Extension<MirrorsModule>,
    Extension(base): Extension<BaseUrl>,
    repo: Repo<Administer>,
) -> Result<Json<PullMirror>, ApiError> {
    let mirror = module.by_name(&repo, PULL_NAME).await?;
    Ok(Json(PullMirror::new(
        &mirror,
        &repo,
        module.db.now(),
        &base,
    )))
}

/// Makes an empty repository a pull mirror, or changes a pull mirror's settings. Queues a sync.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/pull_mirror",
    tag = "repository",
    operation_id = "repoSetPullMirror",
    request_body = SetPullMirrorOption,
    responses((status = 200, body = PullMirror)),
)]
async fn set_pull(
    Extension(module): Extension<MirrorsModule>,
    Extension(base): Extension<BaseUrl>,
    repo: Repo<Administer>,
    Extension(viewer): Extension<Viewer>,
    Body(body): Body<SetPullMirrorOption>,
) -> Result<Json<PullMirror>, ApiError> {
    require_git_permissions(&viewer, Level::Write)?;
    let old = module.pull_mirror(&repo).await?;
    let present = (old.as_ref()).map_or_else(Input::initial, |old| Input::of(old, &repo));
    let settings = body.apply_to(present).check(Direction::Pull)?;
    let mirror = module.save(&repo, old.as_ref(), &settings).await?;
    let changed = module.state.forge.repositories.by_key(repo.key).await?;
    let changed = changed.ok_or_else(ApiError::not_found)?;
    Ok(Json(PullMirror::new(
        &mirror,
        &changed,
        module.db.now(),
        &base,
    )))
}

/// Turns a pull mirror into a regular repository, which keeps its content.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/pull_mirror",
    tag = "repository",
    operation_id = "repoDeletePullMirror",
    responses((status = 204)),
)]
async fn delete_pull(
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
) -> Result<StatusCode, ApiError> {
    let mirror = module.by_name(&repo, PULL_NAME).await?;
    module.delete(&repo, &mirror).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Queues a sync of all push mirrors.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/push_mirrors-sync",
    tag = "repository",
    operation_id = "repoPushMirrorSync",
    responses((status = 200)),
)]
async fn sync_push(
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
) -> Result<StatusCode, ApiError> {
    let query = select_of(&repo, Direction::Push);
    let mirrors: Vec<Mirror> = module.db.fetch_all(query).await?;
    let ids = Vec::from_iter(mirrors.iter().map(|mirror| mirror.id));
    queue::request(&module.db, &ids).await?;
    Ok(StatusCode::OK)
}

/// Lists push mirrors.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/push_mirrors",
    tag = "repository",
    operation_id = "repoListPushMirrors",
    params(PageQuery),
    responses((status = 200, body = [PushMirror])),
)]
async fn list_push(
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let query = select_of(&repo, Direction::Push);
    let page = module
        .db
        .fetch_page::<Mirror>(query, paging.slice())
        .await?;
    let now = module.db.now();
    let items = Vec::from_iter(page.items.iter().map(|it| PushMirror::new(it, &repo, now)));
    Ok(paging.respond(&items, page.total))
}

/// Adds a push mirror and queues a sync.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/push_mirrors",
    tag = "repository",
    operation_id = "repoAddPushMirror",
    request_body = CreatePushMirrorOption,
    responses((status = 200, body = PushMirror)),
)]
async fn add_push(
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    Extension(viewer): Extension<Viewer>,
    Body(body): Body<CreatePushMirrorOption>,
) -> Result<Json<PushMirror>, ApiError> {
    require_git_permissions(&viewer, Level::Read)?;
    // Gitea's status for an invalid field of this route.
    let refuse = |error: MirrorError| match error {
        MirrorError::Invalid { .. } => ApiError::new(StatusCode::BAD_REQUEST, error.to_string()),
        error => error.into(),
    };
    let settings = Input::from(body).check(Direction::Push).map_err(refuse)?;
    let mirror = module.save(&repo, None, &settings).await.map_err(refuse)?;
    Ok(Json(PushMirror::new(&mirror, &repo, module.db.now())))
}

impl MirrorsModule {
    async fn push_mirror(&self, of: &Repository, name: &str) -> Result<Mirror, MirrorError> {
        let mirror = Some(self.by_name(of, name).await?).filter(|it| !it.is_pull());
        mirror.ok_or(MirrorError::NotFound)
    }
}

/// Gets a push mirror.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/push_mirrors/{name}",
    tag = "repository",
    operation_id = "repoGetPushMirrorByRemoteName",
    params(("name" = String, Path, description = "The mirror's `remote_name`")),
    responses((status = 200, body = PushMirror)),
)]
async fn get_push(
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    Path((_, _, name)): NamePath,
) -> Result<Json<PushMirror>, ApiError> {
    let mirror = module.push_mirror(&repo, &name).await?;
    Ok(Json(PushMirror::new(&mirror, &repo, module.db.now())))
}

/// Deletes a push mirror. The remote keeps what it has.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/push_mirrors/{name}",
    tag = "repository",
    operation_id = "repoDeletePushMirror",
    params(("name" = String, Path, description = "The mirror's `remote_name`")),
    responses((status = 204)),
)]
async fn delete_push(
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    Path((_, _, name)): NamePath,
) -> Result<StatusCode, ApiError> {
    let mirror = module.push_mirror(&repo, &name).await?;
    module.delete(&repo, &mirror).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lets a push mirror overwrite or delete what its `held` updates name, and queues a sync.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/push_mirrors/{name}/confirm",
    tag = "repository",
    operation_id = "repoConfirmPushMirror",
    params(("name" = String, Path, description = "The mirror's `remote_name`")),
    request_body = ConfirmPushMirrorOption,
    responses((status = 204), (status = 409, description = "Other updates are held, or none")),
)]
async fn confirm_push(
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    Extension(viewer): Extension<Viewer>,
    Path((_, _, name)): NamePath,
    Body(body): Body<ConfirmPushMirrorOption>,
) -> Result<StatusCode, ApiError> {
    require_git_permissions(&viewer, Level::Read)?;
    let mirror = module.push_mirror(&repo, &name).await?;
    module.confirm(&repo, &mirror, &body.confirmation).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the tips that were kept when a remote replaced or deleted them.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/pull_mirror/replaced",
    tag = "repository",
    operation_id = "repoListReplacedTips",
    params(PageQuery),
    responses((status = 200, body = [ReplacedTip])),
)]
async fn list_replaced(
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = module.list_replaced(&repo, paging.slice()).await?;
    let items = Vec::from_iter(page.items.iter().map(ReplacedTip::from));
    Ok(paging.respond(&items, page.total))
}

/// Deletes the ref that keeps a replaced tip. Maintenance then drops its commits.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/pull_mirror/replaced",
    tag = "repository",
    operation_id = "repoDeleteReplacedTip",
    params(ReplacedTipQuery),
    responses((status = 204)),
)]
async fn delete_replaced(
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    Extension(viewer): Extension<Viewer>,
    Query(query): Query<ReplacedTipQuery>,
) -> Result<StatusCode, ApiError> {
    require_git_permissions(&viewer, Level::Write)?;
    let is_wiki = query.wiki.unwrap_or(false);
    module
        .delete_replaced(&repo, is_wiki, &query.keeper)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
