//! The tokens of service accounts. An owner of the organisation issues them, and each one expires.

use platform_db::{DbError, sql};
use storage_node_api::Timestamp;

use crate::audit::Event;
use crate::automations::{Automations, Kind, NewAutomation, Origin, Place, Source};
use crate::limits::SERVICE_TOKEN_LIFE;
use crate::organizations::{Change, ServiceAccount};
use crate::tokens::token::{TOKEN_COLUMNS, read_token};
use crate::tokens::{
    Category, CreateTokenError, Level, NewToken, RevokeTokenError, Scopes, Token, TokenSecret,
    Tokens,
};
use crate::{AccountId, TokenId, Viewer};

const DELETE: &str = "DELETE FROM tokens WHERE id = $1";

/// Service tokens as automations, for which their issuers are responsible. `detail` is the issuer if
/// the account has only ever had one.
pub(crate) const SERVICE_TOKENS: Source = Source {
    kind: Kind::ServiceToken,
    rows: "SELECT t.id, 0 AS repository_id, u.service_of AS owner_id, t.created, \
           u.name || ': ' || t.name AS name, \
           (SELECT CASE WHEN count(*) = 1 THEN CAST(min(i.issuer_id) AS TEXT) ELSE '' END \
           FROM service_token_issuers i WHERE i.account_id = u.id) AS detail \
           FROM users u CROSS JOIN tokens t WHERE u.service_of > 0 AND t.user_id = u.id AND t.kind = 'access'",
    exists: "SELECT 1 FROM tokens t WHERE t.id = au.id",
    describe: |row| {
        let (_, token) = row.name.split_once(": ").unwrap_or_default();
        let origin = match row.detail.parse() {
            Ok(issuer) => Origin::Stored(Some(AccountId(issuer))),
            Err(_) => Origin::AuditedEither(
                [
                    "service_account.create_token",
                    "service_account.rotate_token",
                ],
                vec![("token", token.to_owned())],
            ),
        };
        (row.name.clone(), origin)
    },
    on_take_over: None,
};

impl Tokens {
    /// Creates a token of a service account. The secret is stored nowhere: show it once.
    #[boxed::future]
    pub async fn create_for_service(
        &self,
        issuer: &Viewer,
        account: &ServiceAccount,
        new: NewToken<'_>,
    ) -> Result<(Token, TokenSecret), CreateTokenError> {
        let mut change = Change::new();
        let new = self.limit_life(
            new,
            self.policies.of_service_account(account.user.id).await?,
        )?;
        let (token, secret) = self.plan_service_token(issuer, account, new, &mut change)?;
        let event = event("service_account.create_token", account, &token);
        change.execute(&self.db, [event]).await?;
        Ok((token, secret))
    }

    /// Replaces a token, expired or not, by one with the same name and scopes. By default the new one
    /// lives as long as the old one did.
    #[boxed::future]
    pub async fn rotate_for_service(
        &self,
        issuer: &Viewer,
        account: &ServiceAccount,
        id: TokenId,
        expires: Option<Timestamp>,
    ) -> Result<(Token, TokenSecret), CreateTokenError> {
        let old = self.service_token(account, id).await?;
        let old = old.ok_or(CreateTokenError::NotFound("token"))?;
        let life = self
            .policies
            .site
            .get()
            .token_expiry(old.created, old.expires)
            .map(|end| end.millis().saturating_sub(old.created.millis()));
        let new = NewToken {
            name: &old.name,
            scopes: old.scopes,
            expires: expires.or(life.map(|life| Timestamp(self.db.now().millis() + life))),
        };
        let mut change = Change::new();
        change.require(sql!(DELETE, id), CreateTokenError::NotFound("token"));
        change.batch.push(Automations::forget(id.0));
        let new = self.limit_life(
            new,
            self.policies.of_service_account(account.user.id).await?,
        )?;
        let (token, secret) = self.plan_service_token(issuer, account, new, &mut change)?;
        let event = event("service_account.rotate_token", account, &token);
        change.execute(&self.db, [event]).await?;
        Ok((token, secret))
    }

    /// Revokes a token of a service account.
    #[boxed::future]
    pub async fn revoke_for_service(
        &self,
        account: &ServiceAccount,
        id: TokenId,
    ) -> Result<(), RevokeTokenError> {
        let not_found = || RevokeTokenError::NotFound(id.to_string());
        let token = self
            .service_token(account, id)
            .await?
            .ok_or_else(not_found)?;
        let mut change = Change::new();
        change.require(sql!(DELETE, id), not_found());
        change.batch.push(Automations::forget(id.0));
        let event = event("service_account.revoke_token", account, &token);
        change.execute(&self.db, [event]).await
    }

    async fn service_token(
        &self,
        account: &ServiceAccount,
        id: TokenId,
    ) -> Result<Option<Token>, DbError> {
        let query =
            format!("SELECT {TOKEN_COLUMNS} FROM tokens t WHERE t.id = $1 AND t.user_id = $2");
        let mut rows = self
            .db
            .query(&query, [id.into(), account.user.id.into()])
            .await?;
        rows.first_mut().map(read_token).transpose()
    }

    fn plan_service_token(
        &self,
        issuer: &Viewer,
        account: &ServiceAccount,
        new: NewToken<'_>,
        change: &mut Change<CreateTokenError>,
    ) -> Result<(Token, TokenSecret), CreateTokenError> {
        let (id, now) = (account.user.id, self.db.now());
        if new
            .expires
            .is_none_or(|end| end <= now || end > now.plus(SERVICE_TOKEN_LIFE))
        {
            return Err(CreateTokenError::Expiry);
        }
        let mut permissions = new.scopes.permissions().iter();
        if new.scopes.allow(Level::Write, Category::User)
            || permissions
                .any(|(it, level)| (it.category(), *level) == (Category::User, Level::Write))
            || new.scopes.allow(Level::Read, Category::Admin)
        {
            return Err(CreateTokenError::PersonalScope);
        }
        let issuer = issuer
            .signed_in()
            .filter(|it| may_issue(&it.scopes, &new.scopes));
        let issuer = issuer.ok_or(CreateTokenError::ExceedsIssuer)?;
        change.require(
            account.exists(),
            CreateTokenError::NotFound("service account"),
        );
        let record = "INSERT INTO service_token_issuers (account_id, issuer_id) VALUES ($1, $2) \
             ON CONFLICT (account_id, issuer_id) DO NOTHING";
        for person in issuer.sudo_by.as_deref().into_iter().chain([&issuer.user]) {
            change.batch.push(sql!(record, id, person.id));
        }
        let (token, secret) = self.plan_token(id, new, change)?;
        let automation = NewAutomation {
            id: token.id.0,
            kind: Kind::ServiceToken,
            place: Place::Owner(account.organization),
            name: &format!("{}: {}", account.user.name, token.name),
            by: Some(issuer.sudo_by.as_deref().unwrap_or(&issuer.user).id),
        };
        change
            .batch
            .push(automation.insert(token.created, "DO NOTHING"));
        Ok((token, secret))
    }
}

/// Returns whether credentials with the scopes `held` may obtain a token with the scopes `wanted`.
fn may_issue(held: &Scopes, wanted: &Scopes) -> bool {
    let covers_packages = held.packages().is_empty()
        || !wanted.browse(Category::Package)
        || (!wanted.packages().is_empty() && wanted.packages().is_subset(held.packages()));
    !held.is_delegated() && !held.public_only() && covers_packages && held.cover(wanted)
}

fn event(action: &'static str, account: &ServiceAccount, token: &Token) -> Event {
    account
        .event(action)
        .detail("token", &token.name)
        .detail("scopes", token.scopes.summary())
}
