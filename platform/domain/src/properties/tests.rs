use std::slice::from_ref;
use std::time::Duration;

use platform_db::sql;

use super::{Definition, EditableBy, Editor, Problem, PropertyError, PropertyValue, ValueType};
use crate::accounts::Owner;
use crate::limits::{PROPERTIES_PER_ORGANIZATION, PROPERTY_REPOSITORIES_PER_CHANGE};
use crate::organizations::NewOrganization;
use crate::repositories::NewRepository;
use crate::testing::{forge, user};
use crate::{Forge, Namespace, Repository, User};

async fn organization(forge: &Forge, creator: &User, name: &str) -> Owner {
    let new = NewOrganization {
        name,
        ..NewOrganization::default()
    };
    let created = forge.organizations.create(creator, new).await;
    created.unwrap().owner
}

async fn repository(forge: &Forge, owner: &Owner, name: &str) -> Repository {
    let new = NewRepository {
        name,
        ..NewRepository::default()
    };
    let created = forge.repositories.create(owner.clone().into(), new).await;
    created.unwrap()
}

fn one(value: &str) -> Option<PropertyValue> {
    Some(PropertyValue::One(value.to_owned()))
}

fn tier(allowed: &[&str]) -> Vec<Definition> {
    vec![Definition {
        name: "Tier".to_owned(),
        value_type: ValueType::SingleSelect,
        default_value: one(allowed[0]),
        allowed_values: allowed.iter().map(|it| (*it).to_owned()).collect(),
        editable_by: EditableBy::OwnersAndAdministrators,
        ..Definition::default()
    }]
}

async fn set_tier(forge: &Forge, repository: &Repository, value: &str) {
    let (properties, values) = (&forge.properties, vec![("tier".to_owned(), one(value))]);
    let prepared = properties.prepare(repository.owner.id, Editor::Owner, values);
    let prepared = prepared.await.unwrap();
    let assigned = properties.assign(&prepared, from_ref(repository)).await;
    assigned.unwrap();
}

async fn count(forge: &Forge, table: &str) -> u64 {
    let query = sql!(format!("SELECT count(*) FROM {table}"));
    forge.db.fetch_one(query).await.unwrap()
}

#[tokio::test]
async fn values_end_with_a_transfer_a_purge_and_the_organization() {
    let forge = forge().await;
    let (alice, properties) = (user(&forge, "alice").await, &forge.properties);
    let acme = organization(&forge, &alice, "acme").await;
    let other = organization(&forge, &alice, "other").await;
    for (owner, allowed) in [(&acme, ["a", "b", "c"]), (&other, ["c", "b", "a"])] {
        properties.define(owner, tier(&allowed)).await.unwrap();
    }
    let moved = repository(&forge, &acme, "moved").await;
    let purged = repository(&forge, &acme, "purged").await;
    let removed = repository(&forge, &acme, "removed").await;
    for (repository, value) in [(&moved, "b"), (&purged, "b"), (&removed, "c")] {
        set_tier(&forge, repository, value).await;
    }
    let all = properties.values_of(&[moved.key, removed.key]).await;
    let all = all.unwrap();
    assert!(all[&moved.key].has("TIER", "B") && all[&removed.key].has("tier", "c"));

    let (repositories, to) = (&forge.repositories, Namespace::from(other));
    repositories.transfer(&moved, &to, &[]).await.unwrap();
    let values = properties.values(moved.key).await.unwrap();
    assert_eq!(values.get("tier"), one("c").as_ref());
    repositories.remove(&purged, Duration::ZERO).await.unwrap();
    assert_eq!(count(&forge, "repository_properties").await, 1);

    // Only a repository that is not deleted keeps an allowed value from being removed.
    let refused = properties.define(&acme, tier(&["a"])).await;
    assert_eq!(refused, Err(Problem::InUse("b, c".to_owned()).of("Tier")));
    let day = Duration::from_secs(86_400);
    repositories.remove(&removed, day).await.unwrap();
    properties.define(&acme, tier(&["a"])).await.unwrap();
    assert_eq!(count(&forge, "repository_properties").await, 0);

    forge.organizations.delete(&acme).await.unwrap();
    assert_eq!(count(&forge, "custom_properties").await, 1);
}

#[tokio::test]
async fn a_value_is_not_stored_under_a_definition_that_changed_meanwhile() {
    let forge = forge().await;
    let (alice, properties) = (user(&forge, "alice").await, &forge.properties);
    let acme = organization(&forge, &alice, "acme").await;
    let app = repository(&forge, &acme, "app").await;
    let mut definitions = properties.define(&acme, tier(&["a", "b"])).await.unwrap();
    let values = vec![("tier".to_owned(), one("b"))];
    let prepared = properties.prepare(acme.id, Editor::Administrator, values);
    let prepared = prepared.await.unwrap();
    definitions[0].editable_by = EditableBy::Owners;
    properties.define(&acme, definitions).await.unwrap();
    let assigned = properties.assign(&prepared, from_ref(&app)).await;
    assert_eq!(assigned, Err(PropertyError::Changed));
    assert!(properties.values(app.key).await.unwrap().has("tier", "a"));
}

#[tokio::test]
async fn the_largest_changes_fit_into_one_batch() {
    let forge = forge().await;
    let (alice, properties) = (user(&forge, "alice").await, &forge.properties);
    let acme = organization(&forge, &alice, "acme").await;
    let names = Vec::from_iter((0..PROPERTIES_PER_ORGANIZATION).map(|it| format!("{it:075}")));
    let definitions = names.iter().map(|name| Definition {
        name: name.clone(),
        ..Definition::default()
    });
    let definitions = definitions.collect();
    properties.define(&acme, definitions).await.unwrap();
    let excess = properties.define(&acme, tier(&["a"])).await;
    assert_eq!(excess, Err(PropertyError::TooMany));

    let mut repositories = Vec::new();
    for number in 0..PROPERTY_REPOSITORIES_PER_CHANGE {
        repositories.push(repository(&forge, &acme, &format!("app{number}")).await);
    }
    let values = names.iter().map(|it| (it.clone(), one(it))).collect();
    let prepared = properties.prepare(acme.id, Editor::Owner, values);
    let prepared = prepared.await.unwrap();
    properties.assign(&prepared, &repositories).await.unwrap();
    let stored = properties.values(repositories[0].key).await.unwrap();
    assert_eq!(stored.iter().count(), PROPERTIES_PER_ORGANIZATION);
}
