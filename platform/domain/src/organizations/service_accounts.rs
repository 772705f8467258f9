//! Service accounts: accounts for programs that belong to an organisation.
//!
//! A service account is a restricted user without a password, and always a member of its organisation,
//! so teams, collaborators and every permission check work on it as on a person. It owns nothing, and
//! its only credentials are the expiring tokens that an owner issues.

use platform_db::ShortId;
use platform_db::{Columns, DbError, Guard, Statement, sql};
use storage_node_api::Timestamp;

use crate::accounts::{CreateUserError, NO_REPLY_SUFFIX, Owner, USER_COLUMNS, is_plain, read_user};
use crate::audit::Event;
use crate::limits::{SERVICE_ACCOUNT_BATCH, SERVICE_ACCOUNTS};
use crate::organizations::{
    Change, OrganizationEdit, OrganizationError, Organizations, Role, add_member, page_of_accounts,
};
use crate::{AccountId, Page, Slice, User};

const FROM: &str =
    "FROM users u WHERE u.service_of = $1 AND u.is_deleted = 0 AND u.name_key NOT LIKE '%[bot]'";
const NOT_FOUND: OrganizationError = OrganizationError::NotFound("service account");

/// A service account with a summary of its tokens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceAccount {
    /// The account.
    pub user: User,
    /// Its organisation.
    pub organization: AccountId,
    /// The earliest expiry among its tokens, which may have passed.
    pub first_expiry: Option<Timestamp>,
    /// When one of its present tokens was last used, some minutes late.
    pub last_used: Option<Timestamp>,
}

impl ServiceAccount {
    /// Returns an event in the organisation's audit log.
    pub(crate) fn event(&self, action: &'static str) -> Event {
        Event::new(action, &self.user.name).owner(self.organization)
    }

    /// Returns a query that has a row while both the account and its organisation exist.
    pub(crate) fn exists(&self) -> Statement {
        let query = "SELECT u.id FROM users u JOIN organizations o ON o.id = u.service_of \
             WHERE u.id = $1 AND u.is_deleted = 0";
        sql!(query, self.user.id)
    }

    fn columns() -> String {
        format!(
            "{USER_COLUMNS}, u.service_of, \
             (SELECT min(t.expires) FROM tokens t WHERE t.user_id = u.id), \
             (SELECT max(t.last_used) FROM tokens t WHERE t.user_id = u.id)"
        )
    }

    fn read(row: &mut Columns) -> Result<Self, DbError> {
        Ok(Self {
            user: read_user(row)?,
            organization: AccountId(row.integer()?),
            first_expiry: row.optional_time()?,
            last_used: row.optional_time()?,
        })
    }
}

/// The changes to a service account; `None` keeps a setting.
#[derive(Clone, Copy, Debug, Default)]
pub struct ServiceAccountEdit<'a> {
    /// Its display name.
    pub full_name: Option<&'a str>,
    /// Its purpose.
    pub description: Option<&'a str>,
    /// False makes the server refuse its tokens.
    pub is_active: Option<bool>,
}

impl ServiceAccountEdit<'_> {
    /// Validates the changes, and returns the statement that stores them.
    fn statement(self, account: AccountId) -> Result<Statement, OrganizationError> {
        let texts = OrganizationEdit {
            full_name: self.full_name,
            description: self.description,
            ..OrganizationEdit::default()
        };
        texts.validate()?;
        Ok(sql!(
            "UPDATE users SET full_name = COALESCE($2, full_name), \
             description = COALESCE($3, description), is_active = COALESCE($4, is_active), \
             updated = updated + 1 WHERE id = $1",
            account,
            self.full_name.map(str::trim),
            self.description.map(str::trim),
            self.is_active,
        ))
    }
}

impl User {
    /// Refuses to give a service account rights outside its organisation.
    pub fn check_grantable_in(&self, owner: AccountId) -> Result<(), OrganizationError> {
        if self.is_bot() && self.service_of.is_some() {
            return Err(OrganizationError::Refused(
                "an app has only the rights of its installation",
            ));
        }
        match self.service_of.is_none_or(|own| own == owner) {
            true => Ok(()),
            false => Err(OrganizationError::Refused(
                "a service account can have rights only in its own organisation",
            )),
        }
    }
}

/// Returns a guard that an account is no service account.
pub(crate) fn is_no_service_account(account: AccountId) -> Statement {
    let query = "SELECT id FROM users WHERE id = $1 AND service_of IS NOT NULL";
    sql!(query, account).guarded(Guard::Rows(0))
}

impl Organizations {
    /// Creates a service account without rights or tokens. Its name is unique among all accounts.
    #[boxed::future]
    pub async fn create_service_account(
        &self,
        organization: &Owner,
        name: &str,
        settings: ServiceAccountEdit<'_>,
    ) -> Result<ServiceAccount, OrganizationError> {
        let (id, name) = (
            AccountId(self.db.new_short_id(ShortId::Account, "users").await?),
            name.trim(),
        );
        let mut change = Change::in_organization(organization.id);
        let is_full = format!(
            "SELECT id FROM organizations WHERE id = $1 AND (SELECT count(*) {FROM}) >= $2"
        );
        let refusal =
            "the organisation has reached its limit of service accounts: delete one first";
        change.forbid(
            sql!(is_full, organization.id, SERVICE_ACCOUNTS),
            OrganizationError::Refused(refusal),
        );
        self.accounts.refresh_reservation(name).await?;
        change.claim_name(id, name, OrganizationError::Name)?;
        let key = name.to_ascii_lowercase();
        // `email_key` is no address, so no password reset or identity provider finds the account.
        let insert = sql!(
            "INSERT INTO users (id, name, name_key, email, email_key, full_name, password, is_admin, \
             is_active, is_restricted, max_repositories, may_create_organizations, visibility, \
             service_of, created, updated) \
             SELECT $1, $2, $3, $4, $5, '', '', 0, 1, 1, 0, 0, o.visibility, o.id, $6, $6 \
             FROM users o WHERE o.id = $7",
            id,
            name,
            key.as_str(),
            format!("{key}{NO_REPLY_SUFFIX}"),
            format!("/{id}"),
            self.db.now(),
            organization.id,
        );
        let taken = CreateUserError::NameTaken(name.to_owned());
        change.guard(insert, OrganizationError::Name(taken));
        change.batch.push(settings.statement(id)?);
        change
            .batch
            .extend(add_member(organization.id, id, Role::Member));
        let event = Event::new("service_account.create", name).owner(organization.id);
        change.commit(&self.db, event).await?;
        self.service_account(organization.id, name).await
    }

    /// Lists an organisation's service accounts by name.
    #[boxed::future]
    pub async fn service_accounts(
        &self,
        organization: AccountId,
        slice: Slice,
    ) -> Result<Page<ServiceAccount>, DbError> {
        let (columns, from) = (ServiceAccount::columns(), sql!(FROM, organization));
        page_of_accounts(&self.db, &columns, from, slice, ServiceAccount::read).await
    }

    /// Finds one of an organisation's service accounts by name.
    #[boxed::future]
    pub async fn service_account(
        &self,
        organization: AccountId,
        name: &str,
    ) -> Result<ServiceAccount, OrganizationError> {
        if !is_plain(name) {
            return Err(NOT_FOUND);
        }
        let query = format!(
            "SELECT {} {FROM} AND u.name_key = $2",
            ServiceAccount::columns()
        );
        let params = [organization.into(), name.to_ascii_lowercase().into()];
        let mut rows = self.db.query(&query, params).await?;
        Ok(ServiceAccount::read(rows.first_mut().ok_or(NOT_FOUND)?)?)
    }

    /// Changes a service account.
    #[boxed::future]
    pub async fn edit_service_account(
        &self,
        account: &ServiceAccount,
        edit: ServiceAccountEdit<'_>,
    ) -> Result<ServiceAccount, OrganizationError> {
        let mut change = Change::new();
        change.require(account.exists(), NOT_FOUND);
        change.batch.push(edit.statement(account.user.id)?);
        let is_active = edit.is_active.unwrap_or(account.user.is_active);
        let event = account
            .event("service_account.edit")
            .detail("active", is_active);
        change.commit(&self.db, event).await?;
        self.service_account(account.organization, &account.user.name)
            .await
    }

    /// Lists the people who were ever shown a token of an account, and so may have acted as it. The
    /// list is empty unless it is a service account, and outlasts the account.
    #[boxed::future]
    pub async fn token_issuers(&self, account: AccountId) -> Result<Vec<AccountId>, DbError> {
        let query = "SELECT issuer_id FROM service_token_issuers WHERE account_id = $1";
        self.db.fetch_all(sql!(query, account)).await
    }

    /// Deletes some service accounts of deleted organisations, which have lost their tokens already.
    /// Returns whether there may be more.
    pub(crate) async fn delete_orphaned_service_accounts(&self) -> Result<bool, OrganizationError> {
        let query = format!(
            "SELECT {USER_COLUMNS} FROM users u WHERE u.service_of > 0 AND u.is_deleted = 0 \
             AND NOT EXISTS (SELECT 1 FROM users o WHERE o.id = u.service_of AND o.is_deleted = 0) LIMIT $1"
        );
        let query = sql!(query, SERVICE_ACCOUNT_BATCH);
        let mut rows = self.db.query(&query.sql, query.params).await?;
        for row in &mut rows {
            self.accounts.delete(&read_user(row)?, true).await?;
        }
        Ok(rows.len() == SERVICE_ACCOUNT_BATCH as usize)
    }
}
