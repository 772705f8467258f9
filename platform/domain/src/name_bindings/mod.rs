//! Names that others trust, each bound to its first source until a site administrator frees it.
//!
//! A binding outlives its source. A freed one keeps its row, so that [`import`] does not bring it back.
//! The module that serves a kind of name decides what another source gets.

mod admin;
mod import;
pub mod subjects;

use platform_db::{Db, DbError, SqlBuilder, Statement, sql, text_enum};
use serde::Deserialize;

pub use self::admin::{BoundName, free, list};
pub use self::import::import;
use crate::audit::Event;
use crate::{AccountId, Repository};

const IS_NAMED: &str = "kind = $1 AND scope_id = $2 AND type = $3 AND name_key = $4";

const INSERT: &str = "INSERT INTO name_bindings (kind, scope_id, type, name_key, source_id, owner_id, source) \
     VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT (kind, scope_id, type, name_key)";

const REPLACE: &str = "DO UPDATE SET source_id = excluded.source_id, owner_id = excluded.owner_id, \
     source = excluded.source, is_refused = 0, is_free = 0";

text_enum! {
    /// A kind of trusted name.
    pub enum Kind {
        /// `OWNER/NAME` of an action or reusable workflow that a repository of this site has served.
        Action = "action",
        /// A former name of an account, or of a repository within its owner. See [`subjects`].
        IdToken = "id_token",
        /// The first component of images that the site's mirror has served, or a whole name below `library/`.
        Image = "image",
        /// An owner's purged package, which virtual registries do not take from an upstream.
        Package = "package",
        /// A package that a virtual registry has served from one of its several remotes.
        Remote = "remote",
    }
}

/// A name that can be bound.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Deserialize)]
pub struct Name {
    /// Its kind.
    pub kind: Kind,
    /// The account or registry within which it is unique, or 0 for the site.
    pub scope_id: i64,
    /// The package type; empty for other names.
    #[serde(rename = "type")]
    pub package_type: String,
    /// The form in which it is compared.
    #[serde(rename = "name_key")]
    pub key: String,
}

/// What a name leads to.
#[derive(Clone, Debug)]
pub struct Source {
    /// The id of a repository, an account or a registry; 0 for the site's mirror.
    pub id: i64,
    /// The account that it belongs to; 0 if there is none or it is unknown.
    pub owner: AccountId,
    /// Its description for administrators, such as `the repository acme/app`.
    pub description: String,
}

/// The stored binding of a name.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct Binding {
    /// The source's id.
    pub source_id: i64,
    /// The source's owner at the time.
    pub owner_id: AccountId,
    /// Whether another source has been refused the name.
    pub is_refused: bool,
    /// Whether an administrator has freed the name, so that the next source binds it.
    pub is_free: bool,
}

impl From<&Repository> for Source {
    fn from(repository: &Repository) -> Self {
        Self {
            id: repository.key.0,
            owner: repository.owner.id,
            description: format!("the repository {}", repository.full_name()),
        }
    }
}

impl Name {
    /// Creates a name that is unique on the site and is compared in lower case.
    pub fn of_site(kind: Kind, name: &str) -> Self {
        Self {
            kind,
            scope_id: 0,
            package_type: String::new(),
            key: name.to_ascii_lowercase(),
        }
    }

    /// Finds its binding, even a freed one.
    #[boxed::future]
    pub async fn find(&self, db: &Db) -> Result<Option<Binding>, DbError> {
        let select = "SELECT source_id, owner_id, is_refused, is_free FROM name_bindings";
        db.fetch_optional(self.statement(format!("{select} WHERE {IS_NAMED}")))
            .await
    }

    /// Returns a query that has a row while the name is bound.
    pub fn is_bound(&self) -> Statement {
        self.statement(format!(
            "SELECT source_id FROM name_bindings WHERE {IS_NAMED} AND is_free = 0"
        ))
    }

    /// Returns the statement that binds it to a source, unless it is bound.
    pub fn bind(&self, source: &Source) -> Statement {
        self.insert(
            source,
            &format!("{REPLACE} WHERE name_bindings.is_free = 1"),
        )
    }

    /// Returns the statement that binds it to a source in place of any other.
    pub fn rebind(&self, source: &Source) -> Statement {
        self.insert(source, REPLACE)
    }

    /// Returns the statement that frees it.
    pub fn release(&self) -> Statement {
        self.statement(format!(
            "UPDATE name_bindings SET is_free = 1, is_refused = 0 WHERE {IS_NAMED} AND is_free = 0"
        ))
    }

    /// Returns the statement that records whether another source is being refused the name.
    pub fn set_refused(&self, is_refused: bool) -> Statement {
        let value = u8::from(is_refused);
        self.statement(format!(
            "UPDATE name_bindings SET is_refused = {value} WHERE {IS_NAMED} AND is_free = 0"
        ))
    }

    fn event(&self, action: &'static str) -> Event {
        Event::new(action, &self.key).detail("id", self.id())
    }

    fn statement(&self, text: String) -> Statement {
        sql!(text, self.kind, self.scope_id, self.package_type, self.key)
    }

    fn insert(&self, source: &Source, on_conflict: &str) -> Statement {
        sql!(
            format!("{INSERT} {on_conflict}"),
            self.kind,
            self.scope_id,
            self.package_type,
            self.key,
            source.id,
            source.owner,
            source.description,
        )
    }
}

/// Returns the statement that deletes the bindings of the scopes whose ids a query selects.
pub fn delete_scopes(kind: Kind, scopes: Statement) -> Statement {
    let delete = "DELETE FROM name_bindings WHERE kind = $1 AND scope_id IN";
    SqlBuilder::new(sql!(delete, kind))
        .push_subquery(scopes)
        .build()
}
