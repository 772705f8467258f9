//! Creating, changing and deleting organisations.

use platform_db::ShortId;
use platform_db::{Statement, sql};
use platform_jobs::Event as _;

use crate::accounts::{CreateUserError, Owner, USER_COLUMNS, Visibility, check_email, read_user};
use crate::audit::{Actor, Event};
use crate::limits::{FULL_NAME, ORGANIZATION_TEXT};
use crate::organizations::error::{check, is_line};
use crate::organizations::team_tree::insert_owners_team;
use crate::organizations::{
    Change, Organization, OrganizationError, Organizations, Role, add_member, is_user,
};
use crate::permissions::{AccessLevel, Grant, Rights, table};
use crate::published::AudienceWidened;
use crate::repositories::is_website;
use crate::{AccountId, Namespace, User};

/// A new organisation.
#[derive(Clone, Copy, Debug, Default)]
pub struct NewOrganization<'a> {
    /// Its name, which no user or organisation may have.
    pub name: &'a str,
    /// The settings that differ from the defaults: public, and members have no rights of their own.
    pub settings: OrganizationEdit<'a>,
}

/// The changes to an organisation; `None` keeps a setting.
#[derive(Clone, Copy, Debug, Default)]
pub struct OrganizationEdit<'a> {
    /// Its display name.
    pub full_name: Option<&'a str>,
    /// Its public contact address.
    pub email: Option<&'a str>,
    /// A short text about it.
    pub description: Option<&'a str>,
    /// The address of its website.
    pub website: Option<&'a str>,
    /// Its location.
    pub location: Option<&'a str>,
    /// Its audience.
    pub visibility: Option<Visibility>,
    /// The level of every member on every repository and package: none, read, write or admin.
    pub base_level: Option<AccessLevel>,
    /// Whether every member may create repositories.
    pub members_create_repositories: Option<bool>,
    /// Whether a repository's administrators may add and remove its teams.
    pub admins_change_teams: Option<bool>,
}

impl OrganizationEdit<'_> {
    pub(super) fn validate(&self) -> Result<(), OrganizationError> {
        let fits = |text: Option<&str>, chars| text.is_none_or(|text| is_line(text.trim(), chars));
        let rule = "a full name is one line of at most 100 characters";
        check(fits(self.full_name, FULL_NAME), "full_name", rule)?;
        let rule = "a description is one line of at most 255 characters";
        check(
            fits(self.description, ORGANIZATION_TEXT),
            "description",
            rule,
        )?;
        let rule = "a location is one line of at most 255 characters";
        check(fits(self.location, ORGANIZATION_TEXT), "location", rule)?;
        let website = self.website.unwrap_or_default().trim();
        let rule = "a website is an http:// or https:// address of at most 1024 bytes";
        check(is_website(website), "website", rule)?;
        let email = self.email.unwrap_or_default().trim();
        let is_address = email.is_empty() || check_email(email).is_ok();
        check(is_address, "email", "the email address is not valid")?;
        let rule = "the base permission is none, read, write or admin";
        check(
            self.base_level != Some(AccessLevel::Owner),
            "base_permission",
            rule,
        )
    }

    /// Returns the statements that store the changes, but for the members' rows of `access`.
    fn statements(&self, id: AccountId) -> [Statement; 2] {
        let base = self.base_level.map(Rights::of);
        [
            sql!(
                "UPDATE users SET full_name = COALESCE($2, full_name), email = COALESCE($3, email), \
                 description = COALESCE($4, description), website = COALESCE($5, website), \
                 location = COALESCE($6, location), visibility = COALESCE($7, visibility) \
                 WHERE id = $1",
                id,
                self.full_name.map(str::trim),
                self.email.map(str::trim),
                self.description.map(str::trim),
                self.website.map(str::trim),
                self.location.map(str::trim),
                self.visibility,
            ),
            sql!(
                "UPDATE organizations SET base_level = COALESCE($2, base_level), \
                 base_rights = COALESCE($3, base_rights), \
                 members_create_repositories = COALESCE($4, members_create_repositories), \
                 admins_change_teams = COALESCE($5, admins_change_teams) WHERE id = $1",
                id,
                self.base_level,
                base.map(|rights| rights | rights.on_packages()),
                self.members_create_repositories,
                self.admins_change_teams,
            ),
        ]
    }

    /// Adds the settings that affect permissions to an audit event.
    fn describe(&self, event: Event) -> Event {
        let flag = |flag: Option<bool>| flag.map(|flag| if flag { "true" } else { "false" });
        let details = [
            ("visibility", self.visibility.map(Visibility::as_str)),
            ("base_permission", self.base_level.map(AccessLevel::as_str)),
            (
                "members_create_repositories",
                flag(self.members_create_repositories),
            ),
            ("admins_change_teams", flag(self.admins_change_teams)),
        ];
        (details.into_iter()).fold(event, |event, (name, value)| match value {
            Some(value) => event.detail(name, value),
            None => event,
        })
    }
}

impl Organizations {
    /// Creates an organisation with one owner, and returns it with that owner's grant.
    #[boxed::future]
    pub async fn create(
        &self,
        owner: &User,
        new: NewOrganization<'_>,
    ) -> Result<Namespace, OrganizationError> {
        let name = new.name.trim();
        new.settings.validate()?;
        let id = AccountId(self.db.new_short_id(ShortId::Account, "users").await?);
        let mut change = Change::new();
        change.require(is_user(owner.id), OrganizationError::NotFound("user"));
        let is_barred = "SELECT id FROM users \
                         WHERE id = $1 AND may_create_organizations = 0 AND is_admin = 0";
        change.forbid(sql!(is_barred, owner.id), OrganizationError::CreationDenied);
        self.accounts.refresh_reservation(name).await?;
        change.claim_name(id, name, OrganizationError::Name)?;
        // No address begins with a slash and lacks an at sign, so nothing finds it by `email_key`.
        let insert = sql!(
            "INSERT INTO users (id, name, name_key, email, email_key, full_name, password, is_admin, \
             is_active, is_organization, created, updated) \
             VALUES ($1, $2, $3, '', $4, '', '', 0, 0, 1, $5, $5)",
            id,
            name,
            name.to_ascii_lowercase(),
            format!("/{id}"),
            self.db.now(),
        );
        let taken = CreateUserError::NameTaken(name.to_owned());
        change.guard(insert, OrganizationError::Name(taken));
        change.batch.push(sql!(
            "INSERT INTO organizations (id, base_level, base_rights, members_create_repositories, \
             admins_change_teams, creator_id) VALUES ($1, 'none', 0, 0, 0, $2)",
            id,
            Actor::current().account.unwrap_or(owner.id),
        ));
        change.batch.extend(new.settings.statements(id));
        let owners = self.db.new_short_id(ShortId::Team, "teams").await?;
        change
            .batch
            .extend(insert_owners_team(crate::TeamId(owners), id));
        change.batch.extend(add_member(id, owner.id, Role::Owner));
        let event = Event::new("organization.create", name).owner(id);
        let event = new.settings.describe(event.detail("owner", &owner.name));
        change.commit(&self.db, event).await?;
        Ok(Namespace {
            owner: self.existing(id).await?.owner,
            grant: Grant::new(owner.id, Rights::ALL),
        })
    }

    /// Changes an organisation's settings.
    #[boxed::future]
    pub async fn edit(
        &self,
        organization: &Owner,
        edit: OrganizationEdit<'_>,
    ) -> Result<Organization, OrganizationError> {
        edit.validate()?;
        let id = organization.id;
        let mut change = Change::in_organization(id);
        change.batch.extend(edit.statements(id));
        if let Some(visibility) = edit.visibility {
            let follow = "UPDATE users SET visibility = $2 WHERE service_of = $1";
            change.batch.push(sql!(follow, id, visibility));
            if organization.visibility == Visibility::Private && visibility != Visibility::Private {
                AudienceWidened::Owner(id).publish(&self.db, &mut change.batch)?;
            }
        }
        if edit.base_level.is_some() || edit.members_create_repositories.is_some() {
            change.batch.extend(table::sync_roles(id, None));
        }
        let event = Event::new("organization.edit", &organization.name).owner(id);
        change.commit(&self.db, edit.describe(event)).await?;
        self.existing(id).await
    }

    /// Deletes an organisation with its teams, and frees its name. Fails while it owns anything.
    #[boxed::future]
    pub async fn delete(&self, organization: &Owner) -> Result<(), OrganizationError> {
        let query =
            format!("SELECT {USER_COLUMNS} FROM users u WHERE u.id = $1 AND u.is_organization = 1");
        let mut row = self.db.query(&query, [organization.id.into()]).await?.pop();
        let row = row
            .as_mut()
            .ok_or(OrganizationError::NotFound("organisation"))?;
        self.accounts.delete(&read_user(row)?, false).await?;
        if let Err(error) = self.delete_orphaned_service_accounts().await {
            tracing::warn!(%error, "cannot delete service accounts; a job will retry");
        }
        Ok(())
    }

    async fn existing(&self, id: AccountId) -> Result<Organization, OrganizationError> {
        let found = self.get(id).await?;
        found.ok_or(OrganizationError::NotFound("organisation"))
    }
}

impl Change {
    /// Starts a change that fails unless the organisation exists.
    pub(super) fn in_organization(id: AccountId) -> Self {
        let mut change = Self::new();
        let exists = sql!("SELECT id FROM organizations WHERE id = $1", id);
        change.require(exists, OrganizationError::NotFound("organisation"));
        change
    }
}
