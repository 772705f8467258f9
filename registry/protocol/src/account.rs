//! Logging in and managing access tokens with a package client.
//!
//! A token that is created here has only package scopes and is only for the request's type.
//! Creating one always takes the account's password, and its two-factor code if it has any.

use std::time::Duration;

use axum::extract::Request;
use domain::audit::Actor;
use domain::limits::TOKENS_PER_ACCOUNT;
use domain::permissions::{Means, SignedIn};
use domain::tokens::{
    AuthenticateError, Category, Level, NewToken, PackageScope, Token, TokenPermission, TokenSecret,
};
use domain::{Scopes, Slice, Tokens, User, Viewer};
use frontend_core::auth::{AuthError, authenticate_token, check_password, check_second_factor};
use frontend_core::request::Peer;
use frontend_core::time::rfc3339;
use http::StatusCode;
use registry_core::Owners;
use runtime::Timestamp;

use crate::{Context, Error, OrInvalid, Result};

const CODE_REQUIRED: &str = "this account has two-factor authentication: send a one-time password";

/// A password and, if the client sent one, a two-factor code.
#[derive(Clone, Copy)]
pub struct Password<'a> {
    /// The account's password.
    pub password: &'a str,
    /// A one-time password or a recovery code.
    pub code: Option<&'a str>,
}

/// A token to create.
#[derive(Debug, Default)]
pub struct TokenRequest {
    /// Its name. An empty one is generated.
    pub name: String,
    /// Whether it may publish and delete.
    pub may_write: bool,
    /// The owner's packages that it is for; a name may end in `*`. Empty means those of the viewer.
    pub packages: Vec<String>,
    /// The time for which it works. `None` means as long as the viewer's token.
    pub lifetime: Option<Duration>,
}

/// An access token, without its secret.
#[derive(Debug)]
pub struct TokenInfo {
    /// The key for [`Context::revoke_token`].
    pub key: String,
    /// Its name.
    pub name: String,
    /// Whether it may publish and delete.
    pub may_write: bool,
    /// The time of its creation.
    pub created: Timestamp,
    /// The time at which it stops working, if any.
    pub expires: Option<Timestamp>,
}

impl From<Token> for TokenInfo {
    fn from(token: Token) -> Self {
        Self {
            key: token.id.0.to_string(),
            name: token.name,
            may_write: token.scopes.has(Level::Write, TokenPermission::Packages),
            created: token.created,
            expires: token.expires,
        }
    }
}

impl Error {
    /// Whether the password was right and the request must be repeated with a two-factor code.
    pub fn needs_second_factor(&self) -> bool {
        self.message == CODE_REQUIRED
    }
}

/// Moves the secret of a path that ends in `/token/{secret}` to the request's extensions, because
/// paths are logged.
pub(crate) async fn hide_token(mut request: Request) -> Request {
    let hidden = (request.uri().path().rsplit_once("/token/")).and_then(|(start, last)| {
        let secret = TokenSecret::parse(last)?;
        Some((format!("{start}/token/secret").parse().ok()?, secret))
    });
    if let Some((uri, secret)) = hidden {
        *request.uri_mut() = uri;
        request.extensions_mut().insert(secret);
    }
    request
}

/// Whether `inner` is only for packages of a type, and allows nothing that `outer` does not.
fn is_within(inner: &Scopes, outer: &Scopes, package_type: &str) -> bool {
    let has_level = |category| {
        [Level::Read, Level::Write].into_iter().all(|level| {
            !inner.allow(level, category)
                || category == Category::Package && outer.allow(level, category)
        })
    };
    // An absent owner is tested as "" and an absent name as "*", which only wider scopes cover.
    let is_covered = |scope: &PackageScope| {
        let (owner, name) = (scope.owner.as_deref(), scope.name.as_deref());
        scope.package_type == package_type
            && outer.cover_package(package_type, owner.unwrap_or(""), name.unwrap_or("*"))
    };
    Category::ALL.into_iter().all(has_level)
        && inner.permissions().is_empty()
        && inner.repositories().is_none()
        && (inner.public_only() || !outer.public_only())
        && !inner.packages().is_empty()
        && inner.packages().iter().all(is_covered)
}

impl Context {
    /// Returns the secret of a new token that reads and writes this type's packages. If the
    /// password is an access token, as for an account with single sign-on, it returns that.
    #[boxed::future]
    pub async fn log_in(&self, name: &str, password: Password<'_>) -> Result<String> {
        if TokenSecret::parse(password.password).is_some() {
            let state = &self.registry().state;
            let viewer = authenticate_token(state, password.password, self.peer()).await?;
            return match viewer.user() {
                Some(user) if user.name.eq_ignore_ascii_case(name) => Ok(password.password.into()),
                _ => Err(AuthError::Wrong.into()),
            };
        }
        let user = self.confirm(name, password).await?;
        let only = format!("{}{}", PackageScope::PREFIX, self.format.name());
        let new = NewToken {
            name: &self.token_name("login"),
            scopes: Scopes::parse(["write:package", only.as_str()]).map_err(Error::internal)?,
            expires: None,
        };
        let actor = Actor::new(&Viewer::with_password(user.clone()), Some(self.peer().0));
        let create = platform_db::read_only::exempt(self.tokens().create(user.id, new));
        let (_, secret) = actor.scope(create).await?;
        Ok(secret.reveal().to_owned())
    }

    /// Returns the viewer's own token and, if that may write, the tokens for this type that allow no
    /// more. The newest comes first.
    #[boxed::future]
    pub async fn list_tokens(&self) -> Result<Vec<TokenInfo>> {
        let tokens = self.manageable_tokens().await?;
        Ok(tokens.into_iter().map(TokenInfo::from).collect())
    }

    /// Creates a token that allows no more than the viewer's, and returns it with its secret.
    #[boxed::future]
    pub async fn create_token(
        &self,
        request: &TokenRequest,
        password: Password<'_>,
    ) -> Result<(TokenInfo, String)> {
        let account = self.account()?;
        let scopes = self.requested_scopes(request, &account.scopes)?;
        let tokens = self.manageable_tokens().await?;
        let own = (tokens.iter()).find(|token| account.means == Means::Token(token.id));
        let limit = own.and_then(|token| token.expires);
        let expires = request.lifetime.map(|it| self.now().plus(it)).or(limit);
        if !is_within(&scopes, &account.scopes, self.format.name())
            || limit.is_some() && expires > limit
        {
            return Err(Error::forbidden(
                "a token cannot create one that allows more or lasts longer; log in first",
            ));
        }
        self.confirm(&account.user.name, password).await?;
        let name = match request.name.as_str() {
            "" => self.token_name("token"),
            name => name.to_owned(),
        };
        let new = NewToken {
            name: &name,
            scopes,
            expires,
        };
        let (token, secret) = self.tokens().create(account.user.id, new).await?;
        Ok((token.into(), secret.reveal().to_owned()))
    }

    /// Revokes a token of [`list_tokens`](Self::list_tokens). If the path ends in
    /// `/token/{secret}`, it revokes that token instead, which anyone who has it may do.
    #[boxed::future]
    pub async fn revoke_token(&self, key: &str) -> Result<()> {
        let tokens = self.tokens();
        let Some(secret) = self.parts.extensions.get::<TokenSecret>() else {
            let all = self.manageable_tokens().await?;
            let token = all.iter().find(|token| token.id.0.to_string() == key);
            let token = token.ok_or_else(|| Error::not_found("token not found"))?;
            return Ok(tokens.revoke(token.account, key).await?);
        };
        match tokens.authenticate(secret).await {
            Ok(found) => {
                let (account, key) = (found.user.id, found.token.id.0.to_string());
                let actor = Actor::new(&Viewer::with_token(found), Some(self.peer().0));
                Ok(actor.scope(tokens.revoke(account, &key)).await?)
            }
            Err(AuthenticateError::Db(error)) => Err(error.into()),
            Err(AuthenticateError::Unknown | AuthenticateError::Expired { .. }) => Ok(()),
        }
    }

    fn tokens(&self) -> &Tokens {
        &self.registry().state.forge.tokens
    }

    fn peer(&self) -> Peer {
        Peer::of(&self.parts.extensions)
    }

    fn account(&self) -> Result<&SignedIn> {
        self.viewer.signed_in().ok_or_else(Error::sign_in)
    }

    /// Returns a name that is unique within the account.
    fn token_name(&self, purpose: &str) -> String {
        let suffix = self.registry().state.runtime.random.u64() as u32;
        let (format, time) = (self.format.name(), rfc3339(self.now()));
        format!("{format} {purpose} {time} {suffix:08x}")
    }

    /// Checks an account's password and second factor.
    async fn confirm(&self, name: &str, password: Password<'_>) -> Result<User> {
        let (state, peer) = (&self.registry().state, self.peer());
        let found = check_password(state, name, password.password, peer).await?;
        if found.needs_second_factor {
            let code = password.code.filter(|code| !code.is_empty());
            let code = code.ok_or_else(|| Error::new(StatusCode::UNAUTHORIZED, CODE_REQUIRED))?;
            check_second_factor(state, &found.user, code, peer).await?;
        }
        match found.user.must_change_password {
            true => Err(AuthError::PasswordChangeRequired.into()),
            false if found.user.must_enroll_two_factor => Err(AuthError::TwoFactorRequired.into()),
            false => Ok(found.user),
        }
    }

    async fn manageable_tokens(&self) -> Result<Vec<Token>> {
        let account = self.account()?;
        let all = Slice {
            offset: 0,
            limit: TOKENS_PER_ACCOUNT as u32,
        };
        let mut tokens = self.tokens().list(account.user.id, all).await?.items;
        tokens.retain(|token| {
            account.means == Means::Token(token.id)
                || account.scopes.allow(Level::Write, Category::Package)
                    && is_within(&token.scopes, &account.scopes, self.format.name())
        });
        Ok(tokens)
    }

    fn requested_scopes(&self, request: &TokenRequest, held: &Scopes) -> Result<Scopes> {
        if !request.packages.is_empty() && !matches!(self.source.owners, Owners::Named(_)) {
            return Err(Error::invalid(
                "create a token for single packages at their owner's registry address",
            ));
        }
        let format = self.format.name();
        let only = format!("{}{format}", PackageScope::PREFIX);
        let named = |name: &String| format!("{only}/{}/{name}", self.site.owner);
        let mut names = Vec::from_iter(request.packages.iter().map(named));
        if names.is_empty() {
            let own = held
                .packages()
                .iter()
                .filter(|it| it.package_type == format);
            names.extend(own.map(ToString::to_string));
        }
        if names.is_empty() {
            names.push(only);
        }
        let level = match request.may_write {
            true => "write:package",
            false => "read:package",
        };
        let names = names.iter().map(String::as_str).chain([level]);
        Scopes::parse(names.chain(held.public_only().then_some("public-only")))
            .or_invalid("the token's packages are invalid")
    }
}
