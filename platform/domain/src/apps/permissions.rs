//! What an app may do, as permissions of tokens.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Result, invalid};
use crate::permissions::{AccessLevel, Rights};
use crate::tokens::{Level, TokenPermission as Permission};
use crate::{Scopes, Unit};

/// The levels that an app asks for, or that an owner has accepted. They are stored as `NAME:LEVEL …`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct AppPermissions(BTreeMap<Permission, Level>);

impl AppPermissions {
    /// Returns the permissions that an app can have, with GitHub's names and their levels.
    pub fn offered() -> impl Iterator<Item = (Permission, String, &'static [Level])> {
        Permission::ALL.into_iter().filter_map(|it| match it {
            Permission::Webhooks => Some((it, "repository_hooks".to_owned(), it.levels())),
            Permission::Members => Some((it, "members".to_owned(), &[Level::Read][..])),
            _ => {
                (it <= Permission::Secrets).then(|| (it, it.name().replace('-', "_"), it.levels()))
            }
        })
    }

    fn entry(name: &str, level: &str) -> Option<(Permission, Level)> {
        let (permission, _, levels) =
            Self::offered().find(|it| it.1 == name || it.0.name() == name)?;
        Some((
            permission,
            *levels.iter().find(|it| it.to_string() == level)?,
        ))
    }

    /// Reads GitHub's object of names and levels. Metadata is always included.
    pub fn parse(levels: &BTreeMap<String, String>) -> Result<Self> {
        let entries = levels.iter().map(|(name, level)| Self::entry(name, level));
        let all = entries
            .chain([Some((Permission::Metadata, Level::Read))])
            .collect::<Option<_>>();
        all.map(Self).ok_or(invalid("permissions", "an app can have metadata and members to read, workflows to write, and contents, issues, \
             pull_requests, statuses, checks, actions, deployments, security_events, repository_projects, \
             packages, administration, repository_hooks and secrets to read or write"))
    }

    /// Returns GitHub's object of names and levels.
    pub fn levels(&self) -> BTreeMap<String, String> {
        Self::offered()
            .filter_map(|(it, name, _)| Some((name, self.0.get(&it)?.to_string())))
            .collect()
    }

    /// Returns whether a permission is included at any level.
    pub fn has(&self, permission: Permission) -> bool {
        self.0.contains_key(&permission)
    }

    /// Returns what both allow.
    #[must_use]
    pub fn within(&self, other: &Self) -> Self {
        Self(
            self.0
                .iter()
                .filter_map(|(it, level)| Some((*it, *level.min(other.0.get(it)?))))
                .collect(),
        )
    }

    pub(super) fn text(&self) -> String {
        Vec::from_iter(
            self.0
                .iter()
                .map(|(it, level)| format!("{}:{level}", it.name())),
        )
        .join(" ")
    }

    pub(super) fn scopes(&self) -> Result<Scopes> {
        Scopes::parse(
            self.text()
                .split_whitespace()
                .chain(["read:misc", "profile:read"]),
        )
        .map_err(|_| invalid("permissions", "a token cannot have these permissions"))
    }

    /// Returns the rights that the account needs on a repository. Its tokens narrow them to the permissions.
    pub(super) fn rights(&self) -> Rights {
        let of = |(permission, level): (&Permission, &Level)| match (*permission, level) {
            (it, _) if it.is_administrative() => Rights::of(AccessLevel::Admin),
            (_, Level::Read) => Rights::READ,
            (
                Permission::Statuses
                | Permission::Checks
                | Permission::Deployments
                | Permission::SecurityEvents,
                _,
            ) => Rights::to_write(Unit::Code),
            (it, _) => Unit::ALL
                .into_iter()
                .filter(|unit| Permission::of_unit(*unit) == it)
                .map(Rights::to_write)
                .collect(),
        };
        self.0.iter().map(of).collect()
    }
}

impl From<String> for AppPermissions {
    /// Skips what only a later release knows.
    fn from(text: String) -> Self {
        Self(
            text.split(' ')
                .filter_map(|it| it.split_once(':'))
                .filter_map(|it| Self::entry(it.0, it.1))
                .collect(),
        )
    }
}

impl From<AppPermissions> for String {
    fn from(permissions: AppPermissions) -> Self {
        permissions.text()
    }
}
