//! The one function that decides who may do what with a package.

use domain::permissions::{Reason, SignedIn};
use domain::tokens::{Category, Level};
use domain::{Access, AccountId, Viewer};

use crate::Visibility;

/// Decides whether `viewer` may read or write a package of `owner`.
///
/// A package that does not exist yet is checked as a private one, so a caller cannot tell the two
/// apart. Writing covers publishing, deleting and restoring.
pub fn authorize(
    viewer: &Viewer,
    level: Level,
    owner: AccountId,
    visibility: Visibility,
) -> Access {
    if visibility > clearance(viewer, owner) {
        return Access::Hidden;
    }
    let Some(account) = viewer.signed_in() else {
        return match level {
            Level::Read => Access::Granted,
            Level::Write => Access::SignIn,
        };
    };
    if level == Level::Write && !manages(account, owner) {
        return Access::Forbidden(Reason::NotPermitted);
    }
    let category = Category::Package;
    if !account.scopes.allow(level, category) {
        return Access::Forbidden(Reason::Scope { level, category });
    }
    Access::Granted
}

/// Decides whether a viewer who may write may also change settings and purge. A token that only
/// publishes may not: if it leaks, it cannot lift immutability or reveal a package.
pub(crate) fn authorize_administration(viewer: &Viewer) -> Access {
    let (level, category) = (Level::Write, Category::User);
    match viewer.signed_in() {
        Some(account) if account.scopes.allow(level, category) => Access::Granted,
        Some(_) => Access::Forbidden(Reason::Scope { level, category }),
        None => Access::SignIn,
    }
}

/// The most restricted visibility among `owner`'s packages that `viewer` can see.
/// Listings filter by it, so they agree with [`authorize`].
pub(crate) fn clearance(viewer: &Viewer, owner: AccountId) -> Visibility {
    match viewer.signed_in() {
        None => Visibility::Public,
        Some(account) if account.scopes.public_only() => Visibility::Public,
        Some(account) if manages(account, owner) => Visibility::Private,
        Some(account) if account.user.is_restricted => Visibility::Public,
        Some(_) => Visibility::Internal,
    }
}

fn manages(account: &SignedIn, owner: AccountId) -> bool {
    account.user.is_admin || account.user.id == owner
}

#[cfg(test)]
mod tests {
    use domain::permissions::{Means, Reason, SignedIn};
    use domain::tokens::Level;
    use domain::{Access, AccountId, Scopes, User, Viewer};
    use storage_node_api::Timestamp;

    use super::authorize;
    use crate::Visibility;

    const OWNER: i64 = 1;
    const OTHER: i64 = 2;
    const ADMIN: i64 = 3;

    fn viewer(id: i64, scopes: &str) -> Viewer {
        let user = User {
            id: AccountId(id),
            name: String::new(),
            email: String::new(),
            full_name: String::new(),
            is_admin: id == ADMIN,
            is_active: true,
            visibility: Default::default(),
            is_restricted: false,
            must_change_password: false,
            created: Timestamp(0),
            updated: Timestamp(0),
        };
        Viewer::SignedIn(Box::new(SignedIn {
            user,
            scopes: Scopes::parse(scopes.split(',')).unwrap(),
            means: Means::Password,
            sudo_by: None,
        }))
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
            let cell =
                |level, visibility| match authorize(&viewer, level, AccountId(OWNER), visibility) {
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
                String::from_iter([Level::Read, Level::Write].map(|level| cell(level, visibility)))
            });
            assert_eq!(row.join(" "), expected, "{viewer:?}");
        }
    }
}
