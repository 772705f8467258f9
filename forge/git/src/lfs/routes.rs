use std::sync::Arc;

use axum::Router;
use axum::middleware::from_fn_with_state;
use frontend_core::routing::{delete, get, head, patch, post, put};

use super::{basic, batch, locks, multipart, tus};
use crate::GitState;
use frontend_core::request::{Area, observe};

/// The routes below a repository that git-lfs uses, with or without `.git`.
pub(crate) fn routes(state: &Arc<GitState>) -> Router<Arc<GitState>> {
    let at = |path: &str| format!("/{{owner}}/{{name}}/info/lfs/{path}");
    Router::new()
        .route(&at("objects/batch"), post(batch::batch))
        .route(&at("objects/{oid}"), get(basic::download))
        .route(
            &at("objects/{oid}/{size}"),
            put(basic::upload)
                .merge(head(tus::offset))
                .merge(patch(tus::append)),
        )
        .route(
            &at("objects/{oid}/{size}/parts"),
            post(multipart::verify).merge(delete(multipart::abort)),
        )
        .route(
            &at("objects/{oid}/{size}/parts/{pos}"),
            put(multipart::upload_part),
        )
        .route(&at("verify"), post(basic::verify))
        .route(&at("locks"), get(locks::list).merge(post(locks::create)))
        .route(&at("locks/verify"), post(locks::verify))
        .route(&at("locks/{id}/unlock"), post(locks::unlock))
        .route_layer(from_fn_with_state(
            (Arc::clone(&state.app), Area("lfs")),
            observe,
        ))
}
