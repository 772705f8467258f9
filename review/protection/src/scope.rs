//! The holder of a set of rules.

use domain::accounts::Owner;
use domain::audit::Event;
use domain::{Namespace, Repository};

/// A repository, or an organisation whose rules apply to its repositories.
pub(crate) enum Scope {
    Repository(Box<Repository>),
    Organization(Box<Namespace>),
}

impl Scope {
    pub(crate) fn of(repository: &Repository) -> Self {
        Self::Repository(Box::new(repository.clone()))
    }

    pub(crate) fn owner(&self) -> &Owner {
        match self {
            Self::Repository(repository) => &repository.owner,
            Self::Organization(namespace) => &namespace.owner,
        }
    }

    pub(crate) fn repository(&self) -> Option<&Repository> {
        match self {
            Self::Repository(repository) => Some(repository),
            Self::Organization(_) => None,
        }
    }

    pub(crate) fn is_organization(&self) -> bool {
        matches!(self, Self::Organization(_))
    }

    /// Returns an audit event about the holder.
    pub(crate) fn event(&self, action: &'static str) -> Event {
        match self {
            Self::Repository(repository) => Event::for_repository(action, repository),
            Self::Organization(namespace) => {
                Event::new(action, &namespace.owner.name).owner(namespace.owner.id)
            }
        }
    }
}
