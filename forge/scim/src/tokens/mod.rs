//! The tokens with which providers authenticate. They are valid for nothing else.

pub(crate) mod api;
pub(crate) mod page;

use domain::User;
use domain::audit::Event;
use domain::published::{CredentialsPublished, Revocation};
use domain::tokens::TokenSecret;
use frontend_core::api::ApiError;
use http::{HeaderMap, StatusCode, header};
use platform_db::{Db, DbError, Guard, SqlBuilder, Statement, sql};
use platform_jobs::{JobError, Progress};
use runtime::Timestamp;
use serde::Deserialize;

use crate::ScimModule;
use crate::error::ScimError;
use crate::limits::{LAST_USED_PRECISION, TOKENS};

#[derive(Debug, Deserialize)]
pub(crate) struct Token {
    pub(crate) id: i64,
    pub(crate) provider: String,
    last_eight: String,
    creator: String,
    is_creator_admin: bool,
    created: Timestamp,
    expires: Option<Timestamp>,
    last_used: Option<Timestamp>,
}

fn select(rest: Statement) -> Statement {
    let select = "SELECT t.id, t.provider, t.last_eight, u.name AS creator, \
         u.is_admin * u.is_active AS is_creator_admin, t.created, t.expires, t.last_used \
         FROM scim_tokens t JOIN users u ON u.id = t.creator_id";
    SqlBuilder::new(sql!(select)).push(rest).build()
}

/// Revokes the tokens that were published.
pub(crate) async fn revoke_published(
    db: Db,
    event: CredentialsPublished,
) -> Result<Progress, JobError> {
    let query = event.select("SELECT id, provider FROM scim_tokens", "hash");
    for (id, provider) in db.fetch_all::<(i64, String)>(query).await? {
        let delete = sql!("DELETE FROM scim_tokens WHERE id = $1", id);
        let revocation = Revocation {
            owner: None,
            description: format!("a SCIM token of the provider {provider}"),
            event: Event::new("scim_token.revoke", format!("SCIM token {id}")),
            statements: vec![delete.guarded(Guard::Rows(1))],
        };
        event.revoke(&db, revocation).await?;
    }
    Ok(Progress::Done)
}

impl ScimModule {
    pub(crate) async fn authenticate(&self, headers: &HeaderMap) -> Result<Token, ScimError> {
        let refuse = |detail: &str| ScimError::new(StatusCode::UNAUTHORIZED, detail);
        let value = headers
            .get(header::AUTHORIZATION)
            .and_then(|it| it.to_str().ok());
        // Providers that let the operator type the whole header often send it without a scheme.
        let secret = value.and_then(|it| TokenSecret::parse(it.rsplit(' ').next()?));
        let secret =
            secret.ok_or_else(|| refuse("send a SCIM token as \"Authorization: Bearer TOKEN\""))?;
        let found = self
            .db
            .fetch_optional(select(sql!("WHERE t.hash = $1", secret.hash())))
            .await?;
        let token: Token =
            found.ok_or_else(|| refuse("this is not a SCIM token, or it was revoked"))?;
        if let Some(problem) = self.problem(&token) {
            tracing::warn!(
                provider = token.provider,
                problem,
                "a SCIM token was refused"
            );
            return Err(refuse(&format!("the token cannot be used: {problem}")));
        }
        let now = self.db.now();
        if token
            .last_used
            .is_none_or(|time| time.plus(LAST_USED_PRECISION) <= now)
        {
            let touch = "UPDATE scim_tokens SET last_used = $1 WHERE id = $2";
            self.db.execute(sql!(touch, now, token.id)).await?;
        }
        Ok(token)
    }

    /// Returns why a token is refused. A former administrator must not keep the power over all accounts.
    fn problem(&self, token: &Token) -> Option<&'static str> {
        if token.expires.is_some_and(|time| time <= self.db.now()) {
            Some("it has expired")
        } else if !token.is_creator_admin {
            Some("its creator is no longer an active site administrator")
        } else if !self.has_provider(&token.provider) {
            Some("its provider is no longer configured")
        } else {
            None
        }
    }

    fn has_provider(&self, name: &str) -> bool {
        self.sso
            .provisioning_providers()
            .iter()
            .any(|(known, _)| *known == name)
    }

    async fn tokens(&self) -> Result<Vec<Token>, DbError> {
        self.db
            .fetch_all(select(sql!("ORDER BY t.created, t.id")))
            .await
    }

    async fn create_token(
        &self,
        creator: &User,
        provider: &str,
        expires: Option<Timestamp>,
    ) -> Result<(Token, TokenSecret), ApiError> {
        let db = &self.db;
        if !self.has_provider(provider) {
            return Err(ApiError::invalid(
                "provider must be the NAME of a section [sso.NAME] that is not LDAP",
            ));
        }
        if expires.is_some_and(|time| time <= db.now()) {
            return Err(ApiError::invalid("the token must expire in the future"));
        }
        if self.tokens().await?.len() >= TOKENS {
            return Err(ApiError::invalid(format!(
                "there are {TOKENS} SCIM tokens: revoke one first"
            )));
        }
        let (id, secret) = (db.new_id(), TokenSecret::random(&*db.runtime().random));
        let insert = sql!(
            "INSERT INTO scim_tokens (id, provider, hash, last_eight, creator_id, created, expires) \
             VALUES ($1, $2, $3, $4, $5, $6, $7)",
            id,
            provider,
            secret.hash(),
            secret.last_eight(),
            creator.id,
            db.now(),
            expires,
        );
        let event = Event::new("scim_token.create", format!("SCIM token {id}"))
            .detail("provider", provider);
        db.execute(vec![insert, event.statement(db)]).await?;
        Ok((
            db.fetch_one(select(sql!("WHERE t.id = $1", id))).await?,
            secret,
        ))
    }

    /// Returns whether the token existed.
    async fn revoke_token(&self, id: i64) -> Result<bool, DbError> {
        let delete = sql!("DELETE FROM scim_tokens WHERE id = $1", id).guarded(Guard::Rows(1));
        let event = Event::new("scim_token.revoke", format!("SCIM token {id}"));
        match self
            .db
            .execute(vec![delete, event.statement(&self.db)])
            .await
        {
            Err(error) if error.failed_guard().is_some() => Ok(false),
            result => result.map(|_| true),
        }
    }
}
