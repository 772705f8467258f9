//! SQL conditions for listings. They select what the decision functions do not hide. Like those,
//! they honour `public-only`; a route checks the token's other scopes itself.

use platform_db::{SqlBuilder, Statement, sql};

use crate::permissions::authorize::privileged_user;
use crate::permissions::{ACCESS_IN_EFFECT, Rights, Unit};
use crate::{AccountId, Viewer};

/// Returns the condition that the account `$1` has any of `rights` throughout the owner `column`.
fn on_owner(column: &str, rights: Rights) -> String {
    format!(
        "{column} IN (SELECT a.owner_id FROM access a WHERE a.account_id = $1 \
         AND a.repository_id = 0 AND (a.rights & {}) <> 0 AND {ACCESS_IN_EFFECT})",
        rights.0
    )
}

/// Returns the condition that the account `$1` owns the repository `r` or has any of `rights` on it.
fn on_repository(rights: Rights) -> String {
    format!(
        "(r.owner_id = $1 OR {} OR r.id IN (SELECT a.repository_id FROM access a \
         WHERE a.account_id = $1 AND (a.rights & {}) <> 0 AND {ACCESS_IN_EFFECT}))",
        on_owner("r.owner_id", rights),
        rights.0
    )
}

/// Returns the condition that an account is the owner with the id `column`, or has any of `rights`
/// throughout it.
pub fn granted_owners(account: AccountId, column: &str, rights: Rights) -> Statement {
    let granted = on_owner(column, rights);
    sql!(format!("({column} = $1 OR {granted})"), account)
}

/// Returns the condition that an account owns the repository `r` or was granted any of `rights` on
/// it. The repository's visibility plays no part.
pub fn granted_repositories(account: AccountId, rights: Rights) -> Statement {
    sql!(on_repository(rights), account)
}

/// Returns the condition that the repositories of the owner `u` exist for the viewer. Those of a
/// disabled user exist only for site administrators.
pub fn listed_owners(viewer: &Viewer) -> &'static str {
    match privileged_user(viewer) {
        Some(user) if user.is_admin => "u.is_deleted = 0",
        _ => crate::accounts::USER_IS_LISTED,
    }
}

/// Returns the condition that the viewer may see the user or organisation `u`. Combine it with
/// [`USER_IS_LISTED`](crate::accounts::USER_IS_LISTED).
pub fn visible_accounts(viewer: &Viewer) -> Statement {
    let Some(user) = privileged_user(viewer) else {
        return sql!("u.visibility = 'public'");
    };
    if user.is_admin {
        return sql!("1 = 1");
    }
    let is_open = match user.is_restricted {
        true => "u.visibility = 'public'",
        false => "u.visibility <> 'private'",
    };
    // Withheld rights count, as in `Namespace::is_visible_to`.
    let belongs =
        "u.id IN (SELECT vm.organization_id FROM organization_members vm WHERE vm.account_id = $1)";
    sql!(format!("({is_open} OR u.id = $1 OR {belongs})"), user.id)
}

/// Returns the condition that the viewer may see the repository `r` of the owner `u`. Combine it with
/// `r.state = 'active'` and [`USER_IS_LISTED`](crate::accounts::USER_IS_LISTED).
pub fn visible_repositories(viewer: &Viewer) -> Statement {
    repositories_with(viewer, Rights::READ)
}

/// Like [`visible_repositories`], for those whose `unit` is enabled and readable by the viewer.
pub fn readable_repositories(viewer: &Viewer, unit: Unit) -> Statement {
    let is_enabled = sql!(format!("(r.disabled_units & {}) = 0 AND", unit.bit()));
    SqlBuilder::new(is_enabled)
        .push(repositories_with(viewer, Rights(unit.bit())))
        .build()
}

fn repositories_with(viewer: &Viewer, rights: Rights) -> Statement {
    const IS_PUBLIC: &str = "r.is_private = 0 AND u.visibility = 'public'";
    let someone = match viewer {
        Viewer::Anonymous => return sql!(IS_PUBLIC),
        Viewer::DeployKey(key) => return sql!("r.id = $1", key.repository),
        Viewer::SignedIn(someone) => someone,
    };
    let user = &someone.user;
    if let Some(job) = &user.job {
        return match job.rights.0 & rights.0 {
            0 => sql!(IS_PUBLIC),
            _ => sql!(format!("(({IS_PUBLIC}) OR r.id = $1)"), job.repository),
        };
    }
    let granted = on_repository(rights);
    match (someone.scopes.public_only(), user.is_restricted) {
        (false, _) if user.is_admin => sql!("1 = 1"),
        (true, true) if !user.is_admin => sql!(format!("{IS_PUBLIC} AND {granted}"), user.id),
        (true, _) => sql!(IS_PUBLIC),
        (false, true) => sql!(granted, user.id),
        (false, false) => sql!(
            format!(
                "(((r.is_private = 0 OR r.is_internal = 1) \
                 AND (u.visibility <> 'private' OR {})) OR {granted})",
                on_owner("r.owner_id", Rights::MEMBER)
            ),
            user.id
        ),
    }
}
