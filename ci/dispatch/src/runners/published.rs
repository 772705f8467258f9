//! Revokes the registration tokens and the runners whose secrets were published.

use domain::AccountId;
use domain::audit::Event;
use domain::automations::Automations;
use domain::published::{CredentialsPublished, Revocation};
use platform_db::{Db, Guard, sql};
use platform_jobs::{JobError, Progress};

use super::tokens::delete_tokens;
use super::{GroupId, RunnerScope, ScopeKind};

/// The account to which the row `t` belongs; NULL for the site.
const OWNER: &str = "coalesce((SELECT r.owner_id FROM repositories r WHERE r.id = t.holder_id), \
                     nullif(t.holder_id, 0)) AS owner";

pub(crate) async fn revoke_published(
    db: Db,
    event: CredentialsPublished,
) -> Result<Progress, JobError> {
    let registration = |owner, statements| Revocation {
        owner,
        description: "a registration token for runners".to_owned(),
        event: Event::new("ci.runner_token.reset", "Registration token"),
        statements,
    };
    let select = format!("SELECT t.token_hash, {OWNER} FROM ci_runner_personal_tokens t");
    let personal: Vec<(String, Option<AccountId>)> =
        db.fetch_all(event.select(&select, "t.token_hash")).await?;
    for (hash, owner) in personal {
        // The same user would get the same token again, so its main token has to go.
        let parent = "SELECT t.id, t.kind, t.holder_id, t.group_id FROM ci_runner_tokens t \
                      JOIN ci_runner_personal_tokens p ON p.parent_hash = t.token_hash WHERE p.token_hash = $1";
        if let Some(row) = db.fetch_optional(sql!(parent, hash)).await? {
            event.revoke(&db, registration(owner, delete(row))).await?;
        }
    }
    let select =
        format!("SELECT t.id, t.kind, t.holder_id, t.group_id, {OWNER} FROM ci_runner_tokens t");
    let main: Vec<(i64, ScopeKind, i64, i64, Option<AccountId>)> =
        db.fetch_all(event.select(&select, "t.token_hash")).await?;
    for (id, kind, holder, group, owner) in main {
        let statements = delete((id, kind, holder, group));
        event.revoke(&db, registration(owner, statements)).await?;
    }
    let select = format!("SELECT t.id, t.name, {OWNER} FROM ci_runners t");
    let runners: Vec<(i64, String, Option<AccountId>)> =
        db.fetch_all(event.select(&select, "t.secret_hash")).await?;
    for (id, name, owner) in runners {
        let revocation = Revocation {
            owner,
            description: format!("the credentials of the runner \"{name}\""),
            event: Event::new("ci.runner.delete", name),
            statements: vec![
                Automations::forget(id),
                sql!("DELETE FROM ci_runners WHERE id = $1", id).guarded(Guard::Rows(1)),
            ],
        };
        event.revoke(&db, revocation).await?;
    }
    Ok(Progress::Done)
}

/// Returns the statements that delete a main token with its personal ones, unless it was reset meanwhile.
fn delete((id, kind, holder, group): (i64, ScopeKind, i64, i64)) -> Vec<platform_db::Statement> {
    let exists = sql!("SELECT id FROM ci_runner_tokens WHERE id = $1", id);
    let mut statements = vec![exists.guarded(Guard::Rows(1))];
    let group = (group != 0).then_some(GroupId(group));
    statements.extend(delete_tokens(RunnerScope::new(kind, holder), group));
    statements
}
