//! Forking a repository.

use domain::permissions::authorize_namespace;
use domain::tokens::{Level, TokenPermission};
use domain::{Namespace, Repository, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::lookup::permitted;

/// Returns the named organisation or else the viewer's account, if the viewer may fork into it.
#[boxed::future]
pub async fn fork_owner(
    state: &AppState,
    viewer: &Viewer,
    organization: Option<&str>,
) -> Result<Namespace, ApiError> {
    let user = permitted(viewer, Level::Write, TokenPermission::Administration)?;
    let namespace = match organization.unwrap_or_default().trim() {
        name if name.is_empty() || name.eq_ignore_ascii_case(&user.name) => Some(user.into()),
        name => (state.forge.organizations.namespace(viewer, name).await?)
            .filter(|namespace| namespace.owner.is_organization),
    };
    let unknown = "invalid field `organization`: there is no such organization";
    let namespace = namespace.ok_or_else(|| ApiError::invalid(unknown))?;
    ApiError::require(authorize_namespace(viewer, &namespace))?;
    Ok(namespace)
}

/// Forks a repository into a namespace from [`fork_owner`], within its quotas.
#[boxed::future]
pub async fn fork(
    state: &AppState,
    origin: &Repository,
    namespace: Namespace,
    name: Option<&str>,
) -> Result<Repository, ApiError> {
    let (forge, name) = (&state.forge, name.filter(|name| !name.is_empty()));
    forge
        .quotas
        .charge_repository(&namespace.owner, origin)
        .await?;
    Ok(forge.repositories.fork(origin, namespace, name).await?)
}
