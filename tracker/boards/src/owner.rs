//! The owner of boards, and a viewer's permission on them.

use std::sync::Arc;

use domain::permissions::{
    AccessLevel, Audience, Reason, Rights, authorize_organization_part, authorize_unit,
    privileged_user,
};
use domain::tokens::{Level, TokenPermission};
use domain::{Access, Action, Namespace, Repository, Unit, Viewer};
use platform_db::{Counter, Statement, sql};
use tracker_core::{Tracker, TrackerError};

use crate::Result;

/// A repository or an organisation.
#[derive(Clone, Debug)]
pub(crate) enum BoardOwner {
    Repository(Arc<Repository>),
    /// With the viewer's level on its boards.
    Organization(Arc<Namespace>, AccessLevel),
}

/// The boards of one owner as one viewer may use them. Its methods are the use cases.
#[derive(Clone, Debug)]
pub(crate) struct Scope {
    pub(crate) tracker: Tracker,
    pub(crate) viewer: Viewer,
    pub(crate) owner: BoardOwner,
}

impl Scope {
    /// The repository must have been loaded for the viewer.
    pub(crate) fn of_repository(
        tracker: &Tracker,
        viewer: &Viewer,
        repository: Repository,
    ) -> Self {
        Self {
            tracker: tracker.clone(),
            viewer: viewer.clone(),
            owner: BoardOwner::Repository(Arc::new(repository)),
        }
    }

    /// The level is the highest that the viewer's role or any of the viewer's teams has on the
    /// `projects` unit. Collaborations do not count.
    pub(crate) async fn of_organization(
        tracker: &Tracker,
        viewer: &Viewer,
        namespace: Namespace,
    ) -> Result<Self> {
        let mut rights = Rights::NONE;
        if let Some(user) = privileged_user(viewer).filter(|user| user.job.is_none())
            && !namespace.grant.is_withheld()
            && !user.is_refused_by(namespace.owner.id)
        {
            let select = format!(
                "SELECT DISTINCT {} FROM team_members m \
                 JOIN team_ancestors c ON c.team_id = m.team_id JOIN teams t ON t.id = c.ancestor_id \
                 WHERE m.account_id = $1 AND t.organization_id + 0 = $2",
                domain::organizations::team_rights("t")
            );
            let query = sql!(select, user.id, namespace.owner.id);
            let granted: Vec<Rights> = tracker.db.fetch_all(query).await?;
            rights = namespace.rights_of(user) | Rights::from_iter(granted);
        }
        Ok(Self {
            tracker: tracker.clone(),
            viewer: viewer.clone(),
            owner: BoardOwner::Organization(Arc::new(namespace), rights.level_on(Unit::Projects)),
        })
    }

    /// Returns the scopes whose boards can hold a repository's issues, as far as the viewer reads them.
    pub(crate) async fn around(
        tracker: &Tracker,
        viewer: &Viewer,
        repository: &Repository,
    ) -> Result<Vec<Self>> {
        let mut scopes = vec![Self::of_repository(tracker, viewer, repository.clone())];
        let organizations = &tracker.state.forge.organizations;
        if repository.owner.is_organization {
            let found = organizations.namespace_by_id(viewer, repository.owner.id);
            if let Some(namespace) = found.await? {
                scopes.push(Self::of_organization(tracker, viewer, namespace).await?);
            }
        }
        scopes.retain(|scope| scope.require(Action::Read).is_ok());
        Ok(scopes)
    }

    /// Checks that the viewer may list the boards, or with [`Action::Write`] change them.
    pub(crate) fn require(&self, action: Action) -> Result<()> {
        let viewer = &self.viewer;
        let access = match &self.owner {
            BoardOwner::Repository(repository) => {
                authorize_unit(viewer, action, Some(Unit::Projects), Some(repository))
            }
            BoardOwner::Organization(namespace, level) => {
                let needed = action.scope_level();
                let permission = Some(TokenPermission::OrganizationProjects);
                match authorize_organization_part(
                    viewer,
                    Audience::Anyone,
                    needed,
                    permission,
                    namespace,
                ) {
                    Access::Granted if namespace.grant.is_withheld() => {
                        Access::Forbidden(Reason::TwoFactor)
                    }
                    Access::Granted if needed == Level::Write && *level < AccessLevel::Write => {
                        Access::Forbidden(Reason::NotPermitted)
                    }
                    access => access,
                }
            }
        };
        match access {
            Access::Granted => Ok(()),
            Access::Hidden => Err(TrackerError::NotFound),
            Access::SignIn => Err(TrackerError::SignIn),
            Access::Forbidden(reason) => Err(TrackerError::Forbidden(reason)),
        }
    }

    pub(crate) fn is_writer(&self) -> bool {
        self.require(Action::Write).is_ok()
    }

    pub(crate) fn is_organization(&self) -> bool {
        matches!(self.owner, BoardOwner::Organization(..))
    }

    pub(crate) fn owner_id(&self) -> i64 {
        match &self.owner {
            BoardOwner::Repository(repository) => repository.key.0,
            BoardOwner::Organization(namespace, _) => namespace.owner.id.0,
        }
    }

    /// Returns the condition that the viewer may read the board `b`.
    pub(crate) fn readable_boards(&self) -> Statement {
        let mut condition = boards_of(self.owner_id(), self.is_organization());
        if matches!(self.owner, BoardOwner::Organization(_, AccessLevel::None)) {
            condition.sql.push_str(" AND b.is_public = 1");
        }
        condition
    }

    /// Returns whether the boards can hold a repository's issues.
    pub(crate) fn covers(&self, repository: &Repository) -> bool {
        match &self.owner {
            BoardOwner::Repository(own) => own.key == repository.key,
            BoardOwner::Organization(namespace, _) => namespace.owner.id == repository.owner.id,
        }
    }

    /// Returns `owner/repository`, or the organisation's name.
    pub(crate) fn name(&self) -> String {
        match &self.owner {
            BoardOwner::Repository(repository) => repository.full_name(),
            BoardOwner::Organization(namespace, _) => namespace.owner.name.clone(),
        }
    }

    /// Returns the path of the page that lists the boards.
    pub(crate) fn path(&self) -> String {
        match self.is_organization() {
            true => format!("/{}/-/projects", self.name()),
            false => format!("/{}/projects", self.name()),
        }
    }
}

/// Returns the condition that the board `b` belongs to an owner.
pub(crate) fn boards_of(owner: i64, is_organization: bool) -> Statement {
    let condition = "b.owner_id = $1 AND b.is_organization = $2 AND b.is_deleted + 0 = 0";
    sql!(condition, owner, is_organization)
}

/// Returns the counter that numbers an owner's boards.
pub(crate) fn numbers(owner: i64, is_organization: bool) -> Counter {
    let name = match is_organization {
        true => "organization_board",
        false => "repository_board",
    };
    Counter { name, scope: owner }
}
