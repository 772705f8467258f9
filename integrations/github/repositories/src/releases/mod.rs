//! Releases and their assets.

mod assets;
mod edit;
mod read;

use axum::extract::Path;
use frontend_releases::{ReleaseError, ReleaseStore};
use github_core::{Error, Routes};

/// The id of a release or an asset, after the owner and the repository.
type IdPath = Path<(String, String, i64)>;

/// Returns the routes of releases. The store must be that of the mounted module, which saves its
/// download counts.
pub fn release_routes(store: &ReleaseStore) -> Routes {
    let path = |rest: &str| format!("/repos/{{owner}}/{{repo}}/releases{rest}");
    Routes::new()
        .get(&path(""), read::list)
        .post(&path(""), edit::create)
        .post(&path("/generate-notes"), edit::generate_notes)
        .get(&path("/latest"), read::latest)
        .get(&path("/tags/{*tag}"), read::by_tag)
        .get(&path("/{release_id}"), read::by_id)
        .patch(&path("/{release_id}"), edit::update)
        .delete(&path("/{release_id}"), edit::delete)
        .get(&path("/{release_id}/assets"), assets::list)
        .post(&path("/{release_id}/assets"), assets::upload)
        .get(&path("/assets/{asset_id}"), assets::show)
        .patch(&path("/assets/{asset_id}"), assets::update)
        .delete(&path("/assets/{asset_id}"), assets::delete)
        .with(store.clone())
}

/// Gives an error the code and field that clients look for.
fn translate(error: ReleaseError) -> Error {
    match error {
        ReleaseError::TagTaken(_) => Error::already_exists("Release", "tag_name"),
        ReleaseError::AssetNameTaken(_) => Error::already_exists("ReleaseAsset", "name"),
        ReleaseError::Invalid { field, message } => Error::invalid("Release", field, message),
        ReleaseError::UnknownTarget(_) => {
            Error::invalid("Release", "target_commitish", error.to_string())
        }
        error => error.into(),
    }
}
