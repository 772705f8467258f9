use platform_db::{DbError, Guard, Statement, sql};
use platform_jobs::Event as _;
use storage_node_api::Timestamp;

use crate::Failure;
use crate::accounts::create::{check_email, check_full_name, check_login_name};
use crate::accounts::emails::{remove, verified_by_other};
use crate::accounts::link::{Purpose, revoke_links};
use crate::accounts::{
    Accounts, CreateUserError, PasswordError, Profile, ProfileError, User, Visibility,
};
use crate::audit::Event;
use crate::organizations::Change;
use crate::published::AudienceWidened;

/// The changes to an account; `None` keeps a setting.
#[derive(Clone, Copy, Default)]
pub struct AccountEdit<'a> {
    /// Its password.
    pub password: Option<&'a str>,
    /// Its primary address. A new one replaces the old one and counts as verified, so only
    /// administrators may set it.
    pub email: Option<&'a str>,
    /// The person's name.
    pub full_name: Option<&'a str>,
    /// See [`User::login_name`].
    pub login_name: Option<&'a str>,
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
    /// Its description, website and location.
    pub profile: Profile<'a>,
    /// Whether signed-in users see its primary address.
    pub shows_email: Option<bool>,
    /// Whether its commits have that address too.
    pub has_email_in_commits: Option<bool>,
    /// The most repositories that it may own; negative for no limit.
    pub max_repositories: Option<i64>,
    /// Whether it may create organisations.
    pub may_create_organizations: Option<bool>,
}

impl AccountEdit<'_> {
    fn apply(&self, user: &User) -> User {
        let email = self.email.unwrap_or(&user.email);
        let Profile {
            description,
            website,
            location,
        } = self.profile;
        User {
            email: email.to_owned(),
            is_email_verified: user.is_email_verified || email != user.email,
            description: description.unwrap_or(&user.description).to_owned(),
            website: website.unwrap_or(&user.website).to_owned(),
            location: location.unwrap_or(&user.location).to_owned(),
            shows_email: self.shows_email.unwrap_or(user.shows_email),
            has_email_in_commits: self
                .has_email_in_commits
                .unwrap_or(user.has_email_in_commits),
            max_repositories: self
                .max_repositories
                .unwrap_or(user.max_repositories)
                .max(-1),
            may_create_organizations: self
                .may_create_organizations
                .unwrap_or(user.may_create_organizations),
            full_name: self.full_name.unwrap_or(&user.full_name).to_owned(),
            login_name: self.login_name.unwrap_or(&user.login_name).to_owned(),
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
    /// A field of the profile breaks a rule.
    #[error(transparent)]
    Profile(#[from] ProfileError),
    /// The password reset link is unknown, used or expired.
    #[error("this link has expired or was already used")]
    InvalidLink,
    /// The change would let a service account sign in, or act outside its organisation.
    #[error("a service account has no password, email address, repositories or site-wide rights")]
    ServiceAccount,
    /// No administrator would remain.
    #[error(
        "\"{0}\" is the last active administrator: make another account an administrator first"
    )]
    LastAdministrator(String),
    /// The account changed after it was read.
    #[error("user \"{0}\" was changed at the same time; reload it and try again")]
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
            Self::Invalid(_) | Self::Profile(_) | Self::LastAdministrator(_) => Failure::Invalid,
            Self::ServiceAccount => Failure::Invalid,
            Self::InvalidLink => Failure::NotFound,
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
    #[boxed::future]
    pub async fn edit(&self, user: &User, edit: AccountEdit<'_>) -> Result<User, EditAccountError> {
        let mut change = Change::new();
        let edited = self.plan_edit(user, edit, &mut change).await?;
        if edited == *user {
            return Ok(edited);
        }
        if edit.password.is_some() {
            let event = Event::new("password.change", &user.name).owner(user.id);
            change.batch.push(event.statement(&self.db));
        }
        change.execute(&self.db, None).await.map(|()| edited)
    }

    /// Adds the statements of an edit to `change`, and returns the edited account.
    pub(super) async fn plan_edit(
        &self,
        user: &User,
        edit: AccountEdit<'_>,
        change: &mut Change<EditAccountError>,
    ) -> Result<User, EditAccountError> {
        edit.email.map(check_email).transpose()?;
        edit.full_name.map(check_full_name).transpose()?;
        edit.login_name.map(check_login_name).transpose()?;
        edit.profile.check()?;
        let mut edited = edit.apply(user);
        if user.service_of.is_some() && (edit.password.is_some() || !stays_confined(user, &edited))
        {
            return Err(EditAccountError::ServiceAccount);
        }
        let event = edit_event(user, &edited);
        if edit.password.is_none() && edited == *user {
            return Ok(edited);
        }
        // The time serves as a version, so it must rise whatever the clocks say.
        edited.updated = self.db.now().max(Timestamp(user.updated.millis() + 1));
        let password = match edit.password {
            Some(password) => Some(self.passwords.hash(password).await?),
            None => None,
        };
        if edited.email != user.email {
            let taken = CreateUserError::EmailTaken(edited.email.clone());
            change.forbid(verified_by_other(user.id, &edited.email), taken.into());
            change.batch.push(remove(user.id, &edited.email));
            change.batch.push(revoke_links(user.id, &user.email));
        }
        let changed = EditAccountError::Changed(user.name.clone());
        change.require(update(user, &edited, password), changed);
        if user.visibility == Visibility::Private && edited.visibility != Visibility::Private {
            AudienceWidened::Owner(user.id).publish(&self.db, &mut change.batch)?;
        }
        if is_administrator(user) && !is_administrator(&edited) {
            let last = EditAccountError::LastAdministrator(user.name.clone());
            change.require(an_administrator_remains(), last);
        }
        if edit.password.is_some() || edited.is_active != user.is_active {
            let sessions = "DELETE FROM tokens WHERE user_id = $1 AND kind = 'session'";
            change.batch.push(sql!(sessions, user.id));
            let links = "DELETE FROM account_links WHERE user_id = $1 AND purpose = $2";
            change
                .batch
                .push(sql!(links, user.id, Purpose::PasswordReset));
        }
        change
            .batch
            .extend(event.map(|event| event.statement(&self.db)));
        Ok(edited)
    }
}

/// Returns whether an edit keeps the settings that confine a service account.
fn stays_confined(user: &User, edited: &User) -> bool {
    edited.email == user.email
        && edited.is_restricted
        && edited.max_repositories == 0
        && !(edited.is_admin || edited.may_create_organizations || edited.must_change_password)
}

/// Returns an event with the new values of the changed settings, if there are any.
fn edit_event(user: &User, edited: &User) -> Option<Event> {
    let settings = |user: &User| {
        [
            ("email", user.email.clone()),
            ("full_name", user.full_name.clone()),
            ("login_name", user.login_name.clone()),
            ("description", user.description.clone()),
            ("website", user.website.clone()),
            ("location", user.location.clone()),
            ("visibility", user.visibility.as_str().to_owned()),
            ("active", user.is_active.to_string()),
            ("admin", user.is_admin.to_string()),
            ("restricted", user.is_restricted.to_string()),
            (
                "must_change_password",
                user.must_change_password.to_string(),
            ),
            ("hide_email", (!user.shows_email).to_string()),
            ("email_in_commits", user.has_email_in_commits.to_string()),
            ("max_repo_creation", user.max_repositories.to_string()),
            (
                "allow_create_organization",
                user.may_create_organizations.to_string(),
            ),
        ]
    };
    let before = settings(user);
    let changed = settings(edited).into_iter();
    let changed = changed.filter(|setting| !before.contains(setting));
    changed.fold(None, |event, (name, value)| {
        let event = event.unwrap_or_else(|| Event::new("user.edit", &user.name).owner(user.id));
        Some(event.detail(name, value))
    })
}

pub(super) fn is_administrator(user: &User) -> bool {
    user.is_admin && user.is_active
}

pub(super) fn an_administrator_remains() -> Statement {
    let any = sql!("SELECT id FROM users WHERE is_admin = 1 AND is_active = 1 LIMIT 1");
    any.guarded(Guard::AtLeast(1))
}

fn update(user: &User, edited: &User, password: Option<String>) -> Statement {
    sql!(
        "UPDATE users SET password = COALESCE($1, password), email = $2, \
         email_key = COALESCE($3, email_key), full_name = $4, is_active = $5, is_admin = $6, \
         visibility = $7, is_restricted = $8, must_change_password = $9, description = $10, \
         website = $11, location = $12, shows_email = $13, max_repositories = $14, \
         may_create_organizations = $15, updated = $16, login_name = $19, \
         has_email_in_commits = $20 \
         WHERE id = $17 AND updated = $18 AND is_deleted = 0",
        password,
        edited.email,
        (edited.email != user.email).then(|| edited.email.to_lowercase()),
        edited.full_name,
        edited.is_active,
        edited.is_admin,
        edited.visibility,
        edited.is_restricted,
        edited.must_change_password,
        edited.description,
        edited.website,
        edited.location,
        edited.shows_email,
        edited.max_repositories,
        edited.may_create_organizations,
        edited.updated,
        user.id,
        user.updated,
        edited.login_name,
        edited.has_email_in_commits,
    )
}

#[cfg(test)]
mod tests {
    use storage_node_api::ReadPoint;

    use super::{AccountEdit, EditAccountError};
    use crate::accounts::{PasswordError, Profile, SignInError};
    use crate::testing::{PASSWORD, forge, user};
    use crate::tokens::{NewToken, Scopes};
    use crate::{Forge, User, Viewer};

    const NOTHING: AccountEdit<'_> = AccountEdit {
        password: None,
        email: None,
        full_name: None,
        login_name: None,
        is_active: None,
        is_admin: None,
        visibility: None,
        is_restricted: None,
        must_change_password: None,
        profile: Profile {
            description: None,
            website: None,
            location: None,
        },
        shows_email: None,
        has_email_in_commits: None,
        max_repositories: None,
        may_create_organizations: None,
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
