//! The rule that locks a private fork while its owner cannot read what it was forked from.
//!
//! No lock is stored: [`is_locked`] computes it from the present rights, so no way of losing them can
//! be overlooked, and the fork opens again when they return.
//!
//! A fork depends on its parent, and on its *origin*: the first repository of its line that is not
//! public. `origin_id` names the origin. It is 0 if the fork depends on nothing, as when it was made
//! from a public repository. If it is NULL, the parent is the origin.

use platform_db::{Statement, sql};

use crate::permissions::{ACCESS_IN_EFFECT, AccessLevel, Rights, Unit};
use crate::{AccountId, RepositoryKey};

/// Returns an SQL expression that is 1 if the repository with the alias `r` is locked, and else 0.
/// A fork that was locked when its origin was deleted stays locked.
pub(crate) fn is_locked(r: &str) -> String {
    format!(
        "(CASE WHEN {r}.is_private = 0 OR COALESCE({r}.origin_id, {r}.fork_of, 0) = 0 THEN 0 \
         WHEN {r}.origin_id IS NOT NULL AND NOT {} THEN 1 WHEN {} THEN 1 ELSE 0 END)",
        has_origin(r),
        cannot_read(r, &format!("{r}.fork_of, {r}.origin_id"))
    )
}

fn has_origin(r: &str) -> String {
    format!(
        "EXISTS (SELECT 1 FROM repositories lo WHERE lo.id = {r}.origin_id AND lo.state || '' = 'active')"
    )
}

/// Returns the condition that one of the repositories `sources` has no reader among those who answer
/// for the fork `r`. These are the user who owns it, or the members of its organisation who administer
/// it. For the origin, the owner of a parent in between counts too, since that user shared the parent.
fn cannot_read(r: &str, sources: &str) -> String {
    let has = |rights: Rights| {
        format!(
            "EXISTS (SELECT 1 FROM access a WHERE a.account_id = lh.id AND a.owner_id = lo.owner_id \
             AND a.repository_id IN (0, lo.id) AND (a.rights & {}) <> 0 AND {ACCESS_IN_EFFECT})",
            rights.0
        )
    };
    format!(
        "EXISTS (SELECT 1 FROM repositories lo CROSS JOIN users lu ON lu.id = lo.owner_id \
         WHERE lo.id IN ({sources}) AND lo.state || '' = 'active' \
         AND (lo.is_private = 1 OR lu.visibility <> 'public') \
         AND NOT EXISTS (SELECT 1 FROM users lh WHERE lh.id IN (SELECT ALL {r}.owner_id \
         UNION SELECT lp.owner_id FROM repositories lp WHERE lp.id = {r}.fork_of AND lp.id <> lo.id \
         UNION SELECT lt.account_id FROM access lt WHERE lt.owner_id = {r}.owner_id \
         AND lt.repository_id IN (0, {r}.id) AND (lt.rights & {administer}) <> 0 \
         AND EXISTS (SELECT 1 FROM organization_members lm \
         WHERE lm.organization_id = lt.owner_id AND lm.account_id = lt.account_id)) \
         AND (lh.id = lo.owner_id OR (lh.is_active + 0 = 1 AND (lh.is_admin + 0 = 1 OR {reads} \
         OR (lh.is_restricted = 0 AND (lo.is_private = 0 OR lo.is_internal = 1) \
         AND (lu.visibility <> 'private' OR {is_member})))))))",
        administer = Rights::ADMINISTER.0,
        reads = has(Rights::of_unit(Unit::Code, AccessLevel::Read)),
        is_member = has(Rights::MEMBER),
    )
}

/// Returns a query that has a row if the repository is locked.
pub(crate) fn select_locked(key: RepositoryKey) -> Statement {
    let locked = is_locked("r");
    sql!(
        format!("SELECT r.id FROM repositories r WHERE r.id = $1 AND {locked} = 1"),
        key
    )
}

/// Returns the statement that gives an origin to a repository and to its direct forks, where a fork is
/// private, and its parent is not public and is readable for its owner. Others never had access to
/// content that was not public, so the parent's owner must not be able to lock them out of their work.
pub(crate) fn bind(key: RepositoryKey) -> Statement {
    let update = format!(
        "UPDATE repositories SET origin_id = (SELECT COALESCE(NULLIF(p.origin_id, 0), p.id) \
         FROM repositories p WHERE p.id = repositories.fork_of) \
         WHERE id IN (SELECT r.id FROM repositories r CROSS JOIN repositories p ON p.id = r.fork_of \
         CROSS JOIN users u ON u.id = p.owner_id \
         WHERE (r.id = $1 OR r.fork_of = $1) AND r.origin_id + 0 = 0 AND r.is_private = 1 \
         AND (p.is_private = 1 OR u.visibility <> 'public') AND NOT {})",
        cannot_read("r", "r.fork_of")
    );
    sql!(update, key)
}

/// Returns the statements that follow a change of a repository's visibility. The internal forks that
/// other owners have of it become private with it.
pub(crate) fn follow_visibility(key: RepositoryKey) -> [Statement; 3] {
    let publish = "UPDATE repositories SET origin_id = 0 WHERE id = $1 AND is_private = 0";
    let narrow = "UPDATE repositories SET is_internal = 0 WHERE origin_id = $1 AND is_internal = 1 \
         AND owner_id <> (SELECT o.owner_id FROM repositories o \
         WHERE o.id = $1 AND o.is_private = 1 AND o.is_internal = 0)";
    [sql!(publish, key), bind(key), sql!(narrow, key)]
}

/// Returns the statements that free the forks of a repository, except the locked ones. They must run
/// before it is deleted.
pub(crate) fn release_forks(origin: RepositoryKey) -> Vec<Statement> {
    release("= $1", origin.0)
}

/// Like [`release_forks`], for all repositories of an owner.
pub(crate) fn release_forks_of_owner(owner: AccountId) -> Vec<Statement> {
    release(
        "IN (SELECT o.id FROM repositories o WHERE o.owner_id = $1)",
        owner.0,
    )
}

fn release(origins: &str, id: i64) -> Vec<Statement> {
    let free = format!("r.origin_id {origins} AND {} = 0", is_locked("r"));
    let statements = [
        format!(
            "UPDATE repositories SET origin_id = 0 WHERE id IN (SELECT r.id FROM repositories r WHERE {free})"
        ),
        format!(
            "UPDATE removed_repositories SET origin_id = 0 WHERE id IN \
             (SELECT r.id FROM removed_repositories r WHERE {free})"
        ),
    ];
    statements.map(|text| sql!(text, id)).into()
}

/// Returns the statement that frees a fork whose origin was deleted.
pub(crate) fn release_orphan(key: RepositoryKey) -> Statement {
    let update = format!(
        "UPDATE repositories SET origin_id = 0 WHERE id = $1 AND origin_id <> 0 AND NOT {}",
        has_origin("repositories")
    );
    sql!(update, key)
}
