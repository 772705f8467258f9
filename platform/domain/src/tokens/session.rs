//! Sessions of the web pages.

use platform_db::{DbError, Guard, sql};
use serde::Deserialize;
use storage_node_api::Timestamp;

use crate::accounts::SignInError;
use crate::audit::{Actor, Event};
use crate::guarded::try_execute;
use crate::limits::{SESSION_LIFE, USER_AGENT_CHARS};
use crate::tokens::service::insert;
use crate::tokens::token::SESSION;
use crate::tokens::{Scopes, Token, TokenSecret, Tokens};
use crate::{AccountId, Page, Slice, TokenId, User};

/// An open session, without its secret.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct SessionInfo {
    /// Its id.
    pub id: TokenId,
    /// The `User-Agent` header at sign-in; may be empty.
    pub user_agent: String,
    /// The client's address at sign-in; may be empty.
    pub address: String,
    /// The time of sign-in.
    pub created: Timestamp,
    /// The time of the last request, up to two minutes behind.
    pub last_seen: Timestamp,
}

impl Tokens {
    /// Like [`open_browser_session`](Self::open_browser_session), for an unknown browser.
    #[boxed::future]
    pub async fn open_session(&self, user: &User) -> Result<TokenSecret, SignInError> {
        self.open_browser_session(user, "").await
    }

    /// Opens a session of [`SESSION_LIFE`] for a user who has passed every step of signing in, and
    /// returns the secret for the cookie. Fails if the account has changed since it was read,
    /// because its password may have.
    #[boxed::future]
    pub async fn open_browser_session(
        &self,
        user: &User,
        user_agent: &str,
    ) -> Result<TokenSecret, SignInError> {
        let secret = TokenSecret::random(&*self.db.runtime().random);
        let id = TokenId::random(&*self.db.runtime().random);
        let now = self.db.now();
        let session = Token {
            id,
            account: user.id,
            name: id.to_string(),
            last_eight: secret.last_eight().to_owned(),
            scopes: Scopes::all(),
            created: now,
            expires: Some(now.plus(SESSION_LIFE)),
            last_used: None,
        };
        let printable = user_agent.chars().filter(|c| !c.is_control());
        let user_agent: String = printable.take(USER_AGENT_CHARS).collect();
        let address = Actor::current().address;
        let address = address.map_or_else(String::new, |it| it.to_canonical().to_string());
        let is_unchanged = "SELECT id FROM users WHERE id = $1 AND updated = $2 AND is_active = 1 \
             AND service_of IS NULL";
        let describe = "UPDATE tokens SET user_agent = $1, address = $2 WHERE id = $3";
        let event = event("user.sign_in", user).by(user);
        let batch = vec![
            sql!(is_unchanged, user.id, user.updated).guarded(Guard::Rows(1)),
            insert(&session, SESSION, &secret),
            sql!(describe, user_agent, address, id),
            event.detail("user_agent", &user_agent).statement(&self.db),
        ];
        let is_open = try_execute(&self.db, batch).await?;
        is_open.then_some(secret).ok_or(SignInError::Wrong)
    }

    /// Signs out. Does nothing if the session has ended.
    #[boxed::future]
    pub async fn close_session(&self, secret: &TokenSecret) -> Result<(), DbError> {
        let actor = Actor::current();
        let mut event = Event::new("user.sign_out", &actor.name);
        if let Some(account) = actor.account {
            event = event.owner(account);
        }
        let delete = "DELETE FROM tokens WHERE hash = $1 AND kind = 'session'";
        let delete = sql!(delete, secret.hash()).guarded(Guard::Rows(1));
        let batch = vec![delete, event.statement(&self.db)];
        try_execute(&self.db, batch).await.map(drop)
    }

    /// Lists an account's sessions: `current` first, then the most recently used.
    #[boxed::future]
    pub async fn list_sessions(
        &self,
        account: AccountId,
        current: TokenId,
        slice: Slice,
    ) -> Result<Page<SessionInfo>, DbError> {
        let query = sql!(
            "SELECT id, user_agent, address, created, COALESCE(last_used, created) AS last_seen \
             FROM tokens WHERE user_id = $1 AND kind = 'session' AND expires > $2 \
             ORDER BY CASE WHEN id = $3 THEN 0 ELSE 1 END, last_seen DESC, id",
            account,
            self.db.now(),
            current,
        );
        self.db.fetch_page(query, slice).await
    }

    /// Ends one of a user's sessions. Returns whether it existed.
    #[boxed::future]
    pub async fn end_session(&self, user: &User, id: TokenId) -> Result<bool, DbError> {
        self.end_sessions("session.end", user, "=", id).await
    }

    /// Ends all of a user's sessions but one. Returns whether there were any.
    #[boxed::future]
    pub async fn end_other_sessions(&self, user: &User, current: TokenId) -> Result<bool, DbError> {
        self.end_sessions("session.end_others", user, "<>", current)
            .await
    }

    async fn end_sessions(
        &self,
        action: &'static str,
        user: &User,
        operator: &str,
        id: TokenId,
    ) -> Result<bool, DbError> {
        let delete = format!(
            "DELETE FROM tokens WHERE user_id = $1 AND kind = 'session' AND id {operator} $2"
        );
        let delete = sql!(delete, user.id, id).guarded(Guard::AtLeast(1));
        let batch = vec![delete, event(action, user).statement(&self.db)];
        try_execute(&self.db, batch).await
    }
}

fn event(action: &'static str, user: &User) -> Event {
    Event::new(action, &user.name).owner(user.id)
}
