//! Reading, storing and deleting definitions.

use platform_db::{DbError, SqlBuilder, Statement, sql};
use serde::Deserialize;

use crate::AccountId;
use crate::accounts::Owner;
use crate::audit::Event;
use crate::limits::{PROPERTIES_PER_ORGANIZATION, PROPERTY_STATEMENTS, PROPERTY_VALUES_PER_CHANGE};
use crate::organizations::Change;
use crate::properties::definition::is_name;
use crate::properties::values::SEPARATOR;
use crate::properties::{
    Definition, EditableBy, Problem, Properties, PropertyError, PropertyValue, PropertyValues,
    ValueType,
};
use crate::protection::OwnerChange;

/// A definition, with the random number that each change of it replaces.
pub(super) struct Stored {
    pub(super) definition: Definition,
    pub(super) revision: i64,
}

#[derive(Deserialize)]
struct Row {
    name: String,
    value_type: ValueType,
    is_required: bool,
    default_value: Option<String>,
    description: String,
    allowed_values: String,
    editable_by: EditableBy,
    revision: i64,
}

impl From<Row> for Stored {
    fn from(row: Row) -> Self {
        let (value_type, allowed) = (row.value_type, row.allowed_values);
        let definition = Definition {
            name: row.name,
            value_type,
            required: row.is_required,
            default_value: (row.default_value).map(|text| PropertyValue::decode(value_type, text)),
            description: row.description,
            allowed_values: allowed
                .split_terminator(SEPARATOR)
                .map(Into::into)
                .collect(),
            editable_by: row.editable_by,
        };
        Self {
            definition,
            revision: row.revision,
        }
    }
}

impl Properties {
    /// Lists an organisation's definitions by name.
    #[boxed::future]
    pub async fn definitions(&self, organization: AccountId) -> Result<Vec<Definition>, DbError> {
        let stored = self.stored(organization).await?;
        Ok(stored.into_iter().map(|it| it.definition).collect())
    }

    /// Finds a definition by its name, in any letter case.
    #[boxed::future]
    pub async fn definition(
        &self,
        organization: AccountId,
        name: &str,
    ) -> Result<Option<Definition>, DbError> {
        let all = self.definitions(organization).await?;
        Ok(all.into_iter().find(|it| it.is_named(name)))
    }

    pub(super) async fn stored(&self, organization: AccountId) -> Result<Vec<Stored>, DbError> {
        let query = "SELECT name, value_type, is_required, default_value, description, allowed_values, \
             editable_by, revision FROM custom_properties WHERE owner_id = $1 ORDER BY name_key";
        let rows: Vec<Row> = self.db.fetch_all(sql!(query, organization)).await?;
        Ok(rows.into_iter().map(Stored::from).collect())
    }

    /// Creates or replaces definitions, all or none, and returns them as they are stored.
    #[boxed::future]
    pub async fn define(
        &self,
        organization: &Owner,
        definitions: Vec<Definition>,
    ) -> Result<Vec<Definition>, PropertyError> {
        let (owner, definitions) = (organization.id, normalize_all(&definitions)?);
        let stored = self.stored(owner).await?;
        let (mut change, mut events) = (Change::<PropertyError>::new(), Vec::new());
        let exists = sql!("SELECT id FROM organizations WHERE id = $1", owner);
        change.require(exists, PropertyError::NotFound("organisation"));
        for new in &definitions {
            let old = stored.iter().find(|it| it.definition.is_named(&new.name));
            let action = match old {
                None => "custom_property.create",
                Some(old) if old.definition == *new => continue,
                Some(old) if old.definition.value_type != new.value_type => {
                    return Err(Problem::TypeChanged.of(&new.name));
                }
                Some(_) => "custom_property.edit",
            };
            let default = new.default_value.clone().map(|it| (new.name.clone(), it));
            let default: PropertyValues = default.into_iter().collect();
            let new_default = match old {
                Some(_) => OwnerChange::ChangeDefault(organization, &new.name),
                None => OwnerChange::AddProperty(organization, &default),
            };
            if old.and_then(|it| it.definition.default_value.as_ref()) != new.default_value.as_ref()
                && let Some(rule) = self.lost_rule(new_default).await?
            {
                return Err(Problem::SelectedBy(rule.label).of(&new.name));
            }
            change.require(self.store(owner, new, old), PropertyError::Changed);
            if let Some(old) = old {
                remove_choices(&mut change, owner, &old.definition, new);
            }
            events.push(describe(action, organization, new));
        }
        let excess = "SELECT name_key FROM custom_properties WHERE owner_id = $1 \
             ORDER BY name_key LIMIT 1 OFFSET $2";
        let excess = sql!(excess, owner, PROPERTIES_PER_ORGANIZATION);
        change.forbid(excess, PropertyError::TooMany);
        if change.batch.len() + events.len() > PROPERTY_STATEMENTS {
            return Err(PropertyError::TooLarge);
        }
        change.execute(&self.db, events).await?;
        Ok(definitions)
    }

    /// Deletes a definition and all its values, unless an active ruleset selects by it.
    #[boxed::future]
    pub async fn delete(&self, organization: &Owner, name: &str) -> Result<(), PropertyError> {
        let missing = PropertyError::NotFound("custom property");
        if !is_name(name) {
            return Err(missing);
        }
        let deletion = OwnerChange::DeleteProperty(organization, name);
        if let Some(rule) = self.lost_rule(deletion).await? {
            return Err(Problem::SelectedBy(rule.label).of(name));
        }
        let (owner, key) = (organization.id, name.to_ascii_lowercase());
        let definition = "DELETE FROM custom_properties WHERE owner_id = $1 AND name_key = $2";
        let values = "DELETE FROM repository_properties WHERE owner_id = $1 AND name_key = $2";
        let mut change = Change::<PropertyError>::new();
        change.require(sql!(definition, owner, key), missing);
        change.batch.push(sql!(values, owner, key));
        let event = Event::new("custom_property.delete", name).owner(owner);
        change.execute(&self.db, [event]).await
    }

    /// Returns the statement that stores `new`. It changes no row if `old` is outdated.
    fn store(&self, owner: AccountId, new: &Definition, old: Option<&Stored>) -> Statement {
        let text = match old {
            None => {
                "INSERT INTO custom_properties (owner_id, name_key, name, value_type, is_required, \
                 default_value, description, allowed_values, editable_by, revision) \
                 VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)"
            }
            Some(_) => {
                "UPDATE custom_properties SET name = $3, value_type = $4, is_required = $5, \
                 default_value = $6, description = $7, allowed_values = $8, editable_by = $9, \
                 revision = $10 WHERE owner_id = $1 AND name_key = $2"
            }
        };
        let default_value = new.default_value.as_ref();
        let mut statement = SqlBuilder::new(sql!(
            text,
            owner,
            new.key(),
            new.name,
            new.value_type,
            new.required,
            default_value.map(|it| it.items().join(SEPARATOR)),
            new.description,
            new.allowed_values.join(SEPARATOR),
            new.editable_by,
            self.db.new_id(),
        ));
        if let Some(old) = old {
            statement.push(sql!("AND revision = $1", old.revision));
        }
        statement.build()
    }
}

fn normalize_all(definitions: &[Definition]) -> Result<Vec<Definition>, PropertyError> {
    if definitions.len() > PROPERTIES_PER_ORGANIZATION {
        return Err(PropertyError::TooMany);
    }
    let mut all = Vec::<Definition>::new();
    for it in definitions {
        if all.iter().any(|other| other.is_named(&it.name)) {
            return Err(Problem::Repeated.of(&it.name));
        }
        all.push(it.normalize().map_err(|problem| problem.of(&it.name))?);
    }
    let values: usize = all.iter().map(|it| it.allowed_values.len()).sum();
    match values <= PROPERTY_VALUES_PER_CHANGE {
        true => Ok(all),
        false => Err(PropertyError::TooLarge),
    }
}

/// Refuses to remove an allowed value that a repository has, which would change the rules that
/// apply to it. Nobody can edit the values of a deleted repository, so those are dropped.
fn remove_choices(
    change: &mut Change<PropertyError>,
    owner: AccountId,
    old: &Definition,
    new: &Definition,
) {
    let (kept, mut removed) = (new.choices(), old.choices());
    removed.retain(|it| !kept.contains(it));
    if removed.is_empty() {
        return;
    }
    let in_use = "SELECT v.repository_id FROM repository_properties v \
         CROSS JOIN repositories r ON r.id = v.repository_id WHERE v.owner_id = $1 \
         AND v.name_key = $2 AND r.owner_id = v.owner_id AND r.state <> 'deleting'";
    let in_use = SqlBuilder::new(sql!(in_use, owner, new.key()))
        .push_in("AND v.value", &removed)
        .push(sql!("LIMIT 1"))
        .build();
    change.forbid(in_use, Problem::InUse(removed.join(", ")).of(&new.name));
    let delete = "DELETE FROM repository_properties WHERE owner_id = $1 AND name_key = $2";
    let delete = SqlBuilder::new(sql!(delete, owner, new.key()))
        .push_in("AND value", &removed)
        .build();
    change.batch.push(delete);
}

fn describe(action: &'static str, organization: &Owner, definition: &Definition) -> Event {
    let default_value = definition.default_value.as_ref().map(ToString::to_string);
    Event::new(action, &definition.name)
        .owner(organization.id)
        .detail("value_type", definition.value_type.as_str())
        .detail("required", definition.required)
        .detail("default_value", default_value.unwrap_or_default())
        .detail("allowed_values", definition.allowed_values.join(", "))
        .detail("values_editable_by", definition.editable_by.as_str())
}
