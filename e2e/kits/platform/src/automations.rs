//! Steps that the tests of each kind of automation share.

use domain::automations::{Automation, Filter, Kind, Place};
use domain::permissions::AccessLevel;
use domain::{Slice, User};
use platform_db::sql;

use crate::TestForge;

async fn user(forge: &TestForge, name: &str) -> User {
    forge.forge.accounts.by_name(name).await.unwrap().unwrap()
}

/// Gives a collaborator a level on `owner/name`, or removes them with [`AccessLevel::None`].
#[boxed::future]
pub async fn set_level(forge: &TestForge, repository: &str, name: &str, level: AccessLevel) {
    let (repositories, user) = (&forge.forge.repositories, user(forge, name).await);
    let (owner, name) = repository.split_once('/').unwrap();
    let repository = repositories.find(owner, name).await.unwrap().unwrap();
    let changed = match level {
        AccessLevel::None => repositories.remove_collaborator(&repository, &user).await,
        level => {
            repositories
                .put_collaborator(&repository, &user, level)
                .await
        }
    };
    changed.unwrap();
}

/// Returns the site's automations of a kind.
#[boxed::future]
pub async fn all(forge: &TestForge, kind: Kind) -> Vec<Automation> {
    let slice = Slice {
        limit: 1000,
        offset: 0,
    };
    let page = forge
        .forge
        .automations
        .list(Place::Site, Filter::default(), slice);
    let mut found = page.await.unwrap().items;
    found.retain(|it| it.kind == kind);
    found
}

/// Lets a user take over the automations of a kind.
#[boxed::future]
pub async fn take_over(forge: &TestForge, kind: Kind, name: &str) {
    // Only the frontend's forge knows the modules' sources.
    let (automations, user) = (
        &forge.frontend().forge().automations,
        user(forge, name).await,
    );
    for automation in all(forge, kind).await {
        automations.take_over(&automation, user.id).await.unwrap();
    }
}

/// Deletes the records of all automations, as if an earlier release had created them.
#[boxed::future]
pub async fn drop_records(forge: &TestForge) {
    forge
        .forge
        .db
        .execute(sql!("DELETE FROM automations"))
        .await
        .unwrap();
}

/// Asserts that a user is responsible for the only automation of a kind, and that an upgrade would
/// find the same name and user.
#[boxed::future]
pub async fn assert_recovered(forge: &TestForge, kind: Kind, name: &str) {
    let summary = async || {
        Vec::from_iter(
            all(forge, kind)
                .await
                .into_iter()
                .map(|it| (it.responsible, it.name, it.owner, it.repository)),
        )
    };
    let recorded = summary().await;
    assert_eq!(
        Vec::from_iter(recorded.iter().map(|it| it.0.as_deref())),
        [Some(name)]
    );
    drop_records(forge).await;
    let _ = forge
        .frontend()
        .forge()
        .automations
        .reconcile()
        .await
        .unwrap();
    assert_eq!(summary().await, recorded);
}
