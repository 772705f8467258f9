//! The names that the form shows in place of the ids in a document.

use std::collections::{BTreeMap, BTreeSet};

use domain::permissions::{listed_owners, readable_repositories, visible_accounts, visible_teams};
use domain::properties::Definition;
use domain::{AccountId, DbError, Unit};
use platform_db::{SqlBuilder, sql};
use serde_json::Value;

use crate::edit::Editor;
use crate::limits::IDS_PER_QUERY;

/// A kind of object that a document refers to by its id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Noun {
    Team,
    App,
    Repository,
    Organization,
}

impl Noun {
    /// Returns the query for the ids and names that the viewer may see, and its columns for the id and the name.
    /// If a name begins with its owner's, the owner is `u`.
    fn query(self, editor: &Editor) -> (SqlBuilder, &'static str, &'static str) {
        let (viewer, owner) = (&editor.viewer, editor.scope.owner().map(|it| it.id));
        let (select, condition, id, name) = match (self, owner) {
            (Self::Team, Some(owner)) => {
                let select = "SELECT t.id, t.name FROM teams t WHERE t.organization_id = $1";
                (
                    sql!(select, owner),
                    visible_teams(viewer),
                    "t.id",
                    "t.name_key",
                )
            }
            (Self::Team, None) => {
                let select = "SELECT t.id, u.name || '/' || t.name AS full_name FROM teams t \
                              JOIN users u ON u.id = t.organization_id WHERE u.is_deleted = 0";
                (sql!(select), visible_teams(viewer), "t.id", "t.name_key")
            }
            (Self::App, owner) => {
                let select = "SELECT a.id, a.slug FROM apps a \
                              JOIN app_installations i ON i.app_id = a.id WHERE i.is_removed = 0";
                let condition = sql!("i.owner_id = $1", owner.unwrap_or(AccountId(0)));
                (sql!(select), condition, "a.id", "a.slug")
            }
            (Self::Repository, _) => {
                let select = format!(
                    "SELECT r.id, u.name || '/' || r.name AS full_name FROM repositories r \
                     JOIN users u ON u.id = r.owner_id WHERE r.state || '' = 'active' AND {}",
                    listed_owners(viewer)
                );
                (
                    sql!(select),
                    readable_repositories(viewer, Unit::Code),
                    "r.id",
                    "r.name_key",
                )
            }
            (Self::Organization, _) => {
                let select = "SELECT u.id, u.name FROM users u WHERE u.is_deleted = 0";
                (sql!(select), visible_accounts(viewer), "u.id", "u.name_key")
            }
        };
        let mut query = SqlBuilder::new(select);
        query.push(sql!("AND (")).push(condition).push(sql!(")"));
        (query, id, name)
    }

    fn has_owner(self, editor: &Editor) -> bool {
        self == Self::Repository || self == Self::Team && editor.scope.owner().is_none()
    }
}

/// Names and ids. It records those that it lacks, so that [`Self::resolve`] can load them together.
#[derive(Default)]
pub(super) struct Names {
    known: BTreeMap<(Noun, i64), String>,
    missing_ids: BTreeMap<Noun, BTreeSet<i64>>,
    missing_names: BTreeMap<Noun, BTreeSet<String>>,
    /// The custom properties of the organisation whose ruleset is edited.
    pub(super) properties: Option<Vec<Definition>>,
}

impl Names {
    /// Returns an object's name, or `#ID` if it is hidden or gone.
    pub(super) fn name(&mut self, noun: Noun, id: &Value) -> String {
        let id = id.as_i64().unwrap_or_default();
        if let Some(name) = self.known.get(&(noun, id)) {
            return name.clone();
        }
        self.missing_ids.entry(noun).or_default().insert(id);
        format!("#{id}")
    }

    /// Returns the id for a result of [`Self::name`], in any letter case.
    pub(super) fn id(&mut self, noun: Noun, name: &str) -> Result<i64, String> {
        if let Some(id) = name.strip_prefix('#').and_then(|it| it.parse::<i64>().ok()) {
            return Ok(id);
        }
        let name = name.trim_start_matches('@');
        let found = self
            .known
            .iter()
            .find(|(key, known)| key.0 == noun && known.eq_ignore_ascii_case(name));
        if let Some((key, _)) = found {
            return Ok(key.1);
        }
        self.missing_names
            .entry(noun)
            .or_default()
            .insert(name.to_ascii_lowercase());
        let noun = match noun {
            Noun::Team => "team",
            Noun::App => "installed app",
            Noun::Repository => "repository",
            Noun::Organization => "organisation",
        };
        Err(format!("There is no {noun} “{name:.200}”."))
    }

    /// Runs `convert`, and runs it again after loading the names and ids that it lacked.
    pub(super) async fn resolve<T>(
        &mut self,
        editor: &Editor,
        convert: impl Fn(&mut Self) -> T,
    ) -> Result<T, DbError> {
        self.missing_ids.clear();
        self.missing_names.clear();
        let first = convert(self);
        if self.missing_ids.is_empty() && self.missing_names.is_empty() {
            return Ok(first);
        }
        self.load(editor).await?;
        Ok(convert(self))
    }

    #[boxed::future]
    async fn load(&mut self, editor: &Editor) -> Result<(), DbError> {
        let mut queries = Vec::new();
        for (&noun, ids) in &self.missing_ids {
            for ids in Vec::from_iter(ids.iter().copied()).chunks(IDS_PER_QUERY) {
                let (mut query, id, _) = noun.query(editor);
                queries.push((noun, query.push_in(&format!("AND {id}"), ids).build()));
            }
        }
        for (&noun, names) in &self.missing_names {
            let parts = names
                .iter()
                .map(|it| it.split_once('/').unwrap_or(("", it.as_str())));
            for parts in Vec::from_iter(parts).chunks(IDS_PER_QUERY / 2) {
                let (mut query, _, name) = noun.query(editor);
                query.push_in(&format!("AND {name}"), parts.iter().map(|it| it.1));
                if noun.has_owner(editor) {
                    query.push_in("AND u.name_key", parts.iter().map(|it| it.0));
                }
                queries.push((noun, query.build()));
            }
        }
        for (noun, query) in queries {
            for (id, name) in editor.store.db.fetch_all::<(i64, String)>(query).await? {
                self.known.insert((noun, id), name);
            }
        }
        Ok(())
    }
}
