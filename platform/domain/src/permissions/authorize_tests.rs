use storage_node_api::RepositoryId;

use super::authorize::{
    Access, Action, Reason, authorize, authorize_administration, authorize_unit,
};
use crate::permissions::{
    AccessLevel, Grant, Means, Rights, SignedIn, Unit, Viewer, authorize_namespace,
};
use crate::repositories::RepositoryVisibility;
use crate::tokens::{Category, Level, Scopes};
use crate::{AccountId, Repository, RepositoryKey, TokenId, User};

fn user(id: i64, is_admin: bool) -> User {
    User {
        is_admin,
        ..User::new(AccountId(id), format!("user{id}"), Default::default())
    }
}

fn repository(is_private: bool) -> Repository {
    let owner = (&user(1, false)).into();
    let (key, storage) = (RepositoryKey(1), RepositoryId([0; 16]));
    Repository {
        visibility: RepositoryVisibility::private_if(is_private),
        ..Repository::new(key, owner, "r".to_owned(), storage, Default::default())
    }
}

#[test]
fn a_grant_counts_for_its_own_account_and_its_own_units() {
    let wiki = Rights::of_unit(Unit::Wiki, AccessLevel::Write);
    let mut repository = repository(true);
    repository.grant = Grant::new(AccountId(2), wiki);
    let [granted, other] = [2, 3].map(|id| Viewer::with_password(user(id, false)));
    assert!(repository.allows(&granted, Action::Write, Unit::Wiki));
    assert!(repository.is_visible_to(&granted) && !repository.is_visible_to(&other));
    let code = authorize(&granted, Action::Read, Some(&repository));
    assert_eq!(code, Access::Hidden);
    repository.grant = Grant::new(AccountId(2), Rights::of(AccessLevel::Admin));
    assert!(repository.allows(&granted, Action::Administer, Unit::Code));
    let own = authorize(&granted, Action::Own, Some(&repository));
    assert_eq!(own, Access::Forbidden(Reason::NotPermitted));
    repository.disabled_units.insert(Unit::Wiki);
    let wiki = authorize_unit(&granted, Action::Read, Some(Unit::Wiki), Some(&repository));
    assert_eq!(wiki, Access::Hidden);
}

fn with_scopes(user: User, scopes: &[&str]) -> Viewer {
    let scopes = Scopes::parse(scopes.iter().copied()).unwrap();
    let means = Means::Token(TokenId(1));
    Viewer::SignedIn(Box::new(SignedIn {
        user,
        scopes,
        means,
        sudo_by: None,
    }))
}

#[test]
fn rights_follow_this_table() {
    use Access::{Granted, Hidden, SignIn};
    let refused = Access::Forbidden(Reason::NotPermitted);
    let lacks = |level| {
        Access::Forbidden(Reason::Scope {
            level,
            category: Category::Repository,
        })
    };
    let owner = || user(1, false);
    let viewers = [
        ("anonymous", Viewer::Anonymous),
        ("owner", Viewer::with_password(owner())),
        ("stranger", Viewer::with_password(user(2, false))),
        ("administrator", Viewer::with_password(user(3, true))),
        ("reading token", with_scopes(owner(), &["read:repository"])),
        ("other token", with_scopes(owner(), &["write:user"])),
        (
            "public token",
            with_scopes(owner(), &["public-only", "all"]),
        ),
    ];
    // Read, Write, Administer of a public one, then of a private one.
    let expected = [
        [Granted, SignIn, SignIn, Hidden, Hidden, Hidden],
        [Granted; 6],
        [Granted, refused, refused, Hidden, Hidden, Hidden],
        [Granted; 6],
        [
            Granted,
            lacks(Level::Write),
            lacks(Level::Write),
            Granted,
            lacks(Level::Write),
            lacks(Level::Write),
        ],
        [
            lacks(Level::Read),
            lacks(Level::Write),
            lacks(Level::Write),
            lacks(Level::Read),
            lacks(Level::Write),
            lacks(Level::Write),
        ],
        [Granted, Granted, Granted, Hidden, Hidden, Hidden],
    ];
    for ((name, viewer), expected) in viewers.iter().zip(expected) {
        let actions = [Action::Read, Action::Write, Action::Administer];
        for (index, action) in actions.into_iter().enumerate() {
            let public = authorize(viewer, action, Some(&repository(false)));
            assert_eq!(public, expected[index], "{name} {action:?} public");
            let private = authorize(viewer, action, Some(&repository(true)));
            assert_eq!(private, expected[index + 3], "{name} {action:?} private");
            assert_eq!(authorize(viewer, action, None), Hidden);
        }
    }
}

#[test]
fn namespaces_are_their_owners_and_administration_the_administrators() {
    let refused = Access::Forbidden(Reason::NotPermitted);
    let owner = Viewer::with_password(user(1, false));
    let admin = Viewer::with_password(user(3, true));
    assert_eq!(
        authorize_namespace(&owner, &(&user(1, false)).into()),
        Access::Granted
    );
    assert_eq!(
        authorize_namespace(&owner, &(&user(2, false)).into()),
        refused
    );
    assert_eq!(
        authorize_namespace(&admin, &(&user(2, false)).into()),
        Access::Granted
    );
    assert_eq!(
        authorize_namespace(&Viewer::Anonymous, &(&user(1, false)).into()),
        Access::SignIn
    );
    assert_eq!(
        authorize_administration(&admin, Level::Write),
        Access::Granted
    );
    assert_eq!(authorize_administration(&owner, Level::Read), refused);
    let scoped = with_scopes(user(3, true), &["write:repository"]);
    assert!(matches!(
        authorize_administration(&scoped, Level::Read),
        Access::Forbidden(Reason::Scope { .. })
    ));
}
