//! Redirects from `/repositories/{id}/…`, which GitHub serves without describing it.

use axum::extract::{OriginalUri, Path};
use axum::response::{IntoResponse, Redirect};
use domain::permissions::authorize_unit;
use domain::{Action, RepositoryKey};
use serde::Deserialize;

use crate::{Context, Error, Result, Routes};

#[derive(Deserialize)]
struct IdPath {
    repository_id: i64,
}

pub(crate) fn routes() -> Routes {
    let path = "/repositories/{repository_id}/{*path?}";
    Routes::new()
        .get(path, redirect)
        .post(path, redirect)
        .put(path, redirect)
        .patch(path, redirect)
        .delete(path, redirect)
}

async fn redirect(cx: Context, Path(path): Path<IdPath>, OriginalUri(uri): OriginalUri) -> Result {
    let (repositories, key) = (
        &cx.state.forge.repositories,
        RepositoryKey(path.repository_id),
    );
    let found = repositories.by_key_as(&cx.viewer, key).await?;
    Error::require(authorize_unit(
        &cx.viewer,
        Action::Read,
        None,
        found.as_ref(),
    ))?;
    let repository = found.ok_or_else(Error::not_found)?;
    let segments = uri
        .path()
        .split('/')
        .skip_while(|segment| *segment != "repositories");
    let mut rest: String = segments
        .skip(2)
        .flat_map(|segment| ["/", segment])
        .collect();
    rest.extend(uri.query().into_iter().flat_map(|query| ["?", query]));
    Ok(Redirect::temporary(&cx.urls.repo_api(&repository, rest)).into_response())
}
