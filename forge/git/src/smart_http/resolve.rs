use domain::permissions::{Reason, authorize_namespace};
use domain::repositories::{
    ContentError, CreateRepositoryError, NewRepository, RepositoryName, RepositoryVisibility,
};
use domain::{Access, Action, Namespace, Repository, Unit, Viewer, authorize};
use git_id::HashKind;
use git_serve::Service;
use http::StatusCode;

use crate::GitState;
use crate::smart_http::GitError;

/// The repository that an authorized git request operates on.
#[derive(Clone, Debug)]
pub(crate) enum Target {
    /// An existing repository.
    Existing(Box<Repository>),
    /// An existing repository in which the viewer may only move delegated branches and upload LFS objects.
    Delegated(Box<Repository>),
    /// A repository that the viewer's push would create.
    New {
        /// Its future owner.
        owner: Box<Namespace>,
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
            Self::Existing(repository) | Self::Delegated(repository) => Ok(repository),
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
            Self::Existing(repository) | Self::Delegated(repository) => Ok(repository.clone()),
            Self::New { owner, name } => {
                let new = new_repository(state, name, HashKind::default());
                let preview = state.forge.repositories.preview((**owner).clone(), new);
                Ok(Box::new(preview.await?))
            }
        }
    }

    /// Returns the address at which a pull request is opened, without the branch's name at its end.
    pub(crate) fn pull_request_url(&self, base: &str) -> Option<String> {
        match self {
            Self::Existing(repository)
                if repository.git_unit() == Unit::Code && repository.has_unit(Unit::Pulls) =>
            {
                Some(format!("{base}/{}/pulls/new?head=", repository.full_name()))
            }
            _ => None,
        }
    }

    /// Returns a hint if the request used a former name of the repository.
    pub(crate) fn rename_notice(&self, owner: &str, name: &str) -> Option<String> {
        match self {
            Self::Existing(repository) | Self::Delegated(repository) => {
                repository.rename_notice(owner, name)
            }
            Self::New { .. } => None,
        }
    }

    /// Refuses LFS in a wiki, which would share the objects and locks of the code.
    pub(crate) fn require_lfs(&self) -> Result<(), GitError> {
        match self {
            Self::Existing(repository) if repository.is_wiki() => Err(GitError::new(
                StatusCode::NOT_FOUND,
                "a wiki does not support Git LFS",
            )),
            _ => Ok(()),
        }
    }

    /// Returns `owner/name`.
    pub(crate) fn full_name(&self) -> String {
        match self {
            Self::Existing(repository) | Self::Delegated(repository) => repository.full_name(),
            Self::New { owner, name } => format!("{}/{name}", owner.owner.name),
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
pub(crate) async fn resolve(
    state: &GitState,
    viewer: &Viewer,
    service: Service,
    (owner, name): (&str, &str),
    repository: Option<Repository>,
) -> Result<Target, GitError> {
    if state.must_sign_in(viewer) {
        return Err(GitError::sign_in());
    }
    // A push begins with GET, and a fetch continues with POST.
    let is_push = service == Service::ReceivePack;
    domain::read_only::set_enforced(is_push);
    let target = Box::pin(authorize_target(
        state,
        viewer,
        service,
        (owner, name),
        repository,
    ))
    .await?;
    let owner = match &target {
        Target::Existing(repository) | Target::Delegated(repository) => {
            state.git.cache.require_resident(repository).await?;
            repository.owner.id
        }
        Target::New { owner, .. } => {
            state.require_resident(&owner.owner.name).await?;
            owner.owner.id
        }
    };
    if is_push {
        state.forge.db.check_writable(owner.0).await?;
    }
    Ok(target)
}

async fn authorize_target(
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
        (Access::Granted, Some(repository)) => {
            if repository.is_wiki() {
                prepare_wiki(state, viewer, &repository).await?;
            }
            Ok(Target::Existing(Box::new(repository)))
        }
        (Access::SignIn, _) => Err(GitError::sign_in()),
        (Access::Forbidden(reason @ Reason::NotPermitted), Some(repository))
            if service == Service::ReceivePack =>
        {
            match state.git.has_delegated_branch(viewer, &repository).await? {
                true => Ok(Target::Delegated(Box::new(repository))),
                false => Err(GitError::forbidden(reason)),
            }
        }
        (Access::Forbidden(reason), _) => Err(GitError::forbidden(reason)),
        _ if viewer.user().is_none() => Err(GitError::sign_in()),
        (Access::Hidden | Access::Granted, found) => {
            // A former address of a repository that the viewer cannot see counts as free.
            let is_free = found.is_none_or(|found| !found.is_at(owner, name));
            if is_free && service == Service::ReceivePack && state.config.push_to_create {
                return authorize_create(state, viewer, owner, name).await;
            }
            Err(GitError::not_found())
        }
    }
}

/// Creates a wiki for a viewer who may write to it. For other viewers it must exist.
async fn prepare_wiki(
    state: &GitState,
    viewer: &Viewer,
    wiki: &Repository,
) -> Result<(), GitError> {
    let repositories = &state.forge.repositories;
    if wiki.allows(viewer, Action::Write, Unit::Wiki) {
        return Ok(repositories.ensure_wiki(wiki).await?);
    }
    match repositories.record(wiki).await {
        // With credentials, the client may turn out to be a writer.
        Err(ContentError::Gone) if *viewer == Viewer::Anonymous => Err(GitError::sign_in()),
        Err(ContentError::Gone) => Err(GitError::not_found()),
        result => Ok(result.map(drop)?),
    }
}

/// Checks as much as possible about a push-to-create before any data is received. It works in the
/// viewer's own namespace and in organisations.
async fn authorize_create(
    state: &GitState,
    viewer: &Viewer,
    owner: &str,
    name: &str,
) -> Result<Target, GitError> {
    let namespace = match viewer.user() {
        Some(user) if user.name.eq_ignore_ascii_case(owner) => Some(user.into()),
        _ => (state.forge.organizations.namespace(viewer, owner).await?)
            .filter(|namespace| namespace.owner.is_organization),
    };
    let namespace = namespace.ok_or_else(GitError::not_found)?;
    match authorize_namespace(viewer, &namespace) {
        Access::Granted => {}
        // Any other response would reveal that no hidden repository has this name.
        Access::Hidden | Access::Forbidden(Reason::NotPermitted) => {
            return Err(GitError::not_found());
        }
        Access::Forbidden(reason) => return Err(GitError::forbidden(reason)),
        Access::SignIn => return Err(GitError::sign_in()),
    }
    let is_public_only = viewer.signed_in().is_some_and(|it| it.scopes.public_only());
    if is_public_only && state.config.push_to_create_private {
        return Err(GitError::forbidden(Reason::PublicOnly));
    }
    RepositoryName::new(name).map_err(CreateRepositoryError::from)?;
    Ok(Target::New {
        owner: Box::new(namespace),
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
        visibility: RepositoryVisibility::private_if(state.config.push_to_create_private),
        hash,
        ..NewRepository::default()
    }
}

/// Creates the repository for a push. If a concurrent push created it first, returns that one.
pub(super) async fn create(
    state: &GitState,
    viewer: &Viewer,
    namespace: &Namespace,
    name: &str,
    hash: HashKind,
) -> Result<Repository, GitError> {
    let new = new_repository(state, name, hash);
    match state
        .forge
        .repositories
        .create(namespace.clone(), new)
        .await
    {
        Ok(repository) => Ok(repository),
        Err(CreateRepositoryError::NameTaken(_)) => {
            let path = (namespace.owner.name.as_str(), name);
            let found = state
                .forge
                .repositories
                .find_as(viewer, path.0, path.1)
                .await?;
            match resolve(state, viewer, Service::ReceivePack, path, found).await? {
                Target::Existing(repository) => Ok(*repository),
                Target::Delegated(_) | Target::New { .. } => Err(GitError::not_found()),
            }
        }
        Err(error) => Err(error.into()),
    }
}
