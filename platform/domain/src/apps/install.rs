//! Installing, suspending and removing an app.

use std::collections::BTreeSet;

use platform_db::{ShortId, SqlBuilder, Statement, sql};
use platform_jobs::Event as _;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use super::{App, Apps, Installation, InstallationFilter, Result, invalid};
use crate::accounts::NO_REPLY_SUFFIX;
use crate::accounts::Owner;
use crate::audit::{Actor, Event};
use crate::limits::INSTALLED_REPOSITORIES;
use crate::organizations::{Change, OrganizationError};
use crate::permissions::Rights;
use crate::permissions::table::INSTALLATION;
use crate::{AccountId, RepositoryKey, Slice};

const IDS_PER_STATEMENT: usize = 500;
const INSERT_ACCOUNT: &str = "INSERT INTO users (id, name, name_key, email, email_key, full_name, password, is_admin, \
     is_active, is_restricted, max_repositories, may_create_organizations, visibility, service_of, created, updated) \
     SELECT $1, $2, $2, $3, $4, '', '', 0, 0, 1, 0, 0, o.visibility, o.id, $5, $5 \
     FROM users o WHERE o.id = $6 AND o.is_deleted = 0";
const CHANGED: OrganizationError =
    OrganizationError::Refused("the installation has just changed; try again");

/// The event of an installation's change.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InstallationChanged {
    /// The installation after the change.
    pub installation: Installation,
    /// GitHub's name of the change.
    pub action: String,
    /// The repositories that it gained or lost.
    pub repositories: Vec<RepositoryKey>,
    /// The account that made the change.
    pub actor: Option<AccountId>,
}

impl platform_jobs::Event for InstallationChanged {
    const NAME: &'static str = "app.installation_changed";
}

impl Installation {
    pub(super) fn event(&self, action: &'static str) -> Event {
        Event::new(action, &self.slug).owner(self.owner_id)
    }
}

/// Returns the statements that disable the accounts which a query with the parameter `id` selects.
pub(super) fn end_access(accounts: &str, id: i64) -> [Statement; 3] {
    [
        "DELETE FROM tokens WHERE user_id",
        "DELETE FROM access WHERE account_id",
        "UPDATE users SET is_active = 0 WHERE id",
    ]
    .map(|start| sql!(format!("{start} IN ({accounts})"), id))
}

/// Returns the statements that replace an installation's rights.
fn grant(installation: &Installation, repositories: &BTreeSet<RepositoryKey>) -> Vec<Statement> {
    const INSERT: &str =
        "INSERT INTO access (account_id, owner_id, repository_id, source_id, rights)";
    let (id, owner, rights) = (
        installation.id,
        installation.owner_id,
        installation.accepted.rights(),
    );
    let on_owner =
        Rights::MEMBER | (rights | rights.on_packages()).only_if(installation.all_repositories);
    let mut statements = vec![
        sql!("DELETE FROM access WHERE account_id = $1", id),
        sql!(
            format!("{INSERT} VALUES ($1, $2, 0, {INSTALLATION}, $3)"),
            id,
            owner,
            on_owner
        ),
    ];
    for keys in Vec::from_iter(
        repositories
            .iter()
            .filter(|_| !installation.all_repositories),
    )
    .chunks(IDS_PER_STATEMENT)
    {
        let select = format!(
            "{INSERT} SELECT $1, owner_id, id, {INSTALLATION}, $3 FROM repositories WHERE owner_id + 0 = $2"
        );
        statements.push(
            SqlBuilder::new(sql!(select, id, owner, rights))
                .push_in("AND id", keys)
                .build(),
        );
    }
    statements
}

impl Apps<'_> {
    /// Finds an owner's repositories by their names, all of which must exist.
    #[boxed::future]
    pub async fn find_repositories(
        &self,
        owner: AccountId,
        names: &[String],
    ) -> Result<BTreeSet<RepositoryKey>> {
        let unknown = invalid(
            "repositories",
            "name up to 5,000 of the account's own repositories, without the owner",
        );
        if names.len() > INSTALLED_REPOSITORIES || names.iter().any(|it| it.contains('\0')) {
            return Err(unknown);
        }
        let (names, mut keys) = (
            BTreeSet::from_iter(names.iter().map(|it| it.to_ascii_lowercase())),
            BTreeSet::new(),
        );
        for names in Vec::from_iter(&names).chunks(IDS_PER_STATEMENT) {
            let select = sql!(
                "SELECT id FROM repositories WHERE owner_id = $1 AND state || '' = 'active'",
                owner
            );
            keys.extend(
                self.db
                    .fetch_all::<RepositoryKey>(
                        SqlBuilder::new(select)
                            .push_in("AND name_key", names)
                            .build(),
                    )
                    .await?,
            );
        }
        (keys.len() == names.len()).then_some(keys).ok_or(unknown)
    }

    /// Installs an app on the named repositories or on all, or changes that choice. It accepts the app's permissions.
    #[boxed::future]
    pub async fn install(
        &self,
        app: &App,
        owner: &Owner,
        names: Option<&[String]>,
    ) -> Result<Installation> {
        let old = self
            .installation(InstallationFilter::between(app, owner.id))
            .await?;
        let mut change = app.change();
        let (mut new, before) = match &old {
            Some(old) => (old.clone(), self.keys_of(old).await?),
            None if app.is_public || app.owner_id == owner.id => (
                self.plan_account(app, owner, &mut change).await?,
                BTreeSet::new(),
            ),
            None => return Err(OrganizationError::NotFound("app")),
        };
        (new.accepted, new.all_repositories) = (app.permissions.clone(), names.is_none());
        let after = match names {
            Some(names) => self.find_repositories(owner.id, names).await?,
            None => self.keys_of(&new).await?,
        };
        self.store(&mut change, &mut new, false);
        change.batch.extend(grant(&new, &after));
        let (added, removed) = (
            Vec::from_iter(&after - &before),
            Vec::from_iter(&before - &after),
        );
        for (action, applies, keys) in [
            ("created", old.is_none(), &added[..]),
            ("added", old.is_some() && !added.is_empty(), &added),
            ("removed", !removed.is_empty(), &removed),
            (
                "new_permissions_accepted",
                old.is_some_and(|it| it.accepted != new.accepted),
                &[],
            ),
        ] {
            if applies {
                self.announce(&mut change, &new, action, keys)?;
            }
        }
        let chosen = names.map_or("all".to_owned(), |it| it.len().to_string());
        change
            .commit(
                self.db,
                new.event("app.install")
                    .detail("permissions", new.accepted.text())
                    .detail("repositories", chosen),
            )
            .await?;
        Ok(new)
    }

    async fn keys_of(&self, installation: &Installation) -> Result<BTreeSet<RepositoryKey>> {
        let all = Slice {
            limit: INSTALLED_REPOSITORIES as u32,
            offset: 0,
        };
        Ok(self
            .repositories(installation, None, all)
            .await?
            .items
            .into_iter()
            .map(|it| it.0)
            .collect())
    }

    /// Creates the account of an installation, or enables that of a removed one.
    async fn plan_account(
        &self,
        app: &App,
        owner: &Owner,
        change: &mut Change,
    ) -> Result<Installation> {
        let earlier = "SELECT i.id, u.name, i.updated FROM app_installations i JOIN users u ON u.id = i.id \
             WHERE i.app_id = $1 AND i.owner_id = $2 AND u.is_deleted = 0";
        let now = self.db.now();
        let (id, login, updated) = match self
            .db
            .fetch_optional(sql!(earlier, app.id, owner.id))
            .await?
        {
            Some(earlier) => earlier,
            None => {
                let (id, mut login) = (
                    AccountId(self.db.new_short_id(ShortId::Account, "users").await?),
                    format!("{}[bot]", app.slug),
                );
                if self
                    .db
                    .fetch_optional::<i64>(sql!("SELECT id FROM users WHERE name_key = $1", login))
                    .await?
                    .is_some()
                {
                    login = format!("{}.{id}[bot]", app.slug);
                }
                change.require(
                    sql!(
                        INSERT_ACCOUNT,
                        id,
                        login,
                        format!("{login}{NO_REPLY_SUFFIX}"),
                        format!("/{id}"),
                        now,
                        owner.id
                    ),
                    CHANGED,
                );
                let row = "INSERT INTO app_installations (id, app_id, owner_id, permissions, all_repositories, is_removed, \
                     created, updated) VALUES ($1, $2, $3, '', 0, 1, $4, $4)";
                change.guard(sql!(row, id, app.id, owner.id, now), CHANGED);
                (id, login, now)
            }
        };
        change
            .batch
            .push(sql!("UPDATE users SET is_active = 1 WHERE id = $1", id));
        Ok(Installation {
            id,
            login,
            app_id: app.id,
            slug: app.slug.clone(),
            owner_id: owner.id,
            accepted: app.permissions.clone(),
            requested: app.permissions.clone(),
            all_repositories: false,
            suspended: None,
            created: now,
            updated,
        })
    }

    fn store(&self, change: &mut Change, row: &mut Installation, is_removed: bool) {
        let previous = row.updated;
        row.updated = self.db.now().max(Timestamp(previous.millis() + 1));
        let update = "UPDATE app_installations SET permissions = $3, all_repositories = $4, is_removed = $5, \
             suspended = $6, created = $7, updated = $8 WHERE id = $1 AND updated = $2";
        change.require(
            sql!(
                update,
                row.id,
                previous,
                row.accepted.text(),
                row.all_repositories,
                is_removed,
                row.suspended,
                row.created,
                row.updated
            ),
            CHANGED,
        );
    }

    fn announce(
        &self,
        change: &mut Change,
        installation: &Installation,
        action: &str,
        repositories: &[RepositoryKey],
    ) -> Result {
        let event = InstallationChanged {
            installation: installation.clone(),
            action: action.to_owned(),
            repositories: repositories
                .iter()
                .take(IDS_PER_STATEMENT)
                .copied()
                .collect(),
            actor: Actor::current().account,
        };
        event.publish(self.db, &mut change.batch)?;
        Ok(())
    }

    /// Ends an installation with its tokens. Its account stays as the author of what it wrote.
    #[boxed::future]
    pub async fn uninstall(&self, mut installation: Installation) -> Result {
        let mut change = Change::new();
        self.store(&mut change, &mut installation, true);
        change.batch.extend(end_access("$1", installation.id.0));
        self.announce(&mut change, &installation, "deleted", &[])?;
        change
            .commit(self.db, installation.event("app.uninstall"))
            .await
    }

    /// Stops or resumes an installation's tokens and events.
    #[boxed::future]
    pub async fn suspend(&self, mut installation: Installation, is_suspended: bool) -> Result {
        if installation.suspended.is_some() == is_suspended {
            return Ok(());
        }
        let mut change = Change::new();
        installation.suspended = is_suspended.then(|| self.db.now());
        self.store(&mut change, &mut installation, false);
        change.batch.push(sql!(
            "DELETE FROM tokens WHERE user_id = $1",
            installation.id
        ));
        self.announce(
            &mut change,
            &installation,
            if is_suspended { "suspend" } else { "unsuspend" },
            &[],
        )?;
        change
            .commit(
                self.db,
                installation
                    .event("app.suspend")
                    .detail("suspended", is_suspended),
            )
            .await
    }
}
