//! REST routes: Gitea's migration, and the imports behind it.

mod model;

use axum::Json;
use axum::extract::{FromRequestParts, Path};
use axum::response::{IntoResponse, Response};
use domain::tokens::Level;
use domain::{AccountId, User, Viewer};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::repository::{Repository, describe};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use http::StatusCode;
use http::request::Parts;

use self::model::{
    DiscoverOptions, MapAuthorOptions, MigrateRepoOptions, RetryImportOptions, SourceRepository,
};
use crate::ImportModule;
use crate::authors::Author;
use crate::import::{Import, ImportId, State, TOPIC, conflict, importer};
use crate::limits::{POLL_INTERVAL, REQUEST_WAIT};
use crate::omissions::OmittedItem;
use crate::report::Report;
use crate::retry::Retry;
use crate::start::{NewImport, invalid};

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(migrate))
        .routes(routes!(list, create))
        .routes(routes!(discover))
        .routes(routes!(get, cancel))
        .routes(routes!(retry))
        .routes(routes!(update))
        .routes(routes!(list_omissions))
        .routes(routes!(list_authors))
        .routes(routes!(map_author))
}

/// A signed-in client whose credentials suffice for the request's method.
struct Caller {
    module: ImportModule,
    viewer: Viewer,
    user: User,
    base: BaseUrl,
}

impl<S: Sync> FromRequestParts<S> for Caller {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        let extensions = &parts.extensions;
        let found = extensions
            .get::<ImportModule>()
            .zip(extensions.get::<Viewer>());
        let (module, viewer) = found.ok_or_else(ApiError::not_found)?;
        let level = if parts.method.is_safe() {
            Level::Read
        } else {
            Level::Write
        };
        Ok(Self {
            module: module.clone(),
            user: importer(viewer, level)?.clone(),
            viewer: viewer.clone(),
            base: BaseUrl::from_parts(parts),
        })
    }
}

impl Caller {
    fn report(&self, import: &Import) -> Report {
        import.report(&self.base, self.module.db.now())
    }

    async fn start(&self, body: MigrateRepoOptions) -> Result<Import, ApiError> {
        let (organizations, viewer) = (&self.module.state.forge.organizations, &self.viewer);
        let namespace = match (body.repo_owner.trim(), body.uid) {
            ("", 0) => organizations.namespace_by_id(viewer, self.user.id).await?,
            ("", id) => organizations.namespace_by_id(viewer, AccountId(id)).await?,
            (name, _) => organizations.namespace(viewer, name).await?,
        };
        let missing = || invalid("repo_owner", "there is no such user or organisation");
        let new = NewImport {
            namespace: namespace.ok_or_else(missing)?,
            origin: body.origin()?,
            options: body.options()?,
            name: body.repo_name.trim().to_owned(),
            description: body.description,
            is_private: body.private,
            updates: body.update,
        };
        Box::pin(self.module.start(viewer, &self.user, new)).await
    }
}

/// Imports a repository and waits for it.
///
/// If the import takes more than ten minutes or has to wait that long, the response is 202 and the import
/// continues. It also continues if the client disconnects.
#[utoipa::path(
    post,
    path = "/repos/migrate",
    operation_id = "repoMigrate",
    tag = "repository",
    request_body = MigrateRepoOptions,
    responses((status = 201, body = Repository), (status = 202, body = Report)),
)]
async fn migrate(
    caller: Caller,
    Body(body): Body<MigrateRepoOptions>,
) -> Result<Response, ApiError> {
    let (module, viewer) = (&caller.module, &caller.viewer);
    let (mut watch, deadline) = (module.db.watch(TOPIC), module.db.now().plus(REQUEST_WAIT));
    let mut import = caller.start(body).await?;
    while import.state == State::Running {
        if import.due.max(Some(module.db.now())) >= Some(deadline) {
            return Ok((StatusCode::ACCEPTED, Json(caller.report(&import))).into_response());
        }
        watch.wait(POLL_INTERVAL).await;
        import = match module.find(viewer, import.id).await {
            Err(error) if error.status() == StatusCode::NOT_FOUND => {
                return Err(conflict("the import was cancelled"));
            }
            found => found?.0,
        };
    }
    if import.state == State::Failed {
        return Err(ApiError::invalid(format!(
            "{}; repeat this request to continue, or cancel import {}",
            import.message, import.id
        )));
    }
    let repositories = &module.state.forge.repositories;
    let repository = repositories.by_key_as(viewer, import.repository_id).await?;
    let repository = repository.ok_or_else(ApiError::not_found)?;
    let model = describe(&module.state, &repository, viewer, &caller.base).await?;
    Ok((StatusCode::CREATED, Json(model)).into_response())
}

/// Starts an import without waiting for it.
#[utoipa::path(
    post,
    path = "/imports",
    operation_id = "importCreate",
    tag = "import",
    request_body = MigrateRepoOptions,
    responses((status = 202, body = Report)),
)]
async fn create(
    caller: Caller,
    Body(body): Body<MigrateRepoOptions>,
) -> Result<(StatusCode, Json<Report>), ApiError> {
    let import = caller.start(body).await?;
    Ok((StatusCode::ACCEPTED, Json(caller.report(&import))))
}

/// Lists the imports that the caller started.
#[utoipa::path(
    get,
    path = "/imports",
    operation_id = "importList",
    tag = "import",
    params(PageQuery),
    responses((status = 200, body = [Report])),
)]
async fn list(caller: Caller, paging: Paging) -> Result<Response, ApiError> {
    let page = caller
        .module
        .list(&caller.viewer, &caller.user, paging.slice())
        .await?;
    let items = Vec::from_iter(page.items.iter().map(|import| caller.report(import)));
    Ok(paging.respond(&items, page.total))
}

/// Lists the repositories of a source.
#[utoipa::path(
    post,
    path = "/imports/discover",
    operation_id = "importDiscover",
    tag = "import",
    request_body = DiscoverOptions,
    responses((status = 200, body = [SourceRepository])),
)]
async fn discover(
    caller: Caller,
    Body(body): Body<DiscoverOptions>,
) -> Result<Json<Vec<SourceRepository>>, ApiError> {
    let origin = body.origin()?;
    let projects = caller.module.discover(&origin).await?.into_iter();
    Ok(Json(
        projects
            .map(|it| SourceRepository::new(&origin, it))
            .collect(),
    ))
}

/// Gets the progress or the report of an import.
#[utoipa::path(
    get,
    path = "/imports/{id}",
    operation_id = "importGet",
    tag = "import",
    params(("id" = i64, Path)),
    responses((status = 200, body = Report)),
)]
async fn get(caller: Caller, Path(id): Path<i64>) -> Result<Json<Report>, ApiError> {
    let (import, _) = caller.module.find(&caller.viewer, ImportId(id)).await?;
    Ok(Json(caller.report(&import)))
}

/// Cancels an unfinished import, and deletes what it has stored. Of an update, what has arrived stays.
#[utoipa::path(
    delete,
    path = "/imports/{id}",
    operation_id = "importCancel",
    tag = "import",
    params(("id" = i64, Path)),
    responses((status = 204)),
)]
async fn cancel(caller: Caller, Path(id): Path<i64>) -> Result<StatusCode, ApiError> {
    caller.module.cancel(&caller.viewer, ImportId(id)).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Continues a failed or waiting import where it stopped, perhaps with other options.
#[utoipa::path(
    post,
    path = "/imports/{id}/retry",
    operation_id = "importRetry",
    tag = "import",
    params(("id" = i64, Path)),
    request_body = RetryImportOptions,
    responses((status = 200, body = Report)),
)]
async fn retry(
    caller: Caller,
    Path(id): Path<i64>,
    Body(body): Body<RetryImportOptions>,
) -> Result<Json<Report>, ApiError> {
    let (module, viewer) = (&caller.module, &caller.viewer);
    let (import, _) = module.find(viewer, ImportId(id)).await?;
    let retry = Retry {
        credentials: body.credentials()?,
        options: body.options(&import.plan.options),
        skips_stage: body.skip_stage,
    };
    let import = Box::pin(module.retry(viewer, &import, retry)).await?;
    Ok(Json(caller.report(&import)))
}

/// Runs a finished import again, to bring what has changed at the source and what was left out.
#[utoipa::path(
    post,
    path = "/imports/{id}/update",
    operation_id = "importUpdate",
    tag = "import",
    params(("id" = i64, Path)),
    request_body = RetryImportOptions,
    responses((status = 202, body = Report)),
)]
async fn update(
    caller: Caller,
    Path(id): Path<i64>,
    Body(body): Body<RetryImportOptions>,
) -> Result<(StatusCode, Json<Report>), ApiError> {
    let (module, viewer) = (&caller.module, &caller.viewer);
    let (import, _) = module.find(viewer, ImportId(id)).await?;
    if body.skip_stage {
        return Err(invalid("skip_stage", "it is for a retry"));
    } else if body.convert_ci == Some(true) {
        return Err(invalid("convert_ci", "an update does not convert CI files"));
    }
    let mut options = body.options(&import.plan.options);
    options.overwrites = body.overwrite == Some(true);
    let import = Box::pin(module.update(viewer, &import, body.credentials()?, options)).await?;
    Ok((StatusCode::ACCEPTED, Json(caller.report(&import))))
}

/// Lists everything that the latest run of an import left out or changed.
#[utoipa::path(
    get,
    path = "/imports/{id}/left-out",
    operation_id = "importListLeftOut",
    tag = "import",
    params(("id" = i64, Path), PageQuery),
    responses((status = 200, body = [OmittedItem])),
)]
async fn list_omissions(
    caller: Caller,
    Path(id): Path<i64>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let (import, _) = caller.module.find(&caller.viewer, ImportId(id)).await?;
    let page = caller.module.omissions(&import, paging.slice()).await?;
    Ok(paging.respond(&page.items, page.total))
}

/// Lists the authors that the imports of a user or an organisation name.
#[utoipa::path(
    get,
    path = "/imports/authors/{owner}",
    operation_id = "importListAuthors",
    tag = "import",
    params(("owner" = String, Path), PageQuery),
    responses((status = 200, body = [Author])),
)]
async fn list_authors(
    caller: Caller,
    Path(owner): Path<String>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let namespace = caller.module.owned(&caller.viewer, &owner).await?;
    let page = caller.module.authors(&namespace, paging.slice()).await?;
    Ok(paging.respond(&page.items, page.total))
}

/// Maps an imported author to an account. This cannot be undone.
#[utoipa::path(
    put,
    path = "/imports/authors/{owner}/{id}",
    operation_id = "importMapAuthor",
    tag = "import",
    params(("owner" = String, Path), ("id" = i64, Path)),
    request_body = MapAuthorOptions,
    responses((status = 200, body = Author)),
)]
async fn map_author(
    caller: Caller,
    Path((owner, id)): Path<(String, i64)>,
    Body(body): Body<MapAuthorOptions>,
) -> Result<Json<Author>, ApiError> {
    let (module, viewer) = (&caller.module, &caller.viewer);
    let namespace = module.owned(viewer, &owner).await?;
    let author = module.map_author((viewer, &caller.user), &namespace, id, &body.username);
    Ok(Json(author.await?))
}
