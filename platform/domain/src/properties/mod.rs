//! Custom properties: attributes that an organisation defines and its repositories have values for.
//!
//! Rulesets select repositories by them, so only the organisation's owners set a value, unless its
//! definition admits the repository's administrators too.
//!
//! * A row of `repository_properties` holds one value, or one choice of a multi-select property. It
//!   names the organisation, and counts only while that owns the repository.
//! * Every stored value is valid under its definition. Guards keep that true in concurrent changes.

mod assign;
mod define;
mod definition;
mod error;
#[cfg(test)]
mod tests;
mod values;

use platform_db::{Db, DbError};

use crate::protection::{LostRule, OwnerChange, ProtectedBranches};

pub use assign::{Assignment, Editor};
pub use definition::{Definition, EditableBy};
pub use error::{Problem, PropertyError};
pub use values::{PropertyValue, PropertyValues, ValueType};

/// The custom properties of all organisations. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Properties {
    db: Db,
    rules: Option<ProtectedBranches>,
}

impl Properties {
    /// Creates the service over a database.
    pub fn new(db: Db) -> Self {
        Self { db, rules: None }
    }

    /// Refuses the changes that would take repositories out of these rules.
    pub(crate) fn with_rules(mut self, rules: ProtectedBranches) -> Self {
        self.rules = Some(rules);
        self
    }

    async fn lost_rule(&self, change: OwnerChange<'_>) -> Result<Option<LostRule>, DbError> {
        match &self.rules {
            Some(rules) => rules.lost_by_owner(change).await,
            None => Ok(None),
        }
    }
}
