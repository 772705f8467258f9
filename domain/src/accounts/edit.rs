use platform_db::{Batch, DbError, Guard, Statement, sql};
use storage_node_api::Timestamp;

use crate::Failure;
use crate::accounts::create::{check_email, check_full_name};
use crate::accounts::{Accounts, CreateUserError, PasswordError, User, Visibility};

/// The changes to an account; `None` keeps a setting.
#[derive(Clone, Copy, Default)]
pub struct AccountEdit<'a> {
    /// Its password.
    pub password: Option<&'a str>,
    /// Its email address.
    pub email: Option<&'a str>,
    /// The person's name.
    pub full_name: Option<&'a str>,
    /// False disables the account: it cannot sign in, and it is hidden with all that it owns.
    pub is_active: Option<bool>,
    /// Whether it is a site administrator.
    pub is_admin: Option<bool>,
    /// Its audience.
    pub visibility: Option<Visibility>,
    /// Whether it sees only its own repositories.
    pub is_restricted: Option<bool>,
    /// Whether the password must be changed before the account is used.
    pub must_change_password: Option<bool>,
}

impl AccountEdit<'_> {
    fn apply(&self, user: &User) -> User {
        User {
            email: self.email.unwrap_or(&user.email).to_owned(),
            full_name: self.full_name.unwrap_or(&user.full_name).to_owned(),
            is_active: self.is_active.unwrap_or(user.is_active),
            is_admin: self.is_admin.unwrap_or(user.is_admin),
            visibility: self.visibility.unwrap_or(user.visibility),
            is_restricted: self.is_restricted.unwrap_or(user.is_restricted),
            must_change_password: self
                .must_change_password
                .unwrap_or(user.must_change_password),
            ..user.clone()
        }
    }
}

/// An error from changing an account.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EditAccountError {
    /// The password breaks a rule or could not be hashed.
    #[error(transparent)]
    Password(#[from] PasswordError),
    /// The email address or full name could not be given to a new account either.
    #[error(transparent)]
    Invalid(#[from] CreateUserError),
    /// No administrator would remain.
    #[error(
        "\"{0}\" is the last active administrator: make another account an administrator first"
    )]
    LastAdministrator(String),
    /// The account changed after it was read.
    #[error("user \"{0}\" was changed meanwhile; look at it and try again")]
    Changed(String),
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl EditAccountError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Password(error) => error.failure(),
            Self::Invalid(_) | Self::LastAdministrator(_) => Failure::Invalid,
            Self::Changed(_) => Failure::Conflict,
            Self::Db(error) => error.failure(),
        }
    }
}

impl Accounts {
    /// Changes an account atomically, unless it has changed since it was read.
    ///
    /// A new password, and being disabled or enabled, end all its sessions. Its tokens and keys
    /// stay, and are refused while it is disabled.
    pub async fn edit(&self, user: &User, edit: AccountEdit<'_>) -> Result<User, EditAccountError> {
        edit.email.map(check_email).transpose()?;
        edit.full_name.map(check_full_name).transpose()?;
        let mut edited = edit.apply(user);
        if edit.password.is_none() && edited == *user {
            return Ok(edited);
        }
        // The time serves as a version, so it must rise whatever the clocks say.
        edited.updated = self.db.now().max(Timestamp(user.updated.millis() + 1));
        let password = match edit.password {
            Some(password) => Some(self.passwords.hash(password).await?),
            None => None,
        };
        let mut batch = Batch::new();
        let is_unchanged = batch.push(update(user, &edited, password));
        if is_administrator(user) && !is_administrator(&edited) {
            batch.push(an_administrator_remains());
        }
        if edit.password.is_some() || edited.is_active != user.is_active {
            let sessions = "DELETE FROM tokens WHERE user_id = $1 AND kind = 'session'";
            batch.push(sql!(sessions, user.id));
        }
        let Err(error) = self.db.execute(batch).await else {
            return Ok(edited);
        };
        Err(match error.failed_guard() {
            Some(guard) if guard == is_unchanged => EditAccountError::Changed(edited.name),
            Some(_) => EditAccountError::LastAdministrator(edited.name),
            None if error.failed_constraint().is_some() => {
                CreateUserError::EmailTaken(edited.email).into()
            }
            None => error.into(),
        })
    }
}

pub(super) fn is_administrator(user: &User) -> bool {
    user.is_admin && user.is_active
}

pub(super) fn an_administrator_remains() -> Statement {
    let any = sql!("SELECT id FROM users WHERE is_admin = 1 AND is_active = 1 LIMIT 1");
    any.guarded(Guard::AtLeast(1))
}

fn update(user: &User, edited: &User, password: Option<String>) -> Statement {
    let update = sql!(
        "UPDATE users SET password = COALESCE($1, password), email = $2, email_key = $3, \
         full_name = $4, is_active = $5, \
         is_admin = $6, visibility = $7, is_restricted = $8, must_change_password = $9, \
         updated = $10 WHERE id = $11 AND updated = $12 AND is_deleted = 0",
        password,
        edited.email,
        edited.email.to_lowercase(),
        edited.full_name,
        edited.is_active,
        edited.is_admin,
        edited.visibility,
        edited.is_restricted,
        edited.must_change_password,
        edited.updated,
        user.id,
        user.updated,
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

    const NOTHING: AccountEdit<'_> = AccountEdit {
        password: None,
        email: None,
        full_name: None,
        is_active: None,
        is_admin: None,
        visibility: None,
        is_restricted: None,
        must_change_password: None,
    };
    const NEW: AccountEdit<'_> = AccountEdit {
        password: Some("battery staple"),
        ..NOTHING
    };
    const DISABLE: AccountEdit<'_> = AccountEdit {
        is_active: Some(false),
        ..NOTHING
    };
    const DEMOTE: AccountEdit<'_> = AccountEdit {
        is_admin: Some(false),
        ..NOTHING
    };
    const PROMOTE: AccountEdit<'_> = AccountEdit {
        is_admin: Some(true),
        ..NOTHING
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
