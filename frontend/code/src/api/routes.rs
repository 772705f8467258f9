use std::sync::Arc;

use axum::routing::{delete, get, post};
use frontend_core::AppState;
use utoipa_axum::router::OpenApiRouter;

use crate::api::{
    archive, branches, changes, code_search, commits, contents, deleted, deploy_keys, forks,
    languages, maintenance, objects, push_certificates, repositories, search, tags, version,
};

/// Everything below `/api/v1`.
pub(crate) fn routes() -> OpenApiRouter<Arc<AppState>> {
    OpenApiRouter::new()
        .route("/version", get(version::get))
        .route(
            "/user/repos",
            get(repositories::list_own).post(repositories::create),
        )
        .route("/user/deleted/repos", get(deleted::list_own))
        .route("/admin/deleted/repos", get(deleted::list_all))
        .route("/deleted/repos/{id}", delete(deleted::purge))
        .route("/deleted/repos/{id}/restore", post(deleted::restore))
        .route("/users/{name}/repos", get(repositories::list_of_user))
        .route("/repos/search", get(search::repositories))
        .route(
            "/repos/{owner}/{repo}",
            get(repositories::get)
                .patch(repositories::edit)
                .delete(repositories::delete),
        )
        .route(
            "/repos/{owner}/{repo}/forks",
            get(forks::list).post(forks::create),
        )
        .route(
            "/repos/{owner}/{repo}/keys",
            get(deploy_keys::list).post(deploy_keys::add),
        )
        .route(
            "/repos/{owner}/{repo}/keys/{id}",
            get(deploy_keys::get).delete(deploy_keys::remove),
        )
        .route("/repos/{owner}/{repo}/maintenance", post(maintenance::ask))
        .route(
            "/repos/{owner}/{repo}/push_certificates",
            get(push_certificates::list),
        )
        .merge(references())
        .merge(content())
}

/// Names for commits.
fn references() -> OpenApiRouter<Arc<AppState>> {
    OpenApiRouter::new()
        .route(
            "/repos/{owner}/{repo}/branches",
            get(branches::list).post(changes::create_branch),
        )
        .route(
            "/repos/{owner}/{repo}/branches/{*branch}",
            get(branches::get).delete(changes::delete_branch),
        )
        .route(
            "/repos/{owner}/{repo}/tags",
            get(tags::list).post(changes::create_tag),
        )
        .route(
            "/repos/{owner}/{repo}/tags/{*tag}",
            get(tags::get).delete(changes::delete_tag),
        )
}

/// What is in a repository.
fn content() -> OpenApiRouter<Arc<AppState>> {
    let of = |path: &str| format!("/repos/{{owner}}/{{repo}}/{path}");
    OpenApiRouter::new()
        .route(&of("archive/{*archive}"), get(archive::get))
        .route(&of("commits"), get(commits::list))
        .route(&of("compare/{*basehead}"), get(commits::compare))
        .route(
            &of("contents"),
            get(contents::root).post(changes::change_many),
        )
        .route(
            &of("contents/{*path}"),
            get(contents::get)
                .post(changes::create)
                .put(changes::update)
                .delete(changes::delete),
        )
        .route(&of("diffpatch"), post(changes::apply))
        .route(&of("merge-upstream"), post(changes::merge_upstream))
        .route(&of("merges"), post(changes::merge))
        .route(&of("search"), get(code_search::search))
        .route(&of("languages"), get(languages::get))
        .route(&of("raw/{*path}"), get(contents::raw))
        .route(&of("media/{*path}"), get(contents::raw))
        .route(&of("git/blobs/{sha}"), get(objects::blob))
        .route(&of("git/commits/{sha}"), get(commits::get))
        .route(&of("git/refs"), get(objects::refs))
        .route(&of("git/refs/{*prefix}"), get(objects::refs_below))
        .route(&of("git/tags/{sha}"), get(objects::tag))
        .route(&of("git/trees/{sha}"), get(objects::tree))
}
