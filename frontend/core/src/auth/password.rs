//! Checks of passwords and second factors, with throttling and audit events.

use async_trait::async_trait;
use domain::User;
use domain::accounts::SignInError;
use domain::audit::Actor;
use domain::read_only::exempt;
use domain::two_factor::TwoFactorError;

use crate::AppState;
use crate::auth::AuthError;
use crate::config::PasswordPolicy;
use crate::error::error_chain;
use crate::request::Peer;

/// An account whose password was right.
#[derive(Clone, Debug)]
pub struct PasswordMatch {
    /// The account.
    pub user: User,
    /// Whether [`check_second_factor`] must pass before the client is signed in.
    pub needs_second_factor: bool,
}

/// A service outside the forge that checks passwords, such as LDAP.
#[async_trait]
pub trait PasswordDirectory: std::fmt::Debug + Send + Sync {
    /// Returns the active account of a name and its password, creating it if need be.
    async fn check(&self, state: &AppState, name: &str, password: &str) -> Result<User, AuthError>;
}

/// Checks a password, even one that must be changed.
#[boxed::future]
pub async fn check_password(
    state: &AppState,
    name: &str,
    password: &str,
    peer: Peer,
) -> Result<PasswordMatch, AuthError> {
    let now = state.runtime.clock.monotonic();
    if !state.throttle.allows(peer, name, now) {
        return Err(AuthError::Throttled);
    }
    let found = exempt(Box::pin(find_match(state, name, password, peer))).await;
    // Checked again, so that parallel guesses do not reveal which one was right.
    if !state.throttle.allows(peer, name, now) {
        return Err(AuthError::Throttled);
    }
    // An unreachable directory counts too: it shows that the stored password was wrong.
    if let Err(AuthError::Wrong | AuthError::DirectoryUnavailable) = found {
        state.throttle.failed(peer, name, now);
        record_failure(state, name, "password", peer).await;
    }
    found
}

/// Checks the stored password, and then the directory.
async fn find_match(
    state: &AppState,
    name: &str,
    password: &str,
    peer: Peer,
) -> Result<PasswordMatch, AuthError> {
    let (policy, directory) = (
        state.site().passwords,
        state.sign_in_methods.get().directory.clone(),
    );
    if policy == PasswordPolicy::Off && directory.is_none() {
        return Err(AuthError::PasswordsOff);
    }
    let stored = match state.forge.accounts.sign_in(name, password).await {
        Ok(user) => Some((user, false)),
        Err(SignInError::SecondFactorRequired(user)) => Some((*user, true)),
        Err(SignInError::Wrong) => None,
        Err(SignInError::Password(error)) => return Err(AuthError::Password(error)),
        Err(SignInError::Db(error)) => return Err(error.into()),
    };
    let (user, needs_second_factor) = match stored.filter(|(user, _)| policy.admits(user)) {
        Some(stored) => stored,
        None => {
            let directory = directory.ok_or(AuthError::Wrong)?;
            let check = directory.check(state, name, password);
            let user = actor(peer).scope(check).await?;
            if user.service_of.is_some() {
                return Err(AuthError::Wrong);
            }
            let needs_second_factor = state.forge.two_factor.is_enabled(user.id).await?;
            (user, needs_second_factor)
        }
    };
    Ok(PasswordMatch {
        user,
        needs_second_factor,
    })
}

/// Consumes a one-time password or a recovery code of a user whose password was right.
#[boxed::future]
pub async fn check_second_factor(
    state: &AppState,
    user: &User,
    code: &str,
    peer: Peer,
) -> Result<(), AuthError> {
    let verify = Box::pin(state.forge.two_factor.verify(user, code));
    let verified = actor(peer).scope(exempt(verify)).await;
    if verified == Err(TwoFactorError::WrongCode) {
        record_failure(state, &user.name, "two-factor code", peer).await;
    }
    verified.map_err(AuthError::SecondFactor)
}

/// Counts a failed sign-in, and records it in the audit log within a budget.
#[boxed::future]
pub async fn record_failure(state: &AppState, name: &str, reason: &str, peer: Peer) {
    state.metrics.failed_sign_ins.inc();
    let now = state.runtime.clock.monotonic();
    let Some(omitted) = state.failure_budget.take(peer, now) else {
        return;
    };
    let accounts = &state.forge.accounts;
    let record = accounts.record_failed_sign_in(name, reason, omitted);
    if let Err(error) = actor(peer).scope(exempt(record)).await {
        tracing::warn!(error = %error_chain(&error), "cannot record a failed sign-in");
    }
}

/// Returns the current actor with the client's address. Authentication runs before a protocol has
/// set one.
fn actor(peer: Peer) -> Actor {
    Actor {
        address: Some(peer.0),
        ..Actor::current()
    }
}
