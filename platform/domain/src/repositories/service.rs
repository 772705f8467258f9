use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, RwLock};

use platform_db::{Db, DbError, SqlBuilder, sql, time};
use storage_node_api::metadata::{Guard, Statement};
use storage_node_api::{DedupDomain, Storage};

use crate::audit::Event;
use crate::automations::Automations;
use crate::lfs::copy_to_fork;
use crate::permissions::RepositoryRole;
use crate::permissions::{AccessLevel, Grant, Rights, granted_owners, table};
use crate::policy::Policies;
use crate::protection::ProtectionSource;
use crate::repositories::redirect::forget_name;
use crate::repositories::repository::Row;
use crate::repositories::visibility::{narrower_origin, rank_of};
use crate::repositories::{
    ActivitySource, AdoptionStep, DeletionPolicy, PurgeStep, Repository, RepositoryCreated,
};
use crate::{AccountId, Commits, Namespace, RepositoryKey, social};

/// The repositories. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Repositories {
    pub(crate) db: Db,
    pub(crate) commits: Commits,
    pub(crate) automations: Automations,
    pub(crate) storage: Arc<dyn Storage>,
    /// Where new repositories are kept, by the owner's name in lower case; the others in the first.
    pub(crate) domains: Arc<BTreeMap<String, DedupDomain>>,
    pub(super) purge_steps: Arc<RwLock<Vec<Arc<dyn PurgeStep>>>>,
    pub(super) activity_sources: Arc<RwLock<Vec<ActivitySource>>>,
    pub(super) adoption_steps: Arc<RwLock<Vec<Arc<dyn AdoptionStep>>>>,
    pub(super) deletion_policy: Arc<OnceLock<Box<dyn DeletionPolicy>>>,
    pub(crate) protection: Arc<OnceLock<Box<dyn ProtectionSource>>>,
    pub(crate) policies: Policies,
}

impl Repositories {
    pub(crate) fn new(db: Db, commits: Commits, storage: Arc<dyn Storage>) -> Self {
        Self {
            automations: Automations::new(db.clone()),
            policies: Policies::new(db.clone()),
            db,
            commits,
            storage,
            domains: Arc::default(),
            purge_steps: Arc::default(),
            activity_sources: Arc::default(),
            adoption_steps: Arc::default(),
            deletion_policy: Arc::default(),
            protection: Arc::default(),
        }
    }

    /// Makes a row visible whose group has the record, with its origin's large files if it is a
    /// fork; no effect if it is. Returns whether it is visible now: a fork whose origin has meanwhile
    /// got a narrower audience is deleted instead, since it may contain what was to be hidden.
    pub(crate) async fn activate(&self, key: RepositoryKey) -> Result<bool, DbError> {
        let hidden = format!(
            "UPDATE repositories SET state = 'deleting' \
             WHERE id = $1 AND state = 'creating' AND EXISTS ({})",
            narrower_origin("repositories.fork_of", &rank_of("repositories"))
        );
        let sql = "UPDATE repositories SET state = 'active', updated = $1 \
                   WHERE id = $2 AND state = 'creating'";
        let now = time(self.db.now());
        let is_active = "SELECT id FROM repositories WHERE id = $1 AND state = 'active'";
        let statements = vec![
            Statement::new(hidden, [key.into()]),
            copy_to_fork(key, "creating"),
            Statement::new(sql, [now, key.into()]),
            Statement::new(is_active, [key.into()]),
        ];
        let last = statements.len() - 1;
        let batch = self.with_event(statements, RepositoryCreated::new(key));
        let results = self.db.execute_raw(batch?).await?;
        Ok(results
            .get(last)
            .is_some_and(|found| !found.rows.is_empty()))
    }

    /// Forgets a row whose group has no record and can get none.
    pub(crate) async fn undo_create(&self, key: RepositoryKey) -> Result<(), DbError> {
        let delete = "DELETE FROM repositories WHERE id = $1 AND state = 'creating'";
        let mut statements = vec![sql!(delete, key).guarded(Guard::Rows(1))];
        statements.extend(table::remove_collaborators(key, None));
        statements.extend(social::on_undo_create(key));
        if let Err(error) = self.db.execute(statements).await
            && error.failed_guard().is_none()
        {
            return Err(error);
        }
        Ok(())
    }
}

/// Returns the statements that write a row in state `creating`. `creator` is the member who creates
/// it in an organisation without owning that, and becomes its administrator.
pub(super) fn insert(db: &Db, row: &Row, creator: Option<AccountId>) -> Vec<Statement> {
    let repository = &row.repository;
    let name_key = repository.name.to_ascii_lowercase();
    let action = match repository.fork_of {
        Some(_) => "repository.fork",
        None => "repository.create",
    };
    let event = Event::for_repository(action, repository);
    let mut statements = vec![
        name_is_free(repository.owner.id, &repository.name),
        may_create(repository.owner.id, creator),
        is_below_limit(repository.owner.id, repository.key),
        sql!(
            "INSERT INTO repositories (id, owner_id, name, name_key, storage, object_format, \
             initial_head, is_private, is_internal, is_template, description, state, fork_of, \
             created, updated, disabled_units, merge_options, origin_id) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, 'creating', $12, $13, $13, $14, $15, 0)",
            repository.key,
            repository.owner.id,
            repository.name,
            name_key,
            repository.storage.to_string(),
            repository.hash.name(),
            row.initial_head.as_str(),
            repository.visibility.is_private(),
            repository.visibility.is_internal(),
            repository.is_template,
            repository.description,
            repository.fork_of,
            repository.created,
            repository.disabled_units,
            repository.merge_settings.changed,
        ),
        forget_name(repository.owner.id, &repository.name),
        (event.detail("visibility", repository.visibility.as_str())).statement(db),
    ];
    statements.extend(social::on_create(db, repository));
    if let Some(creator) = creator {
        statements.extend(table::put_collaborator(
            repository.key,
            creator,
            RepositoryRole::Admin,
        ));
    }
    statements
}

/// The index of the statement of [`insert`] that fails if the name is taken.
pub(super) const NAME_IS_FREE: usize = 0;
/// The index of the statement of [`insert`] that fails if the owner or the permission is gone.
pub(super) const MAY_CREATE: usize = 1;
/// The index of the statement of [`insert`] that fails if the owner may have no more repositories.
pub(super) const IS_BELOW_LIMIT: usize = 2;

/// Returns a guard that the owner may have the repository besides its others. A user's limit also
/// covers the organisations that the user created and still owns.
pub(super) fn is_below_limit(owner: AccountId, repository: RepositoryKey) -> Statement {
    const CREATED: &str = "FROM organizations o JOIN organization_members m ON m.organization_id = o.id \
         AND m.account_id = o.creator_id WHERE m.role = 'owner' AND";
    const COUNT: &str = "SELECT count(*) FROM repositories r WHERE r.id <> $2 \
         AND r.state || '' IN ('active', 'importing') AND r.owner_id";
    let reached = format!(
        "SELECT u.id FROM users u WHERE u.id IN ($1, (SELECT o.creator_id {CREATED} o.id = $1)) \
         AND u.is_admin + 0 = 0 AND CASE WHEN u.max_repositories < 0 THEN -2 ELSE ({COUNT} = u.id) \
         + ({COUNT} IN (SELECT o.id {CREATED} o.creator_id = u.id)) END >= u.max_repositories"
    );
    sql!(reached, owner, repository).guarded(Guard::Rows(0))
}

/// Returns a guard that the owner has no repository of this name.
pub(super) fn name_is_free(owner: AccountId, name: &str) -> Statement {
    let query = "SELECT id FROM repositories WHERE owner_id = $1 AND name_key = $2";
    sql!(query, owner, name.to_ascii_lowercase()).guarded(Guard::Rows(0))
}

/// Returns a guard that the owner still exists, and that `creator` may still create repositories in it.
pub(super) fn may_create(owner: AccountId, creator: Option<AccountId>) -> Statement {
    let exists = "SELECT u.id FROM users u WHERE u.id = $1 AND u.is_deleted = 0";
    let mut query = SqlBuilder::new(sql!(exists, owner));
    if let Some(creator) = creator {
        let granted = granted_owners(creator, "u.id", Rights::CREATE_REPOSITORIES);
        query.push(sql!("AND")).push(granted);
    }
    query.build().guarded(Guard::Rows(1))
}

/// Returns the member who creates a repository in an organisation without owning it, and the grant
/// that the namespace's viewer has on the new repository.
pub(super) fn creator_in(namespace: &Namespace) -> (Option<AccountId>, Grant) {
    let creator = namespace.grant.delegate(Rights::CREATE_REPOSITORIES);
    let grant = creator.map_or(namespace.grant, |id| {
        Grant::new(
            id,
            namespace.grant.rights_of(id) | Rights::of(AccessLevel::Admin),
        )
    });
    (creator, grant)
}

/// Returns a query for the repository, if it is active and still has the owner that it was read with.
pub(crate) fn is_unmoved(repository: &Repository) -> Statement {
    let query = "SELECT id FROM repositories WHERE id = $1 AND owner_id = $2 AND state = 'active'";
    sql!(query, repository.key, repository.owner.id)
}
