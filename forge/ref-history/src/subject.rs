//! Choosing between the history of a repository's code and that of its wiki.

use domain::permissions::authorize_unit;
use domain::{Action, Repository, RepositoryKey, Unit, Viewer};
use frontend_core::api::ApiError;
use serde::Deserialize;
use utoipa::IntoParams;

/// The query parameter of every route that selects the wiki.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct SubjectQuery {
    /// Whether the refs of the wiki are meant instead of those of the code.
    wiki: Option<bool>,
}

impl SubjectQuery {
    /// Returns the repository, or its wiki if the viewer may also do the action there.
    pub(crate) fn select(
        &self,
        viewer: &Viewer,
        action: Action,
        repository: &Repository,
    ) -> Result<Repository, ApiError> {
        if self.wiki != Some(true) {
            return Ok(repository.clone());
        }
        let access = authorize_unit(viewer, action, Some(Unit::Wiki), Some(repository));
        ApiError::require(access)?;
        Ok(repository.wiki())
    }
}

/// Returns the `repository_id` of the entries. A wiki has its repository's key, so its entries have the negative of that.
pub(crate) fn history_key(repository: &Repository) -> RepositoryKey {
    match repository.is_wiki() {
        true => RepositoryKey(-repository.key.0),
        false => repository.key,
    }
}
