//! The holder of the rules that are being edited.

use domain::accounts::Owner;
use domain::audit::Event;
use domain::{Namespace, Repository};

use crate::RulesetSource;

/// A repository, an organisation or the site.
pub(crate) enum Scope {
    Repository(Box<Repository>),
    Organization(Box<Namespace>),
    Site,
}

impl Scope {
    pub(crate) fn of(repository: &Repository) -> Self {
        Self::Repository(Box::new(repository.clone()))
    }

    pub(crate) fn source(&self) -> RulesetSource {
        match self {
            Self::Repository(repository) => RulesetSource::Repository(repository.key),
            Self::Organization(namespace) => RulesetSource::Organization(namespace.owner.id),
            Self::Site => RulesetSource::Site,
        }
    }

    /// Returns the organisation or the repository's owner; `None` for the site.
    pub(crate) fn owner(&self) -> Option<&Owner> {
        match self {
            Self::Repository(repository) => Some(&repository.owner),
            Self::Organization(namespace) => Some(&namespace.owner),
            Self::Site => None,
        }
    }

    pub(crate) fn repository(&self) -> Option<&Repository> {
        match self {
            Self::Repository(repository) => Some(repository),
            Self::Organization(_) | Self::Site => None,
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
            Self::Site => Event::new(action, "site"),
        }
    }
}
