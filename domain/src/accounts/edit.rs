use platform_db::{DbError, time};
use storage_node_api::Timestamp;
use storage_node_api::metadata::{ExecuteError, Guard, Statement};

use crate::Failure;
use crate::accounts::{Accounts, PasswordError, User};

/// What is to change of an account; `None` leaves it as it is.
#[derive(Clone, Copy, Default)]
pub struct AccountEdit<'a> {
    /// Its password.
    pub password: Option<&'a str>,
    /// May sign in.
    pub is_active: Option<bool>,
    /// May do everything.
    pub is_admin: Option<bool>,
}

/// Why an account was not changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EditAccountError {
    /// The password breaks a rule or could not be hashed.
    #[error(transparent)]
    Password(#[from] PasswordError),
    /// Nobody could administer the forge any more.
    #[error(
        "\"{0}\" is the last active administrator: make another account an administrator first"
    )]
    LastAdministrator(String),
    /// Somebody else changed it since it was read.
    #[error("user \"{0}\" was changed meanwhile; look at it and try again")]
    Changed(String),
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl EditAccountError {
    /// What kind of failure this is.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Password(error) => error.failure(),
            Self::LastAdministrator(_) => Failure::Invalid,
            Self::Changed(_) => Failure::Conflict,
            Self::Db(error) => error.failure(),
        }
    }
}

/// Statements of the batch, by index.
const IS_AS_READ: usize = 0;
const HAS_ADMINISTRATOR: usize = 1;

impl Accounts {
    /// Changes an account that was read before, if nobody else has changed it
    /// since; all of it or nothing.
    ///
    /// A new password, and being disabled or enabled, end all its sessions. Its
    /// tokens and keys stay, and are good for nothing while it is disabled.
    pub async fn edit(&self, user: &User, edit: AccountEdit<'_>) -> Result<User, EditAccountError> {
        let edited = User {
            is_active: edit.is_active.unwrap_or(user.is_active),
            is_admin: edit.is_admin.unwrap_or(user.is_admin),
            // Later than before, whatever the clocks say: it tells one state from the next.
            updated: self.db.now().max(Timestamp(user.updated.millis() + 1)),
            ..user.clone()
        };
        let ends_sessions = edit.password.is_some() || edited.is_active != user.is_active;
        if !ends_sessions && edited.is_admin == user.is_admin {
            return Ok(user.clone());
        }
        let password = match edit.password {
            Some(password) => Some(self.passwords.hash(password).await?),
            None => None,
        };
        let mut statements = vec![update(user, &edited, password)];
        if is_administrator(user) && !is_administrator(&edited) {
            let sql = "SELECT id FROM users WHERE is_admin = 1 AND is_active = 1 LIMIT 1";
            statements.push(Statement::new(sql, []).guarded(Guard::AtLeast(1)));
        }
        if ends_sessions {
            let sql = "DELETE FROM tokens WHERE user_id = $1 AND kind = 'session'";
            statements.push(Statement::new(sql, [user.id.into()]));
        }
        match self.db.execute_raw(statements).await {
            Ok(_) => Ok(edited),
            Err(ExecuteError::Guard { statement, .. }) if statement == IS_AS_READ => {
                Err(EditAccountError::Changed(edited.name))
            }
            Err(ExecuteError::Guard { statement, .. }) if statement == HAS_ADMINISTRATOR => {
                Err(EditAccountError::LastAdministrator(edited.name))
            }
            Err(error) => Err(DbError::from(error).into()),
        }
    }
}

fn is_administrator(user: &User) -> bool {
    user.is_admin && user.is_active
}

fn update(user: &User, edited: &User, password: Option<String>) -> Statement {
    let update = Statement::new(
        "UPDATE users SET password = COALESCE($1, password), is_active = $2, is_admin = $3, \
         updated = $4 WHERE id = $5 AND updated = $6",
        [
            password.into(),
            edited.is_active.into(),
            edited.is_admin.into(),
            time(edited.updated),
            user.id.into(),
            time(user.updated),
        ],
    );
    update.guarded(Guard::Rows(1))
}

#[cfg(test)]
mod tests {
    use storage_node_api::ReadPoint;

    use super::{AccountEdit, EditAccountError};
    use crate::accounts::{PasswordError, SignInError};
    use crate::testing::{PASSWORD, forge, user};
    use crate::tokens::{NewToken, Scopes};
    use crate::{Forge, User, Viewer};

    const NEW: AccountEdit<'_> = AccountEdit {
        password: Some("battery staple"),
        is_active: None,
        is_admin: None,
    };
    const DISABLE: AccountEdit<'_> = AccountEdit {
        password: None,
        is_active: Some(false),
        is_admin: None,
    };
    const DEMOTE: AccountEdit<'_> = AccountEdit {
        password: None,
        is_active: None,
        is_admin: Some(false),
    };
    const PROMOTE: AccountEdit<'_> = AccountEdit {
        password: None,
        is_active: None,
        is_admin: Some(true),
    };

    async fn is_present(forge: &Forge, viewer: &Viewer) -> bool {
        let point = ReadPoint::Linearizable;
        forge.present(viewer, point).await.unwrap().user().is_some()
    }

    #[tokio::test]
    async fn a_new_password_ends_what_the_old_one_opened() {
        let forge = forge().await;
        let (alice, bob) = (user(&forge, "alice").await, user(&forge, "bob").await);
        let session = forge.tokens.open_session(&alice).await.unwrap();
        let of_bob = forge.tokens.open_session(&bob).await.unwrap();
        let by_password = Viewer::with_password(alice.clone());
        assert!(is_present(&forge, &by_password).await);
        let edited = forge.accounts.edit(&alice, NEW).await.unwrap();
        assert!(!is_present(&forge, &by_password).await);
        assert!(is_present(&forge, &Viewer::with_password(edited.clone())).await);
        let old = forge.accounts.sign_in("alice", PASSWORD).await;
        assert_eq!(old, Err(SignInError::Wrong));
        let new = forge.accounts.sign_in("alice", "battery staple").await;
        assert_eq!(new, Ok(edited));
        assert!(forge.tokens.resume_session(&session).await.is_err());
        assert!(forge.tokens.resume_session(&of_bob).await.is_ok());
        // Whoever gave the old password just before gets no session just after.
        let late = forge.tokens.open_session(&alice).await;
        assert_eq!(late, Err(SignInError::Wrong));
    }

    #[tokio::test]
    async fn a_disabled_account_has_nothing_until_it_is_enabled() {
        let forge = forge().await;
        let alice = user(&forge, "alice").await;
        let new = NewToken {
            name: "ci",
            scopes: Scopes::all(),
            expires: None,
        };
        let (_, token) = forge.tokens.create(alice.id, new).await.unwrap();
        let session = forge.tokens.open_session(&alice).await.unwrap();
        let disabled = forge.accounts.edit(&alice, DISABLE).await.unwrap();
        assert_eq!(forge.accounts.by_name("alice").await, Ok(None));
        assert!(forge.tokens.authenticate(&token).await.is_err());
        let refused = forge.accounts.sign_in("alice", PASSWORD).await;
        assert_eq!(refused, Err(SignInError::Wrong));
        let found = forge.accounts.by_name_even_disabled("ALICE").await.unwrap();
        assert_eq!(found.as_ref(), Some(&disabled));
        let enable = AccountEdit {
            is_active: Some(true),
            ..AccountEdit::default()
        };
        forge.accounts.edit(&disabled, enable).await.unwrap();
        assert!(forge.accounts.sign_in("alice", PASSWORD).await.is_ok());
        assert!(forge.tokens.authenticate(&token).await.is_ok());
        assert!(forge.tokens.resume_session(&session).await.is_err());
    }

    #[tokio::test]
    async fn an_active_administrator_remains() {
        let forge = forge().await;
        let promote = async |user: &User| forge.accounts.edit(user, PROMOTE).await.unwrap();
        let alice = promote(&user(&forge, "alice").await).await;
        let last = Err(EditAccountError::LastAdministrator("alice".to_owned()));
        for edit in [DISABLE, DEMOTE] {
            assert_eq!(forge.accounts.edit(&alice, edit).await, last);
        }
        let bob = promote(&user(&forge, "bob").await).await;
        let bob = forge.accounts.edit(&bob, DISABLE).await.unwrap();
        // One who cannot sign in does not count, and can be demoted.
        assert_eq!(forge.accounts.edit(&alice, DEMOTE).await, last);
        forge.accounts.edit(&bob, DEMOTE).await.unwrap();
        promote(&user(&forge, "carol").await).await;
        let demoted = forge.accounts.edit(&alice, DEMOTE).await.unwrap();
        assert!(!demoted.is_admin);
    }

    #[tokio::test]
    async fn only_a_change_of_what_was_read_is_made() {
        let forge = forge().await;
        let alice = user(&forge, "alice").await;
        let short = AccountEdit {
            password: Some("short"),
            ..DISABLE
        };
        let refused = forge.accounts.edit(&alice, short).await;
        assert_eq!(refused, Err(PasswordError::TooShort.into()));
        let session = forge.tokens.open_session(&alice).await.unwrap();
        let same = forge.accounts.edit(&alice, DEMOTE).await;
        assert_eq!(same, Ok(alice.clone()));
        let admin = forge.accounts.edit(&alice, PROMOTE).await.unwrap();
        assert!(forge.tokens.resume_session(&session).await.is_ok());
        let late = forge.accounts.edit(&alice, NEW).await;
        assert_eq!(late, Err(EditAccountError::Changed("alice".to_owned())));
        assert_eq!(forge.accounts.sign_in("alice", PASSWORD).await, Ok(admin));
    }
}
