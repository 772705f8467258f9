//! The one function that decides who may do what with a package, and its SQL counterpart.

use domain::accounts::NAMED_OWNER;
use domain::permissions::{
    AccessLevel, Grant, JobPermission, Reason, Rights, granted_owners, granted_repositories,
    privileged_user,
};
use domain::tokens::{Category, JobGrant, Level, TokenPermission};
use domain::{Access, AccountId, Action, RepositoryKey, Unit, User, Viewer};
use platform_db::{SqlBuilder, Statement, sql};

use crate::Visibility;
use crate::package::{GRANTING_REPOSITORY, VISIBILITY};

/// The properties of a package on which access to it depends.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Protection {
    pub(crate) owner: AccountId,
    /// The visibility in effect. A package that does not exist yet counts as private, so a caller
    /// cannot tell the two apart.
    pub(crate) visibility: Visibility,
    /// The linked repository, unless its packages unit is turned off.
    pub(crate) repository: Option<RepositoryKey>,
    /// The viewer's grant on the owner and on that repository.
    pub(crate) grant: Grant,
    /// False if the viewer's token is only for other packages.
    pub(crate) is_in_scope: bool,
    /// Whether no package has the name yet.
    pub(crate) is_new: bool,
}

impl Protection {
    /// Describes a package that is linked to no repository.
    pub(crate) fn unlinked(owner: AccountId, visibility: Visibility, grant: Grant) -> Self {
        Self {
            owner,
            visibility,
            repository: None,
            grant,
            is_in_scope: true,
            is_new: false,
        }
    }

    /// Returns whether a CI job reaches the package: one of its repository, or a new one of its owner.
    fn is_of_job(&self, job: &JobGrant) -> bool {
        self.owner == job.owner
            && self
                .repository
                .map_or(self.is_new, |it| it == job.repository)
    }

    /// Returns the level that a user was granted, without regard to the visibility.
    pub(crate) fn level_of(&self, user: &User) -> AccessLevel {
        if let Some(job) = &user.job {
            return match self.is_of_job(job) {
                true => job.rights.level_on(Unit::Packages),
                false => AccessLevel::None,
            };
        }
        if user.is_refused_by(self.owner) {
            return AccessLevel::None;
        }
        let rights = self.grant.rights_of(user.id);
        let is_linked = self.repository.is_some();
        let on_repository = |unit, level| is_linked && rights.level_on(unit) >= level;
        let is_owner = user.id == self.owner && user.service_of.is_none();
        if user.is_admin || is_owner || rights.level() >= AccessLevel::Admin {
            AccessLevel::Admin
        } else if rights.contains(Rights::WRITE_PACKAGES)
            || on_repository(Unit::Code, AccessLevel::Write)
            || on_repository(Unit::Packages, AccessLevel::Write)
        {
            AccessLevel::Write
        } else if rights.contains(Rights::READ_PACKAGES)
            || on_repository(Unit::Packages, AccessLevel::Read)
        {
            AccessLevel::Read
        } else {
            AccessLevel::None
        }
    }
}

/// Decides whether `viewer` may perform an action on a package.
///
/// Writing covers publishing, deleting and restoring. Administering covers settings and purging, and
/// also needs the scope `write:user`: if a token that only publishes leaks, it cannot lift
/// immutability or reveal a package.
pub(crate) fn authorize(viewer: &Viewer, action: Action, package: &Protection) -> Access {
    decide(viewer, action, package)
        .explain_owner_limits(viewer, package.owner, |viewer| {
            decide(viewer, action, package)
        })
        .explain_withheld(package.grant, |grant| {
            decide(viewer, action, &Protection { grant, ..*package })
        })
}

fn decide(viewer: &Viewer, action: Action, package: &Protection) -> Access {
    let is_in_scope = package.is_in_scope
        && !viewer
            .user()
            .is_some_and(|it| it.is_refused_by(package.owner))
        && limiting_repositories(viewer)
            .is_none_or(|keys| package.repository.is_some_and(|it| keys.contains(&it)));
    let is_visible = package.visibility == Visibility::Public
        || is_in_scope
            && privileged_user(viewer).is_some_and(|user| {
                (package.visibility == Visibility::Internal && !user.is_restricted)
                    || package.level_of(user) >= AccessLevel::Read
            });
    let account = match viewer.signed_in() {
        _ if !is_visible => return Access::Hidden,
        None if action == Action::Read => return Access::Granted,
        None => return Access::SignIn,
        Some(account) if account.must_enroll_two_factor() => {
            return Access::Forbidden(Reason::TwoFactor);
        }
        Some(account) => account,
    };
    let needed = match action {
        Action::Read => AccessLevel::None,
        Action::Triage | Action::Write => AccessLevel::Write,
        Action::Maintain | Action::Administer | Action::Own => AccessLevel::Admin,
    };
    if package.level_of(&account.user) < needed || action != Action::Read && !is_in_scope {
        let is_own = account.user.job.is_some_and(|job| package.is_of_job(&job));
        return Access::Forbidden(match is_own && action == Action::Write {
            true => Reason::JobPermission {
                permission: JobPermission::Packages,
                level: Level::Write,
            },
            false => Reason::NotPermitted,
        });
    }
    let (level, category) = (Level::Write, Category::User);
    match account
        .scopes
        .lack(action.scope_level(), TokenPermission::Packages)
    {
        Some(reason) => Access::Forbidden(reason),
        None if needed != AccessLevel::Admin => Access::Granted,
        None if !account.scopes.allow(level, category) => {
            Access::Forbidden(Reason::Scope { level, category })
        }
        // Purging and retention rules delete.
        None => authorize_deletion(viewer),
    }
}

/// Decides whether the credentials of a package's writer may also delete.
pub(crate) fn authorize_deletion(viewer: &Viewer) -> Access {
    let lack = viewer.signed_in().and_then(|it| {
        it.scopes
            .lack(Level::Write, TokenPermission::PackageDeletion)
    });
    lack.map_or(Access::Granted, Access::Forbidden)
}

/// Returns the repositories to whose linked packages a token is limited. Its `package-only:` scopes
/// take their place.
fn limiting_repositories(viewer: &Viewer) -> Option<&[RepositoryKey]> {
    let scopes = &viewer.signed_in()?.scopes;
    scopes
        .repositories()
        .filter(|_| scopes.packages().is_empty())
}

/// Returns the condition that the viewer sees the package `p`, whose owner is `o`.
pub fn visible_packages(viewer: &Viewer) -> Statement {
    let Some(accepted) = domain::permissions::owner_limits(viewer, "p.owner_id") else {
        return visible_in_scope(viewer);
    };
    SqlBuilder::new(sql!(format!(
        "(({VISIBILITY} = 'public' OR {accepted}) AND"
    )))
    .push(visible_in_scope(viewer))
    .push(sql!(")"))
    .build()
}

fn visible_in_scope(viewer: &Viewer) -> Statement {
    if let Some(keys) = limiting_repositories(viewer) {
        return SqlBuilder::new(sql!(format!("(({VISIBILITY} = 'public' OR")))
            .push_in(GRANTING_REPOSITORY, keys)
            .push(sql!(") AND"))
            .push(visible_to_account(viewer))
            .push(sql!(")"))
            .build();
    }
    let scopes = viewer.signed_in().map(|account| account.scopes.packages());
    let Some(scopes) = scopes.filter(|scopes| !scopes.is_empty()) else {
        return visible_to_account(viewer);
    };
    let mut condition = SqlBuilder::new(sql!(format!("(({VISIBILITY} = 'public'")));
    for scope in scopes {
        condition.push(sql!("OR p.type = $1", scope.package_type));
        if let Some(owner) = &scope.owner {
            condition.push(sql!(format!("AND o.id = {NAMED_OWNER}"), owner));
        }
        if let Some(name) = scope.normalized_name() {
            let column = match scope.ignores_underscores() {
                true => "replace(p.name_key, '_', '-')",
                false => "p.name_key",
            };
            condition.push(match name.strip_suffix('*') {
                Some(start) => {
                    let length = start.chars().count();
                    sql!(format!("AND substr({column}, 1, {length}) = $1"), start)
                }
                None => sql!(format!("AND {column} = $1"), name),
            });
        }
    }
    condition
        .push(sql!(") AND"))
        .push(visible_to_account(viewer));
    condition.push(sql!(")")).build()
}

fn visible_to_account(viewer: &Viewer) -> Statement {
    let Some(user) = privileged_user(viewer) else {
        return sql!(format!("{VISIBILITY} = 'public'"));
    };
    if user.is_admin {
        return sql!("1 = 1");
    }
    if let Some(job) = user
        .job
        .filter(|job| job.rights.level_on(Unit::Packages) >= AccessLevel::Read)
    {
        let condition = format!("({VISIBILITY} = 'public' OR {GRANTING_REPOSITORY} = $1)");
        return sql!(condition, job.repository);
    }
    let is_open = if user.is_restricted {
        "= 'public'"
    } else {
        "<> 'private'"
    };
    let by_link = Rights::of_unit(Unit::Packages, AccessLevel::Read) | Rights::to_write(Unit::Code);
    SqlBuilder::new(sql!(format!("({VISIBILITY} {is_open} OR")))
        .push(granted_owners(user.id, "p.owner_id", Rights::READ_PACKAGES))
        .push(sql!(format!("OR ({GRANTING_REPOSITORY} IS NOT NULL AND")))
        .push(granted_repositories(user.id, by_link))
        .push(sql!("))"))
        .build()
}

#[cfg(test)]
mod tests {
    use domain::permissions::{Means, Reason, SignedIn};
    use domain::{Access, AccountId, Action, Scopes, Unit, User, Viewer};
    use storage_node_api::Timestamp;

    use super::{Protection, authorize};
    use crate::Visibility;
    use crate::package::GRANTING_REPOSITORY;

    const OWNER: i64 = 1;
    const OTHER: i64 = 2;
    const ADMIN: i64 = 3;

    fn viewer(id: i64, scopes: &str) -> Viewer {
        let user = User {
            is_admin: id == ADMIN,
            ..User::new(AccountId(id), String::new(), Timestamp(0))
        };
        Viewer::SignedIn(Box::new(SignedIn {
            user,
            scopes: Scopes::parse(scopes.split(',')).unwrap(),
            means: Means::Password,
            sudo_by: None,
        }))
    }

    #[test]
    fn the_query_tests_the_bit_of_the_packages_unit() {
        assert!(GRANTING_REPOSITORY.contains(&format!("& {})", Unit::Packages.bit())));
    }

    #[test]
    fn every_viewer_gets_the_expected_access() {
        // Read and write access to a public, an internal and a private package: `y` granted,
        // `-` hidden, `i` sign in, `n` not permitted, `s` missing scope.
        let table = [
            (Viewer::Anonymous, "yi -- --"),
            (viewer(OWNER, "all"), "yy yy yy"),
            (viewer(OWNER, "write:package"), "yy yy yy"),
            (viewer(OWNER, "read:package"), "ys ys ys"),
            (viewer(OWNER, "write:repository"), "ss ss ss"),
            (viewer(OWNER, "all,public-only"), "yy -- --"),
            (viewer(OTHER, "all"), "yn yn --"),
            (viewer(OTHER, "write:repository"), "sn sn --"),
            (viewer(OTHER, "all,public-only"), "yn -- --"),
            (viewer(ADMIN, "all"), "yy yy yy"),
            (viewer(ADMIN, "read:package,public-only"), "ys -- --"),
        ];
        for (viewer, expected) in table {
            let cell = |action, visibility| match authorize(
                &viewer,
                action,
                &Protection::unlinked(AccountId(OWNER), visibility, Default::default()),
            ) {
                Access::Granted => 'y',
                Access::Hidden => '-',
                Access::SignIn => 'i',
                Access::Forbidden(Reason::Scope { .. }) => 's',
                Access::Forbidden(_) => 'n',
            };
            let row = [
                Visibility::Public,
                Visibility::Internal,
                Visibility::Private,
            ]
            .map(|visibility| {
                String::from_iter(
                    [Action::Read, Action::Write].map(|action| cell(action, visibility)),
                )
            });
            assert_eq!(row.join(" "), expected, "{viewer:?}");
        }
    }
}
