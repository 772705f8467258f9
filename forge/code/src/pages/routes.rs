use std::sync::Arc;

use axum::Router;
use frontend_core::AppState;
use frontend_core::routing::{get, post};

use crate::pages::{
    aliases, archive, blame, branches, commit, commits, compare, edit, excerpt, find, raw, search,
    source, tags, toolbar, upload,
};

/// Returns the module's pages.
pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/{owner}/{repo}", get(source::overview))
        .route("/{owner}/{repo}/src/{*rest}", get(source::show))
        .route("/{owner}/{repo}/raw/{*rest}", get(raw::raw))
        .route("/{owner}/{repo}/media/{*rest}", get(raw::media))
        .route("/{owner}/{repo}/pdf/{*rest}", get(source::pdf_page))
        .route("/{owner}/{repo}/archive/{*archive}", get(archive::download))
        .route("/{owner}/{repo}/blame/{*rest}", get(blame::show))
        .route("/{owner}/{repo}/commit/{*id}", get(commit::show))
        .route("/{owner}/{repo}/commits/{*rest}", get(commits::list))
        .route("/{owner}/{repo}/search/{*rest}", get(search::show))
        .route(
            "/{owner}/{repo}/edit/branch/{*rest}",
            get(edit::show).merge(post(edit::submit)),
        )
        .route(
            "/{owner}/{repo}/upload/branch/{*rest}",
            get(upload::show).merge(post(upload::submit)),
        )
        .route("/{owner}/{repo}/search", get(search::default_branch))
        .route("/{owner}/{repo}/find/{*rest}", get(find::show))
        .route(
            "/{owner}/{repo}/switch/{target}/{*rest}",
            get(toolbar::switch),
        )
        .route("/{owner}/{repo}/compare", get(compare::pick))
        .route("/{owner}/{repo}/compare/{*range}", get(compare::show))
        .route("/{owner}/{repo}/blob_excerpt/{*rest}", get(excerpt::show))
        .route(
            "/{owner}/{repo}/branches",
            get(branches::list).merge(post(branches::create)),
        )
        .route("/{owner}/{repo}/branches/delete", post(branches::delete))
        .route("/{owner}/{repo}/tags", get(tags::list))
        .route("/{owner}/{repo}/commits", get(aliases::resolve))
        .route("/{owner}/{repo}/blob/{*rest}", get(aliases::resolve))
        .route("/{owner}/{repo}/tree/{*rest}", get(aliases::resolve))
        .route("/{owner}/{repo}/_edit/{*rest}", get(aliases::resolve))
        .route("/{owner}/{repo}/_new/{*rest}", get(aliases::resolve))
        .route("/{owner}/{repo}/_upload/{*rest}", get(aliases::resolve))
        .route("/{owner}/{repo}/edit/{*rest}", get(aliases::resolve))
        .route("/{owner}/{repo}/new/{*rest}", get(aliases::resolve))
        .route("/{owner}/{repo}/upload/{*rest}", get(aliases::resolve))
}
