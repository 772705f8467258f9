//! Collaborators: users who have a level on one repository.

use platform_db::{Columns, DbError, Statement, sql};
use serde_json::json;

use crate::ObjectChanged;
use crate::accounts::{USER_COLUMNS, read_user};
use crate::audit::Event;
use crate::organizations::{Change, OrganizationError, is_user, page_of_accounts};
use crate::permissions::RepositoryRole;
use crate::permissions::{AccessLevel, Rights, table};
use crate::repositories::service::is_unmoved;
use crate::repositories::{Repositories, Repository};
use crate::{AccountId, Page, RepositoryKey, Slice, User, social};

/// A collaborator of a repository.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Collaborator {
    /// The user.
    pub user: User,
    /// The level on every unit: read, write or admin.
    pub role: RepositoryRole,
}

fn read_collaborator(row: &mut Columns) -> Result<Collaborator, DbError> {
    Ok(Collaborator {
        user: read_user(row)?,
        role: Rights(row.integer()?)
            .role()
            .unwrap_or(RepositoryRole::Read),
    })
}

/// Returns a query for the rights that a user has as a collaborator.
fn select_rights(repository: RepositoryKey, account: AccountId) -> Statement {
    sql!(
        "SELECT rights FROM access WHERE account_id = $1 AND repository_id = $2 AND source_id = $3",
        account,
        repository,
        table::COLLABORATION
    )
}

impl Repositories {
    /// Adds a collaborator, or changes the level.
    #[boxed::future]
    pub async fn put_collaborator(
        &self,
        repository: &Repository,
        user: &User,
        level: AccessLevel,
    ) -> Result<(), OrganizationError> {
        let Some(role) = RepositoryRole::parse(level.as_str()) else {
            let (field, rule) = (
                "permission",
                "a collaborator's permission is read, write or admin",
            );
            return Err(OrganizationError::Invalid { field, rule });
        };
        self.set_collaborator_role(repository, user, role).await
    }

    /// Makes a user a collaborator. Fails if they are one.
    #[boxed::future]
    pub async fn add_collaborator(
        &self,
        repository: &Repository,
        user: &User,
        role: RepositoryRole,
    ) -> Result<(), OrganizationError> {
        let select = select_rights(repository.key, user.id);
        let present = self.db.fetch_optional(select.clone()).await?;
        let exists = OrganizationError::Exists(format!(
            "{} is already a collaborator with the role {}: change the role in the list",
            user.name,
            present.and_then(Rights::role).unwrap_or(role).as_str()
        ));
        let mut change = Change::new();
        change.forbid(select, exists);
        self.write_collaborator(change, repository, user, role)
            .await
    }

    /// Makes a user a collaborator, or changes their role.
    #[boxed::future]
    pub async fn set_collaborator_role(
        &self,
        repository: &Repository,
        user: &User,
        role: RepositoryRole,
    ) -> Result<(), OrganizationError> {
        self.write_collaborator(Change::new(), repository, user, role)
            .await
    }

    async fn write_collaborator(
        &self,
        mut change: Change,
        repository: &Repository,
        user: &User,
        role: RepositoryRole,
    ) -> Result<(), OrganizationError> {
        if user.id == repository.owner.id {
            return Err(OrganizationError::Refused(
                "the owner cannot be a collaborator",
            ));
        }
        let key = repository.key;
        user.check_grantable_in(repository.owner.id)?;
        change.require(is_user(user.id), OrganizationError::NotFound("user"));
        for (one, other) in [
            (user.id, repository.owner.id),
            (repository.owner.id, user.id),
        ] {
            change.forbid(
                social::is_blocked(one, other),
                OrganizationError::Refused(social::BLOCKED),
            );
        }
        change.require(
            is_unmoved(repository),
            OrganizationError::NotFound("repository"),
        );
        let select = select_rights(key, user.id);
        let old = self.db.fetch_optional(select).await?.and_then(Rights::role);
        if old != Some(role) {
            let details = json!({ "account": user.id, "changes": { "permission": { "from": old.map(|it| it.level().as_str()), "to": role.level().as_str() } } });
            ObjectChanged::new("member", old.map_or("added", |_| "edited"), details)
                .of(repository)
                .add_to(&self.db, &mut change.batch)?;
        }
        change
            .batch
            .extend(table::put_collaborator(key, user.id, role));
        let event =
            Event::for_repository("collaborator.set", repository).detail("user", &user.name);
        change
            .commit(&self.db, event.detail("level", role.as_str()))
            .await
    }

    /// Removes a collaborator. No effect if the user is none.
    #[boxed::future]
    pub async fn remove_collaborator(
        &self,
        repository: &Repository,
        user: &User,
    ) -> Result<(), OrganizationError> {
        if self
            .collaborator_level(repository.key, user.id)
            .await?
            .is_none()
        {
            return Ok(());
        }
        let mut change = Change::new();
        change
            .batch
            .extend(table::remove_collaborators(repository.key, Some(user.id)));
        ObjectChanged::new("member", "removed", json!({ "account": user.id }))
            .of(repository)
            .add_to(&self.db, &mut change.batch)?;
        let event = Event::for_repository("collaborator.remove", repository);
        change
            .commit(&self.db, event.detail("user", &user.name))
            .await
    }

    /// Lists a repository's collaborators by name.
    #[boxed::future]
    pub async fn collaborators(
        &self,
        repository: RepositoryKey,
        slice: Slice,
    ) -> Result<Page<Collaborator>, DbError> {
        let from =
            "FROM collaborators c JOIN users u ON u.id = c.account_id WHERE c.repository_id = $1";
        let columns = format!(
            "{USER_COLUMNS}, COALESCE((SELECT a.rights FROM access a WHERE a.account_id = c.account_id \
             AND a.repository_id = c.repository_id AND a.source_id = {}), 0)",
            table::COLLABORATION
        );
        page_of_accounts(
            &self.db,
            &columns,
            sql!(from, repository),
            slice,
            read_collaborator,
        )
        .await
    }

    /// Returns a collaborator's level.
    #[boxed::future]
    pub async fn collaborator_level(
        &self,
        repository: RepositoryKey,
        account: AccountId,
    ) -> Result<Option<AccessLevel>, DbError> {
        let query = "SELECT level FROM collaborators WHERE repository_id = $1 AND account_id = $2";
        self.db
            .fetch_optional(sql!(query, repository, account))
            .await
    }

    /// Lists by name the active users who own a repository or were granted any of `rights` on it.
    #[boxed::future]
    pub async fn granted_users(
        &self,
        repository: &Repository,
        rights: Rights,
        slice: Slice,
    ) -> Result<Page<User>, DbError> {
        let from = "FROM users u WHERE u.is_active = 1 AND (u.id IN (SELECT ALL $1 \
             UNION SELECT a.account_id FROM access a WHERE a.repository_id IN (0, $2) \
             AND a.owner_id = $1 AND (a.rights & $3) <> 0))";
        let from = sql!(from, repository.owner.id, repository.key, rights);
        page_of_accounts(&self.db, USER_COLUMNS, from, slice, read_user).await
    }
}
