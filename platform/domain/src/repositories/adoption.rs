//! Keeping a repository whole when its owner changes or is deleted.

use std::fmt::Debug;
use std::sync::{Arc, PoisonError};

use async_trait::async_trait;
use platform_db::{Batch, Db, DbError, Statement, sql};

use crate::audit::{Actor, Event};
use crate::{AccountId, Repositories, Repository, User};

/// A query for the restorable repositories of the account `$1`.
pub(crate) const RESTORABLE: &str = "SELECT r.id FROM removed_repositories r WHERE r.owner_id = $1 \
     AND EXISTS (SELECT 1 FROM removals m WHERE m.kind = 'repository' AND m.thing = r.id \
     AND m.state || '' = 'removed')";

/// A module's part of a transfer or a restore: it copies what the repository uses of a former owner.
///
/// The forge owns its steps, so a step must not hold the forge.
#[async_trait]
pub trait AdoptionStep: Debug + Send + Sync {
    /// Returns a bounded number of statements, without guards, that commit together with the change.
    /// `repository` already names its new owner.
    async fn prepare(&self, repository: &Repository) -> Result<Batch, DbError>;
}

impl Repositories {
    /// Adds a step to every transfer and restore, for all clones of this service.
    pub fn add_adoption_step(&self, step: Arc<dyn AdoptionStep>) {
        let steps = self.adoption_steps.write();
        steps.unwrap_or_else(PoisonError::into_inner).push(step);
    }

    /// Returns the statements of all steps.
    pub(super) async fn prepare_adoption(&self, repository: &Repository) -> Result<Batch, DbError> {
        let steps = (self.adoption_steps.read())
            .unwrap_or_else(PoisonError::into_inner)
            .clone();
        let mut batch = Batch::new();
        for step in steps {
            batch.append(step.prepare(repository).await?);
        }
        Ok(batch)
    }
}

/// Returns the statements that give an account's restorable repositories to the user who deletes it,
/// as private ones without collaborators. There are none unless that user could already restore them.
pub(crate) async fn hand_over_restorable(
    db: &Db,
    account: &User,
) -> Result<Vec<Statement>, DbError> {
    let Some(actor) = Actor::current().account.filter(|id| *id != account.id) else {
        return Ok(Vec::new());
    };
    let query = format!(
        "SELECT u.id, u.name, (SELECT count(*) FROM removed_repositories WHERE id IN ({RESTORABLE})) AS total \
         FROM users u WHERE u.id = $2 AND (u.is_admin = 1 OR EXISTS (SELECT 1 FROM organization_members o \
         WHERE o.organization_id = $1 AND o.account_id = $2 AND o.role = 'owner'))"
    );
    let found: Option<(AccountId, String, u64)> =
        db.fetch_optional(sql!(query, account.id, actor)).await?;
    let Some((recipient, name, count)) = found else {
        return Ok(Vec::new());
    };
    let tables = [
        "access",
        "collaborators",
        "repository_properties",
        "team_repositories",
    ];
    let deletions = tables.map(|table| {
        sql!(
            format!("DELETE FROM {table} WHERE repository_id IN ({RESTORABLE})"),
            account.id
        )
    });
    let mut statements = Vec::from(deletions);
    let update = format!(
        "UPDATE removed_repositories SET owner_id = $2, is_private = 1, is_internal = 0 \
         WHERE id IN ({RESTORABLE})"
    );
    statements.push(sql!(update, account.id, recipient));
    if count > 0 {
        let event = Event::new("repository.transfer_deleted", &account.name).owner(recipient);
        statements.push(
            event
                .detail("to", name)
                .detail("count", count)
                .statement(db),
        );
    }
    Ok(statements)
}
