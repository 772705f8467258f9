use domain::permissions::authorize_namespace;
use domain::repositories::{CreateRepositoryError, NewRepository};
use domain::{Access, Action, Repository, User, Viewer, authorize};
use git_id::HashKind;
use git_serve::Service;

use crate::GitState;
use crate::smart_http::GitError;

/// The repository that an authorized git request operates on.
#[derive(Clone, Debug)]
pub(crate) enum Target {
    /// An existing repository.
    Existing(Box<Repository>),
    /// A repository that the viewer's push would create.
    New {
        /// Its future owner.
        owner: Box<User>,
        /// Its name.
        name: String,
    },
}

impl Target {
    /// Returns the repository, creating it first if it is new.
    pub(crate) async fn made(
        self,
        state: &GitState,
        viewer: &Viewer,
    ) -> Result<Box<Repository>, GitError> {
        match self {
            Self::Existing(repository) => Ok(repository),
            Self::New { owner, name } => {
                let hash = HashKind::default();
                let created = create(state, viewer, &owner, &name, hash).await?;
                Ok(Box::new(created))
            }
        }
    }

    /// Returns the repository, or for a new one an unsaved stand-in, which has no locks or objects.
    pub(crate) async fn preview(&self, state: &GitState) -> Result<Box<Repository>, GitError> {
        match self {
            Self::Existing(repository) => Ok(repository.clone()),
            Self::New { owner, name } => {
                let new = new_repository(state, name, HashKind::default());
                let preview = state.forge.repositories.preview((&**owner).into(), new);
                Ok(Box::new(preview.await?))
            }
        }
    }

    /// Returns a hint if the request used a former name of the repository.
    pub(crate) fn rename_notice(&self, requested: &str) -> Option<String> {
        match self {
            Self::Existing(repository) => repository.rename_notice(requested),
            Self::New { .. } => None,
        }
    }

    /// Returns `owner/name`.
    pub(crate) fn full_name(&self) -> String {
        match self {
            Self::Existing(repository) => repository.full_name(),
            Self::New { owner, name } => format!("{}/{name}", owner.name),
        }
    }
}

/// Returns the permission that a service needs.
pub(super) fn action(service: Service) -> Action {
    match service {
        Service::UploadPack => Action::Read,
        Service::ReceivePack => Action::Write,
    }
}

/// Authorizes the viewer to use the service on the repository at a path, with or without `.git`.
pub(crate) fn resolve(
    state: &GitState,
    viewer: &Viewer,
    service: Service,
    (owner, name): (&str, &str),
    repository: Option<Repository>,
) -> Result<Target, GitError> {
    let name = name.strip_suffix(".git").unwrap_or(name);
    match (
        authorize(viewer, action(service), repository.as_ref()),
        repository,
    ) {
        (Access::Granted, Some(repository)) => Ok(Target::Existing(Box::new(repository))),
        (Access::SignIn, _) => Err(GitError::sign_in()),
        (Access::Forbidden(reason), _) => Err(GitError::forbidden(reason)),
        (Access::Hidden | Access::Granted, found) => {
            let Some(user) = viewer.user() else {
                return Err(GitError::sign_in());
            };
            let is_push = service == Service::ReceivePack && state.config.push_to_create;
            if is_push && found.is_none() && user.name.eq_ignore_ascii_case(owner) {
                return authorize_create(viewer, user, name);
            }
            Err(GitError::not_found())
        }
    }
}

/// Checks as much as possible about a push-to-create before any data is received.
fn authorize_create(viewer: &Viewer, user: &User, name: &str) -> Result<Target, GitError> {
    match authorize_namespace(viewer, user.id) {
        Access::Granted => {}
        Access::Forbidden(reason) => return Err(GitError::forbidden(reason)),
        Access::SignIn => return Err(GitError::sign_in()),
        Access::Hidden => return Err(GitError::not_found()),
    }
    domain::repositories::RepositoryName::new(name).map_err(CreateRepositoryError::from)?;
    Ok(Target::New {
        owner: Box::new(user.clone()),
        name: name.to_owned(),
    })
}

/// Returns the settings of a repository that a push creates.
pub(super) fn new_repository<'a>(
    state: &GitState,
    name: &'a str,
    hash: HashKind,
) -> NewRepository<'a> {
    NewRepository {
        name,
        description: "",
        is_private: state.config.push_to_create_private,
        default_branch: None,
        hash,
    }
}

/// Creates the repository for a push. If a concurrent push created it first, returns that one.
pub(super) async fn create(
    state: &GitState,
    viewer: &Viewer,
    owner: &User,
    name: &str,
    hash: HashKind,
) -> Result<Repository, GitError> {
    let new = new_repository(state, name, hash);
    match state.forge.repositories.create(owner.into(), new).await {
        Ok(repository) => Ok(repository),
        Err(CreateRepositoryError::NameTaken(_)) => {
            let path = (owner.name.as_str(), name);
            let found = state.forge.repositories.find(path.0, path.1).await?;
            match resolve(state, viewer, Service::ReceivePack, path, found)? {
                Target::Existing(repository) => Ok(*repository),
                Target::New { .. } => Err(GitError::not_found()),
            }
        }
        Err(error) => Err(error.into()),
    }
}
