//! Confirming a signed-in user's identity before a change to their credentials.
//!
//! A user confirms with the password. One who has none must have signed in recently.

use domain::{Slice, User};
use frontend_core::auth::{AuthError, check_password};
use frontend_core::request::Peer;
use frontend_ui::error::PageError;
use frontend_ui::form::Field;
use frontend_ui::visitor::Visitor;
use http::StatusCode;

use crate::limits::RECENT_SIGN_IN;
use crate::security::sessions::current_session;

/// Returns whether a user has a password, and may sign in with it.
#[boxed::future]
pub async fn uses_password(visitor: &Visitor, user: &User) -> Result<bool, PageError> {
    let state = visitor.state();
    let is_admitted = state.site().passwords.admits(user);
    Ok(is_admitted && state.forge.accounts.has_password(user.id).await?)
}

/// Returns the field `password` for [`confirm_identity`], if the user needs it.
#[boxed::future]
pub async fn confirmation_field(
    visitor: &Visitor,
    user: &User,
) -> Result<Option<Field>, PageError> {
    let field = Field::password("password", "Your password").autocomplete("current-password");
    Ok(uses_password(visitor, user)
        .await?
        .then(|| field.required()))
}

/// Checks the password, or the age of the session for a user without one.
#[boxed::future]
pub async fn confirm_identity(
    visitor: &Visitor,
    user: &User,
    password: &str,
    peer: Peer,
) -> Result<(), PageError> {
    let refusal = |message: &str| PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message);
    if uses_password(visitor, user).await? {
        return match check_password(visitor.state(), &user.name, password, peer).await {
            Ok(found) if found.user.id == user.id => Ok(()),
            Ok(_) | Err(AuthError::Wrong) => {
                Err(refusal("The password is wrong, so nothing was changed."))
            }
            Err(error) => Err(error.into()),
        };
    }
    let (tokens, current) = (&visitor.state().forge.tokens, current_session(visitor)?);
    let first = Slice {
        offset: 0,
        limit: 1,
    };
    let sessions = tokens.list_sessions(user.id, current, first).await?;
    let session = sessions.items.first().filter(|it| it.id == current);
    match session.is_some_and(|it| visitor.now() < it.created.plus(RECENT_SIGN_IN)) {
        true => Ok(()),
        false => Err(refusal(
            "This change needs a recent sign-in. Sign out, sign in again and repeat it.",
        )),
    }
}
