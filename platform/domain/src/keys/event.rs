use platform_db::{DbError, Statement, sql};
use serde_json::json;

use crate::AccountId;
use crate::ObjectChanged;
use crate::audit::Event;
use crate::keys::{Key, KeyOwner, Keys};

/// A change to a key.
#[derive(Clone, Copy)]
pub(super) enum Change {
    Create,
    Delete,
}

impl Keys {
    /// Returns the statement that records a change in the audit log.
    pub(super) async fn audit(&self, key: &Key, change: Change) -> Result<Statement, DbError> {
        let action = match (key.owner, change) {
            (KeyOwner::Account(_), Change::Create) => "ssh_key.create",
            (KeyOwner::Account(_), Change::Delete) => "ssh_key.delete",
            (KeyOwner::Repository { .. }, Change::Create) => "deploy_key.create",
            (KeyOwner::Repository { .. }, Change::Delete) => "deploy_key.delete",
        };
        let event = match key.owner {
            KeyOwner::Account(account) => Event::new(action, &key.title).owner(account),
            KeyOwner::Repository { repository, by } => {
                let query = "SELECT u.id, u.name AS owner_name, r.name FROM repositories r \
                             JOIN users u ON u.id = r.owner_id WHERE r.id = $1";
                let found: Option<(AccountId, String, String)> =
                    self.db.fetch_optional(sql!(query, repository)).await?;
                let (owner, target) = match found {
                    Some((id, owner, name)) => (id, format!("{owner}/{name}")),
                    None => (by, repository.to_string()),
                };
                Event::new(action, target)
                    .owner(owner)
                    .repository(repository)
                    .detail("title", &key.title)
                    .detail("read_only", key.read_only)
            }
        };
        let kind = action.split('.').next().unwrap_or(action);
        Ok(event
            .detail("credential", format!("{kind} {}", key.id))
            .detail("fingerprint", &key.fingerprint)
            .statement(&self.db))
    }

    /// Returns a batch of the statements of a change, with its event if the key is a deploy key.
    pub(super) async fn with_event(
        &self,
        statements: Vec<Statement>,
        key: &Key,
        action: &str,
    ) -> Result<platform_db::Batch, DbError> {
        let mut batch = statements.into();
        if let KeyOwner::Repository { repository, .. } = key.owner {
            let details = json!({ "id": key.id, "key": key.content, "title": key.title, "read_only": key.read_only, "created_at": key.created });
            ObjectChanged::new("deploy_key", action, details)
                .of_key(repository)
                .add_to(&self.db, &mut batch)?;
        }
        Ok(batch)
    }
}
