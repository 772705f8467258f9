//! Creating, changing and deleting rulesets.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::permissions::{AccessLevel, visible_teams};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use http::request::Parts;
use platform_db::{SqlBuilder, sql};
use serde::Deserialize;
use serde_json::{Value, json};

use super::Ruleset;
use super::translate::read;
use crate::edit::{Editor, by_id};
use crate::limits::LIST_ITEMS;
use crate::pattern::check_text;
use crate::{Allowlist, ProtectionError, RuleId, RuleSummary};

/// The largest document. Every push reads all rules of its repository.
const DOCUMENT_BYTES: usize = 32 << 10;

#[derive(Deserialize)]
struct BypassActor {
    actor_type: String,
    #[serde(default)]
    actor_id: i64,
    bypass_mode: Option<String>,
}

/// The rulesets of the repository or organisation in a request's path, which the viewer must administer.
pub struct RulesetEditor(Editor);

impl FromRequestParts<Arc<AppState>> for RulesetEditor {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        Editor::from_request_parts(parts, state).await.map(Self)
    }
}

impl RulesetEditor {
    /// Creates a ruleset, or replaces the given parts of one.
    #[boxed::future]
    pub async fn save(
        &self,
        id: Option<RuleId>,
        input: &Value,
    ) -> Result<RuleSummary, ProtectionError> {
        let (editor, rules) = (&self.0, &self.0.rules);
        editor.check_writable()?;
        if id.is_some_and(|id| by_id(&rules.branches, id).is_ok() || by_id(&rules.tags, id).is_ok())
        {
            return Err(ProtectionError::invalid(
                "id",
                "this is a branch or tag rule; change it in the settings",
            ));
        }
        let old = id.map(|id| by_id(&rules.sets, id)).transpose()?;
        let mut rule = old.cloned().unwrap_or_else(|| editor.blank(&rules.sets));
        let mut document = rule.ruleset.as_ref().map_or_else(
            || json!({ "target": "branch", "bypass_actors": [], "conditions": {}, "rules": [] }),
            |it| it.document.clone(),
        );
        merge(&mut document, input)?;
        document["name"]
            .as_str()
            .unwrap_or_default()
            .clone_into(&mut rule.pattern);
        check_text(&rule.pattern)
            .map_err(|it| ProtectionError::invalid("name", it.replace("pattern", "name")))?;
        if rules
            .sets
            .iter()
            .any(|it| it.pattern == rule.pattern && it.id != rule.id)
        {
            return Err(ProtectionError::invalid(
                "name",
                "another ruleset has this name",
            ));
        }
        let mut set = Ruleset {
            document,
            ..Ruleset::default()
        };
        set.read_conditions(rule.selection.as_mut())?;
        let bypassers = self.read_actors(&mut set, &rule.bypassers).await?;
        rule.settings = set.settings()?;
        let settings = &mut rule.settings;
        settings.enable_bypass_allowlist = bypassers != Allowlist::default();
        (settings.mergers, settings.bypassers, settings.ruleset) =
            (bypassers.clone(), bypassers, Some(Box::new(set)));
        settings.normalize()?;
        Ok(RuleSummary::of(&editor.save(old, rule).await?))
    }

    /// Deletes a ruleset. An organisation's other rules appear as rulesets, and can be deleted too.
    #[boxed::future]
    pub async fn delete(&self, id: RuleId) -> Result<(), ProtectionError> {
        let (editor, rules) = (&self.0, &self.0.rules);
        match (by_id(&rules.branches, id), by_id(&rules.tags, id)) {
            (Ok(rule), _) if rule.is_of_organization() => editor.delete(rule).await,
            (_, Ok(rule)) if rule.is_of_organization() => editor.delete(rule).await,
            _ => editor.delete(by_id(&rules.sets, id)?).await,
        }
    }

    /// Sets those who are always exempt, and returns all who may merge despite the ruleset.
    async fn read_actors(
        &self,
        set: &mut Ruleset,
        listed: &Allowlist,
    ) -> Result<Allowlist, ProtectionError> {
        let invalid = |message: &str| ProtectionError::invalid("bypass_actors", message);
        let (db, owner, mut all) = (
            &self.0.store.db,
            self.0.scope.owner().id,
            Allowlist::default(),
        );
        let actors: Vec<BypassActor> = read("bypass_actors", &set.document["bypass_actors"])?;
        if actors.len() > LIST_ITEMS {
            return Err(invalid(&format!("at most {LIST_ITEMS} are allowed")));
        }
        for actor in actors {
            let is_always = match actor.bypass_mode.as_deref() {
                None | Some("always" | "exempt") => true,
                Some("pull_request") => false,
                _ => return Err(invalid("the mode is always or pull_request")),
            };
            let mut one = Allowlist::default();
            match (actor.actor_type.as_str(), actor.actor_id) {
                ("DeployKey", _) => set.exempts_deploy_keys |= is_always,
                ("OrganizationAdmin", _) => one.level = Some(AccessLevel::Owner),
                ("RepositoryRole", 5) => one.level = Some(AccessLevel::Admin),
                ("RepositoryRole", 4) => one.level = Some(AccessLevel::Write),
                ("Team", id) => {
                    let query = SqlBuilder::new(sql!(
                        "SELECT id FROM teams t WHERE organization_id = $1 AND id = $2 AND (",
                        owner,
                        id
                    ))
                    .push(visible_teams(&self.0.viewer))
                    .push_in("OR id", &listed.teams)
                    .push(sql!(")"))
                    .build();
                    one.teams.insert(
                        db.fetch_optional(query)
                            .await?
                            .ok_or_else(|| invalid(&format!("there is no team {id}")))?,
                    );
                }
                ("Integration", id) => {
                    let query = sql!(
                        "SELECT id FROM app_installations WHERE owner_id = $1 AND app_id = $2 AND is_removed = 0",
                        owner,
                        id
                    );
                    one.users.insert(
                        db.fetch_optional(query)
                            .await?
                            .ok_or_else(|| invalid(&format!("the app {id} is not installed")))?,
                    );
                }
                _ => {
                    return Err(invalid(
                        "name a Team, an Integration, a DeployKey, the OrganizationAdmin, or the RepositoryRole 4 or 5",
                    ));
                }
            }
            for list in [&mut all]
                .into_iter()
                .chain(is_always.then_some(&mut set.exempt))
            {
                list.users.extend(&one.users);
                list.teams.extend(&one.teams);
                list.level = list.level.into_iter().chain(one.level).min();
            }
        }
        Ok(all)
    }
}

/// Replaces the parts of a document that are given.
fn merge(document: &mut Value, input: &Value) -> Result<(), ProtectionError> {
    for name in [
        "name",
        "target",
        "enforcement",
        "bypass_actors",
        "conditions",
        "rules",
    ] {
        if !input[name].is_null() {
            document[name] = input[name].clone();
        }
    }
    for (field, choices) in [
        ("target", ["branch", "tag"]),
        ("enforcement", ["active", "disabled"]),
    ] {
        if !choices.iter().any(|it| document[field] == *it) {
            return Err(ProtectionError::invalid(
                field,
                format!("use {}", choices.join(" or ")),
            ));
        }
    }
    if document.to_string().len() > DOCUMENT_BYTES {
        return Err(ProtectionError::invalid(
            "rules",
            format!("a ruleset has at most {DOCUMENT_BYTES} bytes"),
        ));
    }
    Ok(())
}
