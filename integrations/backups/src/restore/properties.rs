//! Restores a repository's custom properties, by which rulesets select it.

use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;

use domain::properties::{Editor, PropertyError, PropertyValue};
use domain::{Forge, Repository};

use super::Result;
use super::snapshot::{Snapshot, integer, text};

/// Sets the values that the owner's present definitions allow, and returns the others as `NAME=VALUE`.
/// As in a transfer, another owner gets none.
pub(super) async fn restore(
    forge: &Forge,
    snapshot: &Snapshot,
    target: &Repository,
) -> Result<Vec<String>> {
    let select = "SELECT owner_id, name_key, value FROM repository_properties \
         WHERE repository_id IN own_repository ORDER BY name_key, value";
    let (properties, owner) = (&forge.properties, target.owner.id);
    let (mut allowed, mut lost) = (BTreeMap::<String, BTreeSet<String>>::new(), Vec::new());
    let definitions = properties.definitions(owner).await?;
    for row in snapshot.query(select, &[])? {
        let (name, value) = (text(&row, "name_key"), text(&row, "value"));
        let is_allowed = definitions.iter().any(|it| {
            it.is_named(name) && (it.choices().is_empty() || it.choices().contains(&value))
        });
        if is_allowed && integer(&row, "owner_id") == owner.0 {
            allowed
                .entry(name.to_owned())
                .or_default()
                .insert(value.to_owned());
        } else {
            lost.push(format!("{name}={value}"));
        }
    }
    for (name, mut items) in allowed {
        let value = match items.len() {
            1 => items.pop_first().map(PropertyValue::One),
            _ => Some(PropertyValue::Many(items)),
        };
        let shown = Vec::from_iter(value.iter().map(|it| format!("{name}={it}")));
        match properties
            .prepare(owner, Editor::Site, vec![(name, value)])
            .await
        {
            // It was defined again with another type.
            Err(PropertyError::Refused { .. }) => lost.extend(shown),
            assignment => properties.assign(&assignment?, from_ref(target)).await?,
        }
    }
    Ok(lost)
}
