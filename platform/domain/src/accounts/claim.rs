//! Giving a name to a new or renamed user or organisation.
//!
//! Two names look alike if they have the same skeleton: the name without separators, and with each
//! group of confusable characters replaced by one of them.

use platform_db::{DbError, SqlBuilder, sql};

use crate::AccountId;
use crate::accounts::former_names::is_reserved_for_other;
use crate::accounts::name::{PRIVILEGED, RESERVED};
use crate::accounts::{CreateUserError, UserName, UserNameError};
use crate::audit::Actor;
use crate::name_bindings::{Kind, Name};
use crate::name_history;
use crate::organizations::Change;

/// The replacements that turn a lower-case name into its skeleton, in order. The index
/// `users_skeleton` repeats them, so changing them needs a new index.
const FOLDS: [(&str, &str); 7] = [
    ("-", ""),
    ("_", ""),
    (".", ""),
    ("0", "o"),
    ("1", "l"),
    ("i", "l"),
    ("rn", "m"),
];

impl<E: From<DbError>> Change<E> {
    /// Checks a name, and adds statements that fail if another account has it or one that looks
    /// like it, or if it is reserved or bound. They also end the redirect from the name. Call it after
    /// `Accounts::refresh_reservation` and before writing the name.
    pub(crate) fn claim_name(
        &mut self,
        account: AccountId,
        name: &str,
        refuse: fn(CreateUserError) -> E,
    ) -> Result<(), E> {
        UserName::new(name).map_err(|error| refuse(error.into()))?;
        let (key, folded) = (name.to_ascii_lowercase(), skeleton(name));
        if RESERVED.iter().any(|reserved| skeleton(reserved) == folded) {
            return Err(refuse(UserNameError::LooksReserved.into()));
        }
        let other = |expression: &str, value: &str| {
            let text = format!("SELECT id FROM users WHERE {expression} = $1 AND id <> $2 LIMIT 1");
            sql!(text, value, account)
        };
        let taken = CreateUserError::NameTaken(name.to_owned());
        let of_app = "SELECT id FROM apps WHERE slug = $1 AND owner_id <> $2";
        self.forbid(sql!(of_app, key, account), refuse(taken.clone()));
        self.forbid(other("name_key", &key), refuse(taken));
        self.forbid(
            other(&skeleton_sql(), &folded),
            refuse(UserNameError::LookAlike.into()),
        );
        self.forbid(
            is_reserved_for_other(&key, account),
            refuse(UserNameError::Held.into()),
        );
        let is_new = "AND NOT EXISTS (SELECT 1 FROM user_redirects d WHERE d.name_key = $1 AND d.user_id = $2)";
        let mirrored = SqlBuilder::new(Name::of_site(Kind::Image, &key).is_bound())
            .push(sql!(is_new, key, account))
            .build();
        self.forbid(mirrored, refuse(UserNameError::Mirrored.into()));
        // Without an actor, the caller is the operator's command line or the server's first start.
        let actor = Actor::current();
        if is_privileged(name) && actor != Actor::default() {
            let administrator = "SELECT id FROM users WHERE id = $1 AND is_admin = 1";
            self.require(
                sql!(administrator, actor.account.unwrap_or(AccountId(0))),
                refuse(UserNameError::Privileged.into()),
            );
        }
        self.batch.push(name_history::keep_redirect(&key));
        self.batch
            .push(sql!("DELETE FROM user_redirects WHERE name_key = $1", key));
        Ok(())
    }
}

/// Returns whether only a site administrator may give this name to an account.
pub(super) fn is_privileged(name: &str) -> bool {
    let folded = skeleton(name);
    PRIVILEGED.iter().any(|name| skeleton(name) == folded)
}

fn skeleton(name: &str) -> String {
    let fold = |name: String, (from, to): &(&str, &str)| name.replace(from, to);
    FOLDS.iter().fold(name.to_ascii_lowercase(), fold)
}

fn skeleton_sql() -> String {
    let fold = |sql, (from, to): &(&str, &str)| format!("replace({sql}, '{from}', '{to}')");
    FOLDS.iter().fold("name_key".to_owned(), fold)
}

#[cfg(test)]
mod tests {
    use super::skeleton_sql;

    #[test]
    fn the_index_has_the_expression_of_the_query() {
        assert!(include_str!("../schema/account_services.sql").contains(&skeleton_sql()));
    }
}
