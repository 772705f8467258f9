//! The people whom a ruleset does not bind.

use std::collections::BTreeSet;

use domain::permissions::{AccessLevel, visible_teams};
use domain::{DbError, TeamId};
use platform_db::{SqlBuilder, sql};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::read;
use crate::edit::Editor;
use crate::limits::LIST_ITEMS;
use crate::{Allowlist, Person, ProtectionError};

/// The accounts and teams that a document's `bypass_actors` stood for when it was saved.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Bypass {
    /// Those who may bypass it in every update.
    pub(crate) always: Allowlist,
    /// Whether deploy keys may.
    pub(crate) deploy_keys: bool,
    /// Those who may merge despite it, including `always`.
    pub(crate) merges: Allowlist,
}

impl Bypass {
    pub(crate) fn exempts(&self, person: &Person) -> bool {
        person.may_write()
            && (self.always.includes(person) || self.deploy_keys && person.is_deploy_key())
    }
}

#[derive(Deserialize)]
struct Actor {
    actor_type: String,
    #[serde(default)]
    actor_id: i64,
    bypass_mode: Option<String>,
}

fn invalid(message: impl Into<String>) -> ProtectionError {
    ProtectionError::invalid("bypass_actors", message)
}

impl Editor {
    /// Looks up the `bypass_actors` of a document. The teams of `present` may stay although the viewer cannot see them.
    pub(super) async fn resolve_actors(
        &self,
        actors: &Value,
        present: &Bypass,
    ) -> Result<Bypass, ProtectionError> {
        let actors: Vec<Actor> = read("bypass_actors", actors)?;
        if actors.len() > LIST_ITEMS {
            return Err(invalid(format!("at most {LIST_ITEMS} are allowed")));
        }
        let mut bypass = Bypass::default();
        for actor in actors {
            let is_always = match actor.bypass_mode.as_deref() {
                None | Some("always" | "exempt") => true,
                Some("pull_request") => false,
                _ => return Err(invalid("the mode is always or pull_request")),
            };
            if actor.actor_type == "DeployKey" {
                bypass.deploy_keys |= is_always;
                continue;
            }
            let one = self.resolve_actor(&actor, &present.merges).await?;
            let always = is_always.then_some(&mut bypass.always);
            for list in [&mut bypass.merges].into_iter().chain(always) {
                list.users.extend(&one.users);
                list.teams.extend(&one.teams);
                list.level = list.level.into_iter().chain(one.level).min();
                list.has_site_administrators |= one.has_site_administrators;
            }
        }
        Ok(bypass)
    }

    /// Finds a team that a ruleset may name: one of the owner's that the viewer sees or that is `present`, or any for the site.
    pub(crate) async fn find_team(
        &self,
        id: i64,
        present: &BTreeSet<TeamId>,
    ) -> Result<Option<TeamId>, DbError> {
        let mut query = SqlBuilder::new(sql!("SELECT id FROM teams t WHERE id = $1", id));
        if let Some(owner) = self.scope.owner() {
            query
                .push(sql!("AND organization_id = $1 AND (", owner.id))
                .push(visible_teams(&self.viewer))
                .push_in("OR id", present)
                .push(sql!(")"));
        }
        self.store.db.fetch_optional(query.build()).await
    }

    async fn resolve_actor(
        &self,
        actor: &Actor,
        present: &Allowlist,
    ) -> Result<Allowlist, ProtectionError> {
        let (db, mut one) = (&self.store.db, Allowlist::default());
        let owner = self.scope.owner().map(|it| it.id);
        match (actor.actor_type.as_str(), actor.actor_id, owner) {
            ("EnterpriseOwner", _, None) => one.has_site_administrators = true,
            ("OrganizationAdmin", ..) => one.level = Some(AccessLevel::Owner),
            ("RepositoryRole", 5, _) => one.level = Some(AccessLevel::Admin),
            ("RepositoryRole", 4, _) => one.level = Some(AccessLevel::Write),
            ("Team", id, _) => {
                let team = self.find_team(id, &present.teams).await?;
                one.teams
                    .insert(team.ok_or_else(|| invalid(format!("there is no team {id}")))?);
            }
            ("Integration", id, Some(owner)) => {
                let select = "SELECT id FROM app_installations WHERE owner_id = $1 AND app_id = $2 AND is_removed = 0";
                let account = db.fetch_optional(sql!(select, owner, id)).await?;
                one.users.insert(
                    account.ok_or_else(|| invalid(format!("the app {id} is not installed")))?,
                );
            }
            _ => {
                let own = owner.map_or("the EnterpriseOwner", |_| "an Integration");
                return Err(invalid(format!(
                    "name a Team, {own}, a DeployKey, the OrganizationAdmin, or the RepositoryRole 4 or 5"
                )));
            }
        }
        Ok(one)
    }
}
