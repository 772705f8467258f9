//! The packages of an organisation.

use domain::organizations::{NewOrganization, Role, ServiceAccountEdit, TeamSettings};
use domain::permissions::{AccessLevel, Reason, Rights};
use domain::repositories::{Edit, NewRepository, RepositoryVisibility};
use domain::two_factor::RequirementScope;
use domain::{Unit, Viewer};
use frontend_core::permission::{Administer, Read, Write};
use platform_testkit::two_factor::enroll;
use platform_testkit::{Browser, PASSWORD};
use registry_core::{PackageKey, RegistryError};

use crate::registry_core::harness::{Harness, key, version};

fn of_acme(name: &str) -> PackageKey {
    PackageKey {
        owner: "acme".to_owned(),
        ..key(name)
    }
}

/// Returns the number of the levels read, write and administer that a viewer has on `acme/app`, and
/// checks that downloads and the catalog agree.
async fn level(h: &Harness, viewer: &Viewer) -> usize {
    let (registry, key) = (&h.registry, of_acme("app"));
    let allowed = [
        registry.open::<Read>(viewer, key.clone()).await.is_ok(),
        registry.open::<Write>(viewer, key.clone()).await.is_ok(),
        registry
            .open::<Administer>(viewer, key.clone())
            .await
            .is_ok(),
    ];
    let download = registry
        .find_download(&key, "1", "data.txt")
        .await
        .unwrap()
        .unwrap();
    assert_eq!(registry.read(viewer, download).await.is_ok(), allowed[0]);
    let catalog = registry.catalog(viewer, "generic", "", 10).await.unwrap();
    assert_eq!(catalog == ["acme/app"], allowed[0]);
    allowed.into_iter().filter(|is_allowed| *is_allowed).count()
}

#[tokio::test]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn teams_and_the_linked_repository_give_access_to_packages() {
    let h = Harness::start().await;
    let (forge, alice) = (&h.forge.forge, h.alice.user().unwrap());
    let (organizations, repositories) = (&forge.organizations, &forge.repositories);
    let carol = h.forge.user("carol").await;
    let as_carol = Viewer::with_password(carol.clone());
    let new = NewOrganization {
        name: "acme",
        ..NewOrganization::default()
    };
    let namespace = organizations.create(alice, new).await.unwrap();
    let acme = &namespace.owner;
    let target = h.registry.open(&h.alice, of_acme("app")).await.unwrap();
    Box::pin(h.registry.publish(target, &version("1")))
        .await
        .unwrap();
    assert_eq!(
        (level(&h, &h.alice).await, level(&h, &as_carol).await),
        (3, 0)
    );

    let settings = TeamSettings {
        name: "devs".to_owned(),
        ..TeamSettings::default()
    };
    let mut team = organizations.create_team(acme, settings).await.unwrap();
    organizations
        .add_team_member(acme, &team, &carol)
        .await
        .unwrap();
    for (unit, granted, expected) in [
        (Unit::Code, AccessLevel::Write, 0),
        (Unit::Packages, AccessLevel::Read, 1),
        (Unit::Packages, AccessLevel::Write, 2),
    ] {
        let settings = TeamSettings {
            rights: Rights::of_unit(unit, granted),
            ..team.settings.clone()
        };
        team = organizations
            .edit_team(acme, &team, settings)
            .await
            .unwrap();
        assert_eq!(level(&h, &as_carol).await, expected, "{unit:?} {granted:?}");
    }

    let new = NewRepository {
        name: "app",
        ..NewRepository::default()
    };
    let app = repositories.create(namespace.clone(), new).await.unwrap();
    // A writer cannot take the package over by linking it to a repository that they administer.
    repositories
        .put_collaborator(&app, &carol, AccessLevel::Admin)
        .await
        .unwrap();
    let target = h.registry.open(&as_carol, of_acme("app")).await.unwrap();
    let linked = h.registry.link(&target, Some("app")).await;
    assert!(matches!(linked, Err(RegistryError::Forbidden(_))));
    organizations
        .set_role(acme, &carol, Role::Billing)
        .await
        .unwrap();
    let target = h.registry.open(&h.alice, of_acme("app")).await.unwrap();
    h.registry.link(&target, Some("app")).await.unwrap();
    assert_eq!(level(&h, &as_carol).await, 0);
    for (granted, expected) in [
        (AccessLevel::Read, 1),
        (AccessLevel::Write, 2),
        (AccessLevel::Admin, 3),
    ] {
        repositories
            .put_collaborator(&app, &carol, granted)
            .await
            .unwrap();
        assert_eq!(level(&h, &as_carol).await, expected, "{granted:?}");
    }
    assert!(
        h.registry
            .open::<Write>(&as_carol, of_acme("other"))
            .await
            .is_err()
    );

    let edit = Edit {
        visibility: Some(RepositoryVisibility::Internal),
        disable: [Unit::Packages].into_iter().collect(),
        ..Edit::default()
    };
    repositories.edit(&app, edit).await.unwrap();
    assert_eq!(
        (
            level(&h, &as_carol).await,
            level(&h, &Viewer::Anonymous).await
        ),
        (1, 0)
    );
    repositories
        .transfer(&app, &(&carol).into(), &[])
        .await
        .unwrap();
    assert_eq!(level(&h, &as_carol).await, 0);
}

#[tokio::test]
async fn required_two_factor_withholds_packages_and_a_service_account_owns_none() {
    let h = Harness::start().await;
    let (forge, alice) = (h.forge.frontend().forge(), h.alice.user().unwrap());
    let (organizations, carol) = (&forge.organizations, h.forge.user("carol").await);
    let new = NewOrganization {
        name: "acme",
        ..NewOrganization::default()
    };
    let acme = &organizations.create(alice, new).await.unwrap().owner;
    organizations
        .set_role(acme, &carol, Role::Owner)
        .await
        .unwrap();
    let target = h.registry.open(&h.alice, of_acme("app")).await.unwrap();
    Box::pin(h.registry.publish(target, &version("1")))
        .await
        .unwrap();
    enroll(
        &Browser::sign_in(&h.forge, "alice").await,
        PASSWORD,
        forge.db.now(),
    )
    .await;
    let scope = RequirementScope::Organization(acme);
    forge
        .two_factor
        .set_required(scope, alice, true)
        .await
        .unwrap();
    let carol = Viewer::with_password(carol);
    assert_eq!(level(&h, &carol).await, 0);
    let refused = h.registry.open::<Read>(&carol, of_acme("app")).await.err();
    assert!(matches!(
        refused,
        Some(RegistryError::Forbidden(Reason::TwoFactor))
    ));
    enroll(
        &Browser::sign_in(&h.forge, "carol").await,
        PASSWORD,
        forge.db.now(),
    )
    .await;
    assert_eq!(level(&h, &carol).await, 3);

    let robot = organizations.create_service_account(acme, "robot", ServiceAccountEdit::default());
    let robot = Viewer::with_password(robot.await.unwrap().user);
    let own = PackageKey {
        owner: "robot".to_owned(),
        ..key("app")
    };
    assert!(h.registry.open::<Write>(&robot, own).await.is_err());
    assert_eq!(level(&h, &robot).await, 0);
}
