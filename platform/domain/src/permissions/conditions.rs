//! SQL conditions for listings. They select what the decision functions do not hide. Like those,
//! they honour `public-only`, allow lists, chosen repositories and single permissions. A route checks the token's
//! category itself.

use platform_db::{SqlBuilder, Statement, sql};

use crate::permissions::authorize::privileged_user;
use crate::permissions::{ACCESS_IN_EFFECT, Rights, Unit, fork_lock};
use crate::tokens::{Category, Level, TokenPermission, accepts_token_age};
use crate::{AccountId, Viewer};

const IS_PUBLIC: &str = "r.is_private = 0 AND u.visibility = 'public'";

/// Returns the condition that the account `$1` has any of `rights` throughout the owner `column`. Without `+ 0`,
/// SQLite reads such grants of every account of the site.
fn on_owner(column: &str, rights: Rights) -> String {
    format!(
        "{column} IN (SELECT a.owner_id FROM access a WHERE a.account_id = $1 \
         AND a.repository_id + 0 = 0 AND (a.rights & {}) <> 0 AND {ACCESS_IN_EFFECT})",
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

/// Returns the condition that the owner with the id `column` accepts the viewer's address and the age of its token.
pub fn accepting_owners(viewer: &Viewer, column: &str) -> String {
    owner_limits(viewer, column).unwrap_or_else(|| "1 = 1".to_owned())
}

/// Like [`accepting_owners`], but `None` if all owners accept the viewer.
pub fn owner_limits(viewer: &Viewer, column: &str) -> Option<String> {
    let ids: Vec<_> = viewer
        .refused_by()
        .iter()
        .map(ToString::to_string)
        .collect();
    let address = (!ids.is_empty()).then(|| format!("{column} NOT IN ({})", ids.join(",")));
    match (address, accepts_token_age(viewer, column)) {
        (Some(address), Some(age)) => Some(format!("({address} AND {age})")),
        (address, age) => address.or(age),
    }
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

/// Returns the condition that a member of its organisation sees the team `t`. Only its own members and the owners
/// see a secret team.
pub fn visible_teams(viewer: &Viewer) -> Statement {
    let accepted = accepting_owners(viewer, "t.organization_id");
    match privileged_user(viewer) {
        None => sql!("t.is_secret = 0"),
        Some(user) if user.is_admin => sql!(accepted),
        Some(user) => {
            let belongs =
                "t.id IN (SELECT vt.team_id FROM team_members vt WHERE vt.account_id = $1)";
            let owns = on_owner("t.organization_id", Rights::OWN);
            sql!(
                format!("(t.is_secret = 0 OR {belongs} OR {owns}) AND {accepted}"),
                user.id
            )
        }
    }
}

/// Returns the condition that the viewer may see the repository `r` of the owner `u`. Combine it with
/// `r.state = 'active'` and [`USER_IS_LISTED`](crate::accounts::USER_IS_LISTED).
pub fn visible_repositories(viewer: &Viewer) -> Statement {
    repositories_with(viewer, Rights::READ)
}

/// Like [`visible_repositories`], for those whose `unit` is enabled and readable by the viewer.
pub fn readable_repositories(viewer: &Viewer, unit: Unit) -> Statement {
    let lacks_unit = viewer.signed_in().is_some_and(|someone| {
        let scopes = &someone.scopes;
        let is_covered = scopes.has(Level::Read, TokenPermission::of_unit(unit))
            || (unit == Unit::Pulls && scopes.include(Level::Read, Category::Issue));
        !is_covered && !scopes.permissions().is_empty()
    });
    let mut condition = SqlBuilder::new(with_unit(viewer, unit));
    if lacks_unit {
        condition.push(sql!(format!("AND {IS_PUBLIC}")));
    }
    condition.build()
}

/// Like [`readable_repositories`] for the inbox, whose own scope covers every unit. A token for
/// chosen repositories gets only those.
pub fn notifying_repositories(viewer: &Viewer, unit: Unit) -> Statement {
    let mut condition = SqlBuilder::new(with_unit(viewer, unit));
    if let Some(chosen) = chosen_repositories(viewer) {
        condition.push(sql!(format!("AND {chosen}")));
    }
    condition.build()
}

/// Returns the condition that the viewer's token and address reach the repository `r`, unless they reach all. The ids are written
/// out, because a query may repeat them beyond the limit of parameters.
pub fn chosen_repositories(viewer: &Viewer) -> Option<String> {
    let Some(keys) = viewer.user().and_then(|it| it.chosen_repositories.as_ref()) else {
        return owner_limits(viewer, "r.owner_id");
    };
    let accepted = accepting_owners(viewer, "r.owner_id");
    let ids: Vec<_> = keys.iter().map(ToString::to_string).collect();
    Some(format!("(r.id IN ({}) AND {accepted})", ids.join(",")))
}

fn with_unit(viewer: &Viewer, unit: Unit) -> Statement {
    let is_enabled = sql!(format!("(r.disabled_units & {}) = 0 AND", unit.bit()));
    SqlBuilder::new(is_enabled)
        .push(repositories_with(viewer, Rights(unit.bit())))
        .build()
}

fn repositories_with(viewer: &Viewer, rights: Rights) -> Statement {
    let mut condition = SqlBuilder::new(account_repositories_with(viewer, rights));
    if let Some(chosen) = chosen_repositories(viewer) {
        condition.push(sql!(format!("AND (({IS_PUBLIC}) OR {chosen})")));
    }
    let is_admin = viewer
        .user()
        .is_some_and(|it| it.is_admin && it.job.is_none());
    if !is_admin && !matches!(viewer, Viewer::Anonymous) {
        condition.push(sql!(format!("AND {} = 0", fork_lock::is_locked("r"))));
    }
    condition.build()
}

fn account_repositories_with(viewer: &Viewer, rights: Rights) -> Statement {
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
