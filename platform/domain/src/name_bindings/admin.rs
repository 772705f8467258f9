//! Listing and freeing bound names, for site administrators.

use platform_db::{Db, DbError, Guard, SqlBuilder, sql};
use serde::Deserialize;

use super::{Kind, Name};
use crate::search::contains;
use crate::{Page, Slice};

/// A bound name, as administrators see it.
#[derive(Clone, Debug, Deserialize)]
pub struct BoundName {
    /// Its kind.
    pub kind: Kind,
    scope_id: i64,
    /// The package type; empty for other names.
    #[serde(rename = "type")]
    pub package_type: String,
    /// The name in the form in which it is compared.
    pub name: String,
    /// The description of its source.
    pub source: String,
    /// The present name of the source's account, unless there is none.
    pub owner: Option<String>,
    /// Whether another source has been refused the name.
    pub is_refused: bool,
}

impl BoundName {
    /// Returns the text that identifies it to [`free`].
    pub fn id(&self) -> String {
        let name = Name {
            kind: self.kind,
            scope_id: self.scope_id,
            package_type: self.package_type.clone(),
            key: self.name.clone(),
        };
        name.id()
    }
}

impl Name {
    pub(super) fn id(&self) -> String {
        let kind = self.kind.as_str();
        format!(
            "{kind}:{}:{}:{}",
            self.scope_id, self.package_type, self.key
        )
    }

    fn from_id(id: &str) -> Option<Self> {
        let parts = Vec::from_iter(id.splitn(4, ':'));
        match parts[..] {
            [kind, scope, package_type, key] if !id.contains(char::is_control) => Some(Self {
                kind: serde_json::from_value(kind.into()).ok()?,
                scope_id: scope.parse().ok()?,
                package_type: package_type.to_owned(),
                key: key.to_owned(),
            }),
            _ => None,
        }
    }
}

/// Lists the bound names that contain `text`, first those that another source was refused.
#[boxed::future]
pub async fn list(db: &Db, text: &str, slice: Slice) -> Result<Page<BoundName>, DbError> {
    let select = "SELECT b.kind, b.scope_id, b.type, b.name_key AS name, b.source, b.is_refused, \
         u.name AS owner FROM name_bindings b \
         LEFT JOIN users u ON u.id = b.owner_id AND u.is_deleted = 0 WHERE b.is_free = 0";
    let mut query = SqlBuilder::new(sql!(select));
    if !text.is_empty() {
        // The key of a package has `-` for each of its separators.
        query
            .push(sql!("AND ("))
            .push(contains("b.name_key", text))
            .push(sql!("OR"))
            .push(contains("b.name_key", &text.replace(['_', '.'], "-")))
            .push(sql!(")"));
    }
    query.push(sql!(
        "ORDER BY b.is_refused DESC, b.kind, b.name_key, b.type, b.scope_id"
    ));
    db.fetch_page(query.build(), slice).await
}

/// Frees a name, so that its next source binds it. Returns whether it was bound.
#[boxed::future]
pub async fn free(db: &Db, id: &str) -> Result<bool, DbError> {
    let Some(name) = Name::from_id(id) else {
        return Ok(false);
    };
    let batch = vec![
        name.release().guarded(Guard::Rows(1)),
        name.event("bound_name.free").statement(db),
    ];
    match db.execute(batch).await {
        Err(error) if error.failed_guard().is_some() => Ok(false),
        result => result.map(|_| true),
    }
}
