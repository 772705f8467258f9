//! Authorizations: a code, and then a chain of refresh tokens with their access tokens.

use domain::audit::Event;
use domain::tokens::TokenSecret;
use domain::{AccountId, TokenId, Tokens, User};
use platform_db::{Db, DbError, Guard, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::client::{Client, GITHUB_CLI};
use crate::limits::{
    AUTHORIZATIONS_PER_CLIENT, CODE_LIFE, REFRESH_RACE, REFRESH_TOKEN_LIFE, SWEEP_ROWS,
};
use crate::parameters::Parameters;
use crate::request::AuthorizationRequest;
use crate::scope::Scope;
use crate::{OauthModule, device, secret};

const REFRESH_PREFIX: &str = "dfo_";

#[derive(Debug, Deserialize)]
pub(crate) struct Authorization {
    id: i64,
    pub(crate) user_id: AccountId,
    pub(crate) client_id: String,
    pub(crate) scope: Scope,
    /// As the authorization request gave it.
    pub(crate) redirect_uri: Option<String>,
    pub(crate) code_challenge: Option<String>,
    pub(crate) nonce: Option<String>,
    /// When the user signed in to the session in which it was made.
    pub(crate) signed_in: Timestamp,
    /// The end of the code, and later of the refresh token.
    pub(crate) expires: Timestamp,
    refresh_hash: Option<String>,
    previous_refresh_hash: Option<String>,
    refreshed: Option<Timestamp>,
    /// Whether its client was written for GitHub, and so never refreshes a token.
    pub(crate) is_github: bool,
}

/// A refresh token. All tokens of an authorization begin with the same key, so that the reuse of any
/// earlier one is recognised without storing it.
#[derive(Clone, Copy)]
pub(crate) struct RefreshToken<'a> {
    key: &'a str,
    whole: &'a str,
}

/// A long-lived access token, as its user sees it.
#[derive(Debug, Deserialize)]
pub(crate) struct LongLivedToken {
    pub(crate) id: TokenId,
    pub(crate) client_id: String,
    pub(crate) last_eight: String,
    pub(crate) created: Timestamp,
    pub(crate) last_used: Option<Timestamp>,
    pub(crate) expires: Timestamp,
}

/// The tokens of one exchange.
pub(crate) struct Issued {
    pub(crate) access_token: TokenSecret,
    pub(crate) refresh_token: String,
}

impl<'a> RefreshToken<'a> {
    pub(crate) fn parse(whole: &'a str) -> Option<Self> {
        let digits = whole.strip_prefix(REFRESH_PREFIX)?;
        let (key, rest) = digits.split_at_checked(secret::DIGITS)?;
        (rest.len() == secret::DIGITS).then_some(Self { key, whole })
    }
}

impl Authorization {
    pub(crate) fn token_life(&self, client: &Client) -> std::time::Duration {
        if self.is_github {
            crate::limits::LONG_TOKEN_LIFE
        } else {
            client.access_token_life()
        }
    }

    pub(crate) fn is_code_used(&self) -> bool {
        self.refresh_hash.is_some()
    }

    pub(crate) fn is_current(&self, token: RefreshToken<'_>) -> bool {
        self.refresh_hash == Some(secret::hash(token.whole))
    }

    /// Returns whether a token was replaced only moments ago.
    pub(crate) fn was_just_replaced(&self, token: RefreshToken<'_>, now: Timestamp) -> bool {
        self.previous_refresh_hash == Some(secret::hash(token.whole))
            && self.refreshed.is_some_and(|at| now < at.plus(REFRESH_RACE))
    }
}

/// Returns the statements that delete the authorizations that meet a condition, and their tokens.
pub(crate) fn end(condition: &Statement) -> [Statement; 3] {
    let tokens = |column: &str| {
        let select = sql!(format!("SELECT {column} FROM oauth_authorizations WHERE"));
        Tokens::revoke_delegated(SqlBuilder::new(select).push(condition.clone()).build())
    };
    let mut rows = SqlBuilder::new(sql!("DELETE FROM oauth_authorizations WHERE"));
    let rows = rows.push(condition.clone()).build();
    [tokens("access_id"), tokens("previous_access_id"), rows]
}

impl OauthModule {
    /// Returns a new code, and the statements that store it.
    pub(crate) fn new_code(
        &self,
        user: &User,
        signed_in: Timestamp,
        request: &AuthorizationRequest,
        scope: &Scope,
    ) -> (String, Vec<Statement>) {
        let (client, parameters) = (&request.client, &request.parameters);
        let code = secret::generate(&*self.state.runtime.random);
        let hash = secret::hash(&code);
        let mut batch = self.new_authorization(user, signed_in, client, parameters, scope, &hash);
        let mark = "UPDATE oauth_authorizations SET is_github = 1 WHERE code_hash = $1";
        batch.extend(request.is_github().then(|| sql!(mark, hash)));
        (code, batch)
    }

    /// Returns the statements that store an authorization whose code has this hash.
    pub(crate) fn new_authorization(
        &self,
        user: &User,
        signed_in: Timestamp,
        client: &Client,
        parameters: &Parameters,
        scope: &Scope,
        code_hash: &str,
    ) -> Vec<Statement> {
        let mut batch = Vec::from_iter(client.exists());
        batch.extend(end(&sql!(
            "id IN (SELECT id FROM oauth_authorizations WHERE user_id = $1 AND client_id = $2 \
             ORDER BY expires DESC, id LIMIT 1 OFFSET $3)",
            user.id,
            client.id,
            AUTHORIZATIONS_PER_CLIENT - 1,
        )));
        batch.push(sql!(
            "INSERT INTO oauth_authorizations (id, user_id, client_id, scope, redirect_uri, \
             code_challenge, nonce, code_hash, signed_in, expires) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)",
            self.db.new_id(),
            user.id,
            client.id,
            scope.to_string(),
            parameters.get("redirect_uri"),
            parameters.get("code_challenge"),
            parameters.get("nonce"),
            code_hash,
            signed_in,
            self.db.now().plus(CODE_LIFE),
        ));
        batch
    }

    pub(crate) async fn by_device_code(
        &self,
        code: &str,
    ) -> Result<Option<Authorization>, DbError> {
        self.find(sql!("code_hash = $1", device::code_hash(code)))
            .await
    }

    /// Lists a user's long-lived tokens, the newest first.
    pub(crate) async fn long_lived_tokens(
        &self,
        user: &User,
    ) -> Result<Vec<LongLivedToken>, DbError> {
        let query = sql!(
            "SELECT t.id, z.client_id, t.last_eight, t.created, t.last_used, z.expires \
             FROM oauth_authorizations z JOIN tokens t ON t.id = z.access_id \
             WHERE z.user_id = $1 AND z.client_id = $2 AND z.expires > $3 ORDER BY z.expires DESC LIMIT $4",
            user.id,
            GITHUB_CLI,
            self.db.now(),
            AUTHORIZATIONS_PER_CLIENT,
        );
        self.db.fetch_all(query).await
    }

    pub(crate) async fn by_code(&self, code: &str) -> Result<Option<Authorization>, DbError> {
        self.find(sql!("code_hash = $1", secret::hash(code))).await
    }

    /// Returns the authorization of a refresh token, even of one that has been replaced.
    pub(crate) async fn by_refresh_token(
        &self,
        token: RefreshToken<'_>,
    ) -> Result<Option<Authorization>, DbError> {
        let condition = sql!("refresh_key = $1", secret::hash(token.key));
        self.find(condition).await
    }

    pub(crate) async fn by_access_token(
        &self,
        user: &User,
        token: TokenId,
    ) -> Result<Option<Authorization>, DbError> {
        let condition = "user_id = $1 AND (access_id = $2 OR previous_access_id = $2)";
        self.find(sql!(condition, user.id, token)).await
    }

    async fn find(&self, condition: Statement) -> Result<Option<Authorization>, DbError> {
        let mut query = SqlBuilder::new(sql!(
            "SELECT id, user_id, client_id, scope, redirect_uri, code_challenge, nonce, signed_in, \
             expires, refresh_hash, previous_refresh_hash, refreshed, is_github FROM oauth_authorizations WHERE"
        ));
        query
            .push(condition)
            .push(sql!("AND expires > $1", self.db.now()));
        self.db.fetch_optional(query.build()).await
    }

    /// Replaces the code or the refresh token by new tokens. The previous access token stays valid,
    /// for requests that are under way. Returns `None` if another request was first.
    pub(crate) async fn issue(
        &self,
        authorization: &Authorization,
        client: &Client,
        used: Option<RefreshToken<'_>>,
        scope: &Scope,
    ) -> Result<Option<Issued>, DbError> {
        let (now, random) = (self.db.now(), &*self.state.runtime.random);
        let key = used.map_or_else(|| secret::generate(random), |used| used.key.to_owned());
        let refresh_token = format!("{REFRESH_PREFIX}{key}{}", secret::generate(random));
        let (access_id, expires) = (
            TokenId(self.db.new_id()),
            now.plus(authorization.token_life(client)),
        );
        let (tokens, access) = (&self.state.forge.tokens, scope.access.clone());
        let (access_token, insert) =
            tokens.create_delegated(access_id, authorization.user_id, access, expires);
        let oldest = "SELECT previous_access_id FROM oauth_authorizations WHERE id = $1";
        let rotate = sql!(
            "UPDATE oauth_authorizations SET previous_refresh_hash = refresh_hash, \
             previous_access_id = access_id, refresh_key = $1, refresh_hash = $2, access_id = $3, \
             refreshed = $4, expires = $5 WHERE id = $6 AND COALESCE(refresh_hash, '') = $7",
            secret::hash(&key),
            secret::hash(&refresh_token),
            access_id,
            now,
            expires.max(now.plus(REFRESH_TOKEN_LIFE)),
            authorization.id,
            authorization.refresh_hash.as_deref().unwrap_or_default(),
        );
        let batch = vec![
            Tokens::revoke_delegated(sql!(oldest, authorization.id)),
            rotate.guarded(Guard::Rows(1)),
            insert,
        ];
        match self.db.execute(batch).await {
            Ok(_) => Ok(Some(Issued {
                access_token,
                refresh_token,
            })),
            Err(error) if error.failed_guard().is_some() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Ends an authorization with all its tokens, and records why.
    pub(crate) async fn revoke(
        &self,
        authorization: &Authorization,
        client: &Client,
        reason: &str,
    ) -> Result<(), DbError> {
        let event = Event::new("oauth_token.revoke", &client.name)
            .owner(authorization.user_id)
            .detail("client_id", &client.id)
            .detail("reason", reason);
        let mut batch = Vec::from(end(&sql!("id = $1", authorization.id)));
        batch.push(event.statement(&self.db));
        self.db.execute(batch).await.map(drop)
    }
}

/// Deletes expired authorizations and device codes. Expired access tokens go with expired sessions.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Sweep;

impl Job for Sweep {
    const NAME: &'static str = "oauth.sweep";
}

pub(crate) async fn sweep(db: Db, _: Sweep) -> Result<Progress, JobError> {
    let delete = "DELETE FROM oauth_authorizations WHERE id IN \
                  (SELECT id FROM oauth_authorizations WHERE expires < $1 ORDER BY expires LIMIT $2)";
    let delete_codes = "DELETE FROM oauth_device_codes WHERE id IN \
                        (SELECT id FROM oauth_device_codes WHERE expires < $1 ORDER BY expires LIMIT $2)";
    let batch = [delete, delete_codes].map(|delete| sql!(delete, db.now(), SWEEP_ROWS));
    let deleted = db.execute(Vec::from(batch)).await?;
    Ok(Progress::more_if(
        deleted.changed(0).max(deleted.changed(1)) == SWEEP_ROWS,
    ))
}
