//! Values, and reading the ones that are in effect.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use platform_db::{DbError, SqlBuilder, sql, text_enum};
use serde::{Deserialize, Serialize};

use crate::limits::PROPERTY_REPOSITORIES_PER_QUERY;
use crate::properties::Properties;
use crate::{Repository, RepositoryKey};

/// Separates the values of a list in one column. No value contains it.
pub(super) const SEPARATOR: &str = "\n";

text_enum! {
    /// The type of a property's values.
    #[derive(Default)]
    pub enum ValueType {
        /// Any line of text.
        #[default]
        String = "string",
        /// One of the allowed values.
        SingleSelect = "single_select",
        /// Any of the allowed values.
        MultiSelect = "multi_select",
        /// `true` or `false`, as text.
        TrueFalse = "true_false",
    }
}

/// The value of a property. In JSON it is a string or an array of strings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "a string or an array of strings")]
pub enum PropertyValue {
    /// The value of any type but multi-select.
    One(String),
    /// The choices of a multi-select property.
    Many(BTreeSet<String>),
}

impl PropertyValue {
    /// Returns the value, or each of the choices.
    pub fn items(&self) -> Vec<&str> {
        match self {
            Self::One(value) => vec![value.as_str()],
            Self::Many(values) => values.iter().map(String::as_str).collect(),
        }
    }

    pub(super) fn decode(value_type: ValueType, text: String) -> Self {
        match value_type {
            ValueType::MultiSelect => Self::Many(text.split(SEPARATOR).map(Into::into).collect()),
            _ => Self::One(text),
        }
    }
}

impl fmt::Display for PropertyValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.items().join(", "))
    }
}

/// A repository's values by property name. In JSON it is an object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub struct PropertyValues(BTreeMap<String, PropertyValue>);

impl PropertyValues {
    /// Returns a property's value. The name may be in any letter case.
    pub fn get(&self, name: &str) -> Option<&PropertyValue> {
        let found = self.0.iter().find(|it| it.0.eq_ignore_ascii_case(name));
        found.map(|(_, value)| value)
    }

    /// Returns whether the property has this value or choice, both in any letter case.
    pub fn has(&self, name: &str, value: &str) -> bool {
        let value = value.to_lowercase();
        let items = self.get(name).map(PropertyValue::items).unwrap_or_default();
        items.iter().any(|item| item.to_lowercase() == value)
    }

    /// Returns the names and values, ordered by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &PropertyValue)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value))
    }
}

impl FromIterator<(String, PropertyValue)> for PropertyValues {
    fn from_iter<I: IntoIterator<Item = (String, PropertyValue)>>(values: I) -> Self {
        Self(values.into_iter().collect())
    }
}

const SELECT_EFFECTIVE: &str = "SELECT r.id, p.name, p.value_type, \
     COALESCE((SELECT string_agg(v.value, CAST($1 AS TEXT)) FROM repository_properties v \
     WHERE v.repository_id = r.id AND v.owner_id = p.owner_id AND v.name_key = p.name_key), \
     p.default_value) AS value \
     FROM repositories r CROSS JOIN custom_properties p ON p.owner_id = r.owner_id WHERE";

impl Properties {
    /// Loads a repository's values with one query. A property without a value has its default, if any.
    #[boxed::future]
    pub async fn values(&self, repository: RepositoryKey) -> Result<PropertyValues, DbError> {
        let mut all = self.values_of(&[repository]).await?;
        Ok(all.remove(&repository).unwrap_or_default())
    }

    /// Like [`values`](Self::values), with one query for every [`PROPERTY_REPOSITORIES_PER_QUERY`]
    /// repositories. Those without any value are left out.
    #[boxed::future]
    pub async fn values_of(
        &self,
        repositories: &[RepositoryKey],
    ) -> Result<BTreeMap<RepositoryKey, PropertyValues>, DbError> {
        let mut all = BTreeMap::<RepositoryKey, PropertyValues>::new();
        for keys in repositories.chunks(PROPERTY_REPOSITORIES_PER_QUERY) {
            let query = SqlBuilder::new(sql!(SELECT_EFFECTIVE, SEPARATOR))
                .push_in("r.id", keys)
                .build();
            let rows: Vec<(RepositoryKey, String, ValueType, Option<String>)> =
                self.db.fetch_all(query).await?;
            for (key, name, value_type, text) in rows {
                if let Some(text) = text {
                    let value = PropertyValue::decode(value_type, text);
                    all.entry(key).or_default().0.insert(name, value);
                }
            }
        }
        Ok(all)
    }

    /// Loads the values that were set for a repository, without defaults.
    #[boxed::future]
    pub async fn own_values(&self, repository: &Repository) -> Result<PropertyValues, DbError> {
        let query = "SELECT p.name, p.value_type, string_agg(v.value, CAST($3 AS TEXT)) AS value \
             FROM repository_properties v JOIN custom_properties p \
             ON p.owner_id = v.owner_id AND p.name_key = v.name_key \
             WHERE v.repository_id = $1 AND v.owner_id = $2 GROUP BY p.name, p.value_type";
        let query = sql!(query, repository.key, repository.owner.id, SEPARATOR);
        let rows: Vec<(String, ValueType, String)> = self.db.fetch_all(query).await?;
        let decode = |(name, value_type, text)| (name, PropertyValue::decode(value_type, text));
        Ok(rows.into_iter().map(decode).collect())
    }
}
