//! The request body that creates or changes a team.

use std::collections::BTreeMap;

use domain::organizations::TeamSettings;
use domain::permissions::{AccessLevel, Rights};
use domain::{TeamId, Unit};
use frontend_core::api::{ApiError, require_one_of};
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::extract::parse_choice;
use crate::api::model::unit_key;

/// Gitea's units for links to an external tracker or wiki. Clients list them by default, and they
/// protect nothing here.
const EXTERNAL_UNITS: [&str; 2] = ["repo.ext_issues", "repo.ext_wiki"];

const LEVELS: &str = "none, read, write or admin";

/// The settings of a team. When a team is changed, absent fields stay as they are.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(super) struct TeamOption {
    /// Required for a new team.
    name: Option<String>,
    description: Option<String>,
    includes_all_repositories: Option<bool>,
    can_create_org_repo: Option<bool>,
    /// `read` (the default), `write` or `admin`. `admin` covers every unit.
    permission: Option<String>,
    /// The units on which the team has `permission`, such as `repo.code`. By default all.
    units: Vec<String>,
    /// The level on each unit: `none`, `read` or `write`. It takes precedence over `units`.
    units_map: BTreeMap<String, String>,
    /// Every member of the organization sees every team, so `private` is refused, and `public` is
    /// taken as `limited`.
    visibility: Option<String>,
    /// The id of the team whose access this one inherits, or 0 for none. Gitea has no such field.
    parent: Option<i64>,
}

impl TeamOption {
    /// Applies the options to a team's present settings, or to the defaults.
    pub(super) fn apply(self, present: Option<&TeamSettings>) -> Result<TeamSettings, ApiError> {
        let visibility = self.visibility.as_deref().unwrap_or_default();
        require_one_of("visibility", visibility, &["", "limited", "public"])?;
        let all = Rights::of(AccessLevel::Read);
        let rights = self.rights(present.map_or(all, |present| present.rights))?;
        let present = present.cloned().unwrap_or_default();
        let trimmed = |text: String| text.trim().to_owned();
        Ok(TeamSettings {
            name: (self.name.map(trimmed).filter(|name| !name.is_empty())).unwrap_or(present.name),
            description: self.description.map_or(present.description, trimmed),
            parent: self
                .parent
                .map_or(present.parent, |id| (id != 0).then_some(TeamId(id))),
            rights,
            all_repositories: self
                .includes_all_repositories
                .unwrap_or(present.all_repositories),
            can_create_repositories: self
                .can_create_org_repo
                .unwrap_or(present.can_create_repositories),
            ..present
        })
    }

    fn rights(&self, present: Rights) -> Result<Rights, ApiError> {
        let given = parse_choice(
            "permission",
            self.permission.as_deref(),
            AccessLevel::parse,
            LEVELS,
        )?;
        let level = given.unwrap_or(present.level());
        // Gitea's SDK sends `admin` for the team Owners.
        if given >= Some(AccessLevel::Admin) {
            return Ok(Rights::of(level.max(present.level())));
        }
        let mut levels = Vec::new();
        for (key, value) in &self.units_map {
            let level = parse_choice("units_map", Some(value), AccessLevel::parse, LEVELS)?;
            levels.push((parse_unit("units_map", key)?, level.unwrap_or_default()));
        }
        if levels.is_empty() {
            for key in &self.units {
                levels.push((parse_unit("units", key)?, level));
            }
        }
        if levels.is_empty() {
            if level == present.level() {
                return Ok(present);
            }
            let has_none = present.level() == AccessLevel::None;
            let is_held = |unit: &Unit| has_none || present.level_on(*unit) > AccessLevel::None;
            levels.extend(
                Unit::ALL
                    .into_iter()
                    .filter(is_held)
                    .map(|unit| (Some(unit), level)),
            );
        }
        let rights = |(unit, level): (Option<Unit>, _)| Some(Rights::of_unit(unit?, level));
        Ok(levels.into_iter().filter_map(rights).collect())
    }
}

/// Parses a unit's key. An external unit gives `None`.
fn parse_unit(field: &str, key: &str) -> Result<Option<Unit>, ApiError> {
    let key = key.trim().to_ascii_lowercase();
    match Unit::ALL.into_iter().find(|unit| unit_key(*unit) == key) {
        None if !EXTERNAL_UNITS.contains(&key.as_str()) => {
            let known = Unit::ALL.map(unit_key).join(", ");
            Err(ApiError::invalid(format!(
                "invalid field `{field}`: the units are {known}"
            )))
        }
        unit => Ok(unit),
    }
}
