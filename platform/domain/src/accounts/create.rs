use platform_db::ShortId;
use platform_db::{Constraint, DbError, sql};
use platform_jobs::Job;
use serde_json::json;
use storage_node_api::metadata::ExecuteError;

use crate::ObjectChanged;
use crate::accounts::emails::verified_by_other;
use crate::accounts::password::PasswordError;
use crate::accounts::{AccountMail, Accounts, User, UserNameError, Visibility};
use crate::audit::{Actor, Event};
use crate::limits::{EMAIL, FULL_NAME};
use crate::organizations::Change;
use crate::{AccountId, Failure};

/// What a new account is to be.
#[derive(Clone, Default)]
pub struct NewUser<'a> {
    /// Its name.
    pub name: &'a str,
    /// Its mail address; unique, like the name.
    pub email: &'a str,
    /// What the person calls themselves; may be empty.
    pub full_name: &'a str,
    /// See [`User::login_name`]; may be empty.
    pub login_name: &'a str,
    /// Its password.
    pub password: &'a str,
    /// May do everything.
    pub is_admin: bool,
    /// Its audience.
    pub visibility: Visibility,
    /// Whether it sees only its own repositories.
    pub is_restricted: bool,
    /// Whether the password must be changed before the account is used.
    pub must_change_password: bool,
    /// Whether nobody has confirmed the address, as in a sign-up without mail.
    pub is_email_unverified: bool,
    /// Whether to send a welcome mail, or a verification link to an unverified address.
    pub send_mail: bool,
}

/// An error from creating or renaming an account.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CreateUserError {
    /// The name breaks a rule.
    #[error(transparent)]
    Name(#[from] UserNameError),
    /// The mail address cannot be one.
    #[error("the email address \"{0}\" is not valid")]
    Email(String),
    /// Over [`FULL_NAME`] or with control characters.
    #[error("a full name has at most {FULL_NAME} bytes and no control characters")]
    FullName,
    /// Over [`FULL_NAME`] or with control characters.
    #[error("a login name has at most {FULL_NAME} bytes and no control characters")]
    LoginName,
    /// The password breaks a rule or could not be hashed.
    #[error(transparent)]
    Password(#[from] PasswordError),
    /// Another account has the name, in whatever case.
    #[error("user \"{0}\" already exists")]
    NameTaken(String),
    /// Another account has the address.
    #[error("the email address \"{0}\" is already used")]
    EmailTaken(String),
    /// The account no longer has this name.
    #[error("\"{0}\" was renamed or deleted at the same time")]
    Renamed(String),
    /// The new name would take the account out of its storage policy.
    #[error(
        "this account has a storage policy: an operator must first add \"{0}\" to `frontend.domains`, or assign it with `devflow cluster residency assign`"
    )]
    LeavesDomain(String),
    /// The invitation is unknown, used, revoked or expired.
    #[error("this invitation has expired, was revoked or was already used")]
    InvalidInvitation,
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl CreateUserError {
    /// What kind of failure this is. A taken name counts as invalid, as Gitea
    /// has it.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Name(_) | Self::Email(_) | Self::FullName | Self::LoginName => Failure::Invalid,
            Self::NameTaken(_) | Self::EmailTaken(_) | Self::LeavesDomain(_) => Failure::Invalid,
            Self::Renamed(_) => Failure::Conflict,
            Self::InvalidInvitation => Failure::NotFound,
            Self::Password(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

impl Accounts {
    /// Creates an account atomically.
    #[boxed::future]
    pub async fn create(&self, new: NewUser<'_>) -> Result<User, CreateUserError> {
        let (user, change) = self.plan_create(&new).await?;
        self.commit_create(user, change).await
    }

    /// Returns the account and a batch that creates it.
    pub(super) async fn plan_create(
        &self,
        new: &NewUser<'_>,
    ) -> Result<(User, Change<CreateUserError>), CreateUserError> {
        self.plan_create_with(new, Some(new.password)).await
    }

    /// Like [`plan_create`](Self::plan_create), with this password or none.
    pub(super) async fn plan_create_with(
        &self,
        new: &NewUser<'_>,
        password: Option<&str>,
    ) -> Result<(User, Change<CreateUserError>), CreateUserError> {
        let (id, now) = (
            AccountId(self.db.new_short_id(ShortId::Account, "users").await?),
            self.db.now(),
        );
        let mut change = Change::new();
        self.refresh_reservation(new.name).await?;
        change.claim_name(id, new.name, std::convert::identity)?;
        check_email(new.email)?;
        check_full_name(new.full_name)?;
        check_login_name(new.login_name)?;
        let password = match password {
            Some(password) => self.passwords.hash(password).await?,
            None => String::new(),
        };
        let user = User {
            email: new.email.to_owned(),
            is_email_verified: !new.is_email_unverified,
            full_name: new.full_name.to_owned(),
            login_name: new.login_name.to_owned(),
            is_admin: new.is_admin,
            visibility: new.visibility,
            is_restricted: new.is_restricted,
            must_change_password: new.must_change_password,
            ..User::new(id, new.name.to_owned(), now)
        };
        let email_key = match user.is_email_verified {
            true => user.email.to_lowercase(),
            false => format!("/{id}"),
        };
        let taken = CreateUserError::EmailTaken(user.email.clone());
        change.forbid(verified_by_other(id, &user.email), taken);
        change.batch.push(sql!(
            "INSERT INTO users (id, name, name_key, email, email_key, full_name, password, \
             is_admin, is_active, visibility, is_restricted, must_change_password, created, \
             updated, login_name) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, 1, $9, $10, $11, $12, $12, $13)",
            id,
            user.name,
            user.name.to_ascii_lowercase(),
            user.email,
            email_key,
            user.full_name,
            password,
            user.is_admin,
            user.visibility,
            user.is_restricted,
            user.must_change_password,
            now,
            user.login_name,
        ));
        ObjectChanged::new(
            "user",
            "created",
            json!({ "account": id, "login": user.name }),
        )
        .add_to(&self.db, &mut change.batch)?;
        change.batch.push(creation_event(&user).statement(&self.db));
        if new.send_mail {
            let (account, email) = (id, user.email.clone());
            let mail = match user.is_email_verified {
                true => AccountMail::Welcome { account },
                false => AccountMail::Verification { account, email },
            };
            mail.enqueue(&self.db, &mut change.batch)?;
        }
        Ok((user, change))
    }

    pub(super) async fn commit_create(
        &self,
        user: User,
        change: Change<CreateUserError>,
    ) -> Result<User, CreateUserError> {
        match change.execute(&self.db, None).await {
            Ok(()) => Ok(user),
            // Another batch took the name or the address after the guards had passed.
            Err(CreateUserError::Db(DbError::Execute(ExecuteError::Constraint {
                kind: Constraint::Unique,
                what,
                ..
            }))) => Err(match what.contains("email") {
                true => CreateUserError::EmailTaken(user.email),
                false => CreateUserError::NameTaken(user.name),
            }),
            Err(error) => Err(error),
        }
    }
}

fn creation_event(user: &User) -> Event {
    let event = Event::new("user.create", &user.name)
        .owner(user.id)
        .detail("email", &user.email)
        .detail("admin", user.is_admin);
    let actor = Actor::current();
    // An anonymous client is the new user signing up.
    match actor.name.is_empty() && actor.address.is_some() {
        true => event.by(user),
        false => event,
    }
}

pub(super) fn check_full_name(full_name: &str) -> Result<(), CreateUserError> {
    if full_name.len() > FULL_NAME || full_name.chars().any(char::is_control) {
        return Err(CreateUserError::FullName);
    }
    Ok(())
}

pub(super) fn check_login_name(login_name: &str) -> Result<(), CreateUserError> {
    check_full_name(login_name).map_err(|_| CreateUserError::LoginName)
}

/// Refuses text that cannot be an email address.
pub fn check_email(email: &str) -> Result<(), CreateUserError> {
    let well_formed = email.len() <= EMAIL
        && !email
            .chars()
            .any(|c| c.is_control() || c.is_whitespace() || "<>\"(),;:\\".contains(c))
        && email.split_once('@').is_some_and(|(local, domain)| {
            !local.is_empty()
                && !domain.is_empty()
                && !domain.contains('@')
                && !domain.starts_with('.')
                && !domain.ends_with('.')
        });
    if well_formed {
        Ok(())
    } else {
        Err(CreateUserError::Email(email.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::{CreateUserError, NewUser};
    use crate::testing::forge;

    fn new<'a>(name: &'a str, email: &'a str) -> NewUser<'a> {
        NewUser {
            name,
            email,
            password: "correct horse",
            ..NewUser::default()
        }
    }

    #[tokio::test]
    async fn names_and_addresses_are_unique_whatever_their_case() {
        let forge = forge().await;
        let alice = forge
            .accounts
            .create(new("Alice", "Alice@Example.org"))
            .await
            .unwrap();
        assert_eq!(
            forge.accounts.by_name("aLICE").await.unwrap(),
            Some(alice.clone())
        );
        let point = storage_node_api::ReadPoint::Linearizable;
        let found = forge.accounts.by_id(alice.id, point).await.unwrap();
        assert_eq!(found, Some(alice));
        let taken = forge
            .accounts
            .create(new("alice", "other@example.org"))
            .await;
        assert_eq!(taken, Err(CreateUserError::NameTaken("alice".to_owned())));
        let taken = forge.accounts.create(new("bob", "alice@example.org")).await;
        assert_eq!(
            taken,
            Err(CreateUserError::EmailTaken("alice@example.org".to_owned()))
        );
        assert_eq!(forge.accounts.by_name("bob").await.unwrap(), None);
    }

    #[tokio::test]
    async fn what_is_no_address_is_refused() {
        let forge = forge().await;
        for email in [
            "", "a", "@b", "a@", "a@b@c", "a b@c", "a@b\n", "a@.b", "<a@b>",
        ] {
            let refused = forge.accounts.create(new("bob", email)).await;
            assert_eq!(refused, Err(CreateUserError::Email(email.to_owned())));
        }
    }
}
