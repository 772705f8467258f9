//! Setting the values of repositories.

use platform_db::{DbError, Guard, SqlBuilder, Statement, ToValue, sql};

use crate::accounts::Owner;
use crate::audit::Event;
use crate::limits::{
    PROPERTY_EVENTS_PER_CHANGE, PROPERTY_REPOSITORIES_PER_CHANGE, PROPERTY_ROWS_PER_INSERT,
    PROPERTY_VALUES_PER_CHANGE,
};
use crate::organizations::Change;
use crate::permissions::{Audience, authorize_administration, authorize_organization};
use crate::properties::{
    Definition, EditableBy, Problem, Properties, PropertyError, PropertyValue, PropertyValues,
};
use crate::protection::OwnerChange;
use crate::tokens::Level;
use crate::{Access, AccountId, Namespace, Organizations, Repository, Viewer};

/// The role of a caller who may administer a repository, and wants to set its values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Editor {
    /// The caller may also administer the site, and so take repositories out of its rulesets.
    Site,
    /// The caller may change the organisation's settings, with the credentials of this request.
    Owner,
    /// The caller administers only the repository.
    Administrator,
}

impl Editor {
    /// Returns a viewer's role, in a namespace that was loaded for that viewer.
    pub fn of(viewer: &Viewer, namespace: &Namespace) -> Self {
        let is_of_site = authorize_administration(viewer, Level::Write) == Access::Granted;
        match authorize_organization(viewer, Audience::Owners, Level::Write, namespace) {
            Access::Granted if is_of_site => Self::Site,
            Access::Granted => Self::Owner,
            _ => Self::Administrator,
        }
    }

    /// Like [`of`](Self::of), and loads the namespace.
    #[boxed::future]
    pub async fn load(
        organizations: &Organizations,
        viewer: &Viewer,
        owner: &Owner,
    ) -> Result<Self, DbError> {
        let found = organizations.namespace_by_id(viewer, owner.id).await?;
        Ok(found.map_or(Self::Administrator, |it| Self::of(viewer, &it)))
    }

    /// Returns whether it may set and remove a property's values.
    pub fn may_set(self, definition: &Definition) -> bool {
        self != Self::Administrator || definition.editable_by == EditableBy::OwnersAndAdministrators
    }
}

/// Changes of values that [`Properties::prepare`] has validated and authorised.
#[derive(Clone, Debug)]
pub struct Assignment {
    owner: AccountId,
    editor: Editor,
    entries: Vec<Entry>,
}

#[derive(Clone, Debug)]
struct Entry {
    name: String,
    /// The revision of the definition against which the value was checked.
    revision: i64,
    value: Option<PropertyValue>,
    default: Option<PropertyValue>,
}

impl Entry {
    fn key(&self) -> String {
        self.name.to_ascii_lowercase()
    }

    fn items(&self) -> Vec<&str> {
        let value = self.value.as_ref();
        value.map(PropertyValue::items).unwrap_or_default()
    }
}

impl Properties {
    /// Checks new values, by property name, for repositories of one owner. `None` removes a value, so
    /// that the default applies.
    #[boxed::future]
    pub async fn prepare(
        &self,
        owner: AccountId,
        editor: Editor,
        values: Vec<(String, Option<PropertyValue>)>,
    ) -> Result<Assignment, PropertyError> {
        let stored = match values.is_empty() {
            true => Vec::new(),
            false => self.stored(owner).await?,
        };
        let mut entries = Vec::<Entry>::new();
        for (name, value) in values {
            let found = stored.iter().find(|it| it.definition.is_named(&name));
            let found = found.ok_or_else(|| Problem::Undefined.of(&name))?;
            let definition = &found.definition;
            if !editor.may_set(definition) {
                return Err(Problem::OwnersOnly.of(&definition.name));
            }
            if entries.iter().any(|it| it.name == definition.name) {
                return Err(Problem::Repeated.of(&definition.name));
            }
            let value = definition.normalize_value(value.as_ref());
            entries.push(Entry {
                name: definition.name.clone(),
                revision: found.revision,
                value: value.map_err(|problem| problem.of(&definition.name))?,
                default: definition.default_value.clone(),
            });
        }
        Ok(Assignment {
            owner,
            editor,
            entries,
        })
    }

    /// Stores the values for all of the repositories or none. Their other values stay. A repository may still be
    /// hidden, so that rulesets select it from its first commit.
    #[boxed::future]
    pub async fn assign(
        &self,
        assignment: &Assignment,
        repositories: &[Repository],
    ) -> Result<(), PropertyError> {
        let (owner, entries) = (assignment.owner, &assignment.entries);
        if !(1..=PROPERTY_REPOSITORIES_PER_CHANGE).contains(&repositories.len())
            || repositories.iter().any(|it| it.owner.id != owner)
        {
            return Err(PropertyError::Repositories);
        }
        if entries.is_empty() {
            return Ok(());
        }
        let values: usize = entries.iter().map(|it| it.items().len()).sum();
        if values * repositories.len() > PROPERTY_VALUES_PER_CHANGE {
            return Err(PropertyError::TooLarge);
        }
        let restricted = match assignment.editor {
            Editor::Site => &[],
            _ => repositories,
        };
        for repository in restricted {
            let values = assignment.applied_to(&self.values(repository.key).await?);
            let change = OwnerChange::SetProperties(repository, &values);
            if let Some(rule) = self.lost_rule(change).await? {
                return Err(PropertyError::LeavesRuleset(rule.label));
            }
        }
        let mut change = Change::<PropertyError>::new();
        let unchanged = "SELECT name_key FROM custom_properties WHERE owner_id = $1";
        let unchanged = SqlBuilder::new(sql!(unchanged, owner))
            .push_in("AND revision", entries.iter().map(|it| it.revision))
            .build()
            .guarded(Guard::Rows(entries.len() as u64));
        change.guard(unchanged, PropertyError::Changed);
        let is_unmoved = "SELECT id FROM repositories WHERE id = $1 AND owner_id = $2 \
             AND state IN ('active', 'importing')";
        for repository in repositories {
            change.require(
                sql!(is_unmoved, repository.key, owner),
                PropertyError::NotFound("repository"),
            );
        }
        change.batch.extend(assignment.statements(repositories));
        let events = assignment.events(repositories);
        change.execute(&self.db, events).await
    }
}

impl Assignment {
    /// Returns whether it names no property.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns the values that are in effect after it.
    fn applied_to(&self, before: &PropertyValues) -> PropertyValues {
        let is_kept = |name: &str| self.entries.iter().all(|it| it.name != name);
        let kept = before.iter().filter(|it| is_kept(it.0));
        let changed = self
            .entries
            .iter()
            .filter_map(|it| Some((it.name.as_str(), it.value.as_ref().or(it.default.as_ref())?)));
        let all = kept.chain(changed);
        all.map(|(name, value)| (name.to_owned(), value.clone()))
            .collect()
    }

    fn statements(&self, repositories: &[Repository]) -> Vec<Statement> {
        let delete = "DELETE FROM repository_properties WHERE owner_id = $1";
        let delete = SqlBuilder::new(sql!(delete, self.owner))
            .push_in("AND repository_id", repositories.iter().map(|it| it.key))
            .push_in("AND name_key", self.entries.iter().map(Entry::key))
            .build();
        let (mut statements, mut rows) = (vec![delete], Vec::new());
        for repository in repositories {
            for entry in &self.entries {
                rows.extend(entry.items().into_iter().map(|item| {
                    [
                        repository.key.to_value(),
                        self.owner.to_value(),
                        entry.key().to_value(),
                        item.to_value(),
                    ]
                }));
            }
        }
        let insert = "INSERT INTO repository_properties (repository_id, owner_id, name_key, value)";
        for rows in rows.chunks(PROPERTY_ROWS_PER_INSERT) {
            statements.push(SqlBuilder::new(sql!(insert)).push_values(rows).build());
        }
        statements
    }

    /// Returns an event for each repository and property. Properties share one only if there would be
    /// too many, so a long value cannot push another out of the details of a single repository.
    fn events(&self, repositories: &[Repository]) -> Vec<Event> {
        let describe = |it: &Entry| format!("{}={}", it.name, it.items().join(","));
        let changes = Vec::from_iter(self.entries.iter().map(describe));
        let per_repository = PROPERTY_EVENTS_PER_CHANGE / repositories.len();
        let mut events = Vec::new();
        for repository in repositories {
            for group in changes.chunks(changes.len().div_ceil(per_repository)) {
                let event = Event::for_repository("custom_property.set_value", repository);
                events.push(event.detail("values", group.join("; ")));
            }
        }
        events
    }
}
