use platform_db::{SqlBuilder, Value, sql};

use super::{NewOrganization, OrganizationError, Role, Team, TeamFilter, TeamSettings};
use crate::accounts::{DeleteUserError, Owner, SignInError, UserFilter};
use crate::limits::TEAM_DEPTH;
use crate::permissions::{AccessLevel, Rights};
use crate::repositories::{
    CreateRepositoryError, Edit, EditRepositoryError, NewRepository, RepositoryVisibility,
};
use crate::testing::{forge, user};
use crate::{Forge, Namespace, Repository, Slice, User, Viewer};

const FIRST: Slice = Slice {
    limit: 50,
    offset: 0,
};

async fn acme() -> (Forge, User, Owner) {
    let forge = forge().await;
    let alice = user(&forge, "alice").await;
    let new = NewOrganization {
        name: "Acme",
        ..NewOrganization::default()
    };
    let acme = forge.organizations.create(&alice, new).await.unwrap();
    (forge, alice, acme.owner)
}

fn settings(name: &str, parent: Option<&Team>) -> TeamSettings {
    TeamSettings {
        name: name.to_owned(),
        parent: parent.map(|team| team.id),
        rights: Rights::of(AccessLevel::Read),
        ..TeamSettings::default()
    }
}

async fn create(
    forge: &Forge,
    namespace: Namespace,
    name: &str,
) -> Result<Repository, CreateRepositoryError> {
    let new = NewRepository {
        name,
        ..NewRepository::default()
    };
    forge.repositories.create(namespace, new).await
}

async fn count(forge: &Forge, from: &str) -> u64 {
    let query = sql!(format!("SELECT count(*) FROM {from}"));
    forge.db.fetch_one(query).await.unwrap()
}

#[tokio::test]
async fn an_organization_is_no_user() {
    let (forge, alice, acme) = acme().await;
    let (accounts, viewer) = (&forge.accounts, Viewer::with_password(alice.clone()));
    assert_eq!(accounts.sign_in("acme", "").await, Err(SignInError::Wrong));
    assert_eq!(accounts.by_name_even_disabled("acme").await, Ok(None));
    assert_eq!(accounts.find_visible(&viewer, "acme").await, Ok(None));
    assert_eq!(accounts.list_all(FIRST).await.unwrap().total, 1);
    let listed = accounts.list(&viewer, UserFilter::default(), FIRST).await;
    assert_eq!(listed.unwrap().total, 1);
    let activate = sql!("UPDATE users SET is_active = 1 WHERE id = $1", acme.id);
    assert!(forge.db.execute(activate).await.is_err());
    for name in ["ACME", "alice", "api", "a/b", ""] {
        let new = NewOrganization {
            name,
            ..NewOrganization::default()
        };
        let refused = forge.organizations.create(&alice, new).await;
        assert!(matches!(refused, Err(OrganizationError::Name(_))), "{name}");
    }
}

#[tokio::test]
async fn the_last_owner_stays_and_the_owners_team_is_the_role() {
    let (forge, alice, acme) = acme().await;
    let (organizations, bob) = (&forge.organizations, user(&forge, "bob").await);
    let owners = organizations
        .team_by_name(acme.id, "OWNERS")
        .await
        .unwrap()
        .unwrap();
    for refused in [
        organizations.remove_member(&acme, &alice).await,
        organizations.set_role(&acme, &alice, Role::Billing).await,
        organizations
            .remove_team_member(&acme, &owners, &alice)
            .await,
    ] {
        assert_eq!(refused, Err(OrganizationError::LastOwner));
    }
    let deleted = forge.accounts.delete(&alice, true).await;
    assert_eq!(deleted, Err(DeleteUserError::LastOwner));
    assert!(organizations.delete_team(&acme, &owners).await.is_err());
    let child = organizations
        .create_team(&acme, settings("child", Some(&owners)))
        .await;
    assert_eq!(child.unwrap_err().field(), Some("parent"));

    organizations
        .add_team_member(&acme, &owners, &bob)
        .await
        .unwrap();
    let (first, second) = tokio::join!(
        organizations.remove_team_member(&acme, &owners, &alice),
        organizations.remove_member(&acme, &bob)
    );
    assert_ne!(first.is_ok(), second.is_ok());
    let members = organizations.team_members(owners.id, FIRST).await.unwrap();
    let owner = organizations.member(acme.id, members.items[0].id).await;
    assert_eq!(
        (members.total, owner.unwrap().unwrap().role),
        (1, Role::Owner)
    );
}

#[tokio::test]
async fn teams_form_trees_of_bounded_depth() {
    let (forge, _, acme) = acme().await;
    let organizations = &forge.organizations;
    let mut chain: Vec<Team> = Vec::new();
    for level in 0..TEAM_DEPTH {
        let new = settings(&format!("level{level}"), chain.last());
        chain.push(organizations.create_team(&acme, new).await.unwrap());
    }
    let deeper = organizations
        .create_team(&acme, settings("deeper", chain.last()))
        .await;
    assert_eq!(deeper, Err(OrganizationError::TooDeep));
    let a = organizations
        .create_team(&acme, settings("a", None))
        .await
        .unwrap();
    let b = organizations
        .create_team(&acme, settings("b", None))
        .await
        .unwrap();
    let below = async |team: &Team, parent: &Team| {
        let moved = settings(&team.settings.name, Some(parent));
        organizations.edit_team(&acme, team, moved).await.err()
    };
    assert_eq!(below(&chain[0], &a).await, Some(OrganizationError::TooDeep));
    assert_eq!(
        below(&chain[1], &chain[5]).await,
        Some(OrganizationError::Cycle)
    );
    assert_eq!(below(&a, &a).await, Some(OrganizationError::Cycle));
    // Each move is valid for the state that its caller has read.
    let (first, second) = tokio::join!(below(&a, &b), below(&b, &a));
    assert_eq!(first.xor(second), Some(OrganizationError::Cycle));
    let taken = organizations.create_team(&acme, settings("A", None)).await;
    assert_eq!(taken, Err(OrganizationError::TeamNameTaken("A".to_owned())));
}

#[tokio::test]
async fn a_permission_that_ended_after_it_was_read_creates_nothing() {
    let (forge, _, acme) = acme().await;
    let (organizations, bob) = (&forge.organizations, user(&forge, "bob").await);
    let creators = TeamSettings {
        can_create_repositories: true,
        ..settings("creators", None)
    };
    let team = organizations.create_team(&acme, creators).await.unwrap();
    organizations
        .add_team_member(&acme, &team, &bob)
        .await
        .unwrap();
    let viewer = Viewer::with_password(bob.clone());
    let namespaces = organizations.creatable_namespaces(&viewer).await.unwrap();
    let names: Vec<_> = namespaces.iter().map(|it| it.owner.name.as_str()).collect();
    assert_eq!(names, ["bob", "Acme"]);
    organizations
        .remove_team_member(&acme, &team, &bob)
        .await
        .unwrap();
    let late = create(&forge, namespaces[1].clone(), "late").await;
    assert_eq!(late, Err(CreateRepositoryError::NotPermitted));
}

#[tokio::test]
async fn a_fork_gets_no_wider_audience_than_its_origin() {
    use RepositoryVisibility::{Internal, Private, Public};
    let (forge, alice, acme) = acme().await;
    let set = async |repository: &Repository, visibility| {
        let edit = Edit {
            visibility: Some(visibility),
            ..Edit::default()
        };
        forge.repositories.edit(repository, edit).await
    };
    let origin = create(&forge, acme.into(), "app").await.unwrap();
    let origin = set(&origin, Internal).await.unwrap();
    assert_eq!(count(&forge, "repositories WHERE is_private = 1").await, 1);
    let fork = forge
        .repositories
        .fork(&origin, (&alice).into(), None)
        .await
        .unwrap();
    assert_eq!(fork.visibility, Internal);
    assert_eq!(
        set(&fork, Public).await,
        Err(EditRepositoryError::WiderThanOrigin)
    );
    set(&fork, Private).await.unwrap();
    set(&origin, Private).await.unwrap();
    assert_eq!(
        set(&fork, Internal).await,
        Err(EditRepositoryError::WiderThanOrigin)
    );
    let changes = "audit_events WHERE action = 'repository.change_visibility'";
    assert_eq!(count(&forge, changes).await, 3);

    // A fork of one's own, unshared repository may be published.
    let own = create(&forge, (&alice).into(), "own").await.unwrap();
    let own = set(&own, Private).await.unwrap();
    let copy = forge.repositories.fork(&own, (&alice).into(), Some("copy"));
    let copy = set(&copy.await.unwrap(), Public).await.unwrap();
    assert_eq!(copy.visibility, Public);
}

#[tokio::test]
async fn a_deleted_organization_leaves_no_rows() {
    let (forge, alice, acme) = acme().await;
    let (organizations, bob) = (&forge.organizations, user(&forge, "bob").await);
    let app = create(&forge, acme.clone().into(), "app").await.unwrap();
    let team = organizations
        .create_team(&acme, settings("devs", None))
        .await
        .unwrap();
    organizations
        .add_team_member(&acme, &team, &bob)
        .await
        .unwrap();
    organizations
        .add_team_repository(&team, &app)
        .await
        .unwrap();
    forge
        .repositories
        .put_collaborator(&app, &bob, AccessLevel::Write)
        .await
        .unwrap();
    assert_eq!(
        organizations.delete(&acme).await,
        Err(OrganizationError::Owns("repositories"))
    );
    let window = std::time::Duration::from_secs(3600);
    forge.repositories.remove(&app, window).await.unwrap();
    organizations.delete(&acme).await.unwrap();
    forge.repositories.reconcile().await.unwrap();
    let tables = "access collaborators organizations organization_members teams team_ancestors \
         team_members team_repositories removed_repositories";
    for table in tables.split(' ') {
        assert_eq!(count(&forge, table).await, 0, "{table}");
    }
    let late = create(&forge, acme.into(), "late").await;
    assert_eq!(late, Err(CreateRepositoryError::NotPermitted));
    let new = NewOrganization {
        name: "acme",
        ..NewOrganization::default()
    };
    organizations.create(&alice, new).await.unwrap();
    let deletions = "audit_events WHERE action = 'organization.delete'";
    assert_eq!(count(&forge, deletions).await, 1);
}

/// Pins the size of a team that the documentation promises, and the refusal far beyond it.
#[tokio::test]
async fn one_batch_rewrites_a_team_of_fifty_thousand_grants() {
    let (forge, _, acme) = acme().await;
    let organizations = &forge.organizations;
    let team = organizations
        .create_team(&acme, settings("large", None))
        .await
        .unwrap();
    let fill = async |table: &str, ids: std::ops::Range<i64>| {
        let rows = ids.map(|id| [Value::from(team.id), Value::Integer(id)]);
        let insert = SqlBuilder::new(sql!(format!("INSERT INTO {table}")))
            .push_values(rows)
            .build();
        forge.db.execute(insert).await.unwrap();
    };
    let set = async |level| {
        let filter = TeamFilter {
            text: "large",
            ..TeamFilter::default()
        };
        let team = organizations
            .teams(&filter, FIRST)
            .await
            .unwrap()
            .items
            .remove(0);
        let changed = TeamSettings {
            rights: Rights::of(level),
            ..team.settings.clone()
        };
        organizations
            .edit_team(&acme, &team, changed)
            .await
            .map(drop)
    };
    fill("team_members (team_id, account_id)", 1..201).await;
    fill("team_repositories (team_id, repository_id)", 1..251).await;
    for level in [AccessLevel::Write, AccessLevel::Admin] {
        set(level).await.unwrap();
    }
    let rows = format!("access WHERE source_id = {} AND repository_id > 0", team.id);
    assert_eq!(count(&forge, &rows).await, 50_000);
    // Only the replicated database counts the work of a batch. PostgreSQL's limit is a time, so the outcome there
    // would depend on the machine's speed.
    if platform_postgres::testing::is_selected() {
        return;
    }
    fill("team_members (team_id, account_id)", 201..1001).await;
    fill("team_repositories (team_id, repository_id)", 251..1001).await;
    let result = set(AccessLevel::Read).await;
    assert_eq!(result, Err(OrganizationError::TooLarge));
    assert_eq!(count(&forge, &rows).await, 50_000);
}
