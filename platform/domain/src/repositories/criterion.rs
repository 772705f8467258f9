//! Conditions on repositories that a search combines freely.

use std::ops::RangeInclusive;

use platform_db::{SqlBuilder, Statement, sql};

use crate::AccountId;
use crate::search::contains;

/// A condition on a repository, for [`Filter::criteria`](super::Filter::criteria).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Criterion {
    /// At least one of these holds.
    Any(Vec<Criterion>),
    /// All of these hold.
    All(Vec<Criterion>),
    /// This does not hold.
    Not(Box<Criterion>),
    /// The owner has this name, in any case.
    Owner(String),
    /// The repository has this name, in any case.
    Name(String),
    /// The name contains this text.
    InName(String),
    /// The description contains this text.
    InDescription(String),
    /// It has this topic.
    Topic(String),
    /// It has the licence with this SPDX identifier, in any case.
    License(String),
    /// This account is a direct collaborator.
    Collaborator(AccountId),
    /// This account is a member of the owning organisation.
    Member(AccountId),
    /// It is neither private nor internal.
    Public,
    /// It is internal.
    Internal,
    /// It is a fork.
    Fork,
    /// It is archived.
    Archived,
    /// It is a template.
    Template,
    /// It is a pull mirror.
    Mirror,
    /// The id is in the range.
    Id(RangeInclusive<i64>),
    /// The number of stars is in the range.
    Stars(RangeInclusive<i64>),
    /// The time of creation is in the range, in Unix milliseconds.
    Created(RangeInclusive<i64>),
    /// The time of the last push, or else of the last change of settings, is in the range.
    Pushed(RangeInclusive<i64>),
}

impl Criterion {
    /// Returns the opposite condition.
    #[must_use]
    pub fn negate(self) -> Self {
        Self::Not(Box::new(self))
    }

    /// Returns the SQL condition on a repository `r` and its owner `u`.
    pub(super) fn condition(&self) -> Statement {
        match self {
            Self::Any(parts) => join("1 = 0", "OR", parts),
            Self::All(parts) => join("1 = 1", "AND", parts),
            Self::Not(part) => join("1 = 1", "AND NOT", std::slice::from_ref(part.as_ref())),
            Self::Owner(name) => sql!("u.name_key = $1", key(name)),
            Self::Name(name) => sql!("r.name_key = $1", key(name)),
            Self::InName(text) => contains("r.name_key", text),
            Self::InDescription(text) => contains("r.description", text),
            Self::Topic(name) => sql!(
                "r.id IN (SELECT repository_id FROM repository_topics WHERE topic = $1)",
                key(name)
            ),
            Self::License(name) => sql!(
                "EXISTS (SELECT 1 FROM repository_licenses l \
                 WHERE l.repository_id = r.id AND lower(l.license) = $1)",
                key(name)
            ),
            Self::Collaborator(account) => sql!(
                "r.id IN (SELECT repository_id FROM collaborators WHERE account_id = $1)",
                *account
            ),
            Self::Member(account) => sql!(
                "r.owner_id IN (SELECT organization_id FROM organization_members WHERE account_id = $1)",
                *account
            ),
            Self::Public => sql!("r.is_private = 0"),
            Self::Internal => sql!("(r.is_private = 1 AND r.is_internal = 1)"),
            Self::Fork => sql!("r.fork_of IS NOT NULL"),
            Self::Archived => sql!("r.archived IS NOT NULL"),
            Self::Template => sql!("r.is_template = 1"),
            Self::Mirror => sql!("r.mirror_interval IS NOT NULL"),
            Self::Id(range) => within("r.id", range),
            Self::Stars(range) => within("r.star_count", range),
            Self::Created(range) => within("r.created", range),
            Self::Pushed(range) => within("coalesce(r.pushed, r.updated)", range),
        }
    }
}

/// Folds a name as key columns do. PostgreSQL refuses NUL, so it becomes a space, which no key has.
fn key(name: &str) -> String {
    name.to_lowercase().replace('\0', " ")
}

fn within(column: &str, range: &RangeInclusive<i64>) -> Statement {
    let condition = format!("({column} >= $1 AND {column} <= $2)");
    sql!(condition, *range.start(), *range.end())
}

fn join(first: &str, operator: &str, parts: &[Criterion]) -> Statement {
    let mut query = SqlBuilder::new(sql!(format!("({first}")));
    for part in parts {
        query.push(sql!(format!("{operator} (")));
        query.push(part.condition()).push(sql!(")"));
    }
    query.push(sql!(")")).build()
}
