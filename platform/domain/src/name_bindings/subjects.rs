//! The names by which the ID tokens of CI jobs identify a repository.
//!
//! The name of an account or a repository is bound when its holder gives it up, whether or not a job has used it:
//! a trust policy can be written before the first token. Both parts are bound separately, because a policy can trust
//! all repositories of an account.

use platform_db::{Db, DbError, Statement, sql};

use super::{Kind, Name, Source, import};
use crate::{AccountId, Repository};

/// The former names of accounts that nobody has now, the latest holder first.
const FORMER_ACCOUNTS: &str = "SELECT n.name_key, n.holder_id FROM \
     (SELECT name_key, holder_id, since FROM name_history WHERE scope_id = 0 \
     UNION ALL SELECT name_key, user_id, 0 FROM user_redirects) AS n \
     WHERE NOT EXISTS (SELECT 1 FROM users u WHERE u.name_key = n.name_key) \
     AND NOT EXISTS (SELECT 1 FROM name_bindings b WHERE b.kind = 'id_token' AND b.scope_id = 0 \
     AND b.type = '' AND b.name_key = n.name_key) ORDER BY n.since DESC, n.name_key, n.holder_id";

/// The same for repositories. The name in an audit event's target follows its last slash.
const FORMER_REPOSITORIES: &str = "SELECT n.owner_id, n.name_key, n.repository_id FROM \
     (SELECT owner_id, lower(substr(target, length(rtrim(target, replace(target, '/', ''))) + 1)) AS name_key, \
     repository_id, created FROM audit_events WHERE owner_id IS NOT NULL AND repository_id IS NOT NULL \
     AND action IN ('repository.delete', 'repository.rename', 'repository.transfer') \
     UNION ALL SELECT owner_id, lower(name), id, updated FROM removed_repositories \
     UNION ALL SELECT owner_id, name_key, repository_id, 0 FROM repository_redirects) AS n \
     WHERE NOT EXISTS (SELECT 1 FROM repositories r WHERE r.owner_id = n.owner_id AND r.name_key = n.name_key) \
     AND NOT EXISTS (SELECT 1 FROM name_bindings b WHERE b.kind = 'id_token' AND b.scope_id = n.owner_id \
     AND b.type = '' AND b.name_key = n.name_key) \
     ORDER BY n.created DESC, n.owner_id, n.name_key, n.repository_id";

fn of_account(id: AccountId, name: &str) -> (Name, Source) {
    let source = Source {
        id: id.0,
        owner: id,
        description: format!("the account with the id {id}"),
    };
    (Name::of_site(Kind::IdToken, name), source)
}

fn of_repository(owner: AccountId, name: &str, id: i64) -> (Name, Source) {
    let name = Name {
        scope_id: owner.0,
        ..Name::of_site(Kind::IdToken, name)
    };
    let source = Source {
        id,
        owner,
        description: format!("the repository with the id {id}"),
    };
    (name, source)
}

/// Returns the statement that binds the name that an account gives up.
pub(crate) fn keep_account(id: AccountId, name: &str) -> Statement {
    let (name, source) = of_account(id, name);
    name.bind(&source)
}

/// Returns the statement that binds the name that a repository gives up.
pub(crate) fn keep_repository(repository: &Repository) -> Statement {
    let (name, source) = of_repository(repository.owner.id, &repository.name, repository.key.0);
    name.bind(&source)
}

/// Returns whether a repository's name, or its owner's, is bound to another holder. With `is_reported`, administrators
/// are told of each such name once.
#[boxed::future]
pub async fn is_bound_to_other(
    db: &Db,
    repository: &Repository,
    is_reported: bool,
) -> Result<bool, DbError> {
    let (owner, mut is_other) = (&repository.owner, false);
    for (name, source) in [
        of_account(owner.id, &owner.name),
        of_repository(owner.id, &repository.name, repository.key.0),
    ] {
        let bound = name.find(db).await?;
        if let Some(bound) = bound.filter(|it| !it.is_free && it.source_id != source.id) {
            is_other = true;
            if is_reported && !bound.is_refused {
                let event = name.event("bound_name.conflict").owner(owner.id);
                let event = event.repository(repository.key).statement(db);
                db.execute(vec![name.set_refused(true), event]).await?;
            }
        }
    }
    Ok(is_other)
}

/// Binds the former names that have no binding. A name that is in use stays with its present holder.
#[boxed::future]
pub async fn import_former_names(db: &Db) -> Result<(), DbError> {
    let account = |(name, id): (String, AccountId)| Some(of_account(id, &name));
    import(db, sql!(FORMER_ACCOUNTS), account).await?;
    let repository =
        |(owner, name, id): (AccountId, String, i64)| Some(of_repository(owner, &name, id));
    import(db, sql!(FORMER_REPOSITORIES), repository).await
}
