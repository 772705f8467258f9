use platform_db::{DbError, sql};

use crate::accounts::{Accounts, CreateUserError, NewUser};

/// Random bytes of a generated password.
const PASSWORD_BYTES: usize = 15;
/// 32 characters that are hard to mistake for one another.
const ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";

/// Why there is still no administrator.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EnsureAdministratorError {
    /// The account could not be made.
    #[error("create the first administrator")]
    Create(#[source] CreateUserError),
    /// Whether there is one could not be read.
    #[error("look for an administrator")]
    Look(#[source] DbError),
}

impl Accounts {
    /// Makes the first administrator if there is none. Returns the password if
    /// it was generated: show it once, it is nowhere else. With several
    /// processes starting at once exactly one makes the account.
    #[boxed::future]
    pub async fn ensure_administrator(
        &self,
        name: &str,
        password: Option<&str>,
    ) -> Result<Option<String>, EnsureAdministratorError> {
        if self.has_administrator().await? {
            return Ok(None);
        }
        let generated = if password.is_none() {
            Some(self.generate_password())
        } else {
            None
        };
        let new = NewUser {
            name,
            email: &format!("{name}@localhost"),
            password: password.or(generated.as_deref()).unwrap_or_default(),
            is_admin: true,
            ..NewUser::default()
        };
        let planned = self.plan_create(&new).await;
        let (user, mut change) = planned.map_err(EnsureAdministratorError::Create)?;
        let other = "SELECT id FROM users WHERE is_admin = 1 AND id <> $1 LIMIT 1";
        change.forbid(
            sql!(other, user.id),
            CreateUserError::NameTaken(user.name.clone()),
        );
        let Err(error) = self.commit_create(user, change).await else {
            return Ok(generated);
        };
        match self.has_administrator().await? {
            // Another process was faster.
            true => Ok(None),
            false => Err(EnsureAdministratorError::Create(error)),
        }
    }

    async fn has_administrator(&self) -> Result<bool, EnsureAdministratorError> {
        let any = sql!("SELECT id FROM users WHERE is_admin = 1 LIMIT 1");
        let found = self.db.fetch_optional::<i64>(any).await;
        Ok(found.map_err(EnsureAdministratorError::Look)?.is_some())
    }

    /// Generates a random password.
    pub fn generate_password(&self) -> String {
        let mut bytes = [0; PASSWORD_BYTES];
        self.db.runtime().random.fill(&mut bytes);
        bytes
            .iter()
            .map(|byte| char::from(ALPHABET[usize::from(byte % 32)]))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::forge;

    #[tokio::test]
    async fn there_is_one_first_administrator() {
        let forge = forge().await;
        let accounts = &forge.accounts;
        let password = accounts
            .ensure_administrator("root", None)
            .await
            .unwrap()
            .unwrap();
        assert!(accounts.sign_in("root", &password).await.unwrap().is_admin);
        assert_eq!(accounts.ensure_administrator("root", None).await, Ok(None));
        assert_eq!(
            accounts
                .ensure_administrator("other", Some("password"))
                .await,
            Ok(None)
        );
        assert_eq!(accounts.by_name("other").await, Ok(None));
    }

    #[tokio::test]
    async fn a_given_password_is_not_shown() {
        let forge = forge().await;
        let given = Some("correct horse");
        assert_eq!(
            forge.accounts.ensure_administrator("root", given).await,
            Ok(None)
        );
        assert!(
            forge
                .accounts
                .sign_in("root", "correct horse")
                .await
                .unwrap()
                .is_admin
        );
    }
}
