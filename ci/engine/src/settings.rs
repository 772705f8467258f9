//! Statements that change environments, variables and policies. The caller validates the input and
//! adds the audit event to the same batch.

use domain::RepositoryKey;
use domain::secrets::Secrets;
use platform_db::{Guard, SqlBuilder, Statement, sql};

use crate::{Environment, EnvironmentId, Json, Policy, Review, SECRET_KIND, Scope, Visibility};

/// Creates an environment. The guard fails if its name is taken.
pub fn insert_environment(repository: RepositoryKey, environment: &Environment) -> Statement {
    sql!(
        "INSERT INTO ci_environments (id, repository_id, name, name_key, rules, created, updated) \
         VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT DO NOTHING",
        environment.id,
        repository,
        environment.name,
        environment.name.to_lowercase(),
        environment.rules,
        environment.created,
        environment.updated
    )
    .guarded(Guard::Rows(1))
}

/// Replaces the rules of an environment. The guard fails if it does not exist.
pub fn update_environment(environment: &Environment) -> Statement {
    sql!(
        "UPDATE ci_environments SET rules = $2, updated = $3 WHERE id = $1",
        environment.id,
        environment.rules,
        environment.updated
    )
    .guarded(Guard::Rows(1))
}

/// Deletes an environment with its secrets and variables. A guard fails if it does not exist.
pub fn delete_environment(id: EnvironmentId) -> [Statement; 3] {
    [
        sql!("DELETE FROM ci_environments WHERE id = $1", id).guarded(Guard::Rows(1)),
        delete_secrets(id.0),
        sql!("DELETE FROM ci_variables WHERE holder_id = $1", id),
    ]
}

/// Records a review on the jobs that wait for any of these environments. The caller wakes their runs.
pub fn review_waiting_jobs(
    repository: RepositoryKey,
    environments: &[String],
    review: Review,
) -> Statement {
    let update = "UPDATE ci_jobs SET review = $2, version = version + 1 \
                  WHERE status = 'waiting' AND repository_id + 0 = $1";
    SqlBuilder::new(sql!(update, repository, Json(review)))
        .push_in("AND environment", environments)
        .build()
}

/// Deletes a variable, or a secret with its value. A guard fails if it does not exist.
pub fn delete_variable(id: i64) -> [Statement; 2] {
    [
        sql!("DELETE FROM ci_variables WHERE id = $1", id).guarded(Guard::Rows(1)),
        Secrets::delete(SECRET_KIND, id),
    ]
}

/// Changes the visibility of a secret or a variable. The guard fails unless it is `expected`.
pub fn replace_visibility(id: i64, expected: &Visibility, visibility: &Visibility) -> Statement {
    let update = "UPDATE ci_variables SET visibility = $3 WHERE id = $1 AND visibility = $2";
    sql!(update, id, Json(expected), Json(visibility)).guarded(Guard::Rows(1))
}

/// Deletes the values of all secrets of a holder.
pub(crate) fn delete_secrets(holder: i64) -> Statement {
    let ids = sql!("SELECT id FROM ci_variables WHERE holder_id = $1", holder);
    Secrets::delete_selected(SECRET_KIND, ids)
}

/// Stores a policy. The guard fails if a policy is stored whose text is not `expected`.
pub fn replace_policy(scope: Scope, expected: &str, policy: Policy) -> Statement {
    let upsert = "INSERT INTO ci_policies (holder_id, policy) VALUES ($1, $2) \
                  ON CONFLICT (holder_id) DO UPDATE SET policy = $2 WHERE ci_policies.policy = $3";
    sql!(upsert, scope.holder(), Json(policy), expected).guarded(Guard::Rows(1))
}
