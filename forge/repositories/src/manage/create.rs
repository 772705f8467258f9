//! Creating a repository with its first commit.

use std::slice::from_ref;

use domain::permissions::{Reason, authorize_namespace, privileged_user};
use domain::properties::Assignment;
use domain::repositories::{NewRepository, RepositoryVisibility};
use domain::{Namespace, Repository, Unit, Viewer};
use frontend_core::api::ApiError;
use frontend_core::new_commit::{NewCommit, now, signature};
use frontend_core::time::day;
use frontend_core::{AppState, Committer};
use git_services::{FileAction, FileEdit, edit_files};

use crate::manage::error::FieldError;
use crate::manage::{gitignores, licenses};

/// The files of the first commit. With none, the repository stays empty.
#[derive(Clone, Copy, Debug, Default)]
pub struct InitialFiles<'a> {
    /// Whether to add a README.
    pub readme: bool,
    /// Names of templates, separated by commas.
    pub gitignores: &'a str,
    /// An SPDX identifier, or empty.
    pub license: &'a str,
}

impl InitialFiles<'_> {
    fn render(
        self,
        new: &NewRepository<'_>,
        holder: &str,
        year: &str,
    ) -> Result<Vec<FileEdit>, FieldError> {
        let mut files = Vec::new();
        if self.readme {
            let readme = format!("# {}\n\n{}", new.name, new.description);
            files.push(("README.md", format!("{}\n", readme.trim_end())));
        }
        let ignored = gitignores::render(self.gitignores).map_err(|name| {
            let known = Vec::from_iter(gitignores::names()).join(", ");
            let message =
                format!("invalid field `gitignores`: there is no template {name:?}; use {known}");
            FieldError::invalid("gitignores", message)
        })?;
        if !ignored.is_empty() {
            files.push((".gitignore", ignored));
        }
        if !self.license.trim().is_empty() {
            let license = licenses::find(self.license).ok_or_else(|| {
                let message = "invalid field `license`: use an SPDX identifier, such as MIT";
                FieldError::invalid("license", message)
            })?;
            files.push(("LICENSE", licenses::render(license, year, holder)));
        }
        let edit = |(path, text): (&str, String)| FileEdit {
            path: path.into(),
            action: FileAction::Write {
                content: text.into_bytes(),
            },
            expected: None,
        };
        Ok(files.into_iter().map(edit).collect())
    }
}

/// Creates a repository in a namespace that was loaded for the committer. Its custom properties hold from the start.
#[boxed::future]
pub async fn create(
    state: &AppState,
    committer: &Committer,
    namespace: Namespace,
    new: NewRepository<'_>,
    files: InitialFiles<'_>,
    properties: Option<&Assignment>,
) -> Result<Repository, FieldError> {
    authorize_owner(committer, &namespace)?;
    authorize_visibility(&committer.viewer, new.visibility)?;
    let owner = &namespace.owner;
    let holder = Some(owner.full_name.trim()).filter(|name| !name.is_empty());
    let edits = files.render(&new, holder.unwrap_or(&owner.name), &day(now(state))[..4])?;
    let commit = initial_commit(state, committer)?;
    let repositories = &state.forge.repositories;
    if edits.is_empty() && properties.is_none_or(Assignment::is_empty) {
        return Ok(repositories.create(namespace, new).await?);
    }
    let repository = repositories.begin_initializing(namespace, new).await?;
    let fill = async {
        // Rulesets select by the values, and must see the first commit.
        if let Some(values) = properties {
            state
                .forge
                .properties
                .assign(values, from_ref(&repository))
                .await?;
        }
        if !edits.is_empty() {
            let writer = committer.writer(state, repository.clone(), Unit::Code);
            let write = writer.write(move |context| {
                commit.create(context, |tree| {
                    Ok(edit_files(context.draft, tree, edits.clone())?)
                })
            });
            write.await?;
        }
        Ok::<_, ApiError>(())
    };
    let written = fill.await;
    publish(state, &repository, written).await?;
    let Some(license) = licenses::find(files.license) else {
        return Ok(repository);
    };
    let stored = repositories
        .set_licenses(repository.key, &[license.name])
        .await;
    remove_on_error(state, repository, stored.map_err(ApiError::from)).await
}

/// Makes a hidden repository visible if its first commit was written, and otherwise erases it.
pub(super) async fn publish(
    state: &AppState,
    repository: &Repository,
    written: Result<(), ApiError>,
) -> Result<(), FieldError> {
    let repositories = &state.forge.repositories;
    let Err(error) = written else {
        return Ok(repositories.finish_initializing(repository).await?);
    };
    repositories.abandon_initializing(repository).await?;
    Err(FieldError::other(error))
}

/// Checks that a `public-only` token could still see a repository with this visibility.
pub(crate) fn authorize_visibility(
    viewer: &Viewer,
    visibility: RepositoryVisibility,
) -> Result<(), FieldError> {
    if visibility.is_private() && privileged_user(viewer).is_none() {
        return Err(FieldError::of(
            Some("visibility"),
            ApiError::forbidden(Reason::PublicOnly),
        ));
    }
    Ok(())
}

/// Checks that the committer may create repositories in the namespace.
pub fn authorize_owner(committer: &Committer, namespace: &Namespace) -> Result<(), FieldError> {
    let access = ApiError::require(authorize_namespace(&committer.viewer, namespace));
    access.map_err(|error| FieldError::of(Some("owner"), error))
}

pub(super) fn initial_commit(
    state: &AppState,
    committer: &Committer,
) -> Result<NewCommit, FieldError> {
    let user = committer.viewer.user();
    let user = user.ok_or_else(|| FieldError::other(ApiError::not_found()))?;
    Ok(NewCommit::on_default_branch(
        signature(user, now(state)),
        "Initial commit",
    ))
}

/// Deletes a new repository whose settings could not be added, so that the request can be repeated.
/// It stays restorable, because someone may already have pushed to it.
#[boxed::future]
pub async fn remove_on_error(
    state: &AppState,
    repository: Repository,
    result: Result<(), ApiError>,
) -> Result<Repository, FieldError> {
    let Err(error) = result else {
        return Ok(repository);
    };
    let window = state.config.undelete_window();
    if let Err(error) = state.forge.repositories.remove(&repository, window).await {
        tracing::warn!(repo.id = %repository.storage, %error, "cannot delete an incomplete repository");
    }
    Err(FieldError::other(error))
}
