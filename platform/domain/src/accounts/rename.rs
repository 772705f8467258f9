//! Renaming users and organisations. A former name redirects to the account until another account
//! takes it, which a reservation prevents (`former_names`).

use platform_db::sql;
use serde_json::json;

use crate::ObjectChanged;
use crate::accounts::former_names::remember_name;
use crate::accounts::{Accounts, CreateUserError, Owner};
use crate::audit::Event;
use crate::name_bindings::subjects;
use crate::name_history;
use crate::organizations::Change;
use crate::repositories::residency::domain_of_owner;

impl Accounts {
    /// Renames a user or an organisation, unless it was renamed or deleted since it was read.
    #[boxed::future]
    pub async fn rename(&self, account: &Owner, name: &str) -> Result<(), CreateUserError> {
        if name == account.name {
            return Ok(());
        }
        crate::read_only::note_owner(account.id.0);
        let domain = |name: &str| domain_of_owner(&self.db, &self.domains, name);
        if domain(&account.name).is_some_and(|old| domain(name) != Some(old)) {
            return Err(CreateUserError::LeavesDomain(name.to_owned()));
        }
        let mut change = Change::new();
        // A change of case keeps the name, which may be older than the rule against look-alikes.
        if !name.eq_ignore_ascii_case(&account.name) {
            self.refresh_reservation(name).await?;
            self.refresh_publishers(sql!("u.id = $1", account.id))
                .await?;
            change.claim_name(account.id, name, std::convert::identity)?;
            change.batch.extend(name_history::keep_account(account.id));
            change
                .batch
                .push(name_history::record(&self.db, None, account.id.0, name));
            change.batch.push(remember_name(account.id, &account.name));
            change
                .batch
                .push(subjects::keep_account(account.id, &account.name));
        }
        let update = sql!(
            "UPDATE users SET name = $1, name_key = $2, updated = updated + 1 \
             WHERE id = $3 AND name = $4 AND is_deleted = 0",
            name,
            name.to_ascii_lowercase(),
            account.id,
            account.name,
        );
        change.require(update, CreateUserError::Renamed(account.name.clone()));
        let action = match account.is_organization {
            true => "organization.rename",
            false => "user.rename",
        };
        let kind = if account.is_organization {
            "organization"
        } else {
            "installation_target"
        };
        ObjectChanged::new(
            kind,
            "renamed",
            json!({ "account": account.id, "changes": { "login": { "from": account.name } } }),
        )
        .of_owner(account.id)
        .add_to(&self.db, &mut change.batch)?;
        let event = Event::new(action, name).detail("from", &account.name);
        change
            .batch
            .push(event.owner(account.id).statement(&self.db));
        change.execute(&self.db, None).await
    }
}
