//! Deleting accounts.
//!
//! One batch removes the credentials, strips the account's row of all personal data and marks what
//! it owned for erasure, which background jobs then carry out.

use std::sync::PoisonError;

use platform_db::{Batch, DbError, Guard, Statement, sql};
use serde_json::json;

use crate::ObjectChanged;
use crate::accounts::edit::{an_administrator_remains, is_administrator};
use crate::accounts::{Accounts, User};
use crate::audit::{Actor, Event};
use crate::avatars::AvatarHolder;
use crate::name_bindings::subjects;
use crate::name_history;
use crate::organizations::{forget_account, owns_none_alone};
use crate::repositories::{RESTORABLE, hand_over_restorable};
use crate::{AccountId, Failure};

/// A kind of data that accounts own. In its statements `$1` is the account's id.
#[derive(Clone, Copy, Debug)]
pub struct OwnedData {
    /// The plural noun for messages, such as `packages`.
    pub name: &'static str,
    /// A query that returns a row if the account owns any that is not deleted.
    pub exists: &'static str,
    /// Returns statements from other crates that delete what the module keeps in their tables, such
    /// as secrets. They run before `delete`.
    pub delete_foreign: Option<fn(AccountId) -> Vec<Statement>>,
    /// Statements that mark all of it for erasure, including what could still be restored.
    pub delete: &'static [&'static str],
}

const REPOSITORIES: OwnedData = OwnedData {
    name: "repositories",
    exists: "SELECT id FROM repositories WHERE owner_id = $1 AND state <> 'deleting' LIMIT 1",
    delete_foreign: Some(crate::permissions::fork_lock::release_forks_of_owner),
    delete: &[
        // With `updated` at 0, the reconciler's next run erases them.
        "UPDATE repositories SET state = 'deleting', updated = 0 WHERE owner_id = $1",
    ],
};

/// The removed repositories that nobody has taken over.
const REMOVED_REPOSITORIES: OwnedData = OwnedData {
    name: "deleted repositories",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &[
        "UPDATE removals SET state = 'purging' WHERE kind = 'repository' \
         AND thing IN (SELECT id FROM removed_repositories WHERE owner_id = $1)",
    ],
};

/// Users who delete their own account leave nobody to take these over.
const RESTORABLE_REPOSITORIES: OwnedData = OwnedData {
    name: "deleted repositories that can be restored",
    exists: RESTORABLE,
    delete_foreign: None,
    delete: &[],
};

/// Deploy keys that the account added to other repositories belong to those, and are paused.
const PERSONAL: [&str; 6] = [
    "DELETE FROM two_factor WHERE user_id = $1",
    "DELETE FROM recovery_codes WHERE user_id = $1",
    "DELETE FROM gpg_keys WHERE user_id = $1",
    "DELETE FROM tokens WHERE user_id = $1",
    "DELETE FROM keys WHERE user_id = $1 AND repository_id IS NULL",
    "DELETE FROM lfs_locks WHERE owner_id = $1",
];

/// The rows that lead to the account by an address or a link.
const REFERENCES: [&str; 3] = [
    "DELETE FROM user_emails WHERE user_id = $1",
    "DELETE FROM account_links WHERE user_id = $1",
    "DELETE FROM invitations WHERE inviter_id = $1 OR organization_id = $1",
];

/// An error from deleting an account.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeleteUserError {
    /// The account still owns data of this kind.
    #[error("the user still owns {0}: delete them first, or purge the user")]
    Owns(&'static str),
    /// No administrator would remain.
    #[error("the last active administrator cannot be deleted")]
    LastAdministrator,
    /// An organisation would have no owner.
    #[error("the user is the only owner of an organisation: add another owner or delete it first")]
    LastOwner,
    /// The account changed after it was read.
    #[error("the user was changed at the same time; try again")]
    Changed,
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl DeleteUserError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Owns(_) | Self::LastAdministrator | Self::LastOwner => Failure::Invalid,
            Self::Changed => Failure::Conflict,
            Self::Db(error) => error.failure(),
        }
    }
}

impl Accounts {
    /// Registers a kind of owned data, for all clones of this service.
    pub fn add_owned_data(&self, data: OwnedData) {
        let kinds = self.owned_data.write();
        kinds.unwrap_or_else(PoisonError::into_inner).push(data);
    }

    /// Returns the kinds of data that an account may own, in the order of their deletion.
    fn owned_kinds(&self, account: AccountId) -> Vec<OwnedData> {
        let is_own = Actor::current().account == Some(account);
        let mut kinds = vec![REPOSITORIES];
        kinds.extend(is_own.then_some(RESTORABLE_REPOSITORIES));
        kinds.push(REMOVED_REPOSITORIES);
        kinds.extend(
            self.owned_data
                .read()
                .unwrap_or_else(PoisonError::into_inner)
                .iter(),
        );
        kinds
    }

    /// Deletes an account for good and frees its address and its unreserved names. Unless `purge` is
    /// set, fails while the account owns anything, and its restorable repositories pass to the caller.
    #[boxed::future]
    pub async fn delete(&self, user: &User, purge: bool) -> Result<(), DeleteUserError> {
        crate::read_only::note_owner(user.id.0);
        // No valid name or address begins with a slash and lacks an at sign.
        let anonymize = sql!(
            "UPDATE users SET name = 'Ghost', name_key = $1, email = '', email_key = $1, \
             full_name = '', login_name = '', password = '', is_admin = 0, is_active = 0, \
             description = '', website = '', location = '', avatar = NULL, \
             is_deleted = 1 WHERE id = $2 AND updated = $3 AND is_deleted = 0",
            format!("/{}", user.id),
            user.id,
            user.updated,
        );
        let mut batch = Batch::new();
        batch.extend(name_history::keep_account(user.id));
        let mut guards = vec![(
            batch.push(anonymize.guarded(Guard::Rows(1))),
            DeleteUserError::Changed,
        )];
        if is_administrator(user) {
            guards.push((
                batch.push(an_administrator_remains()),
                DeleteUserError::LastAdministrator,
            ));
        }
        guards.push((
            batch.push(owns_none_alone(user.id)),
            DeleteUserError::LastOwner,
        ));
        batch.extend(forget_account(user.id).chain(crate::apps::forget_owner(user.id)));
        let action = match user.is_organization {
            true => "organization.delete",
            false => "user.delete",
        };
        deletion_event(user).add_to(&self.db, &mut batch)?;
        let event = Event::new(action, &user.name).detail("purge", purge);
        batch.push(event.owner(user.id).statement(&self.db));
        if let Some(organization) = user.service_of {
            let event = Event::new("service_account.delete", &user.name);
            batch.push(event.owner(organization).statement(&self.db));
        }
        batch.extend(self.retire_names(user).await?);
        batch.push(subjects::keep_account(user.id, &user.name));
        batch.extend(REFERENCES.map(|text| sql!(text, user.id)));
        // Without an avatar, the blob tables may not exist yet.
        if user.avatar.is_some() {
            batch.extend(AvatarHolder::Account(&user.into()).release(&self.blobs));
        }
        if !purge {
            batch.extend(hand_over_restorable(&self.db, user).await?);
        }
        for kind in self.owned_kinds(user.id) {
            if !purge {
                let owns_none = sql!(kind.exists, user.id).guarded(Guard::Rows(0));
                guards.push((batch.push(owns_none), DeleteUserError::Owns(kind.name)));
            }
            if let Some(delete_foreign) = kind.delete_foreign {
                batch.extend(delete_foreign(user.id));
            }
            batch.extend(kind.delete.iter().map(|text| sql!(*text, user.id)));
        }
        let automations = "DELETE FROM automations WHERE repository_id = 0 AND owner_id = $1";
        batch.push(sql!(automations, user.id));
        batch.extend(PERSONAL.map(|text| sql!(text, user.id)));
        self.db.execute(batch).await.map(drop).map_err(|error| {
            let failed = guards
                .into_iter()
                .find(|(index, _)| error.failed_guard() == Some(*index));
            failed.map_or(error.into(), |(_, refusal)| refusal)
        })
    }
}

fn deletion_event(account: &User) -> ObjectChanged {
    let kind = if account.is_organization {
        "organization"
    } else {
        "user"
    };
    ObjectChanged::new(
        kind,
        "deleted",
        json!({ "account": account.id, "login": account.name }),
    )
}
