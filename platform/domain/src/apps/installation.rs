//! Reading installations, and their tokens.

use std::collections::BTreeSet;
use std::time::Duration;

use platform_db::{SqlBuilder, sql};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use super::{App, AppKey, AppPermissions, Apps, Result, invalid};
use crate::organizations::OrganizationError;
use crate::tokens::TokenSecret;
use crate::tokens::{Level, TokenPermission};
use crate::{AccountId, DbError, Page, RepositoryKey, Slice, TokenId, Tokens};

const TOKEN_LIFE: Duration = Duration::from_secs(3600);

/// The access that an owner has given to an app.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Installation {
    /// Its id, and that of its account.
    pub id: AccountId,
    /// The name of its account.
    pub login: String,
    /// The app.
    pub app_id: i64,
    /// The app's name.
    pub slug: String,
    /// The account that has installed the app.
    pub owner_id: AccountId,
    /// The permissions that the owner has accepted.
    pub accepted: AppPermissions,
    /// The permissions that the app currently requests.
    pub requested: AppPermissions,
    /// Whether it has all of the owner's repositories, including future ones.
    pub all_repositories: bool,
    /// When the app suspended it.
    pub suspended: Option<Timestamp>,
    /// When it was made.
    pub created: Timestamp,
    /// When it last changed.
    pub updated: Timestamp,
}

impl Installation {
    /// Returns whether it could get a token that changes code.
    pub fn may_push(&self) -> bool {
        self.suspended.is_none()
            && self
                .permissions()
                .scopes()
                .is_ok_and(|it| it.has(Level::Write, TokenPermission::Contents))
    }

    /// Returns the most that its tokens can have.
    pub fn permissions(&self) -> AppPermissions {
        self.accepted.within(&self.requested)
    }
}

/// Selects installations. At least one field is set.
#[derive(Clone, Copy, Debug, Default)]
#[expect(missing_docs, reason = "`Installation` describes them")]
pub struct InstallationFilter {
    pub id: Option<AccountId>,
    pub app: Option<i64>,
    pub owner: Option<AccountId>,
}

impl InstallationFilter {
    /// Selects an owner's installation of an app.
    pub fn between(app: &App, owner: AccountId) -> Self {
        Self {
            id: None,
            app: Some(app.id),
            owner: Some(owner),
        }
    }

    fn query(self) -> SqlBuilder {
        let mut query = SqlBuilder::new(sql!(
            "SELECT i.id, u.name AS login, i.app_id, p.slug, i.owner_id, i.permissions AS accepted, \
             p.permissions AS requested, i.all_repositories, i.suspended, i.created, i.updated \
             FROM app_installations i JOIN apps p ON p.id = i.app_id JOIN users u ON u.id = i.id WHERE i.is_removed = 0 AND u.is_deleted = 0"
        ));
        for (column, id) in [
            ("id", self.id.map(|it| it.0)),
            ("app_id", self.app),
            ("owner_id", self.owner.map(|it| it.0)),
        ] {
            if let Some(id) = id {
                query.push(sql!(format!("AND i.{column} = $1"), id));
            }
        }
        query
    }
}

impl Apps<'_> {
    /// Finds an installation.
    #[boxed::future]
    pub async fn installation(
        &self,
        filter: InstallationFilter,
    ) -> Result<Option<Installation>, DbError> {
        self.db.fetch_optional(filter.query().build()).await
    }

    /// Lists installations, oldest first.
    #[boxed::future]
    pub async fn installations(
        &self,
        filter: InstallationFilter,
        slice: Slice,
    ) -> Result<Page<Installation>, DbError> {
        self.db
            .fetch_page(
                filter
                    .query()
                    .push(sql!("ORDER BY i.created, i.id"))
                    .build(),
                slice,
            )
            .await
    }

    /// Lists the ids and names of an installation's repositories, or of those among `only`.
    #[boxed::future]
    pub async fn repositories(
        &self,
        installation: &Installation,
        only: Option<&[RepositoryKey]>,
        slice: Slice,
    ) -> Result<Page<(RepositoryKey, String)>, DbError> {
        let mut query = SqlBuilder::new(sql!(
            "SELECT id, name FROM repositories WHERE owner_id = $1 AND state || '' = 'active'",
            installation.owner_id
        ));
        if !installation.all_repositories {
            query.push(sql!(
                "AND id IN (SELECT repository_id FROM access WHERE account_id = $1)",
                installation.id
            ));
        }
        if let Some(keys) = only {
            query.push_in("AND id", keys);
        }
        self.db
            .fetch_page(query.push(sql!("ORDER BY name_key")).build(), slice)
            .await
    }

    /// Issues a token for one hour. Without `repositories`, it reaches all of the installation's.
    #[boxed::future]
    pub async fn create_token(
        &self,
        (app, key): (&App, &AppKey),
        installation: &Installation,
        permissions: &AppPermissions,
        repositories: Option<BTreeSet<RepositoryKey>>,
    ) -> Result<(TokenSecret, Timestamp)> {
        if permissions.within(&installation.permissions()) != *permissions {
            return Err(invalid(
                "permissions",
                "the installation lacks some of these permissions",
            ));
        }
        let mut scopes = permissions.scopes()?;
        if let Some(keys) = repositories {
            scopes = scopes
                .limited_to(keys)
                .map_err(|_| invalid("repositories", "a token names 1 to 100 repositories"))?;
        }
        let (account, now, mut change) = (installation.id, self.db.now(), app.change());
        let is_usable = "SELECT i.id FROM app_installations i JOIN app_keys k ON k.app_id = i.app_id \
             WHERE i.id = $1 AND i.updated = $2 AND i.is_removed = 0 AND i.suspended IS NULL AND k.id = $3";
        change.require(
            sql!(is_usable, account, installation.updated, key.id),
            OrganizationError::Refused("the installation has just changed; try again"),
        );
        let (secret, insert) = self.tokens.create_delegated(
            TokenId(self.db.new_id()),
            account,
            Some(scopes),
            now.plus(TOKEN_LIFE),
        );
        let expired = sql!(
            "SELECT id FROM tokens WHERE user_id = $1 AND expires < $2 LIMIT 100",
            account,
            now
        );
        // The rules against approving one's own work count the key's holder as the app.
        let issuer = "INSERT INTO service_token_issuers (account_id, issuer_id) VALUES ($1, $2) \
             ON CONFLICT (account_id, issuer_id) DO NOTHING";
        change.batch.extend([
            insert,
            Tokens::revoke_delegated(expired),
            sql!(issuer, account, key.creator_id),
        ]);
        change
            .commit(
                self.db,
                installation
                    .event("app.create_token")
                    .detail("key", key.id)
                    .detail("permissions", permissions.text()),
            )
            .await?;
        Ok((secret, now.plus(TOKEN_LIFE)))
    }

    /// Revokes one of an installation's tokens.
    #[boxed::future]
    pub async fn revoke_token(
        &self,
        installation: &Installation,
        token: TokenId,
    ) -> Result<(), DbError> {
        self.db
            .execute(sql!(
                "DELETE FROM tokens WHERE id = $1 AND user_id = $2",
                token,
                installation.id
            ))
            .await
            .map(drop)
    }
}
