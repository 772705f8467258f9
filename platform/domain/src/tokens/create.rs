use platform_db::{DbError, sql};
use storage_node_api::Timestamp;

use crate::audit::Event;
use crate::limits::{SERVICE_TOKEN_LIFE, TOKEN_NAME, TOKENS_PER_ACCOUNT};
use crate::organizations::{Change, is_no_service_account};
use crate::policy::Policy;
use crate::tokens::service::insert;
use crate::tokens::token::ACCESS;
use crate::tokens::{Scopes, Token, TokenSecret, Tokens};
use crate::{AccountId, Failure, TokenId};

/// What a new access token is to be.
#[derive(Clone, Debug)]
pub struct NewToken<'a> {
    /// What its owner calls it; unique for the owner.
    pub name: &'a str,
    /// What it may be used for.
    pub scopes: Scopes,
    /// When it stops to work, if ever.
    pub expires: Option<Timestamp>,
}

/// Why a token was not made.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CreateTokenError {
    /// Empty, over [`TOKEN_NAME`], or with control characters.
    #[error("a token name has 1 to {TOKEN_NAME} bytes and no control characters")]
    Name,
    /// The owner has one of that name.
    #[error("an access token named \"{0}\" already exists")]
    NameTaken(String),
    /// The account has as many as it may have.
    #[error("an account has at most {TOKENS_PER_ACCOUNT} access tokens; delete some first")]
    TooMany,
    /// The account is a service account.
    #[error("the tokens of a service account are created in its organisation's settings")]
    ServiceAccount,
    /// A service account's token would not expire, or too late.
    #[error("a service account's token must expire in the future, within {} days", SERVICE_TOKEN_LIFE.as_secs() / 86_400)]
    Expiry,
    /// A service account's token would have a scope that is for people.
    #[error(
        "a service account's token cannot have the scopes all, write:user, read:admin or write:admin, nor change its own account"
    )]
    PersonalScope,
    /// The token would allow more than the credentials that request it.
    #[error("use a password, or a personal access token that has every scope of the new token")]
    ExceedsIssuer,
    /// The service account, or the token to rotate, does not exist.
    #[error("the {0} does not exist")]
    NotFound(&'static str),
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
    /// The token would live longer than a policy allows.
    #[error("a policy limits access tokens to {0} days: choose an earlier expiry")]
    Lifetime(u16),
}

impl CreateTokenError {
    /// What kind of failure this is. A taken name counts as invalid, as Gitea
    /// has it.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Name
            | Self::NameTaken(_)
            | Self::TooMany
            | Self::ServiceAccount
            | Self::Expiry
            | Self::Lifetime(_)
            | Self::PersonalScope => Failure::Invalid,
            Self::ExceedsIssuer => Failure::Forbidden,
            Self::NotFound(_) => Failure::NotFound,
            Self::Db(error) => error.failure(),
        }
    }
}

impl Tokens {
    /// Gives a token without an expiry the longest that a policy allows, and refuses a longer one.
    pub(super) fn limit_life<'a>(
        &self,
        new: NewToken<'a>,
        policy: Policy,
    ) -> Result<NewToken<'a>, CreateTokenError> {
        let expires = policy.token_expiry(self.db.now(), new.expires);
        match new.expires.is_none() || new.expires == expires {
            true => Ok(NewToken { expires, ..new }),
            false => Err(CreateTokenError::Lifetime(policy.max_token_days)),
        }
    }

    /// Makes an access token. The secret is nowhere else: show it once.
    #[boxed::future]
    pub async fn create(
        &self,
        account: AccountId,
        new: NewToken<'_>,
    ) -> Result<(Token, TokenSecret), CreateTokenError> {
        let mut change = Change::new();
        change.guard(
            is_no_service_account(account),
            CreateTokenError::ServiceAccount,
        );
        let (token, secret) = self.plan_token(
            account,
            self.limit_life(new, *self.policies.site.get())?,
            &mut change,
        )?;
        let event = Event::new("token.create", &token.name)
            .owner(account)
            .detail("credential", format!("token {}", token.id))
            .detail("scopes", token.scopes.summary());
        change.execute(&self.db, [event]).await?;
        Ok((token, secret))
    }

    /// Adds the statements that store a new access token to `change`.
    pub(super) fn plan_token(
        &self,
        account: AccountId,
        new: NewToken<'_>,
        change: &mut Change<CreateTokenError>,
    ) -> Result<(Token, TokenSecret), CreateTokenError> {
        let name = new.name.trim();
        if name.is_empty() || name.len() > TOKEN_NAME || name.chars().any(char::is_control) {
            return Err(CreateTokenError::Name);
        }
        let is_full = "SELECT id FROM users WHERE id = $1 \
             AND (SELECT count(*) FROM tokens WHERE user_id = $1 AND kind = 'access') >= $2";
        change.forbid(
            sql!(is_full, account, TOKENS_PER_ACCOUNT),
            CreateTokenError::TooMany,
        );
        let secret = TokenSecret::random(&*self.db.runtime().random);
        let token = Token {
            id: TokenId::random(&*self.db.runtime().random),
            account,
            name: name.to_owned(),
            last_eight: secret.last_eight().to_owned(),
            scopes: new.scopes,
            created: self.db.now(),
            expires: new.expires,
            last_used: None,
        };
        let is_free = "SELECT id FROM tokens WHERE user_id = $1 AND kind = 'access' AND name = $2";
        let taken = CreateTokenError::NameTaken(token.name.clone());
        change.forbid(sql!(is_free, account, name), taken.clone());
        change.guard(insert(&token, ACCESS, &secret), taken);
        Ok((token, secret))
    }
}
